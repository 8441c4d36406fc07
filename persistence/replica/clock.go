package replica

import (
	"slices"
	"time"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
	"github.com/parlor-sse/parlor/persistence/tick"
)

// needTicks records that the replica's core needs the next tick. The caller has locked the replica.
func (s *Set) needTicks(r *replica) {
	sh := r.shard
	sh.tickMu.Lock()
	sh.ticking = append(sh.ticking, r)
	sh.tickMu.Unlock()
	select {
	case s.ticks <- struct{}{}:
	default:
	}
}

// takeTicking returns the replicas that need the next tick, and removes them from the list. Those
// that need another tick after that are added again.
func (sh *shard) takeTicking() []*replica {
	sh.tickMu.Lock()
	defer sh.tickMu.Unlock()
	all := slices.Clone(sh.ticking)
	sh.ticking = slices.Delete(sh.ticking, 0, len(all))
	return all
}

// tick sends ticks to the cores that need them. It waits while there are none.
func (s *Set) tick() {
	timer := time.NewTimer(s.cfg.Tick)
	defer timer.Stop()
	for {
		select {
		case <-s.stop:
			return
		case <-s.ticks:
		}
		timer.Reset(s.cfg.Tick)
		select {
		case <-s.stop:
			return
		case <-timer.C:
		}
		for i := range s.shards {
			for _, r := range s.shards[i].takeTicking() {
				r.mu.Lock()
				r.ticking = false
				if !r.removed && r.core != nil {
					r.step(replication.Tick{Now: now()})
				}
				r.mu.Unlock()
			}
		}
	}
}

// watch ends ownerships that have had no quorum for too long, and removes idle cores from memory.
func (s *Set) watch() {
	var swept time.Time
	for {
		select {
		case <-s.stop:
			return
		case <-tick.Next(min(s.cfg.IdleTimeout, s.cfg.QuorumTimeout) / 10):
		}
		s.each(s.checkQuorum)
		if time.Since(swept) >= s.cfg.IdleTimeout/10 {
			s.Sweep()
			swept = time.Now()
		}
	}
}

// checkQuorum ends an ownership when no quorum has been reachable for QuorumTimeout. The owner
// can't commit anything, and its publishers have to know that. Its subscribers may see an old state.
func (s *Set) checkQuorum(r *replica) {
	own := r.owner
	if own == nil {
		return
	}
	reachable := s.quorumReachable(r.key)
	own.unreachable.Store(!reachable)
	switch {
	case reachable:
		own.unreachableSince = time.Time{}
	case own.unreachableSince.IsZero():
		own.unreachableSince = time.Now()
	case time.Since(own.unreachableSince) >= s.cfg.QuorumTimeout:
		own.end(replication.ReasonNoQuorum)
		return
	}
	if !own.ringSince.IsZero() && time.Since(own.ringSince) >= s.cfg.QuorumTimeout {
		own.end(replication.ReasonOldRing)
	}
}

// Sweep removes idle cores from memory: those that have had nothing to do for IdleTimeout, or for a
// shorter time if memory is low.
func (s *Set) Sweep() {
	timeout := s.cfg.Budget.IdleTimeout(s.cfg.IdleTimeout)
	for i := range s.shards {
		sh := &s.shards[i]
		for _, r := range sh.list() {
			r.mu.Lock()
			idle := r.idleFor(timeout)
			r.mu.Unlock()
			if !idle {
				continue
			}
			sh.mu.Lock()
			r.mu.Lock()
			if r.idleFor(timeout) { // check again, now that no other goroutine can find it
				sh.removeLocked(r)
			}
			r.mu.Unlock()
			sh.mu.Unlock()
		}
	}
}

func (r *replica) idleFor(timeout time.Duration) bool {
	return r.removed || r.core != nil && r.core.Idle() && r.owner == nil && r.deleted == nil &&
		time.Since(r.usedAt) >= timeout
}

// quorumReachable reports whether enough members of the room are reachable to commit a turn.
func (s *Set) quorumReachable(key persistence.RoomKey) bool {
	present, reachable := s.present(key), 0
	for _, m := range present.Members {
		if m.Node == s.cfg.Node || s.cfg.Reachable(m.Node) {
			reachable++
		}
	}
	return reachable >= present.Quorum()
}

// present returns the room's replica set in the newest ring. It is empty while no ring is known.
func (s *Set) present(key persistence.RoomKey) (set replication.ReplicaSet) {
	if sets := s.cfg.ReplicaSets(key); len(sets) > 0 {
		set = sets[len(sets)-1]
	}
	return set
}

func now() uint64 { return uint64(time.Now().UnixMilli()) }
