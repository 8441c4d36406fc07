package hub

import (
	"cmp"
	"slices"

	"github.com/parlor-sse/parlor/actors/fanout"
)

// shedOneIn says which share of the hubs Shed ends at once.
const shedOneIn = 8

// Shed frees memory by closing the streams of some rooms: those with the most bytes for each stream.
// Their clients are told to come back, and resume when a node has space for them.
func (hs *Hubs) Shed() {
	type cost struct {
		hub   *hub
		bytes int
	}
	var costs []cost
	hs.each(func(h *hub) {
		hs.remove(h) // if it only lingers
		if bytes, held := h.bytesPerStream(); held {
			costs = append(costs, cost{h, bytes})
		}
	})
	slices.SortFunc(costs, func(a, b cost) int { return cmp.Compare(b.bytes, a.bytes) })
	for _, c := range costs[:len(costs)/shedOneIn] {
		c.hub.mu.Lock()
		c.hub.shed = true
		c.hub.disconnectAllLocked(fanout.ReasonMemory)
		c.hub.mu.Unlock()
	}
}

// bytesPerStream returns the size of the hub's messages divided by its streams, if it has any.
func (h *hub) bytesPerStream() (bytes int, held bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.feeds) == 0 {
		return 0, false
	}
	for _, e := range h.history {
		bytes += len(e.record.Data)
	}
	return bytes / max(1, h.refs), true
}
