// Package replica is for Parlor's own use: it runs the replicas of a node. Each replica has a
// replication.Core, which makes all decisions. This package gives the cores a disk, a clock and a
// network:
//
//   - A core is read from disk when a message for its room arrives, or when code at this node wants
//     to own the room. It is removed from memory when it has had nothing to do for a while.
//   - Writes go to the persistence.Committer, which makes the writes of many rooms durable with one
//     fsync. Then the core is notified, and sends the answers that waited for these writes.
//   - Messages to other nodes are sent with Config.Send. Messages from other nodes arrive in
//     Set.Receive.
//   - Cores that wait for an answer get ticks, so that they can send a message again.
//
// Each room has its own lock. No lock is held during a wait for the disk or the network.
package replica

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// Config configures a Set. Start from DefaultConfig, and set the fields that have no default: Node,
// Incarnation, Store, Committer, History, ReplicaSets, Send, Reachable and Logger.
type Config struct {
	Node        string                 // this node's name in the ring
	Incarnation uint64                 // number of this process, never used by another one
	Store       persistence.Store      // holds the replicas
	Committer   *persistence.Committer // writes to Store
	History     int                    // how many messages of a room Store keeps
	Histories   persistence.Histories  // the same for kinds with another number

	// ReplicaSets returns the room's replica sets, as replication.Configure needs them, or none
	// while no ring is known. It is called under locks, so it must not block or call the Set.
	ReplicaSets func(persistence.RoomKey) []replication.ReplicaSet
	// Send sends a message to other nodes. Messages may be lost, and usually arrive in order. Like
	// ReplicaSets, Send must not block. It must not keep the slice.
	Send func(nodes []string, room persistence.RoomKey, m replication.Message)
	// Reachable reports whether the node has answered recently. Like ReplicaSets, it must not
	// block.
	Reachable func(node string) bool

	Tick          time.Duration // between two ticks of a core that waits for an answer
	IdleTimeout   time.Duration // how long a core with nothing to do stays in memory
	QuorumTimeout time.Duration // how long an owner stays the owner while no quorum is reachable
	Window        int           // turns that a core keeps in memory
	WindowBytes   int           // size of these turns
	Budget        *Budget       // limits the memory of all cores; nil for no limit

	Logger     *slog.Logger
	Registerer prometheus.Registerer // nil for no metrics
}

// DefaultConfig returns a Config in which the fields that have defaults are set.
func DefaultConfig() Config {
	return Config{
		Tick: 20 * time.Millisecond, IdleTimeout: 30 * time.Second, QuorumTimeout: 2 * time.Second,
		Window: replication.DefaultWindow, WindowBytes: replication.DefaultWindowBytes,
	}
}

// Validate returns an error that lists everything that is wrong with the configuration.
func (c Config) Validate() error {
	var errs []error
	check := func(ok bool, problem string) {
		if !ok {
			errs = append(errs, fmt.Errorf("replica: %s", problem))
		}
	}
	check(c.Node != "", "Node is required")
	check(c.Store != nil && c.Committer != nil, "Store and Committer are required")
	check(c.ReplicaSets != nil && c.Send != nil && c.Reachable != nil, "ReplicaSets, Send and Reachable are required")
	check(c.Logger != nil, "Logger is required")
	check(c.History >= 1 && c.Window >= c.History, "History must be at least 1, and Window at least History")
	check(c.Tick > 0 && c.IdleTimeout > 0 && c.QuorumTimeout > 0, "Tick, IdleTimeout and QuorumTimeout must be positive")
	check(c.WindowBytes > 0, "WindowBytes must be positive")
	return errors.Join(errs...)
}

// ErrInUse reports that a replica can't be deleted now, because it is in use or because the ring
// counts on it.
var ErrInUse = errors.New("replica of room is in use")

// ErrNeeded is the ErrInUse that lasts until the ring changes.
var ErrNeeded = fmt.Errorf("%w: it may be needed", ErrInUse)

// Set holds the replicas that are in use at this node. Any goroutine may call its methods. Only
// Store and Close wait for the disk, and none waits for the network.
type Set struct {
	// Static after construction.
	cfg     Config
	metrics *metrics
	loading chan struct{} // a token for each replica that is being read from disk
	stop    chan struct{}
	work    sync.WaitGroup // the goroutines of the clock, and those that read replicas
	ticks   chan struct{}  // of capacity 1; holds a token if a replica may need the next tick
	peeks   atomic.Uint32  // calls of Peek

	shards [64]shard
}

// shard holds some of the replicas. Its mu is locked before the mu of a replica, and tickMu after
// that.
type shard struct {
	mu       sync.RWMutex
	replicas map[persistence.RoomKey]*replica // guarded by mu

	tickMu  sync.Mutex
	ticking []*replica // replicas that need the next tick; guarded by tickMu
}

// Owner gets the events of an Ownership. The methods are called in order and under a lock, so they
// must not block, and must not call the Set or the Ownership.
type Owner interface {
	Owned(replication.Owned)
	Committed(replication.Committed)
	Confirmed(replication.Confirmed)
	// Deposed is the last call. Turns that were proposed and not committed may still be committed
	// later, or never.
	Deposed(replication.Reason)
}

// Open starts the set. The caller closes the set first, and the store and the committer after it.
func Open(cfg Config) (*Set, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	s := &Set{cfg: cfg, loading: make(chan struct{}, maxLoads), stop: make(chan struct{}), ticks: make(chan struct{}, 1)}
	for i := range s.shards {
		s.shards[i].replicas = make(map[persistence.RoomKey]*replica)
	}
	m, err := newMetrics(cfg.Registerer, s)
	if err != nil {
		return nil, fmt.Errorf("open replicas: %w", err)
	}
	s.metrics = m
	s.work.Go(s.tick)
	s.work.Go(s.watch)
	return s, nil
}

// Close ends all ownerships without calling their owners, and waits for the set's goroutines.
// Writes that the committer has already accepted are still committed.
func (s *Set) Close() {
	close(s.stop)
	s.work.Wait()
	s.metrics.set.Unregister()
	for i := range s.shards {
		sh := &s.shards[i]
		sh.mu.Lock()
		for _, r := range sh.replicas {
			r.mu.Lock()
			r.owner = nil
			sh.removeLocked(r)
			r.mu.Unlock()
		}
		sh.mu.Unlock()
	}
}

func (s *Set) closed() bool {
	select {
	case <-s.stop:
		return true
	default:
		return false
	}
}

// Receive handles a message from another node.
func (s *Set) Receive(from string, key persistence.RoomKey, m replication.Message) {
	s.with(key, func(r *replica) { r.input(replication.Receive{From: from, Message: m}) })
}

// Acquire asks to own the room. The owner o gets Owned or Deposed, possibly before Acquire returns.
// If another Owner at this node has the room, that one is deposed, unless no quorum is reachable.
// After Close, Acquire does nothing.
func (s *Set) Acquire(key persistence.RoomKey, o Owner) *Ownership {
	own := &Ownership{}
	s.with(key, func(r *replica) { r.acquire(own, o) })
	return own
}

// AcquireIdle is like Acquire, but only for a room that no code at this node owns or wants to own.
// For any other room it does nothing and returns nil.
func (s *Set) AcquireIdle(key persistence.RoomKey, o Owner) *Ownership {
	var own *Ownership
	s.with(key, func(r *replica) {
		if r.owner == nil {
			own = &Ownership{}
			r.acquire(own, o)
		}
	})
	return own
}

// Store is like Receive, but waits until the replica is on disk with what the message has changed.
// If there was no memory for the replica, or if ctx has ended, ok is false. If the message has only
// a digest, needs reports whether the replica needs the contents.
func (s *Set) Store(ctx context.Context, from string, key persistence.RoomKey, m replication.Transfer) (needs, ok bool) {
	var r *replica
	s.with(key, func(found *replica) {
		r = found
		r.input(replication.Receive{From: from, Message: m})
	})
	for r != nil {
		r.mu.Lock()
		read, done := r.core != nil, r.removed || r.core != nil && r.core.Idle()
		needs = read && len(m.Digest) > 0 && r.core.Needs(m)
		r.mu.Unlock()
		if done {
			return needs, read
		}
		select {
		case <-ctx.Done():
			return false, false
		case <-time.After(storePollInterval):
		}
	}
	return false, false
}

const storePollInterval = 5 * time.Millisecond

// Moves returns how many rooms may be handed over at the same time, as far as memory is concerned.
func (s *Set) Moves() int { return s.cfg.Budget.Moves() }

// Forget deletes this node's replica of a room from disk, and then calls done, under a lock. If the
// replica is in use or can't be read from disk, or if the ring counts on it, Forget deletes
// nothing and done gets ErrInUse. The caller has to know that the members hold the room.
func (s *Set) Forget(key persistence.RoomKey, done func(error)) {
	s.with(key, func(r *replica) {
		if r.core == nil && r.afterLoad == nil {
			r.afterLoad = func() { r.forget(done) }
			return
		}
		r.forget(done)
	})
}

// forget begins to delete the replica from disk, unless it is in use.
func (r *replica) forget(done func(error)) {
	s := r.set
	if r.core == nil || !r.core.Idle() || r.owner != nil || r.deleted != nil {
		done(ErrInUse)
		return
	}
	if !r.core.Removable() {
		done(ErrNeeded)
		return
	}
	r.deleted = func(err error) {
		if err == nil {
			s.metrics.forgotten.Inc()
		}
		r.removed = true // the core has data that is no longer on disk
		r.countMemory()
		done(err)
	}
	if err := s.cfg.Committer.Insist(persistence.Write{Room: r.key, Forget: true}, r); err != nil {
		r.deleted = nil
		done(err)
	}
}

// Reconfigure gives all cores the present replica sets of their rooms. When it returns, no core
// accepts messages under a ring that no longer counts for its room.
func (s *Set) Reconfigure() {
	s.each(func(r *replica) {
		if r.core != nil {
			r.step(replication.Configure{ReplicaSets: s.cfg.ReplicaSets(r.key)})
		}
		if r.owner != nil && !r.owner.ringSince.IsZero() {
			r.owner.acquireAgain()
		}
	})
}

// with locks the room's replica and calls f with it. The replica's core may be nil, because it is
// still being read from disk. After Close, with does nothing.
func (s *Set) with(key persistence.RoomKey, f func(*replica)) {
	for !s.closed() {
		r := s.find(key)
		r.mu.Lock()
		if r.removed { // it was removed after find, or by Forget
			r.mu.Unlock()
			r.shard.unlist(r)
			continue
		}
		r.usedAt = time.Now()
		f(r)
		r.mu.Unlock()
		return
	}
}

// find returns the room's replica. If it is not in memory, find starts to read it from disk.
func (s *Set) find(key persistence.RoomKey) *replica {
	sh := &s.shards[xxhash.Sum64String(key.Name)%uint64(len(s.shards))]
	sh.mu.RLock()
	r := sh.replicas[key]
	sh.mu.RUnlock()
	if r != nil {
		return r
	}
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if r = sh.replicas[key]; r != nil {
		return r
	}
	r = &replica{set: s, shard: sh, key: key, usedAt: time.Now()}
	if s.closed() {
		r.removed = true
		return r
	}
	sh.replicas[key] = r
	s.work.Go(r.load)
	return r
}

// each locks one replica after the other, and calls f with it. It holds no other lock at that time.
func (s *Set) each(f func(*replica)) {
	for i := range s.shards {
		for _, r := range s.shards[i].list() {
			r.mu.Lock()
			if !r.removed {
				f(r)
			}
			r.mu.Unlock()
		}
	}
}

func (sh *shard) list() []*replica {
	sh.mu.RLock()
	defer sh.mu.RUnlock()
	all := make([]*replica, 0, len(sh.replicas))
	for _, r := range sh.replicas {
		all = append(all, r)
	}
	return all
}

// removeLocked removes the replica from memory. The caller has locked the shard and the replica.
func (sh *shard) removeLocked(r *replica) {
	r.removed = true
	r.countMemory()
	if sh.replicas[r.key] == r {
		delete(sh.replicas, r.key)
	}
}

// unlist deletes a removed replica from the shard's map, so that the room can get a new one.
func (sh *shard) unlist(r *replica) {
	sh.mu.Lock()
	defer sh.mu.Unlock()
	if sh.replicas[r.key] == r {
		delete(sh.replicas, r.key)
	}
}

// count returns how many replicas are in memory.
func (s *Set) count() int {
	n := 0
	for i := range s.shards {
		s.shards[i].mu.RLock()
		n += len(s.shards[i].replicas)
		s.shards[i].mu.RUnlock()
	}
	return n
}
