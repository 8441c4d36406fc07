// Package gossip is for Parlor's own use: it finds out which nodes are alive. It uses memberlist: each
// node probes the others, learns of new nodes, and sends a few hundred bytes about itself.
//
// The result is not exact. Two nodes may disagree for a while about who is alive, and a node that was
// paused may be reported as dead and return. After a network partition the nodes find each other
// again as soon as they can reach a seed. Package agree decides who is a member of the cluster.
package gossip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-sockaddr"
	"github.com/hashicorp/memberlist"

	"github.com/parlor-sse/parlor/persistence/tick"
)

// Gossip is this node's part of the gossip. It is safe for concurrent use. Only Leave and Close
// block.
type Gossip struct {
	// Static after construction.
	cfg       Config
	address   string     // host:port at which others reach this node
	bound     netip.Addr // address of the socket
	list      *memberlist.Memberlist
	transport *transport
	keys      *keyring
	peers     *peerList
	duplicate *duplicate
	metrics   *metrics
	lines     *lineLogger
	newMeta   chan struct{}   // has a token while new metadata must be sent
	ctx       context.Context // ends with Leave or Close
	cancel    context.CancelFunc
	loops     sync.WaitGroup

	closed atomic.Bool
	seeds  atomic.Pointer[Seeds] // nil before the first lookup
	stated atomic.Pointer[Meta]  // what memberlist says about this node; nil before it has started

	mu   sync.Mutex
	self Meta // guarded by mu

	// updateMu is locked during calls to memberlist that update this node or leave. Memberlist
	// allows only one at a time, and none after the end.
	updateMu sync.Mutex
	left     bool // guarded by updateMu
}

// Open starts to gossip, and to contact the seeds in the background. It looks up the names in Bind
// and Advertise, which may take a few seconds.
func Open(cfg Config) (*Gossip, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("open gossip: %w", err)
	}
	g := &Gossip{
		cfg:       cfg.withDefaults(),
		keys:      newKeyring(cfg.Keys),
		peers:     newPeerList(),
		duplicate: newDuplicate(),
		newMeta:   make(chan struct{}, 1),
		self:      cfg.Meta,
	}
	m, err := newMetrics(cfg.Registerer, g.peers.count)
	if err != nil {
		return nil, fmt.Errorf("open gossip: %w", err)
	}
	g.metrics = m
	g.lines = &lineLogger{log: cfg.Logger, limit: newLimiter(time.Now), metrics: m}
	g.ctx, g.cancel = context.WithCancel(context.Background())
	if err := g.start(); err != nil {
		g.cancel()
		m.set.Unregister()
		return nil, fmt.Errorf("open gossip at %s: %w", cfg.Bind, err)
	}
	g.loops.Go(g.rejoin)
	g.loops.Go(g.sendMeta)
	g.loops.Go(g.checkDuplicate)
	return g, nil
}

// Peers returns the nodes that are alive, including this one, sorted by name. Suspected peers are
// still alive. The caller owns the slice.
func (g *Gossip) Peers() []Peer { return g.peers.living() }

// Gone returns at most 256 nodes that have died or left, the latest first. The caller owns the
// slice.
func (g *Gossip) Gone() []Departed { return g.peers.departed() }

// Changed returns a channel that has a token after Peers or Gone has changed. One token may stand
// for several changes. All callers get the same channel.
func (g *Gossip) Changed() <-chan struct{} { return g.peers.changed }

// Address returns the host:port at which others reach this node's gossip.
func (g *Gossip) Address() string { return g.address }

// Conflict returns a channel that gets at most one error, a *ConflictError. Then this process must
// stop, because another node has its name.
func (g *Gossip) Conflict() <-chan error { return g.duplicate.conflict }

// SetMeta changes what this node says about itself. Peers of this node returns it at once, other
// nodes get it soon. SetMeta returns ErrMeta if m is not valid, and ErrClosed after Close.
func (g *Gossip) SetMeta(m Meta) error {
	if err := m.check(); err != nil {
		return fmt.Errorf("set metadata: %w", err)
	}
	if g.closed.Load() {
		return ErrClosed
	}
	g.setMeta(m)
	signal(g.newMeta)
	return nil
}

func (g *Gossip) setMeta(m Meta) {
	g.mu.Lock()
	defer g.mu.Unlock()
	m.left = g.self.left // stays true
	g.self = m
	g.peers.setMeta(g.cfg.Name, m)
}

func (g *Gossip) meta() Meta {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.self
}

// sendMeta sends new metadata to the other nodes.
func (g *Gossip) sendMeta() {
	for {
		select {
		case <-g.ctx.Done():
			return
		case <-g.newMeta:
			g.updateMu.Lock()
			if !g.left {
				// After the timeout, memberlist continues to send the update.
				_ = g.list.UpdateNode(time.Millisecond)
				// But it drops the update without an error if it refutes a suspicion at the same
				// moment. The others would then keep the old metadata for ever.
				if stated := g.stated.Load(); stated != nil && *stated != g.meta() {
					signal(g.newMeta)
				}
			}
			g.updateMu.Unlock()
		}
	}
}

// Leave tells the other nodes that this one leaves, and waits up to timeout until the message is
// sent. Until Close this node still receives gossip, but does not contact seeds. If another node
// has the same name, Leave sends nothing, because the others would remove that node.
func (g *Gossip) Leave(timeout time.Duration) error {
	g.updateMu.Lock()
	defer g.updateMu.Unlock()
	switch {
	case g.closed.Load():
		return ErrClosed
	case g.left:
		return nil
	}
	g.left = true
	g.cancel()
	if g.duplicate.hasWon() {
		return nil
	}
	g.mu.Lock()
	g.self.left = true
	g.mu.Unlock()
	half := max(timeout/2, time.Millisecond) // with 0, memberlist would wait forever
	if err := g.list.UpdateNode(half); err != nil {
		g.cfg.Logger.Debug("could not confirm that the others know that this node leaves", "err", err)
	}
	if err := g.list.Leave(half); err != nil {
		return fmt.Errorf("leave gossip: %w", err)
	}
	return nil
}

// Close stops the gossip without a message to the others, unless Leave came before. It waits for
// its goroutines and for a running Leave. Memberlist's own goroutines end within about a second. A
// second call returns ErrClosed.
func (g *Gossip) Close() error {
	if g.closed.Swap(true) {
		return ErrClosed
	}
	g.cancel()
	g.updateMu.Lock()
	g.lines.muted.Store(true)
	err := g.list.Shutdown()
	g.updateMu.Unlock()
	g.loops.Wait()
	g.metrics.set.Unregister()
	if err != nil {
		return fmt.Errorf("close gossip: %w", err)
	}
	return nil
}

const (
	lookupTimeout = 3 * time.Second // for the host of an address

	// maxAwareness is how much slower an overloaded node may send probes, so that it still finds
	// dead peers within seconds.
	maxAwareness = 4
)

var (
	errBusy = fmt.Errorf("more than %d exchanges at the same time", maxStreams)

	errNoAdvertise = errors.New("the node listens on all IPv6 addresses, so it needs an address to advertise")
)

// start opens the port and starts memberlist.
func (g *Gossip) start() error {
	ctx, cancel := context.WithTimeout(g.ctx, lookupTimeout)
	defer cancel()
	ip, port, err := resolveBind(ctx, g.cfg.Bind)
	if err != nil {
		return err
	}
	t, err := openTransport(ip, port, g.lines.logger(), func() {
		g.lines.refuse(reasonBusy, "refused an exchange", "", errBusy)
	})
	if err != nil {
		return err
	}
	g.transport, g.bound = t, ip
	if err := g.create(ctx, ip); err != nil {
		t.Shutdown()
		return err
	}
	return nil
}

// create starts memberlist on the transport, which listens on ip.
func (g *Gossip) create(ctx context.Context, ip netip.Addr) error {
	host, port, err := g.advertise(ctx, ip)
	if err != nil {
		return err
	}
	g.address = net.JoinHostPort(host, strconv.Itoa(port))

	mc := g.memberlistConfig()
	mc.BindAddr, mc.BindPort = ip.String(), g.transport.port()
	mc.AdvertiseAddr, mc.AdvertisePort = host, port
	mc.Transport = g.transport
	if g.cfg.wrap != nil {
		mc.Transport = g.cfg.wrap(g.transport)
	}
	// Memberlist counts its intervals from its start. It starts at a tick, so that it probes and
	// gossips while the process is awake anyway.
	<-tick.Next(mc.ProbeInterval)
	if g.list, err = memberlist.Create(mc); err != nil {
		return fmt.Errorf("start memberlist: %w", err)
	}
	return nil
}

// advertise returns the IP address and port at which others reach this node, which listens on ip.
func (g *Gossip) advertise(ctx context.Context, ip netip.Addr) (host string, port int, err error) {
	if g.cfg.Advertise != "" {
		name, want, _ := splitAddress(g.cfg.Advertise)
		ips, err := resolve(ctx, name)
		if err != nil {
			return "", 0, err
		}
		if host, port = ips[0].String(), want; port == 0 {
			port = g.transport.port()
		}
		return host, port, nil
	}
	if ip == netip.IPv6Unspecified() {
		return "", 0, errNoAdvertise
	}
	if !ip.IsUnspecified() {
		return ip.String(), g.transport.port(), nil
	}
	if host, err = sockaddr.GetPrivateIP(); host == "" {
		return "", 0, fmt.Errorf("find an address to advertise: %w", cmp.Or(err, errors.New("this machine has no private IP address")))
	}
	return host, g.transport.port(), nil
}

func (g *Gossip) memberlistConfig() *memberlist.Config {
	mc := memberlist.DefaultLANConfig()
	mc.Name = g.cfg.Name
	mc.Label = g.cfg.Label
	mc.Keyring = g.keys.ring
	mc.Logger = g.lines.logger()

	// A peer is suspected when it does not answer a probe, neither directly nor through other
	// nodes. It is dead if it does not answer the suspicion within SuspicionMult probe intervals
	// (times the decimal logarithm of the cluster's size, if that is above 1). Without confirmation
	// by other nodes it takes up to twice as long. So it takes about 1.5 s to find a dead peer, and
	// a peer may pause for 0.7 s.
	mc.ProbeInterval = 200 * time.Millisecond
	mc.ProbeTimeout = 100 * time.Millisecond
	mc.SuspicionMult = g.cfg.SuspicionMult
	mc.SuspicionMaxTimeoutMult = 2
	mc.AwarenessMaxMultiplier = maxAwareness
	mc.GossipInterval = 100 * time.Millisecond
	mc.PushPullInterval = g.cfg.PushPullInterval
	mc.TCPTimeout = 1500 * time.Millisecond
	mc.DeadNodeReclaimTime = 500 * time.Millisecond // after this, a dead node's name may get a new address
	// Messages are small, so they need no compression. Memberlist still accepts compressed ones.
	mc.EnableCompression = false

	d := delegate{g}
	mc.Delegate, mc.Events, mc.Alive, mc.Merge, mc.Conflict = d, d, d, d, d
	return mc
}

var (
	// ErrClosed is the result of methods after Close.
	ErrClosed = errors.New("gossip is closed")

	// ErrMeta reports metadata that is too long or contains unprintable characters.
	ErrMeta = errors.New("invalid metadata")

	// ErrMalformed reports a peer whose metadata, name or address can't be read.
	ErrMalformed = errors.New("malformed metadata")

	// ErrVersion reports metadata in a newer, incompatible format.
	ErrVersion = errors.New("metadata of an unknown version")

	// ErrKey reports a key that does not have 16, 24 or 32 bytes. It also reports that a running
	// node can't change between plain and encrypted gossip.
	ErrKey = errors.New("invalid gossip key")

	// ErrKeyFile reports a key file that other users can access, or that does not contain valid keys.
	ErrKeyFile = errors.New("invalid gossip key file")
)
