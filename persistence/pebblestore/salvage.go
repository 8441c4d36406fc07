package pebblestore

import (
	"bytes"
	"cmp"
	"context"
	"slices"

	"github.com/cockroachdb/pebble/v2"
)

// gap is a range of keys that can't be read. It includes lower, but not upper.
type gap struct{ lower, upper []byte }

// gaps are sorted, and do not overlap.
type gaps []gap

// overlap reports whether a gap has any of the keys from lower up to upper.
func (all gaps) overlap(lower, upper []byte) bool {
	i, _ := slices.BinarySearchFunc(all, lower, func(g gap, key []byte) int { return cmp.Or(bytes.Compare(g.upper, key), -1) })
	return i < len(all) && bytes.Compare(all[i].lower, upper) < 0
}

func (all gaps) contain(key []byte) bool { return len(all) > 0 && all.overlap(key, keyAfter(key)) }

// salvager reads all keys that can be read, in their order, and notes the gaps between them.
//
// An iterator ends at a damaged block, and does not say where the next one begins. So the salvager comes
// back from the end of the table until it meets the damage from the other side. It tries few places,
// because Pebble may need seconds for each error: it searches the block for a flipped bit.
type salvager struct {
	from  pebble.Reader
	visit func(key, value []byte) error
	gaps  gaps
}

// iteratorKeys is how many keys are read with one iterator. While an iterator is open, Pebble can't free
// old tables and memory.
const iteratorKeys = 1 << 18

// read reads the keys from lower up to upper, which is at most the first key with the next prefix. Its only errors are those of
// visit and ctx.
func (s *salvager) read(ctx context.Context, lower, upper []byte) error {
	for bytes.Compare(lower, upper) < 0 {
		next, damage, err := s.forward(ctx, lower, upper)
		if lower = next; err == nil && damage != nil {
			lower, err = s.pass(ctx, lower, upper, damage)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// forward reads some keys, and returns where to go on. That is where the damage begins, if it has met any.
func (s *salvager) forward(ctx context.Context, lower, upper []byte) (next []byte, damage, err error) {
	next, n := slices.Clone(lower), 0
	damage = scan(s.from, lower, upper, func(it *pebble.Iterator) error {
		value, damage := it.ValueAndErr()
		if damage != nil {
			return damage
		}
		if err = cmp.Or(ctx.Err(), s.visit(it.Key(), value)); err != nil {
			return errStop
		}
		next = append(append(next[:0], it.Key()...), 0)
		if n++; n == iteratorKeys {
			return errStop
		}
		return nil
	})
	if damage == nil && n < iteratorKeys {
		next = upper
	}
	return next, damage, cmp.Or(err, ctx.Err())
}

// pass gets past the damage that a read from lower on has met, and returns where to go on.
func (s *salvager) pass(ctx context.Context, lower, upper []byte, damage error) (next []byte, err error) {
	if info := pebble.ExtractDataCorruptionInfo(damage); info != nil && info.Bounds.Start != nil {
		first, end := slices.Clone(info.Bounds.Start), keyAfter(info.Bounds.End.Key)
		if between(lower, first, upper) { // the iterator has looked ahead into the table
			return first, s.read(ctx, lower, first)
		}
		if between(lower, end, upper) {
			upper = end
		}
	}
	next, other := s.backward(lower, upper)
	if other != nil && other.Error() != damage.Error() { // there may be sound blocks between the two
		if middle := s.roomBetween(lower, next); middle != nil {
			return middle, s.read(ctx, lower, middle)
		}
	}
	if bytes.Equal(next, lower) {
		next = keyAfter(lower)
	}
	s.gaps = append(s.gaps, gap{lower, next})
	return next, nil
}

func between(lower, key, upper []byte) bool {
	return bytes.Compare(lower, key) < 0 && bytes.Compare(key, upper) < 0
}

// backward returns the lowest key from which everything up to upper can be read, and the damage before it.
func (s *salvager) backward(lower, upper []byte) (first []byte, damage error) {
	it, err := s.from.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		return upper, asCorrupt(err)
	}
	first = slices.Clone(upper)
	for valid := it.Last(); valid; valid = it.Prev() {
		first = append(first[:0], it.Key()...)
	}
	return first, asCorrupt(it.Close())
}

// maxCandidates is among how many rooms roomBetween chooses.
const maxCandidates = 4096

// roomBetween returns the key at which a room begins in the middle between two keys, or nil if it knows none.
func (s *salvager) roomBetween(lower, upper []byte) []byte {
	prefix, index := lower[0], byte(prefixMeta)
	if prefix == prefixMeta {
		index = prefixRecord
	}
	var found [][]byte
	from, to := withPrefix(index, gap{lower, upper})
	_ = scan(s.from, from, to, func(it *pebble.Iterator) error { // the rooms before other damage are enough
		key := appendRoom(nil, prefix, ownerOf(it.Key()))
		if between(lower, key, upper) && (len(found) == 0 || !bytes.Equal(found[len(found)-1], key)) {
			found = append(found, key)
		}
		if len(found) == maxCandidates {
			return errStop
		}
		return nil
	})
	if len(found) == 0 {
		return nil
	}
	return found[len(found)/2]
}

// withPrefix returns the bounds of the keys with another prefix for the rooms that a gap touches.
func withPrefix(prefix byte, g gap) (lower, upper []byte) {
	if lower, upper = appendRoom(nil, prefix, ownerOf(g.lower)), []byte{prefix + 1}; g.upper[0] == g.lower[0] {
		_, upper = partBounds(prefix, ownerOf(g.upper))
	}
	return lower, upper
}
