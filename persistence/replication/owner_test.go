package replication_test

import (
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

func TestNodeOnItsOwn(t *testing.T) {
	s := newCluster(t, 1, 3)
	s.acquire(0)
	if o := s.owned(); o.Epoch == 0 || o.Birth != o.Epoch || o.Snapshot.Turn != 0 {
		t.Fatalf("owned %+v", o)
	}
	s.proposeTurns(0, 3)
	if e := s.lastEvent(); e != (replication.Committed{Turn: 3, Replicas: 1}) {
		t.Fatalf("%+v", e)
	}
	if c := s.nodes[0].cores[0]; !c.CaughtUp() || c.NeedsTicks() || c.Idle() {
		t.Errorf("caught up %v, needs ticks %v, idle %v", c.CaughtUp(), c.NeedsTicks(), c.Idle())
	}
	s.nodes[0].step(0, replication.Release{})
	if c := s.nodes[0].cores[0]; c.CaughtUp() || !c.Idle() {
		t.Error("owns what it released")
	}
	s.nodes[0].stop(true)
	s.nodes[0].start()
	s.acquire(0)
	if o := s.owned(); o.Snapshot.Turn != 3 || len(o.Snapshot.History) != 3 || o.Epoch <= o.Birth {
		t.Fatalf("owned again %+v", o)
	}
}

func TestCommitTakesAQuorum(t *testing.T) {
	s := newCluster(t, 5, 5)
	s.acquire(0)
	s.owned()
	s.nodes[3].paused, s.nodes[4].paused = true, true
	s.proposeTurns(0, 2)
	if e := s.lastEvent(); e != (replication.Committed{Turn: 2, Replicas: 3}) {
		t.Fatalf("%+v", e)
	}
	s.nodes[2].paused = true
	s.proposeTurns(0, 1)
	if e := s.lastEvent(); e != nil {
		t.Fatalf("%+v with two of five", e)
	}
	if c := s.nodes[0].cores[0]; c.CaughtUp() || !c.NeedsTicks() {
		t.Error("does not wait for anybody")
	}
	for _, n := range s.nodes {
		n.paused = false
	}
	s.ticks(60)
	if c := s.nodes[0].cores[0]; !c.CaughtUp() {
		t.Error("the others have not caught up")
	}
}

func TestCandidateTakesTheMostUpToDateReplica(t *testing.T) {
	s := newCluster(t, 3, 3)
	s.acquire(0)
	s.nodes[1].paused = true
	s.proposeTurns(0, 5)
	s.nodes[1].paused = false
	s.nodes[0].paused = true
	s.rings.change([]simHolder{{node: 1, life: 2}, {node: 2, life: 3}})
	s.learnRings()
	s.lastEvent()
	s.acquire(1)
	o := s.owned()
	if o.Snapshot.Turn != 5 || len(o.Snapshot.History) != 5 {
		t.Fatalf("owned %+v", o)
	}
	s.nodes[0].paused = false // it does not know that it was replaced
	s.proposeTurns(0, 1)
	s.deposed(replication.ReasonOldRing)
}

// TestFetchFromAnother checks that a candidate fetches the replica from another node if all answers
// of the first one are lost. Both nodes have the same turns.
func TestFetchFromAnother(t *testing.T) {
	s := newCluster(t, 4, 3)
	s.acquire(0)
	s.proposeTurns(0, 4)
	s.rings.change([]simHolder{{node: 1, life: 2}, {node: 2, life: 3}, {node: 3, life: 4}})
	s.rings.preferred[0] = []int{3, 1, 2, 0}
	s.rings.publish(s.rings.latest().rings)
	s.learnRings()
	s.lastEvent()
	asked := -1
	s.lost = func(m simMessage) bool {
		if _, ok := m.message.(replication.Fetched); ok && asked < 0 {
			asked = m.from
		}
		_, ok := m.message.(replication.Fetched)
		return ok && m.from == asked
	}
	s.acquire(3)
	s.ticks(30)
	if o := s.owned(); o.Snapshot.Turn != 4 {
		t.Fatalf("owned %+v", o)
	}
}

func TestGivesUpWithoutAQuorum(t *testing.T) {
	s := newCluster(t, 3, 3)
	s.nodes[1].paused, s.nodes[2].paused = true, true
	s.acquire(0)
	s.ticks(100)
	if e := s.lastEvent(); e != nil {
		t.Fatalf("%+v too soon", e)
	}
	s.ticks(1)
	s.deposed(replication.ReasonNoQuorum)
	if c := s.nodes[0].cores[0]; c.NeedsTicks() || !c.Idle() {
		t.Error("goes on")
	}
}

func TestAllMustPromiseAfterAllCrashed(t *testing.T) {
	s := newCluster(t, 3, 3)
	s.acquire(0)
	s.proposeTurns(0, 2)
	for _, n := range s.nodes {
		n.stop(false)
		n.start()
	}
	s.renewLives()
	s.learnRings()
	s.nodes[2].paused = true
	s.lastEvent()
	s.acquire(0)
	s.ticks(20)
	if e := s.lastEvent(); e != nil {
		t.Fatalf("%+v, although one of three may have lost what the silent one holds", e)
	}
	s.nodes[2].paused = false
	s.ticks(40)
	if o := s.owned(); o.Snapshot.Turn != 2 {
		t.Fatalf("owned %+v", o)
	}
}

func TestEpochGoesAboveWhatIsRefused(t *testing.T) {
	s := newCluster(t, 3, 3)
	s.nodes[1].step(0, replication.Receive{From: "n2", Message: replication.Prepare{Ballot: ballot(1000, 9, 1)}})
	s.acquire(0)
	if o := s.owned(); o.Epoch != 1001 {
		t.Fatalf("epoch %d", o.Epoch)
	}
	s.nodes[2].step(0, replication.Receive{From: "n1", Message: replication.Prepare{Ballot: ballot(2000, 9, 1)}})
	s.runUntilIdle()
	s.proposeTurns(0, 1)
	s.deposed(replication.ReasonFenced)
}

func TestPromiseToAnotherEndsTheOwnership(t *testing.T) {
	s := newCluster(t, 3, 3)
	s.acquire(0)
	s.owned()
	s.nodes[0].step(0, replication.Receive{From: "n1", Message: replication.Prepare{Ballot: ballot(2000, 9, 1)}})
	s.deposed(replication.ReasonFenced)
	if _, ok := s.nodes[0].cores[0].Owner(); ok {
		t.Error("owns")
	}
}

func TestNumberOfBallotsIsLimited(t *testing.T) {
	c := replication.New(replication.Options{Self: "a", Life: 1, Incarnation: 1}, &persistence.State{})
	c.Step(replication.Configure{ReplicaSets: []replication.ReplicaSet{setOf(1, "a", "b", "c")}})
	e := c.Step(replication.Acquire{Now: 5})
	for tries := 1; ; tries++ {
		if len(e.Events) > 0 {
			if e.Events[0] != (replication.Deposed{Reason: replication.ReasonFenced}) || tries != 9 {
				t.Fatalf("%+v after %d tries", e.Events, tries)
			}
			return
		}
		own := e.Sends[0].Message.(replication.Prepare).Ballot
		e = c.Step(replication.Receive{From: "b", Message: replication.Refuse{Ballot: own, Promised: own.Epoch + 3, Ring: 1}})
	}
}

func TestConfigure(t *testing.T) {
	all := []simHolder{{node: 0, life: 1}, {node: 1, life: 2}, {node: 2, life: 3}}
	for name, tt := range map[string]struct {
		holders []simHolder
		want    replication.Event
	}{
		"another is first":     {all[1:], replication.Deposed{Reason: replication.ReasonMoved}},
		"another member":       {append(slices.Clone(all[:2]), simHolder{node: 3, life: 4}), replication.Deposed{Reason: replication.ReasonNewMembers}},
		"another life":         {append(slices.Clone(all[:2]), simHolder{node: 2, life: 9}), replication.Deposed{Reason: replication.ReasonNewMembers}},
		"nothing but a number": {all, nil},
	} {
		t.Run(name, func(t *testing.T) {
			s := newCluster(t, 4, 3)
			s.acquire(0)
			s.owned()
			s.rings.change(slices.Clone(tt.holders))
			s.learnRings()
			if e := s.lastEvent(); e != tt.want {
				t.Fatalf("%+v, want %+v", e, tt.want)
			}
			if tt.want == nil {
				s.rings.retire()
				s.learnRings()
				s.proposeTurns(0, 1)
				if e := s.lastEvent(); e != (replication.Committed{Turn: 1, Replicas: 2}) {
					t.Errorf("goes on with %+v", e)
				}
			}
		})
	}
}

func TestConfigureRestartsACandidate(t *testing.T) {
	s := newCluster(t, 4, 3)
	s.nodes[1].paused, s.nodes[2].paused = true, true
	s.acquire(0)
	s.rings.change([]simHolder{{node: 0, life: 1}, {node: 3, life: 4}})
	s.nodes[0].learn(1)
	s.runUntilIdle()
	s.nodes[1].paused = false
	s.ticks(10)
	s.owned()
	s.rings.change([]simHolder{{node: 3, life: 4}})
	s.learnRings()
	s.deposed(replication.ReasonMoved)
	s.acquire(0)
	s.deposed(replication.ReasonMoved)
}

func TestRoomOfANodeThatWasAlone(t *testing.T) {
	s := newCluster(t, 3, 3)
	s.nodes[1].disk.rooms[0] = &simRoom{
		head: headAt(4, 2), history: []persistence.Record{rec(4, 1), rec(4, 2)},
	}
	s.onEvent = nil
	c := s.nodes[1].core(0)
	e := c.Step(replication.Receive{From: "n0", Message: replication.Prepare{Ballot: ballot(4, 9, 1)}})
	c.Step(replication.Durable{N: len(e.Writes)})
	s.nodes[1].cores[0] = nil
	core := s.nodes[1].core(0)
	if f := core.Fence(); f.Accepted != 4 || f.Promised != 4 || f.Birth != 4 {
		t.Fatalf("fence %+v", f)
	}
	e = core.Step(replication.Receive{From: "n0", Message: replication.Prepare{Ballot: ballot(9, 9, 1)}})
	e = core.Step(replication.Durable{N: len(e.Writes)})
	p := e.Sends[0].Message.(replication.Promise)
	if p.Accepted != 4 || p.AcceptedRing != 0 || p.Turn != 2 || p.Last != at(4, 2) {
		t.Fatalf("promise %+v", p)
	}
}

// TestUsedEpochIsNotUsedAgain checks that a candidate chooses a higher epoch if its epoch was used
// before, even if only one replica remembers that.
func TestUsedEpochIsNotUsedAgain(t *testing.T) {
	c := replication.New(replication.Options{Self: "a", Life: 1, Incarnation: 1}, &persistence.State{})
	c.Step(replication.Configure{ReplicaSets: []replication.ReplicaSet{setOf(1, "a", "b", "c")}})
	own := c.Step(replication.Acquire{Now: 5}).Sends[0].Message.(replication.Prepare).Ballot
	e := c.Step(replication.Receive{From: "b", Message: replication.Promise{Ballot: own, Life: 1, Accepted: 5, Turn: 2, Last: at(5, 2)}})
	if again := e.Sends[0].Message.(replication.Prepare).Ballot; again.Epoch != 6 {
		t.Fatalf("asks for %+v", again)
	}
}

func TestTurnsOfABusyRoomAreSentTogether(t *testing.T) {
	s := newCluster(t, 3, 3)
	s.acquire(0)
	var sizes []int
	s.lost = func(m simMessage) bool {
		if a, ok := m.message.(replication.Append); ok && m.to == 1 {
			sizes = append(sizes, len(a.Turns))
		}
		return false
	}
	s.proposeTurns(0, 98)
	if want := append(slices.Repeat([]int{1}, 64), 34); !slices.Equal(sizes, want) {
		t.Errorf("a member got messages with %v turns, want %v", sizes, want)
	}
	if !s.nodes[0].cores[0].CaughtUp() {
		t.Error("the members do not have all turns")
	}
}
