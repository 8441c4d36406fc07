package pebblestore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/backup"
)

var (
	// ErrNotEmpty is returned if a backup can't be restored to a directory because it contains
	// files.
	ErrNotEmpty = errors.New("the directory is not empty")
	// ErrUnfinished is returned for a directory in which parlor restore or parlor recover was
	// interrupted.
	ErrUnfinished = errors.New("a restore or a recovery of this directory was interrupted")
)

// unfinishedName is a folder in the directory of a Draft. It exists until Finish.
const unfinishedName = "parlor-unfinished"

// Draft is a store that is being made from a backup, or from data directories that survived a
// failure. No server can open its directory before Finish. Only one goroutine at a time may use a
// Draft.
type Draft struct {
	*merging // a pointer, so that drafts can be compared
	store    *Store
	created  bool // by Restore, in an empty directory
}

// merging is what a draft keeps from one Merge to the next.
type merging struct {
	damaged  map[persistence.RoomKey]bool // see Damaged
	onChoice func(room persistence.RoomKey, kept, dropped *persistence.State) error
}

// OnChoice lets Merge call f for each room that both stores have, with the state that it keeps and the
// other one. f may change other rooms of the draft.
func (d *Draft) OnChoice(f func(room persistence.RoomKey, kept, dropped *persistence.State) error) {
	d.onChoice = f
}

// draftConfig is the data with which a draft begins.
type draftConfig struct {
	tables []string     // paths of the table files
	from   backup.Store // the store from which the tables are
}

// asDraft returns the configuration for a draft. A draft drops no messages, and does not wait for
// fsyncs before Finish.
func (c Config) asDraft(d draftConfig) Config {
	c.History, c.Histories, c.Sync, c.Leaving, c.Registerer = persistence.MaxHistory, nil, false, nil, nil
	c.draft = &d
	return c
}

// Restore makes a draft in dir from a backup. The directory must be empty or missing; otherwise the
// error is ErrNotEmpty. Restore ignores these fields of cfg: History, Histories, Sync, Leaving and
// Registerer.
func Restore(ctx context.Context, dir string, cfg Config, from *backup.Reader) (d *Draft, err error) {
	defer wrap(&err, "restore to %q", dir)
	h := from.Header()
	if h.Store.Format > formatVersion {
		return nil, fmt.Errorf("the store has format %d, but this program reads only up to %d: %w", h.Store.Format, formatVersion, persistence.ErrFormat)
	}
	full := cfg.withDefaults()
	if err := makeDir(full.FS, dir); err != nil {
		return nil, err
	}
	if names, err := contents(full.FS, dir); err != nil {
		return nil, err
	} else if len(names) > 0 {
		return nil, fmt.Errorf("%w: it has %s", ErrNotEmpty, names[0])
	}
	work := full.FS.PathJoin(dir, unfinishedName)
	if err := makeDir(full.FS, work); err != nil {
		return nil, err
	}
	paths, err := unpack(ctx, full, work, from)
	if err != nil {
		return nil, errors.Join(err, emptyDir(full.FS, dir))
	}
	s, err := open(dir, cfg.asDraft(draftConfig{tables: paths, from: h.Store}))
	if err != nil {
		return nil, errors.Join(err, emptyDir(full.FS, dir))
	}
	d = &Draft{store: s, created: true, merging: &merging{damaged: setOf(from.Damage().Rooms)}}
	if err = d.adoptCopies(ctx); err == nil && !from.Damage().IsZero() {
		err = d.repair(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, d.Discard())
	}
	return d, nil
}

// Reopen makes a draft from the store in dir, which must not be in use. The store may be an
// unfinished draft. The errors are those of Open, except ErrUnfinished, and fs.ErrNotExist if there
// is no store.
func Reopen(dir string, cfg Config) (d *Draft, err error) {
	defer wrap(&err, "reopen store %q", dir)
	fsys := cfg.withDefaults().FS
	if err := checkExists(fsys, dir); err != nil {
		return nil, err
	}
	s, err := open(dir, cfg.asDraft(draftConfig{}))
	if err != nil {
		return nil, err
	}
	if err := makeDir(fsys, fsys.PathJoin(s.dir, unfinishedName)); err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return &Draft{store: s, merging: &merging{damaged: setOf(nil)}}, nil
}

// Folder returns a folder for temporary files. Finish removes it.
func (d *Draft) Folder() string { return d.store.cfg.FS.PathJoin(d.store.dir, unfinishedName) }

// Inspection returns the content of the draft. It is valid until Finish or Discard. The caller must
// not close it.
func (d *Draft) Inspection() *Inspection {
	in := d.view()
	in.lacks.Rooms = d.Damaged()
	return in
}

// view is Inspection without the list of damaged rooms, which may be long.
func (d *Draft) view() *Inspection {
	return &Inspection{db: d.store.db, view: d.store.db, node: nodeState{format: formatVersion, life: d.store.life}}
}

// Finished describes the store that a draft has become.
type Finished struct {
	Rooms int
	Life  persistence.Life
}

// Finish turns the draft into a store that a server can open. Its rooms belong to no cluster. The
// store gets a new life that is higher than all epochs in it, so that no id is given twice.
func (d *Draft) Finish() (done Finished, err error) {
	defer wrap(&err, "finish %q", d.store.dir)
	s := d.store
	highest, rooms, err := highestEpoch(s.db)
	if err != nil {
		return Finished{}, errors.Join(err, s.Close())
	}
	life := s.life.Next(max(uint64(s.cfg.Now().UnixMilli()), highest+1))
	done = Finished{Rooms: rooms, Life: life}
	b := s.newBatch()
	b.set([]byte(keyLife), persistence.AppendLife(nil, life))
	b.deleteRange(prefixBounds(prefixFence))
	if err := errors.Join(b.commit(pebble.Sync), s.Close()); err != nil {
		return done, err
	}
	return done, errors.Join(s.cfg.FS.RemoveAll(d.Folder()), syncDir(s.cfg.FS, s.dir))
}

// Discard gives up the draft. After Restore, it makes the directory empty again. After Reopen, the
// directory stays unfinished, so that Open returns ErrUnfinished.
func (d *Draft) Discard() error {
	err := d.store.Close()
	if d.created {
		err = errors.Join(err, emptyDir(d.store.cfg.FS, d.store.dir))
	}
	return err
}

// highestEpoch returns the highest epoch in all rooms that can be read, and the number of rooms.
func highestEpoch(r pebble.Reader) (highest uint64, rooms int, err error) {
	for _, prefix := range []byte{prefixMeta, prefixFence} {
		lower, upper := prefixBounds(prefix)
		err := scan(r, lower, upper, func(it *pebble.Iterator) error {
			value, _ := it.ValueAndErr() // scan returns the error
			if prefix == prefixMeta {
				rooms++
				m, _ := persistence.DecodeMeta(value)
				highest = max(highest, m.Last.Epoch, m.Lineage.Current())
			} else {
				f, _ := persistence.DecodeFence(value)
				highest = max(highest, f.Promised)
			}
			return nil
		})
		if err != nil {
			return 0, 0, err
		}
	}
	return highest, rooms, nil
}

// begin adds the data from the backup to a new draft. After Reopen, it does nothing.
func (d *draftConfig) begin(s *Store) error {
	if d.from.Format == 0 {
		return nil
	}
	if len(d.tables) > 0 {
		if err := s.db.Ingest(context.Background(), d.tables); err != nil {
			return err
		}
	}
	return s.writeNodeState(nodeState{format: d.from.Format, life: d.from.Life})
}

// checkFinished returns ErrUnfinished if dir has a draft that is not finished.
func checkFinished(fsys vfs.FS, dir string) error {
	_, err := fsys.Stat(fsys.PathJoin(dir, unfinishedName))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return ErrUnfinished
}

// contents returns the names of the files in dir, without lost+found, which every ext4 volume has.
func contents(fsys vfs.FS, dir string) ([]string, error) {
	names, err := fsys.List(dir)
	return slices.DeleteFunc(names, func(name string) bool { return name == "lost+found" }), err
}

// emptyDir removes everything that a failed restore has left in dir.
func emptyDir(fsys vfs.FS, dir string) error {
	names, err := contents(fsys, dir)
	for _, name := range names {
		err = errors.Join(err, fsys.RemoveAll(fsys.PathJoin(dir, name)))
	}
	return err
}

// restoredBytes is the approximate size of the tables that Restore writes.
const restoredBytes = 64 << 20

// tables writes the keys and values of a backup to table files. Pebble then adds these files to the
// store without writing the data again.
type tables struct {
	fsys  vfs.FS
	dir   string
	opts  sstable.WriterOptions
	open  *sstable.Writer // nil between two tables
	paths []string
}

// unpack writes the backup to tables in dir, and returns their paths.
func unpack(ctx context.Context, cfg Config, dir string, from *backup.Reader) ([]string, error) {
	opts := cfg.options(nil, cfg.Fatal, newDisk(cfg.Logger, newStoreMetrics(nil)))
	opts.EnsureDefaults()
	t := &tables{
		fsys: cfg.FS, dir: dir,
		opts: opts.MakeWriterOptions(len(opts.Levels)-1, opts.FormatMajorVersion.MaxTableFormat()),
	}
	for {
		key, value, err := from.Next()
		if errors.Is(err, io.EOF) {
			return t.paths, t.close()
		}
		if err == nil {
			err = errors.Join(ctx.Err(), t.put(key, value))
		}
		if err != nil {
			return nil, errors.Join(err, t.close())
		}
	}
}

func (t *tables) put(key, value []byte) error {
	if string(key) < string(firstOfRooms) || string(key) >= string(endOfRooms) {
		return fmt.Errorf("%w: key %q belongs to no room", backup.ErrDamaged, key)
	}
	if t.open == nil {
		path := t.fsys.PathJoin(t.dir, fmt.Sprintf("%06d.sst", len(t.paths)+1))
		f, err := t.fsys.Create(path, vfs.WriteCategoryUnspecified)
		if err != nil {
			return err
		}
		t.open = sstable.NewWriter(objstorageprovider.NewFileWritable(f), t.opts)
		t.paths = append(t.paths, path)
	}
	if err := t.open.Set(key, value); err != nil {
		return err
	}
	if t.open.Raw().EstimatedSize() < restoredBytes {
		return nil
	}
	return t.close()
}

// close completes the current table and makes it durable.
func (t *tables) close() error {
	if t.open == nil {
		return nil
	}
	err := t.open.Close()
	t.open = nil
	return err
}
