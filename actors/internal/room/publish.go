package room

import (
	"time"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/memory"
)

// publish accepts a message as it is, or passes it to the room's code.
func (r *room) publish(m message, p *rpc.Publish) {
	now := r.now()
	to := hub.Target{Client: p.Client, User: p.User}
	q := &request{waiters: []waiter{{answer: m.from}}, publish: &published{to: to}, bytes: len(p.Body)}
	if to.Everybody() {
		q.entry, q.by = r.publishEntry(p, now)
	}
	again := func(before *persistence.KeyEntry) *rpc.Answer { return r.publishedBefore(before, q.by, p) }
	if r.repeated(q, again) {
		return
	}
	if err := r.admit(q); err != nil && (to.Everybody() || r.run.has.Publish != nil) {
		q.fail(err)
		return
	}
	q.publish.data = stamp(p.Body, p.Stamped, now)
	if r.run.has.Publish != nil {
		r.submit(publishTask(q, m, p))
		return
	}
	e := event{to: to, name: p.Event, data: q.publish.data}
	if !to.Everybody() { // it has no place in the order and is not kept
		r.sendEvent(&e)
		r.answer(q, nil)
		return
	}
	turn := persistence.Turn{Records: r.number([]event{e}), Key: q.entry}
	if err := r.append(turn, pendingTurn{records: turn.Records, request: q}); err != nil {
		q.fail(err)
	}
}

// publishTask calls the room's code for a message. What the code itself broadcasts comes after that
// message.
func publishTask(q *request, m message, p *rpc.Publish) *task {
	return &task{
		name: "publish", original: m, request: q,
		call: func(t *Turn) error {
			msg := Message{Publish: p, Event: p.Event, Data: q.publish.data}
			if err := t.call(func() error { return t.value.Publish(t, &msg) }); err != nil {
				return err
			}
			return t.takeMessage(&msg, q)
		},
		after: (*room).requestDone,
	}
}

// takeMessage does what the room's code has decided about a message.
func (t *Turn) takeMessage(m *Message, q *request) (err error) {
	limits := &t.run.cfg.Limits
	if m.Answer != nil {
		if q.publish.answer, err = Marshal(m.Answer, limits.Remembered); err != nil {
			return rpc.ErrAnswerSize
		}
	}
	if q.entry != nil {
		q.entry.Answer = q.publish.answer
	}
	if q.publish.dropped = m.Drop; m.Drop {
		return nil
	}
	e, err := newEvent(q.publish.to, m.Event, m.Data, limits.Message+timestampBytes)
	if err != nil {
		return err
	}
	q.publish.data = e.data
	list := &t.out.messages
	if !e.to.Everybody() {
		list = &t.out.sends
	}
	*list = append([]event{e}, *list...)
	return nil
}

// publishedBefore returns the answer to a message that was published before.
func (r *room) publishedBefore(before *persistence.KeyEntry, by dedupKind, p *rpc.Publish) *rpc.Answer {
	data := stamp(p.Body, p.Stamped, before.Time)
	// The room's code may have changed it.
	if rec := r.history.find(before.At); rec != nil && !hub.Erased(rec) {
		data = rec.Data
	}
	return &rpc.Answer{Kind: &rpc.Answer_Receipt{Receipt: &rpc.Receipt{
		Id: rpc.PositionOf(before.At), Data: data, Answer: before.Answer, Dropped: before.At.Seq == 0,
		Subscribers: int64(r.count()), Durability: r.cfg.Durability, Copies: int64(r.replicas), Of: int64(r.replicaSetSize),
		Duplicate: by != byRetry,
	}}}
}

// timestampBytes is the length of what stamp adds to an object.
const timestampBytes = len(`,"timestamp":"2006-01-02T15:04:05.000Z"`)

// stamp returns the object with a timestamp appended, unless it has its own.
func stamp(body []byte, stamped bool, ms int64) []byte {
	if stamped {
		return body
	}
	out := make([]byte, 0, len(body)+timestampBytes)
	out = append(out, body[:len(body)-1]...)
	if len(out) > 1 {
		out = append(out, ',')
	}
	out = append(out, `"timestamp":"`...)
	var text [32]byte // formatting needs more space than its result, and out must not grow for that
	out = append(out, hub.AppendTime(text[:0], ms)...)
	return append(out, `"}`...)
}

// request is a request in progress, from its arrival to its answer.
type request struct {
	waiters []waiter
	entry   *persistence.KeyEntry // remembers the request; nil if it has no name
	by      dedupKind
	bytes   int // that a client wants to add to the room

	publish *published // set if the request publishes a message
	reply   *rpc.Reply // answer to a call, when there is one
	waits   bool       // a later turn gives the reply
	again   *task      // repeats the call of a held request that has done nothing but wait; else nil
	since   time.Time  // when it was first held back
	refusal error      // of the room's code; nil if it has accepted the request
}

// published is the result of publishing a message.
type published struct {
	data    []byte     // as delivered
	answer  []byte     // from the room's code
	to      hub.Target // streams that get it
	dropped bool       // nobody gets it
}

// waiter is somebody who waits for the answer. There are several if the request was repeated before
// its commit.
type waiter struct {
	answer    answerer
	duplicate bool
}

// fail answers a request with an error.
func (q *request) fail(err error) {
	if q == nil {
		return
	}
	for _, w := range q.waiters {
		w.answer.answer(rpc.Failed(err))
	}
}

// repeated answers a request that was made before, and reports whether it was. If the first request
// is still in progress, both get the same answer. If it is done, again returns the answer.
func (r *room) repeated(q *request, again func(*persistence.KeyEntry) *rpc.Answer) bool {
	if q.entry == nil {
		return false
	}
	if other := r.inProgress[q.entry.Hash]; other != nil {
		other.join(q)
		return true
	}
	before := r.keys.find(q.entry.Hash)
	switch {
	case before == nil, q.by == bySource && !wasRead(before, q.entry):
		return false
	case q.by != bySource && before.Body != q.entry.Body:
		q.fail(rpc.ErrKeyConflict)
	case before.Turn > r.turn: // it is done, and waits for its commit
		for i := range r.pending {
			if other := r.pending[i].request; r.pending[i].number == before.Turn && other != nil {
				other.join(q)
				break
			}
		}
	default:
		q.waiters[0].answer.answer(again(before))
	}
	return true
}

// join lets a repeated request wait for the answer to q, which is the first request or, for a
// source, possibly a later one.
func (q *request) join(again *request) {
	switch {
	case again.by == bySource && !wasRead(q.entry, again.entry):
		again.fail(rpc.ErrOverloaded) // the message before it is not done yet
	case again.by != bySource && q.entry.Body != again.entry.Body:
		again.fail(rpc.ErrKeyConflict)
	default:
		w := again.waiters[0]
		w.duplicate = again.by != byRetry
		q.waiters = append(q.waiters, w)
	}
}

// admit returns an error if the room can't accept another request now.
func (r *room) admit(q *request) error {
	switch {
	case !r.writer.reachable(): // an immediate refusal is better than an unknown outcome
		return rpc.ErrUnavailable
	case r.writer.full(), len(r.tasks) >= r.cfg.Mailbox, q.bytes > 0 && !r.cfg.Guard.Below(memory.LevelFor(q.bytes)):
		return rpc.ErrOverloaded
	case q.entry != nil && q.by == byKey && r.keys.exhausted(len(r.inProgress), q.entry.Time):
		return rpc.ErrKeysExhausted
	}
	return nil
}

// submit passes a request to the room's code.
func (r *room) submit(t *task) {
	if q := t.request; q.entry != nil {
		r.inProgress[q.entry.Hash] = q
	}
	r.begin(t)
}
