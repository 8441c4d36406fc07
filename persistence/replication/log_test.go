package replication_test

import (
	"reflect"
	"testing"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// TestTurnsFromDisk checks which turns a replica can send after it was read from disk. It knows its
// newest turns only if every turn was one message.
func TestTurnsFromDisk(t *testing.T) {
	history := []persistence.Record{rec(5, 1), rec(5, 2), rec(5, 3)}
	key := persistence.KeyEntry{Slot: 4, Turn: 3, At: at(5, 3)}
	turns := turnsOf(history...)
	turns[2].Key = &key
	fence := persistence.Fence{Promised: 5, Holder: 1, Ring: 1, Accepted: 5, AcceptedRing: 1, Birth: 5}
	uneven := headAt(5, 3)
	uneven.Turn, uneven.Uneven = 7, true
	for name, tt := range map[string]struct {
		head  persistence.Head
		after uint64
		want  []persistence.Turn
		whole bool
	}{
		"even, all":             {headAt(5, 3), 0, turns, false},
		"even, some":            {headAt(5, 3), 1, turns[1:], false},
		"even, none":            {headAt(5, 3), 3, nil, false},
		"even, from the future": {headAt(5, 3), 4, nil, true},
		"uneven, none":          {uneven, 7, nil, false},
		"uneven, one":           {uneven, 6, nil, true},
		"uneven, all":           {uneven, 0, nil, true},
	} {
		t.Run(name, func(t *testing.T) {
			b := newTestReplica(t, &persistence.State{Head: tt.head, History: history, Keys: []persistence.KeyEntry{key}, Fence: fence})
			f := b.receive(replication.Fetch{Ballot: ballot(9, 2, 1), Accepted: 5, After: tt.after})[0].Message.(replication.Fetched)
			if f.Partial == tt.whole || !reflect.DeepEqual(f.Turns, tt.want) {
				t.Errorf("gives %+v", f)
			}
			if tt.whole && (!reflect.DeepEqual(f.Snapshot.Head, tt.head) || len(f.Snapshot.History) != 3 || len(f.Snapshot.Keys) != 1) {
				t.Errorf("gives %+v", f.Snapshot)
			}
		})
	}
}

// TestHistoryOutlastsTurns checks that the newest messages are still in a snapshot when their turns
// are no longer in memory. The test proposes four messages, and then more turns without a message
// than stay in memory.
func TestHistoryOutlastsTurns(t *testing.T) {
	s := newCluster(t, 3, 3)
	s.window, s.history = 5, 3
	s.acquire(0)
	s.proposeTurns(0, 4)
	for i := range 20 {
		s.proposeTurn(0, put("k", s.sized(8+i)))
	}
	s.runUntilIdle()
	s.rings.change([]simHolder{{node: 1, life: 2}, {node: 2, life: 3}})
	s.learnRings()
	s.acquire(1)
	o := s.owned()
	if n := len(o.Snapshot.History); n < 3 || n > 4 || o.Snapshot.Last.Seq != 4 || o.Snapshot.Turn != 24 {
		t.Errorf("owned %s", describe(o))
	}
}

// TestOwnedStorageIsNeverNil checks that the owner of a room that has stored nothing gets an empty
// storage and not nil, so that it can change the storage.
func TestOwnedStorageIsNeverNil(t *testing.T) {
	d := newTestOwner(t, setOf(1, "a"))
	d.do(replication.Acquire{Now: 5})
	if o := d.owned(); o.Snapshot.Storage == nil || o.Snapshot.Storage.Len() != 0 {
		t.Errorf("owned %+v", o.Snapshot)
	}
}

// TestCatchUpWithStorage checks that members get turns of all kinds in all ways: with Append, and
// with Sync as turns and as a snapshot.
func TestCatchUpWithStorage(t *testing.T) {
	s := newCluster(t, 4, 3)
	s.plain = false
	s.acquire(0)
	s.proposeTurns(0, 30)
	s.nodes[2].paused = true
	s.proposeTurns(0, 30)
	s.net.inFlight = nil
	s.nodes[2].paused = false
	s.rings.change([]simHolder{{node: 1, life: 2}, {node: 2, life: 3}, {node: 3, life: 4}})
	s.learnRings()
	s.lastEvent()
	deltas, wholes := 0, 0
	s.lost = func(m simMessage) bool {
		if sync, ok := m.message.(replication.Sync); ok && sync.BaseAccepted != 0 {
			deltas++
		} else if ok {
			wholes++
		}
		return false
	}
	s.acquire(1)
	if o := s.owned(); o.Snapshot.Turn != 60 {
		t.Fatalf("owned %s", describe(o))
	}
	if deltas != 1 || wholes != 1 {
		t.Errorf("%d members are given what they lack, %d all", deltas, wholes)
	}
	s.proposeTurns(1, 30)
	s.ticks(60)
	if !s.nodes[1].cores[0].CaughtUp() {
		t.Error("the members have not caught up")
	}
	s.checkEqual()
	if s.err != nil {
		t.Fatal(s.err)
	}
}

// TestRefusalOfAnOldRingEndsNothing checks that an owner stays the owner if a member refuses one of
// its messages because of the old ring, and the owner knows the newer ring by now.
func TestRefusalOfAnOldRingEndsNothing(t *testing.T) {
	d := newTestOwner(t, setOf(1, "a", "b", "c"))
	d.own()
	old := d.ballot
	d.do(replication.Configure{ReplicaSets: []replication.ReplicaSet{setOf(2, "a", "b", "c")}})
	d.receive("b", replication.Refuse{Ballot: old, Promised: old.Epoch, Ring: 2})
	if _, owns := d.core.Owner(); !owns {
		t.Error("gives up")
	}
	now := old
	now.Ring = 2
	d.receive("b", replication.Refuse{Ballot: now, Promised: old.Epoch, Ring: 2})
	if _, owns := d.core.Owner(); owns {
		t.Error("goes on, although another process was promised the epoch")
	}
}
