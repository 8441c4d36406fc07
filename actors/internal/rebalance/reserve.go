package rebalance

import (
	"context"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

const (
	// A copy takes space in the store's log, in a table, and in the table that a compaction makes of
	// that. The disk shows this only later, so recent copies count so many times, for so long.
	copyFactor = 3
	copyWindow = time.Second

	spaceRetryInterval = time.Second
	spaceWarnInterval  = time.Minute
)

// reserve keeps copies of rooms from filling the disk.
type reserve struct {
	refused chan struct{} // has a token after an owner's copy was refused

	mu     sync.Mutex
	space  cluster.Space // guarded by mu; as it was at since
	since  time.Time     // guarded by mu; when the present window began
	taken  [2]uint64     // guarded by mu; bytes of the copies in the present window and the one before
	warned time.Time     // guarded by mu
}

// take reports whether there is space for a copy of this size, and counts it if so.
func (s *reserve) take(now time.Time, size uint64, measure func() (cluster.Space, error)) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if age := now.Sub(s.since); age >= copyWindow {
		if s.taken[0], s.taken[1] = 0, s.taken[0]; age >= 2*copyWindow {
			s.taken[1] = 0
		}
		s.since = now
		s.space, _ = measure() // if that fails, its size is 0, and copies go on
	}
	if s.space.Total > 0 && s.space.Free < s.space.CopyReserve()+copyFactor*(s.taken[0]+s.taken[1]+size) {
		return false
	}
	s.taken[0] += size
	return true
}

// warns reports whether it is time to warn about a refusal. It is not if the copy only has to wait
// until the disk shows the space of the last ones.
func (s *reserve) warns(now time.Time) (cluster.Space, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	due := s.taken == [2]uint64{} && now.Sub(s.warned) >= spaceWarnInterval
	if due {
		s.warned = now
	}
	return s.space, due
}

// hasSpace reports whether this node may store a snapshot of a room. It may always replace a replica
// that it has, as it may always take new turns.
func (r *Rebalancer) hasSpace(key persistence.RoomKey, s *persistence.Snapshot) bool {
	if r.cfg.Space == nil || s.Turn == 0 {
		return true
	}
	size := uint64(s.Storage.Bytes())
	for i := range s.History {
		size += uint64(len(s.History[i].Data))
	}
	if r.reserve.take(time.Now(), size, r.cfg.Space) {
		return true
	}
	has := false
	err := persistence.Heads(r.cfg.Store, key, func(found persistence.RoomKey, head persistence.Head) bool {
		has = found == key && head.Turn > 0
		return false
	})
	if has && err == nil {
		return true
	}
	r.cfg.NoSpace.Inc()
	if space, due := r.reserve.warns(time.Now()); due {
		r.cfg.Logger.Warn("this node copies no further rooms, because its disk is nearly full; free some space, or add a node",
			"free_bytes", space.Free, "reserve_bytes", space.CopyReserve())
	}
	return false
}

// Receive passes a message from another node to the replicas, unless it is the copy of a room for
// which there is no space. The sender treats that as a lost message.
func (r *Rebalancer) Receive(from string, key persistence.RoomKey, m replication.Message) {
	var s *persistence.Snapshot
	switch m := m.(type) {
	case replication.Sync:
		s = &m.Snapshot
	case replication.Fetched:
		s = &m.Snapshot
	}
	if s == nil || r.hasSpace(key, s) {
		r.cfg.Replicas.Receive(from, key, m)
	} else {
		r.reserve.owe()
	}
}

// owe records that this node lacks rooms that it should have.
func (s *reserve) owe() {
	select {
	case s.refused <- struct{}{}:
	default:
	}
}

// waitForSpace waits until this node may store a snapshot. It reports false if ctx ends first.
func (r *Rebalancer) waitForSpace(ctx context.Context, key persistence.RoomKey, t *replication.Transfer) bool {
	for len(t.Digest) == 0 && !r.hasSpace(key, &t.Snapshot) {
		if !sleep(ctx, spaceRetryInterval) {
			return false
		}
	}
	return true
}

// copyRefused gets the rooms whose copies this holder has refused, as soon as there is space, until
// ctx ends. Their owners don't send them again before the rooms are used.
func (r *Rebalancer) copyRefused(ctx context.Context, v *cluster.View) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.reserve.refused:
		}
		if !sleep(ctx, spaceRetryInterval) || !r.catchUp(ctx, v) {
			r.reserve.owe() // it goes on under the next view
			return
		}
	}
}
