package pebblestore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/backup"
)

// Inspection is a store that is open only for reading. It changes nothing in the directory, except
// the time of the lock file. Its methods may be called from any goroutine. Close must be the last
// call.
type Inspection struct {
	lock *pebble.Lock
	db   *pebble.DB
	view pebble.Reader // db with the changes of its journal
	node nodeState
	end  closeState
}

// OpenReadOnly opens the store in dir for reading. The errors are those of Open, and fs.ErrNotExist
// if there is no store. If the store is in use, the error is persistence.ErrLocked. OpenReadOnly
// ignores History and the fields of cfg that concern writing.
func OpenReadOnly(dir string, cfg Config) (in *Inspection, err error) {
	defer wrap(&err, "inspect store %q", dir)
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	if dir, err = cfg.absolute(dir); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	if err := checkPebbleFormat(cfg.FS, dir); err != nil {
		return nil, err
	}
	// Check first that there is a store, because locking creates a file in any directory.
	if err := checkExists(cfg.FS, dir); err != nil {
		return nil, err
	}
	in = &Inspection{}
	if in.lock, err = lockDir(cfg.FS, dir); err != nil {
		return nil, err
	}
	if err := in.open(dir, cfg); err != nil {
		return nil, errors.Join(err, in.Close())
	}
	return in, nil
}

func (in *Inspection) open(dir string, cfg Config) (err error) {
	if err := checkFinished(cfg.FS, dir); err != nil {
		return err
	}
	if in.end, err = lastClose(cfg.FS, dir); err != nil {
		return err
	}
	fatal := func(err error) {
		cfg.Logger.Error("the disk failed", "err", err)
		cfg.Fatal(err)
	}
	opts := cfg.options(in.lock, fatal, newDisk(cfg.Logger, newStoreMetrics(nil)))
	opts.ReadOnly = true
	if in.db, err = pebble.Open(dir, opts); err != nil {
		return asCorrupt(err)
	}
	if in.node, err = readNodeState(in.db); err != nil {
		return err
	}
	overlay := in.db.NewIndexedBatch() // it is never committed
	in.view = overlay
	_, err = readJournal(in.db, overlay)
	return err
}

// Life returns the life that the store had when it was last open.
func (in *Inspection) Life() persistence.Life { return in.node.life }

// Format returns the version of the store's format, or 0 for a new store.
func (in *Inspection) Format() int { return in.node.format }

// Clean reports whether the store was closed cleanly. If so, it keeps its life at the next Open.
func (in *Inspection) Clean() bool { return in.end == closedClean }

// Load does the same as Load of a persistence.Store, but returns all messages that are stored.
func (in *Inspection) Load(key persistence.RoomKey) (*persistence.State, error) {
	if err := key.Validate(); err != nil {
		return nil, fmt.Errorf("load: %w", err)
	}
	room, err := readRoom(in.view, key)
	if err != nil {
		return nil, fmt.Errorf("load room %q: %w", key, err)
	}
	return room.state(int(room.meta.Slots)), nil
}

// Rooms does the same as Rooms of a persistence.Store.
func (in *Inspection) Rooms(from persistence.RoomKey, yield func(persistence.RoomKey, persistence.Position) bool) error {
	if err := walkRooms(in.view, from, yield); err != nil {
		return fmt.Errorf("rooms: %w", err)
	}
	return nil
}

// Close closes the store.
func (in *Inspection) Close() error {
	var err error
	if in.db != nil {
		err = in.db.Close()
	}
	return errors.Join(err, in.lock.Close())
}

// WriteBackup writes a backup of all rooms to w, as they were after the last Commit that returned.
// The store can be used meanwhile. WriteBackup sets Header.Store. If ctx ends, it soon returns an
// error. Close waits for WriteBackup.
func (s *Store) WriteBackup(ctx context.Context, w io.Writer, h backup.Header) error {
	return s.view("back up", true, func(snap *pebble.Snapshot) error {
		h.Store = backup.Store{Format: formatVersion, Life: s.life, Bytes: diskUsage(s.db)}
		return writeBackup(ctx, snap, w, h)
	})
}

// WriteBackup writes a backup of all rooms to w, as Store.WriteBackup does.
func (in *Inspection) WriteBackup(ctx context.Context, w io.Writer, h backup.Header) error {
	format := min(in.node.format, formatVersion) // a backup has no journal
	h.Store = backup.Store{Format: format, Life: in.node.life, Bytes: diskUsage(in.db)}
	if err := writeBackup(ctx, in.view, w, h); err != nil {
		return fmt.Errorf("back up: %w", err)
	}
	return nil
}

// diskUsage returns the approximate size of all rooms on disk, in bytes.
func diskUsage(db *pebble.DB) uint64 {
	n, err := db.EstimateDiskUsage(firstOfRooms, endOfRooms)
	if err != nil {
		return 0 // the size is only information for users
	}
	return n
}

// firstOfRooms and endOfRooms are the bounds of all keys that belong to rooms.
var firstOfRooms, endOfRooms = []byte{0x01}, []byte{0xff}

// iteratorKeys is how many keys a backup reads with one iterator. While an iterator is open, Pebble
// can't free old tables and memory.
const iteratorKeys = 1 << 18

func writeBackup(ctx context.Context, r pebble.Reader, w io.Writer, h backup.Header) error {
	b, err := backup.NewWriter(w, h)
	if err != nil {
		return err
	}
	for from := firstOfRooms; from != nil; {
		if from, err = backUpFrom(ctx, r, b, from); err != nil {
			return err
		}
	}
	return b.Close()
}

// backUpFrom writes at most iteratorKeys keys to b, beginning with from. It returns the next key,
// or nil after the last one.
func backUpFrom(ctx context.Context, r pebble.Reader, b *backup.Writer, from []byte) (next []byte, err error) {
	n := 0
	err = scan(r, from, endOfRooms, func(it *pebble.Iterator) error {
		if n++; n > iteratorKeys {
			next = slices.Clone(it.Key())
			return errStop
		}
		value, err := it.ValueAndErr()
		if err != nil {
			return fmt.Errorf("key %q: %w", it.Key(), asCorrupt(err))
		}
		return errors.Join(ctx.Err(), b.Put(it.Key(), value))
	})
	return next, err
}
