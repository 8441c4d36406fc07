package e2e_test

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

const greeting = "Connected to SSE stream"

// dialer opens a connection to a server.
type dialer func() (net.Conn, error)

// tcp connects over plain TCP.
func tcp(addr string) dialer {
	return func() (net.Conn, error) { return net.DialTimeout("tcp", addr, wait.Timeout) }
}

// smallWindow connects with a receive buffer of 4 KiB.
func smallWindow(addr string) dialer {
	d := net.Dialer{Timeout: wait.Timeout, Control: func(_, _ string, c syscall.RawConn) error {
		var sockErr error
		err := c.Control(func(fd uintptr) {
			sockErr = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 4<<10)
		})
		return errors.Join(err, sockErr)
	}}
	return func() (net.Conn, error) { return d.Dial("tcp", addr) }
}

// dial returns the dialer for the server.
func (s *server) dial() dialer { return s.overTLS(tcp(s.addr)) }

// dialStalling does the same as dial, but with a receive buffer of 4 KiB.
func (s *server) dialStalling() dialer { return s.overTLS(smallWindow(s.addr)) }

// overTLS adds TLS to a dialer if the server uses it.
func (s *server) overTLS(dial dialer) dialer {
	if s.tls == nil {
		return dial
	}
	return func() (net.Conn, error) {
		conn, err := dial()
		if err != nil {
			return nil, err
		}
		return tls.Client(conn, s.tls), nil
	}
}

// stream is an event stream with its own connection. Its methods for reading that return an error
// may be called from any goroutine. The others end the test on an error, so only the goroutine of
// the test may call them.
type stream struct {
	*nodes.Stream
	t        *testing.T
	conn     net.Conn
	head     []string // status line and headers, in their order
	parser   *sse.Parser
	arrived  *bytes.Buffer // everything that was received
	complete bool          // the body was received to its end
}

// recorded is a connection that stores everything that is read from it.
type recorded struct {
	net.Conn
	arrived bytes.Buffer
}

func (r *recorded) Read(p []byte) (int, error) {
	n, err := r.Conn.Read(p)
	r.arrived.Write(p[:n])
	return n, err
}

// raw returns the part of the body that has arrived.
func (st *stream) raw() string {
	st.t.Helper()
	answer, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(st.arrived.Bytes())), nil)
	if err != nil {
		st.t.Fatal(err)
	}
	body, _ := io.ReadAll(answer.Body) // the body is not complete
	return string(body)
}

// request returns the text of a GET request. Each of the headers is a whole line.
func request(target string, headers ...string) string {
	return nodes.Request(http.MethodGet, target, "parlor.test", headers...)
}

// open opens a stream, and ends the test if that fails.
func (s *server) open(target string, headers ...string) *stream {
	s.t.Helper()
	return openBy(s.t, s.dial(), target, headers...)
}

func openBy(t *testing.T, dial dialer, target string, headers ...string) *stream {
	t.Helper()
	st, err := tryOpen(t, dial, target, headers...)
	if err != nil {
		t.Fatalf("open %s: %v", target, err)
	}
	if st.head[0] != "HTTP/1.1 200 OK" {
		t.Fatalf("open %s: got %q, want 200", target, st.head)
	}
	return st
}

// tryOpen opens a stream and reads its head.
func tryOpen(t *testing.T, dial dialer, target string, headers ...string) (*stream, error) {
	conn, err := dial()
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { _ = conn.Close() })
	r := &recorded{Conn: conn}
	opened, err := nodes.Open(r, time.Now().Add(wait.Timeout), "parlor.test", target, headers...)
	if err != nil {
		return nil, err
	}
	return &stream{Stream: opened, t: t, conn: conn, head: opened.Head, parser: opened.Parser, arrived: &r.arrived}, nil
}

// read returns the next event or bookmark. A bookmark has no data.
func (st *stream) read() (sse.Event, error) { return st.readBefore(time.Now().Add(wait.Timeout)) }

func (st *stream) readBefore(deadline time.Time) (sse.Event, error) { return st.Next(deadline) }

// readMessage returns the next event that is not the greeting, an update or a bookmark.
func (st *stream) readMessage() (sse.Event, error) {
	for deadline := time.Now().Add(wait.Timeout); ; {
		e, err := st.readBefore(deadline)
		if err != nil || e.Data != nil && e.Name != "update" && string(e.Data) != greeting {
			return e, err
		}
	}
}

// must returns e, and ends the test if there is an error.
func (st *stream) must(e sse.Event, err error) sse.Event {
	st.t.Helper()
	if err != nil {
		st.t.Fatalf("the stream ended after id %q, want a further event: %v", st.parser.LastEventID(), err)
	}
	return e
}

// next does the same as read, and ends the test on an error.
func (st *stream) next() sse.Event { st.t.Helper(); return st.must(st.read()) }

// message does the same as readMessage, and ends the test on an error.
func (st *stream) message() sse.Event { st.t.Helper(); return st.must(st.readMessage()) }

// update returns the next update.
func (st *stream) update() sse.Event {
	st.t.Helper()
	for deadline := time.Now().Add(wait.Timeout); ; {
		if e := st.must(st.readBefore(deadline)); e.Name == "update" {
			return e
		}
	}
}

// ended reports whether an error means that the server ended the stream, with a complete body or
// without.
func ended(err error) bool { return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) }

// rest reads until the server ends the stream, and returns the messages.
func (st *stream) rest() []sse.Event {
	st.t.Helper()
	var all []sse.Event
	for {
		e, err := st.readMessage()
		if ended(err) {
			st.complete = errors.Is(err, io.EOF)
			return all
		}
		all = append(all, st.must(e, err))
	}
}

// want checks that e is the message of this receipt.
func (r receipt) want(t *testing.T, e sse.Event) {
	t.Helper()
	if e.ID != r.ID || e.Name != "broadcast" || !bytes.Equal(e.Data, r.Data) {
		t.Fatalf("got %s %s %s, want %s %s", e.ID, e.Name, e.Data, r.ID, r.Data)
	}
}

func (st *stream) close() { st.Close() }

// resumeAt returns the header with which a client reconnects.
func resumeAt(id string) string { return fmt.Sprintf("Last-Event-ID: %s", id) }

// expect checks that exactly these messages come next.
func (st *stream) expect(messages []kept) {
	st.t.Helper()
	for _, want := range messages {
		if e := st.message(); e.ID != want.ID || e.Name != want.Event || string(e.Data) != string(want.Data) {
			st.t.Fatalf("got %s %s %s, want %s %s %s", e.ID, e.Name, e.Data, want.ID, want.Event, want.Data)
		}
	}
}

// gap checks that a gap event comes next, and that its count is right.
func (st *stream) gap(reason string) nodes.Gap {
	st.t.Helper()
	e := st.message()
	g, _, _, err := nodes.ReadGap(e)
	if err != nil || g.Reason != reason {
		st.t.Fatalf("got %s %s %s, want a gap, %s: %v", e.ID, e.Name, e.Data, reason, err)
	}
	return g
}
