package pebblestore

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parlor-sse/parlor/persistence"
)

// Load implements persistence.Store. If the size of the room's history was changed in the
// configuration, the first Load of the room moves its messages to other slots, in one batch.
func (s *Store) Load(key persistence.RoomKey) (*persistence.State, error) {
	if err := key.Validate(); err != nil {
		return nil, fmt.Errorf("load: %w", err)
	}
	if err := s.gate.enter(); err != nil {
		return nil, err
	}
	defer s.gate.leave()
	start := time.Now()
	room, err := s.load(key)
	s.metrics.loads.Observe(time.Since(start).Seconds())
	if err != nil {
		if errors.Is(err, persistence.ErrCorrupt) {
			s.metrics.damaged.Inc()
		}
		return nil, fmt.Errorf("load room %q: %w", key, err)
	}
	if room.damaged != nil {
		s.metrics.damaged.Inc()
		s.log.Error("room is damaged, and what can't be read is left out", "room", key.String(), "err", room.damaged)
	}
	state := room.state(s.cfg.history(key))
	state.Floor = s.floors.of(key)
	return state, nil
}

func (s *Store) load(key persistence.RoomKey) (*storedRoom, error) {
	snap, err := s.snapshotOf(key)
	if err != nil {
		return nil, err
	}
	room, err := readRoom(snap, key)
	err = errors.Join(err, snap.Close())
	if err != nil || !room.needsMove(s.cfg.history(key)) {
		return room, err
	}
	return s.moveRecords(key)
}

// snapshotOf returns a snapshot in which the room is durable and up to date.
func (s *Store) snapshotOf(room persistence.RoomKey) (snap *pebble.Snapshot, err error) {
	journaled := func() bool { return s.journal.has(room) }
	if !journaled() && s.gate.unlessWritten(room, func() { snap, err = s.snapshot() }) {
		return snap, err
	}
	return s.snapshotBetweenCommits(journaled)
}

// snapshotBetweenCommits waits for the running commit, and returns a snapshot that has only durable
// writes. If needsJournal returns true then, it makes a checkpoint first.
func (s *Store) snapshotBetweenCommits(needsJournal func() bool) (*pebble.Snapshot, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if needsJournal() {
		if err := s.checkpointLocked(); err != nil {
			return nil, err
		}
	}
	return s.snapshot()
}

// snapshot returns a snapshot of the store. After a failure it returns an error, because Pebble may
// show writes that are not durable.
func (s *Store) snapshot() (*pebble.Snapshot, error) {
	if err := s.failure(); err != nil {
		return nil, err
	}
	return s.db.NewSnapshot(), nil
}

// state returns the state of the room, with at most history messages.
func (room *storedRoom) state(history int) *persistence.State {
	return &persistence.State{
		Head:    room.meta.Head,
		History: room.history[max(0, len(room.history)-history):],
		Keys:    room.keys,
		Storage: room.storage,
		Fence:   room.fence,
		Damaged: room.damaged != nil,
		Torn:    room.torn,
	}
}

// needsMove reports whether messages of the room are in other slots than those for a history of
// this size. Messages of a damaged room are not moved; they can be read from any slot.
func (room *storedRoom) needsMove(history int) bool {
	return room.damaged == nil && room.meta.Last.Seq != 0 && (room.misplaced || room.meta.Slots != uint32(history))
}

// moveRecords moves the messages of the room to the slots for the present size of its history,
// drops those that are too old, and returns the room. It need not wait for an fsync, because the
// batch changes nothing that was acknowledged, and comes before all later batches in the log.
func (s *Store) moveRecords(key persistence.RoomKey) (*storedRoom, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	if err := s.failure(); err != nil {
		return nil, err
	}
	// Read again: a commit may have changed the room.
	if s.journal.has(key) {
		if err := s.checkpointLocked(); err != nil {
			return nil, err
		}
	}
	room, err := readRoom(s.db, key)
	if err != nil || !room.needsMove(s.cfg.history(key)) {
		return room, err
	}
	slots := uint32(s.cfg.history(key))
	drop := max(0, len(room.history)-int(slots))
	dropped := room.history[:drop]
	room.history = room.history[drop:]
	room.meta.Slots = slots

	b := s.newBatch()
	s.keepDropped(&b, key, room, dropped)
	for _, slot := range room.slots {
		b.delete(appendSlot(nil, prefixRecord, key, slot))
	}
	b.putRecords(key, room.history, room.meta.Last.Seq)
	b.putMeta(key, &room.meta.Head)
	return room, b.commit(pebble.NoSync)
}

// keepDropped passes messages that the room drops to Config.Leaving, and stores the items that it
// returns.
func (s *Store) keepDropped(b *batch, key persistence.RoomKey, room *storedRoom, dropped []persistence.Record) {
	if len(dropped) == 0 || s.cfg.Leaving == nil {
		return
	}
	kept := persistence.Change{Puts: s.cfg.Leaving(dropped, room.storage)}
	if len(kept.Puts) == 0 {
		return
	}
	b.changeItems(key, &kept)
	room.storage = room.storage.Clone()
	room.storage.Apply(&kept)
	room.meta.Uneven = true // as in every room that has stored something
	room.meta.Items, room.meta.Bytes = uint64(room.storage.Len()), uint64(room.storage.Bytes())
}

// storedRoom is a room as it was read from disk.
type storedRoom struct {
	fence   persistence.Fence
	meta    persistence.Meta       // zero if the room has only a fence
	history []persistence.Record   // oldest first, without gaps, up to meta.Last
	keys    []persistence.KeyEntry // in the order of their slots
	storage *persistence.Storage   // nil if nothing is stored, or if torn
	slots   []uint32               // all slots that have a message
	// misplaced is true if a message is in the wrong slot for meta.Slots, or does not belong to
	// the history.
	misplaced bool
	torn      bool  // the stored items are damaged, and storage is nil
	damaged   error // the first damage that was found, or nil
}

// readRoom reads a room, which is empty if it is unknown. It checks each value by itself and
// against the meta, and does not rely on the slot. A slot may still have a message from a time when
// the history had another size, or from an earlier owner. Such a message is not returned.
func readRoom(r pebble.Reader, key persistence.RoomKey) (*storedRoom, error) {
	fence, err := get(r, appendRoom(nil, prefixFence, key))
	if err != nil {
		return nil, err
	}
	meta, err := get(r, appendRoom(nil, prefixMeta, key))
	if err != nil {
		return nil, err
	}
	room := &storedRoom{}
	if fence != nil {
		if room.fence, err = persistence.DecodeFence(fence); err != nil {
			return nil, err
		}
	}
	if meta == nil {
		return room, nil
	}
	if room.meta, err = persistence.DecodeMeta(meta); err != nil {
		return nil, err
	}
	if err := room.readRecords(r, key); err != nil {
		return nil, err
	}
	if err := room.readKeys(r, key); err != nil {
		return nil, err
	}
	if err := room.readItems(r, key); err != nil {
		return nil, err
	}
	return room, nil
}

func (room *storedRoom) readRecords(r pebble.Reader, key persistence.RoomKey) error {
	var found []persistence.Record
	damaged, err := eachSlot(r, prefixRecord, key, func(slot uint32, value []byte) error {
		room.slots = append(room.slots, slot)
		rec, err := persistence.DecodeRecord(slices.Clone(value))
		if err != nil {
			return err
		}
		if rec.Seq%uint64(room.meta.Slots) != uint64(slot) {
			room.misplaced = true
		}
		if rec.Seq <= room.meta.Last.Seq && room.meta.Lineage.Admits(rec.Position) {
			found = append(found, rec)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("records: %w", err)
	}
	room.damaged = cmp.Or(room.damaged, damaged)
	room.history = longestRun(found, room.meta.Last)
	if len(room.history) < len(room.slots) {
		room.misplaced = true
	}
	if len(room.history) == 0 && room.meta.Last.Seq != 0 {
		room.damaged = cmp.Or(room.damaged, fmt.Errorf("record %v is missing: %w", room.meta.Last, persistence.ErrCorrupt))
	}
	return nil
}

// longestRun returns the longest run of messages without gaps that ends at last, oldest first. It
// sorts records.
func longestRun(records []persistence.Record, last persistence.Position) []persistence.Record {
	slices.SortFunc(records, func(a, b persistence.Record) int {
		return cmp.Or(cmp.Compare(a.Seq, b.Seq), cmp.Compare(b.Epoch, a.Epoch))
	})
	records = slices.CompactFunc(records, func(a, b persistence.Record) bool { return a.Seq == b.Seq })
	start := len(records)
	if start == 0 || records[start-1].Position != last {
		return nil
	}
	for start--; start > 0; start-- {
		older, newer := records[start-1], records[start]
		if older.Seq+1 != newer.Seq || older.Epoch > newer.Epoch {
			break
		}
	}
	return records[start:]
}

func (room *storedRoom) readKeys(r pebble.Reader, key persistence.RoomKey) error {
	damaged, err := eachSlot(r, prefixKeyEntry, key, func(slot uint32, value []byte) error {
		e, err := persistence.DecodeKeyEntry(value)
		if err != nil {
			return err
		}
		if e.Slot != slot || e.Turn > room.meta.Turn || e.At.Seq > room.meta.Last.Seq {
			return fmt.Errorf("key entry %d in slot %d of turn %d at %v, last is turn %d at %v: %w",
				e.Slot, slot, e.Turn, e.At, room.meta.Turn, room.meta.Last, persistence.ErrCorrupt)
		}
		room.keys = append(room.keys, e)
		return nil
	})
	if err != nil {
		return fmt.Errorf("keys: %w", err)
	}
	room.damaged = cmp.Or(room.damaged, damaged)
	return nil
}

// each calls visit for each value of the room with the prefix. key[suffix:] is the slot, or the key
// of the item. key and value are valid only until visit returns. If visit or Pebble reports a
// damaged value, each continues with the next value, and returns the first damage at the end. Any
// other error ends it.
func each(r pebble.Reader, prefix byte, room persistence.RoomKey, visit func(key []byte, suffix int, value []byte) error) (damaged, err error) {
	lower, upper := partBounds(prefix, room)
	skipDamage := func(err error) error {
		if !errors.Is(err, persistence.ErrCorrupt) {
			return err
		}
		damaged = cmp.Or(damaged, err)
		return nil
	}
	err = skipDamage(scan(r, lower, upper, func(it *pebble.Iterator) error {
		value, err := it.ValueAndErr()
		if err == nil {
			err = visit(it.Key(), len(lower), value)
		}
		return skipDamage(asCorrupt(err))
	}))
	return damaged, err
}

// eachSlot is each for values that are stored in slots.
func eachSlot(r pebble.Reader, prefix byte, room persistence.RoomKey, visit func(slot uint32, value []byte) error) (damaged, err error) {
	return each(r, prefix, room, func(key []byte, suffix int, value []byte) error {
		if len(key) != suffix+slotBytes {
			return nil
		}
		return visit(binary.BigEndian.Uint32(key[suffix:]), value)
	})
}

// readItems reads the items of the room. If any item is damaged or missing, room.storage stays nil,
// because the remaining items would look like a complete storage.
func (room *storedRoom) readItems(r pebble.Reader, key persistence.RoomKey) error {
	if room.meta.Items == 0 {
		return nil
	}
	var items []persistence.Item
	damaged, err := each(r, prefixItem, key, func(itemKey []byte, suffix int, value []byte) error {
		value, err := persistence.DecodeItem(value, itemKey)
		if err == nil {
			items = append(items, persistence.Item{Key: string(itemKey[suffix:]), Value: bytes.Clone(value)})
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("items: %w", err)
	}
	storage := persistence.NewStorage(items)
	if damaged == nil && (uint64(storage.Len()) != room.meta.Items || uint64(storage.Bytes()) != room.meta.Bytes) {
		damaged = fmt.Errorf("%d items of %d bytes, want %d of %d: %w",
			storage.Len(), storage.Bytes(), room.meta.Items, room.meta.Bytes, persistence.ErrCorrupt)
	}
	if damaged != nil {
		room.torn = true
		room.damaged = cmp.Or(room.damaged, damaged)
		return nil
	}
	room.storage = storage
	return nil
}
