package actors_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/persistence"
)

func forgetsSoon(c *actors.Config) {
	c.Idle, c.Linger, c.KeepDeleted = 200*time.Millisecond, 0, 100*time.Millisecond
}

func (b *testNode) delete(room string) {
	b.t.Helper()
	if err := b.Delete(ctx(b.t), key(room)); err != nil {
		b.t.Fatalf("delete %s: %v", room, err)
	}
}

// storedRooms returns the names of all rooms of which the store has anything.
func storedRooms(t *testing.T, s persistence.Store) (names []string) {
	t.Helper()
	err := s.Rooms(persistence.RoomKey{}, func(room persistence.RoomKey, _ persistence.Position) bool {
		names = append(names, room.Name)
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

// forgets waits until no running node has a room whose name begins with the prefix.
func (f *testCluster) forgets(prefix string) {
	f.t.Helper()
	for name := range f.nodes {
		wait.Until(f.t, name+" has forgotten the rooms", func() bool {
			return !slices.ContainsFunc(storedRooms(f.t, f.stores[name]), func(room string) bool { return strings.HasPrefix(room, prefix) })
		})
	}
}

func TestDeletionLeavesNothingButSinksGetAll(t *testing.T) {
	sink, store := newCollector(), memory(t, 10)
	sink.setAway(true)
	sys := open(t, store, all(forgetsSoon, sinking(sink)))
	keyed := actors.Publication{Room: key("a"), Body: []byte(`{"n":1}`), Key: "first"}
	first, err := sys.Publish(ctx(t), keyed)
	if err != nil {
		t.Fatal(err)
	}
	sys.publish("a", 2)
	sys.delete("a")
	state, err := store.Load(key("a"))
	if err != nil || len(state.History) != 3 || len(state.History[0].Data)+len(state.History[1].Data)+len(state.Keys) > 0 {
		t.Fatalf("after the deletion, the store has %+v, %v", state, err)
	}
	sink.setAway(false)
	wait.Until(t, "the room is forgotten", func() bool { return len(storedRooms(t, store)) == 0 })
	var got []string
	for _, r := range sink.of(key("a")) {
		got = append(got, string(r.Data[:6]))
	}
	if want := []string{`{"n":1`, `{"n":2`, `{"dele`}; !slices.Equal(got, want) {
		t.Errorf("the sink got %q, want %q", got, want)
	}

	if again, err := sys.Publish(ctx(t), keyed); err != nil || again.Duplicate || again.ID.Seq != 1 || again.ID == first.ID {
		t.Fatalf("the first message of the new room is %+v, %v", again, err)
	}
	if e := sys.connect(resume(first.ID.String(), "a")).greeted().next(); e.Name != "reset" {
		t.Errorf("a client with an id of the old room gets %q", e.Name)
	}
}

func TestErasureOfAnEarlierReleaseReachesTheDisk(t *testing.T) {
	store := memory(t, 10)
	turn := persistence.Turn{
		Records: []persistence.Record{{Position: persistence.Position{Epoch: 1, Seq: 1}, Data: []byte(`{"n":1}`)}},
		Change:  &persistence.Change{Puts: []persistence.Item{{Key: "qall", Value: []byte{7: 1}}}},
	}
	head := persistence.Head{}.After(&turn, persistence.NewStorage(turn.Change.Puts))
	if err := store.Commit([]persistence.Write{{Room: key("a"), Turn: &turn, Head: head}}); err != nil {
		t.Fatal(err)
	}
	open(t, store, nil).publish("a", 2)
	if state, err := store.Load(key("a")); err != nil || len(state.History[0].Data) > 0 {
		t.Errorf("the store has %+v, %v", state, err)
	}
}

func TestLifetimesByName(t *testing.T) {
	t.Parallel()
	store := memory(t, 10)
	sys := open(t, store, all(forgetsSoon, func(c *actors.Config) {
		c.Lifetimes = map[string]time.Duration{"job-*": time.Second, "job-kept-*": 0, "job-7": time.Hour, "one": time.Second}
	}))
	for _, room := range []string{"job-7", "job-kept-1", "jobs", "one-more", "job-1", "one"} {
		sys.publish(room, 1)
	}
	wait.Until(t, "two rooms are gone", func() bool { return len(storedRooms(t, store)) <= 4 })
	if got, want := storedRooms(t, store), []string{"job-7", "job-kept-1", "jobs", "one-more"}; !slices.Equal(got, want) {
		t.Errorf("these rooms are left: %q, want %q", got, want)
	}
}

// countedStore counts the writes of several stores.
type countedStore struct {
	persistence.Store
	writes *atomic.Int64
}

func (s countedStore) Commit(w []persistence.Write) error {
	s.writes.Add(int64(len(w)))
	return s.Store.Commit(w)
}

func TestReadingNothingWritesNothing(t *testing.T) {
	t.Parallel()
	var writes atomic.Int64
	names := anyNodes(t)
	f := newClusterOf(t, all(forgetsSoon, func(c *actors.Config) {
		var err error
		c.Store = countedStore{c.Store, &writes}
		if c.Committer, err = persistence.OpenCommitter(c.Store, persistence.CommitterConfig{}); err != nil {
			t.Fatal(err)
		}
		committer := c.Committer
		t.Cleanup(func() { _ = committer.Close() })
	}), names...)
	f.settled()
	var ids []string
	for i, name := range names {
		room, sys := fmt.Sprint("nothing-", i), f.nodes[name]
		history, err := sys.History(ctx(t), key(room))
		if _, failed := sys.Info(ctx(t), key(room)); errors.Join(err, failed) != nil || len(history) > 0 {
			t.Fatalf("history %v, errors %v and %v", history, err, failed)
		}
		sys.delete(room)
		s := sys.connect(on(room))
		ids = append(ids, s.bookmark())
		s.conn.Close()
	}
	for _, sys := range f.nodes {
		wait.Until(t, "all rooms sleep", func() bool { return sys.Stats().Rooms == 0 })
	}
	if n := writes.Load(); n > 0 {
		t.Fatalf("the nodes made %d writes", n)
	}
	for i, name := range names { // the clients come back, and the rooms get their first messages
		room, sys := fmt.Sprint("nothing-", i), f.nodes[name]
		s := sys.connect(resume(ids[i], room)).greeted()
		sys.publish(room, 1)
		sys.publish(room, 2)
		s.messages(1, 2)
	}
}

// settled waits until all running nodes are done with the present ring.
func (f *testCluster) settled() {
	f.t.Helper()
	for name := range f.nodes {
		wait.Until(f.t, name+" knows one ring", func() bool {
			v := f.Node(name).View()
			return len(v.Rings) == 1 && v.Upgraded() && f.nodes[name].Upgraded() && f.nodes[name].Members().Version == v.Ring().Version()
		})
	}
}

func TestNothingReturnsWithANode(t *testing.T) {
	t.Parallel()
	names := anyNodes(t)
	f := newClusterOf(t, forgetsSoon, names...)
	const rooms = 20
	old := make([]persistence.Position, rooms)
	for i := range rooms {
		old[i] = f.nodes["n1"].publish(fmt.Sprint("gone-", i), 1).ID
		f.nodes["n1"].publish(fmt.Sprint("kept-", i), 1)
	}
	away := names[len(names)-1]
	wait.Until(t, "the rooms sleep, so all replicas have them", func() bool {
		return !slices.ContainsFunc(names, func(name string) bool { return f.nodes[name].Stats().Rooms > 0 })
	})
	f.kill(away)
	f.Ring(names[:len(names)-1]...)
	for i := range rooms {
		f.nodes["n2"].delete(fmt.Sprint("gone-", i))
	}
	f.forgets("gone-")

	f.start(away)
	f.Ring(names...)
	f.settled()
	for i := range rooms {
		if history, err := f.nodes[away].History(ctx(t), key(fmt.Sprint("gone-", i))); err != nil || len(history) > 0 {
			t.Fatalf("room %d is back: %v, %v", i, history, err)
		}
		if history, err := f.nodes[away].History(ctx(t), key(fmt.Sprint("kept-", i))); err != nil || len(history) != 1 {
			t.Fatalf("room %d that was not deleted has %v, %v", i, history, err)
		}
	}
	f.forgets("gone-")
	for i := range rooms {
		if id := f.nodes[away].publish(fmt.Sprint("gone-", i), 1).ID; id.Seq != 1 || id.Epoch <= old[i].Epoch {
			t.Errorf("room %d gives the id %v after %v", i, id, old[i])
		}
	}
}
