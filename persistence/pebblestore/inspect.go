package pebblestore

import (
	"errors"
	"fmt"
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

	lacks backup.Damage // what was left out when the store was opened or restored
}

// OpenReadOnly opens the store in dir for reading. The errors are those of Open, and fs.ErrNotExist
// if there is no store. If the store is in use, the error is persistence.ErrLocked. OpenReadOnly
// ignores History and the fields of cfg that concern writing.
func OpenReadOnly(dir string, cfg Config) (*Inspection, error) {
	return inspect(dir, cfg, (*Inspection).open)
}

// inspect locks the directory, and lets open open its store.
func inspect(dir string, cfg Config, open func(*Inspection, string, *pebble.Options) error) (in *Inspection, err error) {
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
	opts, err := in.prepare(dir, cfg)
	if err == nil {
		err = open(in, dir, opts)
	}
	if err != nil {
		return nil, errors.Join(err, in.Close())
	}
	return in, nil
}

// prepare checks the directory, and returns the options for Pebble.
func (in *Inspection) prepare(dir string, cfg Config) (opts *pebble.Options, err error) {
	if err := checkFinished(cfg.FS, dir); err != nil {
		return nil, err
	}
	if in.end, err = lastClose(cfg.FS, dir); err != nil {
		return nil, err
	}
	fatal := func(err error) {
		cfg.Logger.Error("the disk failed", "err", err)
		cfg.Fatal(err)
	}
	opts = cfg.options(in.lock, fatal, newDisk(cfg.Logger, newStoreMetrics(nil)))
	opts.ReadOnly = true
	return opts, nil
}

func (in *Inspection) open(dir string, opts *pebble.Options) (err error) {
	if in.db, err = pebble.Open(dir, opts); err != nil {
		return asCorrupt(err)
	}
	if in.node, err = readNodeState(in.db); err != nil {
		return err
	}
	return in.addJournal()
}

// addJournal makes the view. After an error, it has the entries before the damaged one.
func (in *Inspection) addJournal() error {
	overlay := in.db.NewIndexedBatch() // it is never committed
	in.view = overlay
	_, err := readJournal(in.db, overlay)
	return err
}

// Inspect calls use with the rooms as they were after the last Commit that returned. The store can be used
// meanwhile, and its Close waits. The Inspection is valid during the call, and must not be closed.
func (s *Store) Inspect(use func(*Inspection) error) error {
	return s.view("inspect", true, func(snap *pebble.Snapshot) error {
		return use(&Inspection{db: s.db, view: snap, node: nodeState{format: formatVersion, life: s.life}})
	})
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

// Items calls yield for the stored values of a room whose keys are the prefix and any text, in their order, until it
// returns false. It reads nothing else of the room, so it can't tell whether values are missing.
func (in *Inspection) Items(room persistence.RoomKey, prefix string, yield func(persistence.Item) bool) error {
	lower := appendItem(nil, room, prefix)
	return scan(in.view, lower, append(slices.Clone(lower), 0xff), func(it *pebble.Iterator) error {
		value, err := it.ValueAndErr()
		if err == nil {
			value, err = persistence.DecodeItem(value, it.Key())
		}
		if err == nil && !yield(persistence.Item{Key: string(it.Key()[len(lower)-len(prefix):]), Value: slices.Clone(value)}) {
			return errStop
		}
		return asCorrupt(err)
	})
}

// Close closes the store.
func (in *Inspection) Close() error {
	var err error
	if in.db != nil {
		err = in.db.Close()
	}
	return errors.Join(err, in.lock.Close())
}
