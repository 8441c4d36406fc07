package hub

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/actors/fanout"
	"github.com/parlor-sse/parlor/persistence"
)

// hub is what a node has for a room that its streams listen to. It is attached to the room's owner,
// gets each message once, and puts it into the feeds of its streams. It keeps the newest messages,
// so that a stream can begin without a request to the owner.
//
// Locks are taken in this order: hubs.mu, hub.mu (several in the order of their keys), then feed.mu
// or the lock of the log.
type hub struct {
	// Static after construction.
	hubs *Hubs
	key  persistence.RoomKey

	relisting atomic.Bool // a list of who is on the room will be sent

	mu sync.Mutex
	// Guarded by mu.
	refs         int           // streams, and subscriptions in progress
	owner        string        // node that it is attached to, or has asked; "" for none
	asked        bool          // owner was asked to attach and has not answered
	attachNumber uint64        // number of the Attach whose answer makes it live
	live         bool          // attached: window is up to date
	since        time.Time     // when it was last detached
	ready        chan struct{} // closed while live
	news         chan struct{} // closed when there is a new message; nil while nobody waits
	answer       chan struct{} // closed when the owner answers updateLocked; nil while nobody waits
	updateNumber uint64        // number of updateLocked's Attach
	known        bool          // was attached before, so feeds may have messages
	window       window        // window.history is not used
	history      []*entry      // newest messages, oldest first
	feeds        []*feed
	joins        []*Listener         // to be sent to the owner
	leaves       []uint64            // to be sent to the owner
	all          bool                // joins has all streams
	members      map[uint64]*session // streams on the room that get nothing from it, by id
	watch        watch
	throttled    bool // the last StreamChanges is less than changesInterval ago
	shed         bool // its streams were closed to free memory, so it does not linger
	gone         bool // removed from hubs
}

func newHub(hubs *Hubs, key persistence.RoomKey) *hub {
	return &hub{hubs: hubs, key: key, ready: make(chan struct{}), since: time.Now()}
}

// refillHole is the reason for an Attach after a message that was missing between others.
const refillHole = "hole"

// Receive passes a message from a room's owner to the hub of the room. It runs on the goroutine that
// received the message, and does not wait for any stream.
func (hs *Hubs) Receive(from string, key persistence.RoomKey, m any) {
	h := hs.find(key)
	if h == nil {
		return
	}
	switch m := m.(type) {
	case Messages:
		h.deliver(from, m)
	case Transient:
		if m.To.Everybody() {
			h.sendToAll(from, m)
		} else {
			h.sendToTarget(from, m)
		}
	case State:
		h.attached(from, m)
	case Erase:
		h.erase(from, m)
	case CloseStreams:
		h.closeStreams(from, m)
	case Presence:
		h.presence(from, m)
	case Lost:
		h.lost(from)
	}
}

// trimLocked removes the messages that the room no longer keeps.
func (h *hub) trimLocked() {
	keep := h.hubs.cfg.Keep(h.key.Kind)
	if n := keep.from(len(h.history), func(i int) *persistence.Record { return &h.history[i].record }); n > 0 {
		clear(h.history[:n])
		h.history = h.history[n:]
	}
}

// erase removes the data of messages that the room's code has erased. Their positions stay.
func (h *hub) erase(from string, m Erase) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.gone || !h.live || h.owner != from {
		return
	}
	for i, e := range h.history {
		if r := e.record; m.Has(r.Seq) {
			h.history[i] = &entry{hub: h, record: persistence.Record{Position: r.Position, Time: r.Time}}
		}
	}
}

// deliver handles messages that were just committed. If one is missing, a message from the owner
// was lost. Then the hub attaches again, and gets what is missing.
func (h *hub) deliver(from string, records []persistence.Record) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.gone || !h.live || h.owner != from {
		return
	}
	for _, rec := range records {
		switch {
		case rec.Seq <= h.window.last.Seq:
			continue
		case rec.Seq != h.window.last.Seq+1:
			h.hubs.cfg.Refills.WithLabelValues(refillHole).Inc()
			h.attachLocked()
			return
		}
		e := &entry{hub: h, record: rec}
		if h.window.lineage.Current() != rec.Epoch {
			h.window.lineage = h.window.lineage.Begin(rec.Epoch, rec.Seq)
		}
		h.window.last = rec.Position
		h.history = append(h.history, e)
		h.trimLocked()
		h.feed(e)
	}
	h.wakeWaitersLocked()
}

// feed puts a message into all feeds.
func (h *hub) feed(e *entry) {
	for _, f := range h.feeds {
		f.append(fanout.Frame{Chunk: e.frame(f.framing), Note: e})
	}
}

// backlog returns how many frames have not been sent yet to the streams that keep up.
func (h *hub) backlog() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	most := 0
	for _, f := range h.feeds {
		most = max(most, f.log.Backlog())
	}
	return most
}

// sendToAll passes on an event that has no place in the order. Clients with the plain framing get it
// only if it has no name, because they would treat it as a message.
func (h *hub) sendToAll(from string, m Transient) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.gone || !h.live || h.owner != from {
		return
	}
	var rendered [Tagged + 1]fanout.Chunk
	for _, f := range h.feeds {
		if f.framing == Plain && m.Event != "" {
			continue
		}
		if rendered[f.framing].IsZero() {
			rendered[f.framing] = fanout.NewChunk(renderTransient(f.framing, h.key.Name, m.Event, m.Data))
		}
		f.append(fanout.Frame{Chunk: rendered[f.framing]})
	}
}

// sendToTarget sends an event only to the streams that it is for.
func (h *hub) sendToTarget(from string, m Transient) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.owner != from {
		return
	}
	for _, f := range h.feeds {
		f.each(func(s *session) {
			if m.To.Is(h.hubs.cfg.Node, &s.subscriber) {
				s.stream.Send(renderTransient(f.framing, h.key.Name, m.Event, m.Data))
			}
		})
	}
}

// closeStreams ends streams, as the room's owner asks.
func (h *hub) closeStreams(from string, m CloseStreams) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.owner != from {
		return
	}
	for _, id := range m.Replaced {
		if s := h.members[id]; s != nil {
			s.stream.Close(appendReplaced(nil, s.subscriber.User, m.By), fanout.ReasonReplaced)
		}
	}
	if m.To.Everybody() {
		return
	}
	var lastEvent []byte
	if m.Reason != "" {
		lastEvent = appendRefused(nil, h.key.Name, m.Reason, m.Message)
	}
	for _, f := range h.feeds {
		f.each(func(s *session) {
			if m.To.Is(h.hubs.cfg.Node, &s.subscriber) {
				s.stream.Close(lastEvent, fanout.ReasonKicked)
			}
		})
	}
}

// enter adds an open stream that is on the room but gets nothing from it.
func (h *hub) enter(s *session) {
	h.mu.Lock()
	if h.members == nil {
		h.members = make(map[uint64]*session)
	}
	h.members[s.subscriber.ID] = s
	h.mu.Unlock()
	h.join(s)
}

// quit removes a stream that enter has added.
func (h *hub) quit(s *session) {
	h.mu.Lock()
	delete(h.members, s.subscriber.ID)
	h.mu.Unlock()
	h.leave(s)
}
