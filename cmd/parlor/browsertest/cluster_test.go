package browsertest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestEventSourceAndCluster opens a stream at one node, while another one owns the room. When the
// owner is killed, the page notices nothing. When its own node restarts, the page reconnects and
// misses no message.
func TestEventSourceAndCluster(t *testing.T) {
	t.Parallel()
	b := newBrowser(t)
	cluster := nodetest.StartCluster(t, parlor(t), 3, "serve")
	front, owner, third := cluster.Nodes[0], cluster.Nodes[1], cluster.Nodes[2]
	room := cluster.RoomOf(owner)
	b.Open(front.URL("/"))
	b.listen("/connect?room="+room, "broadcast", "gap", "reset", "unavailable")
	b.untilStates(1)
	front.PublishNumbers(room, 1, 3)
	b.wantNumbers("broadcast", 1, 3)

	owner.Kill()
	for i, n := range []*nodetest.Node{third, third, third, front, front, front} {
		publishEvent(n, room, "", fmt.Sprintf(`{"n":%d}`, 4+i)) // must succeed without a retry
	}
	events := b.wantNumbers("broadcast", 1, 9)
	for i, e := range events {
		if seqOf(e.ID) != i+1 {
			t.Errorf("message %d has the id %s, want the same seq", i+1, e.ID)
		}
	}
	if states := b.untilStates(1); len(states) != 1 {
		t.Errorf("after the owner was killed the EventSource was %q, want it open all the time", states)
	}

	owner.Run()
	cluster.WaitStable()
	front.End()
	third.PublishNumbers(room, 10, 12)
	front.Run()
	third.PublishNumbers(room, 13, 13)
	for i, e := range b.wantNumbers("broadcast", 1, 13) {
		if seqOf(e.ID) != i+1 {
			t.Errorf("message %d has the id %s, want the same seq", i+1, e.ID)
		}
	}
	states := b.untilStates(3)
	if states[1] != "lost" || !strings.HasPrefix(states[len(states)-1], "open") {
		t.Errorf("after a restart of its node the EventSource was %q, want open, lost, open", states)
	}
	b.wantNoEvents("gap", "reset", "unavailable")
	b.wantNoErrors("net::ERR_")
}
