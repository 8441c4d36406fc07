package actors_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest"
	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cluster/remoting"
	"github.com/parlor-sse/parlor/persistence"
)

// testCluster is a cluster of systems in one process.
type testCluster struct {
	*clustertest.Net
	t      *testing.T
	stores map[string]persistence.Store
	nodes  map[string]*testNode // the running ones
	change func(*actors.Config)
}

// anyNodes returns the names n1, n2 and so on, for a test that holds for every size of cluster.
func anyNodes(t *testing.T) (names []string) {
	for i := range axes.Nodes(t) {
		names = append(names, fmt.Sprint("n", i+1))
	}
	return names
}

// newCluster starts a system at each of the nodes, and waits until all are in the ring.
func newCluster(t *testing.T, names ...string) *testCluster {
	return newClusterOf(t, func(*actors.Config) {}, names...)
}

// newClusterOf is like newCluster, but changes the configuration of all nodes.
func newClusterOf(t *testing.T, change func(*actors.Config), names ...string) *testCluster {
	f := &testCluster{
		Net: clustertest.New(t, nil, names...), t: t, change: change,
		stores: make(map[string]persistence.Store), nodes: make(map[string]*testNode),
	}
	f.start(names...)
	f.Ring(names...)
	return f
}

// start starts nodes with what is in their stores.
func (f *testCluster) start(names ...string) {
	f.t.Helper()
	f.join(names...)
	f.serve(names...)
}

// join starts only the part of the nodes that agrees on the ring.
func (f *testCluster) join(names ...string) {
	f.t.Helper()
	for _, name := range names {
		if f.stores[name] == nil {
			f.stores[name] = memory(f.t, 10)
		}
		f.Node(name).Config.Life = f.stores[name].Life().Epoch
		f.Start(name)
	}
}

// serve starts the systems of nodes that have joined.
func (f *testCluster) serve(names ...string) {
	f.t.Helper()
	for _, name := range names {
		node := f.Node(name)
		host, port, err := net.SplitHostPort(node.Config.Bind)
		if err != nil {
			f.t.Fatal(err)
		}
		p, _ := strconv.Atoi(port)
		f.nodes[name] = open(f.t, f.stores[name], all(f.change, func(c *actors.Config) {
			c.Node, c.Ring, c.Cluster, c.Incarnation = name, nil, node.Cluster, node.Config.Incarnation
			c.Durability = actors.DurabilityQuorumMemory
			c.Remote = &remoting.Config{Bind: net.JoinHostPort(host, strconv.Itoa(p+2))}
			c.Update = 20 * time.Millisecond
		}))
	}
}

// kill ends a node without telling the others.
func (f *testCluster) kill(name string) {
	f.t.Helper()
	b := f.nodes[name]
	delete(f.nodes, name)
	f.Kill(name)
	b.listener.Close()
	_ = b.committer.Close()
	b.System.Close()
}

// roomOf returns the name of a room that the node owns.
func (f *testCluster) roomOf(owner string) string {
	f.t.Helper()
	ring := f.Node(owner).View().Ring()
	for i := range 1000 {
		name := fmt.Sprintf("room-%d", i)
		if ring.Owner(actors.DefaultKind, name).Name == owner {
			return name
		}
	}
	f.t.Fatalf("%s owns nothing", owner)
	return ""
}

// messages reads messages up to the one with the number last. It checks that the numbers are in
// order and that the ids rise by one.
func (s *stream) messages(first, last int) {
	s.t.Helper()
	var before persistence.Position
	for n := first; n <= last; {
		e := s.next()
		if e.Name != "broadcast" {
			if e.Name != "update" {
				s.t.Fatalf("event %q %s", e.Name, e.Data)
			}
			continue
		}
		at, err := persistence.ParsePosition(e.ID)
		if err != nil || before.Seq != 0 && at.Seq != before.Seq+1 || at.Epoch < before.Epoch {
			s.t.Fatalf("id %s after %v", e.ID, before)
		}
		if got := numberOf(s.t, e); got != n {
			s.t.Fatalf("message %d, want %d", got, n)
		}
		before, n = at, n+1
	}
}

func TestRoomsAreReachedThroughAnyNode(t *testing.T) {
	t.Parallel()
	f := newCluster(t, anyNodes(t)...)
	for owner := range f.nodes {
		room := f.roomOf(owner)
		var streams []*stream
		for _, b := range f.nodes {
			streams = append(streams, b.connect(on(room)).greeted())
		}
		n := 0
		for _, b := range f.nodes {
			for range 20 {
				n++
				r := b.publish(room, n)
				if r.ID.Seq != uint64(n) || r.Durability != actors.DurabilityQuorumMemory || r.Of != 3 || r.Copies < 2 {
					t.Fatalf("receipt %+v of message %d", r, n)
				}
			}
		}
		for _, s := range streams {
			s.messages(1, n)
		}
		for name, b := range f.nodes {
			info, err := b.Info(ctx(t), key(room))
			if err != nil || info.Owner != owner || info.Seq != uint64(n) {
				t.Errorf("%s says %+v, %v", name, info, err)
			}
			h, err := b.History(ctx(t), key(room))
			if err != nil || len(h) != 10 || h[9].Seq != uint64(n) {
				t.Errorf("%s remembers %d messages, %v", name, len(h), err)
			}
		}
	}
}

// TestOwnerDies kills the owner of a room while clients publish through other nodes. No message may
// be refused, and the streams at these nodes must neither end nor miss a message.
func TestOwnerDies(t *testing.T) {
	t.Parallel()
	f := newCluster(t, anyNodes(t)...)
	const victim = "n2"
	room := f.roomOf(victim)
	streams := map[string]*stream{}
	for _, name := range []string{"n1", "n3"} {
		streams[name] = f.nodes[name].connect(on(room)).greeted()
	}
	const total = 300
	var published atomic.Int64
	var work sync.WaitGroup
	publishers := []*testNode{f.nodes["n1"], f.nodes["n3"]}
	work.Go(func() {
		for n := 1; n <= total; n++ {
			publishers[n%2].publish(room, n)
			published.Store(int64(n))
		}
	})
	f.Eventually("messages are on their way", func() bool { return published.Load() > 50 })
	f.kill(victim)
	work.Wait()
	for _, s := range streams {
		s.messages(1, total)
	}
	info, err := publishers[0].Info(ctx(t), key(room))
	if err != nil || info.Owner == victim || info.Seq != total {
		t.Errorf("afterwards %+v, %v", info, err)
	}
}

func TestKeysSurviveTheirOwner(t *testing.T) {
	t.Parallel()
	f := newCluster(t, anyNodes(t)...)
	room := f.roomOf("n2")
	p := actors.Publication{Room: key(room), Body: []byte(`{"n":1}`), Key: "k"}
	first, err := f.nodes["n1"].Publish(ctx(t), p)
	if err != nil {
		t.Fatal(err)
	}
	f.kill("n2")
	again, err := f.nodes["n3"].Publish(ctx(t), p)
	if err != nil || again.ID != first.ID || !again.Duplicate {
		t.Errorf("%+v, %v, want the first one's %v", again, err, first.ID)
	}
	p.Body = []byte(`{"n":2}`)
	if _, err := f.nodes["n3"].Publish(ctx(t), p); !errors.Is(err, actors.ErrKeyConflict) {
		t.Errorf("another body: %v", err)
	}
}

// TestListenersAreCountedEverywhere opens and closes streams at several nodes, one of which dies,
// and checks how many the room has.
func TestListenersAreCountedEverywhere(t *testing.T) {
	t.Parallel()
	f := newCluster(t, anyNodes(t)...)
	room := f.roomOf("n1")
	count := func(want int) {
		t.Helper()
		f.Eventually(fmt.Sprintf("%d listeners", want), func() bool {
			info, err := f.nodes["n1"].Info(ctx(t), key(room))
			return err == nil && info.ConnectionCount == want
		})
	}
	var at2 []*stream
	for range 3 {
		at2 = append(at2, f.nodes["n2"].connect(on(room)))
	}
	for range 2 {
		f.nodes["n3"].connect(on(room))
	}
	f.nodes["n1"].connect(on(room))
	count(6)
	at2[0].conn.Close()
	count(5)
	f.kill("n3")
	count(3)
	// After a change of the ring, the streams are counted again, which takes a moment.
	f.Eventually("a receipt that tells of 3 streams", func() bool {
		r, err := f.nodes["n2"].Publish(ctx(t), actors.Publication{Room: key(room), Body: []byte(`{}`)})
		return err == nil && r.Subscribers == 3
	})
}

// TestLeaving lets a node leave the cluster while clients publish and listen there.
func TestLeaving(t *testing.T) {
	t.Parallel()
	f := newCluster(t, anyNodes(t)...)
	room := f.roomOf("n2")
	s := f.nodes["n2"].connect(on(room)).greeted()
	f.nodes["n2"].publishAll(room, 1, 20)
	leaving, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	left := make(chan error, 1)
	go func() { left <- f.Node("n2").Leave(leaving) }()
	n := 20
	for done := false; !done; {
		select {
		case err := <-left:
			if err != nil {
				t.Fatal(err)
			}
			done = true
		default:
			n++
			f.nodes["n2"].publish(room, n)
		}
	}
	f.nodes["n2"].publishAll(room, n+1, n+10)
	s.messages(1, n+10)
	info, err := f.nodes["n2"].Info(ctx(t), key(room))
	if err != nil || info.Owner == "n2" || info.Seq != uint64(n+10) {
		t.Errorf("afterwards %+v, %v", info, err)
	}
}

// TestRoomsFollowTheRing adds a fourth node. Each node must then have the replicas that the ring
// gives to it, and no others.
func TestRoomsFollowTheRing(t *testing.T) {
	t.Parallel()
	f := newCluster(t, "n1", "n2", "n3")
	var rooms []string
	for i := range 60 {
		rooms = append(rooms, fmt.Sprintf("room-%d", i))
		f.nodes["n1"].publishAll(rooms[i], 1, 3)
	}
	f.Add("n4")
	f.start("n4")
	f.Ring("n1", "n2", "n3", "n4")
	ring := f.Node("n1").View().Ring()
	f.Eventually("every copy is where the ring wants it", func() bool {
		for _, room := range rooms {
			var homes []string
			for _, m := range ring.ReplicaSet(nil, actors.DefaultKind, room, 3) {
				homes = append(homes, m.Name)
			}
			for name, store := range f.stores {
				s, err := store.Load(key(room))
				if err != nil || (s.Last.Seq == 3) != slices.Contains(homes, name) {
					return false
				}
			}
		}
		return true
	})
	for _, room := range rooms {
		f.nodes["n4"].publish(room, 4)
	}
}

// TestResumeAtAnotherNode connects again and again at a node that may not know the last event id
// yet.
func TestResumeAtAnotherNode(t *testing.T) {
	t.Parallel()
	f := newCluster(t, anyNodes(t)...)
	room := f.roomOf("n2")
	f.nodes["n3"].connect(on(room)).greeted() // so that the node has a hub for the room
	for n := range 100 {
		id := f.nodes["n1"].publish(room, n).ID.String()
		s := f.nodes["n3"].connect(resume(id, room)).greeted()
		if got := s.lastID(func(id string) bool { return id != "" }); got != id {
			t.Fatalf("came with %s and got %s", id, got)
		}
		for _, e := range s.queue {
			if e.Name != "update" {
				t.Fatalf("came with %s and was sent %q %s", id, e.Name, e.Data)
			}
		}
		s.conn.Close()
	}
	s := f.nodes["n3"].connect(resume("7-1000", room)).greeted()
	e := s.next()
	for e.Name == "update" {
		e = s.next()
	}
	if e.Name != "reset" {
		t.Errorf("an id that never was got %q %s", e.Name, e.Data)
	}
}
