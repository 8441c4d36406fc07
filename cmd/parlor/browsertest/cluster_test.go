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
	b.untilTurns(1)
	front.PublishNumbers(room, 1, 3)
	b.wantNumbers("broadcast", 1, 3)

	owner.Kill()
	for i, n := range []*nodetest.Node{third, third, third, front, front, front} {
		publishEvent(n, room, "", fmt.Sprintf(`{"n":%d}`, 4+i)) // must succeed without a retry
	}
	events := b.wantNumbers("broadcast", 1, 9)
	for i, e := range events {
		if seqOf(e.ID) != i+1 {
			t.Errorf("message %d has the id %s", i+1, e.ID)
		}
	}
	if turns := b.untilTurns(1); len(turns) != 1 {
		t.Errorf("the owner's death was noticed: %q", turns)
	}

	owner.Run()
	cluster.WaitStable()
	front.End()
	third.PublishNumbers(room, 10, 12)
	front.Run()
	third.PublishNumbers(room, 13, 13)
	for i, e := range b.wantNumbers("broadcast", 1, 13) {
		if seqOf(e.ID) != i+1 {
			t.Errorf("message %d has the id %s", i+1, e.ID)
		}
	}
	turns := b.untilTurns(3)
	if turns[1] != "lost" || !strings.HasPrefix(turns[len(turns)-1], "open") {
		t.Errorf("turns %q", turns)
	}
	b.hasNone("gap", "reset", "unavailable")
	b.calm("net::ERR_")
}
