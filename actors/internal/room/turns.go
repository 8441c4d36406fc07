package room

import (
	"errors"
	"slices"

	"github.com/parlor-sse/parlor/actors/internal/delivery"
	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// pendingTurn is a turn that has ended, but whose effects must not leave the room yet. They leave
// when the turn is committed. A turn that changed nothing may still depend on what earlier turns
// have stored. So its effects leave when all earlier turns are committed, and when it is confirmed
// that this node still owns the room.
type pendingTurn struct {
	number  uint64 // 0 for a turn that changed nothing
	check   uint64 // the confirmation that it waits for; 0 for none
	records []persistence.Record
	at      persistence.Position // newest message at the end of the turn
	out     effects
	request *request              // to answer; nil for none
	later   bool                  // a later turn gives the answer
	stored  *stored               // what the room stores after the turn; nil if unchanged
	renews  *persistence.KeyEntry // entry that the turn's key replaces; nil for none
	last    bool                  // the turn only cleans up before the room sleeps
}

// stored describes what a room's code stores.
type stored struct {
	items, bytes int
	alarm        persistence.Alarm
}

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
	if t.again.what == nil { // the next owner can't use it
		t.request.fail(rpc.ErrUnavailable)
		return
	}
	for _, w := range t.request.waiters {
		r.awake.pending.Add(1)
		r.stash = append(r.stash, message{t.again.what, w.answer})
	}
}

// taskEnded handles the end of a call, unless the room has given the call up.
func (r *room) taskEnded(e ended) {
	if _, open := r.tasks[e.task]; !open {
		return
	}
	delete(r.tasks, e.task)
	if q := e.task.request; q != nil && q.entry != nil {
		delete(r.asking, q.entry.Hash)
	}
	if r.state != open && r.state != starting {
		return
	}
	e.task.after(r, e)
	if !e.dead || r.state == refusing {
		return
	}
	r.cfg.Metrics.Failures.Inc()
	r.fail()
	if change := e.task.instead; change != nil {
		r.commitChange(change)
	}
}

// logFailure logs the failure of a call, unless the error is a refusal by the room's code.
func (r *room) logFailure(e ended) {
	if e.err != nil && !e.dead && !errors.As(e.err, new(*rpc.Refusal)) {
		r.run.log.Warn("call on room failed", "call", e.task.name, "err", e.err)
	}
}

// requestDone handles the result of a request to the room's code.
func (r *room) requestDone(e ended) {
	q := e.task.request
	if e.err != nil {
		r.logFailure(e)
		// A refusal tells the caller what the room has stored, as an answer does. So it waits in the
		// same way, and is not sent if another node owns the room by now.
		if err := toCaller(e.err); q != nil && errors.As(err, new(*rpc.Refusal)) {
			q.refusal = err
			r.wait(pendingTurn{request: q})
		} else {
			q.fail(err)
		}
		return
	}
	if q.waits {
		r.hold(q)
	}
	r.conclude(e, q)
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

// commitChange commits a change that does not come from a call.
func (r *room) commitChange(c *persistence.Change) {
	st := r.stored
	before := r.run.settled()
	for _, it := range c.Puts {
		if old, ok := before.Get(it.Key); ok {
			st.bytes -= len(it.Key) + len(old)
		} else {
			st.items++
		}
		st.bytes += len(it.Key) + len(it.Value)
	}
	for _, key := range c.Deletes {
		if old, ok := before.Get(key); ok {
			st.items--
			st.bytes -= len(key) + len(old)
		}
	}
	if c.Alarm != nil {
		st.alarm = *c.Alarm
	}
	_ = r.append(persistence.Turn{Change: c}, pendingTurn{stored: &st})
}

// conclude numbers the messages of a call, submits all that the call did as a turn, and keeps its
// effects until the commit.
func (r *room) conclude(e ended, q *request) {
	t := e.turn
	turn := persistence.Turn{Records: r.number(t.out.messages), Change: t.change()}
	p := pendingTurn{records: turn.Records, out: t.out, request: q, later: q != nil && q.waits}
	if turn.Change != nil {
		p.stored = &stored{items: t.storage.Len(), bytes: t.storage.Bytes(), alarm: t.alarm}
	}
	changed := len(turn.Records) > 0 || turn.Change != nil
	// The request must not be done twice, so its entry is stored.
	if q != nil && q.entry != nil && (changed || q.by != byRetry || t.out.seen()) {
		turn.Key = q.entry
	}
	storesCalls := len(t.out.calls) > 0 && t.out.calls[0].stored != nil
	if !changed && turn.Key == nil && !storesCalls {
		r.wait(p)
	} else if err := r.append(turn, p); err != nil {
		// Later calls have seen what this one stored, so they are not valid either.
		q.fail(err)
		r.fail()
		return
	}
	r.answerHeld(t.out.answers)
}

// number makes records of events, at the next free positions.
func (r *room) number(events []event) []persistence.Record {
	if len(events) == 0 {
		return nil
	}
	now := r.now()
	records := make([]persistence.Record, len(events))
	for i, e := range events {
		records[i] = persistence.Record{
			Position: persistence.Position{Epoch: r.epoch, Seq: r.head.Last.Seq + uint64(i) + 1},
			Time:     now, Event: e.name, Data: e.data,
		}
	}
	return records
}

// append submits a turn. After its commit, the effects of p leave the room.
func (r *room) append(turn persistence.Turn, p pendingTurn) error {
	number := r.head.Turn + 1
	if k := turn.Key; k != nil {
		switch k.Turn = number; {
		case p.request.publish == nil: // the answer has it in headerLast
			if k.At = r.newest(); len(turn.Records) > 0 {
				k.At = turn.Records[len(turn.Records)-1].Position
			}
		case !p.request.publish.dropped:
			k.At = turn.Records[0].Position
		}
		if p.renews == nil {
			if err := r.keys.place(k, p.request.by); err != nil {
				return err
			}
		}
	}
	leaves := r.stored
	if p.stored != nil {
		leaves = *p.stored
	}
	out := delivery.Turn{
		Number: number, Epoch: r.epoch, Now: r.now(), Change: turn.Change, Alarm: leaves.alarm, Messages: turn.Records, Last: p.last,
	}
	for _, e := range p.out.events {
		out.Events = append(out.Events, delivery.Event{Name: e.name, Data: e.data})
	}
	for _, c := range p.out.calls {
		if c.stored != nil {
			out.Calls = append(out.Calls, c.stored)
		}
	}
	plan := r.outbox.Plan(&out)
	turn.Change = plan.Change
	head := r.head.After(&turn, nil)
	if turn.Change != nil {
		head.Items, head.Bytes = uint64(leaves.items+plan.Items), uint64(leaves.bytes+plan.Bytes)
	}
	if err := r.order.append(turn, head); err != nil {
		if errors.Is(err, persistence.ErrBusy) {
			return rpc.ErrOverloaded
		}
		return rpc.ErrUnavailable
	}
	r.stored, r.head = leaves, head
	wake := r.outbox.Wake()
	r.outbox.Accept(&plan)
	if r.outbox.Wake() != wake {
		r.setDueTimer()
	}
	switch {
	case p.renews != nil:
		r.keys.replace(p.renews, turn.Key)
	case turn.Key != nil:
		r.keys.add(turn.Key)
	}
	p.number, p.at = number, r.newest()
	r.pending = append(r.pending, p)
	return nil
}

// wait keeps the effects of a turn that changed nothing until they may leave the room.
func (r *room) wait(p pendingTurn) {
	if p.request == nil && !p.out.seen() {
		return
	}
	if (p.request != nil || len(p.out.calls) > 0) && !r.order.confirm() {
		r.checks++
		p.check = r.checks
	}
	p.at = r.newest()
	r.pending = append(r.pending, p)
	r.release()
}

// newest returns the position of the newest message, committed or not, or the one before the first.
func (r *room) newest() persistence.Position {
	if r.head.Last.Seq == 0 {
		return r.last
	}
	return r.head.Last
}

// committed handles the commit of the oldest n turns that were not reported yet. Copies is how many
// disks hold them, and of how many should. If there is an error, it is unknown whether they are
// committed.
func (r *room) committed(n, copies, of int, err error) {
	if n > int(r.head.Turn-r.turn) { // reported by an order that has ended
		return
	}
	if err != nil {
		for _, p := range r.pending {
			p.fail(rpc.ErrUnknownOutcome)
		}
		r.pending = nil
		r.fail()
		return
	}
	r.turn += uint64(n)
	r.copies, r.of = copies, of
	r.release()
}

// confirmed handles the oldest n confirmations that were not reported yet. This node still owned
// the room when they were requested.
func (r *room) confirmed(n int) {
	r.checked = min(r.checks, r.checked+uint64(n))
	r.release()
}

// fail answers the turn's request with an error. If the request was held back, giveUpHeld
// does that instead.
func (p *pendingTurn) fail(err error) {
	if !p.later {
		p.request.fail(err)
	}
}

// release sends out the effects of the turns that no longer wait, in the order of the turns. The
// messages come first, then the calls to other rooms, then the answer. The sinks are last.
func (r *room) release() {
	n := 0
	for n < len(r.pending) && r.pending[n].number <= r.turn && r.pending[n].check <= r.checked {
		n++
	}
	if n == 0 {
		return
	}
	done := r.pending[:n]
	if r.pending = r.pending[n:]; len(r.pending) == 0 {
		r.pending = nil
	}
	for i := 0; i < n; {
		i += r.sendOut(done[i:])
	}
	for i := range done {
		p := &done[i]
		r.calls.send(p.out.calls)
		r.beginWork(p.out.work)
		if p.request != nil && !p.later {
			r.answer(p.request, p)
		}
	}
	clear(done)
	if r.state == open {
		r.outbox.Deliver(r.last.Seq, r.turn)
	}
}

// sendOut sends the events of the first few turns to the hubs, with all their messages at once. It
// returns how many turns these were.
func (r *room) sendOut(done []pendingTurn) int {
	var records []persistence.Record
	n := 0
	for other := false; n < len(done) && !other; n++ {
		p := &done[n]
		if records == nil {
			records = slices.Clip(p.records)
		} else {
			records = append(records, p.records...)
		}
		if p.stored != nil {
			r.storedChanged(p.stored)
		}
		other = len(p.out.sends)+len(p.out.closes) > 0 || p.out.erases()
	}
	if len(records) > 0 {
		r.last = records[len(records)-1].Position
		r.history.add(records, max(r.cfg.Window, r.kind.Keep.Messages), r.kind.Keep.Messages)
		r.cfg.SendToHubs(r.hubs, r.key, hub.Messages(records))
		r.cfg.Metrics.Published.Add(float64(len(records)))
	}
	out := &done[n-1].out
	if out.erases() {
		r.history.erase(&out.erase)
		r.cfg.SendToHubs(r.hubs, r.key, out.erase)
	}
	r.show()
	for i := range out.sends {
		r.sendEvent(&out.sends[i])
	}
	for _, m := range out.closes {
		r.closeStreams(m)
	}
	return n
}

// sendEvent sends the hubs an event that has no place in the order.
func (r *room) sendEvent(e *event) {
	hubs := r.hubs
	if !e.to.Everybody() {
		hubs = make(map[string]uint64)
		for node, link := range r.hubs {
			if r.countOf(node, e.to) > 0 {
				hubs[node] = link
			}
		}
	}
	r.cfg.SendToHubs(hubs, r.key, hub.Aside{Event: e.name, Data: e.data, To: e.to})
}
