package e2e_test

import (
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestClusterMinority pauses two of three nodes. The third one must refuse messages that it can't
// commit, and send its clients to other nodes. When the others run again, it must work as before.
func TestClusterMinority(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	alone, others := c.Nodes[0], c.Nodes[1:]
	own, theirs := c.RoomOf(alone), c.RoomOf(others[0])
	rooms := []string{own, theirs}
	before := make(map[string]nodetest.Receipt)
	streams := make(map[string]*nodetest.Stream)
	for _, room := range rooms {
		before[room] = alone.Publish(room, `{"key":"before"}`)
		streams[room] = alone.Open("/connect?room=" + room)
		streams[room].Want(before[room])
	}
	for _, n := range others {
		n.Freeze()
	}

	refused := make(map[string][]string)
	for _, room := range rooms {
		begin, early := time.Now(), 0
		for i := range 20 {
			key := fmt.Sprintf("alone-%d", i)
			_, err := alone.TryPublish("room="+room, "", fmt.Sprintf(`{"key":%q}`, key))
			var no *nodetest.Refusal
			switch {
			case err == nil:
				t.Fatalf("publish %s to %s: one node of three accepted it, want a refusal", key, room)
			case !errors.As(err, &no):
				t.Fatalf("publish %s: got %v, want a refusal", key, err)
			case no.Status == 503 && no.Outcome == "not_accepted":
				refused[room] = append(refused[room], key)
			case no.Status == 504 && len(refused[room]) == 0:
				early++ // the message may have reached the other nodes
			default:
				t.Errorf("publish %s: %v, after %d refusals, want 503 not_accepted", key, no, len(refused[room]))
			}
			if len(refused[room]) == 5 {
				break
			}
		}
		if len(refused[room]) < 5 {
			t.Errorf("%d publishes were refused for certain, want 5", len(refused[room]))
		}
		t.Logf("%s: %d of unknown outcome first, %d refused, all in %v", room, early, len(refused[room]), time.Since(begin))
	}
	for room, st := range streams {
		if rest := st.Rest(); len(rest) != 0 || st.Complete {
			t.Errorf("%s: got %v, and a complete body: %v; want nothing, and to be broken off", room, rest, st.Complete)
		}
		st.WantRetry()
		if id := st.Parser.LastEventID(); id != before[room].ID {
			t.Errorf("%s: the last id is %q, want %s", room, id, before[room].ID)
		}
		st = alone.Open("/connect?room="+room, nodetest.LastEventID(before[room].ID))
		if _, err := st.TryMessage(); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%s: a new stream brought %v, want it to be broken off", room, err)
		}
		st.WantRetry()
	}

	for _, n := range others {
		n.Thaw()
	}
	c.WaitStable()
	for _, room := range rooms {
		for _, n := range c.Nodes {
			wait.Until(t, n.Name+" is ready", func() bool { return !notReady(n) })
			st := n.Open("/connect?room="+room, nodetest.LastEventID(before[room].ID))
			after := n.Publish(room, `{"key":"after-`+n.Name+`"}`)
			for e := st.Message(); e.ID != after.ID; e = st.Message() {
				t.Logf("%s: %s %s", room, e.ID, e.Data)
			}
		}
		book := newLedger(t)
		history := alone.History(room)
		book.check(history, 1000)
		for _, m := range history {
			for _, key := range refused[room] {
				if jsonHas(t, m.Data, "key", key) {
					t.Errorf("%s: %s was refused and is %s, want it nowhere", room, key, m.ID)
				}
			}
		}
	}
}
