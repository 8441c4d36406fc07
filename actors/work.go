package actors

import (
	"context"

	"github.com/parlor-sse/parlor/actors/internal/room"
)

// MaxWork is how much work a room may have under way beside it.
const MaxWork = 16

// Work is work beside a room, begun by Context.Go. As a context.Context it ends with the work, and
// with the value of the room's code that has begun it.
type Work struct {
	context.Context
	work *room.Work
}

// Go begins work that takes long, such as a request to another server or the answer of a language
// model. When this call is committed, do runs on a goroutine of its own, and the room answers
// others meanwhile. Do must not use the Context of this call, which has ended by then. It changes
// the room with Work.Do.
//
//	ctx.Go("answer", func(w *actors.Work) error {
//		for token := range model.Answer(w, question) {
//			err := w.Do(func(ctx *actors.Context) error { return ctx.Broadcast("token", token) })
//			if err != nil {
//				return err
//			}
//		}
//		return nil
//	})
//
// The room stays awake until do returns. An error of do is logged. If the room's value is discarded, as
// when the room moves or its node dies, the work is cancelled, and the next value is told: see WorkResumer.
// In Start, Go also takes the place of unfinished work with that name.
//
// Errors are ErrWorkName, ErrWorkSize and ErrTurnOver.
func (c *Context) Go(name string, do func(*Work) error) error {
	return c.turn.Begin(name, func(w *room.Work) error { return do(&Work{w.Context(), w}) })
}

// Stop cancels work when this call is committed, and reports whether there was any with this name. The work
// takes no more steps and is not resumed, and its name is free at once. The error is ErrTurnOver.
func (c *Context) Stop(name string) (bool, error) { return c.turn.Stop(name) }

// Working returns the names of the room's unfinished work, sorted.
func (c *Context) Working() []string { return c.turn.Working() }

// Do calls f as one more call of the room. It never overlaps with other calls, and what it does is
// committed together. Do returns after the commit. Several goroutines of the work may call Do.
//
// If f returns an error, nothing that it did counts, and Do returns the error. If f had stored or sent
// something by then, the room's value is discarded, and this work is over and is not resumed. Once the work
// is cancelled, the error is ErrUnavailable, or ErrUnknownOutcome if f may have been committed.
func (w *Work) Do(f func(ctx *Context) error) error {
	return w.work.Do(func(t *room.Turn) error { return f(contextOf(t)) })
}

// WorkResumer is a behaviour that continues the work of an earlier value. ResumeWork is called after Start,
// once for the name of each unfinished work that Start has not begun. It reads from Storage how far the work
// had got, and calls Context.Go with the same name. If it does not, the work is forgotten.
//
// If ResumeWork fails, or a step panics or takes too long, the work is resumed after growing pauses, up to
// MaxAlarmRetries times. Then it is forgotten, and an error is logged.
type WorkResumer interface {
	ResumeWork(ctx *Context, name string) error
}
