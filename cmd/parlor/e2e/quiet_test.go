package e2e_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// jsonHas reports whether a JSON object has this text as the value of the key.
func jsonHas(t *testing.T, data []byte, key, value string) bool {
	t.Helper()
	var object map[string]any
	if err := json.Unmarshal(data, &object); err != nil {
		t.Fatalf("%s: %v", data, err)
	}
	return object[key] == value
}

// TestHeartbeat checks that streams without messages get heartbeats: a comment, which is enough for
// proxies, or on request an event with the last id, for scripts.
func TestHeartbeat(t *testing.T) {
	t.Parallel()
	s := start(t, "--update", "0", "--heartbeat", "1s")
	r := s.publish("a", `{}`)
	comments, events := s.open("/connect?room=a"), s.open("/connect?room=a&heartbeat=event")
	r.want(t, comments.message())
	r.want(t, events.message())
	if e := events.message(); e.Name != "heartbeat" || e.ID != r.ID {
		t.Errorf("got %s %q %s, want a heartbeat at %s", e.Name, e.ID, e.Data, r.ID)
	}
	for !strings.Contains(comments.raw(), "\n:heartbeat\n") {
		if e, err := comments.readBefore(time.Now().Add(200 * time.Millisecond)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("got %s %s, %v, want a comment", e.Name, e.Data, err)
		}
	}
}

// TestSleepingRoom checks that streams stay open while their room sleeps, and that the next message
// wakes the room and reaches them.
func TestSleepingRoom(t *testing.T) {
	t.Parallel()
	s := start(t, "--update", "0", "--idle", "20ms")
	asleep := func() {
		wait.Until(t, "the room sleeps", func() bool { return s.metric("parlor_rooms_awake") == 0 })
	}
	early := s.open("/connect?room=a")
	early.next()
	for n := range 5 {
		asleep()
		late := s.open("/connect?room=a&replay=0")
		late.next()
		wait.Until(t, "the room knows of both", func() bool { return s.info("a").ConnectionCount == 2 })
		asleep()
		r := s.publish("a", fmt.Sprintf(`{"n":%d}`, n))
		r.want(t, early.message())
		r.want(t, late.message())
		if at := position(t, r.ID); int(at.Seq) != n+1 || r.Subscribers != 2 {
			t.Errorf("publish: got %s with %d subscribers, want seq %d and 2", r.ID, r.Subscribers, n+1)
		}
		late.close()
		wait.Until(t, "the stream has left", func() bool { return s.metric("parlor_streams_open") == 1 })
	}
}

// TestTargeted checks that a message for one client reaches only that client, has no id, and is not
// in the history.
func TestTargeted(t *testing.T) {
	t.Parallel()
	s := start(t)
	mine, other := s.open("/connect?room=a&client=me"), s.open("/connect?room=a&client=you")
	mine.next()
	other.next()
	first := s.publish("a", `{"n":1}`)
	r, err := s.post("room=a&client=me&event=whisper", "", `{"n":"psst"}`)
	if err != nil || r.ID != "" || r.Subscribers != 1 {
		t.Fatalf("publish to one client: got %+v, %v, want one subscriber and no id", r, err)
	}
	second := s.publish("a", `{"n":2}`)
	first.want(t, mine.message())
	if e := mine.message(); e.Name != "whisper" || e.ID != "" || string(e.Data) != string(r.Data) {
		t.Errorf("got %s %q %s, want whisper %s without an id", e.Name, e.ID, e.Data, r.Data)
	}
	second.want(t, mine.message())
	first.want(t, other.message())
	second.want(t, other.message())
	if kept := s.history("a"); len(kept) != 2 {
		t.Errorf("the history is %v, want 2 messages", kept)
	}
}

// TestNothingLeaks checks that closed streams leave no open files and no goroutines, however they
// ended.
func TestNothingLeaks(t *testing.T) {
	t.Parallel()
	s := start(t, smallQueue...)
	visit := func(count int) {
		for i := range count {
			st := s.open(fmt.Sprintf("/connect?room=a%d&client=c%d", i%7, i))
			st.next()
			switch i % 3 {
			case 0:
				st.close()
			case 1: // a reset
				_ = st.conn.(*net.TCPConn).SetLinger(0)
				st.close()
			case 2: // the server closes a stream if its client sends data
				if _, err := st.conn.Write([]byte("x")); err != nil {
					t.Fatal(err)
				}
				_, _ = st.readMessage()
				st.close()
			}
		}
		wait.Until(t, "the streams are gone", func() bool {
			return s.metric("parlor_streams_open") == 0 && s.metric("parlor_http_streams") == 0
		})
	}
	visit(7)
	s.client.CloseIdleConnections()
	files, routines := s.metric("process_open_fds"), s.metric("go_goroutines")
	visit(200)
	s.client.CloseIdleConnections()
	wait.Until(t, "files and goroutines are as before", func() bool {
		return s.metric("process_open_fds") <= files && s.metric("go_goroutines") <= routines+2
	})
}
