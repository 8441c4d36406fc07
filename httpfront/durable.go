package httpfront

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/persistence"
)

// Durable Streams are at paths below this one. A room keeps each of them: see package durable.
const durablePath = "/v1/stream/"

// durableAPI answers the requests about Durable Streams.
type durableAPI struct {
	rooms   *roomClient
	auth    *authorizer
	limits  *limits
	streams *streamAPI
	metrics *metrics
	feeds   feeds // of the streams that clients follow
}

// Headers of all answers about streams.
const (
	headerResourcePolicy = "Cross-Origin-Resource-Policy"
	crossOrigin          = "cross-origin"
)

// exposedDurable are headers of answers about streams that pages of other origins may read.
const exposedDurable = "ETag, Stream-Next-Offset, Stream-Up-To-Date, Stream-Closed, Stream-Cursor, Stream-TTL, Stream-Expires-At, " +
	"Producer-Epoch, Producer-Seq, Producer-Expected-Seq, Producer-Received-Seq, " + durable.HeaderEnding

// setCommonHeaders sets the headers that every answer about a stream has.
func (d *durableAPI) setCommonHeaders(h *fasthttp.ResponseHeader) {
	h.Set(headerResourcePolicy, crossOrigin)
	// Clients choose the content type. A stream of HTML must not run as a page of this origin.
	h.Set(fasthttp.HeaderContentSecurityPolicy, "sandbox")
	if string(h.Peek(fasthttp.HeaderAccessControlExposeHeaders)) != anyHeader {
		h.Set(fasthttp.HeaderAccessControlExposeHeaders, exposedHeaders+", "+exposedDurable)
	}
}

// forward passes a request that reads no data on to the room of its stream.
func (d *durableAPI) forward(rq *request) error {
	d.setCommonHeaders(&rq.ctx.Response.Header)
	want := accessPublish
	if rq.ctx.IsHead() {
		want = accessSubscribe
		if err := d.auth.redeem(rq); err != nil {
			return err
		}
	}
	path, room, err := d.roomOf(rq, want)
	if err != nil {
		return err
	}
	if want == accessPublish {
		if err := d.limits.limitSender(rq); err != nil {
			return err
		}
		if err := d.limits.limitRoom(room); err != nil {
			return err
		}
	}
	body := rq.ctx.Request.Body()
	if coding := rq.ctx.Request.Header.Peek(fasthttp.HeaderContentEncoding); len(body) > 0 && len(coding) > 0 && !strings.EqualFold(string(coding), "identity") {
		return errEncoding
	}
	c := actors.Call{Room: room, Target: "/", Body: []byte{}} // the body may be too large for one call
	if err := rq.complete(&c); err != nil {
		return err
	}
	c.Body = bytes.Clone(body)
	c.Header.Del(durable.HeaderForkedRoom)
	if c.Header.Del(durable.HeaderPath); len(path) <= durable.MaxPath {
		c.Header.Set(durable.HeaderPath, path)
	}
	if from := c.Header.Get("Stream-Forked-From"); from != "" {
		source, err := d.forkSource(rq, from)
		if err != nil {
			return err
		}
		c.Header.Set(durable.HeaderForkedRoom, source.Name)
	}
	reply, err := durable.Send(d.rooms.ctx, d.call, c)
	if err != nil {
		return err
	}
	if want == accessPublish && len(c.Body) > 0 && reply.Status < 300 {
		d.metrics.appends.Inc()
		d.metrics.appended.Add(float64(len(c.Body)))
	}
	if reply.Status == http.StatusCreated {
		location := url.URL{Path: durablePath + path}
		rq.ctx.Response.Header.Set(fasthttp.HeaderLocation, rq.origin()+location.EscapedPath())
	}
	return rq.answerReply(reply)
}

// origin returns the scheme and the host of the URL that the client has used. X-Forwarded-Proto needs
// no trusted proxy: it can only choose https, and the client chooses the host anyway.
func (rq *request) origin() string {
	scheme := "http"
	forwarded, _, _ := strings.Cut(joinedHeader(rq.ctx, fasthttp.HeaderXForwardedProto), ",")
	if rq.ctx.IsTLS() || strings.EqualFold(strings.TrimSpace(forwarded), "https") {
		scheme = "https"
	}
	return scheme + "://" + string(rq.target.host)
}

// roomOf returns the path of the request's stream and its room, if the client has this access to
// it.
func (d *durableAPI) roomOf(rq *request, want access) (string, persistence.RoomKey, error) {
	path := rq.pathValue("path")
	if !isDurablePath(path) {
		return "", persistence.RoomKey{}, errNotFound
	}
	return path, durable.StreamRoom(path), d.auth.authorizeDurable(rq, want, path)
}

// isDurablePath reports whether there can be a stream at a path. Some paths belong to the protocol, and the
// directory needs NUL for itself.
func isDurablePath(path string) bool {
	return path != "" && !strings.Contains(path, "\x00") && !durable.Reserved(path)
}

// authorizeDurable checks that the client has this access to the durable stream at a path. Tokens
// grant streams by their paths.
func (az *authorizer) authorizeDurable(rq *request, want access, path string) error {
	if !az.grants(rq.claims, want, persistence.RoomKey{Kind: durable.KindName, Name: path}) {
		return accessRefused(rq.claims)
	}
	return nil
}

// anyPath is no valid path. Only a grant that ends with * matches it.
const anyPath = "\x00"

// forkSource returns the room of the stream that a fork continues. The client has to be allowed
// to read it.
func (d *durableAPI) forkSource(rq *request, from string) (persistence.RoomKey, error) {
	u, err := url.Parse(from)
	if err != nil || !strings.HasPrefix(u.Path, durablePath) || u.Path == durablePath {
		return persistence.RoomKey{}, errForkSource
	}
	path := strings.TrimPrefix(u.Path, durablePath)
	return durable.StreamRoom(path), d.auth.authorizeDurable(rq, accessSubscribe, path)
}

var errForkSource = refusal{status: 400, code: "invalid_header", message: "Stream-Forked-From is the path of a stream on this server, such as " + durablePath + "chat."}

// call sends a request to a stream.
func (d *durableAPI) call(ctx context.Context, c actors.Call) (actors.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, d.rooms.timeout+d.rooms.callLimit(c.Room.Kind))
	defer cancel()
	reply, err := d.rooms.Call(ctx, c)
	reads := c.Method == http.MethodGet || c.Method == http.MethodHead || c.Method == http.MethodPatch // which sends a body ahead
	switch {
	case err == nil:
		return reply, nil
	case reads && errors.Is(err, actors.ErrUnknownOutcome): // it changes nothing, so it can be repeated
		err = actors.ErrUnavailable
	}
	return reply, attemptError{err: err, call: true, keyed: c.Key != ""}
}

// readPiece reads a stream from an offset on.
func (d *durableAPI) readPiece(ctx context.Context, room persistence.RoomKey, offset string) (durable.Piece, error) {
	return readInMemory(d.limits.guard, func() (durable.Piece, int, error) {
		p, err := durable.Read(ctx, d.call, room, offset)
		return p, len(p.Data), err
	})
}

// readEvents is readPiece for an event stream.
func (d *durableAPI) readEvents(ctx context.Context, room persistence.RoomKey, offset string) (durable.Piece, error) {
	return readInMemory(d.limits.guard, func() (durable.Piece, int, error) {
		p, err := durable.ReadText(ctx, d.call, room, offset)
		return p, len(p.Data), err
	})
}

// read answers GET: with the stored data and, for a live read, with new data.
func (d *durableAPI) read(rq *request) error {
	h := &rq.ctx.Response.Header
	d.setCommonHeaders(h)
	err := d.answerRead(rq)
	if lost, ok := errors.AsType[*durable.LostError](err); ok {
		h.Set(durable.HeaderNext, lost.Next)
	}
	return err
}

func (d *durableAPI) answerRead(rq *request) error {
	h := &rq.ctx.Response.Header
	offset, live, err := durableQuery(rq)
	if err != nil {
		return err
	}
	if err := d.auth.redeem(rq); err != nil && live == liveSSE {
		return d.refuseFollowing(rq, err)
	} else if err != nil {
		return err
	}
	_, room, err := d.roomOf(rq, accessSubscribe)
	if err != nil {
		return err
	}
	if live == liveSSE {
		return d.follow(rq, room, offset)
	}
	p, err := d.readPiece(d.rooms.ctx, room, offset)
	if err != nil {
		return err
	}
	if live == livePoll {
		return d.poll(rq, room, offset, p)
	}
	describePiece(h, &p)
	if offset == durable.Now {
		h.Set(fasthttp.HeaderCacheControl, cacheNever)
	} else {
		h.Set(fasthttp.HeaderCacheControl, "private, "+cacheRevalidate)
	}
	d.answerPiece(rq, &p, offset)
	return nil
}

// answerPiece answers with the data of a piece, unless the client has it already. Offset is that of
// the request.
func (d *durableAPI) answerPiece(rq *request, p *durable.Piece, offset string) {
	if offset != durable.Now {
		tag := p.Tag()
		rq.ctx.Response.Header.Set(fasthttp.HeaderETag, tag)
		if bytes.Contains(rq.ctx.Request.Header.Peek(fasthttp.HeaderIfNoneMatch), []byte(tag)) {
			rq.ctx.SetStatusCode(http.StatusNotModified)
			return
		}
	}
	data := p.Body()
	d.metrics.read.Add(float64(len(data)))
	d.answerData(rq, data)
}

// describePiece sets the headers of an answer with the piece.
func describePiece(h *fasthttp.ResponseHeader, p *durable.Piece) {
	h.SetContentType(p.Type)
	h.Set(durable.HeaderNext, p.To)
	if p.UpToDate {
		h.Set(durable.HeaderUpToDate, "true")
	}
	if p.Closed {
		h.Set(durable.HeaderClosed, "true")
	}
	if p.Ending != "" {
		h.Set(durable.HeaderEnding, p.Ending)
	}
}

// poll answers with the piece, or if it is empty, waits for data.
func (d *durableAPI) poll(rq *request, room persistence.RoomKey, offset string, p durable.Piece) error {
	cursor, err := rq.query.one("cursor")
	if err != nil {
		return err
	}
	h := &rq.ctx.Response.Header
	h.Set(fasthttp.HeaderCacheControl, cacheNever)
	ctx, cancel := context.WithTimeout(d.rooms.ctx, beforeExpiry(pollTime, p.TTL))
	defer cancel()
	for len(p.Data) == 0 && !p.Closed {
		err := d.wait(ctx, room, p.Last)
		if err != nil && ctx.Err() == nil {
			return err
		}
		if err != nil {
			break
		}
		if p, err = d.readPiece(d.rooms.ctx, room, p.To); err != nil {
			return err
		}
	}
	describePiece(h, &p)
	if !p.Closed {
		h.Set(durable.HeaderCursor, durable.Cursor(cursor))
	}
	if len(p.Data) == 0 {
		rq.ctx.SetStatusCode(http.StatusNoContent)
		return nil
	}
	d.answerPiece(rq, &p, offset)
	return nil
}

// live has what a Rooms needs for live reads, as an actors.System does.
type live interface {
	Wait(ctx context.Context, room persistence.RoomKey, after string) error
	NewFeed() *actors.Feed
}

func (d *durableAPI) live() (live, error) {
	rooms, ok := d.rooms.Rooms.(live)
	if !ok {
		return nil, errors.New("the rooms have no live reads")
	}
	return rooms, nil
}

// wait waits until the stream has changed.
func (d *durableAPI) wait(ctx context.Context, room persistence.RoomKey, last string) error {
	rooms, err := d.live()
	if err != nil {
		return err
	}
	return rooms.Wait(ctx, room, last)
}

// Values of the parameter live.
const (
	livePoll = "long-poll"
	liveSSE  = "sse"
)

var (
	errLive      = paramRefused("live", "is "+livePoll+" or "+liveSSE)
	errNoOffset  = paramRefused("offset", "is required with live; -1 is the beginning, and now the end")
	errBadOffset = paramRefused("offset", "is -1, now, or the Stream-Next-Offset of an earlier answer")
)

// durableParams are the parameters of a read. Others are allowed, because clients and proxies add them,
// but a read with a misspelt one would begin at another place than the client wants.
var durableParams = parameters{allowed: []string{"offset", "live", "cursor", "ticket"}}

// durableQuery returns from where the client reads, and how. The last event id of an EventSource that
// reconnects is the offset that it has reached.
func durableQuery(rq *request) (offset, live string, err error) {
	for _, p := range rq.query {
		if name := durableParams.misspelt(p.key); name != "" {
			return "", "", durableParams.unknown(p.key, name)
		}
	}
	q := queryReader{query: rq.query}
	offset, live = q.text("offset"), q.text("live")
	if q.err != nil {
		return "", "", q.err
	}
	hasOffset := rq.query.has("offset")
	switch {
	case hasOffset && offset == "":
		return "", "", errBadOffset
	case live != livePoll && live != liveSSE && rq.query.has("live"):
		return "", "", errLive
	case live != "" && !hasOffset:
		return "", "", errNoOffset
	}
	if last := rq.ctx.Request.Header.Peek(headerLastID); live == liveSSE && len(last) > 0 {
		offset = string(last)
	}
	if !hasOffset {
		offset = durable.Start
	}
	return offset, live, nil
}

var errLongPath = refusal{
	status: 400, code: "invalid_parameter", message: fmt.Sprintf("The parameters prefix and after have at most %d bytes each.", durable.MaxPath),
}

// listStreams answers with a page of the streams of the cluster. The client has to be allowed to read all
// streams with the prefix.
func (d *durableAPI) listStreams(rq *request) error {
	q := queryReader{query: rq.query}
	limit, prefix, after := q.number("limit", pageMax, pageDefault), q.text("prefix"), q.text("after")
	if q.err != nil {
		return q.err
	}
	if len(prefix) > durable.MaxPath || len(after) > durable.MaxPath {
		return errLongPath
	}
	if err := d.auth.authorizeDurable(rq, accessSubscribe, prefix+anyPath); err != nil {
		return err
	}
	paths, next, err := d.subscriptions().List(d.rooms.ctx, prefix, after, max(1, limit))
	if err != nil {
		return err
	}
	type stream struct {
		Path string `json:"path"`
	}
	streams := make([]stream, len(paths))
	for i, path := range paths {
		streams[i].Path = path
	}
	return rq.answer(struct {
		Streams []stream `json:"streams"`
		Next    string   `json:"next"`
	}{streams, next})
}
