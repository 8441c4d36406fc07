package e2e_test

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// manyStreams is the number of streams with which a drain takes more than a second.
const manyStreams = 1500

// openMany opens many streams in a room without messages.
func openMany(t *testing.T, s *nodetest.Node) []net.Conn {
	t.Helper()
	conns := make([]net.Conn, manyStreams)
	var openers sync.WaitGroup
	for w := range 4 {
		openers.Go(func() {
			for i := w; i < len(conns); i += 4 {
				conn, err := tcp(s.Public)()
				if err != nil {
					t.Error(err)
					return
				}
				conns[i] = conn
				if _, err := io.WriteString(conn, request("/connect?room=many")); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	openers.Wait()
	t.Cleanup(func() {
		for _, conn := range conns {
			if conn != nil {
				_ = conn.Close()
			}
		}
	})
	wait.Until(t, "all streams are open", func() bool {
		return t.Failed() || s.Metric("parlor_streams_open") >= manyStreams
	})
	return conns
}

// TestDrain stops a server with many streams. The streams must end one after the other, each with a
// time for reconnecting. Meanwhile the server must still work.
func TestDrain(t *testing.T) {
	t.Parallel()
	s := start(t, "--drain", "60s")
	before := s.Publish("a", `{"n":1}`)
	var watchers []*nodetest.Stream
	for range 20 {
		watchers = append(watchers, s.Open("/connect?room=a"))
	}
	conns := openMany(t, s)
	s.Signal(syscall.SIGTERM)
	wait.Until(t, "the server is not ready", func() bool { return notReady(s) })
	wait.Until(t, "streams are being closed", func() bool {
		return s.Metric(`parlor_streams_closed_total{reason="shutdown"}`) >= 5
	})

	during := s.Publish("a", `{"n":2}`)
	late, err := s.TryOpen("/connect?room=a", nodetest.LastEventID(before.ID))
	if err != nil || late.Head[0] != "HTTP/1.1 200 OK" || !strings.HasPrefix(late.Header("Content-Type"), "text/event-stream") {
		t.Fatalf("open a stream during the drain: got %v, want 200 with an event stream", err)
	}
	if rest := late.Rest(); len(rest) != 0 {
		t.Errorf("a stream during the drain got %v, want nothing", rest)
	}
	late.WantRetry()
	if s.Metric("parlor_streams_open") == 0 {
		t.Error("all streams are closed already, want the drain still under way")
	}
	s.WantSuccess()
	checkDrained(t, conns)

	s.Run()
	got := 0
	for _, st := range watchers {
		rest := st.Rest()
		wantMessage(t, rest[0], before)
		if len(rest) == 2 {
			wantMessage(t, rest[1], during)
			got++
			continue
		}
		back := s.Open("/connect?room=a", nodetest.LastEventID(st.Parser.LastEventID()))
		back.Want(during)
	}
	t.Logf("%d of %d streams got the message during the drain, the others after it", got, len(watchers))
}

// checkDrained checks that streams were cut off between two events, and that their times for
// reconnecting differ.
func checkDrained(t *testing.T, conns []net.Conn) {
	t.Helper()
	retries := make(map[time.Duration]int)
	for i, conn := range conns {
		_ = conn.SetReadDeadline(time.Now().Add(wait.Timeout))
		answer, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatalf("read stream %d after the drain: got %v, want an answer that is cut off", i, err)
		}
		body, err := io.ReadAll(answer.Body)
		if !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Fatalf("read stream %d after the drain: got %v, want an answer that is cut off", i, err)
		}
		p := sse.NewParser(sse.Options{})
		if err := p.Feed(body, func(sse.Event) {}); err != nil {
			t.Fatal(err)
		}
		if retry, _ := p.Retry(); bytes.Count(body, []byte("retry: ")) != 2 || !bytes.HasSuffix(body, []byte("\n")) {
			t.Fatalf("stream %d: got %q, want two times to come back, and whole lines", i, body)
		} else {
			retries[retry]++
		}
	}
	// 1,500 random numbers out of 4,001 give about 1,250 different ones.
	if len(retries) < manyStreams/2 {
		t.Errorf("%d streams got %d different retry times, want at least half as many", len(conns), len(retries))
	}
}

// TestSecondSignal checks that a second signal ends the server at once.
func TestSecondSignal(t *testing.T) {
	t.Parallel()
	s := start(t, "--drain", "60s")
	sent := s.Publish("a", `{"n":1}`)
	openMany(t, s)
	s.Signal(syscall.SIGTERM)
	wait.Until(t, "the drain is under way", func() bool {
		return s.Metric(`parlor_streams_closed_total{reason="shutdown"}`) >= manyStreams/10
	})
	again := time.Now()
	s.Signal(syscall.SIGTERM)
	state := s.Wait()
	if status, ok := state.Sys().(syscall.WaitStatus); !ok || !status.Signaled() || status.Signal() != syscall.SIGTERM {
		t.Errorf("the server ended with %v, want it killed by the second signal", state)
	}
	t.Logf("ended %v after the second signal", time.Since(again))

	s.Run()
	st := s.Open("/connect?room=a")
	st.Want(sent)
	if next := s.Publish("a", `{"n":2}`); position(t, next.ID).Epoch <= position(t, sent.ID).Epoch {
		t.Errorf("%s follows %s, want a new epoch after the second signal", next.ID, sent.ID)
	}
}
