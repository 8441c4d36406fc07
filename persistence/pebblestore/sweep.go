package pebblestore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parlor-sse/parlor/persistence"
)

const (
	// sweepDelay is the time from a removal until the store looks for space to reclaim. More
	// removals usually follow the first one.
	sweepDelay = 10 * time.Second

	// Sweeps that free little space have a budget: they may rewrite sweepRate bytes a second on
	// average, and sweepBurst bytes at once. Each counts as sweepOverhead bytes more than it wrote.
	sweepRate     = 256 << 10
	sweepBurst    = 512 << 20
	sweepOverhead = 8 << 20
	// maxSweepPause is the longest time between two sweeps while one is owed. The manual promises
	// that deleted data is gone within a day.
	maxSweepPause = 12 * time.Hour
	// maxRetryPause is the longest time until a sweep that has failed is tried again.
	maxRetryPause = 10 * time.Minute
)

// sweeper decides when deleted data leaves the files. The package comment has an overview. It has
// no goroutine while nothing is due.
type sweeper struct {
	// Static after Open.
	ctx     context.Context // ends when the store closes
	stop    context.CancelFunc
	delay   time.Duration
	running chan struct{} // has a token while files are rewritten

	// Guarded by Store.writing.
	removed removals
	saved   sweepState  // as it is on disk
	timer   *time.Timer // calls tidy; nil in a draft
	hurried bool        // something was removed since reclaim last looked, so the timer is set to delay

	// Guarded by the token.
	urgent    bool          // the next sweep does not wait for the budget
	retry     time.Duration // the pause after the last sweep if it failed, otherwise 0
	reclaimed time.Time     // when reclaim last looked
}

func (w *sweeper) init(delay time.Duration) {
	w.ctx, w.stop = context.WithCancel(context.Background())
	w.delay, w.running = delay, make(chan struct{}, 1)
}

// soon makes sure that tidy is called after the delay.
func (w *sweeper) soon() {
	if w.timer != nil && !w.hurried {
		w.hurried = true
		w.timer.Reset(w.delay)
	}
}

// startSweeper continues with what the store owed when it was last open.
func (s *Store) startSweeper() {
	value, _ := get(s.db, []byte(keySweep)) // if it can't be read, a sweep is owed
	s.writing.Lock()
	defer s.writing.Unlock()
	w := &s.sweeper
	w.saved = decodeSweepState(value)
	w.removed.any, w.urgent = w.saved.owed != owedNothing, w.saved.owed == owedSpace
	if s.cfg.draft == nil {
		w.timer = time.AfterFunc(w.delay, s.tidy)
	}
}

// Purge removes from the files of the store everything that was deleted, erased or overwritten
// before the call, including the names of forgotten rooms. The store can be used meanwhile. Purge
// waits for backups that began earlier, because they still read the old data.
//
// Without Purge the store does the same by itself, but may take up to a day.
func (s *Store) Purge(ctx context.Context) error {
	if err := s.gate.enter(); err != nil {
		return err
	}
	defer s.gate.leave()
	w := &s.sweeper
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(w.ctx, cancel)()
	var err error
	select {
	case w.running <- struct{}{}:
		err = s.withToken(func() error { return s.sweep(ctx) })
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil && w.ctx.Err() != nil {
		err = persistence.ErrClosed
	}
	if err != nil {
		return fmt.Errorf("purge: %w", err)
	}
	return nil
}

// tidy reclaims space, and sweeps if that is due. The timer calls it.
func (s *Store) tidy() {
	if s.gate.enter() != nil {
		return
	}
	defer s.gate.leave()
	w := &s.sweeper
	select {
	case w.running <- struct{}{}:
	default:
		return // whoever has the token sets the timer again
	}
	err := s.withToken(func() error {
		if err := s.reclaim(w.ctx); err != nil || !s.sweepDue() {
			return err
		}
		return s.sweep(w.ctx)
	})
	if err != nil && w.ctx.Err() == nil && s.Damage() == nil { // damage has been logged
		s.log.Warn("deleted data can't be removed from the disk yet; it is tried again later", "err", err.Error())
	}
}

// withToken calls rewrite, gives the token back, and sets the timer for what is left to do.
func (s *Store) withToken(rewrite func() error) (err error) {
	w := &s.sweeper
	defer func() {
		if r := recover(); r != nil { // Pebble panics if it can't begin a new log
			s.fatal(fmt.Errorf("pebble: %v", r))
			err = s.failure()
		}
		s.writing.Lock()
		defer s.writing.Unlock()
		err = errors.Join(err, s.planNextLocked(err != nil))
		<-w.running
	}()
	if err := cmp.Or(s.failure(), s.Damage()); err != nil {
		return err
	}
	if err := s.makeSpace(w.ctx); err != nil {
		return err
	}
	return rewrite()
}

// planNextLocked stores what is still owed, and sets the timer.
func (s *Store) planNextLocked(failed bool) error {
	w := &s.sweeper
	if s.failure() != nil || w.timer == nil {
		return nil
	}
	pause := s.untilBudget()
	if failed {
		w.retry = min(max(2*w.retry, w.delay), maxRetryPause)
		pause, w.hurried = w.retry, false
	} else if w.retry = 0; w.hurried {
		pause = 0
	}
	if !w.removed.any {
		w.timer.Stop()
		w.hurried = false
	} else {
		w.timer.Reset(max(pause, w.delay))
	}
	owed := w.removed.owed()
	if w.urgent {
		owed = owedSpace
	}
	if owed == w.saved.owed {
		return nil
	}
	w.saved.owed = owed
	return s.saveSweepStateLocked()
}

func (s *Store) saveSweepStateLocked() error {
	b := s.newBatch()
	b.set([]byte(keySweep), s.sweeper.saved.append(nil))
	return b.commit(pebble.NoSync)
}

// untilBudget returns how long it takes until the budget allows a sweep. A time too far ahead is
// from a clock that was wrong.
func (s *Store) untilBudget() time.Duration {
	if left := s.sweeper.saved.notBefore.Sub(s.cfg.Now()); left <= maxSweepPause {
		return max(left, 0)
	}
	return 0
}

func (s *Store) sweepDue() bool {
	s.writing.Lock()
	defer s.writing.Unlock()
	return s.sweeper.removed.any && (s.sweeper.urgent || s.untilBudget() == 0)
}

// afterSweep returns when the budget allows the next sweep, after one that has written so many
// bytes. notBefore is the last result.
func afterSweep(notBefore, now time.Time, bytes uint64) time.Time {
	credit := min(now.Sub(notBefore), sweepBurst/sweepRate*time.Second)
	cost := time.Duration((bytes+sweepOverhead)/sweepRate) * time.Second
	return now.Add(min(cost-max(credit, -maxSweepPause), maxSweepPause))
}

// sweep removes from all files what was removed from the store before. The caller has the token.
func (s *Store) sweep(ctx context.Context) error {
	w := &s.sweeper
	s.writing.Lock()
	err := s.checkpointLocked()
	w.removed = removals{}
	s.writing.Unlock()

	began, written := time.Now(), s.db.Metrics().Total().TableBytesCompacted
	if err == nil {
		err = s.rewriteTables(ctx)
	}
	if err == nil {
		err = s.removeLeftovers(ctx)
	}
	if failure := s.failure(); failure != nil {
		return failure
	}
	written = s.db.Metrics().Total().TableBytesCompacted - written
	s.metrics.swept.Add(float64(written))

	s.writing.Lock()
	defer s.writing.Unlock()
	if w.urgent = err != nil; err != nil {
		w.removed.any = true
		return err
	}
	s.metrics.sweeps.Inc()
	s.log.Debug("deleted data was removed from the disk", "rewritten_bytes", written, "took", time.Since(began))
	w.saved = sweepState{owed: w.removed.owed(), notBefore: afterSweep(w.saved.notBefore, s.cfg.Now(), written)}
	return s.saveSweepStateLocked()
}

// sweepOwed reports whether deleted data may still be in the files. It does not wait for a commit.
func (s *Store) sweepOwed() bool {
	value, err := get(s.db, []byte(keySweep))
	return err != nil || decodeSweepState(value).owed != owedNothing
}
