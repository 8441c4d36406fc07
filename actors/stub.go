package actors

import (
	"bytes"
	"fmt"
	"io"
	"net/http"

	"github.com/parlor-sse/parlor/actors/internal/room"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// Stub is another room, to be called by a behaviour. A call is sent when the turn that makes it is
// committed. Its answer comes as a turn of its own, so a room never waits for another, and rooms
// that call each other don't block. Calls from one room to another arrive in order, each after the
// answer to the one before.
//
// If the other room moves meanwhile, the call is sent again, and done once. If this room ends (it
// moves, its node dies, or a call panics), the call may have been done or not. The answer is lost then, and
// also if the value that made the call was discarded.
//
// A lasting call (FetchLasting) is always done, and its answer always arrives. A call that Alarm or
// CallAnswered makes is always done, too. These calls are stored with the commit, and sent for up to five
// days until the other room has answered, also by the next owner of this room. Without an Idempotency-Key of
// their own they get one that the other room remembers for some minutes.
type Stub struct {
	turn *room.Turn
	room persistence.RoomKey
}

// Fetch calls Fetch of the other room with the method, path, query, headers and body of r. With an
// Idempotency-Key among the headers, it is done once. When the answer has come, the room calls then
// with it, whatever its status, or with an error, which Retryable and Overloaded explain. Then may
// be nil.
//
// Errors of Fetch itself are ErrBadCall, ErrBadRoom, ErrNoKind, ErrTurnOver, ErrCallChain,
// ErrOverloaded if MaxCalls are not answered yet, and ErrTurnSize if an Alarm makes calls of more
// than 31 MiB.
func (s *Stub) Fetch(r *http.Request, then func(ctx *Context, res *http.Response, err error)) error {
	m, err := s.message(r)
	if err != nil {
		return err
	}
	if then == nil {
		return s.turn.Call(s.room, m, nil)
	}
	return s.turn.Call(s.room, m, func(t *room.Turn, answer *rpc.Reply, err error) {
		res, err := responseOf(answer, err)
		then(contextOf(t), res, err)
	})
}

// message returns the request as it is sent to the other room.
func (s *Stub) message(r *http.Request) (*rpc.Call, error) {
	if _, err := ParseRoom(s.room.Name); err != nil {
		return nil, err
	}
	c, err := callOf(r)
	if err != nil {
		return nil, err
	}
	return c.message()
}

// responseOf returns the outcome of a call as the caller's code gets it. A refusal is an answer.
func responseOf(answer *rpc.Reply, err error) (*http.Response, error) {
	reply := replyOf(answer)
	if no := refusalIn(publicError(err)); no != nil {
		reply, err = no.reply(), nil
	}
	if err != nil {
		return nil, err
	}
	return reply.response(), nil
}

// headerKey is the header for requests that must be done once.
const headerKey = "Idempotency-Key"

// callOf reads a request into a Call.
func callOf(r *http.Request) (Call, error) {
	c := Call{Method: r.Method, Target: r.URL.RequestURI(), Header: r.Header.Clone(), Key: r.Header.Get(headerKey)}
	if c.Method == "" {
		c.Method = http.MethodGet
	}
	c.Header.Del(headerKey)
	if c.Key != "" { // a room may pass on the request of a client, whose key is that user's
		c.KeyOwner = r.Header.Get("Parlor-User")
	}
	if r.Body != nil {
		body, err := io.ReadAll(io.LimitReader(r.Body, MaxBody+1))
		if err != nil {
			return Call{}, fmt.Errorf("%w: %w", ErrBadCall, err)
		}
		c.Body = body
	}
	return c, nil
}

// response returns the reply as an answer of package net/http.
func (r *Reply) response() *http.Response {
	h := r.Header
	if h == nil {
		h = make(http.Header)
	}
	return &http.Response{
		Status: fmt.Sprintf("%d %s", r.Status, http.StatusText(r.Status)), StatusCode: r.Status,
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: h, Body: io.NopCloser(bytes.NewReader(r.Body)), ContentLength: int64(len(r.Body)),
	}
}
