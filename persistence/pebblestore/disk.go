package pebblestore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

const (
	// hangReportTTL is how long a report from Pebble that a write hangs is valid. Pebble repeats it
	// every two seconds.
	hangReportTTL = 3 * time.Second
	// retryPause is how long the store waits after a table could not be written. Pebble itself
	// would try again immediately and without end.
	retryPause = time.Second
	// maxMergePause is the longest pause between two compactions that fail.
	maxMergePause = 30 * time.Second
	// damagePause slows down compactions that meet the damage before they write anything.
	damagePause = 50 * time.Millisecond
)

// DiskTrouble says why a store can't write at present, and for how long. The zero DiskTrouble means
// that it can write.
type DiskTrouble struct {
	Why string // a few words, such as "a write to the disk hangs"
	For time.Duration
	Err error // last error of the disk; nil if the disk doesn't answer
	// Backlog is true if the disk answers, but commits wait for compactions. A restart does not help.
	Backlog bool
}

// disk finds out from Pebble's events whether the disk works. It may be used from any goroutine.
type disk struct {
	// Static before Pebble is opened.
	log     *slog.Logger
	metrics *storeMetrics
	stopped chan struct{} // closed when the store closes
	// These are called after a flush or a compaction, and after the damaged tables have changed.
	tablesChanged, damageChanged func()

	onFailure atomic.Pointer[context.CancelCauseFunc] // gets the errors of background work; may be nil

	manifest  atomic.Uint64 // number of the current one
	newestLog atomic.Uint64 // number of the newest log that Pebble has finished creating
	manifests atomic.Uint64 // how many were begun

	mu sync.Mutex
	// Guarded by mu.
	hungAt  time.Time // when Pebble last reported that a write hangs
	hung    time.Duration
	full    streak    // of tables for which there was no space
	failing streak    // of flushes and compactions that failed for another reason
	stalled time.Time // since when writes wait for a flush; zero if they don't
	behind  time.Time // since when commits wait for compactions; zero if they don't
	damaged []string  // names of tables
}

// streak is a series of failures. It is zero after a success.
type streak struct {
	since  time.Time
	err    error // the last one
	logged time.Time
	paused bool // a table has waited since the last one
	slowed bool // a read has waited since the last one
}

// add adds a failure, and reports whether it is time to log one.
func (s *streak) add(err error) bool {
	now := time.Now()
	if s.err, s.paused, s.slowed = err, false, false; s.since.IsZero() {
		s.since = now
	}
	if now.Sub(s.logged) < time.Minute {
		return false
	}
	s.logged = now
	return true
}

func newDisk(log *slog.Logger, m *storeMetrics) *disk {
	return &disk{log: log, metrics: m, stopped: make(chan struct{}), tablesChanged: func() {}, damageChanged: func() {}}
}

// trouble returns why the store can't write at present.
func (d *disk) trouble() DiskTrouble {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := time.Now()
	switch since := now.Sub(d.hungAt); {
	case !d.hungAt.IsZero() && since < hangReportTTL:
		return DiskTrouble{Why: "a write to the disk hangs", For: d.hung + since}
	case d.full.err != nil:
		return DiskTrouble{Why: "the disk takes no more data", For: now.Sub(d.full.since), Err: d.full.err}
	case !d.stalled.IsZero():
		return DiskTrouble{Why: "writes wait until tables are written", For: now.Sub(d.stalled), Err: d.failing.err}
	case !d.behind.IsZero():
		return DiskTrouble{Why: "writes wait until tables are merged", For: now.Sub(d.behind), Err: d.failing.err, Backlog: true}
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
	if cancel := d.onFailure.Load(); cancel != nil {
		(*cancel)(err)
	}
	failures, message := &d.failing, "tables can't be written or merged"
	if isFull(err) {
		failures, message = &d.full, "the disk takes no more data, and the store waits for it; free some space"
	}
	d.mu.Lock()
	due := failures.add(err)
	d.mu.Unlock()
	if due {
		d.log.Error(message, "err", firstLine{err}.Error())
	}
}

// onWritten is called after a flush or a compaction has succeeded. It ends the failures.
func (d *disk) onWritten(failures *streak) {
	d.mu.Lock()
	*failures = streak{}
	d.mu.Unlock()
	d.tablesChanged()
}

// onStall is called when writes begin or cease to wait. since is the field for the cause, and at is
// zero at the end.
func (d *disk) onStall(since *time.Time, at time.Time, reason string) {
	d.mu.Lock()
	*since = at
	d.mu.Unlock()
	if at.IsZero() {
		d.log.Info("writes continue")
		return
	}
	d.metrics.stalls.Inc()
	d.log.Warn("writes wait for compaction", "reason", reason)
}

// onBacklog is called when commits begin or cease to wait for compactions.
func (d *disk) onBacklog(behind bool, lasted time.Duration) {
	var at time.Time
	if behind {
		at = time.Now().Add(-lasted)
	}
	d.onStall(&d.behind, at, "too many new tables")
}

// onDamage is called each time that a damaged place is read.
func (d *disk) onDamage(info pebble.DataCorruptionInfo) {
	d.metrics.damaged.Inc()
	if d.addDamaged(info.Path, info.Details) {
		d.damageChanged()
		return
	}
	d.mu.Lock()
	slow := d.failing.err != nil && !d.failing.paused && !d.failing.slowed
	d.failing.slowed = slow || d.failing.slowed
	d.mu.Unlock()
	if slow {
		time.Sleep(damagePause)
	}
}

// addDamaged notes a damaged table, and reports whether it is a new one.
func (d *disk) addDamaged(path string, cause error) bool {
	name := filepath.Base(path)
	d.mu.Lock()
	added := !slices.Contains(d.damaged, name) && len(d.damaged) < maxDamaged
	if added {
		d.damaged = append(slices.Clip(d.damaged), name)
	}
	d.mu.Unlock()
	if added {
		d.log.Error("damaged table", "path", path, "err", cause.Error())
	}
	return added
}

// onTableDeleted forgets a damaged table that Pebble no longer needs.
func (d *disk) onTableDeleted(info pebble.TableDeleteInfo) {
	d.mu.Lock()
	i := slices.Index(d.damaged, filepath.Base(info.Path))
	if i >= 0 {
		d.damaged = slices.Concat(d.damaged[:i], d.damaged[i+1:])
	}
	d.mu.Unlock()
	if i >= 0 {
		d.damageChanged()
	}
}

// damagedTables returns the names of the damaged tables. They must not be changed.
func (d *disk) damagedTables() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.damaged
}

// pause is called before a table is written. It waits if the last attempt has failed.
func (d *disk) pause(compaction bool) {
	var pause time.Duration
	d.mu.Lock()
	switch {
	case d.full.err != nil:
		pause = retryPause
	case compaction && d.failing.err != nil && !d.failing.paused:
		// The longer compactions have been failing, the less likely it is that this one succeeds.
		pause, d.failing.paused = min(max(time.Since(d.failing.since), retryPause), maxMergePause), true
	}
	d.mu.Unlock()
	if pause == 0 {
		return
	}
	select {
	case <-time.After(pause):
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

// eventListener passes Pebble's events to d. A damaged table does not end the process, as it would
// by default, because it affects only some rooms. Load reports the damage for each of them.
func eventListener(d *disk) *pebble.EventListener {
	return &pebble.EventListener{
		BackgroundError: d.onBackgroundError,
		FlushEnd: func(info pebble.FlushInfo) {
			if info.Err == nil {
				d.onWritten(&d.full)
			}
		},
		CompactionEnd: func(info pebble.CompactionInfo) {
			if info.Err == nil {
				d.onWritten(&d.failing)
			}
		},
		ManifestCreated: func(info pebble.ManifestCreateInfo) {
			if info.Err == nil {
				d.manifest.Store(uint64(info.FileNum))
				d.manifests.Add(1)
			}
		},
		WALCreated:      func(info pebble.WALCreateInfo) { d.newestLog.Store(uint64(info.FileNum)) },
		DataCorruption:  d.onDamage,
		TableDeleted:    d.onTableDeleted,
		DiskSlow:        d.onSlow,
		WriteStallBegin: func(info pebble.WriteStallBeginInfo) { d.onStall(&d.stalled, time.Now(), info.Reason) },
		WriteStallEnd:   func() { d.onStall(&d.stalled, time.Time{}, "") },
		LowDiskSpace: func(info pebble.LowDiskSpaceInfo) {
			d.log.Warn("little disk space left", "available_bytes", info.AvailBytes, "total_bytes", info.TotalBytes)
		},
	}
}
