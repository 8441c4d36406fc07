package pebblestore

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// rewriteTables makes sure that no live table has what was removed before the call.
//
// A deletion only hides older values. Both disappear when a compaction brings them together in the
// lowest level, and no snapshot needs them. So all tables are first pushed down to that level. Some
// tables there still have deletions, because they were only moved, or because of a snapshot. These
// are then touched, so that the next round rewrites them.
func (s *Store) rewriteTables(ctx context.Context) error {
	for touched := false; ; touched = true {
		horizon, err := s.outwaitReaders(ctx)
		if err != nil {
			return err
		}
		if err := s.flush(); err != nil {
			return err
		}
		if err := s.pushDown(ctx, horizon); err != nil {
			return err
		}
		// After the first round, deletions in the lowest level are newer than the call. But a
		// touch, which has a key of the table, may itself have been moved there.
		if more, err := s.touchTables(!touched); err != nil || !more {
			return err
		}
	}
}

// outwaitReaders waits until no snapshot is older than the call. It returns the horizon: all writes
// before the call have lower sequence numbers.
func (s *Store) outwaitReaders(ctx context.Context) (horizon pebble.SeqNum, err error) {
	b := s.db.NewBatch()
	defer b.Close()
	if err := errors.Join(b.LogData(nil, nil), b.Commit(pebble.NoSync)); err != nil {
		return 0, err
	}
	horizon = b.SeqNum()
	return horizon, poll(ctx, func() (bool, error) {
		open := s.db.Metrics().Snapshots
		return open.Count == 0 || open.EarliestSeqNum >= horizon, nil
	})
}

// poll waits until done returns true or an error. Pebble has no events for what a sweep waits for.
func poll(ctx context.Context, done func() (bool, error)) error {
	for pause := time.Millisecond; ; pause = min(2*pause, time.Second) {
		if ok, err := done(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pause):
		}
	}
}

// pushDown compacts until only the lowest level has writes from before the horizon. It takes one
// table at a time, because a compaction needs space for its results before it frees any.
func (s *Store) pushDown(ctx context.Context, horizon pebble.SeqNum) error {
	for {
		levels, err := s.db.SSTables()
		if err != nil {
			return err
		}
		upper := slices.Concat(levels[:len(levels)-1]...)
		i := slices.IndexFunc(upper, func(t pebble.SSTableInfo) bool { return t.SmallestSeqNum < horizon })
		if i < 0 {
			return nil
		}
		key := upper[i].Smallest.UserKey
		if err := s.compact(ctx, key, keyAfter(key)); err != nil {
			return err
		}
		// Sweeping a large store takes long, and space must come back meanwhile.
		if time.Since(s.sweeper.reclaimed) > sweepDelay {
			if err := s.reclaim(ctx); err != nil {
				return err
			}
		}
	}
}

// compact merges the tables with keys from lower to upper, level by level.
func (s *Store) compact(ctx context.Context, lower, upper []byte) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	// If one of Pebble's own compactions fails again and again, this one would never get its turn.
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	s.disk.onFailure.Store(&cancel)
	err := s.db.Compact(ctx, lower, upper, false)
	if errors.Is(err, context.Canceled) {
		err = context.Cause(ctx)
	}
	return asCorrupt(err)
}

// keyAfter returns the lowest key that is higher than key.
func keyAfter(key []byte) []byte { return append(slices.Clip(key), 0) }

// touchTables writes something without effect into the key range of tables in the lowest level, and
// reports whether there were such tables. These are the tables with earlier touches and, if all is
// true, those with deletions or old values.
//
// A touch deletes range keys, which are a feature of Pebble that the store does not use.
func (s *Store) touchTables(all bool) (touched bool, err error) {
	levels, err := s.db.SSTables(pebble.WithProperties())
	if err != nil {
		return false, asCorrupt(err)
	}
	for _, t := range levels[len(levels)-1] {
		p := t.Properties
		if p.NumRangeKeyDels > 0 || all && (p.NumDeletions > 0 || p.SnapshotPinnedKeys > 0 || t.Virtual) {
			if err := s.db.RangeKeyDelete(t.Smallest.UserKey, keyAfter(t.Smallest.UserKey), pebble.NoSync); err != nil {
				return false, err
			}
			touched = true
		}
	}
	return touched, nil
}
