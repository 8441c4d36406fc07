package rebalance

import (
	"context"

	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/persistence"
)

// handOver offers all stored rooms whose replica set has changed, and counts those that wait for
// absent nodes. It reports whether all others were adopted before ctx ended.
func (r *Rebalancer) handOver(ctx context.Context, v *cluster.View) bool {
	tally := cluster.Tally{Ring: v.Ring().Version()}
	wanted := func(key persistence.RoomKey) bool {
		if !moved(v, key) || !r.waits(v, key, &tally) {
			if r.cfg.Place.Owns(key) {
				tally.Owned++
			}
			return moved(v, key)
		}
		return !v.Upgraded() // a leader of the previous release expects that all rooms are handed over
	}
	return r.offer(ctx, walk{store: r.cfg.Store, wanted: wanted, atEnd: func() { r.cfg.Counted(tally) }}, nil)
}

// waits reports whether the room can't be handed over, because too few of its replicas in an older
// ring are here. This does not apply if this node's replica follows an owner of a later ring: that
// owner has read the older ring, and may have committed more.
func (r *Rebalancer) waits(v *cluster.View, key persistence.RoomKey, tally *cluster.Tally) bool {
	wait, waits := v.WaitOf(key.Kind, key.Name)
	if !waits {
		return false
	}
	fence, turn, err := r.cfg.Replicas.Standing(key)
	if err != nil || fence.AcceptedRing > wait.Ring {
		return false
	}
	if wait.Witness == r.cfg.Node && turn > 0 {
		tally.Add(key.Kind+":"+key.Name, wait.Absent)
	}
	return true
}
