package pebblestore

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/atomicfs"

	"github.com/parlor-sse/parlor/persistence"
)

// dirMode prevents other users of the machine from reading the rooms.
const dirMode = 0o700

// absolute returns the absolute path of dir. Within a process, Pebble identifies locks by their
// path, so every directory must have only one path.
func (c Config) absolute(dir string) (string, error) {
	if c.FS != nil {
		return dir, nil
	}
	return filepath.Abs(dir)
}

// checkExists returns fs.ErrNotExist if there is no store in dir.
func checkExists(fsys vfs.FS, dir string) error {
	desc, err := pebble.Peek(dir, fsys)
	if err == nil && !desc.Exists {
		err = fmt.Errorf("no store there: %w", fs.ErrNotExist)
	}
	return err
}

// makeDir creates dir and the missing directories above it, and makes them durable.
func makeDir(fsys vfs.FS, dir string) error {
	var created []string
	for p := dir; ; {
		info, err := fsys.Stat(p)
		if err == nil {
			if !info.IsDir() {
				return fmt.Errorf("%s: %w", p, syscall.ENOTDIR)
			}
			break
		}
		parent := fsys.PathDir(p)
		if !errors.Is(err, fs.ErrNotExist) || parent == p {
			return err
		}
		created = append(created, p)
		p = parent
	}
	if len(created) == 0 {
		return nil
	}
	if err := fsys.MkdirAll(dir, dirMode); err != nil {
		return err
	}
	for _, p := range created {
		if err := syncDir(fsys, fsys.PathDir(p)); err != nil {
			return err
		}
	}
	return nil
}

func syncDir(fsys vfs.FS, dir string) error {
	d, err := fsys.OpenDir(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// lockDir locks dir, so that no other process can open it. It does not wait for the lock.
func lockDir(fsys vfs.FS, dir string) (*pebble.Lock, error) {
	lock, err := pebble.LockDirectory(dir, fsys)
	if err == nil {
		return lock, nil
	}
	var (
		path  *fs.PathError
		errno syscall.Errno
	)
	switch {
	case errors.As(err, &path):
		return nil, fmt.Errorf("directory is not writable: %w", err)
	case errors.As(err, &errno) && errno != syscall.EAGAIN && errno != syscall.EACCES:
		return nil, fmt.Errorf("lock directory: %w", err)
	}
	// In all other cases, another process or this one has the lock. If it is this one, the error
	// has no errno.
	return nil, fmt.Errorf("%w (%v)", persistence.ErrLocked, err)
}

// checkPebbleFormat returns ErrFormat for a directory that a newer version of Pebble wrote.
// Pebble's own error can't be distinguished from other errors.
func checkPebbleFormat(fsys vfs.FS, dir string) error {
	const marker = "format-version"
	text, err := atomicfs.ReadMarker(fsys, dir, marker)
	if err != nil {
		return fmt.Errorf("read format marker: %w", err)
	}
	if text == "" {
		return nil
	}
	version, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return fmt.Errorf("format marker %q: %w", text, persistence.ErrCorrupt)
	}
	if newest := uint64(pebble.FormatNewest); version > newest {
		return fmt.Errorf("table format %d, but this program reads only up to %d: %w", version, newest, persistence.ErrFormat)
	}
	return nil
}

// cleanName is the name of a file that marks the store as closed cleanly. The file exists only
// while the store is closed.
//
// Its first line has the name, length and checksum of Pebble's manifest. The manifest lists all
// tables, the tables have their own checksums, and the log is empty after a clean close. So if the
// manifest has not changed, nothing is missing. Pebble alone may accept a damaged manifest as an
// older state of the store.
//
// Its second line says when the file itself was created. No program can set this time, so the line
// is wrong in a copy of the directory. A copy may be older than what clients have seen, and does
// not count as closed cleanly. The line is missing in files of older releases, and on file systems
// that don't store the time.
const cleanName = "parlor-clean"

// closeState says how the store was closed the last time.
type closeState uint8

const (
	closedUnclean closeState = iota
	closedClean
	closedAndCopied // closed cleanly, but the directory is a copy, which may be old
)

// lastClose returns how the store in dir was closed the last time. It changes nothing.
func lastClose(fsys vfs.FS, dir string) (closeState, error) {
	marker, made, err := readMarker(fsys, fsys.PathJoin(dir, cleanName))
	if errors.Is(err, fs.ErrNotExist) {
		return closedUnclean, nil
	}
	if err != nil {
		return closedUnclean, fmt.Errorf("read clean marker: %w", err)
	}
	want, err := describeStore(fsys, dir)
	if err != nil {
		return closedUnclean, err
	}
	store, rest, _ := bytes.Cut(marker, []byte{'\n'})
	switch {
	case !bytes.Equal(store, want):
		return closedUnclean, nil
	case len(rest) > 0 && !bytes.Equal(rest, made):
		return closedAndCopied, nil
	}
	return closedClean, nil
}

// readMarker returns the content of the file, and the second line that it should have.
func readMarker(fsys vfs.FS, name string) (text, made []byte, err error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, nil, err
	}
	text, err = io.ReadAll(f)
	return text, createdLine(f), errors.Join(err, f.Close())
}

// createdLine returns a line that says when the file was created, or nil if that is unknown.
func createdLine(f vfs.File) []byte {
	if f.Fd() == vfs.InvalidFd {
		return nil
	}
	made := birthTime(f.Fd())
	if made == 0 {
		return nil
	}
	return fmt.Appendf(nil, "made %d\n", made)
}

// markClean writes the file that marks the store as closed cleanly. Pebble must have closed its
// files before.
func markClean(fsys vfs.FS, dir string) error {
	text, err := describeStore(fsys, dir)
	if err != nil {
		return err
	}
	name := fsys.PathJoin(dir, cleanName)
	f, err := fsys.Create(name+".tmp", vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("write clean marker: %w", err)
	}
	_, err = f.Write(slices.Concat(text, []byte{'\n'}, createdLine(f)))
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("write clean marker: %w", err)
	}
	if err := errors.Join(fsys.Rename(name+".tmp", name), syncDir(fsys, dir)); err != nil {
		return fmt.Errorf("write clean marker: %w", err)
	}
	return nil
}

// unmarkClean removes the file that marks the store as closed cleanly.
func unmarkClean(fsys vfs.FS, dir string) error {
	err := fsys.Remove(fsys.PathJoin(dir, cleanName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err := errors.Join(err, syncDir(fsys, dir)); err != nil {
		return fmt.Errorf("remove clean marker: %w", err)
	}
	return nil
}

// describeStore returns the first line of the file that marks the store as closed cleanly.
func describeStore(fsys vfs.FS, dir string) ([]byte, error) {
	desc, err := pebble.Peek(dir, fsys)
	if err != nil {
		return nil, fmt.Errorf("look for the manifest: %w", err)
	}
	if !desc.Exists {
		return nil, nil
	}
	f, err := fsys.Open(desc.ManifestFilename)
	if err != nil {
		return nil, fmt.Errorf("read manifest: %w", err)
	}
	sum := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	n, err := io.Copy(sum, f)
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, fmt.Errorf("read manifest: %w", err)
	}
	return fmt.Appendf(nil, "%s %d bytes crc32c %08x", fsys.PathBase(desc.ManifestFilename), n, sum.Sum32()), nil
}
