package actors

import (
	"context"
	"fmt"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/persistence/memory"
)

const (
	// socketBytes is the kernel's memory for an idle stream. The limit of a container includes it.
	socketBytes = 4 << 10
	// shedPause is the time that closed streams get to free their memory, before more are closed.
	shedPause = 100 * time.Millisecond
)

var errNoMemory = fmt.Errorf("%w: this node has no memory for another stream", ErrOverloaded)

// subscribeInMemory prepares a stream if there is memory for it, and for the messages that it begins
// with. Their size is known only afterwards, and the stream must not hold them while it waits.
func (s *System) subscribeInMemory(ctx context.Context, req *hub.Request) (*hub.PendingStream, error) {
	for reserved := 0; s.cfg.Guard.Reserve(socketBytes+reserved, memory.Short); {
		waiting, err := s.hubs.Subscribe(ctx, req)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
		if reserved > 0 || s.cfg.Guard.TryReserve(waiting.Bytes(), memory.Short) {
			return waiting, nil
		}
		reserved = max(1, waiting.Bytes())
		waiting.Undo()
	}
	return nil, errNoMemory
}

// watchMemory frees memory after each measurement that finds too little, until the system is closed.
// Refusals alone are not enough: hubs grow by messages that other nodes have accepted.
func (s *System) watchMemory() {
	guard := s.cfg.Guard
	var shed time.Time
	for {
		select {
		case <-s.stop:
			return
		case <-guard.Measured():
		}
		guard.SetOutside(socketBytes * int64(s.engine.Stats().Streams))
		s.rooms.FreeMemory()
		if guard.Used() > memory.Short {
			s.log.Warn("memory is short, so new streams, new rooms and large requests are refused; give the node more memory, or add nodes",
				"percent", int(100*guard.Used()))
		}
		if guard.Used() > memory.Full && time.Since(shed) >= shedPause {
			s.hubs.Shed()
			shed = time.Now()
		}
	}
}
