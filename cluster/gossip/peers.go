package gossip

import (
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
)

// Peer is a node in the gossip.
type Peer struct {
	Name  string
	Host  string // IP address
	Port  int    // its gossip port
	Meta  Meta
	Since time.Time // when this node first saw its current process (Meta.Started)
}

// Address returns the host:port of the peer's gossip.
func (p Peer) Address() string {
	return net.JoinHostPort(p.Host, strconv.Itoa(p.Port))
}

func (p Peer) ip() netip.Addr {
	ip, _ := netip.ParseAddr(p.Host)
	return ip
}

// Departed is a peer that has died or left.
type Departed struct {
	Peer
	At   time.Time // when this node noticed it
	Left bool      // it has left; otherwise it is dead or unreachable
}

// Limits of a peerList.
const (
	maxPeers = 4096
	maxGone  = 256
)

// peerList has the nodes that are alive, and those that are gone, from memberlist's events. It
// calls nothing while it holds its lock, so readers never wait for memberlist. It is safe for
// concurrent use.
type peerList struct {
	// Static after construction.
	changed chan struct{} // has a token after a change

	mu    sync.Mutex
	alive map[string]Peer // guarded by mu
	gone  []Departed      // guarded by mu; at most maxGone, the latest last; none of them is in alive
}

func newPeerList() *peerList {
	return &peerList{changed: make(chan struct{}, 1), alive: make(map[string]Peer)}
}

// put records that p is alive. It reports whether p was not alive before, and whether its process
// has restarted.
func (l *peerList) put(p Peer) (joined, restarted bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	known, wasAlive := l.alive[p.Name]
	if i := slices.IndexFunc(l.gone, func(d Departed) bool { return d.Name == p.Name }); i >= 0 {
		known = l.gone[i].Peer
		l.gone = slices.Delete(l.gone, i, i+1)
	}
	if !known.Since.IsZero() && known.Meta.Started == p.Meta.Started {
		p.Since = known.Since
	}
	l.alive[p.Name] = p
	signal(l.changed)
	return !wasAlive, !known.Since.IsZero() && known.Meta.Started != p.Meta.Started
}

// remove records that a peer is gone. It reports false if the peer was not alive.
func (l *peerList) remove(name string, at time.Time) (Departed, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	p, ok := l.alive[name]
	if !ok {
		return Departed{}, false
	}
	delete(l.alive, name)
	d := Departed{Peer: p, At: at, Left: p.Meta.left}
	if len(l.gone) == maxGone {
		l.gone = slices.Delete(l.gone, 0, 1)
	}
	l.gone = append(l.gone, d)
	signal(l.changed)
	return d, true
}

// setMeta changes the metadata of a living peer.
func (l *peerList) setMeta(name string, m Meta) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if p, ok := l.alive[name]; ok && p.Meta != m {
		p.Meta = m
		l.alive[name] = p
		signal(l.changed)
	}
}

// hasSpace reports whether there is space for a peer with this name.
func (l *peerList) hasSpace(name string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	_, known := l.alive[name]
	return known || len(l.alive) < maxPeers
}

// count returns the number of living peers.
func (l *peerList) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.alive)
}

// living returns a copy of the living peers, sorted by name.
func (l *peerList) living() []Peer {
	l.mu.Lock()
	list := slices.Collect(maps.Values(l.alive))
	l.mu.Unlock()
	slices.SortFunc(list, func(a, b Peer) int { return strings.Compare(a.Name, b.Name) })
	return list
}

// departed returns a copy of the peers that are gone, the latest first.
func (l *peerList) departed() []Departed {
	l.mu.Lock()
	defer l.mu.Unlock()
	list := slices.Clone(l.gone)
	slices.Reverse(list)
	return list
}

// signal puts a token into a channel, unless it has one.
func signal(ch chan<- struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}

// delegate has the methods that memberlist calls. They must not block or call memberlist, because
// it usually holds its locks. There may be calls shortly after Close.
type delegate struct{ g *Gossip }

// NodeMeta returns what this node says about itself.
func (d delegate) NodeMeta(int) []byte { return AppendMeta(nil, d.g.meta()) }

// There are no messages except metadata.
func (delegate) NotifyMsg([]byte)                {}
func (delegate) GetBroadcasts(int, int) [][]byte { return nil }
func (delegate) LocalState(bool) []byte          { return nil }
func (delegate) MergeRemoteState([]byte, bool)   {}

// NotifyJoin adds a peer that is new, or that is back.
func (d delegate) NotifyJoin(n *memberlist.Node) {
	p, err := peerOf(n)
	if err != nil || d.g.closed.Load() {
		return // can't happen, because NotifyAlive has accepted it
	}
	if p.Name == d.g.cfg.Name {
		d.g.stated.Store(new(p.Meta))
		p.Meta = d.g.meta()
	}
	d.g.peers.put(p)
	if p.Name == d.g.cfg.Name {
		return
	}
	d.g.metrics.joins.Inc()
	d.g.cfg.Logger.Info("peer joined", "peer", p.Name, "address", p.Address())
}

// NotifyUpdate updates the metadata of a living peer.
func (d delegate) NotifyUpdate(n *memberlist.Node) {
	p, err := peerOf(n)
	if err != nil || d.g.closed.Load() {
		return
	}
	if p.Name == d.g.cfg.Name {
		d.g.stated.Store(&p.Meta)
		return // setMeta has already updated the list
	}
	if _, restarted := d.g.peers.put(p); restarted {
		d.g.metrics.joins.Inc()
		d.g.cfg.Logger.Info("peer restarted", "peer", p.Name, "address", p.Address())
	}
}

// NotifyLeave removes a peer that has left or died.
func (d delegate) NotifyLeave(n *memberlist.Node) {
	if d.g.closed.Load() || n.Name == d.g.cfg.Name {
		return
	}
	gone, ok := d.g.peers.remove(n.Name, time.Now())
	switch {
	case !ok:
	case gone.Left:
		d.g.metrics.leaves.Inc()
		d.g.cfg.Logger.Info("peer left", "peer", gone.Name, "address", gone.Address())
	default:
		d.g.metrics.deaths.Inc()
		d.g.cfg.Logger.Warn("peer is dead or unreachable", "peer", gone.Name, "address", gone.Address())
	}
}

// NotifyAlive decides about each message that says that a node is alive. It accepts those about
// this node's name, because memberlist itself answers them or reports a conflict.
func (d delegate) NotifyAlive(n *memberlist.Node) error {
	if n.Name == d.g.cfg.Name {
		return nil
	}
	reason, err := d.g.admit(n)
	if err != nil {
		d.g.lines.refuse(reason, "refused a peer", describe(n), err)
	}
	return err
}

// NotifyMerge decides about an exchange with another node, with all nodes that the other one knows.
// It ends the exchange if it refuses all of them, so that a new node gets an error. Otherwise
// NotifyAlive decides about each one.
func (d delegate) NotifyMerge(nodes []*memberlist.Node) error {
	refused := false
	for _, n := range nodes {
		switch {
		case n.State != memberlist.StateAlive:
		case n.Name == d.g.cfg.Name:
			// Memberlist does not check for conflicts if the exchange ends here.
			if n.Address() != d.g.address {
				d.g.nameConflict(n)
			}
		case d.NotifyAlive(n) == nil:
			return nil
		default:
			refused = true
		}
	}
	if refused {
		return errAllRefused
	}
	return nil
}

// NotifyConflict reports two nodes with the same name.
func (d delegate) NotifyConflict(existing, other *memberlist.Node) {
	if existing.Name == d.g.cfg.Name {
		d.g.nameConflict(other)
		return
	}
	d.g.metrics.conflicts.Inc()
	d.g.lines.write(slog.LevelWarn, "two nodes have the same name", other.Name,
		"address", existing.Address(), "other", other.Address())
}

// admit returns the reason for refusing n, or nil.
func (g *Gossip) admit(n *memberlist.Node) (reason string, err error) {
	p, err := peerOf(n)
	switch {
	case err != nil:
		return reasonMeta, err
	case !g.reaches(p.ip()):
		return reasonFamily, g.errUnreachable(p)
	case !g.peers.hasSpace(p.Name):
		return reasonFull, fmt.Errorf("more than %d peers", maxPeers)
	case g.cfg.Admit == nil:
		return "", nil
	}
	if err := g.cfg.Admit(p); err != nil {
		return reasonAdmit, err
	}
	return "", nil
}

// describe returns name and address of n for a log.
func describe(n *memberlist.Node) string {
	return shorten(n.Name, MaxName) + " at " + n.Address()
}

// peerOf returns a copy of n, because memberlist changes its nodes.
func peerOf(n *memberlist.Node) (Peer, error) {
	if !validName(n.Name) {
		return Peer{}, fmt.Errorf("node name %q: %w", shorten(n.Name, MaxName), ErrMalformed)
	}
	if l := len(n.Addr); n.Port == 0 || l != net.IPv4len && l != net.IPv6len {
		return Peer{}, fmt.Errorf("address %s: %w", n.Address(), ErrMalformed)
	}
	m, err := DecodeMeta(n.Meta)
	if err != nil {
		return Peer{}, err
	}
	return Peer{Name: n.Name, Host: n.Addr.String(), Port: int(n.Port), Meta: m, Since: time.Now()}, nil
}

// reaches reports whether this node can send packets to an IP address. A socket for IPv4 can't send
// to IPv6, and the reverse.
func (g *Gossip) reaches(ip netip.Addr) bool {
	return !ip.IsValid() || g.bound == netip.IPv6Unspecified() || ip.Unmap().Is4() == g.bound.Is4()
}

// errUnreachable explains why a peer with another kind of address can't be in the same cluster.
func (g *Gossip) errUnreachable(p Peer) error {
	return fmt.Errorf("%s has the address %s and this node has %s: use either IPv4 or IPv6 for all nodes",
		p.Name, p.Address(), g.address)
}
