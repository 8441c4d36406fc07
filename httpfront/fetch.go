package httpfront

import (
	"bytes"
	"fmt"
	"maps"
	"net/http"
	urlpath "path"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"
	"golang.org/x/net/http/httpguts"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
)

// fetch passes the request to the room that the path names.
func (a *roomAPI) fetch(rq *request) error {
	c, err := fetchCall(rq)
	if err != nil {
		return err
	}
	want := accessPublish
	if h := &rq.ctx.Request.Header; h.IsGet() || h.IsHead() {
		want = accessSubscribe
	}
	if err := a.auth.authorize(rq, want, c.Room); err != nil {
		return err
	}
	if want == accessSubscribe {
		return a.call(rq, c, nil)
	}
	if err := a.limits.limitSender(rq); err != nil {
		return err
	}
	return a.call(rq, c, a.limits.limitRoom)
}

// call sends a request to a room and answers with the room's reply. The function check, which may
// be nil, can refuse the room once it is known by name.
func (a *roomAPI) call(rq *request, c actors.Call, check func(persistence.RoomKey) error) error {
	ctx, cancel := a.rooms.withTimeout(a.rooms.callLimit(c.Room.Kind))
	defer cancel()
	room, err := a.rooms.resolve(ctx, c.Room)
	if err != nil {
		return attemptError{err: err, call: true}
	}
	if check != nil {
		if err := check(room); err != nil {
			return err
		}
	}
	c.Room = room
	reply, err := a.rooms.Call(ctx, c)
	if err != nil {
		return attemptError{err: err, call: true, keyed: c.Key != ""}
	}
	return rq.answerReply(rq.redirectInRoom(c.Target, reply))
}

// redirectInRoom keeps the client in the room if an http.ServeMux redirects it to the proper form of its path.
// The mux does not know the part of the URL that leads to the room. Any other redirect is the code's own.
func (rq *request) redirectInRoom(target string, reply actors.Reply) actors.Reply {
	if reply.Status != http.StatusMovedPermanently && reply.Status != http.StatusTemporaryRedirect {
		return reply
	}
	asked, _, _ := strings.Cut(target, "?")
	to, _, _ := strings.Cut(reply.Header.Get("Location"), "?")
	if proper := urlpath.Clean(asked); to == asked || to != proper && to != proper+"/" {
		return reply
	}
	prefix, ok := strings.CutSuffix(string(rq.target.path), asked)
	if !ok || !strings.HasSuffix(prefix, "/fetch") {
		return reply
	}
	if len(rq.target.query) > 0 {
		to += "?" + string(rq.target.query)
	}
	reply.Header, reply.Body = http.Header{"Location": {prefix + to}}, nil
	return reply
}

// fetchCall returns the request for the room. Its path is what follows /fetch.
func fetchCall(rq *request) (actors.Call, error) {
	room, err := rq.pathRoom()
	if err != nil {
		return actors.Call{}, err
	}
	c := actors.Call{Room: room}
	left := rq.rawValue("rest")
	if c.Target, err = callTarget(append([]byte{'/'}, left...), rq.target.query, "kind"); err != nil {
		return c, err
	}
	return c, rq.complete(&c)
}

// maxCallHeaders is the maximum number of header lines in a request to a room.
const maxCallHeaders = 64

// complete fills the empty fields of a call from the request, and checks the limits. The call
// shares no memory with the request.
func (rq *request) complete(c *actors.Call) (err error) {
	h := &rq.ctx.Request.Header
	if c.Method == "" {
		c.Method = string(h.Method())
	}
	if c.Header == nil {
		c.Header = rq.header()
		c.Header.Set(fasthttp.HeaderHost, string(rq.target.host))
	}
	if c.Body == nil {
		c.Body = bytes.Clone(rq.ctx.Request.Body())
	}
	if c.Key == "" {
		if c.Key, c.KeyOwner, err = rq.idempotencyKey(); err != nil {
			return err
		}
	}
	lines, size := headerSize(c.Header)
	switch {
	case len(c.Target) > actors.MaxTarget:
		return errTargetSize
	case lines > maxCallHeaders || size > actors.MaxHeader:
		return errHeaderSize
	case len(c.Body) > actors.MaxBody:
		return bodyTooLarge(actors.MaxBody)
	}
	return nil
}

// checkPath refuses a raw path that servers could read in different ways.
func checkPath(path []byte) error {
	if _, ok := unescape(string(path), false); !ok || bytes.IndexByte(path, '#') >= 0 {
		return errPath
	}
	return nil
}

// callTarget joins a raw path and a raw query, without the parameter ours, which is for this server
// and not for the room.
func callTarget(path, query []byte, ours string) (string, error) {
	if err := checkPath(path); err != nil {
		return "", err
	}
	var kept strings.Builder
	kept.Write(path)
	sep := byte('?')
	for pair := range strings.SplitSeq(string(query), "&") {
		key, _, _ := strings.Cut(pair, "=")
		key, _ = unescape(key, true) // known to be well-formed
		if pair == "" || key == ours {
			continue
		}
		kept.WriteByte(sep)
		kept.WriteString(pair)
		sep = '&'
	}
	return kept.String(), nil
}

// answerReply answers with the reply of a room or a program. It first checks the whole reply, so
// that an invalid one changes nothing. Headers that only the server may set are left out.
func (rq *request) answerReply(r actors.Reply) error {
	header, err := replyHeader(r)
	if err != nil {
		return err
	}
	h := &rq.ctx.Response.Header
	names := slices.Sorted(maps.Keys(header))
	for _, name := range names {
		for _, value := range header[name] {
			h.Add(name, value)
		}
	}
	if len(header[fasthttp.HeaderCacheControl]) == 0 {
		h.Set(fasthttp.HeaderCacheControl, cacheNever)
	}
	if r.Duplicate {
		h.Set(headerReplayed, "true")
	}
	if exposed := string(h.Peek(fasthttp.HeaderAccessControlExposeHeaders)); exposed != anyHeader {
		h.Set(fasthttp.HeaderAccessControlExposeHeaders, strings.Join(append(names, exposed), ", "))
	}
	rq.ctx.SetStatusCode(r.Status)
	rq.ctx.Response.SetBodyRaw(r.Body)
	return nil
}

// replyHeader returns the headers of a reply that are sent, by their canonical names. The error is
// errBadAnswer. It says what is wrong for the log, without any value.
func replyHeader(r actors.Reply) (http.Header, error) {
	if r.Status < 200 || r.Status > 599 {
		return nil, fmt.Errorf("%w: status %d", errBadAnswer, r.Status)
	}
	header := make(http.Header, len(r.Header))
	for name, values := range r.Header {
		if !httpguts.ValidHeaderFieldName(name) {
			return nil, fmt.Errorf("%w: header name %q", errBadAnswer, name)
		}
		for _, value := range values {
			if !httpguts.ValidHeaderFieldValue(value) {
				return nil, fmt.Errorf("%w: value of header %s", errBadAnswer, name)
			}
			header.Add(name, value)
		}
	}
	dropHopByHop(header)
	for name := range header {
		if setByServer(name) {
			delete(header, name)
		}
	}
	return header, nil
}

// setByServer reports whether only the server may set a header. The name is canonical.
func setByServer(name string) bool {
	return strings.HasPrefix(name, "Access-Control-") || name == headerNosniff || name == headerReplayed
}

// programAnswer is an answer that a program returned as an error of Status.
type programAnswer struct {
	status      int
	contentType string
	body        []byte
}

func (a *programAnswer) Error() string { return fmt.Sprintf("answered with status %d", a.status) }

// Status returns an error that is answered with exactly this status (200 to 599), content type and
// body. The body must not be changed afterwards. An answer with 401 also tells the client to use a
// Bearer token. The functions for EventStream and Fetch can return it.
func Status(status int, contentType string, body []byte) error {
	return &programAnswer{status, contentType, body}
}

// reply returns the answer in the form of a room's reply.
func (a *programAnswer) reply() actors.Reply {
	header := make(http.Header)
	if a.contentType != "" {
		header.Set(fasthttp.HeaderContentType, a.contentType)
	}
	if a.status == http.StatusUnauthorized { // HTTP requires the header for this status
		header.Set(fasthttp.HeaderWWWAuthenticate, "Bearer")
	}
	return actors.Reply{Status: a.status, Header: header, Body: a.body}
}
