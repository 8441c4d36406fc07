package room

import (
	"errors"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// A lasting call is stored until the room's code has taken its answer. After a move it is sent again, under
// the same idempotency key. The answer goes to a method, so it reaches whichever value the room has then.

// answerFailuresPrefix and the key of a lasting call is where the failures of that method are stored.
const answerFailuresPrefix = ownPrefix + "f"

// ErrNoCallAnswered means that the room's code could not take the answer to a lasting call.
var ErrNoCallAnswered = errors.New("behaviour has no method CallAnswered(*actors.Context, actors.CallAnswer) error")

// deliverAnswer passes the answer to a lasting call to the room's code, when the next try is due.
func (r *room) deliverAnswer(c *call, reply *rpc.Reply, callErr error) {
	if r.head.Turn > 0 && r.tombstone != 0 && r.isDeleted() {
		r.outbox.Answered(c.stored)
		return
	}
	if r.dormant {
		r.start()
	}
	key, limits := answerFailuresPrefix+c.request.Key, &r.cfg.Limits
	log := r.run.log.With("call", c.request.Lasting)
	stored, _ := r.run.currentStorage().Get(key)
	f, taken := readFailures(stored), true
	if wait := f.wait(); wait > 0 && !f.exhausted(limits) {
		time.AfterFunc(wait, func() { r.do(func() { r.deliverAnswer(c, reply, callErr) }) })
		return
	}
	failedAgain := func(err error) persistence.Item {
		next := f.again(limits)
		next.log(log, limits, "CallAnswered", err)
		return next.item(key)
	}
	r.begin(&task{
		name: "answer",
		onCrash: func() *persistence.Change {
			return &persistence.Change{Puts: []persistence.Item{failedAgain(rpc.ErrFailed)}}
		},
		call: func(t *Turn) error {
			t.hops, t.durable = int(c.request.Hops)-1, true
			if f.exhausted(limits) || t.value.Answered == nil {
				log.Error("the room's code has not taken the answer to a lasting call, which is dropped; mend its CallAnswered", "tries", f.count)
			} else if err := t.call(func() error { return t.value.Answered(t, c.request, reply, callErr) }); err != nil {
				t.discard()
				t.put(key, failedAgain(err).Value)
				taken = false
				return nil
			}
			t.remove(key)
			return nil
		},
		after: func(r *room, e taskResult) {
			if e.err != nil {
				return
			}
			if taken {
				r.outbox.Answered(c.stored)
			}
			if r.endTurn(e, nil); !taken && r.state == open {
				r.deliverAnswer(c, reply, callErr)
			}
		},
	})
}
