package room

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/delivery"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// call is a call to another room.
type call struct {
	request *rpc.Call
	then    func(*Turn, *rpc.Reply, error) // gets the answer, in a turn of its own; may be nil
	value   *value                         // that then belongs to
	stored  *delivery.Call                 // of a call that is made even if the owner dies
}

// calls are the calls of a room to other rooms. Calls to the same room are made one after the
// other.
type calls struct {
	room    *room
	waiting map[persistence.RoomKey][]*call // in progress, or waiting for the previous one
}

// Call sends a request to the code of another room when the turn is committed. Then gets the
// answer, or an error. If the call is lasting, the code's method for answers gets that instead.
func (t *Turn) Call(to persistence.RoomKey, c *rpc.Call, then func(*Turn, *rpc.Reply, error)) error {
	if t.run.cfg.Kinds[to.Kind] == nil {
		return fmt.Errorf("%w: %q", rpc.ErrNoKind, to.Kind)
	}
	if c.Lasting != "" && t.run.has.Answered == nil {
		return ErrNoCallAnswered
	}
	if err := t.enter(); err != nil {
		return err
	}
	defer t.mu.Unlock()
	if c.Lasting != "" && c.Key == "" {
		c.Key = rand.Text()
	}
	c.Room, c.Caller, c.Hops = rpc.KeyOf(to), t.run.id, uint64(t.hops+1)
	out, size := &call{request: c, then: then, value: t.value}, 0
	if t.durable || c.Lasting != "" {
		if c.Key == "" {
			c.Retry = make([]byte, 16)
			_, _ = rand.Read(c.Retry) // never fails
		}
		out.stored = &delivery.Call{Data: rpc.StoreCall(c)}
		size = len(out.stored.Data)
	}
	limits := &t.run.cfg.Limits
	switch {
	case t.hops >= limits.CallChain:
		return ErrCallChain
	case len(t.out.calls)+int(t.run.calling.Load()) >= limits.Calls:
		return rpc.ErrOverloaded
	case t.size+size > maxChange:
		return ErrTurnSize
	}
	t.size += size
	t.out.calls = append(t.out.calls, out)
	return nil
}

// send makes calls. Those to the same room are made one after the other.
func (cs *calls) send(list []*call) {
	for _, c := range list {
		to := c.request.Room.Key()
		waiting := cs.waiting[to]
		if cs.waiting == nil {
			cs.waiting = make(map[persistence.RoomKey][]*call)
		}
		cs.waiting[to] = append(waiting, c)
		if len(waiting) == 0 {
			cs.start(to, c)
		}
	}
}

// sendStored repeats the calls that earlier owners of the room have stored.
func (cs *calls) sendStored() {
	var list []*call
	for _, stored := range cs.room.outbox.Unanswered() {
		c := &call{request: new(rpc.Call), stored: stored}
		if request, err := rpc.StoredCall(stored.Data); err == nil {
			c.request = request
		}
		stored.Data = nil
		list = append(list, c)
	}
	cs.room.run.calling.Add(int64(len(list)))
	cs.send(list)
}

// How long a room waits before it makes a call again.
const (
	firstCallPause = 100 * time.Millisecond // doubled with each further one
	lastCallPause  = 10 * time.Second
	maxCallAge     = 5 * 24 * time.Hour // after that, the next failure is the answer
)

// start makes a call and passes the answer to the room. A stored call is repeated until it is answered.
func (cs *calls) start(to persistence.RoomKey, c *call) {
	r := cs.room
	go func() {
		for tries, pause := 1, firstCallPause; ; tries, pause = tries+1, min(2*pause, lastCallPause) {
			answer, err := r.cfg.Ask(r.run.ctx, &rpc.Request{Room: rpc.KeyOf(to), Kind: &rpc.Request_Call{Call: c.request}})
			if c.stored == nil || !unanswered(err) || time.Since(c.stored.Since) > maxCallAge || !sleep(r.run.ctx, pause) {
				r.do(func() { cs.answered(to, c, answer.GetReply(), err) })
				return
			}
			if tries >= 8 && tries&(tries-1) == 0 {
				r.run.log.Warn("a stored call has no answer yet, and is repeated for five days; see why the other room does not work",
					"to", to, "tries", tries, "err", err)
			}
		}
	}()
}

// unanswered reports whether a call that failed has to be made again.
func unanswered(err error) bool {
	for _, again := range []error{rpc.ErrUnavailable, rpc.ErrNotStarted, rpc.ErrOverloaded, rpc.ErrKeysExhausted} {
		if errors.Is(err, again) {
			return true
		}
	}
	return errors.Is(err, rpc.ErrUnknownOutcome) && !errors.Is(err, rpc.ErrAnswerLost)
}

// sleep waits for d. It returns false if ctx ends earlier.
func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}

// answered passes an answer to the room's code, and makes the next call to that room.
func (cs *calls) answered(to persistence.RoomKey, c *call, reply *rpc.Reply, err error) {
	r := cs.room
	r.run.calling.Add(-1)
	rest := cs.waiting[to][1:]
	if cs.waiting[to] = rest; len(rest) == 0 {
		delete(cs.waiting, to)
	} else {
		cs.start(to, rest[0])
	}
	switch {
	case c.request.Lasting != "":
		r.deliverAnswer(c, reply, err)
	case c.then != nil:
		r.begin(answerTask(c, reply, err))
	case c.stored != nil && err != nil:
		r.run.log.Warn("a call that an alarm made has failed", "to", to, "err", err)
		fallthrough
	default:
		r.outbox.Answered(c.stored)
	}
}

// answerTask passes the answer to a call to the value that has made the call, unless that was discarded.
func answerTask(c *call, reply *rpc.Reply, err error) *task {
	return &task{
		name: "answer",
		call: func(t *Turn) error {
			if t.value != c.value {
				return nil
			}
			t.hops, t.durable = int(c.request.Hops)-1, c.stored != nil
			return t.call(func() error {
				c.then(t, reply, err)
				return nil
			})
		},
		after: func(r *room, e taskResult) {
			if e.err == nil {
				r.outbox.Answered(c.stored)
				r.endTurn(e, nil)
			}
		},
	}
}
