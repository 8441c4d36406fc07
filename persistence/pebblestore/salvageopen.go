package pebblestore

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/wal"

	"github.com/parlor-sse/parlor/persistence"
)

// OpenForBackup is OpenReadOnly, except that it also opens a store with missing tables, a damaged log or
// a damaged journal. A backup of such a store has what can be read, and says what it lacks.
func OpenForBackup(dir string, cfg Config) (*Inspection, error) {
	return inspect(dir, cfg, (*Inspection).salvage)
}

func (in *Inspection) salvage(dir string, opts *pebble.Options) (err error) {
	opts.DisableConsistencyCheck = true // a missing table is then damage like any other
	if in.db, err = pebble.Open(dir, opts); err != nil && !in.openBeforeDamagedLog(dir, opts) {
		return asCorrupt(err)
	}
	if in.node, err = readNodeState(in.db); errors.Is(err, persistence.ErrFormat) {
		return err
	} else if err != nil { // a restore begins a life above all epochs anyway
		in.node = nodeState{format: formatVersion, life: persistence.Life{Epoch: 1}}
	}
	if err := in.addJournal(); err != nil && in.node.format != 0 && in.end == closedUnclean {
		in.lose("The store's journal is damaged, so any room may lack its newest messages.")
	}
	return nil
}

func (in *Inspection) lose(remark string) {
	in.lacks.Remarks, in.lacks.Unknown = append(in.lacks.Remarks, remark), true
}

// openBeforeDamagedLog opens the store as it was before the first damaged write in its logs, and reports
// whether that worked. Later writes can't be used, because they build on that one.
func (in *Inspection) openBeforeDamagedLog(dir string, opts *pebble.Options) bool {
	logs, err := wal.Scan(wal.Dir{FS: opts.FS, Dirname: dir})
	if err != nil {
		return false
	}
	var later []string
	for _, log := range slices.Backward(logs) { // older ones may not be needed any more
		_, path := log.SegmentLocation(0)
		if end, damaged := soundEnd(log); damaged {
			cut := opts.Clone()
			cut.FS = cutLog{FS: opts.FS, path: path, end: end, later: later}
			if in.db, err = pebble.Open(dir, cut); err == nil {
				in.lose(fmt.Sprintf("The log %s is damaged at byte %d, so any room may lack its newest changes.", opts.FS.PathBase(path), end))
				return true
			}
		}
		later = append(later, opts.FS.PathBase(path))
	}
	return false
}

// soundEnd returns where the first record of a log begins that can't be read, if there is one.
func soundEnd(log wal.LogicalLog) (end int64, damaged bool) {
	r := log.OpenForRead()
	defer r.Close()
	for {
		record, at, err := r.NextRecord()
		if err == nil {
			_, err = io.Copy(io.Discard, record)
		}
		if err != nil {
			return at.Physical, !errors.Is(err, io.EOF)
		}
	}
}

// cutLog is a file system in which a log ends early, and later logs are missing.
type cutLog struct {
	vfs.FS
	path  string
	end   int64
	later []string // names
}

// List implements vfs.FS.
func (c cutLog) List(dir string) ([]string, error) {
	names, err := c.FS.List(dir)
	return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(c.later, name) }), err
}

// Open implements vfs.FS.
func (c cutLog) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := c.FS.Open(name, opts...)
	if err != nil || name != c.path {
		return f, err
	}
	return cutFile{f, io.LimitReader(f, c.end)}, nil
}

// Unwrap implements vfs.FS.
func (c cutLog) Unwrap() vfs.FS { return c.FS }

type cutFile struct {
	vfs.File
	rest io.Reader
}

// Read implements vfs.File.
func (f cutFile) Read(p []byte) (int, error) { return f.rest.Read(p) }
