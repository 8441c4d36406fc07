package gossip

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	parallelJoins = 8 // because an unreachable address takes until the timeout
	fastFactor    = 8 // how much more often a node contacts seeds while it is alone or has a duplicate

	// manyPeers is the number of peers from which a node contacts living seeds less often, because
	// an exchange grows with the cluster.
	manyPeers = 32
)

// Results of contacting a node, as a metric shows them.
const (
	joinDone        = "ok"
	joinRefused     = "refused"
	joinUnreachable = "unreachable"
	joinFailed      = "failed"
)

// rejoin contacts the seeds until the node leaves. Without it, memberlist would forget dead nodes
// after 30 s, and the two halves of a longer network partition would never find each other again.
func (g *Gossip) rejoin() {
	for round := 0; ; round++ {
		g.joinRound(round)
		g.lines.joined.Store(true)
		select {
		case <-g.ctx.Done():
			return
		case <-time.After(g.joinInterval()):
		}
	}
}

// joinInterval returns the time until the next round, with jitter.
func (g *Gossip) joinInterval() time.Duration {
	d := g.cfg.RejoinEvery
	if g.peers.count() <= 1 || g.duplicate.recent(time.Now()) {
		d /= fastFactor
	}
	return d*3/4 + rand.N(d/2+1)
}

// joinRound exchanges the list of nodes with the targets of this round.
func (g *Gossip) joinRound(round int) {
	seeds := g.lookUpSeeds()
	peers, gone := g.peers.living(), g.peers.departed()
	targets := chooseTargets(round, g.address, seeds, peers, append(gone, notSeen(g.cfg.Past, peers, gone)...))
	var group errgroup.Group
	group.SetLimit(parallelJoins)
	for _, address := range targets {
		group.Go(func() error {
			if g.ctx.Err() == nil && !g.duplicate.hasWon() {
				g.join(address, slices.Contains(seeds, address))
			}
			return nil
		})
	}
	group.Wait()
}

// join exchanges the list of nodes with the node at the address.
func (g *Gossip) join(address string, seed bool) {
	_, err := g.list.Join([]string{address})
	if err == nil {
		g.metrics.rejoins.WithLabelValues(joinDone).Inc()
		return
	}
	if g.ctx.Err() != nil {
		return
	}
	text := joinText(err, address)
	result, explanation := explainJoin(text)
	g.metrics.rejoins.WithLabelValues(result).Inc()
	if seed && explanation != "" {
		level := slog.LevelWarn
		switch {
		case result == joinUnreachable && (g.peers.count() > 1 || len(g.peers.departed()) > 0):
			return // it was replaced, or the log already says that it died
		case explanation == closedAtOnce && slices.ContainsFunc(g.peers.living(), func(p Peer) bool { return p.Address() == address }):
			return // it is a node that has just died
		case result == joinUnreachable:
			level = slog.LevelInfo
		}
		g.lines.write(level, "can't join a seed: "+explanation, address, "err", text)
	}
}

// Seeds is the result of the last lookup of Config.Join.
type Seeds struct {
	Addresses []string // host:port, without duplicates; may include this node
	Unknown   []string // entries of Config.Join without an address
}

// Seeds returns the result of the last lookup. The caller must not change it.
func (g *Gossip) Seeds() Seeds {
	if s := g.seeds.Load(); s != nil {
		return *s
	}
	return Seeds{}
}

// lookUpSeeds returns the addresses of all seeds, without duplicates. It looks up the names each
// time, because a node may return at another address.
func (g *Gossip) lookUpSeeds() []string {
	ctx, cancel := context.WithTimeout(g.ctx, lookupTimeout)
	defer cancel()
	found := make([][]string, len(g.cfg.Join))
	var group errgroup.Group
	group.SetLimit(parallelJoins)
	for i, seed := range g.cfg.Join {
		group.Go(func() error {
			addresses, err := Resolve(ctx, seed)
			if err != nil && g.ctx.Err() == nil {
				g.metrics.rejoins.WithLabelValues(joinUnreachable).Inc()
				g.lines.write(slog.LevelInfo, "can't look up a seed", seed, "err", err)
			}
			found[i] = g.reachable(addresses)
			return nil
		})
	}
	group.Wait()
	var s Seeds
	for i, seed := range g.cfg.Join {
		if len(found[i]) == 0 {
			s.Unknown = append(s.Unknown, seed)
		}
	}
	s.Addresses = slices.Concat(found...)
	slices.Sort(s.Addresses)
	s.Addresses = slices.Compact(s.Addresses)
	if g.ctx.Err() == nil {
		g.seeds.Store(&s)
	}
	return s.Addresses
}

// reachable returns the addresses of a name that this node can send to. If there is none, it
// returns all, so that the error shows up.
func (g *Gossip) reachable(addresses []string) []string {
	same := slices.DeleteFunc(slices.Clone(addresses), func(a string) bool {
		at, err := netip.ParseAddrPort(a)
		return err == nil && !g.reaches(at.Addr())
	})
	if len(same) == 0 {
		return addresses
	}
	return same
}

// chooseTargets returns the addresses to contact in a round: all seeds that are not alive; one
// living seed, because it may have restarted and know no other node; and one dead node, in case all
// seeds are lost.
func chooseTargets(round int, self string, seeds []string, peers []Peer, gone []Departed) []string {
	alive := make(map[string]bool, len(peers))
	for _, p := range peers {
		alive[p.Address()] = true
	}
	var targets, known, dead []string
	for _, s := range seeds {
		switch {
		case s == self:
		case alive[s]:
			known = append(known, s)
		default:
			targets = append(targets, s)
		}
	}
	for _, d := range gone {
		if a := d.Address(); !d.Left && !alive[a] && a != self && !slices.Contains(targets, a) && !slices.Contains(dead, a) {
			dead = append(dead, a)
		}
	}
	if every := 1 + len(peers)/manyPeers; len(known) > 0 && round%every == 0 {
		targets = append(targets, known[round/every%len(known)])
	}
	if len(dead) > 0 {
		targets = append(targets, dead[round%len(dead)])
	}
	return targets
}

// notSeen returns the peers in past that this process has not seen yet.
func notSeen(past, peers []Peer, gone []Departed) []Departed {
	var all []Departed
	for _, p := range past {
		met := slices.ContainsFunc(peers, func(o Peer) bool { return o.Name == p.Name }) ||
			slices.ContainsFunc(gone, func(o Departed) bool { return o.Name == p.Name })
		if !met {
			all = append(all, Departed{Peer: p})
		}
	}
	return all
}

// maxResolved is the maximum number of addresses for one name.
const maxResolved = 64

// resolve returns the IP addresses of a host, at most maxResolved, IPv4 first. Memberlist itself
// accepts no names: it would listen on all interfaces instead.
func resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	if ip, err := netip.ParseAddr(host); err == nil {
		if ip.Zone() != "" {
			return nil, fmt.Errorf("address %s: link-local addresses can't be used", host)
		}
		return []netip.Addr{ip.Unmap()}, nil
	}
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, fmt.Errorf("look up host: %w", err)
	}
	var four, six []netip.Addr
	for _, ip := range found {
		switch ip = ip.Unmap(); {
		case ip.Is4():
			four = append(four, ip)
		case ip.Zone() == "":
			six = append(six, ip)
		}
	}
	all := append(four, six...)
	if len(all) == 0 {
		return nil, fmt.Errorf("look up host %s: no addresses", host)
	}
	return all[:min(len(all), maxResolved)], nil
}

// resolveBind returns the address to listen on. An empty host stands for all IPv4 addresses.
func resolveBind(ctx context.Context, bind string) (netip.Addr, int, error) {
	host, port, _ := splitAddress(bind)
	if host == "" {
		return netip.IPv4Unspecified(), port, nil
	}
	ips, err := resolve(ctx, host)
	if err != nil {
		return netip.Addr{}, 0, err
	}
	return ips[0], port, nil
}

// Resolve looks up the host of a host:port, and returns the host:port of each IP address, IPv4
// first. If the host is a name, the error wraps a *net.DNSError.
func Resolve(ctx context.Context, address string) ([]string, error) {
	host, port, ok := splitAddress(address)
	if !ok {
		return nil, fmt.Errorf("address %q is not host:port", address)
	}
	ips, err := resolve(ctx, host)
	if err != nil {
		return nil, err
	}
	addresses := make([]string, len(ips))
	for i, ip := range ips {
		addresses[i] = net.JoinHostPort(ip.String(), strconv.Itoa(port))
	}
	return addresses, nil
}
