package pebblestore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parlor-sse/parlor/persistence"
)

// Damaged returns the rooms that are damaged in the draft, or missing because of damage, sorted.
func (d *Draft) Damaged() []persistence.RoomKey { return sortedRooms(d.damaged) }

// Forget removes a room from the draft.
func (d *Draft) Forget(room persistence.RoomKey) error {
	return d.store.Commit([]persistence.Write{{Room: room, Forget: true}})
}

// changeBytes is the approximate size of the turns that Change writes.
const changeBytes = persistence.MaxChangeBytes / 2

// Change changes the stored values and the alarm of a room, which need not exist. The change may be
// larger than that of one turn.
func (d *Draft) Change(room persistence.RoomKey, c persistence.Change) error {
	s, err := d.view().Load(room)
	if err != nil {
		return err
	}
	if s.Torn {
		return fmt.Errorf("change room %q: %w", room, persistence.ErrCorrupt)
	}
	head, storage := s.Head, s.Storage.Clone()
	for more := true; more; more = len(c.Puts)+len(c.Deletes) > 0 {
		puts, deletes, size := 0, 0, 0
		for ; puts < len(c.Puts) && size < changeBytes; puts++ {
			size += len(c.Puts[puts].Key) + len(c.Puts[puts].Value)
		}
		for ; deletes < len(c.Deletes) && size < changeBytes; deletes++ {
			size += len(c.Deletes[deletes])
		}
		turn := &persistence.Turn{Change: &persistence.Change{Clear: c.Clear, Puts: c.Puts[:puts], Deletes: c.Deletes[:deletes], Alarm: c.Alarm}}
		storage.Apply(turn.Change)
		head = head.After(turn, storage)
		if err := d.store.Commit([]persistence.Write{{Room: room, Turn: turn, Head: head}}); err != nil {
			return err
		}
		c = persistence.Change{Puts: c.Puts[puts:], Deletes: c.Deletes[deletes:]}
	}
	return nil
}

// copyFence makes Merge prefer the room of a Supplement to all replicas.
var copyFence = persistence.Fence{Promised: 1, Accepted: 1, Birth: 1, Ring: math.MaxUint64, AcceptedRing: math.MaxUint64}

// adoptCopies turns what a Supplement has added to the backup into rooms.
func (d *Draft) adoptCopies(ctx context.Context) error {
	var (
		room  persistence.RoomKey
		lower []byte // of the keys of room; nil before the first one
		items []persistence.Item
	)
	adopt := func() error {
		if lower == nil {
			return nil
		}
		storage := persistence.NewStorage(items)
		head := persistence.Head{Turn: 1, Uneven: true, Items: uint64(storage.Len()), Bytes: uint64(storage.Bytes())}
		delete(d.damaged, room)
		return d.store.Commit([]persistence.Write{{Room: room, Fence: &copyFence, Copy: &persistence.Snapshot{Head: head, Storage: storage}}})
	}
	first, end := prefixBounds(prefixCopy)
	err := scan(d.store.db, first, end, func(it *pebble.Iterator) error {
		value, err := it.ValueAndErr()
		if lower != nil && bytes.HasPrefix(it.Key(), lower) {
			items = append(items, persistence.Item{Key: string(it.Key()[len(lower):]), Value: slices.Clone(value)})
			return err
		}
		err = errors.Join(err, ctx.Err(), adopt())
		room, lower, items = ownerOf(it.Key()), slices.Clone(it.Key()), nil
		return err
	})
	if err := errors.Join(err, adopt()); err != nil || lower == nil {
		return err
	}
	b := d.store.newBatch()
	b.deleteRange(first, end)
	return b.commit(pebble.NoSync)
}

// repair makes a sound store from the backup of a damaged one. It removes rooms that lack stored values,
// because they could never start, and the keys of rooms without a meta. It makes the indexes again.
func (d *Draft) repair(ctx context.Context) error {
	s := d.store
	b := s.newBatch()
	write := func(least int) (err error) {
		if b.changes.Len() >= least {
			err = b.commit(pebble.NoSync)
			b = s.newBatch()
		}
		return errors.Join(err, ctx.Err())
	}
	b.deleteRange(prefixBounds(prefixAlarm))
	b.deleteRange(prefixBounds(prefixID))
	lower, upper := prefixBounds(prefixMeta)
	err := scan(s.db, lower, upper, func(it *pebble.Iterator) error {
		key := ownerOf(it.Key())
		switch room, err := readRoom(s.db, key); {
		case errors.Is(err, persistence.ErrCorrupt), err == nil && room.torn:
			d.damaged[key] = true
			b.delete(it.Key())
		case err != nil:
			return err
		default:
			b.putID(key)
			if at := room.meta.Alarm.At; at != 0 {
				b.set(appendAlarm(nil, at, key), nil)
			}
		}
		return write(upgradeBatch)
	})
	if err := errors.Join(err, write(0)); err != nil {
		return err
	}
	for _, prefix := range []byte{prefixFence, prefixKeyEntry, prefixRecord, prefixItem} {
		var last persistence.RoomKey
		var meta []byte
		lower, upper := prefixBounds(prefix)
		err := scan(s.db, lower, upper, func(it *pebble.Iterator) (err error) {
			if room := ownerOf(it.Key()); room != last {
				last = room
				meta, err = get(s.db, appendRoom(nil, prefixMeta, room))
			}
			if err == nil && meta == nil {
				b.delete(it.Key())
			}
			return errors.Join(err, write(upgradeBatch))
		})
		if err != nil {
			return err
		}
	}
	return write(0)
}
