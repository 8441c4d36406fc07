package pebblestore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parlor-sse/parlor/persistence"
)

// erase removes what the erasure names from the messages and keys that the room had before the
// batch. It has to come before the batch's other changes of the room, which may use the same slots.
func (b *batch) erase(room persistence.RoomKey, e *persistence.Erasure) {
	if e.Keys {
		b.deletePart(prefixKeyEntry, room)
	}
	if e.Through == 0 && len(e.Seqs) == 0 {
		return
	}
	_, err := eachSlot(b.store.db, prefixRecord, room, func(slot uint32, value []byte) error {
		b.key = appendSlot(b.key[:0], prefixRecord, room, slot)
		switch r, err := persistence.DecodeRecord(value); {
		case errors.Is(err, persistence.ErrCorrupt): // nobody knows which message it is
			b.delete(b.key)
		case err != nil:
			return err
		case e.Changes(r):
			b.noteRemoved(part{prefixRecord, room}, int64(len(value)))
			b.value = persistence.AppendRecord(b.value[:0], &persistence.Record{Position: r.Position, Time: r.Time})
			b.set(b.key, b.value)
		}
		return nil
	})
	if err != nil {
		b.check(fmt.Errorf("erase messages of room %q: %w", room, err))
	}
}

// floors are the store's persistence.Floors, all of which are in memory. A floor rises there before
// it is durable. That is safe, because a floor that is too high only makes epochs higher.
type floors struct {
	mu  sync.Mutex
	all persistence.Floors // guarded by mu
}

func (f *floors) of(room persistence.RoomKey) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.all.Of(room)
}

// raiseFloor raises the floor of a room that is forgotten.
func (b *batch) raiseFloor(room persistence.RoomKey, epoch uint64) {
	f := &b.store.floors
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.all.Raise(room, epoch) {
		b.key = binary.BigEndian.AppendUint16(append(b.key[:0], keyFloor...), uint16(f.all.Group(room)))
		b.set(b.key, binary.BigEndian.AppendUint64(b.value[:0], epoch))
	}
}

// read reads the floors while the store is opened. It returns an epoch above all that rooms can have
// taken because of them.
func (f *floors) read(r pebble.Reader) (unused uint64, err error) {
	err = scan(r, []byte(keyFloor), []byte(keyFloor+"\xff"), func(it *pebble.Iterator) error {
		value, err := it.ValueAndErr()
		if err != nil {
			return asCorrupt(err)
		}
		group := it.Key()[len(keyFloor):]
		if len(group) != 2 || int(binary.BigEndian.Uint16(group)) >= len(f.all) || len(value) != 8 {
			return fmt.Errorf("floor %q: %w", it.Key(), persistence.ErrCorrupt)
		}
		f.all[binary.BigEndian.Uint16(group)] = binary.BigEndian.Uint64(value)
		return nil
	})
	if highest := slices.Max(f.all[:]); highest > 0 {
		unused = highest + 2
	}
	return unused, err
}
