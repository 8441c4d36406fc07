package room

import (
	"errors"

	"github.com/parlor-sse/parlor/actors/internal/delivery"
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

// endTurn numbers the messages of a call, submits all that the call did as a turn, and keeps its
// effects until the commit.
func (r *room) endTurn(e taskResult, q *request) {
	t := e.turn
	if t.out.deletes {
		r.leaveTombstone(t)
	}
	turn := persistence.Turn{Records: r.number(t.out.messages), Change: t.change()}
	if erase := t.out.erase; !erase.IsZero() {
		turn.Erase = &erase
	}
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
	if t.out.deletes { // the fields, work and calls of the room's code end, too
		r.deleted = true
		r.fail()
	}
}

// commitChange commits a change that does not come from a call.
func (r *room) commitChange(c *persistence.Change) {
	st := r.stored
	before := r.run.currentStorage()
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
		if turn.Erase != nil && turn.Erase.Keys {
			r.keys = newKeys(nil)
		}
		if p.renews == nil {
			if err := r.keys.assignSlot(k, p.request.by); err != nil {
				return err
			}
		}
	}
	leaves := r.stored
	if p.stored != nil {
		leaves = *p.stored
	}
	out := delivery.Turn{
		Number: number, Epoch: r.epoch, Now: r.now(), Change: turn.Change, Alarm: leaves.alarm, Messages: turn.Records,
		Erases: turn.Erase != nil, Last: p.last,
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
	if err := r.writer.append(turn, head); err != nil {
		if errors.Is(err, persistence.ErrBusy) {
			return rpc.ErrOverloaded
		}
		return rpc.ErrUnavailable
	}
	r.stored, r.head, r.changed = leaves, head, out.Now
	if len(turn.Records) > 0 && (r.lastUse != 0 || !head.Uneven) {
		r.lastUse = out.Now
	}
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
	if (p.request != nil || len(p.out.calls)+len(p.out.work) > 0) && !r.writer.confirm() {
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
