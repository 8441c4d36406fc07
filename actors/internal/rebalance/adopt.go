package rebalance

import (
	"context"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

const (
	adoptTimeout        = 3 * time.Second // until a room is owned
	catchUpTimeout      = time.Second     // until its last replica is up to date after that
	catchUpPollInterval = 20 * time.Millisecond
	movePollInterval    = 5 * time.Millisecond
)

// Adopt takes over rooms of which another node, or this one, has replicas. This node owns each room
// at least for a moment, so that the new replica set gets it.
func (r *Rebalancer) Adopt(from string, ring uint64, rooms []persistence.RoomKey) {
	if r.cfg.Applied() != ring {
		return // one of the two nodes is behind, and the rooms are offered again
	}
	r.serve(func() {
		ctx, _ := r.cfg.View()
		done := r.establish(ctx, ring, rooms)
		if len(done) == 0 {
			return
		}
		if from == r.cfg.Node {
			r.Adopted(ring, done)
		} else {
			r.cfg.Send(from, rpc.ToReplicaOf(&rpc.Adopted{Ring: ring, Rooms: rpc.KeysOf(done)}))
		}
	})
}

// maxSafe is how many rooms are remembered as safe. All nodes offer rooms in the same order and at
// about the same time, so the latest rooms are enough.
const maxSafe = 1 << 14

// safeRooms are the rooms that this node has recently made safe under one ring. Each node with a
// replica offers the room, but it has to be made safe only once.
type safeRooms struct {
	mu    sync.Mutex
	ring  uint64                           // guarded by mu
	rooms map[persistence.RoomKey]struct{} // guarded by mu
}

func (s *safeRooms) has(ring uint64, key persistence.RoomKey) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, ok := s.rooms[key]
	return ok && s.ring == ring
}

func (s *safeRooms) add(ring uint64, key persistence.RoomKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ring != ring || len(s.rooms) == maxSafe {
		s.ring, s.rooms = ring, make(map[persistence.RoomKey]struct{})
	}
	s.rooms[key] = struct{}{}
}

// establish takes ownership of these rooms concurrently, and returns those for which that succeeded.
func (r *Rebalancer) establish(ctx context.Context, ring uint64, rooms []persistence.RoomKey) []persistence.RoomKey {
	ctx, cancel := context.WithTimeout(ctx, adoptTimeout)
	defer cancel()
	var (
		mu   sync.Mutex
		done []persistence.RoomKey
		work sync.WaitGroup
	)
	for _, key := range rooms {
		if !r.beginMove(ctx) {
			break // the other node offers the rest again
		}
		work.Go(func() {
			defer r.moving.Add(-1)
			if r.safe.has(ring, key) || r.establishOne(ctx, key) {
				r.safe.add(ring, key)
				mu.Lock()
				defer mu.Unlock()
				done = append(done, key)
			}
		})
	}
	work.Wait()
	return done
}

// beginMove waits until there is memory for one more room that is handed over, and counts it. It
// returns false if ctx ends earlier.
func (r *Rebalancer) beginMove(ctx context.Context) bool {
	for r.moving.Add(1) > int64(r.cfg.Replicas.Moves()) {
		r.moving.Add(-1)
		if !sleep(ctx, movePollInterval) {
			return false
		}
	}
	return true
}

// establishOne reports whether this node has owned the room under the present ring.
func (r *Rebalancer) establishOne(ctx context.Context, key persistence.RoomKey) bool {
	if !r.cfg.Place.Owns(key) {
		return false
	}
	if r.cfg.Awake(key) {
		return r.cfg.Confirm(ctx, key)
	}
	a := &adopter{owned: make(chan struct{}), deposed: make(chan struct{})}
	own := r.cfg.Replicas.AcquireIdle(key, a)
	if own == nil {
		return false // it has just woken; after the next offer, the room itself is asked
	}
	defer own.Release()
	select {
	case <-a.owned:
	case <-a.deposed:
		return false
	case <-ctx.Done():
		return false
	}
	// Most replicas have the room. The others get some time to catch up, because it may take long
	// until the room is used.
	for end := time.Now().Add(catchUpTimeout); time.Now().Before(end) && !own.CaughtUp(); {
		if !sleep(ctx, catchUpPollInterval) {
			break
		}
	}
	return true
}

// adopter is the replica.Owner of a room that nobody uses.
type adopter struct{ owned, deposed chan struct{} }

func (a *adopter) Owned(replication.Owned)         { close(a.owned) }
func (a *adopter) Committed(replication.Committed) {}
func (a *adopter) Confirmed(replication.Confirmed) {}
func (a *adopter) Deposed(replication.Reason)      { close(a.deposed) }
