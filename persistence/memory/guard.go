// Package memory is for Parlor's own use: it keeps a node from taking more work than fits into its
// memory.
//
// Each queue and each room has a bound, but their number depends on the clients. So a Guard looks at
// the sum: what is still in use after a garbage collection. Work that begins between two collections
// reserves what it will need. Nobody gives a reservation back: it expires when the collector has
// measured its real size.
package memory

import (
	"context"
	"runtime"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"
)

// Level is a share of the limit. The garbage collector needs what is above the highest level.
type Level float64

const (
	Short     Level = 0.70 // above it, a node takes no new streams, rooms or large requests
	Full      Level = 0.80 // above it, a node closes streams
	Exhausted Level = 0.85 // above it, a node refuses small requests too
)

// smallBytes is the size of the largest request or answer that counts as small.
const smallBytes = 4 << 10

// LevelFor returns up to which level a node handles a request or an answer of this size.
func LevelFor(bytes int) Level {
	if bytes <= smallBytes {
		return Exhausted
	}
	return Short
}

const (
	// reserveTimeout is how long Reserve waits for other reservations to expire.
	reserveTimeout = 2 * time.Second
	// While memory is short, the guard collects garbage to see when that ends. After a collection it
	// pauses for pauseFactor times its duration, and at least for minPause.
	minPause    = 250 * time.Millisecond
	pauseFactor = 10
)

// Guard knows how much of the process's memory is in use. Any goroutine may call its methods. A nil
// *Guard has no limit.
type Guard struct {
	limit     int64
	requested chan struct{} // holds a token if somebody waits for a measurement

	used     atomic.Int64 // at the last measurement
	outside  atomic.Int64 // in use, but not by Go
	reserved atomic.Int64
	refused  atomic.Int64

	mu       sync.Mutex
	expiring int64         // guarded by mu; the part of reserved that is older than the last measurement
	measured chan struct{} // guarded by mu; closed after the next measurement
}

// NewGuard returns a guard for a limit in bytes. It measures only while Run runs.
func NewGuard(limit int64) *Guard {
	return &Guard{limit: limit, requested: make(chan struct{}, 1), measured: make(chan struct{})}
}

// Run measures after each garbage collection, until ctx ends.
func (g *Guard) Run(ctx context.Context) {
	var again <-chan time.Time
	var took time.Duration
	collect := func() {
		began := time.Now()
		runtime.GC()
		took = time.Since(began)
	}
	for {
		collected := make(chan struct{})
		runtime.AddCleanup(new(struct{ _ *byte }), func(c chan struct{}) { close(c) }, collected)
		select {
		case <-ctx.Done():
			return
		case <-collected:
		case <-g.requested:
			collect()
		case <-again:
			collect()
		}
		g.record(inUse())
		if again = nil; g.Used() > Short {
			again = time.After(max(minPause, pauseFactor*took))
		}
	}
}

// inUse returns the bytes that the last collection could not free.
func inUse() (bytes int64) {
	samples := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}, {Name: "/memory/classes/metadata/other:bytes"},
	}
	metrics.Read(samples)
	for _, s := range samples {
		bytes += int64(s.Value.Uint64())
	}
	return bytes
}

// record stores a measurement. A reservation expires only at the second measurement, because the
// first collection may have begun before the memory was allocated.
func (g *Guard) record(used int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.used.Store(used + g.outside.Load())
	g.expiring = g.reserved.Add(-g.expiring)
	close(g.measured)
	g.measured = make(chan struct{})
}

// Measured returns a channel that is closed after the next measurement.
func (g *Guard) Measured() <-chan struct{} {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.measured
}

// SetOutside says how many bytes count against the limit although Go does not see them, such as the
// kernel's memory for sockets.
func (g *Guard) SetOutside(bytes int64) {
	if g != nil {
		g.outside.Store(bytes)
	}
}

// Used returns the share of the limit that was in use at the last measurement.
func (g *Guard) Used() Level {
	if g == nil {
		return 0
	}
	return Level(g.used.Load()) / Level(g.limit)
}

// Refused returns how often there was no memory for something.
func (g *Guard) Refused() int64 {
	if g == nil {
		return 0
	}
	return g.refused.Load()
}

// Below reports whether the memory in use is below a level. If not, it counts a refusal.
func (g *Guard) Below(level Level) bool {
	if g.Used() <= level {
		return true
	}
	g.refused.Add(1)
	return false
}

// TryReserve reserves bytes if the memory that is in use or reserved is below a level. It never
// blocks.
func (g *Guard) TryReserve(bytes int, level Level) bool {
	if g == nil {
		return true
	}
	if Level(g.used.Load()+g.reserved.Load())/Level(g.limit) > level {
		return false
	}
	g.reserved.Add(int64(bytes))
	return true
}

// Reserve is TryReserve, but if only other reservations are in the way, it waits for up to two
// seconds until they have expired.
func (g *Guard) Reserve(bytes int, level Level) bool {
	if g.TryReserve(bytes, level) {
		return true
	}
	timeout := time.After(reserveTimeout)
	for g.Below(level) {
		measured := g.Measured()
		if g.TryReserve(bytes, level) {
			return true
		}
		select {
		case g.requested <- struct{}{}:
		default:
		}
		select {
		case <-measured:
		case <-timeout:
			g.refused.Add(1)
			return false
		}
	}
	return false
}
