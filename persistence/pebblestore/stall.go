package pebblestore

import (
	"sync"
	"sync/atomic"
	"time"
)

// maxBacklog is how many layers of new tables may wait for compaction before commits wait too.
// Each layer makes reads slower.
const maxBacklog = 12

// backlog makes commits wait while compactions are behind. Pebble could do that itself, but then
// nothing can end the wait: with a damaged table, the store could be neither read nor closed, and
// not even opened again.
type backlog struct {
	open      atomic.Bool                   // the store is open, so measureBacklog may use it
	released  atomic.Bool                   // commits never wait any more
	ended     atomic.Pointer[chan struct{}] // closed when commits may go on; nil if they need not wait
	mu        sync.Mutex                    // locked while ended is changed
	measuring sync.Mutex                    // locked by measureBacklog, which may wait for the disk
}

// wait returns when commits may go on.
func (b *backlog) wait() {
	if ended := b.ended.Load(); ended != nil {
		<-*ended
	}
}

// set says whether commits have to wait, and reports whether that is a change.
func (b *backlog) set(stalled bool) bool {
	ended := b.ended.Load()
	switch {
	case stalled == (ended != nil):
		return false
	case stalled:
		b.ended.Store(new(make(chan struct{})))
	default:
		b.ended.Store(nil)
		close(*ended)
	}
	return true
}

// Hurry lets all commits go on from now on, even if compactions are behind. Call it when the process
// begins to stop, so that it does not wait for compactions that may never succeed.
func (s *Store) Hurry() {
	b := &s.backlog
	b.released.Store(true)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.set(false)
}

// watchBacklog begins to measure the backlog. One that the store has from the start is not new, so
// that a node does not begin to work only to step aside again.
func (s *Store) watchBacklog() {
	s.backlog.open.Store(true)
	s.measureBacklog(time.Minute)
}

// tablesChanged is called by Pebble's events, during which Pebble must not be called.
func (s *Store) tablesChanged() {
	if s.backlog.open.Load() {
		go s.measureBacklog(0)
	}
}

// measureBacklog begins or ends the waiting of commits. If it begins, it counts as having lasted for
// the given time.
func (s *Store) measureBacklog(lasted time.Duration) {
	if s.gate.enter() != nil {
		return
	}
	defer s.gate.leave()
	b := &s.backlog
	b.measuring.Lock()
	defer b.measuring.Unlock()
	if s.failure() != nil {
		return
	}
	// Compactions can't get past a damaged table, so waiting would not help.
	behind := s.db.Metrics().Levels[0].Sublevels >= maxBacklog && s.Damage() == nil
	b.mu.Lock()
	behind = behind && !b.released.Load()
	changed := b.set(behind)
	b.mu.Unlock()
	if changed {
		s.disk.onBacklog(behind, lasted)
	}
}
