package actors

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/peers"
	"github.com/parlor-sse/parlor/actors/internal/rebalance"
	"github.com/parlor-sse/parlor/actors/internal/room"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replica"
	"github.com/parlor-sse/parlor/persistence/tick"
)

// clusteredWindow is how many messages of an awake room its owner and replicas have in memory. Hubs
// that have lost the owner get from them what they missed.
const clusteredWindow = 1024

// clustered is what a node of a cluster has in addition. It follows the decisions of the cluster,
// and tells other nodes that this one is alive.
type clustered struct {
	// Static once it is open.
	system   *System
	members  Membership
	peers    *peers.Peers
	replicas *replica.Set
	handover *rebalance.Rebalancer

	answerTimeouts, callTimeouts *tick.Timeouts // for one attempt of a request

	nodeRequests atomic.Int32 // of AskNode, which handlers are working on

	stop    chan struct{}
	work    sync.WaitGroup
	applied atomic.Uint64 // version of the newest ring that all parts of the node use
	changed chan struct{} // gets a token when the rings have changed

	mu      sync.Mutex
	current context.Context    // guarded by mu; ends when the rings that it belongs to are replaced
	end     context.CancelFunc // guarded by mu
}

// openCluster opens what replicates rooms.
func (s *System) openCluster(rooms *room.Config) error {
	cfg := &s.cfg
	c := &clustered{system: s, members: cfg.Cluster, stop: make(chan struct{}), changed: make(chan struct{}, 1)}
	c.current, c.end = context.WithCancel(context.Background())
	c.answerTimeouts = tick.NewTimeouts(context.Background(), answerTimeout)
	c.callTimeouts = tick.NewTimeouts(context.Background(), callTimeout)
	s.cluster = c
	var err error
	c.peers, err = peers.Open(peers.Config{
		Node: cfg.Node, Members: cfg.Cluster, View: s.place.Current, Kinds: s.announcedKinds(), Remote: *cfg.Remote,
		Tidy: func() uint64 { return c.handover.Tidy() },
		Request: func(room persistence.RoomKey, m *rpc.Request, answer func(*rpc.Answer)) {
			if find := m.GetFind(); find != nil { // this one is for the node
				answer(s.findHere(find))
			} else if ask := m.GetAskNode(); ask != nil {
				c.answerNode(ask, answer)
			} else {
				s.rooms.Request(room, m, answer)
			}
		},
		ToRoom:    func(room persistence.RoomKey, m any) { s.rooms.FromHub(room, m) },
		ToHub:     func(owner string, room persistence.RoomKey, m any) { s.hubs.Receive(owner, room, m) },
		OwnerLost: func(owner string) { s.hubs.LinkLost(owner) }, Moved: c.moved,
		Logger: s.log, Metrics: s.metrics.peers,
	}, cfg.Registerer)
	if err != nil {
		return fmt.Errorf("open transport: %w", err)
	}
	rc := replica.DefaultConfig()
	rc.Node, rc.Incarnation, rc.History = cfg.Node, cfg.Incarnation, cfg.History
	rc.Histories = Histories(cfg.Kinds)
	rc.Window, rc.WindowBytes, rc.Budget = rooms.Window, room.MaxHistoryBytes, rooms.Budget
	rc.Store, rc.Committer = cfg.Store, cfg.Committer
	rc.ReplicaSets, rc.Reachable, rc.Send = s.place.ReplicaSets, c.peers.Reachable, c.peers.Replicate
	rc.Logger, rc.Registerer = s.log, cfg.Registerer
	if c.replicas, err = replica.Open(rc); err != nil {
		c.peers.Close()
		return err
	}
	rooms.Replicas = c.replicas
	moves := rebalance.Config{
		Node: cfg.Node, Place: s.place, Store: cfg.Store, Replicas: c.replicas, Members: cfg.Cluster,
		View: c.view, Changed: c.changed, Applied: c.applied.Load,
		Send: c.peers.SendToReplica, SendLarge: c.peers.SendReplicas,
		Awake: func(key persistence.RoomKey) bool { return s.rooms.IsAwake(key) }, Confirm: c.confirmOwned,
		Counted: func(cluster.Tally) {},
		NoSpace: s.metrics.noSpace, Postponed: s.metrics.handoverBusy, Logger: s.log,
	}
	if full, ok := cfg.Cluster.(fullMembership); ok {
		moves.Counted, moves.Space = full.SetTally, full.Space
	}
	c.handover = rebalance.New(moves)
	return nil
}

// join begins to answer other nodes and to follow the ring.
func (c *clustered) join() {
	c.peers.Serve(c.handover.Receive)
	c.work.Go(c.follow)
	c.work.Go(c.sendHeartbeats)
	c.handover.Open()
}

// leave ends what join has begun: first what sends requests, then what answers them.
func (c *clustered) leave() {
	close(c.stop)
	c.work.Wait()
	c.end()
	c.peers.Close()
	c.handover.Close()
}

// view returns the current view of the cluster, and a context that ends when there are other rings
// or the node stops.
func (c *clustered) view() (context.Context, *cluster.View) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current, c.system.place.Current()
}

// follow applies each new view.
func (c *clustered) follow() {
	for {
		view, changed := c.members.Watch()
		if view != nil && view != c.system.place.Current() {
			c.apply(view)
		}
		select {
		case <-c.stop:
			return
		case <-changed:
		}
	}
}

// apply applies a view to all parts of the node. Often only the leader has changed, or which nodes
// are done with moving rooms. Rooms are not told then, because they would begin to move again.
func (c *clustered) apply(v *cluster.View) {
	s := c.system
	if old := s.place.Current(); old != nil && slices.Equal(old.Rings, v.Rings) && slices.Equal(old.Waiting, v.Waiting) && old.Format == v.Format {
		s.place.Set(v)
		return
	}
	c.mu.Lock()
	c.end()
	c.current, c.end = context.WithCancel(context.Background())
	s.place.Set(v)
	c.mu.Unlock()
	// The replicas change first, so that they refuse writes of old owners. Then the hubs look for
	// the new owners.
	c.replicas.Reconfigure()
	c.applied.Store(v.Ring().Version())
	s.rooms.RingChanged()
	s.hubs.RingChanged()
	select {
	case c.changed <- struct{}{}:
	default:
	}
}

// roomLostAfter is how long streams wait for a room that can't be reached before they are closed.
const roomLostAfter = 10 * time.Second

// sendHeartbeats tells other nodes that this one is alive, and closes streams whose rooms can't be reached.
func (c *clustered) sendHeartbeats() {
	kinds := kindReport{log: c.reportKind, last: map[string]time.Time{}}
	unconnected := map[string]int{}
	var swept uint64 // version of the ring under which all nodes were last found tidy; 0 if they are not
	for n := 0; ; n++ {
		c.peers.SendHeartbeats()
		if n%int(time.Second/peers.HeartbeatInterval) == 0 { // once a second, because it visits every hub
			unconnected = c.reportUnconnected(unconnected)
			kinds.update(time.Now(), c.peers.MissingKinds())
			c.system.hubs.CloseUnreachable(roomLostAfter)
			if !c.allTidy() {
				swept = 0
			} else if ring := c.handover.Tidy(); ring != swept {
				swept = ring
				c.system.rooms.SweepSoon() // deleted rooms may have waited for this, or have moved here
			}
		}
		select {
		case <-c.stop:
			return
		case <-tick.Next(peers.HeartbeatInterval):
		}
	}
}

// connectWithin is how many checks a new node has to get connected before it is reported.
const connectWithin = 5

// reportUnconnected logs members that are alive but have had no connection to this node for more than
// connectWithin checks. It is called once a second. It returns, for each unconnected member, the number
// of checks in a row that found no connection. The caller passes that result to the next call as before.
func (c *clustered) reportUnconnected(before map[string]int) map[string]int {
	routes, now := c.peers.Routes(), map[string]int{}
	for _, m := range c.members.Members() {
		problem := problemOf(m, routes)
		if problem == "" || m.Trouble != "" || m.Unheard {
			continue
		}
		if now[m.Name] = before[m.Name] + 1; now[m.Name] > connectWithin {
			c.system.log.Warn("messages of rooms don't reach a node; look for a firewall between the two", "peer", m.Name, "problem", problem)
		}
	}
	return now
}

// reportKind logs that some nodes don't have a kind of rooms, or that all have it now.
func (c *clustered) reportKind(kind string, nodes []string) {
	if len(nodes) == 0 {
		c.system.log.Info("all nodes in contact know the kind of rooms now", "kind", kind)
		return
	}
	c.system.log.Warn("some nodes don't know a kind of rooms: they answer requests for it with 503, and its rooms that they own can't be reached; run the same program on all nodes",
		"kind", kind, "missing_at", strings.Join(nodes, ", "))
}

// moved handles messages of other nodes about rooms that move between nodes.
func (c *clustered) moved(from string, m *rpc.ToReplica) {
	switch k := m.Kind.(type) {
	case *rpc.ToReplica_Adopt:
		c.handover.Adopt(from, k.Adopt.Ring, rpc.Keys(k.Adopt.Rooms))
	case *rpc.ToReplica_Adopted:
		c.handover.Adopted(k.Adopted.Ring, rpc.Keys(k.Adopted.Rooms))
	case *rpc.ToReplica_Pull:
		c.handover.ServePull(from, k.Pull)
	case *rpc.ToReplica_Pulled:
		c.handover.Pulled(from, k.Pulled)
	default:
		c.peers.ReportUndecoded(from, rpc.ErrUnknown)
	}
}

// confirmOwned waits until this node owns a room, which is awake here, under the current ring, and
// reports whether it does.
func (c *clustered) confirmOwned(ctx context.Context, key persistence.RoomKey) bool {
	answers := make(chan *rpc.Answer, 1)
	c.system.rooms.Confirm(key, func(a *rpc.Answer) { answers <- a })
	select {
	case answer := <-answers:
		return answer.Err() == nil && c.system.place.Owns(key)
	case <-ctx.Done():
		return false
	}
}
