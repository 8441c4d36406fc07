package serve

import (
	"context"
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/KimMachineGun/automemlimit/memlimit"

	"github.com/parlor-sse/parlor/persistence/memory"
)

const (
	// quietTick is how often memory is checked.
	quietTick = 5 * time.Second
	// quietAllocs is the maximum of bytes allocated in a quiet tick.
	quietAllocs = 4 << 20
	// worthFreeing is the minimum of garbage and free memory for a collection.
	worthFreeing = 2 << 20
)

// freeMemory returns memory to the operating system after a burst, until ctx ends. Go's garbage
// collector keeps about as much free memory as is in use. With many idle streams, that would be
// most of the memory that they need.
func freeMemory(ctx context.Context) {
	tick := time.Tick(quietTick)
	sample := []metrics.Sample{
		{Name: "/gc/heap/allocs:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/gc/heap/live:bytes"},
	}
	var last uint64
	for next(ctx.Done(), tick) {
		metrics.Read(sample)
		allocated := sample[0].Value.Uint64()
		quiet := allocated-last < quietAllocs
		last = allocated
		free, objects, live := sample[1].Value.Uint64(), sample[2].Value.Uint64(), sample[3].Value.Uint64()
		if quiet && free+objects > live+worthFreeing {
			debug.FreeOSMemory()
		}
	}
}

// delayGC lets the heap grow to this size, in bytes, before the garbage collector runs. By
// default it runs when the heap has doubled. A node with few rooms has a small heap, so under load it
// would run several times a second.
func delayGC(size int64) {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	var adjust func(struct{})
	adjust = func(struct{}) {
		metrics.Read(live)
		debug.SetGCPercent(growth(int64(live[0].Value.Uint64()), size))
		runtime.AddCleanup(new(struct{ _ *byte }), adjust, struct{}{}) // runs after the next collection
	}
	adjust(struct{}{})
}

// growth returns by how many percent a heap may grow until the next collection. The maximum bounds the
// heap when much more memory comes into use at once.
func growth(live, size int64) int { return int(clamp(100*size/max(live, 1)-100, 100, 400)) }

// memoryShares divides the memory of this process, in bytes. The rest, about half, is for streams,
// requests and the garbage collector.
type memoryShares struct {
	guard   *memory.Guard // of all memory, the rest included
	rooms   int64         // rooms, and replicas of other nodes' rooms
	cache   int64         // the store's cache of blocks
	table   int64         // each of the store's four memtables
	commits int           // data that waits for a commit
	peer    int           // messages that wait for one other node
}

// heapLimit returns how much of a container's memory is for Go's heap. The rest is for the program's
// code, the store's own memory and the buffers of sockets: a fifth, but 80 MiB in small containers.
func heapLimit(total uint64) uint64 { return total - min(max(total/5, 80<<20), total/2) }

// memoryLimit returns how much memory this process may use: the limit of the garbage collector if
// there is one, else most of the memory of the machine.
func memoryLimit() int64 {
	if limit := debug.SetMemoryLimit(-1); limit < math.MaxInt64 {
		return limit
	}
	total, err := memlimit.FromSystem()
	if err != nil {
		return 4 << 30
	}
	return int64(min(heapLimit(total), math.MaxInt64))
}

// minMemoryLimit is the memory that a node may use even if its limit is lower. With less, it would
// refuse everything.
const minMemoryLimit = 96 << 20

func sharesOf(limit int64) memoryShares {
	return memoryShares{
		guard:   memory.NewGuard(max(limit, minMemoryLimit)),
		rooms:   max(limit/4, 16<<20),
		cache:   clamp(limit/32, 4<<20, 32<<20),
		table:   clamp(limit/48, 4<<20, 32<<20),
		commits: int(clamp(limit/16, 8<<20, 64<<20)),
		peer:    int(clamp(limit/16, 16<<20, 64<<20)),
	}
}

// clamp returns n, or the nearest bound if n is outside the range.
func clamp(n, least, most int64) int64 { return min(max(n, least), most) }
