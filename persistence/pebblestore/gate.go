package pebblestore

import (
	"sync"

	"github.com/cockroachdb/pebble/v2"

	"github.com/parlor-sse/parlor/persistence"
)

// gate makes sure that readers see only durable writes, and that nobody uses a closed store.
//
// Pebble shows a batch to readers before its fsync has ended. So a reader waits if it reads all
// rooms, or a room that is in the batch. When the commit ends, and before the next one begins, each
// waiting reader gets a snapshot. So readers make progress even if commits follow each other
// without a pause. Readers of other rooms don't wait.
type gate struct {
	calls sync.WaitGroup // running calls; only grows under mu, while closed is false

	mu      sync.Mutex
	closed  bool
	busy    bool // a commit is running
	plan    plan // of that commit; it has the rooms to which the commit writes
	waiters []chan<- *pebble.Snapshot
}

func newGate() *gate { return &gate{plan: plan{}} }

// enter begins a call; leave ends it.
func (g *gate) enter() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return persistence.ErrClosed
	}
	g.calls.Add(1)
	return nil
}

func (g *gate) leave() { g.calls.Done() }

// close refuses further calls, and waits until all running calls have ended.
func (g *gate) close() error {
	g.mu.Lock()
	was := g.closed
	g.closed = true
	g.mu.Unlock()
	if was {
		return persistence.ErrClosed
	}
	g.calls.Wait()
	return nil
}

// begin begins a commit and returns the plan of its writes. The caller may read the plan until it
// calls end.
func (g *gate) begin(writes []persistence.Write) (plan, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return nil, persistence.ErrClosed
	}
	g.calls.Add(1)
	g.busy = true
	g.plan.fill(writes)
	return g.plan, nil
}

// maxKeptRooms is the maximum size of a plan that is reused for the next commit. A larger map would
// stay large, and clearing it would take long even after small commits.
const maxKeptRooms = 4096

// end ends a commit and gives each waiting reader a snapshot, which it gets from take.
func (g *gate) end(take func() *pebble.Snapshot) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.busy = false
	if len(g.plan) > maxKeptRooms {
		g.plan = plan{}
	}
	clear(g.plan)
	for _, w := range g.waiters {
		w <- take()
	}
	g.waiters = nil
	g.leave()
}

// snapshot returns a snapshot from take that contains only durable writes to the room. If room is
// nil, this is true of all rooms. If necessary, snapshot waits until the running commit has ended.
// The caller must have called enter.
func (g *gate) snapshot(room *persistence.RoomKey, take func() *pebble.Snapshot) *pebble.Snapshot {
	g.mu.Lock()
	if !g.writesToLocked(room) {
		defer g.mu.Unlock()
		return take()
	}
	result := make(chan *pebble.Snapshot, 1)
	g.waiters = append(g.waiters, result)
	g.mu.Unlock()
	return <-result
}

// writesToLocked reports whether a commit is running that writes to the room, or to any room if
// room is nil.
func (g *gate) writesToLocked(room *persistence.RoomKey) bool {
	if room == nil {
		return g.busy
	}
	_, ok := g.plan[*room]
	return ok
}
