package rebalance

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

const (
	pullLimit         = 128         // replicas in a page
	digestsLimit      = 1024        // digests in a page
	pullBytes         = 1 << 20     // of records and stored items in a page, approximately
	pullTime          = time.Second // for reading a page, approximately
	pullRetryInterval = 3 * time.Second
)

// catchUp brings the replicas of all rooms that this learner will hold up to date with those of the
// rooms' owners. Changes that happen meanwhile arrive with the ring that makes the learner a
// holder. Until then, nothing depends on its replicas. catchUp reports whether it was done before
// ctx ended.
func (r *Rebalancer) catchUp(ctx context.Context, v *cluster.View) bool {
	for i := range v.Ring().Members() {
		m := &v.Ring().Members()[i]
		if m.Holds() && m.Name != r.cfg.Node && !r.pullAll(ctx, m.Name, &rpc.Pull{Ring: v.Ring().Version(), Limit: digestsLimit, Digests: true}) {
			return false
		}
	}
	return true
}

// pullAll gets all rooms of one holder that match the request, page by page.
func (r *Rebalancer) pullAll(ctx context.Context, holder string, req *rpc.Pull) bool {
	for {
		req.Digests = req.Digests && r.storesMore(holder, req)
		page, ok := r.pull(ctx, holder, req)
		if !ok {
			return false
		}
		next := time.Now().Add(moveDuration(len(page.Replicas)))
		if len(req.Rooms) == 0 && !r.dropUnlisted(ctx, holder, req, page) || !r.storeAll(ctx, holder, req, page.Replicas) {
			return false
		}
		if page.Next == nil {
			return true
		}
		req.After = page.Next
		if !sleep(ctx, time.Until(next)) {
			return false
		}
	}
}

// storesMore reports whether this node has a replica of any room of the holder that is not in the
// earlier pages. Otherwise digests are of no use.
func (r *Rebalancer) storesMore(holder string, req *rpc.Pull) bool {
	w := walk{store: r.cfg.Store, from: startOf(req), wanted: func(key persistence.RoomKey) bool {
		return r.cfg.Place.Owner(key) == holder
	}}
	found, err := w.page(1)
	return err == nil && len(found) > 0
}

// storeAll stores the replicas of a page. If the page has only digests, storeAll gets the contents
// of the replicas that differ from what is on disk here. It reports whether all are on disk before
// ctx ended.
func (r *Rebalancer) storeAll(ctx context.Context, holder string, req *rpc.Pull, replicas []*rpc.Replicate) bool {
	var work sync.WaitGroup
	differs := make([]bool, len(replicas))
	for i, m := range replicas {
		key := m.Room.Key()
		message, err := m.Message()
		t, ok := message.(replication.Transfer)
		if err = cmp.Or(err, key.Validate()); err != nil || !ok {
			r.cfg.Logger.Error("could not decode a replica from another node", "holder", holder, "err", err)
			continue
		}
		work.Go(func() {
			if !r.waitForSpace(ctx, key, &t) {
				return
			}
			stored := false
			for !stored && ctx.Err() == nil {
				differs[i], stored = r.cfg.Replicas.Store(ctx, holder, key, t)
			}
			if stored && len(t.Digest) == 0 {
				r.moved.Add(1)
			}
		})
	}
	work.Wait()
	var rooms []*rpc.RoomKey
	for i, m := range replicas {
		if differs[i] {
			rooms = append(rooms, m.Room)
		}
	}
	contents := &rpc.Pull{Ring: req.Ring, After: req.After, Limit: pullLimit}
	for contents.Rooms = range slices.Chunk(rooms, pullLimit) {
		if !r.pullAll(ctx, holder, contents) {
			return false
		}
		contents.After = contents.Rooms[len(contents.Rooms)-1]
	}
	return ctx.Err() == nil
}

// request is a page that this node waits for.
type request struct {
	holder  string
	ring    uint64
	after   persistence.RoomKey
	number  uint64
	arrived chan *rpc.Pulled // of capacity 1
}

// pull requests one page until it arrives.
func (r *Rebalancer) pull(ctx context.Context, holder string, req *rpc.Pull) (*rpc.Pulled, bool) {
	req.Number = r.requests.Add(1)
	q := &request{holder, req.Ring, req.After.Key(), req.Number, make(chan *rpc.Pulled, 1)}
	r.requested.Store(q)
	for {
		r.cfg.Send(holder, rpc.ToReplicaOf(req))
		select {
		case <-ctx.Done():
			return nil, false
		case page := <-q.arrived:
			return page, true
		case <-time.After(pullRetryInterval):
		}
	}
}

// Pulled handles a page. It drops those that this node does not wait for any more.
func (r *Rebalancer) Pulled(from string, m *rpc.Pulled) {
	q := r.requested.Load()
	if q == nil || from != q.holder || m.Ring != q.ring || m.After.Key() != q.after || m.Number != 0 && m.Number != q.number {
		return
	}
	select {
	case q.arrived <- m:
	default:
	}
}

// ServePull sends a learner the next page of rooms that this node owns and the learner will hold.
func (r *Rebalancer) ServePull(learner string, m *rpc.Pull) {
	if r.cfg.Applied() != m.Ring {
		return
	}
	r.serve(func() {
		v := r.cfg.Place.Current()
		if v.Ring().Version() != m.Ring {
			return
		}
		page, err := r.page(v, v.Ring().Promoted(), learner, m)
		if err != nil {
			r.cfg.Logger.Error("could not read the rooms for a learner", "learner", learner, "err", err)
			return
		}
		about := m.After.Key()
		if len(page.Replicas) > 0 {
			about = page.Replicas[0].Room.Key()
		}
		r.cfg.SendLarge(learner, about, func() *rpc.ToReplica { return rpc.ToReplicaOf(page) })
	})
}

// startOf returns the key from which on rooms are requested.
func startOf(m *rpc.Pull) persistence.RoomKey {
	if m.After == nil {
		return persistence.RoomKey{}
	}
	return after(m.After.Key())
}

// page reads one page from the store.
func (r *Rebalancer) page(v *cluster.View, next *cluster.Ring, learner string, m *rpc.Pull) (*rpc.Pulled, error) {
	page := &rpc.Pulled{Ring: m.Ring, After: m.After, Number: m.Number}
	keys, last, err := r.roomsFor(v, next, learner, m)
	if err != nil {
		return page, err
	}
	size, start := 0, time.Now()
	for i, key := range keys {
		if size > pullBytes || time.Since(start) > pullTime {
			last, keys = false, keys[:i]
			break
		}
		state, err := r.cfg.Store.Load(key)
		if err != nil || state.Damaged {
			continue // it is repaired when the room is next owned
		}
		t := r.transferOf(state)
		if m.Digests {
			t.Digest = replication.DigestOf(&t.Snapshot)
			t.Snapshot = persistence.Snapshot{Head: t.Snapshot.Head}
		}
		for j := range t.Snapshot.History {
			size += len(t.Snapshot.History[j].Data)
		}
		size += t.Snapshot.Storage.Bytes()
		page.Replicas = append(page.Replicas, rpc.ReplicateOf(key, t))
	}
	if !last && len(keys) > 0 {
		page.Next = rpc.KeyOf(keys[len(keys)-1])
	}
	return page, nil
}

// roomsFor returns the rooms for a page, and whether these are the last ones. This node owns them,
// and the learner will hold them.
func (r *Rebalancer) roomsFor(
	v *cluster.View, next *cluster.Ring, learner string, m *rpc.Pull,
) (keys []persistence.RoomKey, last bool, err error) {
	wanted := func(key persistence.RoomKey) bool {
		return r.cfg.Place.Owns(key) && inReplicaSet(next, key, v.Replicas, learner)
	}
	limit := pullLimit
	if m.Digests {
		limit = digestsLimit
	}
	limit = int(min(max(m.Limit, 1), int64(limit)))
	if len(m.Rooms) == 0 {
		w := walk{store: r.cfg.Store, wanted: wanted, from: startOf(m)}
		keys, err = w.page(limit)
		return keys, w.ended, err
	}
	start := startOf(m)
	for _, key := range rpc.Keys(m.Rooms) {
		if wanted(key) && compareKeys(key, start) >= 0 {
			keys = append(keys, key)
		}
	}
	return keys[:min(len(keys), limit)], len(keys) <= limit, nil
}

// transferOf returns a stored replica in the form in which a learner gets it.
func (r *Rebalancer) transferOf(s *persistence.State) replication.Transfer {
	fence := s.Fence
	if fence.Accepted == 0 { // the room has never been in a cluster
		fence = replication.StandaloneFence(s, r.cfg.Store.Life().Epoch)
	}
	return replication.Transfer{
		Accepted: fence.Accepted, AcceptedRing: fence.AcceptedRing, Birth: fence.Birth,
		Snapshot: persistence.Snapshot{Head: s.Head, History: s.History, Keys: s.Keys, Storage: s.Storage},
	}
}
