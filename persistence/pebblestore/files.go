package pebblestore

import (
	"errors"
	"fmt"
	"io"
	"sync"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// files is the file system as Pebble sees it. It adds this:
//
//   - It calls fatal if a new log can't be created. Pebble itself would crash the process, and the
//     error, such as "no space left on device", would be lost.
//   - After a failure it pauses before the next table. Pebble would try again at once and without end.
//   - It does not reuse logs that may have deleted data.
//   - It keeps tables from taking the last free space, and logs from reserving it.
type files struct {
	vfs.FS
	fatal func(error)
	disk  *disk

	mu      sync.Mutex // locked while a log is created
	newest  uint64     // number of the newest log
	retired uint64     // logs up to this number are not reused
}

// compactionWrites is the category with which Pebble creates the results of compactions.
const compactionWrites vfs.DiskWriteCategory = "pebble-compaction"

// Create implements vfs.FS.
func (f *files) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if _, ok := logFiles.number(f.PathBase(name)); ok {
		return f.newLog(name, func() (vfs.File, error) { return f.FS.Create(name, category) })
	}
	if _, ok := tableFiles.number(f.PathBase(name)); !ok {
		return f.FS.Create(name, category)
	}
	f.disk.pause(category == compactionWrites)
	file, err := f.FS.Create(name, category)
	if err != nil {
		return nil, err
	}
	return &sparingFile{File: file, fs: f.FS, dir: f.PathDir(name), compaction: category == compactionWrites}, nil
}

// tight reports whether the disk is nearly full: it has less than 1 GiB free, and less than a quarter.
func (f *files) tight(dir string) bool {
	usage, err := f.GetDiskUsage(dir)
	return err == nil && usage.AvailBytes < min(usage.TotalBytes/4, 1<<30)
}

// ReuseForWrite implements vfs.FS. Pebble calls it only for logs.
func (f *files) ReuseForWrite(oldName, newName string, category vfs.DiskWriteCategory) (vfs.File, error) {
	return f.newLog(newName, func() (vfs.File, error) {
		if old, _ := logFiles.number(f.PathBase(oldName)); old > f.retired {
			return f.FS.ReuseForWrite(oldName, newName, category)
		}
		if err := ignoreMissing(f.Remove(oldName)); err != nil {
			return nil, err
		}
		return f.FS.Create(newName, category)
	})
}

func (f *files) newLog(name string, create func() (vfs.File, error)) (vfs.File, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.newest, _ = logFiles.number(f.PathBase(name))
	file, err := create()
	if err != nil {
		f.fatal(fmt.Errorf("create log: %w", err))
		return nil, err
	}
	return modestLog{File: file, files: f, dir: f.PathDir(name)}, nil
}

// modestLog is a log that reserves no space on a disk that is nearly full. Pebble reserves as much as
// a memtable has, however little is written.
type modestLog struct {
	vfs.File
	files *files
	dir   string
}

// Preallocate implements vfs.File.
func (l modestLog) Preallocate(offset, length int64) error {
	if usage, err := l.files.GetDiskUsage(l.dir); err == nil && usage.AvailBytes < 8*uint64(length) {
		return nil
	}
	return l.File.Preallocate(offset, length)
}

// retireLogs makes sure that no log that exists now is reused, and returns the number of the newest.
func (f *files) retireLogs() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.retired = f.newest
	return f.retired
}

// close ends the goroutine that watches for a slow disk. Pebble does that only after it was opened.
func (f *files) close() {
	if watched, ok := f.FS.(io.Closer); ok {
		_ = watched.Close()
	}
}

// Unwrap implements vfs.FS.
func (f *files) Unwrap() vfs.FS { return f.FS }

// errNoSpareSpace ends a compaction that would leave too little space for commits.
var errNoSpareSpace = errors.New("the disk has too little free space to rewrite a table; free some space")

const (
	// A compaction leaves one part in spareShare of the disk free, but at most maxSpareBytes. A flush,
	// which frees a log, leaves a quarter of that. So a commit does not fail because of either.
	spareShare    = 32
	maxSpareBytes = 256 << 20
	// spareCheckBytes is how much is written between two looks at the free space.
	spareCheckBytes = 256 << 10
)

// sparingFile is a file that fails before it fills the disk.
type sparingFile struct {
	vfs.File
	fs         vfs.FS
	dir        string
	compaction bool
	unchecked  int
}

// Write implements vfs.File.
func (f *sparingFile) Write(b []byte) (int, error) {
	if f.unchecked += len(b); f.unchecked >= spareCheckBytes {
		f.unchecked = 0
		usage, err := f.fs.GetDiskUsage(f.dir)
		switch spare := min(usage.TotalBytes/spareShare, maxSpareBytes); {
		case err != nil:
		case f.compaction && usage.AvailBytes < uint64(len(b))+spare:
			return 0, errNoSpareSpace
		case usage.AvailBytes < uint64(len(b))+spare/4:
			return 0, fmt.Errorf("write table: %w", syscall.ENOSPC)
		}
	}
	return f.File.Write(b)
}
