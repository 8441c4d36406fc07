package room

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// A room is deleted in two steps. First, one turn removes all that it has, and tells its listeners.
// What remains is a tombstone: the position of the newest message, so that the next one continues the
// order. Later, when nobody uses the room, all replicas forget the tombstone, too.

// deletedKey marks a tombstone. Its value is the seq of the message that has announced the deletion.
const deletedKey = ownPrefix + "deleted"

// A tombstone has this many items, of this size: deletedKey and eraseAll.
const (
	tombstoneItems = 2
	tombstoneBytes = uint64(len(deletedKey) + len(eraseAll) + 2*8)
)

// ErrDeleteTooEarly is for code that would delete its room again each time that the room starts.
var ErrDeleteTooEarly = errors.New("a room can't be deleted in Start or Connect")

// DeleteRoom deletes the room at the end of the call.
func (t *Turn) DeleteRoom() error {
	if err := t.enter(); err != nil {
		return err
	}
	defer t.mu.Unlock()
	if t.name == startCall || t.name == connectCall {
		return ErrDeleteTooEarly
	}
	t.touched, t.out.deletes = true, true
	return nil
}

// delete handles a request to delete the room. It does not wait for the room's code.
func (r *room) delete(m message, d *rpc.DeleteRoom) {
	q := &request{waiters: []waiter{{answer: m.from}}, entry: retryEntry(d.Retry, r.now())}
	if r.repeated(q, func(*persistence.KeyEntry) *rpc.Answer { return new(rpc.Answer) }) {
		return
	}
	if len(r.tasks) == 0 && (r.head.Turn == 0 || r.isDeleted()) {
		r.wait(pendingTurn{request: q})
	} else if err := r.admit(q); err != nil {
		q.fail(err)
	} else {
		r.deleteNow(q)
	}
}

// deleteNow deletes the room in a turn that does not come from a call.
func (r *room) deleteNow(q *request) {
	r.endTurn(taskResult{turn: &Turn{run: r.run, name: "delete", storage: r.run.currentStorage(), out: effects{deletes: true}}}, q)
}

// leaveTombstone replaces all that the turn has stored with a tombstone. The turn's messages are sent,
// and erased at once.
func (r *room) leaveTombstone(t *Turn) {
	before := t.storage
	t.storage, t.own, t.changes = persistence.NewStorage(nil), true, changes{cleared: true}
	t.alarm, t.alarmSet = persistence.Alarm{}, true
	if r.run.has.Connect == nil && r.run.has.Disconnect == nil { // only sinks were told about these streams
		eachItem(before, announcedPrefix, func(key string, value []byte) bool {
			t.put(announcedPrefix+key, value)
			return true
		})
	}
	through := r.newest()
	if n := len(t.out.messages); n > 0 {
		through = persistence.Position{Epoch: r.epoch, Seq: through.Seq + uint64(n)}
	}
	t.put(eraseAll, binary.BigEndian.AppendUint64(nil, through.Seq))
	t.put(deletedKey, binary.BigEndian.AppendUint64(nil, through.Seq+1))
	t.out.erase = persistence.Erasure{Through: through.Seq, Keys: true}
	notice := event{name: EventErased, data: []byte(`{"deleted":true,"through":"` + through.String() + `"}`)}
	t.out.messages = append(t.out.messages, notice)
	r.tombstone = through.Seq + 1
}

// sendLastCalls makes the calls of the turn that has deleted the room. Nobody gets their answers. The
// stored ones are left to the room's next start.
func (r *room) sendLastCalls(list []*call) {
	list = slices.DeleteFunc(list, func(c *call) bool { return c.stored != nil })
	if len(list) == 0 {
		return
	}
	go func(ctx context.Context) {
		for _, c := range list {
			if _, err := r.cfg.Ask(ctx, &rpc.Request{Room: c.request.Room, Kind: &rpc.Request_Call{Call: c.request}}); err != nil {
				r.run.log.Warn("a call that a room made as it was deleted has failed", "to", c.request.Room.Key(), "err", err)
			}
		}
	}(r.rooms.ctx)
}

// numberIn returns the number that is stored under the key, or 0.
func numberIn(s *persistence.Storage, key string) uint64 {
	if value, _ := s.Get(key); len(value) == 8 {
		return binary.BigEndian.Uint64(value)
	}
	return 0
}

// isDeleted reports whether the room was deleted, and has got nothing since. Its outbox does not count.
func (r *room) isDeleted() bool {
	return r.stored.alarm.At == 0 && r.kind.isDeleted(r.head.Last.Seq, r.tombstone, r.stored.items)
}

// isDeleted reports whether a room without an alarm is deleted. It has this newest message, this
// value of deletedKey, and this many items.
func (k *Kind) isDeleted(newest, tombstone uint64, items int) bool {
	return k.DeleteWhenEmpty && items == 0 || tombstone != 0 && tombstone == newest && items == tombstoneItems
}

// isRemnant reports whether the room is on disk, but has nothing that has to be kept.
func (r *room) isRemnant() bool {
	return !r.writer.vacant() && (r.head.Turn == 0 || r.isDeleted())
}

// changedAt returns the time of the newest message or idempotency key.
func changedAt(s *persistence.Snapshot) (at int64) {
	if n := len(s.History); n > 0 {
		at = s.History[n-1].Time
	}
	for i := range s.Keys {
		at = max(at, s.Keys[i].Time)
	}
	return at
}

// tryForget begins to remove a room that is about to sleep from all disks, if it is a remnant that
// nobody needs any more. It reports whether it has begun.
func (r *room) tryForget() bool {
	young := r.now()-r.changed < r.cfg.KeepDeleted.Milliseconds()
	if !r.isRemnant() || young || r.head.Alarm.At != 0 || len(r.hubs) > 0 || !r.cfg.MayForget(r.key) {
		return false
	}
	r.state = forgetting
	r.stopTimers()
	r.abandon()
	r.writer.forget()
	return true
}
