package e2e_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestDescriptorsRunOut opens more connections than the process may have open files. Open streams
// must continue. Others must be refused in a way after which an EventSource reconnects. When the
// connections are closed, everything must work as before.
func TestDescriptorsRunOut(t *testing.T) {
	t.Parallel()
	const limit = 256
	s := newNode(t)
	s.Wrap = func(args []string) []string {
		return append([]string{"/bin/sh", "-c", fmt.Sprintf(`ulimit -n %d && exec "$0" "$@"`, limit)}, args...)
	}
	s.Run()
	// These requests open connections that stay open, so the test can use them later.
	s.Publish("a", `{"n":0}`)
	s.Metric("parlor_streams_open")
	var live []*nodetest.Stream
	for range limit {
		st, how := probeStream(t, s)
		if how == "live" {
			live = append(live, st)
		} else if how != "retry" {
			t.Fatalf("after %d streams one was answered by %q, want live or retry", len(live), how)
		}
	}
	if len(live) < limit/2 || len(live) >= limit {
		t.Errorf("%d streams are open with %d files, want at least half as many", len(live), limit)
	}

	leave := openIdle(t, tcp(s.Public), limit/8)
	wait.Until(t, "connections are closed at once", func() bool {
		_, how := probeStream(t, s)
		return how == "closed"
	})
	leaveAdmin := openIdle(t, tcp(s.Admin), limit/2)
	last := openIdle(t, tcp(s.Public), 1)
	wait.Until(t, "accepts fail", func() bool { return s.Metric("parlor_http_accept_errors_total") > 0 })
	sent := s.PublishNumbers("a", 1, 5)
	for _, st := range live {
		st.Message()
		st.Want(sent...)
		st.Close()
	}
	leave()
	leaveAdmin()
	last()

	gone := time.Now()
	s.WaitForMetric("the streams are gone", "parlor_streams_open", 0)
	wait.Until(t, "a new stream opens again", func() bool {
		_, how := probeStream(t, s)
		return how == "live"
	})
	t.Logf("%d streams at a time; the next %v after they have left", len(live), time.Since(gone))
	for i := range len(live) - 1 {
		st, how := probeStream(t, s)
		if how != "live" {
			t.Fatalf("open stream %d after the others have closed: got %s, want live", i, how)
		}
		st.Message()
		st.Want(sent[0])
	}
	s.End()
}

// openIdle opens that many connections and sends nothing. The function that it returns closes them.
func openIdle(t *testing.T, dial dialer, count int) (leave func()) {
	t.Helper()
	var conns []net.Conn
	leave = func() {
		for _, conn := range conns {
			_ = conn.Close()
		}
	}
	t.Cleanup(leave)
	for range count {
		conn, err := dial()
		if err != nil {
			t.Fatal(err)
		}
		conns = append(conns, conn)
	}
	return leave
}

// probeStream tries to open a stream and returns the result: "live", or "retry" if the stream ended at
// once with a time for reconnecting, or "closed" if there was no answer. For other answers it is
// the status line.
func probeStream(t *testing.T, s *nodetest.Node) (*nodetest.Stream, string) {
	t.Helper()
	st, err := s.TryOpen("/connect?room=a")
	if err != nil {
		return nil, "closed"
	}
	if st.Head[0] != "HTTP/1.1 200 OK" {
		return st, st.Head[0]
	}
	e, err := st.TryEvent()
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		st.WantRetry()
		return st, "retry"
	}
	if err != nil || string(e.Data) != nodetest.Greeting {
		t.Errorf("a stream begins with %s %s, %v, want the greeting", e.Name, e.Data, err)
	}
	return st, "live"
}
