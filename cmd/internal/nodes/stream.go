package nodes

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors/sse"
)

// maxHead is the maximum size of the head of an answer, in bytes.
const maxHead = 16 << 10

// Reader parses an event stream from a connection, in pieces of any size: the head of the answer,
// the chunks of the body, and the events. It is not safe for concurrent use.
type Reader struct {
	Head     []string // status line and headers; nil until they are complete
	Parser   *sse.Parser
	Body     func([]byte) // if not nil, it gets the body without the chunk framing
	Complete bool         // the body was received to its end

	head    []byte // the part of the head that has arrived
	chunked bool
	chunks  chunks
	emit    func(sse.Event)
}

// NewReader returns a reader that calls emit for each event and for each bookmark, which is an id
// without data. The event is valid only until emit returns. The parameter lastEventID is the last
// id of an earlier connection, or empty.
func NewReader(lastEventID string, emit func(sse.Event)) *Reader {
	r := &Reader{emit: emit}
	r.Parser = sse.NewParser(sse.Options{LastEventID: lastEventID, Bookmark: func(id string) { r.emit(sse.Event{ID: id}) }})
	return r
}

// Feed parses the next piece, and changes it. The reader can't be used after an error.
func (r *Reader) Feed(piece []byte) (err error) {
	if r.Head == nil {
		r.head = append(r.head, piece...)
		end := bytes.Index(r.head, []byte("\r\n\r\n"))
		if end < 0 {
			if len(r.head) > maxHead {
				return errors.New("the head of the answer is too long")
			}
			return nil
		}
		r.Head = strings.Split(string(r.head[:end]), "\r\n")
		piece, r.head = r.head[end+4:], nil
		r.chunked = r.Header("Transfer-Encoding") == "chunked"
	}
	if r.chunked {
		if piece, err = r.chunks.strip(piece); err != nil {
			return err
		}
		r.Complete = r.chunks.part == chunkLast
	}
	if len(piece) == 0 {
		return nil
	}
	if r.Body != nil {
		r.Body(piece)
	}
	return r.Parser.Feed(piece, r.emit)
}

// Header returns the value of a header. Upper and lower case do not matter in its name, because
// some proxies change them.
func (r *Reader) Header(name string) string {
	for _, line := range r.Head[1:] {
		if key, value, _ := strings.Cut(line, ":"); strings.EqualFold(key, name) {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// Check returns an error if the answer is not an event stream.
func (r *Reader) Check() error {
	if fields := strings.Fields(r.Head[0]); len(fields) < 2 || fields[1] != "200" || !strings.HasPrefix(r.Header("Content-Type"), "text/event-stream") {
		return fmt.Errorf("the answer is not an event stream: %.300q", r.Head)
	}
	return nil
}

// End returns the error for the end of the connection. It is io.EOF if the server ended the stream
// properly, and io.ErrUnexpectedEOF if the body was cut off. After the latter an EventSource
// reconnects.
func (r *Reader) End() error {
	if r.Head == nil || r.chunked && !r.Complete {
		return io.ErrUnexpectedEOF
	}
	return io.EOF
}

// Stream is an event stream with its own connection. Only Close may be called concurrently with
// other methods.
type Stream struct {
	*Reader
	Conn   net.Conn
	events []sse.Event // parsed, but not returned yet
	buffer []byte
}

// Open sends the request for a stream on a connection, and returns when the head of the answer has
// arrived, whatever its status is. Each of the headers is a whole line. After an error the
// connection is closed.
func Open(conn net.Conn, deadline time.Time, host, target string, headers ...string) (*Stream, error) {
	s := &Stream{Conn: conn, buffer: make([]byte, 16<<10)}
	var last string
	for _, line := range headers {
		if id, ok := strings.CutPrefix(line, "Last-Event-ID: "); ok {
			last = id
		}
	}
	s.Reader = NewReader(last, func(e sse.Event) {
		e.Data = bytes.Clone(e.Data)
		s.events = append(s.events, e)
	})
	_ = conn.SetWriteDeadline(deadline)
	_, err := io.WriteString(conn, Request(http.MethodGet, target, host, headers...))
	for err == nil && s.Head == nil {
		err = s.read(deadline)
	}
	if s.Head == nil {
		_ = conn.Close()
		return nil, fmt.Errorf("open %s: %w", target, err)
	}
	return s, nil
}

// Request returns the text of an HTTP request without a body.
func Request(method, target, host string, headers ...string) string {
	lines := append([]string{method + " " + target + " HTTP/1.1", "Host: " + host}, headers...)
	return strings.Join(lines, "\r\n") + "\r\n\r\n"
}

// Next returns the next event or bookmark. If the server has ended the stream, it returns the error
// of Reader.End. If nothing arrives before the deadline, it returns os.ErrDeadlineExceeded, and may
// be called again.
func (s *Stream) Next(deadline time.Time) (sse.Event, error) {
	for len(s.events) == 0 {
		if s.Complete {
			return sse.Event{}, io.EOF
		}
		if err := s.read(deadline); err != nil && len(s.events) == 0 {
			return sse.Event{}, err
		}
	}
	e := s.events[0]
	s.events = s.events[1:]
	return e, nil
}

// Pass calls emit for all events that Next has not returned yet, and returns the reader. From then
// on the caller feeds the reader, which calls emit for each event.
func (s *Stream) Pass(emit func(sse.Event)) *Reader {
	for _, e := range s.events {
		emit(e)
	}
	s.events, s.emit = nil, emit
	return s.Reader
}

// read reads from the connection once.
func (s *Stream) read(deadline time.Time) error {
	_ = s.Conn.SetReadDeadline(deadline)
	n, err := s.Conn.Read(s.buffer)
	if n > 0 {
		if err := s.Feed(s.buffer[:n]); err != nil {
			return err
		}
	}
	if errors.Is(err, io.EOF) {
		return s.End()
	}
	return err
}

// Close closes the connection.
func (s *Stream) Close() { _ = s.Conn.Close() }
