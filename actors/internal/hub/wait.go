package hub

import (
	"context"

	"github.com/parlor-sse/parlor/persistence"
)

// Wait waits until a room has sent a message after the one at this position, or until ctx ends.
func (hs *Hubs) Wait(ctx context.Context, key persistence.RoomKey, after persistence.Position) error {
	h := hs.acquire(key)
	defer hs.release(h)
	for {
		if err := h.wait(ctx); err != nil {
			return err
		}
		h.mu.Lock()
		if h.live && h.window.last.Seq > after.Seq {
			h.mu.Unlock()
			return nil
		}
		if h.news == nil {
			h.news = make(chan struct{})
		}
		news := h.news
		h.mu.Unlock()
		select {
		case <-news:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// wakeWaitersLocked wakes those who wait for a new message.
func (h *hub) wakeWaitersLocked() {
	if h.news != nil {
		close(h.news)
		h.news = nil
	}
}
