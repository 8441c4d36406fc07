package delivery

import (
	"errors"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/persistence"
)

// queue has what a room still has to deliver to one sink, in order. The sink gets one delivery at a
// time. A room's stored calls to other rooms are a queue, too, but the room makes these calls
// itself.
type queue struct {
	// Static after construction.
	outbox *Outbox
	sink   *sink  // nil for calls, and if the node no longer has the sink
	prefix string // of the keys under which records are stored
	kept   uint64 // how many of the newest records the room's history keeps, so they need no items
	maxAge int64  // how long the delivery of a record is tried, in milliseconds; 0 for no limit

	records   []persistence.Record // not delivered, oldest first
	bytes     int                  // of those
	stored    int                  // records at the beginning that have items of their own
	sent      int                  // records at the beginning that are being delivered
	sentBytes int                  // of those
	committed uint64               // newest seq that may be delivered
	done      uint64               // newest seq that is delivered or dropped
	obsolete  []storedItem         // items to delete

	failures int   // deliveries in a row that failed
	busy     int   // deliveries in a row for which the sink was too busy
	repeat   int   // records of the failed delivery, which is repeated unchanged; 0 for none
	waits    bool  // no delivery before next
	next     int64 // time of the next try, in Unix milliseconds
	timer    *time.Timer

	counted    backlog      // what the sink's counters contain of this queue
	listed     bool         // in the sink's list of queues
	droppable  atomic.Int64 // bytes that could be dropped
	mustShrink bool         // guarded by the sink's mu; was asked to shrink, and has not done so yet
}

// Limits for what a room keeps while a sink does not take it.
const (
	maxQueueBytes    = 8 << 20 // the oldest records are dropped first
	maxDeliveryBytes = 1 << 20 // for more than one record
)

// How a delivery that failed is repeated.
const (
	firstRetry = 200 * time.Millisecond // doubles with each further failure
	lastRetry  = 10 * time.Second

	// Events for webhooks are tried for days. The older the oldest event is, the longer the room
	// waits between two tries. It may sleep meanwhile.
	maxEventAge     = 5 * 24 * time.Hour
	firstEventRetry = 2 * time.Second
	lastEventRetry  = 3 * time.Hour
	maxPause        = 24 * time.Hour // that a sink may ask for
)

// backlog says how much waits in a queue.
type backlog struct{ records, bytes, failing int64 }

// storedItem is an item of the room's storage.
type storedItem struct {
	key   string
	bytes int // of key and value
}

func sizeOf(r *persistence.Record) int { return len(r.Data) + len(r.Event) + 64 }

// add adds the records of a submitted turn. Stored is how many more of the oldest records have
// items of their own now.
func (q *queue) add(more []persistence.Record, stored int) {
	q.records = append(q.records, more...)
	q.stored += stored
	for i := range more {
		q.bytes += sizeOf(&more[i])
	}
}

// leaving returns the records that need items of their own when more are added, because they leave
// the history and are not delivered yet. If messages are erased, any of them may leave.
func (q *queue) leaving(more []persistence.Record, erases bool) []persistence.Record {
	rest := q.records[q.stored:]
	if erases {
		return slices.Concat(rest, more)
	}
	newest := uint64(0)
	if len(more) > 0 {
		newest = more[len(more)-1].Seq
	} else if len(rest) > 0 {
		newest = rest[len(rest)-1].Seq
	}
	old := func(list []persistence.Record) int {
		n := 0
		for n < len(list) && list[n].Seq+q.kept <= newest {
			n++
		}
		return n
	}
	n, m := old(rest), 0
	if n == len(rest) {
		m = old(more)
	}
	return slices.Concat(rest[:n], more[:m])
}

// shrink drops the oldest records that are not being delivered, until the queue has at most that
// many bytes. It returns how many records it has dropped.
func (q *queue) shrink(limit int) int {
	n, bytes := 0, q.bytes
	for bytes > limit && q.sent+n < len(q.records) {
		bytes -= sizeOf(&q.records[q.sent+n])
		n++
	}
	q.remove(q.sent, n)
	return n
}

// remove removes n records, beginning with index from.
func (q *queue) remove(from, n int) {
	for i := from; i < from+n; i++ {
		r := &q.records[i]
		q.bytes -= sizeOf(r)
		if i < q.stored {
			key := itemKey(q.prefix, r.Seq)
			q.obsolete = append(q.obsolete, storedItem{key, len(key) + itemSize(r)})
		}
	}
	q.stored -= max(0, min(n, q.stored-from))
	if from == 0 && n > 0 {
		q.done = q.records[n-1].Seq
	}
	// Few records come before the removed ones, and many may follow.
	copy(q.records[n:], q.records[:from])
	clear(q.records[:n])
	if q.records = q.records[n:]; len(q.records) == 0 {
		q.records = nil
	} else if first := q.records[0].Seq; from == 0 && q.kept > 0 && first > q.done { // those in between were dropped
		q.done = first - 1
	}
}

// take returns the records to deliver now, or nil. They count as being delivered until finish. The
// slice belongs to the sink.
func (q *queue) take() []persistence.Record {
	if q.sent > 0 || q.waits {
		return nil
	}
	limit := MaxDelivery
	if q.repeat > 0 {
		limit = q.repeat
	}
	n, bytes := 0, 0
	for n < len(q.records) && n < limit && q.records[n].Seq <= q.committed {
		size := sizeOf(&q.records[n])
		if n > 0 && bytes+size > maxDeliveryBytes {
			break
		}
		bytes += size
		n++
	}
	if n == 0 {
		return nil
	}
	q.sent, q.sentBytes = n, bytes
	return slices.Clone(q.records[:n])
}

// finish handles the result of a delivery. It returns how many records were delivered, and how many
// were dropped.
func (q *queue) finish(err error, now int64) (delivered, dropped int) {
	n := q.sent
	q.sent, q.sentBytes = 0, 0
	if errors.Is(err, ErrBusy) {
		q.busy++
		return 0, 0
	}
	q.busy, q.repeat = 0, 0
	if err == nil {
		q.failures = 0
		q.remove(0, n)
		return n, 0
	}
	for dropped < n && (errors.Is(err, ErrRefused) || q.maxAge > 0 && q.records[dropped].Time+q.maxAge <= now) {
		dropped++
	}
	q.remove(0, dropped)
	if dropped == n {
		q.failures = 0
		return 0, n
	}
	q.failures++
	if q.maxAge > 0 {
		q.repeat = n - dropped
	}
	return 0, dropped
}

// pause returns how long the queue waits after a delivery that failed, or for which the sink was
// too busy. Pauses are random, because many rooms may have failed at the same moment. After a
// failed event, the pause is at least as long as the sink has asked for, up to maxPause.
func (q *queue) pause(asked time.Duration, now int64) time.Duration {
	if q.maxAge > 0 && q.busy == 0 {
		age := time.Duration(now-q.records[0].Time) * time.Millisecond
		pause := max(min(max(age/2, firstEventRetry), lastEventRetry), min(asked, maxPause))
		return pause + rand.N(pause/4)
	}
	pause := min(firstRetry<<min(max(q.busy, q.failures)-1, 10), lastRetry)
	return pause/2 + rand.N(pause/2)
}

// updateCounters updates the sink's counters with what waits in the queue. After the outbox is
// closed, that is nothing.
func (q *queue) updateCounters() {
	if q.sink == nil {
		return
	}
	now := backlog{int64(len(q.records)), int64(q.bytes), int64(min(q.failures, 1))}
	droppable, ended := q.bytes-q.sentBytes, q.outbox.closed
	if ended {
		now, droppable = backlog{}, 0
	}
	q.droppable.Store(int64(droppable))
	if !q.listed && droppable >= smallQueue {
		q.listed = true
		q.sink.add(q)
	} else if q.listed && ended {
		q.listed = false
		q.sink.remove(q)
	}
	q.sink.waiting.Add(now.records - q.counted.records)
	q.sink.bytes.Add(now.bytes - q.counted.bytes)
	q.sink.failing.Add(now.failing - q.counted.failing)
	q.counted = now
}
