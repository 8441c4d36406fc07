package pebblestore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parlor-sse/parlor/persistence"
)

// damagedName is the name of a file with the names of damaged tables, one on each line. Without it,
// a store would look sound after each restart, until it next reads the damaged place.
const damagedName = "parlor-damaged"

// maxDamaged is how many damaged tables the store remembers.
const maxDamaged = 64

// Damage returns an error, which is persistence.ErrCorrupt, while the store has a table that is
// known to be damaged, also after a restart. The rooms in other places can still be read and written,
// but reads get slower, and deleted data stays on the disk. Damage never waits for the disk.
func (s *Store) Damage() error {
	names := s.disk.damagedTables()
	if len(names) == 0 {
		return nil
	}
	return fmt.Errorf("the table %s is damaged: %w", s.cfg.FS.PathJoin(s.dir, names[0]), persistence.ErrCorrupt)
}

// damageChanged is called when a table was found to be damaged, or such a table was removed.
func (s *Store) damageChanged() {
	s.tablesChanged()
	if err := s.saveDamage(); err != nil {
		s.log.Warn("can't note the damaged tables for the next start", "err", err)
	}
}

func (s *Store) saveDamage() error {
	s.savingDamage.Lock()
	defer s.savingDamage.Unlock()
	path, names := s.cfg.FS.PathJoin(s.dir, damagedName), s.disk.damagedTables()
	if len(names) == 0 {
		return ignoreMissing(s.cfg.FS.Remove(path))
	}
	f, err := s.cfg.FS.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = io.WriteString(f, strings.Join(names, "\n")+"\n")
	return errors.Join(err, f.Sync(), f.Close(), syncDir(s.cfg.FS, s.dir))
}

// recallDamage checks the tables again that were damaged when the store was last open. They may have
// been replaced from a copy, or the fault was in the memory and not on the disk.
func (s *Store) recallDamage(opts *pebble.Options) error {
	text, _, err := readMarker(s.cfg.FS, s.cfg.FS.PathJoin(s.dir, damagedName))
	if err != nil {
		return ignoreMissing(err)
	}
	opts = opts.Clone()
	opts.EnsureDefaults()
	for name := range strings.FieldsSeq(string(text)) {
		if _, ok := tableFiles.number(name); !ok {
			continue
		}
		path := s.cfg.FS.PathJoin(s.dir, name)
		if err := ignoreMissing(checkTable(s.cfg.FS, path, opts.MakeReaderOptions())); err != nil {
			s.disk.addDamaged(path, err)
		}
	}
	return s.saveDamage()
}

// checkTable reads a whole table and compares its checksums.
func checkTable(fsys vfs.FS, path string, opts sstable.ReaderOptions) error {
	f, err := fsys.Open(path)
	if err != nil {
		return err
	}
	readable, err := sstable.NewSimpleReadable(f)
	if err != nil {
		return errors.Join(err, f.Close())
	}
	r, err := sstable.NewReader(context.Background(), readable, opts)
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	return errors.Join(r.ValidateBlockChecksums(), r.Close())
}

// asDamage adds persistence.ErrCorrupt to an error with which the files of a store were refused.
// Pebble reports a file that is missing, too short or malformed in many ways. So everything is damage
// except what the operating system says about the directory, such as a lack of rights or space.
func asDamage(err error) error {
	errno, ofSystem := errors.AsType[syscall.Errno](err)
	if errors.Is(err, fs.ErrPermission) || ofSystem && errno != syscall.EIO && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return fmt.Errorf("%w: %w", persistence.ErrCorrupt, firstLine{err})
}

// checkManifest refuses tables without a manifest. Pebble would begin a new store and remove them.
func (s *Store) checkManifest() error {
	if !errors.Is(checkExists(s.cfg.FS, s.dir), fs.ErrNotExist) {
		return nil
	}
	tables, err := s.list(tableFiles)
	if len(tables) > 0 {
		return fmt.Errorf("there are tables, but no manifest that lists them: %w", persistence.ErrCorrupt)
	}
	return err
}
