package delivery

import (
	"cmp"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/persistence"
)

// Call is a call to another room that has to be made even if the room's owner dies. It is stored
// with the turn that makes it, and deleted when it is answered. The room itself makes the call. The
// outbox only stores it, and makes sure that the room's next owner wakes for it.
type Call struct {
	Data  []byte    // as rpc.StoreCall returns it; only read when the call is stored
	Since time.Time // when it was stored

	first uint64 // seq of its first part
	parts int    // how many are stored
}

// Limits for the calls that one turn stores.
const (
	MaxParts  = 1 << callShift // parts of all its calls together
	PartBytes = 120 << 10      // bytes of a call in one item
)

const (
	eventPart = "part" // a part after which more follow
	eventCall = "call" // the last part, or the only one
)

// parts splits the turn's calls into the parts that are stored.
func (t *Turn) parts() (parts []persistence.Record) {
	for _, c := range t.Calls {
		c.first, c.parts, c.Since = t.Number<<callShift+uint64(len(parts)), 0, time.UnixMilli(t.Now)
		for b := c.Data; len(b) > 0; c.parts++ {
			n, event := min(len(b), PartBytes), eventPart
			if n == len(b) {
				event = eventCall
			}
			at := persistence.Position{Epoch: t.Epoch, Seq: c.first + uint64(c.parts)}
			parts = append(parts, persistence.Record{Position: at, Time: t.Now, Event: event, Data: b[:n]})
			b = b[n:]
		}
		c.Data = nil
	}
	return parts
}

// Answered records that a call was answered. The next turn deletes what is stored of it.
func (o *Outbox) Answered(c *Call) {
	if c == nil || c.parts == 0 {
		return
	}
	bySeq := func(r persistence.Record, seq uint64) int { return cmp.Compare(r.Seq, seq) }
	if i, found := slices.BinarySearchFunc(o.calls.records, c.first, bySeq); found {
		o.calls.remove(i, c.parts)
	}
	c.parts = 0
}

// Unanswered returns the calls that earlier owners have stored.
func (o *Outbox) Unanswered() (calls []*Call) {
	if o.calls == nil {
		return nil
	}
	c := new(Call)
	for _, r := range o.calls.records {
		if c.parts == 0 {
			c.first, c.Since = r.Seq, time.UnixMilli(r.Time)
		}
		c.Data = append(c.Data, r.Data...)
		if c.parts++; r.Event == eventCall {
			calls, c = append(calls, c), new(Call)
		}
	}
	return calls
}
