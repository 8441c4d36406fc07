package replication_test

import (
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// TestResends checks what an owner does if all messages to one member are lost. It sends them again
// after growing timeouts, and in the end only asks what the member has.
func TestResends(t *testing.T) {
	s := newCluster(t, 3, 3)
	s.acquire(0)
	s.owned()
	sent := map[string]int{}
	s.lost = func(m simMessage) bool {
		if m.to != 2 {
			return false
		}
		switch m.message.(type) {
		case replication.Append:
			sent["append"]++
		case replication.Prepare:
			sent["prepare"]++
		default:
			sent["other"]++
		}
		return true
	}
	s.proposeTurns(0, 1)
	s.ticks(5 + 10 + 20 + 40 + 50 + 50)
	if sent["append"] != 3 || sent["prepare"] != 4 || sent["other"] != 0 {
		t.Errorf("sent %v", sent)
	}
	s.lost = func(simMessage) bool { return false }
	s.ticks(50)
	if c := s.nodes[0].cores[0]; !c.CaughtUp() {
		t.Error("not caught up")
	}
}

// TestCatchUpComesInParts checks that a member which lacks a megabyte of turns gets them in several
// messages.
func TestCatchUpComesInParts(t *testing.T) {
	s := newCluster(t, 3, 3)
	s.windowBytes = 4 << 20
	s.acquire(0)
	s.nodes[2].paused = true
	own := &s.nodes[0].owns[0]
	for range 20 {
		s.proposeTurn(0, persistence.Turn{Records: []persistence.Record{
			{Position: at(own.epoch, own.next()), Data: s.sized(60 << 10)}}})
	}
	s.net.inFlight = slices.DeleteFunc(s.net.inFlight, func(m simMessage) bool { return m.to == 2 })
	s.runUntilIdle()
	s.nodes[2].paused = false
	most, parts := 0, 0
	s.lost = func(m simMessage) bool {
		if a, ok := m.message.(replication.Append); ok && m.to == 2 {
			size := 0
			for _, t := range a.Turns {
				size += len(t.Records[0].Data)
			}
			most = max(most, size)
			parts++
		}
		return false
	}
	s.ticks(60)
	if c := s.nodes[0].cores[0]; !c.CaughtUp() {
		t.Fatal("not caught up")
	}
	if most > 256<<10 || parts < 5 {
		t.Errorf("%d parts of up to %d bytes", parts, most)
	}
}

// TestCatchUpBeyondTheWindow checks that a member catches up even if the turns that it lacks are no
// longer in memory.
func TestCatchUpBeyondTheWindow(t *testing.T) {
	s := newCluster(t, 3, 3)
	s.window = 4
	s.acquire(0)
	s.nodes[2].paused = true
	for range 20 {
		s.propose(s.nodes[0], 0)
	}
	s.net.inFlight = slices.DeleteFunc(s.net.inFlight, func(m simMessage) bool { return m.to == 2 })
	s.runUntilIdle()
	s.nodes[2].paused = false
	s.ticks(60)
	if c := s.nodes[0].cores[0]; !c.CaughtUp() {
		t.Fatal("not caught up")
	}
	s.checkEqual()
	if s.err != nil {
		t.Fatal(s.err)
	}
}

// TestReorderedMessages delivers ten turns in reverse order. It checks that the missing turns are
// sent again at once, and only once.
func TestReorderedMessages(t *testing.T) {
	s := newCluster(t, 3, 3)
	s.acquire(0)
	for range 10 {
		s.propose(s.nodes[0], 0)
	}
	slices.Reverse(s.net.inFlight)
	sent := 0
	s.lost = func(m simMessage) bool {
		if _, ok := m.message.(replication.Append); ok {
			sent++
		}
		return false
	}
	s.runUntilIdle()
	if c := s.nodes[0].cores[0]; !c.CaughtUp() {
		t.Error("the members have not caught up without a tick")
	}
	if sent > 2*10+2*2 {
		t.Errorf("%d messages sent again", sent-2*10)
	}
}

func TestNewOwnerHasTheWholeHistory(t *testing.T) {
	s := newCluster(t, 3, 3)
	s.acquire(0)
	s.proposeTurns(0, 30)
	s.rings.change([]simHolder{{node: 1, life: 2}, {node: 2, life: 3}})
	s.learnRings()
	s.acquire(1)
	if o := s.owned(); len(o.Snapshot.History) != 30 || o.Snapshot.Lineage.Current() != o.Epoch {
		t.Errorf("a history of %d, lineage %v", len(o.Snapshot.History), o.Snapshot.Lineage)
	}
}
