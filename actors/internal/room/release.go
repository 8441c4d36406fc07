package room

import (
	"slices"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// committed handles the commit of the oldest n turns that were not reported yet. Replicas is how many
// disks hold them. If there is an error, it is unknown whether they are committed.
func (r *room) committed(n, replicas, replicaSetSize int, err error) {
	if n > int(r.head.Turn-r.turn) { // reported by a writer that has ended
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
	r.replicas, r.replicaSetSize = replicas, replicaSetSize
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
		i += r.sendToHubs(done[i:])
	}
	for i := range done {
		p := &done[i]
		if p.out.deletes {
			r.sendLastCalls(p.out.calls)
		} else {
			r.calls.send(p.out.calls)
		}
		r.changeWork(&p.out)
		if p.request != nil && !p.later {
			r.answer(p.request, p)
		}
	}
	clear(done)
	if r.state == open {
		r.outbox.Deliver(r.last.Seq, r.turn)
	}
}

// sendToHubs sends the events of the first few turns to the hubs, with all their messages at once. It
// returns how many turns these were.
func (r *room) sendToHubs(done []pendingTurn) int {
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
		other = len(p.out.sends)+len(p.out.closes) > 0 || !p.out.erase.IsZero()
	}
	if len(records) > 0 {
		r.last = records[len(records)-1].Position
		r.history.add(records, max(r.cfg.Window, r.kind.Keep.Messages), r.kind.Keep.Messages)
		r.cfg.SendToHubs(r.hubs, r.key, hub.Messages(records))
		r.cfg.Metrics.Published.Add(float64(len(records)))
	}
	out := &done[n-1].out
	if !out.erase.IsZero() {
		r.history.erase(&out.erase)
		r.cfg.SendToHubs(r.hubs, r.key, out.erase)
	}
	r.updateStatus()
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
	r.cfg.SendToHubs(hubs, r.key, hub.Transient{Event: e.name, Data: e.data, To: e.to})
}

// answer answers a request after its commit. P is the turn that did it.
func (r *room) answer(q *request, p *pendingTurn) {
	if q.refusal != nil {
		q.fail(q.refusal)
		return
	}
	for _, w := range q.waiters {
		a := new(rpc.Answer)
		switch {
		case q.publish != nil:
			a.Kind = &rpc.Answer_Receipt{Receipt: r.receipt(q.publish, p, w.duplicate)}
		case q.reply != nil:
			a.Kind = &rpc.Answer_Reply{Reply: replyAt(q.reply, p.at, w.duplicate)}
		}
		w.answer.answer(a)
	}
}

// receipt returns the receipt for a message.
func (r *room) receipt(q *published, p *pendingTurn, duplicate bool) *rpc.Receipt {
	receipt := &rpc.Receipt{
		Data: q.data, Answer: q.answer, Dropped: q.dropped, Subscribers: int64(r.count()),
		Durability: r.cfg.Durability, Copies: int64(r.replicas), Of: int64(r.replicaSetSize), Duplicate: duplicate,
	}
	switch {
	case q.dropped:
		receipt.Subscribers = 0
	case !q.to.Everybody():
		receipt.Durability, receipt.Copies, receipt.Of, receipt.Subscribers = "memory", 1, 1, 0
		for node := range r.hubs {
			receipt.Subscribers += int64(r.countOf(node, q.to))
		}
	default:
		receipt.Id = rpc.PositionOf(p.records[0].Position)
	}
	return receipt
}

// headerLast is a header in the answer to a call: the id of the newest message that the room had
// then. A stream that begins after it (?lastEventId=) continues what the answer says, without
// missing or repeated messages.
const headerLast = "Parlor-Last-Event-Id"

func replyAt(r *rpc.Reply, at persistence.Position, duplicate bool) *rpc.Reply {
	header := slices.Clip(r.Header)
	if at != (persistence.Position{}) { // zero if an earlier release has stored the reply
		header = append(header, &rpc.Field{Name: headerLast, Value: at.String()})
	}
	return &rpc.Reply{Status: r.Status, Header: header, Body: r.Body, Duplicate: duplicate}
}
