package agree

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

// store contains Raft's log and its few other values in one bbolt file. Each write is synced to the
// disk before the method returns. It is safe for concurrent use.
type store struct {
	// Static after openStore.
	db     *bolt.DB
	id     string // created with the file
	broken func(error)

	writing sync.Mutex   // locked during a write
	began   atomic.Int64 // start of the current write in Unix nanoseconds, or 0
}

var (
	_ raft.LogStore    = (*store)(nil)
	_ raft.StableStore = (*store)(nil)
)

// Buckets and keys of the file.
const (
	bucketLog    = "log"    // from the big-endian index to the entry
	bucketStable = "stable" // Raft's keys
	bucketSelf   = "self"
	keyID        = "id"
	storeFile    = "raft.db"
)

// lockTimeout is how long to wait while another process has the file open.
const lockTimeout = 2 * time.Second

// openStore opens the file in dir, or creates one with a new id. It calls broken when a write
// fails.
func openStore(dir string, broken func(error)) (*store, error) {
	path := filepath.Join(dir, storeFile)
	err := readStore(path)
	var db *bolt.DB
	if err == nil {
		db, err = bolt.Open(path, 0o600, &bolt.Options{
			Timeout: lockTimeout, FreelistType: bolt.FreelistMapType, NoFreelistSync: true,
		})
	}
	if errors.Is(err, bolterrors.ErrTimeout) {
		return nil, fmt.Errorf("open %s: another process has it open", path)
	} else if err != nil {
		return nil, fmt.Errorf("open %s: %w", path, err)
	}
	s := &store{db: db, broken: broken}
	if err := db.Update(s.prepare); err != nil {
		return nil, errors.Join(fmt.Errorf("open %s: %w", path, err), db.Close())
	}
	return s, nil
}

// ErrDamaged reports a store that can't be read. The error says what to do.
var ErrDamaged = errors.New("the file is damaged")

// readStore reads the whole file, if there is one, to find damage before Raft starts. bbolt does
// not check its file: with a damaged one it panics, or reads beyond the end. When it opens a file
// for writing, this happens in its own goroutine, where we can't recover.
func readStore(path string) (err error) {
	if info, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0 {
		return nil
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil {
			err = damaged(path, fmt.Errorf("%v", r))
		}
	}()
	db, err := bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true, Timeout: lockTimeout})
	if errors.Is(err, bolterrors.ErrTimeout) || errors.Is(err, fs.ErrPermission) {
		return err
	} else if err != nil {
		return damaged(path, err)
	}
	err = errors.Join(db.View(readAll), db.Close())
	if err != nil {
		return damaged(path, err)
	}
	return nil
}

func damaged(path string, err error) error {
	return fmt.Errorf("%w (%v): move the directory %s away and start this node again; it gets the data from the other nodes, and keeps its rooms",
		ErrDamaged, err, filepath.Dir(path))
}

// readAll reads all entries and values.
func readAll(tx *bolt.Tx) error {
	return tx.ForEach(func(name []byte, bucket *bolt.Bucket) error {
		return bucket.ForEach(func(k, v []byte) error {
			if string(name) != bucketLog {
				return nil
			}
			if len(k) != 8 {
				return fmt.Errorf("key %x: %w", k, errEntry)
			}
			return decodeEntry(v, binary.BigEndian.Uint64(k), new(raft.Log))
		})
	})
}

// prepare creates the buckets and the id, and reads the id.
func (s *store) prepare(tx *bolt.Tx) error {
	for _, name := range []string{bucketLog, bucketStable, bucketSelf} {
		if _, err := tx.CreateBucketIfNotExists([]byte(name)); err != nil {
			return err
		}
	}
	self := tx.Bucket([]byte(bucketSelf))
	if id := self.Get([]byte(keyID)); id != nil {
		s.id = string(id)
		return nil
	}
	var random [8]byte
	rand.Read(random[:])
	s.id = hex.EncodeToString(random[:])
	return self.Put([]byte(keyID), []byte(s.id))
}

func (s *store) Close() error { return s.db.Close() }

// update runs a transaction and syncs it.
func (s *store) update(f func(*bolt.Tx) error) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	s.began.Store(time.Now().UnixNano())
	err := s.db.Update(f)
	s.began.Store(0)
	if err != nil && !errors.Is(err, bolterrors.ErrDatabaseNotOpen) {
		s.broken(fmt.Errorf("write %s: %w", s.db.Path(), err))
	}
	return err
}

// hangs returns how long the current write has taken, or 0.
func (s *store) hangs() time.Duration {
	began := s.began.Load()
	if began == 0 {
		return 0
	}
	return max(time.Since(time.Unix(0, began)), 0)
}

// FirstIndex returns the index of the oldest entry, or zero.
func (s *store) FirstIndex() (uint64, error) {
	return s.edge(func(c *bolt.Cursor) ([]byte, []byte) { return c.First() })
}

// LastIndex returns the index of the newest entry, or zero.
func (s *store) LastIndex() (uint64, error) {
	return s.edge(func(c *bolt.Cursor) ([]byte, []byte) { return c.Last() })
}

func (s *store) edge(move func(*bolt.Cursor) (k, v []byte)) (index uint64, err error) {
	err = s.db.View(func(tx *bolt.Tx) error {
		if k, _ := move(tx.Bucket([]byte(bucketLog)).Cursor()); k != nil {
			index = binary.BigEndian.Uint64(k)
		}
		return nil
	})
	return index, err
}

// GetLog reads an entry, or returns raft.ErrLogNotFound.
func (s *store) GetLog(index uint64, log *raft.Log) error {
	return s.db.View(func(tx *bolt.Tx) error {
		b := tx.Bucket([]byte(bucketLog)).Get(indexKey(index))
		if b == nil {
			return raft.ErrLogNotFound
		}
		return decodeEntry(b, index, log)
	})
}

// StoreLog writes one entry.
func (s *store) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

// StoreLogs writes all entries, or none of them.
func (s *store) StoreLogs(logs []*raft.Log) error {
	return s.update(func(tx *bolt.Tx) error {
		bucket := tx.Bucket([]byte(bucketLog))
		for _, l := range logs {
			if err := bucket.Put(indexKey(l.Index), encodeEntry(l)); err != nil {
				return fmt.Errorf("store entry %d: %w", l.Index, err)
			}
		}
		return nil
	})
}

// DeleteRange removes the entries from first to last, including both.
func (s *store) DeleteRange(first, last uint64) error {
	return s.update(func(tx *bolt.Tx) error {
		bucket := tx.Bucket([]byte(bucketLog))
		// A deletion moves the cursor past the next key, so seek again each time.
		for c := bucket.Cursor(); ; {
			k, _ := c.Seek(indexKey(first))
			if k == nil || binary.BigEndian.Uint64(k) > last {
				return nil
			}
			if err := bucket.Delete(k); err != nil {
				return fmt.Errorf("delete entries %d to %d: %w", first, last, err)
			}
		}
	})
}

// Set writes a stable value.
func (s *store) Set(key, val []byte) error {
	return s.update(func(tx *bolt.Tx) error { return tx.Bucket([]byte(bucketStable)).Put(key, val) })
}

// Get reads a stable value, nil if there is none.
func (s *store) Get(key []byte) (val []byte, err error) {
	err = s.db.View(func(tx *bolt.Tx) error {
		val = bytes.Clone(tx.Bucket([]byte(bucketStable)).Get(key)) // the result of Get ends with the transaction
		return nil
	})
	return val, err
}

// SetUint64 writes a stable number.
func (s *store) SetUint64(key []byte, val uint64) error { return s.Set(key, indexKey(val)) }

// GetUint64 reads a stable number, zero if there is none.
func (s *store) GetUint64(key []byte) (uint64, error) {
	b, err := s.Get(key)
	if err != nil || b == nil {
		return 0, err
	}
	if len(b) != 8 {
		return 0, fmt.Errorf("value %q: %w", key, errEntry)
	}
	return binary.BigEndian.Uint64(b), nil
}

func indexKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

// errEntry reports a stored value that is damaged or has a newer format.
var errEntry = errors.New("stored value is damaged")

const (
	entryVersion = 1
	entryHead    = 1 + 1 + 8 + 8 + 4 // version, type, term, time, length of data
	entrySum     = 4
)

// encodeEntry returns the stored form of an entry: version, type, term, time, length of the data,
// data, extensions, checksum. The checksum includes the index, which is the key.
func encodeEntry(l *raft.Log) []byte {
	b := make([]byte, 0, entryHead+len(l.Data)+len(l.Extensions)+entrySum)
	b = append(b, entryVersion, byte(l.Type))
	b = binary.BigEndian.AppendUint64(b, l.Term)
	var at int64
	if !l.AppendedAt.IsZero() {
		at = l.AppendedAt.UnixNano()
	}
	b = binary.BigEndian.AppendUint64(b, uint64(at))
	b = binary.BigEndian.AppendUint32(b, uint32(len(l.Data)))
	b = append(b, l.Data...)
	b = append(b, l.Extensions...)
	return binary.BigEndian.AppendUint32(b, entrySumOf(b, l.Index))
}

// decodeEntry decodes an entry. The result shares no memory with b.
func decodeEntry(b []byte, index uint64, l *raft.Log) error {
	if len(b) < entryHead+entrySum || b[0] != entryVersion {
		return fmt.Errorf("entry %d: %w", index, errEntry)
	}
	body, sum := b[:len(b)-entrySum], binary.BigEndian.Uint32(b[len(b)-entrySum:])
	size := binary.BigEndian.Uint32(body[entryHead-4:])
	if sum != entrySumOf(body, index) || uint64(size) > uint64(len(body)-entryHead) {
		return fmt.Errorf("entry %d: %w", index, errEntry)
	}
	*l = raft.Log{Index: index, Type: raft.LogType(body[1]), Term: binary.BigEndian.Uint64(body[2:])}
	if at := int64(binary.BigEndian.Uint64(body[10:])); at != 0 {
		l.AppendedAt = time.Unix(0, at)
	}
	rest := body[entryHead:]
	l.Data = append([]byte(nil), rest[:size]...)
	if len(rest) > int(size) {
		l.Extensions = append([]byte(nil), rest[size:]...)
	}
	return nil
}

func entrySumOf(b []byte, index uint64) uint32 {
	table := crc32.MakeTable(crc32.Castagnoli)
	return crc32.Update(crc32.Checksum(indexKey(index), table), table, b)
}
