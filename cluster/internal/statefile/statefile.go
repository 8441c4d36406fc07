// Package statefile stores small values in files. After a crash a file has the old value or the new
// one, and it is never damaged without notice.
package statefile

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
)

// ErrDamaged reports a file that Save has not written.
var ErrDamaged = errors.New("file is damaged")

// MaxSize is the maximum size of a file, in bytes.
const MaxSize = 16 << 20

// envelope is the content of a file.
type envelope struct {
	Sum   uint32          `json:"crc32c"`
	Value json.RawMessage `json:"value"`
}

// sum returns the checksum of the exact bytes. So a file that was edited or formatted by hand
// counts as damaged.
func sum(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

// Save writes v as JSON to path. It returns when the file and its name are synced to the disk. Only
// one Save may run at a time for a path.
func Save(path string, v any) error {
	value, err := json.Marshal(v)
	if err != nil {
		return fmt.Errorf("encode %s: %w", path, err)
	}
	content, err := json.Marshal(envelope{Sum: sum(value), Value: value})
	if err != nil {
		return fmt.Errorf("encode %s: %w", path, err)
	}
	if len(content) > MaxSize {
		return fmt.Errorf("save %s: %d bytes, more than %d", path, len(content), MaxSize)
	}
	if err := replace(path, content); err != nil {
		return fmt.Errorf("save %s: %w", path, err)
	}
	return nil
}

// replace replaces the file at path.
func replace(path string, content []byte) error {
	next := path + ".next"
	f, err := os.OpenFile(next, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := os.Rename(next, path); err != nil {
		return err
	}
	return syncDir(filepath.Dir(path))
}

// syncDir syncs the names in a folder to the disk.
func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}

// Load reads into v what Save has written. It returns fs.ErrNotExist if there is no file, and
// ErrDamaged if Save has not written it.
func Load(path string, v any) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	content, err := io.ReadAll(io.LimitReader(f, MaxSize+1))
	if err != nil {
		return fmt.Errorf("load %s: %w", path, err)
	}
	var s envelope
	if len(content) > MaxSize || json.Unmarshal(content, &s) != nil || sum(s.Value) != s.Sum {
		return fmt.Errorf("load %s: %w", path, ErrDamaged)
	}
	if err := json.Unmarshal(s.Value, v); err != nil {
		return fmt.Errorf("load %s: %w: %w", path, ErrDamaged, err)
	}
	return nil
}
