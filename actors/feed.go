package actors

import (
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors/fanout"
	"github.com/parlor-sse/parlor/actors/internal/hub"
)

// Feed sends events to many streams of this node. Unlike those of a room, its events are rendered by
// the program. A stream that is too slow is closed, as it is in a room. All methods may be called
// from any goroutine.
type Feed struct {
	// Static after construction.
	system *System
	log    *fanout.Log

	mu      sync.Mutex
	streams map[*feedStream]struct{} // guarded by mu
	end     *fanout.Reason           // guarded by mu; nil before Close
}

// NewFeed returns a feed without streams. An event may have up to 12 MiB.
func (s *System) NewFeed() *Feed {
	limits := fanout.Limits{Messages: s.cfg.QueueMessages, Bytes: max(s.cfg.QueueBytes, feedBytes)}
	return &Feed{system: s, log: fanout.NewLog(limits, nil), streams: make(map[*feedStream]struct{})}
}

// feedBytes is how far a stream may be behind its feed.
const feedBytes = 16 << 20

// Heartbeat returns after how much silence the program should send a heartbeat.
func (f *Feed) Heartbeat() time.Duration { return f.system.cfg.Heartbeat }

// Append sends rendered events to all streams. It does not wait for them.
func (f *Feed) Append(events []byte) { f.log.Append(fanout.Frame{Chunk: fanout.NewChunk(events)}) }

// Behind reports whether streams that keep up have not been sent everything yet. A program that
// waits meanwhile sends fewer and larger events.
func (f *Feed) Behind() bool { return f.log.Backlog() > 0 }

// Next returns the place of a stream that gets what is appended from now on. Call either Attach or
// Release with it, once. The error is ErrDraining if the node accepts no streams.
func (f *Feed) Next() (place uint64, err error) {
	if f.system.draining.Load() {
		return 0, ErrDraining
	}
	return f.log.Next(), nil
}

// Release gives up a place.
func (f *Feed) Release(place uint64) { f.log.Release(place) }

// FeedStream describes a stream that follows a feed.
type FeedStream struct {
	Conn   net.Conn      // belongs to the stream from Attach on
	Head   []byte        // sent first, as it is; may be empty
	First  []byte        // events before those of the feed
	Chunks bool          // the body is sent in chunks
	TTL    time.Duration // maximum duration of the stream; 0 for no limit
	Closed func()        // called once when the stream has ended; must not block
}

// Attach begins a stream at a place. It does not block. The body ends properly also when the node stops.
func (f *Feed) Attach(place uint64, s FeedStream) {
	owner := &feedStream{feed: f, closed: s.Closed}
	f.system.engine.Add(fanout.Spec{
		Conn: s.Conn, Head: s.Head, First: s.First, Chunked: s.Chunks, Log: f.log, From: place, Policy: fanout.Close,
		TTL: s.TTL, Complete: true, Owner: owner, Started: owner.started,
	})
}

// Close closes all streams, now and later. If the feed is complete, they are first sent everything,
// and their clients see that nothing is missing.
func (f *Feed) Close(complete bool) {
	reason := fanout.ReasonLost
	if complete {
		reason = fanout.ReasonEnded
		for began := time.Now(); f.Behind() && time.Since(began) < feedEnd; {
			time.Sleep(time.Millisecond)
		}
	}
	f.mu.Lock()
	f.end = &reason
	streams := slices.Collect(maps.Keys(f.streams))
	f.mu.Unlock()
	for _, s := range streams {
		s.close(reason)
	}
}

// feedEnd is how long Feed.Close waits for all data to be sent to the streams. A stream that still
// lacks data after this time is closed too, and its client has to reconnect to read the rest.
const feedEnd = time.Second

// feedStream is an open stream of a feed.
type feedStream struct {
	feed   *Feed
	stream *fanout.Stream
	closed func()
}

func (s *feedStream) started(st *fanout.Stream) {
	s.stream = st
	s.feed.mu.Lock()
	defer s.feed.mu.Unlock()
	s.feed.streams[s] = struct{}{}
	if s.feed.end != nil {
		s.close(*s.feed.end)
	}
}

// close ends the stream. If its client has to come back, it is told to do so after a random delay.
func (s *feedStream) close(r fanout.Reason) {
	var lastEvent []byte
	if r == fanout.ReasonLost {
		lastEvent = hub.ReconnectHint()
	}
	s.stream.Close(lastEvent, r)
}

// StreamClosed implements fanout.Owner.
func (s *feedStream) StreamClosed(fanout.Reason) {
	s.feed.mu.Lock()
	delete(s.feed.streams, s)
	s.feed.mu.Unlock()
	s.closed()
}
