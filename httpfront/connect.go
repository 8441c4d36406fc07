package httpfront

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net"
	"net/http/httputil"
	"runtime/debug"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cluster/rawtcp"
)

// malformedID replaces a last event id that is too long or not UTF-8. No room has such an id, so
// the room answers it as any unknown id: with an event in the stream.
const malformedID = "?"

// streamAPI opens event streams. It never changes.
type streamAPI struct {
	cfg    *Config
	log    *slog.Logger
	rooms  *roomClient
	auth   *authorizer
	limits *limits
	heads  streamHeads
}

// connect returns the handler that opens a stream of one or several rooms. A single room's events have
// this framing, unless the query says otherwise.
func (s *streamAPI) connect(single actors.Framing) func(*request) error {
	return func(rq *request) error {
		return s.stream(rq, typeStreamUTF8, func() (actors.SubscribeRequest, error) { return s.subscribeRequest(rq, single) })
	}
}

// stream subscribes to what read returns and hands the connection to the subscription.
func (s *streamAPI) stream(rq *request, contentType string, read func() (actors.SubscribeRequest, error)) error {
	if !acceptsStream(joinedHeader(rq.ctx, fasthttp.HeaderAccept)) {
		return errAccept
	}
	if rq.ctx.IsHead() {
		return rq.headOfStream(contentType, read)
	}
	key := s.heads.key(rq, contentType)
	sub, err := s.open(rq, read)
	if err != nil {
		return s.refuse(rq, key, err)
	}
	rq.hijack(func(conn net.Conn) { s.attach(sub, conn, s.heads.get(key)) })
	return nil
}

// refuse handles the error of a stream that could not be opened, and returns it. An EventSource never
// reconnects after an answer other than 200. So after a temporary error the client is told to
// reconnect, unless a program or a room chose exactly this answer.
func (s *streamAPI) refuse(rq *request, key headKey, err error) error {
	_, byRoom := errors.AsType[*actors.Refusal](err)
	_, byProgram := errors.AsType[*programAnswer](err)
	status := refusalOf(err).status
	if temporary := status >= 500 || status == fasthttp.StatusTooManyRequests; temporary && !byRoom && !byProgram {
		rq.hijack(func(conn net.Conn) { s.sendRetry(conn, key) })
	}
	return err
}

// hijack calls use with the connection after the handler has returned. fasthttp always calls it:
// until then it only clears deadlines, which cannot fail on an open connection.
func (rq *request) hijack(use func(net.Conn)) {
	rq.ctx.HijackSetNoResponse(true)
	rq.ctx.Hijack(use)
}

// open authorizes and subscribes the stream that read returns.
func (s *streamAPI) open(rq *request, read func() (actors.SubscribeRequest, error)) (Stream, error) {
	if err := s.auth.redeem(rq); err != nil {
		return nil, err
	}
	if err := checkExpiry(rq.claims); err != nil {
		return nil, err
	}
	req, err := read()
	if err != nil {
		return nil, err
	}
	return s.subscribe(rq, s.applyClaims(rq, req))
}

// applyClaims assigns the stream to the token's user, and lets it end when the token expires. Rooms with
// code learn its query and claims.
func (s *streamAPI) applyClaims(rq *request, req actors.SubscribeRequest) actors.SubscribeRequest {
	if slices.ContainsFunc(req.Rooms, hasCode) {
		who := rq.subscriber()
		req.Query, req.Claims = cmp.Or(req.Query, who.Query), cmp.Or(req.Claims, who.Claims)
	}
	if rq.claims == nil {
		return req
	}
	if end := rq.claims.Expires; req.Expires.IsZero() || !end.IsZero() && end.Before(req.Expires) {
		req.Expires = end
	}
	if req.User == "" {
		req.User = rq.claims.Subject
	}
	req.Only = req.Only || s.cfg.OnePerUser && req.User != ""
	return req
}

// subscribe counts the stream against the limits and subscribes it. It changes req.Rooms in place.
func (s *streamAPI) subscribe(rq *request, req actors.SubscribeRequest) (Stream, error) {
	release, err := s.limits.reserve(rq)
	if err != nil {
		return nil, err
	}
	ctx, cancel := s.rooms.withTimeout(0)
	defer cancel()
	subscribed := false
	defer func() {
		if !subscribed { // refused, or Subscribe panicked
			release()
		}
	}()
	if err := s.rooms.resolveAll(ctx, req.Rooms); err != nil {
		return nil, err
	}
	if release, err = s.limits.reserveIn(req.Rooms, release); err != nil {
		return nil, err
	}
	req.Closed = chain(release, req.Closed)
	sub, err := s.rooms.Subscribe(ctx, req)
	subscribed = err == nil
	return sub, err
}

// attach gives the stream the connection without fasthttp's wrapper. The wrapper must not be kept:
// it holds a read buffer, and it refers to a request that fasthttp reuses.
func (s *streamAPI) attach(sub Stream, conn net.Conn, head []byte) {
	bare := bareConn(conn)
	defer func() {
		if p := recover(); p != nil {
			s.log.Error("attach panicked", "panic", p, "stack", string(debug.Stack()))
			_ = bare.Close()
		}
	}()
	sub.Attach(bare, head)
}

// bareConn returns a hijacked connection as the listener has accepted it.
func bareConn(conn net.Conn) net.Conn {
	return rawtcp.Unwrap(conn.(interface{ UnsafeConn() net.Conn }).UnsafeConn())
}

// sendRetry sends a stream that contains only a retry time and then breaks off. So also those
// clients reconnect that do it only after an error.
func (s *streamAPI) sendRetry(conn net.Conn, key headKey) {
	// The time is random, so that clients that were refused together do not come back together.
	retry := s.cfg.RetryMin + rand.N(s.cfg.RetryMax-s.cfg.RetryMin+1)
	_, _ = s.write(conn, s.heads.get(key), sse.AppendRetry(nil, retry), key.chunked) // it fails only if the client has gone
	if tcp, ok := bareConn(conn).(*net.TCPConn); ok && !key.chunked {
		_ = tcp.SetLinger(0) // without chunks, a reset shows that the body is not complete
	}
	_ = conn.Close()
}

// write sends a head, which may be empty, and a part of the body. It does not end the body.
func (s *streamAPI) write(conn net.Conn, head, part []byte, chunked bool) (int, error) {
	if err := conn.SetWriteDeadline(time.Now().Add(s.cfg.WriteTimeout)); err != nil {
		return 0, err
	}
	out := bytes.NewBuffer(slices.Clip(head))
	var body io.Writer = out
	if chunked {
		body = httputil.NewChunkedWriter(out)
	}
	_, _ = body.Write(part) // writing to memory does not fail
	return conn.Write(out.Bytes())
}

// subscribeRequest reads from the query and the headers what the client subscribes to.
func (s *streamAPI) subscribeRequest(rq *request, single actors.Framing) (req actors.SubscribeRequest, err error) {
	if req.Rooms, err = rq.query.rooms(); err != nil {
		return req, err
	}
	if err := s.auth.authorize(rq, accessSubscribe, req.Rooms...); err != nil {
		return req, err
	}
	q := queryReader{query: rq.query}
	req.Presence = q.choice("presence", "is on or off", "on", "off") == "on"
	if req.Presence {
		q.fail(s.auth.authorize(rq, accessPresence, req.Rooms...))
	}
	req.Framing = q.framing(len(req.Rooms), single)
	req.HeartbeatEvent = q.choice("heartbeat", "is event, or is left out", "event") != ""
	req.Replay = q.number("replay", maxReplay, -1)
	req.Client = q.client()
	req.TTL = time.Duration(q.number("ttl", maxTTL, 0)) * time.Second
	if q.err != nil {
		return req, q.err
	}
	req.LastEventID, err = lastEventID(rq)
	req.Resume = req.LastEventID != ""
	return req, err
}

// framing returns the framing of a stream with that many rooms. Without the parameter format, one
// room has the framing single.
func (q *queryReader) framing(rooms int, single actors.Framing) actors.Framing {
	f := single
	switch format := q.choice("format", "is named, plain or tagged", "named", "plain", "tagged"); {
	case format == "named":
		f = actors.Named
	case format == "plain":
		f = actors.Plain
	case format == "tagged", rooms > 1 && single == actors.Named:
		f = actors.Tagged
	}
	if rooms > 1 && f != actors.Tagged {
		q.fail(errOneRoom)
	}
	return f
}

// lastEventID returns the id of the last event that the client has, or "". The header wins over the
// query: an EventSource that reconnects repeats the query of its first connection.
func lastEventID(rq *request) (string, error) {
	var ids query
	for _, p := range rq.query {
		if isLastEventID(p.key) {
			ids = append(ids, param{paramLastEventID, p.value})
		}
	}
	id, err := ids.one(paramLastEventID)
	if err != nil {
		return "", err
	}
	if header := rq.ctx.Request.Header.Peek(headerLastID); len(header) > 0 {
		id = string(header)
	}
	if len(id) > actors.MaxLastEventID || !utf8.ValidString(id) {
		return malformedID, nil
	}
	return strings.Clone(id), nil
}

// headOfStream answers HEAD with the headers of GET. It opens no stream, and a ticket stays valid.
func (rq *request) headOfStream(contentType string, read func() (actors.SubscribeRequest, error)) error {
	if rq.ticket == "" {
		if _, err := read(); err != nil {
			return err
		}
	}
	h := &rq.ctx.Response.Header
	h.SetContentType(contentType)
	h.Set(fasthttp.HeaderCacheControl, streamCache)
	h.Set(headerNoBuffer, "no")
	return nil
}

// acceptsStream reports whether an Accept header allows text/event-stream. The most specific media
// range that matches decides, and q=0 excludes it. Without the header everything is accepted.
func acceptsStream(accept string) bool {
	if strings.TrimSpace(accept) == "" {
		return true
	}
	best, ok := -1, false
	for _, part := range strings.Split(accept, ",") {
		rng, params, _ := strings.Cut(part, ";")
		specific := -1
		switch strings.ToLower(strings.TrimSpace(rng)) {
		case "text/event-stream":
			specific = 2
		case "text/*":
			specific = 1
		case "*/*", "*": // a lone star is what some old clients send
			specific = 0
		}
		if specific > best {
			best, ok = specific, !excluded(params)
		}
	}
	return ok
}

// excluded reports whether the parameters of a media range contain q=0.
func excluded(params string) bool {
	for _, p := range strings.Split(params, ";") {
		name, value, _ := strings.Cut(p, "=")
		if strings.EqualFold(strings.TrimSpace(name), "q") {
			value = strings.TrimSpace(value)
			return value != "" && strings.Trim(value, "0.") == ""
		}
	}
	return false
}

// streamHeads has the response heads of streams. All streams share them, so they must never change.
type streamHeads struct {
	cors     cors
	rendered map[headKey][]byte
}

// get returns the head of a stream. Only for an origin that matches a pattern such as
// https://*.example.com is it rendered now.
func (sh *streamHeads) get(key headKey) []byte {
	if head, ok := sh.rendered[key]; ok {
		return head
	}
	return sh.render(key)
}

// header is one line of a response head.
type header struct{ name, value string }

// render returns the head of a 200 response, with the blank line at its end.
func (sh *streamHeads) render(key headKey, more ...header) []byte {
	connection := "keep-alive"
	if key.closes {
		connection = "close"
	}
	headers := append([]header{
		{fasthttp.HeaderContentType, key.contentType},
		{fasthttp.HeaderCacheControl, streamCache},
		{fasthttp.HeaderConnection, connection},
		{headerNoBuffer, "no"},
	}, sh.cors.headers(key.origin)...)
	if !key.closes {
		// The server closes the connection at the end of the stream. A client that sent another request
		// on it at that moment would get no answer.
		headers = append(headers, header{fasthttp.HeaderKeepAlive, "timeout=0"})
	}
	if key.chunked {
		headers = append(headers, header{fasthttp.HeaderTransferEncoding, "chunked"})
	}
	head := append(make([]byte, 0, 384), "HTTP/1.1 200 OK\r\n"...)
	for _, h := range append(headers, more...) {
		head = append(append(head, h.name...), ": "...)
		head = append(append(head, h.value...), "\r\n"...)
	}
	return slices.Clip(append(head, "\r\n"...))
}

// headKey is what the head of a stream depends on.
type headKey struct {
	contentType string
	origin      string // an allowed origin, or empty
	chunked     bool   // the client speaks HTTP/1.1; to others, the end of the connection ends the body
	// closes is true if the head has "Connection: close". Otherwise the head has "Connection: keep-alive",
	// which is what a client with HTTP/1.1 gets for a room's stream.
	closes bool
}

func (sh *streamHeads) key(rq *request, contentType string) headKey {
	h := &rq.ctx.Request.Header
	chunked := h.IsHTTP11()
	return headKey{contentType: contentType, origin: sh.cors.match(h.Peek(fasthttp.HeaderOrigin)), chunked: chunked, closes: !chunked}
}

// newStreamHeads renders the heads for all listed origins.
func newStreamHeads(c cors) streamHeads {
	heads := streamHeads{c, make(map[headKey][]byte)}
	for _, contentType := range []string{typeStream, typeStreamUTF8} {
		for _, origin := range append(slices.Collect(maps.Keys(c.origins)), "") {
			for _, key := range []headKey{{chunked: true}, {chunked: true, closes: true}, {closes: true}} {
				key.contentType, key.origin = contentType, origin
				heads.rendered[key] = heads.render(key)
			}
		}
	}
	return heads
}
