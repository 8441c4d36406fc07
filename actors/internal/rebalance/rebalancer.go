package rebalance

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replica"
)

// Config configures a Rebalancer.
type Config struct {
	Node     string // name of this node
	Place    *Placement
	Store    persistence.Store
	Replicas *replica.Set
	Members  interface { // is notified when this node is done with a ring
		Done(version uint64)
		CaughtUp(version uint64)
	}

	// View returns the agreed view, and a context that ends when the rings change. Changed gets a
	// token then. Applied returns the version of the newest ring that all parts of this node use.
	View    func() (context.Context, *cluster.View)
	Changed <-chan struct{}
	Applied func() uint64

	// Send sends a message to another node. SendLarge does so with a message about a room that may
	// be large. Messages may be lost.
	Send      func(node string, m *rpc.ToReplica)
	SendLarge func(node string, room persistence.RoomKey, m func() *rpc.ToReplica)

	// Awake reports whether a room is awake here. Confirm waits until it is certain that this node
	// owns such a room under the present ring. It returns false if that fails.
	Awake   func(persistence.RoomKey) bool
	Confirm func(context.Context, persistence.RoomKey) bool

	// Counted gets this node's count of the rooms that wait. Space returns the space on the disk of
	// Store, and may be nil.
	Counted func(cluster.Tally)
	Space   func() (cluster.Space, error)

	NoSpace   prometheus.Counter // copies of rooms that were refused or postponed
	Postponed prometheus.Counter // requests of other nodes that were not served
	Logger    *slog.Logger
}

// Rebalancer moves rooms when the ring changes, as the package comment describes.
type Rebalancer struct {
	// Static after construction.
	cfg     Config
	stop    chan struct{}
	work    sync.WaitGroup
	serving chan struct{} // a token for each request of another node in progress
	moving  atomic.Int64  // rooms that this node owns for a moment, to hand them over

	offers    offers
	safe      safeRooms
	reserve   reserve
	requests  atomic.Uint64           // for pages of replicas, so far
	requested atomic.Pointer[request] // the newest one; nil before the first

	pending atomic.Int64  // rooms offered and not yet adopted
	moved   atomic.Uint64 // rooms that others have adopted, or that were copied here
	done    atomic.Uint64 // newest ring version for which nothing is left to do
	tidy    atomic.Uint64 // newest ring version under which no obsolete replica was left
}

// New returns a rebalancer that does nothing yet.
func New(cfg Config) *Rebalancer {
	return &Rebalancer{
		cfg: cfg, stop: make(chan struct{}),
		serving: make(chan struct{}, 8),
		reserve: reserve{refused: make(chan struct{}, 1)},
		offers:  offers{waiting: make(map[persistence.RoomKey]func(persistence.RoomKey)), progress: make(chan struct{}, 1)},
	}
}

// Open starts the rebalancer.
func (r *Rebalancer) Open() { r.work.Go(r.run) }

// Close stops the hand-over; the remaining nodes begin it again. The caller must first stop all
// sources of new views and messages.
func (r *Rebalancer) Close() {
	close(r.stop)
	r.work.Wait()
}

// run follows each new view until there is a newer one.
func (r *Rebalancer) run() {
	for {
		select {
		case <-r.stop:
			return
		case <-r.cfg.Changed:
		}
		ctx, v := r.cfg.View()
		r.follow(ctx, v)
	}
}

// handOverPatience is how long a learner waits for the end of a hand-over.
const handOverPatience = 30 * time.Second

// follow does what one view requires, until ctx ends.
func (r *Rebalancer) follow(ctx context.Context, v *cluster.View) {
	ring := v.Ring()
	self := ring.Member(r.cfg.Node)
	if len(v.Waiting)+len(v.Rings) > 1 && (v.HandsOver(r.cfg.Node) || !v.Upgraded()) {
		if !r.handOver(ctx, v) {
			return
		}
		r.cfg.Members.Done(ring.Version())
	} else {
		r.cfg.Counted(cluster.Tally{Ring: ring.Version()})
	}
	if self != nil && self.State == cluster.StateLearner && self.Has(cluster.RoleRoom) {
		// A hand-over gives rooms new epochs, and a replica of an earlier epoch is replaced as a whole
		// when it begins to count. So the learner lets it end first, unless it seems to be stuck.
		if len(v.Rings) > 1 && v.Upgraded() && !sleep(ctx, handOverPatience) || !r.catchUp(ctx, v) {
			return
		}
		r.cfg.Members.CaughtUp(ring.Version())
	}
	r.done.Store(ring.Version())
	// A node that is about to hold rooms, or to come back, keeps what it has, because it will need
	// most of it.
	if len(v.Rings) == 1 && self != nil && self.Holds() {
		var copying sync.WaitGroup
		copying.Go(func() { r.copyRefused(ctx, v) })
		r.tidyUp(ctx, v)
		copying.Wait()
	}
}

// serve runs f on a goroutine of its own, unless too many requests are in progress. Then the other
// node has to ask again.
func (r *Rebalancer) serve(f func()) {
	select {
	case r.serving <- struct{}{}:
		r.work.Go(func() {
			defer func() { <-r.serving }()
			f()
		})
	default:
		r.cfg.Postponed.Inc()
	}
}

// Progress says how far a node is with the changes for the newest ring.
type Progress struct {
	Done    bool
	Pending int    // rooms that were offered and are not adopted yet
	Moved   uint64 // rooms handed over, or copied here, since the start
}

// Progress returns how far this node is.
func (r *Rebalancer) Progress() Progress {
	v := r.cfg.Place.version()
	return Progress{Done: v != 0 && r.done.Load() == v, Pending: int(r.pending.Load()), Moved: r.moved.Load()}
}
