package replication_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// put returns a turn that stores one value.
func put(key string, value []byte) persistence.Turn {
	return persistence.Turn{Change: &persistence.Change{Puts: []persistence.Item{{Key: key, Value: value}}}}
}

// slowLink is a cluster in which snapshots reach one node at 256 KiB a tick. All other messages
// arrive at once. If a snapshot is sent again while it is on its way, it still arrives only once.
// If a different snapshot is sent, it replaces the one that is on its way.
type slowLink struct {
	*cluster
	to      int
	under   *simMessage // snapshot on its way; nil for none
	left    int         // ticks until it arrives
	carried int         // how many snapshots arrived
	sent    int         // how many times a snapshot was sent
	most    uint64      // highest number of bytes that the owner had in memory
}

func (s *slowLink) intercept(m simMessage) bool {
	sync, ok := m.message.(replication.Sync)
	if !ok || m.to != s.to || sync.BaseAccepted != 0 || s.left < 0 {
		return false
	}
	s.sent++
	if s.under == nil || s.under.message.(replication.Sync).Snapshot.Turn != sync.Snapshot.Turn {
		s.under, s.left = &m, 1+sync.Snapshot.Storage.Bytes()/(256<<10)
	}
	return true
}

func (s *slowLink) tick() {
	s.Helper()
	s.ticks(1)
	s.most = max(s.most, s.nodes[0].cores[0].HistoryBytes())
	if s.under == nil {
		return
	}
	if s.left--; s.left == 0 {
		m := *s.under
		s.under = nil
		s.carried++
		s.nodes[m.to].step(m.room, replication.Receive{From: nodeName(m.from), Message: m.message})
		s.runUntilIdle()
	}
}

// TestLargeSnapshotIsSentOnce checks that a member which comes back to a room of 16 MiB gets one
// snapshot, and then the turns after it. The snapshot takes 64 ticks. During this time the room
// writes at half the speed of the link.
func TestLargeSnapshotIsSentOnce(t *testing.T) {
	s := &slowLink{cluster: newCluster(t, 3, 3), to: 2}
	s.windowBytes, s.window = 64<<10, 64
	s.acquire(0)
	s.nodes[2].paused = true
	for i := range 128 {
		s.proposeTurn(0, put(fmt.Sprint(i), s.sized(128<<10)))
		s.runUntilIdle()
	}
	s.net.inFlight = slices.DeleteFunc(s.net.inFlight, func(m simMessage) bool { return m.to == 2 })
	core := s.nodes[0].cores[0]
	s.ticks(200) // the member does not answer
	if w := core.HistoryBytes(); w > 256<<10 {
		t.Errorf("keeps %d bytes for a member that is silent", w)
	}

	s.nodes[2].paused = false
	s.lost = s.intercept
	for range 400 {
		if core.CaughtUp() {
			break
		}
		if s.carried == 0 {
			s.proposeTurn(0, put("busy", s.sized(128<<10)))
		}
		s.tick()
	}
	if !core.CaughtUp() || s.carried != 1 || s.sent > 2 {
		t.Fatalf("caught up %v after %d snapshots, sent %d times", core.CaughtUp(), s.carried, s.sent)
	}
	if s.most < 7<<20 || s.most > 33<<20 {
		t.Errorf("kept up to %d bytes in memory", s.most)
	}
	s.proposeTurns(0, 1)
	if w := core.HistoryBytes(); w > 256<<10 {
		t.Errorf("keeps %d bytes in memory for nobody", w)
	}
	s.checkEqual()
	if s.err != nil {
		t.Fatal(s.err)
	}
}

// TestMemoryForSlowMembersIsLimited checks how much an owner keeps in memory for a slow member. A
// small room writes much faster than the member gets its snapshot. The size of the snapshot limits
// the turns that are kept.
func TestMemoryForSlowMembersIsLimited(t *testing.T) {
	s := &slowLink{cluster: newCluster(t, 3, 3), to: 2}
	s.windowBytes = 64 << 10
	s.acquire(0)
	s.lost = func(m simMessage) bool { return m.to == 2 && !isPrepare(m) }
	for range 50 {
		s.proposeTurn(0, put("same", s.sized(100<<10)))
		s.tick()
	}
	if most := uint64(64<<10 + 4*(100<<10)); s.most > most {
		t.Errorf("kept up to %d bytes, for a snapshot of 100 KiB", s.most)
	}
	s.lost = func(simMessage) bool { return false }
	s.ticks(60)
	if !s.nodes[0].cores[0].CaughtUp() {
		t.Error("the members have not caught up")
	}
}

func isPrepare(m simMessage) bool {
	_, ok := m.message.(replication.Prepare)
	return ok
}

// TestLargeTurnIsNotOvertaken checks that a member gets the small turns after a large one only when
// it has acknowledged the large one.
func TestLargeTurnIsNotOvertaken(t *testing.T) {
	d := newTestOwner(t, setOf(1, "a", "b", "c"))
	d.own()
	turn := persistence.Turn{Change: &persistence.Change{}}
	for i := range 3 {
		turn.Change.Puts = append(turn.Change.Puts, persistence.Item{Key: fmt.Sprint(i), Value: make([]byte, 100<<10)})
	}
	d.do(replication.Propose{Number: 1, Turn: turn})
	if got := sent[replication.Append](d, "b"); len(got) != 1 || got[0].First != 1 {
		t.Fatalf("sends %+v", d.sends)
	}
	for n := range uint64(2) {
		if d.do(replication.Propose{Number: 2 + n}); len(d.sends) > 0 {
			t.Fatalf("sends %+v after it", d.sends)
		}
	}
	for range 5 {
		if d.do(replication.Tick{}); len(sent[replication.Append](d, "b")) > 0 {
			t.Fatal("sends it again as if it were small")
		}
	}
	if d.do(replication.Tick{}); len(sent[replication.Append](d, "b")) != 1 {
		t.Error("does not send it again")
	}
	d.receive("b", replication.Ack{Ballot: d.ballot, Life: 1, Turn: 1})
	if got := sent[replication.Append](d, "b"); len(got) != 1 || got[0].First != 2 || len(got[0].Turns) != 2 {
		t.Errorf("sends %+v", d.sends)
	}
}

// TestCandidateWaitsForALargeSnapshot checks a candidate that fetches 64 MiB. It must not ask again
// too early, and must not give up while the snapshot may still be on its way.
func TestCandidateWaitsForALargeSnapshot(t *testing.T) {
	d := newTestOwner(t, setOf(1, "a", "b", "c"))
	d.do(replication.Acquire{Now: 9})
	d.receive("b", replication.Promise{Ballot: d.ballot, Life: 1, Accepted: 5, AcceptedRing: 1, Turn: 3, Bytes: 64 << 20})
	d.receive("c", replication.Promise{Ballot: d.ballot, Life: 1})
	asked := []int{}
	for tick := range 5000 {
		d.do(replication.Tick{Now: 9})
		if len(sent[replication.Fetch](d, "b")) > 0 {
			asked = append(asked, tick+1)
		}
		if len(d.events) > 0 {
			if d.events[0] != (replication.Deposed{Reason: replication.ReasonNoQuorum}) || tick+1 != 101+4*256 {
				t.Errorf("%+v after %d ticks", d.events, tick+1)
			}
			break
		}
	}
	if want := []int{261, 522, 783, 1044}; !slices.Equal(asked, want) {
		t.Errorf("asks again after %v, want %v", asked, want)
	}
}
