package hub

import (
	"slices"
	"time"

	"github.com/parlor-sse/parlor/actors/fanout"
	"github.com/parlor-sse/parlor/persistence"
)

// attachLocked asks the room's present owner for its messages. If there is no owner, the hub asks
// when the ring changes.
func (h *hub) attachLocked() {
	h.detachedLocked()
	h.owner = h.hubs.cfg.Owner(h.key)
	h.asked = h.owner != ""
	if h.asked {
		h.attachNumber = h.askLocked(h.known)
	}
}

// askLocked asks the owner for the room's state, and returns the number of the request.
func (h *hub) askLocked(known bool) uint64 {
	n := h.hubs.attachNumbers.Add(1)
	h.sendToOwner(Attach{Node: h.hubs.cfg.Node, Number: n, Have: h.window.last, Known: known})
	return n
}

// sendToOwner sends a message to the room's owner. If there is none, nobody needs the message.
func (h *hub) sendToOwner(m any) {
	if h.owner != "" {
		h.hubs.cfg.Send(h.owner, h.key, m)
	}
}

// attached handles the owner's answer with the room's state.
func (h *hub) attached(from string, m State) {
	h.mu.Lock()
	defer h.mu.Unlock()
	// With an old number, it answers an earlier hub or an earlier Attach.
	if h.gone || h.owner != from || m.Number < h.attachNumber {
		return
	}
	if h.answer != nil && m.Number >= h.updateNumber {
		close(h.answer)
		h.answer = nil
	}
	if h.live { // the hub already has all that the answer contains
		return
	}
	had := h.window.last
	h.window = window{lineage: m.Lineage, past: m.Past, last: m.Last}
	h.history = make([]*entry, len(m.History))
	for i, rec := range m.History {
		h.history[i] = &entry{hub: h, record: rec}
	}
	if h.known {
		h.catchUp(had)
	}
	h.trimLocked()                               // the owner may have sent more than the room keeps
	h.joins, h.leaves, h.all = nil, nil, h.known // the first time there is nothing to replace
	h.known, h.live, h.asked = true, true, false
	h.wakeWaitersLocked()
	h.watch.attached()
	close(h.ready)
	for _, f := range h.feeds {
		f.each(func(s *session) { h.joins = append(h.joins, &s.subscriber) })
	}
	for _, s := range h.members {
		h.joins = append(h.joins, &s.subscriber)
	}
	h.sendChangesLocked()
}

// updateLocked asks the owner for the room's newest state, while the hub continues to get messages.
// It returns a channel that is closed when the answer is there. If a request is in progress, it is
// shared.
func (h *hub) updateLocked() <-chan struct{} {
	if h.answer == nil {
		h.answer = make(chan struct{})
		h.updateNumber = h.askLocked(true)
	}
	return h.answer
}

// catchUp brings the feeds up to date. Had is the newest message that they contain.
func (h *hub) catchUp(had persistence.Position) {
	w := h.windowWithHistory()
	v := w.resumeAt(had)
	entries := h.history
	for _, f := range h.feeds {
		switch v.outcome {
		case resumeGap:
			f.appendEvent(appendGap(nil, f.framing, h.key.Name, v.from, v.to, gapTrimmed))
		case resumeReset:
			f.appendEvent(appendReset(nil, h.key.Name, w.last, v.reason))
		}
	}
	if v.outcome == resumeFrom {
		entries = h.after(v.after)
	}
	for _, e := range entries {
		if !Erased(&e.record) {
			h.feed(e)
		}
	}
}

// lost notes that the owner has given up the room. After reattachAfter, the hub asks the node that
// owns the room then.
func (h *hub) lost(from string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.gone || h.owner != from {
		return
	}
	h.detachedLocked()
	h.asked = false
	time.AfterFunc(reattachAfter, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		if !h.gone && !h.live && !h.asked {
			h.attachLocked()
		}
	})
}

// reattachAfter is how long a hub waits before it attaches again to a room that was lost.
const reattachAfter = 100 * time.Millisecond

// linkLost attaches again if the link to the hub's owner broke, because the owner's last messages
// may not have arrived.
func (h *hub) linkLost(owner string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.gone && h.owner == owner {
		h.attachLocked()
	}
}

// ringChanged attaches to the room's new owner, if the owner has changed.
func (h *hub) ringChanged() {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.gone || h.owner == h.hubs.cfg.Owner(h.key) {
		return
	}
	h.sendToOwner(Detach{Node: h.hubs.cfg.Node})
	h.attachLocked()
}

// closeUnreachable closes the streams if the owner could not be reached for too long. What they show may be
// out of date by now, and other nodes may have newer messages.
func (h *hub) closeUnreachable(timeout time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.gone || h.live || !h.known || time.Since(h.since) < timeout {
		return
	}
	h.since = time.Now()
	h.disconnectAllLocked(fanout.ReasonLost)
}

// disconnectAllLocked closes all streams of the room, and tells their clients to come back.
func (h *hub) disconnectAllLocked(reason fanout.Reason) {
	for _, f := range h.feeds {
		f.each(func(s *session) { s.stream.Close(appendUnavailable(nil, h.key.Name), reason) })
	}
}

func (h *hub) detachedLocked() {
	if h.live {
		h.live, h.ready, h.since = false, make(chan struct{}), time.Now()
	}
}

// changesInterval is the minimum time between two StreamChanges of a hub. So if ten thousand streams open
// at once, the owner gets only a few messages.
const changesInterval = 50 * time.Millisecond

// join notes a stream that is about to get its first bytes.
func (h *hub) join(s *session) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.joins = append(h.joins, &s.subscriber)
	h.streamsChangedLocked()
}

// leave notes the end of a stream. The owner is notified even if it may not know the stream,
// because that does no harm.
func (h *hub) leave(s *session) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.joins = slices.DeleteFunc(h.joins, func(j *Listener) bool { return j == &s.subscriber })
	h.leaves = append(h.leaves, s.subscriber.ID)
	h.streamsChangedLocked()
}

// streamsChangedLocked tells the owner which streams have opened and ended. If the last message was
// less than changesInterval ago, the changes are sent when that time is over.
func (h *hub) streamsChangedLocked() {
	if h.live && !h.throttled {
		h.sendChangesLocked()
	}
}

func (h *hub) sendChangesLocked() {
	if len(h.joins) == 0 && len(h.leaves) == 0 && !h.all && !h.watch.pending() {
		return
	}
	watching := h.watch.feeds > 0
	h.sendToOwner(StreamChanges{
		Node: h.hubs.cfg.Node, Joins: h.joins, Leaves: h.leaves, All: h.all, Watch: watching, List: h.watch.ask,
	})
	h.joins, h.leaves, h.all = nil, nil, false
	h.watch.reported, h.watch.ask = watching, false
	h.throttled = true
	time.AfterFunc(changesInterval, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		h.throttled = false
		if !h.gone && h.live {
			h.sendChangesLocked()
		}
	})
}
