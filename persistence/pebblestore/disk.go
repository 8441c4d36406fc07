package pebblestore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"sync"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// hangReportTTL is how long a report from Pebble that a write hangs is valid. Pebble repeats it
	// every two seconds.
	hangReportTTL = 3 * time.Second
	// retryPause is how long the store waits after a table could not be written. Pebble itself
	// would try again immediately and without end.
	retryPause = time.Second
)

// DiskTrouble says why a store can't write at present, and for how long. The zero DiskTrouble means
// that it can write.
type DiskTrouble struct {
	Why string // a few words, such as "a write to the disk hangs"
	For time.Duration
	Err error // last error of the disk; nil if the disk doesn't answer
}

// disk finds out from Pebble's events whether the disk works. It may be used from any goroutine.
type disk struct {
	// Static after newDisk.
	log     *slog.Logger
	metrics *storeMetrics
	stopped chan struct{} // closed when the store closes

	mu sync.Mutex
	// Guarded by mu.
	hungAt time.Time // when Pebble last reported that a write hangs
	hung   time.Duration
	failed time.Time // when writing tables began to fail; zero if the last table was written
	err    error     // error of the last table that could not be written
}

func newDisk(log *slog.Logger, m *storeMetrics) *disk {
	return &disk{log: log, metrics: m, stopped: make(chan struct{})}
}

// trouble returns why the store can't write at present.
func (d *disk) trouble() DiskTrouble {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	if since := now.Sub(d.hungAt); !d.hungAt.IsZero() && since < hangReportTTL {
		return DiskTrouble{Why: "a write to the disk hangs", For: d.hung + since}
	}
	if !d.failed.IsZero() {
		return DiskTrouble{Why: "the disk takes no more data", For: now.Sub(d.failed), Err: d.err}
	}
	return DiskTrouble{}
}

// onSlow is called repeatedly while a write hangs.
func (d *disk) onSlow(info pebble.DiskSlowInfo) {
	d.mu.Lock()
	d.hungAt, d.hung = time.Now(), info.Duration
	d.mu.Unlock()
	d.log.Warn("a write to the disk hangs", "path", info.Path, "op", info.OpType.String(), "for", info.Duration.Round(time.Second))
}

// onBackgroundError is called after an error in Pebble's background work. Some errors have a stack
// trace, which is not logged.
func (d *disk) onBackgroundError(err error) {
	d.metrics.backgroundErrors.Inc()
	if !isFull(err) {
		d.log.Error("tables can't be written or merged", "err", err.Error())
		return
	}
	d.log.Error("the disk takes no more data, and the store waits for it; free some space", "err", err.Error())
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.err = err; d.failed.IsZero() {
		d.failed = time.Now()
	}
}

// onTableWritten is called after a table was written.
func (d *disk) onTableWritten() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failed, d.err = time.Time{}, nil
}

// pause is called before a table is written. If the last table could not be written, it waits for
// retryPause.
func (d *disk) pause() {
	d.mu.Lock()
	failing := !d.failed.IsZero()
	d.mu.Unlock()
	if !failing {
		return
	}
	select {
	case <-time.After(retryPause):
	case <-d.stopped:
	}
}

// isFull reports whether the error means that the disk accepts no more data.
func isFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || errors.Is(err, syscall.EROFS)
}

// pebbleLogger sends Pebble's log to slog, and passes fatal errors to fatal. What Pebble logs about
// its normal work has the level Debug.
type pebbleLogger struct {
	log   *slog.Logger
	fatal func(error)
}

func (l pebbleLogger) Infof(format string, args ...any) {
	if l.log.Enabled(context.Background(), slog.LevelDebug) {
		l.log.Debug(fmt.Sprintf(format, args...))
	}
}

func (l pebbleLogger) Errorf(format string, args ...any) {
	l.log.Error(fmt.Sprintf(format, args...))
}

func (l pebbleLogger) Fatalf(format string, args ...any) {
	l.fatal(fmt.Errorf(format, args...))
}

// eventListener logs the events that an operator should know about. A damaged table does not end
// the process, as it would by default, because it affects only some rooms. Load reports the damage
// for each of them.
func eventListener(d *disk) *pebble.EventListener {
	log, m := d.log, d.metrics
	return &pebble.EventListener{
		BackgroundError: d.onBackgroundError,
		FlushEnd: func(info pebble.FlushInfo) {
			if info.Err == nil {
				d.onTableWritten()
			}
		},
		DataCorruption: func(info pebble.DataCorruptionInfo) {
			m.damaged.Inc()
			log.Error("damaged table", "path", info.Path, "err", info.Details)
		},
		DiskSlow: d.onSlow,
		WriteStallBegin: func(info pebble.WriteStallBeginInfo) {
			m.stalls.Inc()
			log.Warn("writes wait for compaction", "reason", info.Reason)
		},
		WriteStallEnd: func() { log.Info("writes continue") },
		LowDiskSpace: func(info pebble.LowDiskSpaceInfo) {
			log.Warn("little disk space left", "available_bytes", info.AvailBytes, "total_bytes", info.TotalBytes)
		},
	}
}

// logFS is a file system that calls fatal if a new log can't be created. Pebble itself would crash
// the process, and the error, such as "no space left on device", would be lost. Before a new table
// is created, logFS calls pause.
type logFS struct {
	vfs.FS
	fatal func(error)
	pause func()
}

// Create implements vfs.FS.
func (l logFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if path.Ext(name) == ".sst" {
		l.pause()
	}
	f, err := l.FS.Create(name, category)
	l.check(name, err)
	return f, err
}

// ReuseForWrite implements vfs.FS.
func (l logFS) ReuseForWrite(oldName, newName string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := l.FS.ReuseForWrite(oldName, newName, category)
	l.check(newName, err)
	return f, err
}

// Unwrap implements vfs.FS.
func (l logFS) Unwrap() vfs.FS { return l.FS }

func (l logFS) check(name string, err error) {
	if err != nil && path.Ext(name) == ".log" {
		l.fatal(fmt.Errorf("create log: %w", err))
	}
}
