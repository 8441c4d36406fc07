package pebblestore

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/persistence"
)

// Config configures a Store.
type Config struct {
	// History is how many messages a room keeps, at most persistence.MaxHistory. Zero:
	// persistence.DefaultHistory. It may change from one Open to the next. Then the messages of a
	// room are moved to other slots when the room is next loaded. If the room is written to before
	// that, its history may be shorter for a while.
	History int
	// Histories sets how many messages the rooms of some kinds keep. Other rooms use History.
	Histories persistence.Histories
	// Leaving is called when a room drops messages because its history has become smaller. It gets
	// these messages, oldest first, and returns items to store in their place, if somebody still
	// needs the messages. storage is what the room has stored, and must not be changed. The store
	// holds locks during the call, so Leaving must not call the store. Nil: the messages are
	// dropped.
	Leaving func(records []persistence.Record, storage *persistence.Storage) []persistence.Item
	// Sync makes every Commit wait for an fsync. Without it, a write may be lost after Commit has
	// returned, if the machine loses power or the process dies.
	Sync bool
	// CacheBytes limits the memory for blocks that were read from disk. MemTableBytes is the size
	// of a memtable, which holds the newest writes in memory; there are up to four memtables.
	// Zero: 32 MiB each.
	CacheBytes    int64
	MemTableBytes int64
	// Fatal is called after a write to the disk has failed, at least once and from any goroutine.
	// It should end the process. Nil: the process exits with code 1. If Fatal returns, the store
	// refuses all further calls, and its directory stays locked until the process ends.
	Fatal func(error)
	// Logger logs what happens in the store, but never the content of messages. Nil: slog.Default.
	Logger *slog.Logger
	// Registerer registers the metrics. Nil: they are not registered.
	Registerer prometheus.Registerer
	// FS is the file system. Tests replace it. Nil: that of the operating system.
	FS vfs.FS
	// Now returns the current time, which becomes the epoch of a new life. Nil: time.Now.
	Now func() time.Time

	draft      *draftConfig  // nil except for a Draft
	sweepDelay time.Duration // zero except in tests
}

const (
	defaultCacheBytes    = 32 << 20
	defaultMemTableBytes = 32 << 20
	minMemTableBytes     = 1 << 20
	maxMemTableBytes     = 1 << 30
)

// Validate returns an error that lists all invalid values.
func (c Config) Validate() error {
	errs := []error{c.Histories.Validate()}
	if c.History < 0 || c.History > persistence.MaxHistory {
		errs = append(errs, fmt.Errorf("history of %d messages, want 0 to %d", c.History, persistence.MaxHistory))
	}
	if c.CacheBytes < 0 {
		errs = append(errs, fmt.Errorf("cache of %d bytes", c.CacheBytes))
	}
	if n := c.MemTableBytes; n != 0 && (n < minMemTableBytes || n > maxMemTableBytes) {
		errs = append(errs, fmt.Errorf("memtable of %d bytes, want %d to %d", n, minMemTableBytes, maxMemTableBytes))
	}
	return errors.Join(errs...)
}

func (c Config) withDefaults() Config {
	c.History = cmp.Or(c.History, persistence.DefaultHistory)
	c.CacheBytes = cmp.Or(c.CacheBytes, defaultCacheBytes)
	c.MemTableBytes = cmp.Or(c.MemTableBytes, defaultMemTableBytes)
	c.sweepDelay = cmp.Or(c.sweepDelay, sweepDelay)
	c.Logger = cmp.Or(c.Logger, slog.Default()).With("component", "pebblestore")
	if c.Fatal == nil {
		// The store has logged the error before it calls Fatal.
		c.Fatal = func(error) { os.Exit(1) }
	}
	if c.FS == nil {
		c.FS = vfs.Default
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	return c
}

const (
	// pebbleFormat is named, so that a newer Pebble does not change the files by itself. After such a
	// change, nobody could go back to the previous release.
	pebbleFormat = pebble.FormatValueSeparation
	// maxOpenFiles limits the table files that Pebble keeps open, because streams need most of the
	// file descriptors.
	maxOpenFiles = 512
	// tableBytes is the size of the smallest tables. It doubles from level to level. It is larger
	// than Pebble's default of 2 MiB, so that a million rooms need only some dozens of files.
	tableBytes = 8 << 20
	// filterBits is the size of a Bloom filter, in bits for each key. With 10 bits, one in a
	// hundred reads of an unknown room searches a table unnecessarily.
	filterBits = 10
)

// options returns the options for Pebble. lock is the lock of the directory. fatal is called after
// a write to the disk has failed.
func (c Config) options(lock *pebble.Lock, fatal func(error), d *disk) *pebble.Options {
	o := &pebble.Options{
		// Pebble takes its memtables out of the cache, and keeps two of them even while it is idle.
		CacheSize:                   c.CacheBytes + 2*c.MemTableBytes,
		CompactionConcurrencyRange:  func() (lower, upper int) { return 1, 2 },
		EventListener:               eventListener(d),
		FormatMajorVersion:          pebbleFormat,
		L0StopWritesThreshold:       math.MaxInt32, // see backlog
		Lock:                        lock,
		Logger:                      pebbleLogger{log: c.Logger, fatal: fatal},
		MaxManifestFileSize:         1, // see replaceManifest
		MaxOpenFiles:                maxOpenFiles,
		MemTableSize:                uint64(c.MemTableBytes),
		MemTableStopWritesThreshold: 4,
	}
	o.FS = c.FS
	if c.FS == vfs.Default {
		o.WithFSDefaults() // reports a slow disk
	}
	o.FS = &files{FS: o.FS, fatal: fatal, disk: d}
	o.TargetFileSizes[0] = tableBytes
	for i := range o.Levels {
		o.Levels[i].FilterPolicy = bloom.FilterPolicy(filterBits)
	}
	return o
}

// history returns how many messages a room keeps.
func (c *Config) history(room persistence.RoomKey) int { return c.Histories.Of(room.Kind, c.History) }
