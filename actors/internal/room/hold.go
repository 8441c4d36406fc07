package room

import (
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// heldAnswer is an answer that was held back, and that a turn has now given.
type heldAnswer struct {
	to    *recorder
	reply *rpc.Reply
}

// recorderOf returns the recorder in a writer that middleware may have wrapped.
func recorderOf(w http.ResponseWriter) (*recorder, bool) {
	for {
		switch outer := w.(type) {
		case *recorder:
			return outer, true
		case interface{ Unwrap() http.ResponseWriter }:
			w = outer.Unwrap()
		default:
			return nil, false
		}
	}
}

// Hold keeps back the answer to the current Fetch. A later turn gives it with Answer.
func (t *Turn) Hold(w http.ResponseWriter) error {
	if err := t.enter(); err != nil {
		return err
	}
	defer t.mu.Unlock()
	rec, ok := recorderOf(w)
	switch {
	case !ok || rec.turn != t:
		return ErrNotHeld
	case t.run.holding.Load() >= int64(t.run.cfg.Limits.Held):
		return rpc.ErrOverloaded
	}
	rec.held = true
	return nil
}

// Answer gives an answer that was held back, as it was written to w.
func (t *Turn) Answer(w http.ResponseWriter) error {
	if err := t.enter(); err != nil {
		return err
	}
	defer t.mu.Unlock()
	rec, ok := recorderOf(w)
	given := func(a heldAnswer) bool { return a.to == rec }
	if !ok || !rec.held || rec.answered || rec.turn == t || rec.turn.value != t.value || slices.ContainsFunc(t.out.answers, given) {
		return ErrNotHeld
	}
	reply, err := rec.reply()
	if err != nil {
		return err
	}
	t.out.answers = append(t.out.answers, heldAnswer{rec, reply})
	return nil
}

// Rewrite removes the status and the body that were written to an answer that is held back.
func (t *Turn) Rewrite(w http.ResponseWriter) error {
	rec, ok := recorderOf(w)
	if !ok {
		return ErrNotHeld
	}
	rec.mu.Lock()
	defer rec.mu.Unlock()
	rec.status, rec.full = 0, false
	rec.body.Reset()
	return nil
}

// hold notes that a later turn answers the request of a call.
func (r *room) hold(q *request, e taskResult) {
	if r.held == nil {
		r.held = make(map[*request]struct{})
	}
	if q.since.IsZero() {
		q.since = time.Now()
	}
	if t := e.turn; t.change() == nil && len(t.out.messages)+len(t.out.answers) == 0 && !t.out.seen() && q.by != byKey {
		q.again = e.task
	} else {
		q.again = nil
	}
	if r.held[q] = struct{}{}; !r.heldTimer.runs() {
		r.heldTimer.after(r.kind.Limit-time.Since(q.since), r.expireHeld)
	}
	if q.entry != nil {
		r.inProgress[q.entry.Hash] = q // if it is repeated, both get the same answer
	}
}

// heldInOrder returns the requests that are held back, the oldest first.
func (r *room) heldInOrder() []*request {
	return slices.SortedFunc(maps.Keys(r.held), func(a, b *request) int { return a.since.Compare(b.since) })
}

func (r *room) unhold(q *request) bool {
	if _, held := r.held[q]; !held {
		return false
	}
	delete(r.held, q)
	r.run.holding.Add(-1)
	if q.entry != nil {
		delete(r.inProgress, q.entry.Hash)
	}
	return true
}

// answerHeld answers requests that were held back, after the turn that gave the answers.
func (r *room) answerHeld(answers []heldAnswer) {
	for _, a := range answers {
		q := a.to.request
		if !r.unhold(q) {
			continue
		}
		q.waits, q.reply = false, a.reply
		if q.entry == nil || q.entry.Turn == 0 {
			r.wait(pendingTurn{request: q})
			continue
		}
		// The request was remembered without its answer. Now it is remembered with it.
		before, entry := q.entry, *q.entry
		entry.Answer = q.stored(r.cfg)
		q.entry = &entry
		if err := r.append(persistence.Turn{Key: &entry}, pendingTurn{request: q, renews: before}); err != nil {
			q.fail(err)
		}
	}
}

// expireHeld gives up the requests that were held back for too long.
func (r *room) expireHeld() {
	next := r.kind.Limit
	for q := range r.held {
		if left := r.kind.Limit - time.Since(q.since); left > 0 {
			next = min(next, left)
		} else {
			r.giveUpHeld(q)
		}
	}
	if len(r.held) > 0 {
		r.heldTimer.after(next, r.expireHeld)
	}
}

// giveUpHeld gives up a request that was held back. Its outcome is unknown to the caller.
func (r *room) giveUpHeld(q *request) {
	if r.unhold(q) {
		q.fail(rpc.ErrUnknownOutcome)
	}
}
