package pebblestore

import (
	"cmp"
	"errors"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parlor-sse/parlor/persistence"
)

// SizeQuery selects the rooms for Sizes.
type SizeQuery struct {
	From   persistence.RoomKey // the first room
	Prefix string              // of the names
	// Item is the key of a stored value that RoomSize.Item gets. Empty: none.
	Item string
}

// RoomSize is how much a room has stored.
type RoomSize struct {
	Room     persistence.RoomKey
	Turn     uint64 // of two replicas, the one with the higher turn is newer
	Messages uint64
	Values   uint64
	Bytes    uint64 // of its keys and values, without compression
	Item     []byte // see SizeQuery; nil if the room has no such value
	Damaged  bool   // something can't be read, so the numbers are too low
}

// Sizes calls yield for each room that has a turn, sorted by kind and name, until yield returns
// false. It reads the messages of the rooms, but not their stored values. While it runs, deleted
// data stays on the disk, so callers take a few rooms at a time.
func (s *Store) Sizes(q SizeQuery, yield func(RoomSize) bool) error {
	return s.view("sizes", true, func(snap *pebble.Snapshot) (err error) {
		_, upper := prefixBounds(prefixMeta)
		it, err := snap.NewIter(&pebble.IterOptions{LowerBound: appendRoom(nil, prefixMeta, q.From), UpperBound: upper})
		if err != nil {
			return asCorrupt(err)
		}
		defer func() { err = cmp.Or(err, asCorrupt(it.Close())) }()
		for valid := it.First(); valid; {
			room, _ := roomOf(it.Key())
			switch {
			case room.Name < q.Prefix:
				valid = it.SeekGE(appendRoom(nil, prefixMeta, persistence.RoomKey{Kind: room.Kind, Name: q.Prefix}))
			case !strings.HasPrefix(room.Name, q.Prefix):
				valid = it.SeekGE(appendRoom(nil, prefixMeta, persistence.RoomKey{Kind: room.Kind + "\x01"})) // the next kind
			default:
				size, err := sizeOf(snap, room, it, q.Item)
				if err != nil || !yield(size) {
					return err
				}
				valid = it.Next()
			}
		}
		return nil
	})
}

// sizeOf measures the room whose meta the iterator is at.
func sizeOf(r pebble.Reader, room persistence.RoomKey, at *pebble.Iterator, item string) (RoomSize, error) {
	value, _ := at.ValueAndErr() // without it, the meta is damaged
	meta, damage := persistence.DecodeMeta(value)
	name := uint64(len(at.Key()))
	size := RoomSize{Room: room, Turn: meta.Turn, Values: meta.Items, Bytes: name + uint64(len(value)) + meta.Bytes}
	for _, prefix := range []byte{prefixRecord, prefixKeyEntry} {
		if prefix == prefixRecord && meta.Last.Seq == 0 {
			continue
		}
		damaged, err := each(r, prefix, room, func(key []byte, _ int, value []byte) error {
			size.Bytes += uint64(len(key) + len(value))
			if prefix == prefixRecord {
				size.Messages++
			}
			return nil
		})
		if err != nil {
			return size, err
		}
		damage = cmp.Or(damage, damaged)
	}
	if item != "" && meta.Items > 0 {
		key := appendItem(nil, room, item)
		value, err := get(r, key)
		if value != nil {
			size.Item, err = persistence.DecodeItem(value, key)
		}
		if err != nil && !errors.Is(err, persistence.ErrCorrupt) {
			return size, err
		}
		damage = cmp.Or(damage, err)
	}
	size.Damaged = damage != nil
	return size, nil
}
