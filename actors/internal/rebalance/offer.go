package rebalance

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// Limits for how fast rooms move, so that disks and network are free for those who publish.
const (
	moveRate           = 5000 // rooms a second that a node offers, or copies
	offerWindow        = 1024 // rooms offered and not yet adopted
	offerBatch         = 128  // rooms in a message
	offerRetryInterval = 500 * time.Millisecond
	offerPage          = 128 // rooms read from disk at once
)

// offers are the rooms that were offered and not yet adopted.
type offers struct {
	progress chan struct{} // gets a token when some were adopted

	mu      sync.Mutex
	waiting map[persistence.RoomKey]func(persistence.RoomKey) // guarded by mu; called on adoption; may be nil
}

func (o *offers) add(page []persistence.RoomKey, then func(persistence.RoomKey)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, key := range page {
		o.waiting[key] = then
	}
}

// take removes rooms that were adopted, and returns how many of them were waiting.
func (o *offers) take(rooms []persistence.RoomKey) int {
	n := 0
	for _, key := range rooms {
		o.mu.Lock()
		then, waited := o.waiting[key]
		delete(o.waiting, key)
		o.mu.Unlock()
		if waited {
			n++
		}
		if then != nil {
			then(key)
		}
	}
	select {
	case o.progress <- struct{}{}:
	default:
	}
	return n
}

func (o *offers) rooms() []persistence.RoomKey {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Collect(maps.Keys(o.waiting))
}

func (o *offers) count() int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.waiting)
}

func (o *offers) clear() {
	o.mu.Lock()
	defer o.mu.Unlock()
	clear(o.waiting)
}

// offer offers all rooms of the walk to their owners. If then is set, it is called for
// each room that was adopted. offer reports whether all were adopted before ctx ended.
func (r *Rebalancer) offer(ctx context.Context, w walk, then func(persistence.RoomKey)) bool {
	defer r.pending.Store(0)
	defer r.offers.clear()
	again := time.NewTicker(offerRetryInterval)
	defer again.Stop()
	for {
		for r.offers.count() < offerWindow && !w.ended {
			page, err := w.page(offerPage)
			if err != nil {
				r.cfg.Logger.Error("could not read the rooms to hand over", "err", err)
				return false
			}
			r.offers.add(page, then)
			r.sendOffers(page)
			if !sleep(ctx, moveDuration(len(page))) {
				return false
			}
		}
		r.pending.Store(int64(r.offers.count()))
		if w.ended && r.offers.count() == 0 {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-again.C:
			r.sendOffers(r.offers.rooms())
		case <-r.offers.progress:
		}
	}
}

// sendOffers asks the owners of the rooms to adopt them.
func (r *Rebalancer) sendOffers(rooms []persistence.RoomKey) {
	ring := r.cfg.Place.version()
	byOwner := make(map[string][]persistence.RoomKey)
	for _, key := range rooms {
		if owner := r.cfg.Place.Owner(key); owner != "" {
			byOwner[owner] = append(byOwner[owner], key)
		}
	}
	for owner, keys := range byOwner {
		for batch := range slices.Chunk(keys, offerBatch) {
			if owner == r.cfg.Node {
				r.Adopt(owner, ring, batch)
			} else {
				r.cfg.Send(owner, rpc.ToReplicaOf(&rpc.Adopt{Ring: ring, Rooms: rpc.KeysOf(batch)}))
			}
		}
	}
}

// Adopted records that the new owner of the rooms has made them safe.
func (r *Rebalancer) Adopted(ring uint64, rooms []persistence.RoomKey) {
	if ring == r.cfg.Place.version() {
		r.moved.Add(uint64(r.offers.take(rooms)))
	}
}

// moveDuration returns how long n rooms have to take at moveRate.
func moveDuration(n int) time.Duration { return time.Duration(n) * time.Second / moveRate }

// sleep waits, and returns false if ctx ended before.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// walk goes through the rooms of a store, page by page.
type walk struct {
	store  persistence.Store
	wanted func(persistence.RoomKey) bool
	from   persistence.RoomKey // the first one that was not read yet
	ended  bool
	atEnd  func() // is called when all rooms were read; may be nil
}

// page returns the next rooms that are wanted, at most limit.
func (w *walk) page(limit int) ([]persistence.RoomKey, error) {
	var page []persistence.RoomKey
	ended := true
	err := w.store.Rooms(w.from, func(key persistence.RoomKey, _ persistence.Position) bool {
		if len(page) == limit {
			ended = false
			return false
		}
		w.from = after(key)
		if w.wanted(key) {
			page = append(page, key)
		}
		return true
	})
	if w.ended = ended; ended && err == nil && w.atEnd != nil {
		w.atEnd()
	}
	return page, err
}

// after returns the smallest key that a room can have after this one.
func after(key persistence.RoomKey) persistence.RoomKey {
	return persistence.RoomKey{Kind: key.Kind, Name: key.Name + "\x01"}
}
