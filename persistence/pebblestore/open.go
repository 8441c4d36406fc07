package pebblestore

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parlor-sse/parlor/persistence"
)

// Open opens the store in dir. If there is none, it creates one, in a directory with mode 0700. The
// caller must close the store.
//
// The error is persistence.ErrLocked if another process has opened the store, persistence.ErrFormat
// if a newer program wrote it, persistence.ErrCorrupt if it is damaged as a whole, and
// ErrUnfinished if a restore or a recovery was interrupted.
func Open(dir string, cfg Config) (s *Store, err error) {
	defer wrap(&err, "open store %q", dir)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	return open(dir, cfg)
}

// wrap adds a description of the operation to an error, if there is one.
func wrap(err *error, format string, args ...any) {
	if *err != nil {
		*err = fmt.Errorf("%s: %w", fmt.Sprintf(format, args...), *err)
	}
}

func open(dir string, cfg Config) (*Store, error) {
	dir, err := cfg.absolute(dir)
	if err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	s := &Store{cfg: cfg, log: cfg.Logger, dir: dir, gate: newGate(), sync: pebble.NoSync}
	if cfg.Sync {
		s.sync = pebble.Sync
	}
	s.metrics = newStoreMetrics(s)
	s.disk = newDisk(s.log, s.metrics)
	s.disk.tablesChanged, s.disk.damageChanged = s.tablesChanged, s.damageChanged
	s.sweeper.init(cfg.sweepDelay)

	if err := makeDir(cfg.FS, dir); err != nil {
		return nil, fmt.Errorf("create directory: %w", err)
	}
	lock, err := lockDir(cfg.FS, dir)
	if err != nil {
		return nil, err
	}
	s.lock = lock
	if err := s.openLocked(); err != nil {
		return nil, errors.Join(err, s.undoOpen())
	}
	if err := s.metrics.set.Register(cfg.Registerer); err != nil {
		return nil, errors.Join(err, s.undoOpen())
	}
	s.startSweeper()
	s.watchBacklog()
	return s, nil
}

// openLocked opens the store after its directory was locked.
func (s *Store) openLocked() error {
	if s.cfg.draft == nil {
		if err := checkFinished(s.cfg.FS, s.dir); err != nil {
			return err
		}
	}
	if err := checkPebbleFormat(s.cfg.FS, s.dir); err != nil {
		return err
	}
	if err := s.checkManifest(); err != nil {
		return err
	}
	end, err := lastClose(s.cfg.FS, s.dir)
	if err != nil {
		return asDamage(err)
	}
	opts := s.cfg.options(s.lock, s.fatal, s.disk)
	s.files = opts.FS.(*files)
	if err := s.recallDamage(opts); err != nil {
		return err
	}
	if s.db, err = pebble.Open(s.dir, opts); err != nil {
		s.files.close()
		return asDamage(err)
	}
	if s.cfg.draft != nil {
		if err := s.cfg.draft.begin(s); err != nil {
			return err
		}
	}
	return s.begin(end)
}

// undoOpen closes everything that a failed Open has opened. After a fatal error it does nothing,
// because Pebble can't be closed then.
func (s *Store) undoOpen() error {
	if s.failure() != nil {
		return nil
	}
	var err error
	if s.db != nil {
		close(s.disk.stopped)
		err = s.db.Close()
	}
	return errors.Join(err, s.lock.Close())
}

// formatVersion is the version of the keys and values. A store with a higher version is refused. A
// store with a lower version can be read, and is upgraded when it is opened for writing:
//
//	1  has no fences.
//	2  has no items, alarms and turns, and rooms can't be found by their object ids.
//	3  is described in keys.go.
const formatVersion = 3

// formatWithJournal is format 3 with journal entries. A store has this number only while it has
// entries. So a release that would ignore them refuses the store, but opens it after a clean close.
const formatWithJournal = 4

func (b *batch) setFormat(format int) { b.set([]byte(keyFormat), []byte(strconv.Itoa(format))) }

// firstFormatWithIDs is the first format in which rooms can be found by their object ids.
const firstFormatWithIDs = 3

// nodeState is what the store has saved about itself.
type nodeState struct {
	format int // 0 for a new store
	life   persistence.Life
}

func readNodeState(r pebble.Reader) (nodeState, error) {
	var st nodeState
	format, err := get(r, []byte(keyFormat))
	if err != nil {
		return st, err
	}
	if format == nil { // then the store must have no keys at all
		return st, scan(r, nil, nil, func(*pebble.Iterator) error {
			return fmt.Errorf("no format number: %w", persistence.ErrCorrupt)
		})
	}
	st.format, err = strconv.Atoi(string(format))
	if err != nil || st.format < 1 {
		return st, fmt.Errorf("format number %q: %w", format, persistence.ErrCorrupt)
	}
	if st.format > formatWithJournal {
		return st, fmt.Errorf("format %d, but this program reads only up to %d: %w", st.format, formatWithJournal, persistence.ErrFormat)
	}
	life, err := get(r, []byte(keyLife))
	if err != nil {
		return st, err
	}
	st.life, err = persistence.DecodeLife(life)
	return st, err
}

// writeNodeState makes the state durable.
func (s *Store) writeNodeState(st nodeState) error {
	b := s.newBatch()
	b.setFormat(st.format)
	b.set([]byte(keyLife), persistence.AppendLife(nil, st.life))
	return b.commit(pebble.Sync)
}

// begin prepares the opened store for use. When it returns, the life of the store is durable, and
// the store no longer counts as closed cleanly. Only Close changes that again.
//
// The life is written to a table, because the end of the log can be lost without a trace. Writing a
// table also begins a new log. A new store needs this, because its first log lacks the marks with
// which Pebble detects damage in the middle of a log.
func (s *Store) begin(end closeState) error {
	st, err := readNodeState(s.db)
	if err != nil {
		return err
	}
	if err := unmarkClean(s.cfg.FS, s.dir); err != nil {
		return err
	}
	if err := s.replayJournal(); err != nil {
		return err
	}
	if st.format > 0 && st.format < firstFormatWithIDs {
		if err := s.upgrade(st.format); err != nil {
			return err
		}
	}
	unused, err := s.floors.read(s.db)
	if err != nil {
		return err
	}
	s.life = st.life
	if end != closedClean || st.format == 0 {
		s.life = st.life.Next(max(uint64(s.cfg.Now().UnixMilli()), unused))
	}
	if err := s.writeNodeState(nodeState{format: formatVersion, life: s.life}); err != nil {
		return err
	}
	if st.format == 0 { // a new store owes no sweep
		if err := s.saveSweepStateLocked(); err != nil {
			return err
		}
	}
	if err := s.flush(); err != nil {
		return err
	}
	if s.life.Epoch != st.life.Epoch && st.format != 0 {
		reason := "the store was not closed cleanly, and its newest writes may be missing"
		if end == closedAndCopied {
			reason = "the directory is a copy, and may be older than what clients have seen"
		}
		s.log.Warn(reason+": new messages get a higher epoch",
			"dir", s.dir, "life", s.life.Epoch, "before", st.life.Epoch)
		return nil
	}
	s.log.Info("store is open", "dir", s.dir, "life", s.life.Epoch, "history", s.cfg.History)
	return nil
}

// flushTimeout limits how long Open and Close wait until tables are written. Without it, they would
// wait forever if the disk is full.
const flushTimeout = time.Minute

// flush writes the memtables to disk.
func (s *Store) flush() error {
	flushed, err := s.db.AsyncFlush()
	if err != nil {
		return fmt.Errorf("flush: %w", err)
	}
	select {
	case <-flushed:
		return s.failure()
	case <-time.After(flushTimeout):
		return fmt.Errorf("flush: tables were not written within %v", flushTimeout)
	}
}

// upgradeBatch is the size of a batch of the upgrade, in bytes.
const upgradeBatch = 64 << 10

// upgrade adds the data that a store of an older format lacks: the object ids of its rooms. First
// it removes all object ids that an interrupted upgrade may have left, because the older program
// may have removed some of these rooms since.
//
// The new format number is written after the upgrade. So if the upgrade is interrupted, it is
// repeated when the store is opened again.
func (s *Store) upgrade(from int) error {
	start, rooms := time.Now(), 0
	b := s.newBatch()
	b.deleteRange(prefixBounds(prefixID))
	lower, upper := prefixBounds(prefixMeta)
	err := scan(s.db, lower, upper, func(it *pebble.Iterator) (err error) {
		room, ok := roomOf(it.Key())
		if !ok {
			return fmt.Errorf("room key %q: %w", it.Key(), persistence.ErrCorrupt)
		}
		b.putID(room)
		rooms++
		if b.changes.Len() >= upgradeBatch {
			err = b.commit(pebble.NoSync)
			b = s.newBatch()
		}
		return err
	})
	if err == nil {
		err = b.commit(pebble.NoSync)
	}
	if err != nil {
		return fmt.Errorf("upgrade from format %d: %w", from, err)
	}
	s.log.Info("store was upgraded", "dir", s.dir, "from", from, "to", formatVersion, "rooms", rooms, "took", time.Since(start))
	return nil
}
