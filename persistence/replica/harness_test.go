package replica_test

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replica"
	"github.com/parlor-sse/parlor/persistence/replication"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var lobby = persistence.RoomKey{Kind: "room", Name: "lobby"}

// testCluster is several sets, each with its own store. They are connected by queues in memory.
// Each node can be cut off from the others.
type testCluster struct {
	t            testing.TB
	incarnations uint64 // how many processes were started so far

	mu    sync.Mutex
	nodes map[string]*member       // guarded by mu
	sets  []replication.ReplicaSet // guarded by mu
	cut   map[string]bool          // guarded by mu
}

type member struct {
	*replica.Set
	name      string
	store     persistence.Store
	committer *persistence.Committer
	metrics   *prometheus.Registry
	inbox     chan envelope
	done      chan struct{}
}

type envelope struct {
	from string
	room persistence.RoomKey
	m    replication.Message
}

func newTestCluster(t testing.TB, names ...string) *testCluster {
	g := &testCluster{t: t, nodes: make(map[string]*member), cut: make(map[string]bool)}
	for _, name := range names {
		g.start(name, persistence.NewMemoryStore(persistence.MemoryConfig{History: 10, Life: 7}))
	}
	g.configure(replication.ReplicaSet{Ring: 1, Members: g.members(names...)})
	t.Cleanup(func() {
		for _, name := range names {
			g.stop(name)
		}
	})
	return g
}

func (g *testCluster) members(names ...string) []replication.Member {
	var all []replication.Member
	for _, n := range names {
		all = append(all, replication.Member{Node: n, Life: g.nodes[n].store.Life().Epoch})
	}
	return all
}

func (g *testCluster) start(name string, store persistence.Store) *member {
	g.t.Helper()
	committer, err := persistence.OpenCommitter(store, persistence.CommitterConfig{})
	if err != nil {
		g.t.Fatal(err)
	}
	cfg := replica.DefaultConfig()
	g.incarnations++
	cfg.Node, cfg.Incarnation, cfg.History = name, g.incarnations, 10
	cfg.Store, cfg.Committer = store, committer
	cfg.Logger = slog.New(slog.DiscardHandler)
	cfg.Tick, cfg.IdleTimeout, cfg.QuorumTimeout = 5*time.Millisecond, 100*time.Millisecond, 200*time.Millisecond
	cfg.ReplicaSets = func(persistence.RoomKey) []replication.ReplicaSet {
		g.mu.Lock()
		defer g.mu.Unlock()
		return slices.Clone(g.sets)
	}
	cfg.Reachable = func(other string) bool { return !g.isCut(name) && !g.isCut(other) }
	cfg.Send = func(nodes []string, room persistence.RoomKey, m replication.Message) {
		for _, to := range nodes {
			g.send(name, to, room, m)
		}
	}
	metrics := prometheus.NewRegistry()
	cfg.Registerer = metrics
	set, err := replica.Open(cfg)
	if err != nil {
		g.t.Fatal(err)
	}
	m := &member{Set: set, name: name, store: store, committer: committer, metrics: metrics, inbox: make(chan envelope, 4096), done: make(chan struct{})}
	g.mu.Lock()
	g.nodes[name] = m
	g.mu.Unlock()
	go m.run()
	return m
}

func (m *member) run() {
	defer close(m.done)
	for p := range m.inbox {
		m.Receive(p.from, p.room, p.m)
	}
}

func (g *testCluster) stop(name string) {
	g.mu.Lock()
	m := g.nodes[name]
	delete(g.nodes, name)
	g.mu.Unlock()
	close(m.inbox)
	<-m.done
	_ = m.committer.Close()
	m.Close()
}

func (g *testCluster) send(from, to string, room persistence.RoomKey, m replication.Message) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if node := g.nodes[to]; node != nil && !g.cut[from] && !g.cut[to] {
		select {
		case node.inbox <- envelope{from, room, m}:
		default: // lost
		}
	}
}

func (g *testCluster) isCut(name string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.cut[name]
}

func (g *testCluster) setCut(name string, cut bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.cut[name] = cut
}

func (g *testCluster) configure(sets ...replication.ReplicaSet) {
	g.mu.Lock()
	g.sets = sets
	nodes := make([]*member, 0, len(g.nodes))
	for _, n := range g.nodes {
		nodes = append(nodes, n)
	}
	g.mu.Unlock()
	for _, n := range nodes {
		n.Reconfigure()
	}
}

// owner records the events that it gets from a set.
type owner struct {
	t       testing.TB
	events  chan any
	own     *replica.Ownership
	epoch   uint64
	seq     uint64 // number of the newest message and of its turn: each turn is one message
	lineage persistence.Lineage
}

func (o *owner) Owned(e replication.Owned)         { o.events <- e }
func (o *owner) Committed(e replication.Committed) { o.events <- e }
func (o *owner) Confirmed(e replication.Confirmed) { o.events <- e }
func (o *owner) Deposed(r replication.Reason)      { o.events <- r }

func (o *owner) next() any {
	o.t.Helper()
	select {
	case e := <-o.events:
		return e
	case <-time.After(wait.Timeout):
		o.t.Fatal("the owner got no event")
		return nil
	}
}

func (g *testCluster) acquire(name string) (*owner, any) {
	g.t.Helper()
	o := &owner{t: g.t, events: make(chan any, 1024)}
	o.own = g.nodes[name].Acquire(lobby, o)
	return o, o.next()
}

// own acquires the room at a node and returns what it holds.
func (g *testCluster) own(name string) (*owner, persistence.Snapshot) {
	g.t.Helper()
	o, e := g.acquire(name)
	owned, ok := e.(replication.Owned)
	if !ok {
		g.t.Fatalf("%s: %v, want Owned", name, e)
	}
	o.epoch, o.seq, o.lineage = owned.Epoch, owned.Snapshot.Last.Seq, owned.Snapshot.Lineage
	return o, owned.Snapshot
}

func (o *owner) propose(n int) {
	for range n {
		o.seq++
		o.own.Propose(o.seq, persistence.Turn{Records: []persistence.Record{{
			Position: persistence.Position{Epoch: o.epoch, Seq: o.seq}, Time: int64(o.seq), Event: "e", Data: fmt.Appendf(nil, `{"n":%d}`, o.seq),
		}}})
	}
}

// committed waits until everything that was proposed is committed.
func (o *owner) committed() replication.Committed {
	o.t.Helper()
	for {
		switch e := o.next().(type) {
		case replication.Committed:
			if e.Turn == o.seq {
				return e
			}
		default:
			o.t.Fatalf("%v, want Committed", e)
		}
	}
}
