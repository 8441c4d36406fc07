package serve

import (
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

// timedStore is a store that says how long its present commit has taken. The store itself reports only
// writes that hang for seconds.
type timedStore struct {
	*pebblestore.Store
	opened time.Time
	began  atomic.Int64 // time from opened until the present commit began; 0 if there is none
}

// Commit implements persistence.Store.
func (s *timedStore) Commit(writes []persistence.Write) error {
	s.began.Store(int64(max(time.Since(s.opened), 1)))
	defer s.began.Store(0)
	return s.Store.Commit(writes)
}

// hangs returns how long the present commit has taken, or 0.
func (s *timedStore) hangs() time.Duration {
	if began := s.began.Load(); began != 0 {
		return time.Since(s.opened) - time.Duration(began)
	}
	return 0
}
