package replication_test

import (
	"testing"

	"github.com/parlor-sse/parlor/persistence/replication"
)

// TestReportOfAnotherLifeRetiresNothing checks that a ring is not retired because of the report of
// a node that has lost its disk.
//
// A message is committed on two of three members. Then one of these two loses its disk, and the
// other one does not answer. The two nodes that report know nothing of the room. If their reports
// were enough to retire the ring, nobody would ask the silent member, which has the last replica.
func TestReportOfAnotherLifeRetiresNothing(t *testing.T) {
	for _, f := range []flaw{sound, retireAfterDataLoss} {
		s := newCluster(t, 3, 3)
		s.flaw = f
		s.net.cut[0][2], s.net.cut[1][2] = true, true // no message about the room reaches n2
		s.acquire(0)
		s.proposeTurns(0, 1)
		s.net.heal()

		s.nodes[0].paused = true
		s.rings.change([]simHolder{{node: 1, life: 2}, {node: 2, life: 3}})
		s.rings.lose(1)
		s.nodes[1].stop(false)
		s.nodes[1].disk = newSimDisk(1)
		s.nodes[1].start()
		s.renewLives()
		s.learnRings()
		s.report(s.nodes[1])
		s.report(s.nodes[2])
		for s.rings.retire() {
		}
		s.learnRings()
		s.lastEvent()
		s.nodes[1].step(0, replication.Acquire{Now: 50})
		for s.err == nil && len(s.net.inFlight)+len(s.nodes[1].disk.pending)+len(s.nodes[2].disk.pending) > 0 {
			s.round()
		}
		if f == retireAfterDataLoss && s.err == nil {
			t.Error("the message was not lost: the flaw does no harm")
		}
		if f != sound {
			continue
		}
		if s.err != nil {
			t.Fatal(s.err)
		}
		s.nodes[0].paused = false
		s.converge()
		if s.err != nil {
			t.Fatal(s.err)
		}
	}
}

// TestRemovable checks that a replica may be deleted if its node is no member, but not if a newer
// ring, which the node does not know yet, may count on the replica.
func TestRemovable(t *testing.T) {
	s := newCluster(t, 4, 3)
	s.acquire(0)
	s.proposeTurns(0, 1)
	d := s.nodes[0].disk.rooms[0]
	s.nodes[3].step(0, replication.Receive{From: "n0", Message: replication.Transfer{
		Accepted: d.fence.Accepted, AcceptedRing: 1, Birth: d.fence.Birth,
		Snapshot: copyOf(d),
	}})
	if s.nodes[3].cores[0].Removable() {
		t.Error("removable, although a write is pending")
	}
	s.runUntilIdle()
	if !s.nodes[3].cores[0].Removable() || s.nodes[1].core(0).Removable() {
		t.Error("only the replica of the node that is no member may be deleted")
	}
	// In a newer ring n3 is a member. The owner's messages reach n3 before the ring does.
	s.rings.change([]simHolder{{node: 0, life: 1}, {node: 1, life: 2}, {node: 3, life: 4}})
	s.nodes[0].learn(1)
	s.acquire(0)
	s.nodes[1].paused = true
	s.proposeTurns(0, 1)
	if e := s.lastEvent(); e != (replication.Committed{Turn: 2, Replicas: 2}) {
		t.Fatalf("%+v", e)
	}
	if s.nodes[3].cores[0].Removable() {
		t.Error("one of two replicas of a message may be deleted")
	}
}
