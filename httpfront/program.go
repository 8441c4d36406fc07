package httpfront

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"

	"github.com/valyala/fasthttp"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/httpfront/auth"
	"github.com/parlor-sse/parlor/persistence"
)

// Route is a route of the program that uses this package. Parlor's own routes keep their paths,
// except for GET /, which a program may replace. If the pattern of one route matches only a part of
// the paths of another, it is tried first. Patterns that overlap in another way are an error.
type Route struct {
	// Method is GET, HEAD, POST, PUT, PATCH or DELETE. A GET route also answers HEAD, unless
	// it is a stream. The server answers OPTIONS for every route.
	Method string

	// Pattern is a path, which is compared with the undecoded path of a request. A segment
	// {name} matches any one segment, even an empty one. {name...} at the end matches the
	// rest of the path.
	Pattern string

	// Handler answers the requests. Page, EventStream, Fetch and HTTP make one.
	Handler Handler

	// Needs says which clients may use the route. The zero value, Open, allows all.
	Needs Right

	// About describes the route in one sentence. GET / lists only routes that have it.
	About string
}

// Handler answers the requests of a Route. It may be called from any goroutine.
type Handler interface{ spec() handlerSpec }

// handlerSpec is the only implementation of Handler.
type handlerSpec struct {
	serve      func(*Server, *request) error
	answers    string // content type
	maxBody    int    // bytes; 0 for Config.MaxBody
	customCode bool   // see route
}

func (h handlerSpec) spec() handlerSpec { return h }

// Request is a request to a program's route. It is valid until the function that got it returns;
// the results of its methods stay valid.
type Request struct{ rq *request }

// newRequest refuses a path with values that servers could read in different ways.
func newRequest(rq *request) (*Request, error) {
	for _, raw := range rq.values {
		if _, ok := unescape(string(raw), false); !ok {
			return nil, errPath
		}
	}
	return &Request{rq}, nil
}

// Path returns the decoded value of {name} or {name...} in the path. It is valid UTF-8, may be
// empty, and is otherwise not checked. For a name that the pattern does not have, it is empty.
func (r *Request) Path(name string) string { return r.rq.pathValue(name) }

// Claims returns the claims of the request's token, or nil without a token. They must not be
// changed.
func (r *Request) Claims() *auth.Claims { return r.rq.claims }

// Query returns the parameters of the query, which are valid UTF-8. With Config.Auth, the query of
// a stream does not contain token and ticket.
func (r *Request) Query() url.Values {
	values := make(url.Values, len(r.rq.query))
	for _, p := range r.rq.query {
		if r.rq.checksTokens && r.rq.stream && isCredentialParam(p.key) {
			continue
		}
		values[p.key] = append(values[p.key], p.value)
	}
	return values
}

// Header returns the first value of a header, or "". Parlor-User is the subject of the request's
// token. Parlor-Client-Address is the client's address, also behind Config.TrustedProxies. With
// Config.Auth, the headers that contain tokens are empty.
func (r *Request) Header(name string) string {
	switch name = http.CanonicalHeaderKey(name); {
	case name == fasthttp.HeaderHost:
		return string(r.rq.target.host)
	case name == headerUser:
		return r.rq.user()
	case name == headerAddress:
		return r.rq.address()
	case r.rq.checksTokens && (name == fasthttp.HeaderAuthorization || name == headerToken):
		return ""
	}
	return string(r.rq.ctx.Request.Header.Peek(name))
}

// Method returns the method of the request. It is that of the route, or HEAD for a route with GET.
func (r *Request) Method() string { return string(r.rq.ctx.Request.Header.Method()) }

// Body returns a copy of the body.
func (r *Request) Body() []byte { return append([]byte{}, r.rq.ctx.Request.Body()...) }

// LastEventID returns the id of the last event that the client has, from the header or the
// parameter lastEventId. It reports false if the client sent none. The id always fits into a
// SubscribeRequest.
func (r *Request) LastEventID() (id string, resume bool) {
	id, err := lastEventID(r.rq)
	if err != nil {
		id = malformedID
	}
	return id, id != ""
}

// RemoteAddr returns the address of the other end of the connection.
func (r *Request) RemoteAddr() net.Addr { return r.rq.ctx.RemoteAddr() }

// EventStream answers with an event stream, with the same limits as /connect. It subscribes to what
// open returns.
//
// A room without a kind is of the default kind. Several rooms are always Tagged. If the request
// sets Closed, it is called when the stream has ended. If the client has a token, the stream ends
// when the token expires, and belongs to the token's subject unless open sets another user.
//
// If open returns an *actors.Refusal or an error of Status, that is the answer. Errors of package
// actors are answered like those of Rooms.Subscribe, and all others as a fault of the server. After
// a temporary error the client is told to reconnect.
func EventStream(open func(*Request) (actors.SubscribeRequest, error)) Handler {
	if open == nil {
		return handlerSpec{}
	}
	return handlerSpec{answers: typeStream, customCode: true, serve: func(s *Server, rq *request) error {
		r, err := newRequest(rq)
		if err != nil {
			return err
		}
		return s.streams.stream(rq, typeStream, func() (actors.SubscribeRequest, error) {
			req, err := open(r)
			if err != nil {
				return req, err
			}
			return checkSubscription(req)
		})
	}}
}

// Fetch passes the request to a room and answers with the room's reply. The function call says
// which room.
//
// A room without a kind is of the default kind. Empty fields of the call are filled from the
// request: method, path and query, headers, Idempotency-Key, and a body of at most actors.MaxBody
// bytes. With Config.Auth the room does not get the headers that contain tokens; Parlor-User is the
// token's subject.
//
// If call returns an *actors.Refusal or an error of Status, that is the answer. Errors of package
// actors are answered by their meaning, and all others as a fault of the server.
func Fetch(call func(*Request) (actors.Call, error)) Handler {
	if call == nil {
		return handlerSpec{}
	}
	return handlerSpec{answers: typeAny, customCode: true, maxBody: actors.MaxBody, serve: func(s *Server, rq *request) error {
		r, err := newRequest(rq)
		if err != nil {
			return err
		}
		c, err := call(r)
		if err != nil {
			return err
		}
		if c.Room, err = checkRoom(c.Room); err != nil {
			return err
		}
		if c.Target == "" {
			if c.Target, err = callTarget(rq.target.path, rq.target.query, ""); err != nil {
				return err
			}
		}
		if err := rq.complete(&c); err != nil {
			return err
		}
		return s.api.call(rq, c, nil)
	}}
}

// checkSubscription completes a program's request to subscribe, and refuses an invalid one.
func checkSubscription(req actors.SubscribeRequest) (actors.SubscribeRequest, error) {
	if n := len(req.Rooms); n == 0 || n > maxRooms {
		return req, fmt.Errorf("a stream has 1 to %d rooms, not %d", maxRooms, n)
	}
	req.Rooms = slices.Clone(req.Rooms) // the slice belongs to the program
	for i, room := range req.Rooms {
		room, err := checkRoom(room)
		if err != nil {
			return req, err
		}
		req.Rooms[i] = room
	}
	if len(req.Rooms) > 1 {
		req.Framing = actors.Tagged
	}
	if req.Client != "" && !validName(req.Client) {
		return req, errClient
	}
	return req, nil
}

// checkRoom refuses an invalid room, and adds the default kind to one without a kind. A name that
// looks like an object id is still a name.
func checkRoom(room persistence.RoomKey) (persistence.RoomKey, error) {
	if room.Kind == "" {
		room.Kind = actors.DefaultKind
	}
	if err := actors.ParseKind(room.Kind); err != nil {
		return room, err
	}
	_, err := actors.ParseRoom(room.Name)
	return room, err
}

// Limits of HTTP, in bytes.
const (
	maxHandlerBody   = 64 << 10 // of a request
	maxHandlerAnswer = 1 << 20  // of an answer's headers and body together
)

// HTTP answers with what a handler of net/http writes. A request's body has at most 64 KiB. The
// answer is sent when the handler has returned, so it cannot be a stream. If it is larger than 1
// MiB, the handler gets an error and the client 500.
//
// The request's context ends after Config.RoomTimeout. PathValue has the names of the route's pattern.
// The server itself sets the CORS headers. With Config.Auth the request does not have the headers
// that contain tokens; Parlor-User is the token's subject.
func HTTP(h http.Handler) Handler {
	if h == nil {
		return handlerSpec{}
	}
	return handlerSpec{answers: typeAny, customCode: true, maxBody: maxHandlerBody, serve: func(s *Server, rq *request) error {
		ctx, cancel := s.rooms.withTimeout(0)
		defer cancel()
		r, err := rq.netHTTP(ctx)
		if err != nil {
			return err
		}
		w := &answerWriter{header: make(http.Header)}
		h.ServeHTTP(w, r)
		reply, err := w.reply()
		if err != nil {
			return err
		}
		return rq.answerReply(reply)
	}}
}

// netHTTP returns the request in the form of net/http. It shares no memory with fasthttp's, because
// handlers may keep it.
func (rq *request) netHTTP(ctx context.Context) (*http.Request, error) {
	if err := checkPath(rq.target.path); err != nil {
		return nil, err
	}
	uri := string(rq.target.path)
	if len(rq.target.query) > 0 {
		uri += "?" + string(rq.target.query)
	}
	u, err := url.ParseRequestURI(uri)
	if err != nil {
		return nil, errPath
	}
	h := &rq.ctx.Request.Header
	body := bytes.Clone(rq.ctx.Request.Body())
	r := &http.Request{
		Method: string(h.Method()), URL: u, RequestURI: uri, Host: string(rq.target.host),
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: rq.header(), Body: http.NoBody, ContentLength: int64(len(body)),
		RemoteAddr: rq.ctx.RemoteAddr().String(), TLS: rq.ctx.TLSConnectionState(),
	}
	r.Header.Del(fasthttp.HeaderHost)
	if len(body) > 0 {
		r.Body = io.NopCloser(bytes.NewReader(body))
	}
	for _, name := range rq.path.pattern.names {
		r.SetPathValue(name, rq.pathValue(name))
	}
	return r.WithContext(ctx), nil
}

// errAnswerFull is the error for a handler that writes more than maxHandlerAnswer.
var errAnswerFull = errors.New("the answer is too large")

// answerWriter stores what a handler writes. Only one goroutine uses it.
type answerWriter struct {
	header http.Header // the handler may change it
	status int         // 0 before WriteHeader
	sent   http.Header // a copy of header from WriteHeader
	body   []byte
	full   bool // the answer was too large
}

// Header implements http.ResponseWriter.
func (w *answerWriter) Header() http.Header { return w.header }

// WriteHeader implements http.ResponseWriter. It ignores informational statuses, and every call
// after the first.
func (w *answerWriter) WriteHeader(status int) {
	if w.status == 0 && (status < 100 || status >= 200) {
		w.status, w.sent = status, w.header.Clone()
	}
}

// Write implements http.ResponseWriter.
func (w *answerWriter) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	switch {
	case w.status == http.StatusNoContent, w.status == http.StatusNotModified:
		return 0, http.ErrBodyNotAllowed
	case w.full, len(w.body)+len(b) > maxHandlerAnswer:
		w.full = true
		return 0, errAnswerFull
	}
	w.body = append(w.body, b...)
	return len(b), nil
}

// reply returns the handler's answer.
func (w *answerWriter) reply() (actors.Reply, error) {
	w.WriteHeader(http.StatusOK)
	if _, size := headerSize(w.sent); w.full || size+len(w.body) > maxHandlerAnswer {
		return actors.Reply{}, errHandlerAnswer
	}
	if len(w.body) > 0 && w.sent.Get(fasthttp.HeaderContentType) == "" && w.sent.Get(fasthttp.HeaderContentEncoding) == "" {
		w.sent.Set(fasthttp.HeaderContentType, http.DetectContentType(w.body))
	}
	return actors.Reply{Status: w.status, Header: w.sent, Body: w.body}, nil
}
