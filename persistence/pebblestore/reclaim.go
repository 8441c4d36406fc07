package pebblestore

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// Tables are rewritten at once, whatever the budget says, if that frees one part in freedShare
	// of them. If less than a quarter of the disk is free, one in freedShareIfFull is enough. So the
	// bytes that are rewritten are in proportion to the bytes that are removed.
	freedShare       = 8
	freedShareIfFull = 32
	// pathBytes stands for the newer tables that are merged on the way to the one with the garbage.
	pathBytes = 32 << 20
	// minReclaimed is the least that can be worth rewriting a table for.
	minReclaimed = pathBytes / freedShareIfFull
)

// garbage is removed data that takes space in tables.
type garbage struct {
	part
	lower, upper []byte
	bytes        int64
}

// reclaim rewrites the tables from which much was removed. If there is much garbage all over the
// store, it makes the next sweep urgent. The caller has the token.
func (s *Store) reclaim(ctx context.Context) error {
	w := &s.sweeper
	w.reclaimed = time.Now()
	s.writing.Lock()
	w.hurried = false
	if w.removed.recent < minReclaimed {
		s.writing.Unlock()
		return nil
	}
	parts, recent, scattered := w.removed.parts, w.removed.recent, w.removed.scattered
	w.removed.parts, w.removed.scattered = nil, 0
	s.writing.Unlock()

	share := int64(freedShare)
	if free, total, err := s.Space(); err == nil && free < total/4 {
		share = freedShareIfFull
	}
	worth := func(freed int64, size uint64) bool { return freed*share >= int64(size)+pathBytes }
	size := uint64(s.db.Metrics().Total().TablesSize)
	found, small := s.measure(parts)
	scattered += small
	w.urgent = w.urgent || worth(scattered+totalOf(found), size)
	found, err := s.rewriteGarbage(ctx, found, worth)

	s.writing.Lock()
	defer s.writing.Unlock()
	if err == nil {
		w.removed.recent -= recent
	}
	w.removed.scattered += scattered
	for _, g := range found {
		w.removed.add(g.part, g.bytes)
	}
	return err
}

// measure returns how much of what was removed from the parts is in tables: the large amounts,
// sorted by key, and the sum of the small ones. Data that was short-lived never got to a table.
func (s *Store) measure(parts map[part]int64) (large []garbage, small int64) {
	for p, removed := range parts {
		g := garbage{part: p, bytes: removed}
		g.lower, g.upper = partBounds(p.prefix, p.room)
		if used, err := s.db.EstimateDiskUsage(g.lower, g.upper); err == nil {
			g.bytes = min(g.bytes, int64(used))
		}
		if g.bytes < largeRemoval {
			small += g.bytes
		} else {
			large = append(large, g)
		}
	}
	slices.SortFunc(large, func(a, b garbage) int { return bytes.Compare(a.lower, b.lower) })
	return large, small
}

func totalOf(list []garbage) (total int64) {
	for _, g := range list {
		total += g.bytes
	}
	return total
}

// rewriteGarbage compacts the garbage of each table that has enough of it, and returns the rest.
func (s *Store) rewriteGarbage(ctx context.Context, list []garbage, worth func(freed int64, size uint64) bool) ([]garbage, error) {
	if !worth(totalOf(list), 0) {
		return list, nil
	}
	if _, err := s.outwaitReaders(ctx); err != nil {
		return list, err
	}
	levels, err := s.db.SSTables()
	if err != nil {
		return list, err
	}
	for _, tables := range slices.Backward(levels) {
		for i := range tables {
			from, to := within(list, &tables[i])
			if from == to || !worth(totalOf(list[from:to]), tables[i].Size) {
				continue
			}
			if err := s.compact(ctx, list[from].lower, list[to-1].upper); err != nil {
				return list, err
			}
			list = slices.Delete(list, from, to)
		}
	}
	return list, nil
}

// within returns which entries of the sorted list overlap the table.
func within(list []garbage, t *pebble.SSTableInfo) (from, to int) {
	from, _ = slices.BinarySearchFunc(list, t.Smallest.UserKey, func(g garbage, key []byte) int { return bytes.Compare(g.upper, key) })
	for to = from; to < len(list) && bytes.Compare(list[to].lower, t.Largest.UserKey) <= 0; {
		to++
	}
	return from, to
}
