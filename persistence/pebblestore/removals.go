package pebblestore

import (
	"encoding/binary"
	"time"

	"github.com/parlor-sse/parlor/persistence"
)

// removals is what was deleted or erased, but may still be in the files of the store.
type removals struct {
	any       bool           // something was removed since the last sweep began
	parts     map[part]int64 // removed bytes, by where they are
	scattered int64          // removed bytes that are in no entry of parts
	recent    int64          // bytes that were removed since reclaim last looked
}

// part is all keys of a room that have one prefix.
type part struct {
	prefix byte
	room   persistence.RoomKey
}

const (
	// From manyParts on, only removals of largeRemoval bytes get an entry in removals.parts. From
	// maxParts on, none does.
	manyParts    = 4 << 10
	maxParts     = 16 << 10
	largeRemoval = 16 << 10
	// roomBytes is about what the meta, the fence and the object id of a room take.
	roomBytes = 128
)

// add counts bytes that were removed from a part. The zero part means any place.
func (r *removals) add(p part, bytes int64) {
	_, known := r.parts[p]
	hasSpace := len(r.parts) < manyParts || len(r.parts) < maxParts && bytes >= largeRemoval
	if p == (part{}) || !known && !hasSpace {
		r.scattered += bytes
		return
	}
	if r.parts == nil {
		r.parts = make(map[part]int64)
	}
	r.parts[p] += bytes
}

// noteRemoved records that the batch deletes or blanks about so many bytes of a part, so that they
// leave the files later. The batch itself stores that a sweep is owed, so no crash can lose that.
func (b *batch) noteRemoved(p part, bytes int64) {
	w := &b.store.sweeper
	w.removed.any = true
	w.removed.recent += bytes
	w.removed.add(p, bytes)
	if owed := w.removed.owed(); owed > w.saved.owed {
		w.saved.owed = owed
		b.set([]byte(keySweep), w.saved.append(nil))
	}
	w.soon()
}

// noteDeletes is noteRemoved for the items that a turn deletes. Their sizes follow from the heads.
func (b *batch) noteDeletes(w *persistence.Write) {
	c := w.Turn.Change
	if len(c.Deletes) == 0 {
		return
	}
	bytes := b.readOld(w.Room).itemBytes() - int64(w.Head.Bytes)
	for _, it := range c.Puts {
		bytes += int64(len(it.Key) + len(it.Value))
	}
	b.noteRemoved(part{prefixItem, w.Room}, max(bytes, 0))
}

// itemBytes returns the size of the items. If that is unknown, it returns a large one, which reclaim
// corrects.
func (old oldRoom) itemBytes() int64 { return int64(min(old.bytes, 1<<32)) }

// owed says how urgently a store that has just been opened needs a sweep.
type owed byte

const (
	owedNothing owed = iota
	owedErasure      // when the budget allows it
	owedSpace        // at once, because much was removed, and nobody knows any more where
)

func (r *removals) owed() owed {
	switch {
	case !r.any:
		return owedNothing
	case r.recent < minReclaimed:
		return owedErasure
	}
	return owedSpace
}

// sweepState is the value of keySweep.
type sweepState struct {
	owed      owed
	notBefore time.Time // when the budget allows the next sweep
}

func (s sweepState) append(dst []byte) []byte {
	return binary.BigEndian.AppendUint64(append(dst, byte(s.owed)), uint64(s.notBefore.Unix()))
}

// decodeSweepState reads the value of keySweep. Stores of releases without sweeps have none, and may
// be full of deleted data.
func decodeSweepState(value []byte) sweepState {
	if len(value) != 1+timeBytes {
		return sweepState{owed: owedSpace}
	}
	return sweepState{owed: owed(value[0]), notBefore: time.Unix(int64(binary.BigEndian.Uint64(value[1:])), 0)}
}
