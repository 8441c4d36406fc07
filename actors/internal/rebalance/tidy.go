package rebalance

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replica"
)

// When all members have forgotten a deleted room, any other replica of it would bring it back. So rooms
// are forgotten only while every node is tidy, which means that it has no replicas but those that it
// has to hold. A node that was away meanwhile drops such replicas before it holds rooms again.

// Pauses between two attempts to delete replicas that were in use.
const (
	firstTidyPause = 200 * time.Millisecond
	lastTidyPause  = time.Minute
)

// tidyUp deletes the replicas that this node need not hold, after their owners have made the rooms
// safe. It returns when none is left, or when ctx ends.
func (r *Rebalancer) tidyUp(ctx context.Context, v *cluster.View) {
	ring := v.Ring()
	obsolete := func(key persistence.RoomKey) bool {
		return !inReplicaSet(ring, key, v.Replicas, r.cfg.Node) && len(v.RingsOf(key.Kind, key.Name)) == 1
	}
	for pause := firstTidyPause; ; pause = min(2*pause, lastTidyPause) {
		w := walk{store: r.cfg.Store, wanted: obsolete}
		if left, err := w.page(1); err == nil && len(left) == 0 {
			if len(v.Waiting) == 0 { // else replicas that older rings count on may remain
				r.tidy.Store(ring.Version())
			}
			return
		}
		if !r.offer(ctx, walk{store: r.cfg.Store, wanted: obsolete}, func(key persistence.RoomKey) { r.cfg.Replicas.Forget(key, func(error) {}) }) || !sleep(ctx, pause) {
			return
		}
	}
}

// Tidy returns the newest version of the ring under which this node was tidy, or 0.
func (r *Rebalancer) Tidy() uint64 { return r.tidy.Load() }

// AllTidy reports whether no node of the view has or copies replicas that it need not hold. The function
// returns Tidy of another node.
func (r *Rebalancer) AllTidy(v *cluster.View, tidy func(node string) uint64) bool {
	if v == nil || len(v.Waiting)+len(v.Rings) > 1 {
		return false
	}
	return !slices.ContainsFunc(v.Ring().Members(), func(m cluster.Member) bool {
		switch {
		case !m.Has(cluster.RoleRoom):
			return false
		case m.Name == r.cfg.Node:
			return r.Tidy() != v.Ring().Version()
		}
		return tidy(m.Name) != v.Ring().Version()
	})
}

// dropUnlisted deletes this learner's replicas that belong into a page of the holder, and are not in
// it: those of rooms that were deleted, or that the learner will not hold. It reports whether it was
// done before ctx ended.
func (r *Rebalancer) dropUnlisted(ctx context.Context, holder string, req *rpc.Pull, page *rpc.Pulled) bool {
	if self := r.cfg.Place.Current().Ring().Member(r.cfg.Node); self != nil && self.Holds() {
		return true // it only copies rooms for which it had no space
	}
	listed := make(map[persistence.RoomKey]bool, len(page.Replicas))
	for _, m := range page.Replicas {
		listed[m.Room.Key()] = true
	}
	for from, more := startOf(req), true; more; {
		var keys []persistence.RoomKey
		err := r.cfg.Store.Rooms(from, func(key persistence.RoomKey, _ persistence.Position) bool {
			if page.Next != nil && compareKeys(key, page.Next.Key()) > 0 {
				return false
			}
			if from = after(key); !listed[key] && r.cfg.Place.Owner(key) == holder && !r.lacksQuorum(key) {
				keys = append(keys, key)
			}
			return len(keys) < digestsLimit
		})
		if err != nil {
			r.cfg.Logger.Error("could not read the rooms that this node had before", "err", err)
			return false
		}
		if more = len(keys) == digestsLimit; !r.dropAll(ctx, keys) {
			return false
		}
	}
	return true
}

// compareKeys compares rooms in the order of a store.
func compareKeys(a, b persistence.RoomKey) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
}

// lacksQuorum reports whether most members of one of the room's replica sets are away. If they never
// return, the learner's old replica may be all that is left of the room.
func (r *Rebalancer) lacksQuorum(key persistence.RoomKey) bool {
	ring := r.cfg.Place.Current().Ring()
	for _, set := range r.cfg.Place.ReplicaSets(key) {
		here := 0
		for _, m := range set.Members {
			if now := ring.Member(m.Node); now != nil && now.Holds() {
				here++
			}
		}
		if here < set.Quorum() {
			return true
		}
	}
	return false
}

// dropAll deletes replicas, except those that a ring counts on. It reports whether it was done before
// ctx ended.
func (r *Rebalancer) dropAll(ctx context.Context, keys []persistence.RoomKey) bool {
	type result struct {
		key persistence.RoomKey
		err error
	}
	for len(keys) > 0 {
		results, again := make(chan result, len(keys)), []persistence.RoomKey(nil)
		for _, key := range keys {
			r.cfg.Replicas.Forget(key, func(err error) { results <- result{key, err} })
		}
		for range keys {
			select {
			case <-ctx.Done():
				return false
			case res := <-results:
				if res.err != nil && !errors.Is(res.err, replica.ErrNeeded) {
					again = append(again, res.key)
				}
			}
		}
		if keys = again; len(keys) > 0 && !sleep(ctx, firstTidyPause) {
			return false
		}
	}
	return true
}
