package nodetest

import (
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// Stream is an open event stream, which is read until the test ends. It keeps all events that have
// a name. The test fails if messages are missing, or if ids do not rise by one.
type Stream struct {
	node   *Node
	path   string
	stream *nodes.Stream
	done   chan struct{}

	mu     sync.Mutex
	events []sse.Event // guarded by mu
	err    error       // guarded by mu; why the stream ended; nil while it is open
}

// Open opens the stream at a path such as "/connect?room=a", and returns when the
// server has begun to answer.
func (n *Node) Open(path string) *Stream {
	n.t.Helper()
	return n.Resume(path, "")
}

// Resume is Open with a last event id, which may be empty.
func (n *Node) Resume(path, lastEventID string) *Stream {
	n.t.Helper()
	var headers []string
	if lastEventID != "" {
		headers = append(headers, "Last-Event-ID: "+lastEventID)
	}
	if n.Token != "" {
		headers = append(headers, "Authorization: Bearer "+n.Token)
	}
	conn, err := net.DialTimeout("tcp", n.Public, wait.Timeout)
	n.must(err)
	opened, err := nodes.Open(conn, time.Now().Add(wait.Timeout), n.Public, path, headers...)
	n.must(err)
	n.must(opened.Check())
	s := &Stream{node: n, path: path, stream: opened, done: make(chan struct{})}
	go s.read()
	n.t.Cleanup(s.Close)
	return s
}

// Close ends the stream from the client's side. It may be called again.
func (s *Stream) Close() {
	s.stream.Close()
	<-s.done
}

func (s *Stream) read() {
	defer close(s.done)
	var order nodes.Order
	for {
		e, err := s.stream.Next(time.Time{})
		if err != nil {
			s.mu.Lock()
			s.err = err
			s.mu.Unlock()
			return
		}
		if e.Data == nil {
			continue // a bookmark
		}
		if err := order.Take(e); err != nil || slices.Contains([]string{"gap", "reset", "unavailable"}, e.Name) {
			s.node.t.Errorf("%s at %s: event %s %s %s: %v", s.path, s.node.Name, e.Name, e.ID, e.Data, err)
		}
		if e.Name != "" {
			s.mu.Lock()
			s.events = append(s.events, e)
			s.mu.Unlock()
		}
	}
}

// Events returns the events with these names that have arrived. Without names it returns all.
func (s *Stream) Events(names ...string) []sse.Event {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.events), func(e sse.Event) bool {
		return len(names) > 0 && !slices.Contains(names, e.Name)
	})
}

// Wait waits until so many events, or more, have come under these names, and
// returns them all. The stream has to stay open meanwhile.
func (s *Stream) Wait(count int, names ...string) []sse.Event {
	s.node.t.Helper()
	var found []sse.Event
	wait.Eventually(s.node.t, fmt.Sprintf("%d of %q on %s at %s", count, names, s.path, s.node.Name), func() error {
		open := s.Open() // asked first, for what came before the end counts
		if found = s.Events(names...); len(found) >= count {
			return nil
		}
		if !open {
			s.node.t.Fatalf("%s at %s ended with %d of %d events %q", s.path, s.node.Name, len(found), count, names)
		}
		return fmt.Errorf("%d came", len(found))
	})
	return found
}

// Open reports whether the stream is still open.
func (s *Stream) Open() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.err == nil
}
