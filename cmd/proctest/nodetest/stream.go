package nodetest

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// Greeting is the data of the first event of a stream.
const Greeting = "Connected to SSE stream"

// Stream is an event stream that a test reads event by event. It is closed when the test ends.
type Stream struct {
	*nodes.Stream
	T    *testing.T
	Conn net.Conn

	name     string // path and node
	received bytes.Buffer
	lineAt   int // where in the body the next line begins
}

// LastEventID returns the header with which a client reconnects.
func LastEventID(id string) string { return "Last-Event-ID: " + id }

// Bearer returns the header with a token.
func Bearer(token string) string { return "Authorization: Bearer " + token }

// Open opens the stream at a path such as "/connect?room=a", and returns when the head of the answer
// has arrived. It sends only these headers, and not the token of the node.
func (n *Node) Open(path string, headers ...string) *Stream {
	n.T.Helper()
	return n.mustOpen(net.Dialer{}, path, headers)
}

// OpenSlow is Open with a receive buffer of 4 KiB, so that the node soon notices if the test does not
// read.
func (n *Node) OpenSlow(path string) *Stream {
	n.T.Helper()
	return n.mustOpen(net.Dialer{Control: func(_, _ string, c syscall.RawConn) error {
		var sockErr error
		err := c.Control(func(fd uintptr) {
			sockErr = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF, 4<<10)
		})
		return errors.Join(err, sockErr)
	}}, path, nil)
}

// TryOpen is like Open, but accepts any answer.
func (n *Node) TryOpen(path string, headers ...string) (*Stream, error) {
	return n.open(net.Dialer{}, path, headers)
}

func (n *Node) mustOpen(d net.Dialer, path string, headers []string) *Stream {
	n.T.Helper()
	s, err := n.open(d, path, headers)
	if err == nil {
		err = s.Check()
	}
	n.must("open "+path, err)
	return s
}

func (n *Node) open(d net.Dialer, path string, headers []string) (*Stream, error) {
	conn, err := n.dial(d)
	if err != nil {
		return nil, err
	}
	n.T.Cleanup(func() { _ = conn.Close() })
	s := &Stream{T: n.T, Conn: conn, name: path + " at " + n.Name}
	s.Stream, err = nodes.Open(teeConn{conn, &s.received}, deadline(), n.Public, path, headers...)
	return s, err
}

// Dial opens a connection to the node, on which the test reads and writes the text of HTTP/1.1.
func (n *Node) Dial() (net.Conn, error) { return n.dial(net.Dialer{}) }

func (n *Node) dial(d net.Dialer) (net.Conn, error) {
	d.Timeout = wait.Timeout
	conn, err := d.Dial("tcp", n.Public)
	switch {
	case err != nil:
		return nil, err
	case n.TLS != nil:
		return tls.Client(conn, n.TLS), nil
	}
	return n.connection.Client(conn), nil
}

// teeConn is a connection that copies everything that is read from it.
type teeConn struct {
	net.Conn
	to io.Writer
}

func (c teeConn) Read(p []byte) (int, error) { return io.TeeReader(c.Conn, c.to).Read(p) }

func deadline() time.Time { return time.Now().Add(wait.Timeout) }

// Raw returns the part of the body that was read.
func (s *Stream) Raw() string {
	s.T.Helper()
	answer, err := http.ReadResponse(bufio.NewReader(bytes.NewReader(s.received.Bytes())), nil)
	if err != nil {
		s.T.Fatalf("read %s: %v", s.name, err)
	}
	body, _ := io.ReadAll(answer.Body) // the body is not complete
	return string(body)
}

// Line returns the next line of the body, which may be a comment. It does not use up events.
func (s *Stream) Line() string {
	s.T.Helper()
	_ = s.Conn.SetReadDeadline(deadline())
	for piece := make([]byte, 4<<10); ; {
		if line, _, ok := strings.Cut(s.Raw()[s.lineAt:], "\n"); ok {
			s.lineAt += len(line) + 1
			return line
		}
		n, err := s.Stream.Conn.Read(piece)
		if n > 0 {
			err = s.Feed(piece[:n])
		}
		if err != nil {
			s.T.Fatalf("read %s after %q: got %v, want another line", s.name, s.Raw(), err)
		}
	}
}

// SkipToLine reads lines up to one with this prefix, and returns all of them.
func (s *Stream) SkipToLine(prefix string) string {
	s.T.Helper()
	from := s.lineAt
	for end := deadline(); !strings.HasPrefix(s.Line(), prefix); {
		if time.Now().After(end) {
			s.T.Fatalf("read %s: got %q, want a line with %q", s.name, s.Raw()[from:], prefix)
		}
	}
	return s.Raw()[from:s.lineAt]
}

// TryEvent returns the next event or bookmark. A bookmark has no data.
func (s *Stream) TryEvent() (sse.Event, error) { return s.Next(deadline()) }

// TryMessage returns the next event that is not the greeting, an update or a bookmark.
func (s *Stream) TryMessage() (sse.Event, error) { return s.find(isMessage) }

func isMessage(e sse.Event) bool {
	return e.Data != nil && e.Name != "update" && string(e.Data) != Greeting
}

// find skips events until one matches.
func (s *Stream) find(matches func(sse.Event) bool) (sse.Event, error) {
	for end := deadline(); ; {
		if e, err := s.Next(end); err != nil || matches(e) {
			return e, err
		}
	}
}

func (s *Stream) mustFind(want string, matches func(sse.Event) bool) sse.Event {
	s.T.Helper()
	e, err := s.find(matches)
	if err != nil {
		s.T.Fatalf("read %s after id %q: got %v, want %s", s.name, s.Parser.LastEventID(), err, want)
	}
	return e
}

// Event is like TryEvent, but ends the test on an error.
func (s *Stream) Event() sse.Event {
	s.T.Helper()
	return s.mustFind("an event", func(sse.Event) bool { return true })
}

// Message is like TryMessage, but ends the test on an error.
func (s *Stream) Message() sse.Event {
	s.T.Helper()
	return s.mustFind("a message", isMessage)
}

// Update returns the next update.
func (s *Stream) Update() sse.Event {
	s.T.Helper()
	return s.mustFind("an update", func(e sse.Event) bool { return e.Name == "update" })
}

// Rest reads until the node ends the stream, and returns the messages. Then the field Complete says
// whether the body was complete.
func (s *Stream) Rest() (all []sse.Event) {
	s.T.Helper()
	for {
		e, err := s.TryMessage()
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return all
		}
		if err != nil {
			s.T.Fatalf("read %s after %d messages: got %v, want the node to end it", s.name, len(all), err)
		}
		all = append(all, e)
	}
}

// Want checks that the messages of these receipts come next.
func (s *Stream) Want(sent ...Receipt) {
	s.T.Helper()
	for _, r := range sent {
		s.WantHistory([]Message{{r.ID, "broadcast", r.Data}})
	}
}

// WantHistory checks that these messages come next.
func (s *Stream) WantHistory(messages []Message) {
	s.T.Helper()
	for _, m := range messages {
		want := fmt.Sprintf("%.500v", m)
		if e := s.mustFind(want, isMessage); e.ID != m.ID || e.Name != m.Event || !bytes.Equal(e.Data, m.Data) {
			s.T.Fatalf("read %s: got %s %s %.500s, want %s", s.name, e.ID, e.Name, e.Data, want)
		}
	}
}

// WantGap checks that a gap event comes next, and that its count is right.
func (s *Stream) WantGap(reason string) nodes.Gap {
	s.T.Helper()
	e := s.mustFind("a gap", isMessage)
	g, _, _, err := nodes.ReadGap(e)
	if err != nil || g.Reason != reason {
		s.T.Fatalf("read %s: got %s %s %s, want a gap with the reason %s: %v", s.name, e.ID, e.Name, e.Data, reason, err)
	}
	return g
}

// WantRetry checks that the stream has received the usual time for reconnecting.
func (s *Stream) WantRetry() {
	s.T.Helper()
	if retry, _ := s.Parser.Retry(); retry < time.Second || retry > 5*time.Second {
		s.T.Errorf("read %s: got retry %v, want 1 s to 5 s", s.name, retry)
	}
}
