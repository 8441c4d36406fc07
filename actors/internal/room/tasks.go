package room

import (
	"errors"
	"net/http"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// begin adds a call of the room's code to the queue.
func (r *room) begin(t *task) {
	if r.run.submit(t) {
		r.tasks[t] = struct{}{}
		return
	}
	r.postpone(t) // the last call ended the room, and the room is about to be notified
}

// postpone keeps a request for the room's next owner.
func (r *room) postpone(t *task) {
	if t.request == nil {
		return
	}
	if t.original.what == nil { // the next owner can't use it
		t.request.fail(rpc.ErrUnavailable)
		return
	}
	for _, w := range t.request.waiters {
		r.awake.pending.Add(1)
		r.stash = append(r.stash, message{t.original.what, w.answer})
	}
}

// taskEnded handles the end of a call, unless the room has given the call up.
func (r *room) taskEnded(e taskResult) {
	if _, open := r.tasks[e.task]; !open {
		return
	}
	delete(r.tasks, e.task)
	if q := e.task.request; q != nil && q.entry != nil {
		delete(r.inProgress, q.entry.Hash)
	}
	if r.state != open && r.state != starting {
		return
	}
	e.task.after(r, e)
	if e.discards && r.state == open {
		r.renew()
	}
	if !e.crashed || r.state == refusing {
		return
	}
	r.cfg.Metrics.Failures.Inc()
	r.fail()
	if e.task.onCrash != nil {
		r.commitChange(e.task.onCrash())
	}
}

// callDone handles the result of a call that answers no request.
func (r *room) callDone(e taskResult) {
	r.logFailure(e)
	if e.err == nil {
		r.endTurn(e, nil)
	}
}

// logFailure logs the failure of a call, unless the error is a refusal by the room's code.
func (r *room) logFailure(e taskResult) {
	if e.err != nil && !e.crashed && !errors.As(e.err, new(*rpc.Refusal)) {
		r.run.log.Warn("call on room failed", "call", e.task.name, "err", e.err)
	}
}

// requestDone handles the result of a request to the room's code.
func (r *room) requestDone(e taskResult) {
	q := e.task.request
	if e.err != nil {
		r.logFailure(e)
		// A refusal tells the caller what the room has stored, as an answer does. So it waits in the
		// same way, and is not sent if another node owns the room by now.
		if err := toCaller(e.err); q != nil && errors.As(err, new(*rpc.Refusal)) {
			q.refusal = err
			r.refuseAfterCommit(q)
		} else {
			q.fail(err)
		}
		return
	}
	if q.waits {
		r.hold(q, e)
	}
	r.endTurn(e, q)
}

// refuseAfterCommit answers a request that the room's code has refused. If it is a call with an
// Idempotency-Key, the room remembers the refusal, unless that asks the client to try again.
func (r *room) refuseAfterCommit(q *request) {
	no, _ := errors.AsType[*rpc.Refusal](q.refusal)
	passing := no.Status >= 500 || no.Status == http.StatusRequestTimeout || no.Status == http.StatusTooEarly || no.Status == http.StatusTooManyRequests
	// A room that counts as deleted would forget the key at once, and earlier releases can't read it.
	if q.publish != nil || q.entry == nil || q.by != byKey || passing || r.kind.DeleteWhenEmpty && r.isDeleted() || !r.cfg.Place.Current().Upgraded() {
		r.wait(pendingTurn{request: q})
		return
	}
	q.entry.Answer = rpc.StoreReply(&rpc.Reply{Refusal: no})
	if err := r.append(persistence.Turn{Key: q.entry}, pendingTurn{request: q}); err != nil {
		q.fail(err)
	}
}

// toCaller returns the error that the caller gets for a failed call. Refusals by the room's code
// and a few known errors are passed on. All others become ErrFailed.
func toCaller(err error) error {
	if errors.As(err, new(*rpc.Refusal)) {
		return err
	}
	for _, known := range []error{rpc.ErrAnswerSize, rpc.ErrBadCall, rpc.ErrNoFetch, rpc.ErrOverloaded, rpc.ErrNotStarted} {
		if errors.Is(err, known) {
			return known
		}
	}
	return rpc.ErrFailed
}
