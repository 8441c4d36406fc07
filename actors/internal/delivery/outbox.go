package delivery

import (
	"slices"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/persistence"
)

// Outbox has what a room still has to deliver to sinks, and stores it so that it survives the loss
// of the room's owner. A message is in the room's history when it is committed. If it is still not
// delivered when it leaves the history, the turn that pushes it out stores it as an item of its
// own. So a sink that keeps up costs nothing on disk, except for an occasional checkpoint. While
// something is left, the room has a second alarm. It wakes the room's next owner even if the room
// gets no requests.
//
// An outbox belongs to its room, like everything that the room's actor has. Its items are stored
// beside those of the room's behaviour, which does not see them.
type Outbox struct {
	room   Room
	sinks  *Sinks
	queues []*queue // for messages, events and calls, as far as the room has these
	calls  *queue   // the last queue; nil if the room stores no calls
	closed bool

	// As they are after all submitted turns.
	checkpoint      checkpoint
	checkpointBytes int // size of the item with the checkpoint, in bytes; 0 without one
	items, bytes    int // stored for the outbox
}

// Room is what an outbox needs from its room.
type Room struct {
	Key     persistence.RoomKey
	History int            // messages that the room keeps anyway
	Private bool           // sinks get nothing from it
	Calls   bool           // it may make calls that are stored
	Do      func(f func()) // runs f on the room's goroutine, unless the room has ended by then
}

// Time until a room checks what is left, in milliseconds.
const (
	firstCheck    = 5_000  // after the first record
	checkInterval = 30_000 // after each check
)

// Open reads the outbox from what a room has committed. It returns the storage without the items of
// the outbox.
func (s *Sinks) Open(room Room, c *persistence.Snapshot) (*Outbox, *persistence.Storage) {
	o := &Outbox{room: room, sinks: s, checkpoint: checkpoint{done: c.Last.Seq, alarm: c.Alarm}}
	if !room.Private {
		for _, k := range s.all {
			q := &queue{outbox: o, sink: k, prefix: eventPrefix, maxAge: maxEventAge.Milliseconds()}
			if k.name == messagesName {
				q.prefix, q.kept, q.maxAge = messagePrefix, uint64(room.History), 0
			}
			o.queues = append(o.queues, q)
		}
	}
	if room.Calls {
		o.calls = &queue{outbox: o, prefix: callPrefix}
		o.queues = append(o.queues, o.calls)
	}
	storage := o.readItems(c.Storage)
	for _, q := range o.queues {
		q.done = o.checkpoint.done
		if q.kept > 0 {
			q.addHistory(c.History)
			q.committed = c.Last.Seq
		} else {
			q.committed = (c.Turn+1)<<eventShift - 1
			q.waits, q.next = o.checkpoint.retry > 0 && len(q.records) > 0, o.checkpoint.retry
		}
		if q.sink != nil {
			q.sink.wake(room.Key)
		}
		if q.waits {
			now := time.Now().UnixMilli()
			o.retryAt(q, now, min(q.next, now+maxPause.Milliseconds()))
		}
		q.updateCounters()
	}
	return o, storage
}

// readItems reads the items of the outbox, and returns the storage without them.
func (o *Outbox) readItems(storage *persistence.Storage) *persistence.Storage {
	var keys []string
	storage.Ascend(checkpointKey, func(it persistence.Item) bool {
		if it.Key >= afterItems {
			return false
		}
		if len(o.queues) == 0 {
			o.sinks.cfg.Logger.Warn("dropped the stored records of a room, because this node has no sinks", "room", o.room.Key.Name)
			o.queues = []*queue{{outbox: o, prefix: messagePrefix, kept: 1}} // takes nothing
		}
		keys = append(keys, it.Key)
		o.items++
		o.bytes += len(it.Key) + len(it.Value)
		o.readItem(it)
		return true
	})
	if len(keys) == 0 {
		return storage
	}
	storage = storage.Clone()
	storage.Apply(&persistence.Change{Deletes: keys})
	return storage
}

// readItem reads one item. If the item is damaged, or belongs to a sink that the node no longer
// has, the next change deletes it.
func (o *Outbox) readItem(it persistence.Item) {
	if it.Key == checkpointKey {
		o.checkpointBytes = len(it.Key) + len(it.Value)
		if n, ok := readCheckpoint(it.Value); ok {
			o.checkpoint = n
		}
		return
	}
	for _, q := range o.queues {
		if r, ok := readRecord(it.Value); ok && (q.sink != nil || q == o.calls) && it.Key == itemKey(q.prefix, r.Seq) {
			q.add([]persistence.Record{r}, 1)
			return
		}
	}
	o.queues[0].obsolete = append(o.queues[0].obsolete, storedItem{it.Key, len(it.Key) + len(it.Value)})
}

// addHistory adds the messages that have no items of their own, because they are in the history.
// Erased ones were delivered before, or have items.
func (q *queue) addHistory(history []persistence.Record) {
	after := q.done
	if n := len(q.records); n > 0 {
		after = max(after, q.records[n-1].Seq)
	}
	for i := range history {
		if history[i].Seq > after && len(history[i].Data) > 0 && q.sink != nil {
			q.add(history[i:i+1:i+1], 0)
		}
	}
}

// Stored returns the items and bytes that the room stores for its outbox.
func (o *Outbox) Stored() (items, bytes int) { return o.items, o.bytes }

// Alarm returns the alarm that the behaviour has set. The room's stored alarm is the earlier of
// this one and Wake, so the outbox keeps this one.
func (o *Outbox) Alarm() persistence.Alarm { return o.checkpoint.alarm }

// Wake returns when the room has to check what is left, in Unix milliseconds; 0 for never.
func (o *Outbox) Wake() int64 { return o.checkpoint.wake }

// hasRecords reports whether something is not delivered yet.
func (o *Outbox) hasRecords() bool {
	return slices.ContainsFunc(o.queues, func(q *queue) bool { return len(q.records) > 0 })
}

// nextTry returns when something can be delivered, in Unix milliseconds. It is 0, for at once,
// unless all that is left has to wait. If plans is not nil, their new records count, too.
func (o *Outbox) nextTry(plans []queuePlan) int64 {
	next := int64(0)
	for i, q := range o.queues {
		switch {
		case len(q.records) == 0 && (plans == nil || len(plans[i].added) == 0):
		case !q.waits:
			return 0
		case next == 0 || q.next < next:
			next = q.next
		}
	}
	return next
}

// Sleeps reports whether the room may sleep: everything is delivered, or the rest waits for a time
// at which the room is woken. The storage may have to be cleaned up first: see IsClean.
func (o *Outbox) Sleeps(now int64) bool { return !o.hasRecords() || o.nextTry(nil) > now+checkInterval }

// IsClean reports whether the storage is right for a room that sleeps. If nothing is left, the outbox
// must have no items and no time to wake. Otherwise the time to wake must be that of the next try.
// If the storage is not right, an empty turn with Last corrects it.
func (o *Outbox) IsClean() bool {
	if o.hasRecords() {
		return o.checkpoint.wake == o.nextTry(nil)
	}
	return o.items == 0 && o.checkpoint.wake == 0
}

// Turn is what the outbox needs of a turn that is about to be committed.
type Turn struct {
	Number, Epoch uint64
	Now           int64               // in Unix milliseconds
	Change        *persistence.Change // of what the behaviour stores; nil for none
	Alarm         persistence.Alarm   // of the behaviour, after the turn
	Messages      []persistence.Record
	Events        []Event
	Calls         []*Call
	Erases        bool // messages lose their data in the history
	Last          bool // the room is about to sleep
}

// Event is something that happened to the room.
type Event struct {
	Name string
	Data []byte
}

// recordsFor returns what the turn adds to a queue.
func (t *Turn) recordsFor(q *queue) (records []persistence.Record) {
	switch {
	case q == q.outbox.calls:
		return t.parts()
	case q.sink == nil:
		return nil
	case q.kept > 0:
		return t.Messages
	}
	for j, e := range t.Events {
		at := persistence.Position{Epoch: t.Epoch, Seq: t.Number<<eventShift + uint64(j)}
		records = append(records, persistence.Record{Position: at, Time: t.Now, Event: e.Name, Data: e.Data})
	}
	return records
}

// Plan is how a turn changes the outbox.
type Plan struct {
	Change *persistence.Change // of the whole turn; nil for none
	Items  int                 // stored for the outbox afterwards
	Bytes  int

	checkpoint      checkpoint
	checkpointBytes int
	queues          []queuePlan
}

// queuePlan is how a turn changes one queue.
type queuePlan struct {
	added   []persistence.Record
	stored  int // how many more records get an item, the oldest first
	deleted int // how many obsolete items are deleted
}

// Plan computes how a turn changes the outbox. It changes nothing itself: Accept does, after the
// turn was submitted.
func (o *Outbox) Plan(t *Turn) Plan {
	p := Plan{Change: t.Change, checkpoint: o.checkpoint, checkpointBytes: o.checkpointBytes, Items: o.items, Bytes: o.bytes}
	p.checkpoint.alarm = t.Alarm
	if len(o.queues) == 0 {
		return p
	}
	left := o.hasRecords()
	p.queues = make([]queuePlan, len(o.queues))
	for i, q := range o.queues {
		p.queues[i].added = t.recordsFor(q)
		left = left || len(p.queues[i].added) > 0
	}
	due := p.checkpoint.wake != 0 && p.checkpoint.wake <= t.Now
	soon := t.Now + checkInterval
	check := max(soon, o.nextTry(p.queues))
	switch {
	case left && p.checkpoint.wake == 0:
		p.checkpoint.wake = t.Now + firstCheck
	case left && (due || p.checkpoint.wake > check || check > soon):
		p.checkpoint.wake = check
	case !left && (due || t.Last):
		p.checkpoint.wake = 0
	}
	p.computeChange(o, t.Erases)
	return p
}

// computeChange computes what the turn stores.
func (p *Plan) computeChange(o *Outbox, erases bool) {
	var c persistence.Change
	for i, q := range o.queues {
		leaving := q.leaving(p.queues[i].added, erases)
		p.queues[i].stored, p.queues[i].deleted = len(leaving), len(q.obsolete)
		for j := range leaving {
			c.Puts = append(c.Puts, itemOf(q.prefix, &leaving[j]))
		}
		for _, it := range q.obsolete {
			c.Deletes = append(c.Deletes, it.key)
			p.Items, p.Bytes = p.Items-1, p.Bytes-it.bytes
		}
	}
	own := p.Change
	if own == nil {
		own = new(persistence.Change)
	}
	moved, alarmSet := p.checkpoint.wake != o.checkpoint.wake, own.Alarm != nil
	if len(c.Puts)+len(c.Deletes) == 0 && !moved && !own.Clear && !(alarmSet && p.checkpointBytes > 0) {
		return
	}
	if own.Clear { // this deletes the items of the outbox, too, so they are written again
		c.Deletes, p.checkpointBytes, p.Items, p.Bytes = nil, 0, 0, 0
		c.Puts = append(c.Puts, o.storedItems()...)
	}
	for _, it := range c.Puts {
		p.Items, p.Bytes = p.Items+1, p.Bytes+len(it.Key)+len(it.Value)
	}
	p.writeCheckpoint(o, &c)
	if moved || alarmSet {
		first := p.checkpoint.earliestAlarm()
		c.Alarm = &first
	}
	c.Clear = own.Clear
	c.Puts, c.Deletes = append(c.Puts, own.Puts...), append(c.Deletes, own.Deletes...)
	slices.SortFunc(c.Puts, func(a, b persistence.Item) int { return strings.Compare(a.Key, b.Key) })
	slices.Sort(c.Deletes)
	p.Change = &c
}

// writeCheckpoint stores the checkpoint as it is after the turn. If the room need not wake for its
// outbox, the checkpoint is deleted instead.
func (p *Plan) writeCheckpoint(o *Outbox, c *persistence.Change) {
	if p.checkpointBytes > 0 {
		p.Items, p.Bytes = p.Items-1, p.Bytes-p.checkpointBytes
	}
	switch {
	case p.checkpoint.wake != 0:
		p.checkpoint.retry = 0
		for _, q := range o.queues {
			switch {
			case q.kept > 0:
				p.checkpoint.done = q.done
			case q.waits:
				p.checkpoint.retry = q.next
			}
		}
		it := persistence.Item{Key: checkpointKey, Value: appendCheckpoint(nil, &p.checkpoint)}
		c.Puts = append(c.Puts, it)
		p.checkpointBytes = len(it.Key) + len(it.Value)
		p.Items, p.Bytes = p.Items+1, p.Bytes+p.checkpointBytes
	case p.checkpointBytes > 0:
		c.Deletes = append(c.Deletes, checkpointKey)
		p.checkpointBytes = 0
	}
}

// storedItems returns the items of all records that have one.
func (o *Outbox) storedItems() (items []persistence.Item) {
	for _, q := range o.queues {
		for i := range q.records[:q.stored] {
			items = append(items, itemOf(q.prefix, &q.records[i]))
		}
	}
	return items
}

// Accept applies a plan whose turn was submitted.
func (o *Outbox) Accept(p *Plan) {
	o.checkpoint, o.checkpointBytes, o.items, o.bytes = p.checkpoint, p.checkpointBytes, p.Items, p.Bytes
	for i, q := range o.queues {
		q.add(p.queues[i].added, p.queues[i].stored)
		q.obsolete = slices.Delete(q.obsolete, 0, p.queues[i].deleted)
		grown := q.bytes - int(q.counted.bytes)
		q.updateCounters()
		o.applyLimits(q, grown)
	}
}

// applyLimits applies the limits for a queue that has just grown, and for the whole node. If too much
// waits on the node, the rooms with the longest queues are asked to drop records. Until they
// have done so, an eighth more may wait. Beyond that, this room drops as much as its queue has
// grown.
func (o *Outbox) applyLimits(q *queue, grown int) {
	if q.sink == nil || o.closed {
		return
	}
	o.shrink(q, maxQueueBytes)
	if excess := int(q.sink.excess()); excess > 0 {
		q.sink.shrink()
		if over := excess - int(q.sink.max/8); over > 0 {
			o.shrink(q, q.bytes-min(grown, over))
		}
	}
}

// shrink drops the oldest records until the queue has at most that many bytes.
func (o *Outbox) shrink(q *queue, limit int) {
	if n := q.shrink(limit); n > 0 {
		q.updateCounters()
		q.sink.countDropped(n, o.sinks.cfg.Logger)
	}
}

// Deliver passes to the sinks what is committed, and does not wait for them. Last is the seq of the
// newest message, and turn the number of the newest turn.
func (o *Outbox) Deliver(last, turn uint64) {
	for _, q := range o.queues {
		if q.committed = last; q.kept == 0 {
			q.committed = (turn+1)<<eventShift - 1
		}
		o.deliver(q)
	}
}

func (o *Outbox) deliver(q *queue) {
	if q.sink == nil {
		return
	}
	records := q.take()
	if records == nil {
		return
	}
	q.sink.sink.Deliver(o.room.Key, records, func(err error) { o.room.Do(func() { o.delivered(q, err) }) })
}

// delivered handles the result of a delivery. It begins the next one, or repeats this one after a
// pause.
func (o *Outbox) delivered(q *queue, err error) {
	if q.sent == 0 {
		return
	}
	now := time.Now().UnixMilli()
	done, dropped := q.finish(err, now)
	q.sink.delivered.Add(float64(done))
	q.sink.dropped.Add(int64(dropped))
	q.updateCounters()
	if dropped > 0 {
		o.sinks.cfg.Logger.Warn("dropped records that their sink did not accept", "room", o.room.Key.Name, "sink", q.sink.name, "records", dropped)
	}
	if err == nil || q.failures+q.busy == 0 {
		o.deliver(q)
		return
	}
	if q.busy == 0 {
		q.sink.failed.Inc()
	}
	o.retryAt(q, now, now+q.pause(o.sinks.cfg.Pause(err), now).Milliseconds())
}

// retryAt makes a queue wait until a time, in Unix milliseconds, and then deliver again.
func (o *Outbox) retryAt(q *queue, now, at int64) {
	q.waits, q.next = true, at
	// With fake time and the race detector, a timer that is due at once would crash Go's runtime.
	q.timer = time.AfterFunc(time.Duration(max(1, at-now))*time.Millisecond, func() {
		o.room.Do(func() {
			q.waits = false
			o.deliver(q)
		})
	})
}

// Sleep tells the sinks what is left while the room sleeps. The caller has to call Close next.
func (o *Outbox) Sleep() {
	for _, q := range o.queues {
		if q.sink != nil && len(q.records) > 0 {
			q.sink.sleep(o.room.Key, sleepingRoom{int64(q.bytes), time.UnixMilli(q.next)})
		}
	}
}

// Close ends the deliveries.
func (o *Outbox) Close() {
	o.closed = true
	for _, q := range o.queues {
		q.updateCounters()
		if q.timer != nil {
			q.timer.Stop()
		}
	}
}
