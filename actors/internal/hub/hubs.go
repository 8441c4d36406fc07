package hub

import (
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/actors/fanout"
	"github.com/parlor-sse/parlor/persistence"
)

// Config configures the hubs of a node.
type Config struct {
	Node      string // name of this node
	Engine    *fanout.Engine
	Limits    fanout.Limits          // of the frames that wait for a stream
	Slow      fanout.Policy          // what happens to slow streams
	Keep      func(kind string) Keep // which messages the rooms of a kind keep
	Heartbeat time.Duration          // silence after which a stream gets a heartbeat
	Linger    time.Duration          // how long a hub stays attached after its last stream
	Clustered bool                   // there may be other nodes

	// Owner returns the node that owns a room, or "" if there is none. Send sends the owner a
	// message for the room. Both may be called with locks held, and must not block.
	Owner func(persistence.RoomKey) string
	Send  func(owner string, room persistence.RoomKey, m any)

	Paced, Gaps     prometheus.Counter
	Refills, Resets *prometheus.CounterVec // by reason
}

// Hubs are the hubs of a node.
type Hubs struct {
	// Static after construction.
	cfg   Config
	beats *heartbeats

	attachNumbers atomic.Uint64 // number of the last Attach

	mu     sync.RWMutex
	byRoom map[persistence.RoomKey]*hub // guarded by mu
}

// New returns the hubs of a node. At first there is none.
func New(cfg Config) *Hubs {
	return &Hubs{cfg: cfg, beats: newHeartbeats(cfg.Heartbeat), byRoom: make(map[persistence.RoomKey]*hub)}
}

// Open begins to send heartbeats.
func (hs *Hubs) Open() { go hs.beats.run() }

// Close stops the heartbeats. The engine has to be closed first.
func (hs *Hubs) Close() { hs.beats.close() }

func (hs *Hubs) find(key persistence.RoomKey) *hub {
	hs.mu.RLock()
	defer hs.mu.RUnlock()
	return hs.byRoom[key]
}

// acquire returns the room's hub and holds it. If the hub is new, it begins to attach.
func (hs *Hubs) acquire(key persistence.RoomKey) *hub {
	hs.mu.RLock()
	if h := hs.byRoom[key]; h != nil {
		h.hold()
		hs.mu.RUnlock()
		return h
	}
	hs.mu.RUnlock()

	hs.mu.Lock()
	h := hs.byRoom[key]
	fresh := h == nil
	if fresh {
		h = newHub(hs, key)
		hs.byRoom[key] = h
	}
	h.hold()
	hs.mu.Unlock()
	if fresh {
		h.mu.Lock()
		h.attachLocked()
		h.mu.Unlock()
	}
	return h
}

func (h *hub) hold() {
	h.mu.Lock()
	h.refs++
	h.mu.Unlock()
}

// release ends a hold. A hub that nobody holds stays for Config.Linger, because a client that
// reloads a page is back at once.
func (hs *Hubs) release(h *hub) {
	h.mu.Lock()
	h.refs--
	idle, linger := h.refs == 0, hs.cfg.Linger
	if h.shed {
		linger = 0
	}
	h.mu.Unlock()
	if idle {
		time.AfterFunc(linger, func() { hs.remove(h) })
	}
}

// remove removes a hub that nobody holds, and detaches it from its room.
func (hs *Hubs) remove(h *hub) {
	hs.mu.Lock()
	h.mu.Lock()
	removed := h.refs == 0 && !h.gone
	if removed {
		h.gone = true
		delete(hs.byRoom, h.key)
		// These messages are sent under the lock, so that they arrive before the Attach of a new
		// hub. The last changes of the streams have to arrive before the Detach.
		if h.live {
			h.sendChangesLocked()
		}
		h.sendToOwner(Detach{Node: hs.cfg.Node})
	}
	h.mu.Unlock()
	hs.mu.Unlock()
}

// RingChanged makes all hubs look for the owners of their rooms.
func (hs *Hubs) RingChanged() { hs.each((*hub).ringChanged) }

// LinkLost makes all hubs that follow rooms of an owner attach again, because its last messages may
// not have arrived.
func (hs *Hubs) LinkLost(owner string) { hs.each(func(h *hub) { h.linkLost(owner) }) }

// CloseUnreachable closes the streams of rooms whose owner could not be reached for that long.
func (hs *Hubs) CloseUnreachable(after time.Duration) {
	hs.each(func(h *hub) { h.closeUnreachable(after) })
}

// each calls f for every hub and holds no lock meanwhile.
func (hs *Hubs) each(f func(*hub)) {
	hs.mu.RLock()
	all := slices.Collect(maps.Values(hs.byRoom))
	hs.mu.RUnlock()
	for _, h := range all {
		f(h)
	}
}

// Publishers are slowed down when the fan-out of this node is behind. Each answer then waits until
// the fan-out has caught up, but not longer than paceTimeout. pacePoll is the time between two checks.
const (
	pacePoll    = 2 * time.Millisecond
	paceTimeout = time.Second
)

// Pace waits while streams that keep up still have to get too many of a room's frames: more than a
// quarter of what may wait for a stream. So a client that publishes after each answer is no faster
// than the delivery on this node.
func (hs *Hubs) Pace(ctx context.Context, key persistence.RoomKey) {
	h, limit := hs.find(key), hs.cfg.Limits.Messages/4
	if h == nil || h.backlog() <= limit {
		return
	}
	hs.cfg.Paced.Inc()
	poll := time.NewTicker(pacePoll)
	defer poll.Stop()
	for waited := time.Duration(0); waited < paceTimeout && h.backlog() > limit; waited += pacePoll {
		select {
		case <-ctx.Done():
			return
		case <-poll.C:
		}
	}
}

// Count returns the number of hubs.
func (hs *Hubs) Count() int {
	hs.mu.RLock()
	defer hs.mu.RUnlock()
	return len(hs.byRoom)
}
