package replica_test

import (
	"errors"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replica"
	"github.com/parlor-sse/parlor/persistence/replication"
)

func TestMessagesReachAQuorum(t *testing.T) {
	g := newTestCluster(t, "a", "b", "c")
	o, log := g.own("a")
	if log.Last.Seq != 0 {
		t.Fatalf("a new room holds %v", log.Last)
	}
	o.propose(100)
	if c := o.committed(); c.Replicas < 2 {
		t.Errorf("committed by %d", c.Replicas)
	}
	wait.Until(t, "all replicas hold everything", o.own.CaughtUp)
	for name, m := range g.nodes {
		s, err := m.store.Load(lobby)
		if err != nil || s.Last != (persistence.Position{Epoch: o.epoch, Seq: 100}) || len(s.History) != 10 {
			t.Errorf("%s holds %v, %d messages, %v", name, s.Last, len(s.History), err)
		}
	}
}

func TestAnotherOwnerHoldsWhatWasCommitted(t *testing.T) {
	g := newTestCluster(t, "a", "b", "c")
	first, _ := g.own("a")
	first.propose(20)
	first.committed()
	g.setCut("a", true)
	g.configure(
		replication.ReplicaSet{Ring: 1, Members: g.members("a", "b", "c")},
		replication.ReplicaSet{Ring: 2, Members: g.members("b", "c")},
	)
	second, log := g.own("b")
	if log.Last != (persistence.Position{Epoch: first.epoch, Seq: 20}) || second.epoch <= first.epoch {
		t.Fatalf("second owner, epoch %d after %d, holds %v", second.epoch, first.epoch, log.Last)
	}
	if len(log.History) != 20 {
		t.Errorf("the window holds %d messages, want all that a copy in memory has", len(log.History))
	}
	second.propose(1)
	second.committed()
}

func TestOwnerWithoutQuorumIsDeposed(t *testing.T) {
	g := newTestCluster(t, "a", "b", "c")
	o, _ := g.own("a")
	g.setCut("b", true)
	g.setCut("c", true)
	o.propose(1)
	if e := o.next(); e != replication.ReasonNoQuorum {
		t.Fatalf("%v, want %v", e, replication.ReasonNoQuorum)
	}
	if _, e := g.acquire("a"); e != replication.ReasonNoQuorum {
		t.Fatalf("acquired alone: %v", e)
	}
	g.setCut("b", false)
	again, log := g.own("a")
	if log.Last.Seq > 1 {
		t.Errorf("holds %v", log.Last)
	}
	again.propose(1)
	again.committed()
}

func TestOnlyTheFirstMemberOwns(t *testing.T) {
	g := newTestCluster(t, "a", "b", "c")
	if _, e := g.acquire("b"); e != replication.ReasonMoved {
		t.Errorf("%v, want %v", e, replication.ReasonMoved)
	}
	o, _ := g.own("a")
	g.configure(
		replication.ReplicaSet{Ring: 1, Members: g.members("a", "b", "c")},
		replication.ReplicaSet{Ring: 2, Members: g.members("b", "a", "c")},
	)
	if e := o.next(); e != replication.ReasonMoved {
		t.Errorf("after the room moved: %v, want %v", e, replication.ReasonMoved)
	}
}

func TestForget(t *testing.T) {
	g := newTestCluster(t, "a", "b", "c")
	o, _ := g.own("a")
	o.propose(3)
	o.committed()
	wait.Until(t, "all members have caught up", o.own.CaughtUp)
	o.own.Release()
	result := make(chan error, 1)
	g.nodes["c"].Forget(lobby, func(err error) { result <- err })
	if err := <-result; err == nil {
		t.Fatal("a replica that the ring counts on was removed")
	}
	g.configure(replication.ReplicaSet{Ring: 2, Members: g.members("a", "b")})
	wait.Until(t, "the copy is gone", func() bool {
		g.nodes["c"].Forget(lobby, func(err error) { result <- err })
		return <-result == nil
	})
	if s, err := g.nodes["c"].store.Load(lobby); err != nil || s.Last.Seq != 0 || s.Fence != (persistence.Fence{}) {
		t.Errorf("still holds %+v, %v", s, err)
	}
	if s, err := g.nodes["b"].store.Load(lobby); err != nil || s.Last.Seq != 3 {
		t.Errorf("another replica holds %+v, %v", s, err)
	}
}

// TestForgetReplicaThatIsOnDiskOnly restarts a node first. After a long handover, most replicas are
// not in memory either.
func TestForgetReplicaThatIsOnDiskOnly(t *testing.T) {
	g := newTestCluster(t, "a", "b", "c")
	o, _ := g.own("a")
	o.propose(3)
	wait.Until(t, "all members have caught up", o.own.CaughtUp)
	o.own.Release()
	store := g.nodes["c"].store
	forget := func() error {
		g.stop("c")
		result := make(chan error, 1)
		g.start("c", store).Forget(lobby, func(err error) { result <- err })
		return <-result
	}
	if err := forget(); !errors.Is(err, replica.ErrInUse) {
		t.Fatalf("while the ring counts on the replica: got %v, want ErrInUse", err)
	}
	g.configure(replication.ReplicaSet{Ring: 2, Members: g.members("a", "b")})
	if err := forget(); err != nil {
		t.Fatalf("after the node has left the replica set: %v", err)
	}
	if s, err := store.Load(lobby); err != nil || s.Turn != 0 {
		t.Errorf("the store has %+v, %v; want nothing", s, err)
	}
}

func TestIdleRoomIsNotTakenFromItsOwner(t *testing.T) {
	g := newTestCluster(t, "a", "b", "c")
	o, _ := g.own("a")
	if g.nodes["a"].AcquireIdle(lobby, o) != nil {
		t.Error("a room with an owner counts as idle")
	}
	o.own.Release()
	if g.nodes["a"].AcquireIdle(lobby, o) == nil {
		t.Error("a room that was released does not count as idle")
	}
}

func TestConfirmation(t *testing.T) {
	g := newTestCluster(t, "a", "b", "c")
	o, _ := g.own("a")
	o.own.Confirm()
	o.own.Confirm()
	for n := 0; n < 2; {
		e, ok := o.next().(replication.Confirmed)
		if !ok {
			t.Fatalf("%v, want Confirmed", e)
		}
		n += e.N
	}
	g.setCut("a", true)
	o.own.Confirm()
	if e := o.next(); e != replication.ReasonNoQuorum {
		t.Errorf("alone: %v, want %v", e, replication.ReasonNoQuorum)
	}
}

// TestStore copies a replica to a node that is no member yet. When Store returns, the copy is on disk.
func TestStore(t *testing.T) {
	g := newTestCluster(t, "n1")
	o, _ := g.own("n1")
	o.propose(3)
	for o.committed().Turn < 3 {
	}
	has, err := g.nodes["n1"].store.Load(lobby)
	if err != nil {
		t.Fatal(err)
	}
	copied := replication.Transfer{
		Accepted: has.Fence.Accepted, AcceptedRing: has.Fence.AcceptedRing, Birth: has.Fence.Birth,
		Snapshot: persistence.Snapshot{Head: has.Head, History: has.History, Keys: has.Keys, Storage: has.Storage},
	}
	n2 := g.start("n2", persistence.NewMemoryStore(persistence.MemoryConfig{History: 10, Life: 7}))
	defer g.stop("n2")
	if _, ok := n2.Store(t.Context(), "n1", lobby, copied); !ok {
		t.Fatal("the replica was not stored")
	}
	if got, err := n2.store.Load(lobby); err != nil || got.Turn != has.Turn || len(got.History) != len(has.History) {
		t.Errorf("the copy has turn %d and %d messages, %v; want turn %d and %d messages", got.Turn, len(got.History), err, has.Turn, len(has.History))
	}
}

// slowStore is a store whose Load waits until proceed is closed.
type slowStore struct {
	persistence.Store
	proceed chan struct{}
}

func (s slowStore) Load(room persistence.RoomKey) (*persistence.State, error) {
	<-s.proceed
	return s.Store.Load(room)
}

// TestAcquireDuringALongLoad asks for a room after more messages have come than may wait for the disk.
func TestAcquireDuringALongLoad(t *testing.T) {
	g := newTestCluster(t, "a", "b", "c")
	store := slowStore{g.nodes["a"].store, make(chan struct{})}
	g.stop("a")
	a := g.start("a", store)
	for range 1000 {
		a.Receive("b", lobby, replication.Ack{})
	}
	o := &owner{t: t, events: make(chan any, 16)}
	a.Acquire(lobby, o)
	close(store.proceed)
	e := o.next()
	if _, ok := e.(replication.Owned); !ok {
		t.Errorf("the owner got %v, want Owned", e)
	}
}

func TestRoomsBehindAreCounted(t *testing.T) {
	g := newTestCluster(t, "a", "b", "c")
	behind := func() float64 {
		families, _ := g.nodes["a"].metrics.Gather()
		for _, f := range families {
			if f.GetName() == "parlor_replica_rooms_behind" {
				return f.Metric[0].Gauge.GetValue()
			}
		}
		return -1
	}
	o, _ := g.own("a")
	g.setCut("c", true)
	o.propose(50)
	if o.committed(); behind() != 1 {
		t.Errorf("%v rooms are behind while a replica is away, want 1", behind())
	}
	g.setCut("c", false)
	wait.Until(t, "no room is behind", func() bool { return behind() == 0 })
}

// TestOwnerGoesOnWithOtherMembers changes the replica set under an owner that has turns in flight. In one
// case its members learn of the change before it does.
func TestOwnerGoesOnWithOtherMembers(t *testing.T) {
	for _, late := range []bool{false, true} {
		g := newTestCluster(t, "a", "b", "c", "d")
		first := replication.ReplicaSet{Ring: 2, Members: g.members("a", "b", "c")}
		g.configure(first)
		o, _ := g.own("a")
		o.propose(5)
		o.committed()
		wait.Until(t, "all members have caught up", o.own.CaughtUp)
		g.setCut("b", true)
		g.setCut("c", true)
		o.propose(5)
		if late {
			state, _ := g.nodes["b"].store.Load(lobby)
			ballot := replication.Ballot{Epoch: o.epoch, Holder: state.Fence.Holder, Ring: 2, StartRing: 2}
			g.nodes["a"].Receive("b", lobby, replication.Refuse{Ballot: ballot, Promised: o.epoch, Ring: 3})
		}
		g.configure(first, replication.ReplicaSet{Ring: 3, Members: g.members("a", "b", "d")})
		o.propose(5)
		g.setCut("b", false)
		o.committed()
		wait.Until(t, "all members have caught up", o.own.CaughtUp)
		if s, err := g.nodes["d"].store.Load(lobby); err != nil || s.Last != (persistence.Position{Epoch: o.epoch, Seq: 15}) {
			t.Errorf("the new member holds %+v, %v", s, err)
		}
	}
}
