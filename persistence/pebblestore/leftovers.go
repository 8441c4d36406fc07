package pebblestore

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// fileKind says how Pebble names a kind of files: their number stands between the two texts.
type fileKind struct{ prefix, suffix string }

var (
	logFiles      = fileKind{suffix: ".log"}
	tableFiles    = fileKind{suffix: ".sst"}
	manifestFiles = fileKind{prefix: "MANIFEST-"}
)

// number returns the number in the name of a file, and whether the file is of this kind.
func (k fileKind) number(name string) (uint64, bool) {
	name, hasPrefix := strings.CutPrefix(name, k.prefix)
	name, hasSuffix := strings.CutSuffix(name, k.suffix)
	n, err := strconv.ParseUint(name, 10, 64)
	return n, hasPrefix && hasSuffix && err == nil
}

// list returns the names of the store's files of one kind, by their numbers.
func (s *Store) list(k fileKind) (map[uint64]string, error) {
	names, err := s.cfg.FS.List(s.dir)
	files := make(map[uint64]string)
	for _, name := range names {
		if n, ok := k.number(name); ok {
			files[n] = name
		}
	}
	return files, err
}

// removeLeftovers removes the files that still have old data after the tables were rewritten: logs
// that Pebble keeps for reuse, manifests, which have the first and last key of each table that there
// ever was, and tables that are still being read.
func (s *Store) removeLeftovers(ctx context.Context) error {
	last := s.files.retireLogs()
	if err := s.flush(); err != nil { // after it, Pebble needs none of these logs
		return err
	}
	if err := s.removeBelow(logFiles, last+1); err != nil {
		return err
	}
	manifest, err := s.replaceManifest(ctx)
	if err != nil {
		return err
	}
	if err := s.removeBelow(manifestFiles, manifest); err != nil {
		return err
	}
	if err := s.outwaitOldTables(ctx); err != nil {
		return err
	}
	return syncDir(s.cfg.FS, s.dir)
}

// removeBelow removes the files of a kind whose numbers are lower than end.
func (s *Store) removeBelow(k fileKind, end uint64) error {
	files, err := s.list(k)
	for n, name := range files {
		if n < end && err == nil {
			err = ignoreMissing(s.cfg.FS.Remove(s.cfg.FS.PathJoin(s.dir, name)))
		}
	}
	return err
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// fillerName is the name of the file from which addFiller makes a table.
const fillerName = "parlor-filler.tmp"

// replaceManifest makes Pebble begin a new manifest, and returns its number. Pebble has no call for
// that. It begins one when the old one has more changes than there are tables (see
// Config.options). So a tiny table is added and removed until that is the case.
func (s *Store) replaceManifest(ctx context.Context) (uint64, error) {
	// The first new one may have been begun before the last table was rewritten, but not the second.
	for old := s.disk.manifests.Load(); s.disk.manifests.Load() < old+2; {
		if err := errors.Join(ctx.Err(), s.failure()); err != nil {
			return 0, err
		}
		if err := s.addFiller(ctx); err != nil {
			return 0, err
		}
		if err := s.db.Excise(ctx, pebble.KeyRange{Start: []byte(keyFiller), End: keyAfter([]byte(keyFiller))}); err != nil {
			return 0, err
		}
	}
	return s.disk.manifest.Load(), nil
}

func (s *Store) addFiller(ctx context.Context) error {
	path := s.cfg.FS.PathJoin(s.dir, fillerName)
	f, err := s.cfg.FS.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	w := sstable.NewWriter(objstorageprovider.NewFileWritable(f), sstable.WriterOptions{TableFormat: s.db.TableFormat()})
	if err := errors.Join(w.Set([]byte(keyFiller), nil), w.Close()); err != nil {
		return err
	}
	return s.db.Ingest(ctx, []string{path})
}

// outwaitOldTables waits until each table file that exists now is in use or gone. Pebble removes a
// table in the background, after its last reader.
func (s *Store) outwaitOldTables(ctx context.Context) error {
	old, err := s.list(tableFiles)
	if err != nil {
		return err
	}
	return poll(ctx, func() (bool, error) {
		levels, err := s.db.SSTables()
		if err != nil {
			return false, err
		}
		for _, t := range slices.Concat(levels...) {
			delete(old, uint64(t.BackingSSTNum))
		}
		present, err := s.list(tableFiles)
		for n := range old {
			if _, ok := present[n]; ok {
				return false, err
			}
		}
		return true, err
	})
}
