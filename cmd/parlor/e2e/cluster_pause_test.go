package e2e_test

import (
	"errors"
	"fmt"
	"io"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// TestClusterMinority pauses two of three nodes. The third one must refuse messages that it can't
// commit, and send its clients to other nodes. When the others run again, it must work as before.
func TestClusterMinority(t *testing.T) {
	t.Parallel()
	f := startFleet(t, 3)
	alone, others := f.nodes[0], f.nodes[1:]
	own, theirs := f.roomOf(alone), f.roomOf(others[0])
	rooms := []string{own, theirs}
	before := make(map[string]receipt)
	streams := make(map[string]*stream)
	for _, room := range rooms {
		before[room] = alone.publish(room, `{"key":"before"}`)
		streams[room] = alone.open("/connect?room=" + room)
		before[room].want(t, streams[room].message())
	}
	f.freeze(others...)
	alone.here(true)

	refused := make(map[string][]string)
	for _, room := range rooms {
		begin, early := time.Now(), 0
		for i := range 20 {
			key := fmt.Sprintf("alone-%d", i)
			_, err := alone.post("room="+room, "", fmt.Sprintf(`{"key":%q}`, key))
			var no *refusal
			switch {
			case err == nil:
				t.Fatalf("publish %s to %s: one node of three accepted it, want a refusal", key, room)
			case !errors.As(err, &no):
				t.Fatalf("publish %s: got %v, want a refusal", key, err)
			case no.status == 503 && no.Outcome == "not_accepted":
				refused[room] = append(refused[room], key)
			case no.status == 504 && len(refused[room]) == 0:
				early++ // the message may have reached the other nodes
			default:
				t.Errorf("publish %s: %v, after %d refusals", key, no, len(refused[room]))
			}
			if len(refused[room]) == 5 {
				break
			}
		}
		if len(refused[room]) < 5 {
			t.Errorf("%d publishes were refused for certain, want 5", len(refused[room]))
		}
		t.Logf("%s: %d of unknown fate first, %d refused, all in %v", room, early, len(refused[room]), time.Since(begin))
	}
	for room, st := range streams {
		if rest := st.rest(); len(rest) != 0 || st.complete {
			t.Errorf("%s: got %v, and an end for good: %v; want nothing, and to be broken off", room, rest, st.complete)
		}
		checkRetry(t, st)
		if id := st.parser.LastEventID(); id != before[room].ID {
			t.Errorf("%s: the last id is %q, not %s", room, id, before[room].ID)
		}
		st = alone.open("/connect?room="+room, resumeAt(before[room].ID))
		if _, err := st.readMessage(); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("%s: a new stream brought %v, want it to be broken off", room, err)
		}
		checkRetry(t, st)
	}

	f.thaw(others...)
	f.settled()
	for _, room := range rooms {
		for _, n := range f.nodes {
			wait.Until(t, n.name+" is ready", func() bool { return !n.notReady() })
			st := n.open("/connect?room="+room, resumeAt(before[room].ID))
			after := n.publish(room, `{"key":"after-`+n.name+`"}`)
			for e := st.message(); e.ID != after.ID; e = st.message() {
				t.Logf("%s: %s %s", room, e.ID, e.Data)
			}
		}
		book := newLedger(t)
		history := alone.history(room)
		book.check(history, 1000)
		for _, m := range history {
			for _, key := range refused[room] {
				if jsonHas(t, m.Data, "key", key) {
					t.Errorf("%s: %s was refused and is %s", room, key, m.ID)
				}
			}
		}
	}
}

// checkRetry checks that a stream has received a time for reconnecting.
func checkRetry(t *testing.T, st *stream) {
	t.Helper()
	if retry, ok := st.parser.Retry(); !ok || retry < time.Second || retry > 5*time.Second {
		t.Errorf("the stream ended with retry %v, %v, want 1 s to 5 s", retry, ok)
	}
}
