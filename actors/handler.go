package actors

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"strings"
)

// FromRequest returns the Context of the call of Fetch that a request belongs to. It is for
// handlers of an http.ServeMux, and for middleware. For any other request it returns nil.
//
//	var mux = http.NewServeMux()
//
//	func init() {
//		mux.HandleFunc("GET /balance", func(w http.ResponseWriter, r *http.Request) {
//			balance, _ := actors.FromRequest(r).Storage().Get("balance")
//			w.Write(balance)
//		})
//	}
//
//	func (a *Account) Fetch(ctx *actors.Context, w http.ResponseWriter, r *http.Request) error {
//		mux.ServeHTTP(w, r)
//		return nil
//	}
func FromRequest(r *http.Request) *Context {
	ctx, _ := r.Context().Value(contextKey{}).(*Context)
	return ctx
}

type contextKey struct{}

// Value implements context.Context.
func (c *Context) Value(key any) any {
	if key == (contextKey{}) {
		return c
	}
	return c.Context.Value(key)
}

// Fail is for handlers, which can't return an error: Fetch fails with this error as if it had
// returned it, and nothing that it did counts. If Fail is called several times, the first error
// counts.
func (c *Context) Fail(err error) {
	if err != nil {
		c.failure.CompareAndSwap(nil, &err)
	}
}

// JSON returns a handler for Fetch that reads the body of a request as a Question, and sends an
// Answer, both as JSON. If answer returns an error, it is the error of Fetch. With HoldJSON, a later call
// gives the answer. Ask sends such a request from another room.
func JSON[Question, Answer any](answer func(ctx *Context, q Question) (Answer, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx := FromRequest(r)
		var q Question
		body, err := io.ReadAll(r.Body)
		if len(bytes.TrimSpace(body)) > 0 && err == nil {
			err = json.Unmarshal(body, &q)
		}
		if err != nil {
			ctx.Fail(Refuse(http.StatusBadRequest, "bad_json", fmt.Sprintf("The body is not the JSON that is wanted here: %v.", err)))
			return
		}
		ctx.answer = &HeldJSON{w: w}
		a, err := answer(ctx, q)
		if err == nil && !ctx.answer.held {
			err = ctx.answer.write(a)
		}
		ctx.Fail(err)
	})
}

// HeldJSON is the answer of a handler of JSON that a later call gives.
type HeldJSON struct {
	w    http.ResponseWriter
	held bool
}

// HoldJSON is Context.Hold for the function of a handler of JSON, whose own Answer is then ignored. Anywhere
// else, the error is ErrNotHeld.
func (c *Context) HoldJSON() (*HeldJSON, error) {
	if c.answer == nil {
		return nil, ErrNotHeld
	}
	if err := c.Hold(c.answer.w); err != nil {
		return nil, err
	}
	c.answer.held = true
	return c.answer, nil
}

// Answer sends a value as JSON when the call of ctx is committed. If the value is a *Refusal, the client gets
// its status and error. Errors are those of Context.Answer, and of encoding the value.
func (h *HeldJSON) Answer(ctx *Context, a any) error {
	if err := ctx.turn.Rewrite(h.w); err != nil { // an earlier call that failed may have written to it
		return err
	}
	if no, refused := a.(*Refusal); refused {
		reply := Refuse(no.Status, no.Code, no.Message).reply()
		h.w.WriteHeader(reply.Status)
		a = json.RawMessage(reply.Body)
	}
	if err := h.write(a); err != nil {
		return err
	}
	return ctx.Answer(h.w)
}

func (h *HeldJSON) write(a any) error {
	h.w.Header().Set("Content-Type", "application/json")
	return json.NewEncoder(h.w).Encode(a)
}

// Ask sends a question to a path of another room, as a POST with JSON, and calls then with the
// answer. If the status of the answer is not 2xx, err is a *Refusal. Otherwise Ask works as
// Stub.Fetch, and has the same errors.
//
//	actors.Ask(ctx.Room("account", "anna"), "/withdraw", Withdraw{Amount: 10},
//		func(ctx *actors.Context, left Balance, err error) { … })
func Ask[Question, Answer any](to *Stub, path string, q Question, then func(ctx *Context, a Answer, err error)) error {
	r, err := questionOf(path, q)
	if err != nil {
		return err
	}
	if then == nil {
		return to.Fetch(r, nil)
	}
	return to.Fetch(r, func(ctx *Context, res *http.Response, err error) {
		var a Answer
		if err == nil {
			err = readAnswer(res, &a)
		}
		then(ctx, a, err)
	})
}

// questionOf returns a POST with JSON.
func questionOf(path string, q any) (*http.Request, error) {
	body, err := json.Marshal(q)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadCall, err)
	}
	r, err := http.NewRequest(http.MethodPost, path, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadCall, err)
	}
	r.Header.Set("Content-Type", "application/json")
	return r, nil
}

// errNoJSON reports an answer that is not the JSON that was wanted.
var errNoJSON = errors.New("the room's answer is not the JSON that was wanted")

func readAnswer(res *http.Response, into any) error {
	body, err := io.ReadAll(res.Body)
	if err != nil {
		return err
	}
	if res.StatusCode < 200 || res.StatusCode > 299 {
		no := struct{ Error, Message string }{"refused", strings.TrimSpace(string(body))}
		if kind, _, _ := mime.ParseMediaType(res.Header.Get("Content-Type")); kind == "application/json" {
			_ = json.Unmarshal(body, &no)
		}
		return Refuse(max(res.StatusCode, 400), no.Error, no.Message)
	}
	if len(body) == 0 {
		return nil
	}
	if err := json.Unmarshal(body, into); err != nil {
		return fmt.Errorf("%w: %w", errNoJSON, err)
	}
	return nil
}
