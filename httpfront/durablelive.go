package httpfront

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/persistence"
)

const (
	pollTime   = 4 * time.Second // after which a long poll ends without data; some clients give up after 5 s
	followTime = time.Minute     // after which an event stream ends at the latest, so that clients come back through caches
)

// beforeExpiry returns how long a live reader may wait. It reads again in time to keep a stream with a TTL.
func beforeExpiry(wait, ttl time.Duration) time.Duration {
	if ttl == 0 {
		return wait
	}
	return min(wait, ttl/3)
}

// follow answers with an event stream that has the data from an offset on, and then what is
// appended.
func (d *durableAPI) follow(rq *request, room persistence.RoomKey, offset string) error {
	cursor, err := rq.query.one("cursor")
	if err != nil {
		return err
	}
	key := d.headKey(rq)
	f, err := d.beginFollowing(rq, room, offset, cursor)
	if err != nil {
		return d.refuseFollowing(rq, err)
	}
	if f.piece.Closed && len(f.piece.Data) == 0 && len(rq.ctx.Request.Header.Peek(headerLastID)) > 0 {
		f.close()
		rq.ctx.SetStatusCode(http.StatusNoContent) // keeps an EventSource from coming back again and again
		return nil
	}
	headers := []header{{headerNosniff, "nosniff"}, {headerResourcePolicy, crossOrigin}, {fasthttp.HeaderAccessControlExposeHeaders, headerEncoding}}
	if !isText(f.piece.Type) {
		headers = append(headers, header{headerEncoding, "base64"})
	}
	f.head, f.chunked, f.end = d.streams.heads.render(key, headers...), key.chunked, time.Now().Add(followTime-rand.N(followTime/4))
	if rq.claims != nil && !rq.claims.Expires.IsZero() && rq.claims.Expires.Before(f.end) {
		f.end = rq.claims.Expires
	}
	rq.hijack(f.run)
	return nil
}

// refuseFollowing handles the error of an event stream that could not begin, and returns it. An EventSource
// gives up after any status but 200, so after a temporary error it gets a body that tells it to come back.
// Other clients get the status: those of the protocol repeat the request then.
func (d *durableAPI) refuseFollowing(rq *request, err error) error {
	_, byRoom := errors.AsType[*actors.Refusal](err)
	status := refusalOf(err).status
	if byRoom || status < 500 && status != http.StatusTooManyRequests || !strings.Contains(joinedHeader(rq.ctx, fasthttp.HeaderAccept), typeStream) {
		return err
	}
	key, cfg := d.headKey(rq), d.streams.cfg
	rq.hijack(func(conn net.Conn) {
		retry := sse.AppendRetry(nil, cfg.RetryMin+rand.N(cfg.RetryMax-cfg.RetryMin+1))
		_, _ = d.streams.write(conn, d.streams.heads.get(key), retry, key.chunked) // it fails only if the client has gone
		endBody(conn, key.chunked)
	})
	return err
}

// endBody ends an event stream properly. Clients of the protocol come back after that, and fail otherwise.
func endBody(conn net.Conn, chunked bool) {
	if chunked {
		_, _ = io.WriteString(conn, "0\r\n\r\n") // it fails only if the client has gone
	}
	_ = conn.Close()
}

// headKey returns the key of the head of a durable stream.
func (d *durableAPI) headKey(rq *request) headKey {
	key := d.streams.heads.key(rq, typeStream)
	key.closes = true
	return key
}

// headerEncoding says how the data is written in events.
const headerEncoding = "Stream-SSE-Data-Encoding"

// follower sends a stream to one client until the client has reached the end and joins the feed.
type follower struct {
	feed    *feed
	close   func()    // releases what the client holds
	cursor  string    // of the client
	end     time.Time // when the event stream ends, because the token expires or caches need new requests
	head    []byte    // not sent yet
	chunked bool

	piece  durable.Piece // to be sent next
	joined bool          // the client joins the feed after this piece
	place  uint64        // in the feed
}

// beginFollowing counts the client against the limits, and reads what it begins with.
func (d *durableAPI) beginFollowing(rq *request, room persistence.RoomKey, offset, cursor string) (*follower, error) {
	if err := checkExpiry(rq.claims); err != nil {
		return nil, err
	}
	release, err := d.limits.reserve(rq)
	if err != nil {
		return nil, err
	}
	if release, err = d.limits.reserveIn([]persistence.RoomKey{room}, release); err != nil {
		release()
		return nil, err
	}
	d.metrics.readers.Add(1)
	f := &follower{close: chain(func() { d.metrics.readers.Add(-1) }, release), cursor: cursor}
	if f.feed, err = d.feedOf(room); err == nil {
		f.close = chain(f.feed.release, f.close)
		err = f.read(offset)
	}
	if err != nil {
		f.close()
		return nil, err
	}
	return f, nil
}

func (f *follower) read(offset string) (err error) {
	f.piece, f.place, f.joined, err = f.feed.join(offset, f.cursor)
	return err
}

// run sends what the client lacks, as fast as it reads. Then the connection belongs to the feed.
func (f *follower) run(conn net.Conn) {
	for !f.joined {
		if !f.send(conn) || f.piece.Closed || !time.Now().Before(f.end) || f.read(f.piece.To) != nil {
			endBody(conn, f.chunked) // the client comes back, unless the stream is closed
			f.close()
			return
		}
	}
	_ = conn.SetWriteDeadline(time.Time{}) // it fails only if the connection is closed, which the feed notices
	first := renderPiece(&f.piece, durable.Cursor(f.cursor))
	f.feed.api.metrics.read.Add(float64(len(first)))
	f.feed.out.Attach(f.place, actors.FeedStream{
		Conn: bareConn(conn), Head: f.head, First: first, Chunks: f.chunked, TTL: max(time.Until(f.end), time.Millisecond), Closed: f.close,
	})
}

// send sends the piece to a client that has not joined the feed.
func (f *follower) send(conn net.Conn) bool {
	n, err := f.feed.api.streams.write(steadyConn{conn, f.feed.api.streams.cfg.WriteTimeout}, f.head, renderPiece(&f.piece, durable.Cursor(f.cursor)), f.chunked)
	f.head = nil
	f.feed.api.metrics.read.Add(float64(n))
	return err == nil
}

// control is the data of event control.
type control struct {
	Next     string `json:"streamNextOffset"`
	Cursor   string `json:"streamCursor,omitempty"`
	UpToDate bool   `json:"upToDate,omitempty"`
	Closed   bool   `json:"streamClosed,omitempty"`
	Ending   string `json:"streamEnding,omitempty"`
}

// renderPiece returns a piece and where it ends as events. That offset is also the id of both events,
// so that an EventSource comes back with it.
func renderPiece(p *durable.Piece, cursor string) []byte {
	var events []byte
	if len(p.Data) > 0 {
		data := p.Body()
		if !isText(p.Type) {
			data = base64.StdEncoding.AppendEncode(nil, data)
		}
		events = appendDurable(events, "data", p.To, data)
	}
	c := control{Next: p.To, UpToDate: p.UpToDate, Closed: p.Closed, Ending: p.Ending}
	if !p.Closed {
		c.Cursor = cursor
	}
	data, _ := json.Marshal(c) // strings and booleans can always be converted
	return appendDurable(events, "control", p.To, data)
}

// appendDurable appends an event in the form that clients of the protocol expect: without a space
// after "data:", unless the line begins with one.
func appendDurable(dst []byte, name, id string, data []byte) []byte {
	dst = append(append(append(dst, "id: "...), id...), '\n')
	dst = append(append(append(dst, "event: "...), name...), '\n')
	data = bytes.ReplaceAll(bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n")), []byte("\r"), []byte("\n"))
	for line := range bytes.SplitSeq(data, []byte("\n")) {
		dst = append(dst, "data:"...)
		if bytes.HasPrefix(line, []byte(" ")) {
			dst = append(dst, ' ')
		}
		dst = append(append(dst, line...), '\n')
	}
	return append(dst, '\n')
}

// isText reports whether data of this type can be sent in an event without base64.
func isText(contentType string) bool {
	t, _, _ := strings.Cut(strings.ToLower(contentType), ";")
	return strings.HasPrefix(t, "text/") || strings.TrimSpace(t) == typeJSON
}
