package actors

import (
	"fmt"
	"net/http"

	"github.com/parlor-sse/parlor/persistence"
)

// maxCallName is the longest name of a lasting call, in bytes.
const maxCallName = 256

// FetchLasting is Fetch for a call that outlasts moves, crashes and failures of both rooms. It is done once,
// and this room's CallAnswered gets its answer once, under the name. The answer may have MaxRemembered bytes.
//
// Errors are those of Fetch, and ErrNoCallAnswered.
func (s *Stub) FetchLasting(name string, r *http.Request) error {
	if name == "" || len(name) > maxCallName {
		return fmt.Errorf("%w: the name of a lasting call has 1 to %d bytes", ErrBadCall, maxCallName)
	}
	m, err := s.message(r)
	if err != nil {
		return err
	}
	m.Lasting = name
	return s.turn.Call(s.room, m, nil)
}

// AskLasting is FetchLasting for a question that is sent as by Ask.
func (s *Stub) AskLasting(name, path string, q any) error {
	r, err := questionOf(path, q)
	if err != nil {
		return err
	}
	return s.FetchLasting(name, r)
}

// CallAnswerer is a behaviour that makes lasting calls. If CallAnswered fails, it is called again with the
// same answer after growing pauses, up to MaxAlarmRetries times. Then the answer is dropped, and an error is
// logged.
type CallAnswerer interface {
	CallAnswered(ctx *Context, a CallAnswer) error
}

// CallAnswer is the outcome of a lasting call.
type CallAnswer struct {
	Name     string              // from FetchLasting
	Room     persistence.RoomKey // that was called
	Response *http.Response      // whatever its status; nil if there is an error
	Err      error               // such as ErrFailed, if the other room's code has failed
}

// Read reads the JSON of the answer into v, which may be nil. It returns Err, or a *Refusal if the status is
// not 2xx.
func (a CallAnswer) Read(v any) error {
	if a.Err != nil {
		return a.Err
	}
	if v == nil {
		v = new(any)
	}
	return readAnswer(a.Response, v)
}
