package pebblestore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parlor-sse/parlor/persistence"
)

// view calls read with a snapshot of the store that contains only durable writes. The name is used
// in errors. Without the journal, the messages, idempotency keys and metas of rooms may be old.
func (s *Store) view(name string, withJournal bool, read func(*pebble.Snapshot) error) error {
	if err := s.gate.enter(); err != nil {
		return err
	}
	defer s.gate.leave()
	snap, err := s.snapshotBetweenCommits(func() bool { return withJournal })
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if err := errors.Join(read(snap), snap.Close()); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// Rooms implements persistence.Store.
func (s *Store) Rooms(from persistence.RoomKey, yield func(persistence.RoomKey, persistence.Position) bool) error {
	return s.view("rooms", true, func(snap *pebble.Snapshot) error { return walkRooms(snap, from, yield) })
}

// Heads implements persistence.HeadStore.
func (s *Store) Heads(from persistence.RoomKey, yield func(persistence.RoomKey, persistence.Head) bool) error {
	return s.view("heads", true, func(snap *pebble.Snapshot) error {
		return walkMetas(snap, from, func(room persistence.RoomKey, value []byte) (bool, error) {
			if value == nil {
				return yield(room, persistence.Head{}), nil
			}
			meta, err := persistence.DecodeMeta(value)
			if errors.Is(err, persistence.ErrCorrupt) {
				return true, nil
			}
			return err == nil && yield(room, meta.Head), err
		})
	})
}

// Alarms implements persistence.Store.
func (s *Store) Alarms(until int64, yield func(persistence.RoomKey, int64) bool) error {
	return s.view("alarms", false, func(snap *pebble.Snapshot) error { return walkAlarms(snap, until, yield) })
}

// Find implements persistence.Store.
func (s *Store) Find(kind, objectID string) (room persistence.RoomKey, found bool, err error) {
	if persistence.CheckObjectID(kind, objectID) != nil {
		if err = s.gate.enter(); err == nil {
			s.gate.leave()
		}
		return room, false, err
	}
	err = s.view("find "+objectID, false, func(snap *pebble.Snapshot) (err error) {
		room, found, err = find(snap, kind, objectID)
		return err
	})
	return room, found, err
}

// find returns the room with the object id. The id must be valid for the kind.
func find(r pebble.Reader, kind, objectID string) (persistence.RoomKey, bool, error) {
	name, err := get(r, appendID(nil, kind, objectID))
	if err != nil {
		return persistence.RoomKey{}, false, err
	}
	if name != nil {
		room := persistence.RoomKey{Kind: kind, Name: string(name)}
		if room.ObjectID() != objectID {
			return persistence.RoomKey{}, false, fmt.Errorf("it is not the id of %q: %w", room, persistence.ErrCorrupt)
		}
		return room, true, nil
	}
	room := persistence.RoomKey{Kind: kind, Name: objectID}
	meta, err := get(r, appendRoom(nil, prefixMeta, room))
	if err != nil || meta == nil {
		return persistence.RoomKey{}, false, err
	}
	return room, true, nil
}

// walkAlarms calls yield for all alarms at until or earlier, the earliest first.
func walkAlarms(r pebble.Reader, until int64, yield func(persistence.RoomKey, int64) bool) error {
	if until < 0 {
		return nil
	}
	upper := binary.BigEndian.AppendUint64([]byte{prefixAlarm}, uint64(until)+1)
	return scan(r, []byte{prefixAlarm}, upper, func(it *pebble.Iterator) error {
		room, at, ok := alarmOf(it.Key())
		if !ok {
			return fmt.Errorf("alarm key %q: %w", it.Key(), persistence.ErrCorrupt)
		}
		if !yield(room, at) {
			return errStop
		}
		return nil
	})
}

// walkRooms calls yield for all rooms, beginning with from, with the position of the newest message.
// If the meta is damaged, the position is zero, and Load returns the error.
func walkRooms(r pebble.Reader, from persistence.RoomKey, yield func(persistence.RoomKey, persistence.Position) bool) error {
	return walkMetas(r, from, func(room persistence.RoomKey, meta []byte) (bool, error) {
		var last persistence.Position
		if meta != nil {
			var err error
			if last, err = persistence.DecodeLast(meta); err != nil && !errors.Is(err, persistence.ErrCorrupt) {
				return false, err
			}
		}
		return yield(room, last), nil
	})
}

// metaVisitor gets the stored form of a room's meta, or nil if the room has only a fence. It reports
// whether the walk continues.
type metaVisitor func(room persistence.RoomKey, meta []byte) (more bool, err error)

// walkMetas visits all rooms, beginning with from. It merges the rooms that have a meta with those
// that have a fence.
func walkMetas(r pebble.Reader, from persistence.RoomKey, visit metaVisitor) error {
	metas, err := newRoomWalk(r, prefixMeta, from)
	if err != nil {
		return err
	}
	fences, err := newRoomWalk(r, prefixFence, from)
	if err != nil {
		return errors.Join(err, metas.close())
	}
	return errors.Join(mergeRooms(metas, fences, visit), fences.close(), metas.close())
}

func mergeRooms(metas, fences *roomWalk, visit metaVisitor) error {
	// If one walk fails, both end, because the other one alone would show only some of the rooms.
	// The failed walk returns its error when it is closed.
	for (metas.valid || fences.valid) && !metas.failed() && !fences.failed() {
		order := metas.compare(fences)
		at := metas
		if order > 0 {
			at = fences
		}
		key, ok := roomOf(at.it.Key())
		if !ok {
			return fmt.Errorf("room key %q: %w", at.it.Key(), persistence.ErrCorrupt)
		}
		var meta []byte
		if order <= 0 {
			var err error
			if meta, err = metas.it.ValueAndErr(); err != nil {
				return fmt.Errorf("room %q: %w", key, asCorrupt(err))
			}
		}
		if more, err := visit(key, meta); err != nil {
			return fmt.Errorf("room %q: %w", key, err)
		} else if !more {
			return nil
		}
		if order <= 0 {
			metas.next()
		}
		if order >= 0 {
			fences.next()
		}
	}
	return nil
}

// roomWalk iterates over the values with one prefix, in the order of their rooms.
type roomWalk struct {
	it    *pebble.Iterator
	valid bool
}

func newRoomWalk(r pebble.Reader, prefix byte, from persistence.RoomKey) (*roomWalk, error) {
	it, err := r.NewIter(&pebble.IterOptions{
		LowerBound: appendRoom(nil, prefix, from),
		UpperBound: []byte{prefix + 1},
	})
	if err != nil {
		return nil, asCorrupt(err)
	}
	return &roomWalk{it: it, valid: it.First()}, nil
}

func (w *roomWalk) next() { w.valid = w.it.Next() }

func (w *roomWalk) failed() bool { return !w.valid && w.it.Error() != nil }

// compare compares the current rooms of two walks. A walk that has ended comes after all rooms.
func (w *roomWalk) compare(other *roomWalk) int {
	switch {
	case !other.valid:
		return -1
	case !w.valid:
		return 1
	}
	return bytes.Compare(w.it.Key()[1:], other.it.Key()[1:])
}

// close ends the walk and returns its error.
func (w *roomWalk) close() error { return asCorrupt(w.it.Close()) }
