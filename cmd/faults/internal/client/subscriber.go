package client

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// defaultRetry is how long a client waits before it reconnects, until a server sends another value.
const defaultRetry = time.Second

const (
	// headTimeout is how long a client waits for the head of the answer.
	headTimeout = 10 * time.Second
	// readTimeout is how long a stream may be silent before a client considers it broken. Servers send
	// a heartbeat every 15 s.
	readTimeout = 35 * time.Second
)

// Limits of the time after which subscribers close their streams on purpose.
const (
	minStay = 3 * time.Second
	maxStay = 10 * time.Second
)

// Subscribers listen to all rooms. When a stream ends, they reconnect to the same node or to
// another. Every fourth also closes its streams on purpose now and then, and reconnects at once.
type Subscribers struct {
	*Cluster
	all   []*subscriber // static after the start
	conns atomic.Int64  // number of the last stream
	stay  atomic.Bool   // no subscriber closes its stream on purpose any more
}

// StartSubscribers starts that many subscribers, and distributes the rooms evenly among them. Every
// third subscriber listens to three rooms, and the others to one.
func (c *Cluster) StartSubscribers(rooms []string, count int) *Subscribers {
	s := &Subscribers{Cluster: c}
	next := 0 // index of the next room to assign
	for i := range count {
		sub := &subscriber{Subscribers: s, number: i, rng: c.random(i), pause: defaultRetry, at: make(map[string]uint64)}
		for range min([]int{1, 1, 3}[i%3], len(rooms)) {
			sub.rooms = append(sub.rooms, rooms[next%len(rooms)])
			next++
		}
		s.all = append(s.all, sub)
		c.clients.Go(func() { sub.run(c.ctx) })
	}
	return s
}

// StayConnected stops subscribers from closing their streams on purpose.
func (s *Subscribers) StayConnected() { s.stay.Store(true) }

// Behind returns how many subscribers have no stream, or have not reached the wanted seq in one of
// their rooms.
func (s *Subscribers) Behind(want map[string]uint64) (behind int) {
	for _, sub := range s.all {
		sub.mu.Lock()
		if !sub.connected.Load() || slices.ContainsFunc(sub.rooms, func(room string) bool { return sub.at[room] < want[room] }) {
			behind++
		}
		sub.mu.Unlock()
	}
	return behind
}

// subscriber is one of the Subscribers.
type subscriber struct {
	*Subscribers
	number int
	rooms  []string

	// Owned by run.
	rng   *rand.Rand
	last  string        // the last event id, sent when it reconnects
	pause time.Duration // before it reconnects

	connected atomic.Bool
	mu        sync.Mutex
	at        map[string]uint64 // guarded by mu; the newest seq received in each room
}

// run listens until ctx ends.
func (s *subscriber) run(ctx context.Context) {
	node := s.Pick(s.rng, "")
	for nodes.Pause(ctx, s.listen(ctx, node)) == nil {
		// Half of the reconnects go to another node, as with a load balancer.
		known := slices.ContainsFunc(s.Nodes(), func(n Node) bool { return n.Name == node.Name })
		if !known || s.rng.IntN(2) == 0 {
			node = s.Pick(s.rng, node.Name)
		}
	}
}

// listen reads one stream until it ends, and returns how long to wait before the next one.
func (s *subscriber) listen(ctx context.Context, node Node) time.Duration {
	open := history.Open{
		Conn: int(s.conns.Add(1)), Subscriber: s.number, Node: node.Name, Rooms: s.rooms, Sent: s.last, Resumed: s.last != "", Call: s.recorder.Now(),
	}
	conn, err := dialer.DialContext(ctx, "tcp", node.Address)
	if err != nil {
		return s.pause
	}
	headers := []string{"Accept: text/event-stream"}
	if open.Resumed {
		headers = append(headers, "Last-Event-ID: "+open.Sent)
	}
	stream, err := nodes.Open(conn, time.Now().Add(headTimeout), node.Address, "/connect?"+url.Values{"room": s.rooms}.Encode(), headers...)
	if err != nil {
		return s.pause
	}
	defer stream.Close()
	open.Time = s.recorder.Now()
	_, _ = fmt.Sscanf(stream.Head[0], "HTTP/1.1 %d", &open.Status)
	s.recorder.Record(open)
	s.connected.Store(true)
	defer s.connected.Store(false)

	var left atomic.Bool // this client closed the stream
	leave := func() { left.Store(true); stream.Close() }
	defer context.AfterFunc(ctx, leave)()
	if s.number%4 == 0 {
		timer := time.AfterFunc(minStay+time.Duration(s.rng.Int64N(int64(maxStay-minStay))), func() {
			if !s.stay.Load() {
				leave()
			}
		})
		defer timer.Stop()
	}
	for err == nil {
		var e sse.Event
		if e, err = stream.Next(time.Now().Add(readTimeout)); err == nil {
			s.event(open.Conn, e)
		}
	}
	closed := history.Close{Conn: open.Conn, Time: s.recorder.Now(), By: history.ByServer}
	if left.Load() {
		closed.By = history.ByClient
	} else if !errors.Is(err, io.EOF) {
		closed.By, closed.Why = history.ByBreak, err.Error()
	}
	s.recorder.Record(closed)
	s.last = stream.Parser.LastEventID()
	if d, ok := stream.Parser.Retry(); ok {
		s.pause = d
	}
	if left.Load() {
		return 0
	}
	return s.pause
}

// event records an event of a stream.
func (s *subscriber) event(conn int, e sse.Event) {
	f, ok := history.Frame{Kind: history.Bookmark, ID: e.ID}, true
	if e.Data != nil {
		f, ok = frameOf(e, s.rooms)
	}
	if !ok {
		return
	}
	f.Conn, f.Time = conn, s.recorder.Now()
	s.recorder.Record(f)
	if at, ok := history.Position(f.ID); ok && f.Kind == history.Message {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.at[f.Room] = at.Seq
	}
}

// frameOf returns the frame for an event, or false if the history does not contain such events. If
// the stream has only one room, its messages do not name the room.
func frameOf(e sse.Event, rooms []string) (history.Frame, bool) {
	switch e.Name {
	case "", "update", "heartbeat":
		return history.Frame{}, false
	case "unavailable":
		return history.Frame{Kind: history.Unavailable}, true
	case "gap", "reset":
		var loss nodes.Gap
		if err := json.Unmarshal(e.Data, &loss); err != nil {
			return history.Frame{Kind: history.FrameKind(e.Name), Room: rooms[0], Reason: fmt.Sprintf("unreadable: %v", err)}, true
		}
		return history.Frame{Kind: history.FrameKind(e.Name), Room: loss.Room, ID: e.ID,
			From: loss.From, To: loss.To, Lost: loss.Lost, Reason: loss.Reason}, true
	}
	room, id, data := rooms[0], e.ID, e.Data
	if len(rooms) > 1 {
		var tagged struct {
			Room, ID string
			Data     json.RawMessage
		}
		// If the data can't be parsed, the frame has no UUID, and the checker reports a message
		// that nobody published.
		if json.Unmarshal(e.Data, &tagged) == nil {
			room, id, data = tagged.Room, tagged.ID, bytes.TrimSpace(tagged.Data)
		}
	}
	return history.Frame{Kind: history.Message, Room: room, ID: id, UUID: history.UUID(data), SHA: history.Digest(e.Name, data)}, true
}
