package replica

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/persistence/memory"
)

// Budget limits the memory that rooms use, in bytes. Any goroutine may call its methods. A nil
// *Budget has no limit.
type Budget struct {
	limit int64
	guard *memory.Guard
	low   chan struct{} // of capacity 1; holds a token if a room waits for memory
	used  atomic.Int64
	size  atomic.Int64 // how much memory a room is expected to need, before it has been read
}

// These are shares of the budget.
const (
	// If less than this is free, idle rooms are removed from memory earlier.
	freeForIdle = 0.5
	// If less than this is free, idle rooms are removed from memory at once.
	freeForAnyIdle = 0.35
	// If less than this is free, this node reads no more rooms that it should own. The rest is for
	// replicas of rooms that other nodes own, because those rooms would have to wait for this
	// node.
	freeToOwn = 0.25
)

const (
	memoryTimeout      = 2 * time.Second
	memoryPollInterval = 20 * time.Millisecond
)

// NewBudget returns a budget of limit bytes, or nil for 0. If the guard finds that the whole process
// is short of memory, so is the budget.
func NewBudget(limit int64, guard *memory.Guard) *Budget {
	if limit == 0 {
		return nil
	}
	return &Budget{limit: limit, guard: guard, low: make(chan struct{}, 1)}
}

// Add adds to the bytes that are used; a negative n gives bytes back.
func (b *Budget) Add(n int64) {
	if b != nil {
		b.used.Add(n)
	}
}

// Used returns how many bytes are used.
func (b *Budget) Used() int64 {
	if b == nil {
		return 0
	}
	return b.used.Load()
}

// free returns the part of the budget that is free: at most 1, and below 0 if more is used than the
// limit.
func (b *Budget) free() float64 {
	if b == nil {
		return math.Inf(1)
	}
	// This is freeToOwn at the level Short, and 0 at Exhausted.
	ofProcess := freeToOwn * float64((memory.Exhausted-b.guard.Used())/(memory.Exhausted-memory.Short))
	return min(ofProcess, 1-float64(b.used.Load())/float64(b.limit))
}

// Low returns a channel that has a token when a room waits for memory. The receiver should remove
// idle rooms from memory.
func (b *Budget) Low() <-chan struct{} {
	if b == nil {
		return nil
	}
	return b.low
}

// IdleTimeout returns how long an idle room may stay in memory. The result is longest if enough memory
// is free, and less if memory is low.
func (b *Budget) IdleTimeout(longest time.Duration) time.Duration {
	share := (b.free() - freeForAnyIdle) / (freeForIdle - freeForAnyIdle)
	return time.Duration(float64(longest) * min(1, max(0, share)))
}

// Reserve adds the expected size of a room that will now be read, if there is enough memory for it,
// and returns this size. Call Read when the room has been read.
func (b *Budget) Reserve(toOwn bool) (size int64, ok bool) {
	if b == nil {
		return 0, true
	}
	if !b.enough(toOwn) {
		return 0, false
	}
	size = b.size.Load()
	b.used.Add(size)
	return size, true
}

// Read gives back what Reserve has added, and updates the expected size of a room. Rooms that are
// read one after the other usually have about the same size.
func (b *Budget) Read(reserved, size int64) {
	if b != nil {
		b.used.Add(-reserved)
		b.size.Store(max(size, b.size.Load()*15/16))
	}
}

// moveShare is the share of the budget for rooms that this node hands over at the same time. Other
// nodes need memory here for the replicas of theirs.
const moveShare = 0.2

// Moves returns how many rooms may be handed over at the same time.
func (b *Budget) Moves() int {
	if b == nil {
		return math.MaxInt
	}
	return max(1, int(moveShare*float64(b.limit)/float64(max(1, b.size.Load()))))
}

func (b *Budget) enough(toOwn bool) bool {
	free := b.free()
	return free > freeToOwn || free > 0 && !toOwn
}

// Wait waits until there is memory for one more room, and reports whether there is. It gives up
// after two seconds, or when stop is closed. toOwn reports whether this node should own the room.
// If so, more memory has to be free.
func (b *Budget) Wait(stop <-chan struct{}, toOwn func() bool) bool {
	if b == nil || b.enough(toOwn()) {
		return true
	}
	ticker := time.NewTicker(memoryPollInterval)
	defer ticker.Stop()
	for waited := time.Duration(0); waited < memoryTimeout; waited += memoryPollInterval {
		select {
		case b.low <- struct{}{}:
		default:
		}
		select {
		case <-stop:
			return false
		case <-ticker.C:
		}
		if b.enough(toOwn()) {
			return true
		}
	}
	return false
}
