package main

import (
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// threeNodes connects clients at three nodes to the same stream.
func threeNodes(t *testing.T, program string) {
	c := nodetest.StartCluster(t, program, 3, "--interval", "200ms")
	var all []*listener
	for _, n := range c.Nodes {
		all = append(all, listen(t, n, "test1"))
	}
	other := listen(t, c.Nodes[1], "test2")
	wantSameNumbers(t, 5, all...)
	if s := other.next(); s.ID != "test2" {
		t.Errorf("stream test2 says %s, want its own id", s.data)
	}
	for _, n := range c.Nodes {
		untilListeners(t, n, "test1", 3)
	}
	all[0].Close()
	untilListeners(t, c.Nodes[0], "test1", 2)
	wantSameNumbers(t, 2, all[1:]...)

	// If the room's name does not contain the id, the room must still know the id after a move.
	for _, id := range []string{"test1", strings.Repeat("long ", maxID/5)} {
		ownerDies(t, c, id)
	}
}

// ownerDies kills the owner of a stream's room, and starts it again. Clients at the other nodes
// stay connected, and continue to get the same numbers.
func ownerDies(t *testing.T, c *nodetest.Cluster, id string) {
	t.Helper()
	owner := c.Owner(kindName, actors.RoomFor(id))
	var left []*listener
	for _, n := range c.Others(owner) {
		l := listen(t, n, id)
		l.next()
		left = append(left, l)
	}
	owner.Kill()
	// A client that has a number of the new owner gets all later ones.
	first := left[0].from(actors.Timestamp(time.Now()))
	second := left[1].from(first.Timestamp)
	if second != first && left[0].from(second.Timestamp) != second {
		t.Errorf("only one of two gets %s", second.data)
	}
	wantSameNumbers(t, 3, left...)
	if s := left[0].next(); s.ID != id {
		t.Errorf("stream %q says %s, want its own id", id, s.data)
	}
	owner.Run()
	c.WaitStable()
}
