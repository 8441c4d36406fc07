package persistence

import (
	"slices"

	"github.com/cespare/xxhash/v2"
)

// Erasure says what a turn erases of the room's past. An erased message keeps its position and its
// time, and has no event name and no data.
type Erasure struct {
	Through uint64   // all messages up to this seq, which may be in the same turn
	Seqs    []uint64 // and these
	Keys    bool     // all idempotency keys of earlier turns
}

// IsZero reports whether nothing is erased.
func (e *Erasure) IsZero() bool { return e.Through == 0 && len(e.Seqs) == 0 && !e.Keys }

// Has reports whether the message with this seq is erased.
func (e *Erasure) Has(seq uint64) bool { return seq <= e.Through || slices.Contains(e.Seqs, seq) }

// With returns what both erasures erase. It changes neither.
func (e *Erasure) With(other *Erasure) Erasure {
	return Erasure{Through: max(e.Through, other.Through), Seqs: slices.Concat(e.Seqs, other.Seqs), Keys: e.Keys || other.Keys}
}

// Changes reports whether the erasure has something to remove from the message.
func (e *Erasure) Changes(r Record) bool { return len(r.Event)+len(r.Data) > 0 && e.Has(r.Seq) }

// Apply returns the messages as they are after the erasure. It does not change the slice.
func (e *Erasure) Apply(records []Record) []Record {
	if !slices.ContainsFunc(records, e.Changes) {
		return records
	}
	records = slices.Clone(records)
	for i, r := range records {
		if e.Has(r.Seq) {
			records[i] = Record{Position: r.Position, Time: r.Time}
		}
	}
	return records
}

// Floors keeps the ids of rooms that were forgotten from being given out again, without keeping the
// rooms' names. Each room belongs to one of a fixed number of groups. The floor of a group is the
// highest epoch that any forgotten room of the group has had.
type Floors [1024]uint64

// Group returns the index of the room's floor. Stores keep floors under this index, so it must never
// change.
func (f *Floors) Group(room RoomKey) int {
	return int(xxhash.Sum64String(room.Name) % uint64(len(f)))
}

// Of returns the floor of the room.
func (f *Floors) Of(room RoomKey) uint64 { return f[f.Group(room)] }

// Raise raises the floor of the room to the epoch, and reports whether it was lower.
func (f *Floors) Raise(room RoomKey, epoch uint64) bool {
	floor := &f[f.Group(room)]
	if epoch <= *floor {
		return false
	}
	*floor = epoch
	return true
}
