package fanout

import (
	"errors"
	"io"
	"net/http/httputil"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// TestEnds checks how a body ends, for a client that supports chunks and for one that does not. If
// the end of the stream is final, the body is complete. If the client has to reconnect, the body is
// interrupted; without chunks this is a reset.
func TestEnds(t *testing.T) {
	for _, reason := range []Reason{ReasonKicked, ReasonReplaced, ReasonExpired, ReasonShutdown, ReasonLost} {
		complete := reason == ReasonKicked || reason == ReasonReplaced || reason == ReasonExpired
		t.Run(reason.String(), func(t *testing.T) {
			both(t, func(t *testing.T, h *harness) {
				h.log = NewLog(h.log.limits, &trailing{})
				var peers []*peer
				for _, chunked := range []bool{true, false} {
					peers = append(peers, h.connect(func(s *Spec) { s.Head, s.Chunked = []byte("head\n"), chunked }))
				}
				h.append(1)
				wait.Until(t, "the frame is sent", func() bool { return held(h.log) == 0 })
				for i, chunked := range []bool{true, false} {
					p := peers[i]
					p.stream.Send([]byte("alone\n"))
					p.stream.Close([]byte("bye\n"), reason)
					p.expectClosed(reason)
					_ = p.conn.SetReadDeadline(time.Now().Add(wait.Timeout))
					head := make([]byte, len("head\n"))
					if _, err := io.ReadFull(p.conn, head); err != nil || string(head) != "head\n" {
						t.Fatalf("the head is %q, %v", head, err)
					}
					var body io.Reader = p.conn
					if chunked {
						body = httputil.NewChunkedReader(p.conn)
					}
					got, err := io.ReadAll(body)
					if text := "hello\n1\n[at 1]alone\nbye\n"; string(got) != text {
						t.Errorf("chunked %v: read %q, want %q", chunked, got, text)
					}
					want := io.ErrUnexpectedEOF
					if !chunked {
						want = syscall.ECONNRESET
					}
					if complete {
						want = nil
					}
					if !errors.Is(err, want) {
						t.Errorf("chunked %v: the body ends with %v, want %v", chunked, err, want)
					}
				}
			})
		})
	}
}

// TestChunk checks that chunks contain their data, and that the body does not end early, whatever
// the data is.
func TestChunk(t *testing.T) {
	var body []byte
	var want strings.Builder
	for _, data := range []string{"a", "", "0\r\n\r\n", strings.Repeat("x", 70_000), "\n"} {
		c := NewChunk([]byte(data))
		if string(c.Data()) != data || c.IsZero() != (data == "") {
			t.Errorf("%.10q became %.10q", data, c.Data())
		}
		body = append(body, c.bytes...)
		want.WriteString(data)
	}
	got, err := io.ReadAll(httputil.NewChunkedReader(strings.NewReader(string(body) + lastChunk)))
	if err != nil || string(got) != want.String() {
		t.Errorf("read %d bytes, want %d; %v", len(got), want.Len(), err)
	}
}
