package pebblestore

import (
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parlor-sse/parlor/persistence"
)

// Commit implements persistence.Store.
func (s *Store) Commit(writes []persistence.Write) error {
	for i := range writes {
		if err := writes[i].Validate(); err != nil {
			return fmt.Errorf("commit: %w", err)
		}
	}
	if err := s.gate.enter(); err != nil {
		return err
	}
	defer s.gate.leave()
	s.backlog.wait()
	s.writing.Lock()
	defer s.writing.Unlock()
	plan := s.gate.begin(writes)
	defer s.gate.end()
	if err := s.commitLocked(writes, plan); err != nil {
		return fmt.Errorf("commit: %w", err)
	}
	return nil
}

func (s *Store) commitLocked(writes []persistence.Write, plan plan) error {
	if s.journal.needsCheckpoint(plan) {
		if err := s.checkpointLocked(); err != nil {
			return err
		}
	}
	b, entry := s.newBatch(), s.newBatch()
	defer entry.changes.Close()
	for i := 0; i < len(writes) && b.err == nil; i++ {
		if p := plan[writes[i].Room]; p.direct {
			b.write(i, &writes[i], p)
		} else {
			entry.write(i, &writes[i], p)
		}
	}
	b.check(entry.err)
	if entry.changes.Empty() {
		return b.commit(s.sync)
	}
	s.journal.putEntry(&b, entry.changes)
	if err := b.commit(s.sync); err != nil {
		return err
	}
	s.journal.remember(&s.cfg, writes, plan, entry.changes.Len())
	return nil
}

// plan has all rooms to which a commit writes. It says which writes are replaced by later ones, so
// that these need not be stored.
type plan map[persistence.RoomKey]roomPlan

// roomPlan is the plan for one room. An index is 0 if there is no such write.
type roomPlan struct {
	head    int    // index of the last write that changes the room's head
	replace int    // index of the last write that replaces or removes the whole room
	clear   int    // index of the last write that removes all items of the room
	alarm   bool   // the room's alarm may change
	newest  uint64 // seq of the newest message after the commit
	direct  bool   // the writes are stored under their own keys, and not in the journal

	first int                 // index of the first write
	keys  int                 // index of the last write that erases the idempotency keys
	erase persistence.Erasure // all that the writes after replace erase
}

// fill fills an empty plan from the writes.
func (p plan) fill(writes []persistence.Write) {
	for i := range writes {
		w := &writes[i]
		room, known := p[w.Room]
		if !known {
			room.first = i
		}
		switch {
		case w.Turn != nil:
			room.head, room.newest = i, w.Head.Last.Seq
			if e := w.Turn.Erase; e != nil {
				if room.erase = room.erase.With(e); e.Keys {
					room.keys = i
				}
			}
			if c := w.Turn.Change; c != nil {
				room.alarm = room.alarm || c.Alarm != nil
				if c.Clear {
					room.clear = i
				}
			}
		case w.Copy != nil:
			room = roomPlan{first: i, head: i, replace: i, clear: i, alarm: true, newest: w.Copy.Last.Seq}
		case w.Forget:
			room = roomPlan{first: i, head: i, replace: i, clear: i, alarm: true}
		}
		room.direct = room.direct || !fitsJournal(w)
		p[w.Room] = room
	}
}

// scratch is memory for a key and a value. It is reused for all keys and values.
type scratch struct{ key, value []byte }

// batch collects changes of rooms in a Pebble batch. It keeps the first error: then commit returns
// this error and writes nothing. What a batch reads from the store does not include its own changes.
type batch struct {
	*scratch
	store   *Store
	changes *pebble.Batch
	err     error
	it      *pebble.Iterator // finds keys to delete; nil until it is needed
	cached  oldRoom          // result of the last call of readOld
}

// newBatch returns an empty batch. The caller has locked s.writing, or is the only user of the store.
func (s *Store) newBatch() batch {
	return batch{scratch: &s.scratch, store: s, changes: s.db.NewBatch()}
}

func (b *batch) check(err error) {
	if b.err == nil {
		b.err = err
	}
}

func (b *batch) set(key, value []byte)           { b.check(b.changes.Set(key, value, nil)) }
func (b *batch) delete(key []byte)               { b.check(b.changes.Delete(key, nil)) }
func (b *batch) deleteRange(lower, upper []byte) { b.check(b.changes.DeleteRange(lower, upper, nil)) }

// commit writes the batch. If Pebble can't write to the disk, it calls Fatalf or panics. In both
// cases, Store.fatal is called, and commit returns an error.
func (b *batch) commit(opts *pebble.WriteOptions) (err error) {
	s := b.store
	defer func() {
		if r := recover(); r != nil {
			s.fatal(fmt.Errorf("pebble: %v", r))
			err = s.failure()
		}
	}()
	if err := errors.Join(b.err, b.closeIterator(), s.failure()); err != nil {
		return err
	}
	if err := b.changes.Commit(opts); err != nil {
		return err
	}
	if err := s.failure(); err != nil {
		return err
	}
	return b.changes.Close()
}

// write adds write i of a commit. It leaves out what a later write replaces. So of each room, the
// batch gets only the last meta and the messages that the history still needs, and nothing that
// comes before a Copy or a Forget.
func (b *batch) write(i int, w *persistence.Write, p roomPlan) {
	if w.Floor != 0 {
		b.raiseFloor(w.Room, w.Floor)
	}
	if i < p.replace {
		return
	}
	if i == p.first && !p.erase.IsZero() && w.Copy == nil && !w.Forget {
		b.erase(w.Room, &p.erase)
	}
	var head *persistence.Head // after the write; nil if the write does not change it
	switch {
	case w.Turn != nil:
		head = &w.Head
		b.putTurn(i, w, &p)
	case w.Copy != nil:
		head = &w.Copy.Head
		b.putSnapshot(i, w.Room, w.Copy, &p)
	case w.Forget:
		head = &persistence.Head{}
		b.deleteRoom(w.Room)
	}
	if head != nil && i == p.head {
		if head.Turn > 0 {
			b.putMeta(w.Room, head)
		}
		if p.alarm {
			b.setAlarm(w.Room, head.Alarm.At)
		}
	}
	if w.Fence != nil {
		b.key = appendRoom(b.key[:0], prefixFence, w.Room)
		b.value = persistence.AppendFence(b.value[:0], w.Fence)
		b.set(b.key, b.value)
	}
}

// putTurn adds the turn of write i, without the head.
func (b *batch) putTurn(i int, w *persistence.Write, p *roomPlan) {
	b.putRecords(w.Room, p.erase.Apply(w.Turn.Records), p.newest)
	if w.Turn.Key != nil && i >= p.keys {
		b.putKeyEntry(w.Room, w.Turn.Key)
	}
	if w.Turn.Change != nil && i >= p.clear {
		b.noteDeletes(w)
		b.changeItems(w.Room, w.Turn.Change)
	}
	if w.Head.Turn == 1 {
		b.putID(w.Room)
	}
}

// putSnapshot replaces the messages, idempotency keys and items of the room with those of write i.
func (b *batch) putSnapshot(i int, room persistence.RoomKey, s *persistence.Snapshot, p *roomPlan) {
	b.deleteParts(room)
	if s.Turn == 0 {
		b.deleteMeta(room)
		return
	}
	b.putRecords(room, p.erase.Apply(s.History), p.newest)
	if i >= p.keys {
		for k := range s.Keys {
			b.putKeyEntry(room, &s.Keys[k])
		}
	}
	if i >= p.clear {
		s.Storage.Ascend("", func(it persistence.Item) bool {
			b.putItem(room, &it)
			return true
		})
	}
	b.putID(room)
}

// putRecords stores the messages that are not too old for the history. newest is the seq of the
// room's newest message.
func (b *batch) putRecords(room persistence.RoomKey, records []persistence.Record, newest uint64) {
	slots := b.store.cfg.history(room)
	for i := range records {
		r := &records[i]
		if !inHistory(r, newest, slots) {
			continue
		}
		b.key = appendSlot(b.key[:0], prefixRecord, room, uint32(r.Seq%uint64(slots)))
		b.value = persistence.AppendRecord(b.value[:0], r)
		b.set(b.key, b.value)
	}
}

// inHistory reports whether a history of this size has the message. newest is the seq at its end.
func inHistory(r *persistence.Record, newest uint64, size int) bool {
	return r.Seq >= newest || newest-r.Seq < uint64(size)
}

func (b *batch) putMeta(room persistence.RoomKey, head *persistence.Head) {
	b.key = appendRoom(b.key[:0], prefixMeta, room)
	b.value = persistence.AppendMeta(b.value[:0], &persistence.Meta{Head: *head, Slots: uint32(b.store.cfg.history(room))})
	b.set(b.key, b.value)
}

func (b *batch) putKeyEntry(room persistence.RoomKey, e *persistence.KeyEntry) {
	b.key = appendSlot(b.key[:0], prefixKeyEntry, room, e.Slot)
	b.value = persistence.AppendKeyEntry(b.value[:0], e)
	b.set(b.key, b.value)
}

func (b *batch) putItem(room persistence.RoomKey, it *persistence.Item) {
	b.key = appendItem(b.key[:0], room, it.Key)
	b.value = persistence.AppendItem(b.value[:0], b.key, it.Value)
	b.set(b.key, b.value)
}

// putID stores the object id of the room, so that the room can be found by it. If the id is also
// the name, Find looks for the meta instead.
func (b *batch) putID(room persistence.RoomKey) {
	if id := room.ObjectID(); id != room.Name {
		b.key = appendID(b.key[:0], room.Kind, id)
		b.set(b.key, []byte(room.Name))
	}
}

// changeItems makes the changes of a turn in the items of the room.
func (b *batch) changeItems(room persistence.RoomKey, c *persistence.Change) {
	if c.Clear {
		b.deleteItems(room)
	}
	for _, key := range c.Deletes {
		b.key = appendItem(b.key[:0], room, key)
		b.delete(b.key)
	}
	for i := range c.Puts {
		b.putItem(room, &c.Puts[i])
	}
}

// setAlarm sets the alarm of the room to the time at. If at is 0, it removes the alarm.
func (b *batch) setAlarm(room persistence.RoomKey, at int64) {
	alarms := b.readOld(room).alarms
	for _, old := range alarms {
		if old != at {
			b.key = appendAlarm(b.key[:0], old, room)
			b.delete(b.key)
		}
	}
	if at != 0 && !slices.Contains(alarms, at) {
		b.key = appendAlarm(b.key[:0], at, room)
		b.set(b.key, nil)
	}
}

// deleteRoom removes everything that the room has.
func (b *batch) deleteRoom(room persistence.RoomKey) {
	b.noteRemoved(part{}, roomBytes)
	b.deleteParts(room)
	b.key = appendRoom(b.key[:0], prefixFence, room)
	b.delete(b.key)
	b.deleteMeta(room)
}

// deleteMeta removes the room's meta and its object id.
func (b *batch) deleteMeta(room persistence.RoomKey) {
	b.key = appendRoom(b.key[:0], prefixMeta, room)
	b.delete(b.key)
	if id := room.ObjectID(); id != room.Name {
		b.key = appendID(b.key[:0], room.Kind, id)
		b.delete(b.key)
	}
}

// deleteParts removes the messages, idempotency keys and items that the room had before the batch.
func (b *batch) deleteParts(room persistence.RoomKey) {
	b.deletePart(prefixRecord, room)
	b.deletePart(prefixKeyEntry, room)
	b.deleteItems(room)
}

// If a room has more items, or more bytes, than these, one range deletion removes them all, because
// finding each of the keys would take milliseconds. Fewer items are deleted one by one: the first
// read after every commit has to check all range deletions that are still in memory, and a handover
// removes a hundred thousand replicas in a row.
const (
	maxDeletedItems = 4096
	maxDeletedBytes = 4 << 20
)

// deleteItems removes all items that the room had before the batch.
func (b *batch) deleteItems(room persistence.RoomKey) {
	switch old := b.readOld(room); {
	case old.items > maxDeletedItems || old.bytes > maxDeletedBytes:
		b.deleteRange(partBounds(prefixItem, room))
		b.noteRemoved(part{prefixItem, room}, old.itemBytes())
	case old.items > 0:
		b.deletePart(prefixItem, room)
	}
}

// deletePart deletes all keys of the room that have the prefix, one by one.
func (b *batch) deletePart(prefix byte, room persistence.RoomKey) {
	lower, upper := partBounds(prefix, room)
	bytes, err := b.deleteKeys(lower, upper)
	if bytes > 0 || err != nil {
		b.noteRemoved(part{prefix, room}, bytes)
	}
	switch err := asCorrupt(err); {
	case errors.Is(err, persistence.ErrCorrupt):
		// Damaged keys must be deleted, too, without reading them. The iterator can't be used any
		// more.
		_ = b.closeIterator()
		b.deleteRange(lower, upper)
	case err != nil:
		b.check(fmt.Errorf("room %q: %w", room, err))
	}
}

// deleteKeys deletes the keys from lower up to upper, and returns their size with the values.
func (b *batch) deleteKeys(lower, upper []byte) (bytes int64, err error) {
	if b.it != nil {
		b.it.SetBounds(lower, upper)
	} else if b.it, err = b.store.db.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper}); err != nil {
		return 0, err
	}
	for valid := b.it.First(); valid; valid = b.it.Next() {
		value := b.it.LazyValue()
		bytes += int64(len(b.it.Key()) + value.Len())
		b.delete(b.it.Key())
	}
	return bytes, b.it.Error()
}

func (b *batch) closeIterator() error {
	if b.it == nil {
		return nil
	}
	err := b.it.Close()
	b.it = nil
	return asCorrupt(err)
}

// oldRoom is what a room had before a batch. It has only what is needed to remove the alarm and the
// items of the room.
type oldRoom struct {
	room   persistence.RoomKey
	alarms []int64 // times of its alarm; at most one, unless its meta is damaged
	items  uint64
	bytes  uint64 // of the items
}

// readOld returns what the room had before the batch. It keeps the last result, because a snapshot
// needs it more than once.
func (b *batch) readOld(room persistence.RoomKey) oldRoom {
	if b.cached.room == room {
		return b.cached
	}
	old := oldRoom{room: room}
	switch meta, err := b.readMeta(room); {
	case errors.Is(err, persistence.ErrCorrupt):
		old.items, old.bytes = math.MaxUint64, math.MaxUint64 // unknown
		old.alarms = b.findAlarms(room)
	case err != nil:
		b.check(fmt.Errorf("meta of room %q: %w", room, err))
	default:
		old.items, old.bytes = meta.Items, meta.Bytes
		if meta.Alarm.At != 0 {
			old.alarms = []int64{meta.Alarm.At}
		}
	}
	b.cached = old
	return old
}

// readMeta returns the meta that the room had before the batch. It is zero for an unknown room.
func (b *batch) readMeta(room persistence.RoomKey) (persistence.Meta, error) {
	b.key = appendRoom(b.key[:0], prefixMeta, room)
	value, closer, err := b.store.db.Get(b.key)
	if errors.Is(err, pebble.ErrNotFound) {
		return persistence.Meta{}, nil
	}
	if err != nil {
		return persistence.Meta{}, asCorrupt(err)
	}
	meta, err := persistence.DecodeMeta(value)
	return meta, errors.Join(err, closer.Close())
}

// findAlarms searches for the alarms of a room whose meta is damaged. It ends at the first damaged
// alarm. The worst effect is that an old alarm remains, and the room is called once too often.
func (b *batch) findAlarms(room persistence.RoomKey) (found []int64) {
	err := walkAlarms(b.store.db, math.MaxInt64, func(key persistence.RoomKey, at int64) bool {
		if key == room {
			found = append(found, at)
		}
		return true
	})
	if err != nil && !errors.Is(err, persistence.ErrCorrupt) {
		b.check(fmt.Errorf("alarms of room %q: %w", room, err))
	}
	return found
}
