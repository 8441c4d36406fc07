package pebblestore

import (
	"sync"

	"github.com/parlor-sse/parlor/persistence"
)

// gate makes sure that readers see only durable writes, and that nobody uses a closed store.
//
// Pebble shows a batch to readers before its fsync has ended. So a reader waits for Store.writing if
// it reads all rooms, or a room that is in the batch. Readers of other rooms don't wait.
type gate struct {
	calls sync.WaitGroup // running calls; only grows under mu, while closed is false

	mu     sync.Mutex
	closed bool
	plan   plan // of the running commit; it has the rooms to which the commit writes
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
func (g *gate) begin(writes []persistence.Write) plan {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.plan.fill(writes)
	return g.plan
}

// maxKeptRooms is the maximum size of a plan that is reused for the next commit. A larger map would
// stay large, and clearing it would take long even after small commits.
const maxKeptRooms = 4096

// end ends a commit.
func (g *gate) end() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if len(g.plan) > maxKeptRooms {
		g.plan = plan{}
	}
	clear(g.plan)
}

// unlessWritten calls f and reports true, unless the running commit writes to the room. No commit
// begins or ends during the call.
func (g *gate) unlessWritten(room persistence.RoomKey, f func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	_, written := g.plan[room]
	if !written {
		f()
	}
	return !written
}
