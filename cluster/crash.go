package cluster

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/parlor-sse/parlor/cluster/agree"
	"github.com/parlor-sse/parlor/cluster/internal/watch"
	"github.com/parlor-sse/parlor/persistence/tick"
)

// crashes records which processes are suspected to have crashed, and which have certainly ended. It
// may be used from any goroutine.
type crashes struct {
	wake     chan struct{} // has a token while there are new suspects
	holdWake chan struct{} // has a token after a change in gossip

	mu       sync.Mutex
	suspects map[string]bool   // guarded by mu; names of nodes that are not checked yet
	ended    map[string]uint64 // guarded by mu; the incarnation that has certainly ended, by name
}

func newCrashes() *crashes {
	return &crashes{
		wake: make(chan struct{}, 1), holdWake: make(chan struct{}, 1),
		suspects: map[string]bool{}, ended: map[string]uint64{},
	}
}

// maxSuspects is the maximum number of nodes that wait for a check.
const maxSuspects = 256

func (s *crashes) suspect(node string) {
	s.mu.Lock()
	if len(s.suspects) < maxSuspects {
		s.suspects[node] = true
	}
	s.mu.Unlock()
	wake(s.wake)
}

// take returns the nodes that were suspected since the last call.
func (s *crashes) take() map[string]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	taken := s.suspects
	s.suspects = map[string]bool{}
	return taken
}

// prove records that the process has ended, and reports whether that is new.
func (s *crashes) prove(node string, incarnation uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended[node] == incarnation {
		return false
	}
	s.ended[node] = incarnation
	return true
}

// proven reports whether the process has certainly ended.
func (s *crashes) proven(node string, incarnation uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return incarnation != 0 && s.ended[node] == incarnation
}

// proofs returns all processes that have ended. The caller may change the map.
func (s *crashes) proofs() map[string]uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.ended)
}

// forget removes the processes for which obsolete returns true.
func (s *crashes) forget(obsolete func(node string, incarnation uint64) bool) {
	ended := s.proofs() // obsolete must not run while mu is held
	maps.DeleteFunc(ended, func(n string, i uint64) bool { return !obsolete(n, i) })
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.ended, func(n string, i uint64) bool { return ended[n] == i && i != 0 })
}

// Suspect reports that a connection to the node broke. If the node has crashed, the leader learns
// of it. It never blocks.
func (c *Cluster) Suspect(node string) { c.detector.suspect(node) }

// crashDetector notices within milliseconds that the process of another node has ended. It does not
// change after Open.
type crashDetector struct {
	self    string
	log     *slog.Logger
	metrics *metrics
	node    *agree.Node
	net     *network
	tracker *tracker
	crashes *crashes
	found   func() // called after each new crash
}

func (d *crashDetector) suspect(node string) {
	if node != d.self {
		d.metrics.suspicions.Inc()
		d.crashes.suspect(node)
	}
}

// confirmCrashes checks the suspected nodes.
func (d *crashDetector) confirmCrashes(ctx context.Context) {
	for pause(ctx, d.crashes.wake) {
		var checks sync.WaitGroup
		for node := range d.crashes.take() {
			checks.Go(func() { d.confirmCrash(ctx, node) })
		}
		checks.Wait() // a check takes at most a tenth of a second
	}
}

func (d *crashDetector) confirmCrash(ctx context.Context, node string) {
	p, ok := d.tracker.peer(node)
	if !ok || !(watch.Prober{}).Confirm(ctx, controlAt(p)) || !d.crashes.prove(node, p.Meta.Started) {
		return
	}
	d.metrics.crashes.Inc()
	d.log.Debug("the process of a node has ended", "peer", node) // gossip reports it later, too
	d.found()
	if d.node.Leader() == node && d.isNextLeader() {
		if err := d.node.Elect(); err != nil {
			d.log.Debug("the election of a new leader begins later", "error", err)
		}
	}
}

// recheckEvery is how often a crashed process that gossip still reports as alive is asked.
const recheckEvery = 2 * time.Second

// recheckCrashes takes back the proof for a process that answers after all. A firewall may have
// refused the connections for a while.
func (d *crashDetector) recheckCrashes(ctx context.Context) {
	for pause(ctx, tick.Next(recheckEvery)) {
		d.crashes.forget(func(node string, incarnation uint64) bool {
			if _, alive := d.tracker.peer(node); !alive {
				return false
			}
			s, err := d.net.statusOf(node)
			return err == nil && s.Incarnation == incarnation
		})
	}
}

// isNextLeader reports whether this node is the first of the voters that are alive. Only one node may
// begin an election at once, because otherwise the votes would be split.
func (d *crashDetector) isNextLeader() bool {
	alive, _ := d.liveVoters()
	return len(alive) > 0 && slices.Min(alive) == d.self
}

// liveVoters returns the names of the voters that are alive, and the number of all voters.
func (d *crashDetector) liveVoters() (alive []string, all int) {
	voters := d.node.Voters()
	for _, s := range voters {
		if p, ok := d.tracker.peer(s.Node); ok && !d.crashes.proven(s.Node, p.Meta.Started) {
			alive = append(alive, s.Node)
		}
	}
	return alive, len(voters)
}

// reconnectPause is the pause before a broken connection is opened again.
const reconnectPause = 300 * time.Millisecond

// holdConnections keeps an idle connection to every other node. When a process ends, its
// connections break at once, long before gossip notices it.
func (d *crashDetector) holdConnections(ctx context.Context) {
	type process struct {
		node        string
		incarnation uint64
	}
	held := map[process]context.CancelFunc{}
	var holders sync.WaitGroup
	defer holders.Wait()
	for {
		alive := map[process]bool{}
		for _, p := range d.tracker.peers() {
			who := process{p.Name, p.Meta.Started}
			alive[who] = true
			if p.Name == d.self || held[who] != nil {
				continue
			}
			ctx, cancel := context.WithCancel(ctx)
			held[who] = cancel
			holders.Go(func() { d.holdConnection(ctx, p.Name, controlAt(p)) })
		}
		for who, cancel := range held {
			if !alive[who] {
				cancel()
				delete(held, who)
			}
		}
		if !pause(ctx, d.crashes.holdWake) {
			return
		}
	}
}

// holdConnection keeps one connection until ctx ends.
func (d *crashDetector) holdConnection(ctx context.Context, node, address string) {
	for ctx.Err() == nil {
		held := false
		err := d.net.port.Hold(ctx, node, address, func() { held = true })
		if ctx.Err() != nil {
			return
		}
		// When the connection broke, the port may still have been open, because the process was ending.
		if held || errors.Is(err, syscall.ECONNREFUSED) {
			d.suspect(node)
		}
		d.log.Debug("cluster connection broke", "peer", node, "error", err)
		pause(ctx, time.After(reconnectPause))
	}
}
