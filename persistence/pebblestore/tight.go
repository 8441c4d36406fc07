package pebblestore

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// readerPatience is how long commits wait for readers, so that dead tables can be dropped.
const readerPatience = 200 * time.Millisecond

// makeSpace frees what can be freed without writing: logs that wait to be reused, and tables of which
// everything is deleted. On a disk that is nearly full, there may be no space to rewrite even one table
// before that. The caller has the token.
func (s *Store) makeSpace(ctx context.Context) error {
	if !s.files.tight(s.dir) {
		return nil
	}
	if err := s.removeSpareLogs(); err != nil {
		return err
	}
	levels, err := s.db.SSTables()
	if err != nil {
		return err
	}
	for _, t := range slices.Concat(levels...) {
		span := pebble.KeyRange{Start: t.Smallest.UserKey, End: keyAfter(t.Largest.UserKey)}
		empty, err := s.isEmpty(span)
		if err == nil && empty {
			err = s.dropIfEmpty(ctx, span)
		}
		if errors.Is(err, errReaders) {
			break // the compactions wait for them, and don't keep commits waiting meanwhile
		}
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
	}
	return s.removeSpareLogs()
}

// removeSpareLogs removes the logs that Pebble keeps only to reuse them. It does nothing while a new
// log is being begun, because Pebble's count of the logs in use is then too low.
func (s *Store) removeSpareLogs() error {
	begun := s.disk.newestLog.Load()
	inUse := int(s.db.Metrics().WAL.Files)
	logs, err := s.list(logFiles)
	numbers := slices.Sorted(maps.Keys(logs))
	if err != nil || inUse < 1 || len(numbers) <= inUse || s.files.retireLogs() != begun {
		return err
	}
	return s.removeBelow(logFiles, numbers[len(numbers)-inUse])
}

func (s *Store) isEmpty(span pebble.KeyRange) (bool, error) {
	empty := true
	err := scan(s.db, span.Start, span.End, func(*pebble.Iterator) error {
		empty = false
		return errStop
	})
	return empty, err
}

// dropIfEmpty cuts a range of keys out of all tables, unless it has a key. That also changes older
// snapshots, so it is left undone if one stays open.
func (s *Store) dropIfEmpty(ctx context.Context, span pebble.KeyRange) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if empty, err := s.isEmpty(span); err != nil || !empty {
		return err
	}
	patient, cancel := context.WithTimeout(ctx, readerPatience)
	defer cancel()
	if _, err := s.outwaitReaders(patient); err != nil {
		return errReaders
	}
	return s.db.Excise(ctx, span)
}

var errReaders = errors.New("a backup or another reader still needs the deleted data")
