package e2e_test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// TestHeartbeat checks that streams without messages get heartbeats: a comment, which is enough for
// proxies, or on request an event with the last id, for scripts.
func TestHeartbeat(t *testing.T) {
	t.Parallel()
	s := start(t, "--update", "0", "--heartbeat", "1s")
	r := s.Publish("a", `{}`)
	comments, events := s.Open("/connect?room=a"), s.Open("/connect?room=a&heartbeat=event")
	comments.Want(r)
	events.Want(r)
	if e := events.Message(); e.Name != "heartbeat" || e.ID != r.ID {
		t.Errorf("got %s %q %s, want a heartbeat at %s", e.Name, e.ID, e.Data, r.ID)
	}
	comments.SkipToLine(":heartbeat")
	if e, err := comments.Next(time.Now()); !errors.Is(err, os.ErrDeadlineExceeded) || !strings.Contains(comments.Raw(), "\n:heartbeat\n") {
		t.Errorf("got %s %s, %v, want only a comment", e.Name, e.Data, err)
	}
}

// TestSleepingRoom checks that streams stay open while their room sleeps, and that the next message
// wakes the room and reaches them.
func TestSleepingRoom(t *testing.T) {
	t.Parallel()
	s := start(t, "--update", "0", "--idle", "20ms")
	asleep := func() {
		s.WaitForMetric("the room sleeps", "parlor_rooms_awake", 0)
	}
	early := s.Open("/connect?room=a")
	early.Event()
	for n := range 5 {
		asleep()
		late := s.Open("/connect?room=a&replay=0")
		late.Event()
		s.WaitForStreams("a", 2)
		asleep()
		r := s.Publish("a", fmt.Sprintf(`{"n":%d}`, n))
		early.Want(r)
		late.Want(r)
		if at := position(t, r.ID); int(at.Seq) != n+1 || r.Subscribers != 2 {
			t.Errorf("publish: got %s with %d subscribers, want seq %d and 2", r.ID, r.Subscribers, n+1)
		}
		late.Close()
		s.WaitForMetric("the stream has left", "parlor_streams_open", 1)
	}
}

// TestTargeted checks that a message for one client reaches only that client, has no id, and is not
// in the history.
func TestTargeted(t *testing.T) {
	t.Parallel()
	s := start(t)
	mine, other := s.Open("/connect?room=a&client=me"), s.Open("/connect?room=a&client=you")
	mine.Event()
	other.Event()
	first := s.Publish("a", `{"n":1}`)
	mine.Want(first) // a message for one client may overtake it
	r, err := s.TryPublish("room=a&client=me&event=direct", "", `{"n":"psst"}`)
	if err != nil || r.ID != "" || r.Subscribers != 1 {
		t.Fatalf("publish to one client: got %+v, %v, want one subscriber and no id", r, err)
	}
	if e := mine.Message(); e.Name != "direct" || e.ID != "" || string(e.Data) != string(r.Data) {
		t.Errorf("got %s %q %s, want direct %s without an id", e.Name, e.ID, e.Data, r.Data)
	}
	second := s.Publish("a", `{"n":2}`)
	mine.Want(second)
	other.Want(first)
	other.Want(second)
	if kept := s.History("a"); len(kept) != 2 {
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
			st := s.Open(fmt.Sprintf("/connect?room=a%d&client=c%d", i%7, i))
			st.Event()
			switch i % 3 {
			case 0:
				st.Close()
			case 1: // a reset
				_ = st.Conn.(*net.TCPConn).SetLinger(0)
				st.Close()
			case 2: // the server closes a stream if its client sends data
				if _, err := st.Conn.Write([]byte("x")); err != nil {
					t.Fatal(err)
				}
				_, _ = st.TryMessage()
				st.Close()
			}
		}
		wait.Until(t, "the streams are gone", func() bool {
			return s.Metric("parlor_streams_open") == 0 && s.Metric("parlor_http_streams") == 0
		})
	}
	visit(7)
	s.HTTP.CloseIdleConnections()
	files, routines := s.Metric("process_open_fds"), s.Metric("go_goroutines")
	visit(200)
	s.HTTP.CloseIdleConnections()
	wait.Until(t, "files and goroutines are as before", func() bool {
		return s.Metric("process_open_fds") <= files && s.Metric("go_goroutines") <= routines+2
	})
}
