package pebblestore

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parlor-sse/parlor/persistence"
)

// Store is a persistence.Store on disk. The contract of its methods is described there.
type Store struct {
	// Static after Open.
	cfg     Config
	log     *slog.Logger
	metrics *storeMetrics
	dir     string
	disk    *disk
	files   *files
	lock    *pebble.Lock
	db      *pebble.DB
	life    persistence.Life
	sync    *pebble.WriteOptions

	gate   *gate
	floors floors
	failed atomic.Pointer[error] // first fatal error; nil while there is none

	// writing is locked while rooms are written: by Commit, for a checkpoint, and by Load when it
	// moves messages to other slots. It is locked before the gate.
	writing sync.Mutex
	scratch scratch // guarded by writing
	journal journal
	sweeper sweeper

	backlog      backlog
	savingDamage sync.Mutex
}

var _ persistence.Store = (*Store)(nil)

// Life implements persistence.Store.
func (s *Store) Life() persistence.Life { return s.life }

// Trouble returns why the store can't write at present. It never waits for the disk.
func (s *Store) Trouble() DiskTrouble { return s.disk.trouble() }

// Space returns how many bytes of the disk with the data directory are free, and how many it has. It
// may wait for the disk.
func (s *Store) Space() (free, total uint64, err error) {
	usage, err := s.cfg.FS.GetDiskUsage(s.dir)
	return usage.AvailBytes, usage.TotalBytes, err
}

// fatal is called after an error that leaves the store in an unknown state. It logs the first such
// error, and calls Config.Fatal to end the process.
func (s *Store) fatal(err error) {
	if s.failed.CompareAndSwap(nil, &err) {
		s.log.Error("a write to the disk failed, and the process ends", "err", err)
	}
	s.cfg.Fatal(err)
	s.Hurry() // commits that wait get the error
}

// failure returns the first fatal error, or nil.
func (s *Store) failure() error {
	if err := s.failed.Load(); err != nil {
		return fmt.Errorf("store failed: %w", *err)
	}
	return nil
}

// Close implements persistence.Store. It waits for the running calls, and then writes the memtables
// to disk, which may take up to a minute. If that fails, the store is closed, but not cleanly.
// After Config.Fatal was called, Close writes nothing, and the directory stays locked.
func (s *Store) Close() error {
	s.sweeper.stop()
	s.Hurry()
	if err := s.gate.close(); err != nil {
		return err
	}
	if timer := s.sweeper.timer; timer != nil {
		timer.Stop()
	}
	close(s.disk.stopped)
	s.metrics.set.Unregister()
	if err := s.close(); err != nil {
		return fmt.Errorf("close store %q: %w", s.dir, err)
	}
	return nil
}

func (s *Store) close() error {
	err := s.failure()
	if err == nil {
		err = s.checkpointLocked()
	}
	if err == nil {
		err = s.flush()
	}
	if failure := s.failure(); failure != nil {
		return failure
	}
	err = errors.Join(err, s.db.Close())
	if err == nil {
		err = markClean(s.cfg.FS, s.dir)
	}
	return errors.Join(err, s.lock.Close())
}

// get returns a copy of the value, or nil if the key does not exist.
func get(r pebble.Reader, key []byte) ([]byte, error) {
	value, closer, err := r.Get(key)
	if errors.Is(err, pebble.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, asCorrupt(err)
	}
	value = append(make([]byte, 0, len(value)), value...)
	return value, closer.Close()
}

// errStop ends a scan early, without an error.
var errStop = errors.New("stop the scan")

// scan calls visit for each key from lower up to upper, which is not included, until visit returns
// an error.
func scan(r pebble.Reader, lower, upper []byte, visit func(*pebble.Iterator) error) (err error) {
	it, err := r.NewIter(&pebble.IterOptions{LowerBound: lower, UpperBound: upper})
	if err != nil {
		return asCorrupt(err)
	}
	defer func() { err = cmp.Or(err, asCorrupt(it.Close())) }() // Close returns errors of reads, too
	for valid := it.First(); valid; valid = it.Next() {
		if err := visit(it); err == errStop {
			break
		} else if err != nil {
			return err
		}
	}
	return nil
}

// asCorrupt adds persistence.ErrCorrupt to an error that Pebble returns for damaged data. It does
// not change other errors.
func asCorrupt(err error) error {
	if err == nil || !pebble.IsCorruptionError(err) {
		return err
	}
	return fmt.Errorf("%w: %w", persistence.ErrCorrupt, firstLine{err})
}

// firstLine is an error of Pebble without its further lines, which mean nothing to an operator.
type firstLine struct{ error }

func (e firstLine) Error() string {
	line, _, _ := strings.Cut(e.error.Error(), "\n")
	return line
}

func (e firstLine) Unwrap() error { return e.error }
