package nodetest

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// Recording is a stream that is read in the background. It keeps all events that have
// a name. The test fails if messages are missing, or if ids do not rise by one.
type Recording struct {
	stream *Stream
	done   chan struct{}

	mu     sync.Mutex
	events []sse.Event // guarded by mu
	err    error       // guarded by mu; why the stream ended; nil while it is open
}

// Record is like Open, but also sends the token of the node, and reads the stream in the background.
func (n *Node) Record(path string, headers ...string) *Recording {
	n.T.Helper()
	if n.Token != "" {
		headers = append(slices.Clone(headers), Bearer(n.Token))
	}
	r := &Recording{stream: n.Open(path, headers...), done: make(chan struct{})}
	go r.read()
	n.T.Cleanup(r.Close)
	return r
}

// Close ends the stream from the client's side. It may be called again.
func (r *Recording) Close() {
	r.stream.Close()
	<-r.done
}

func (r *Recording) read() {
	defer close(r.done)
	var order nodes.Order
	for {
		e, err := r.stream.Next(time.Time{})
		if err != nil {
			r.mu.Lock()
			r.err = err
			r.mu.Unlock()
			return
		}
		if e.Data == nil {
			continue // a bookmark
		}
		if err := order.Take(e); err != nil || slices.Contains([]string{"gap", "reset", "unavailable"}, e.Name) {
			r.stream.T.Errorf("read %s: got %s %s %s, want all messages in order: %v", r.stream.name, e.Name, e.ID, e.Data, err)
		}
		if e.Name != "" {
			r.mu.Lock()
			r.events = append(r.events, e)
			r.mu.Unlock()
		}
	}
}

// Events returns the events with these names that have arrived. Without names it returns all.
func (r *Recording) Events(names ...string) []sse.Event {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(r.events), func(e sse.Event) bool {
		return len(names) > 0 && !slices.Contains(names, e.Name)
	})
}

// Wait waits until at least count events with these names have arrived, and
// returns them all. The stream has to stay open meanwhile.
func (r *Recording) Wait(count int, names ...string) []sse.Event {
	r.stream.T.Helper()
	var found []sse.Event
	wait.Eventually(r.stream.T, fmt.Sprintf("%d of %q on %s", count, names, r.stream.name), func() error {
		open := r.Open() // before Events, so that events just before the end count
		if found = r.Events(names...); len(found) >= count {
			return nil
		}
		if !open {
			r.stream.T.Fatalf("%s ended with %d of %d events %q", r.stream.name, len(found), count, names)
		}
		return fmt.Errorf("%d came", len(found))
	})
	return found
}

// Open reports whether the stream is still open.
func (r *Recording) Open() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err == nil
}
