package e2e_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
	"github.com/parlor-sse/parlor/persistence"
)

// roomOrders checks the events of a stream on several rooms, from their first messages on.
type roomOrders struct {
	rooms []string // in the order of the URL
	of    map[string]*nodes.Order
	data  map[string]string // data of every message, by room and id
}

func newRoomOrders(rooms ...string) *roomOrders {
	c := &roomOrders{rooms: rooms, of: make(map[string]*nodes.Order), data: make(map[string]string)}
	for _, room := range rooms {
		c.of[room] = &nodes.Order{Known: true}
	}
	return c
}

// path returns the target of a stream on the rooms.
func (c *roomOrders) path() string { return "/connect?room=" + strings.Join(c.rooms, "&room=") }

// take checks the next event. A bookmark must equal the positions of the stream. If it were ahead,
// a client that reconnects with it would miss messages without noticing.
func (c *roomOrders) take(e sse.Event) error {
	room := c.rooms[0]
	switch {
	case string(e.Data) == nodetest.Greeting || e.Name == "update" || e.Name == "heartbeat":
		return nil
	case e.Name == "reset" || e.Name == "unavailable":
		return fmt.Errorf("%s %s", e.Name, e.Data)
	case len(c.rooms) > 1 && e.Data == nil:
		return c.takeBookmark(e.ID)
	case len(c.rooms) > 1:
		var m struct {
			Room, ID string
			Data     json.RawMessage
		}
		if err := json.Unmarshal(e.Data, &m); err != nil || e.ID != "" {
			return fmt.Errorf("got %s with the id %q, want JSON without an id: %v", e.Name, e.ID, err)
		}
		if room, e.ID = m.Room, m.ID; e.Name != "gap" {
			e.Data = m.Data
		}
	}
	of, ok := c.of[room]
	if !ok {
		return fmt.Errorf("%s %s names no room of the stream", e.Name, e.Data)
	}
	if err := of.Take(e); err != nil {
		return fmt.Errorf("room %s: %w", room, err)
	}
	if e.Data != nil && e.Name != "gap" {
		c.data[room+e.ID] = string(e.Data)
	}
	return nil
}

func (c *roomOrders) takeBookmark(id string) error {
	_, list, _ := strings.Cut(id, ":")
	parts := strings.Split(list, ",")
	if len(parts) != len(c.rooms) {
		return fmt.Errorf("got bookmark %q, want one for %d rooms", id, len(c.rooms))
	}
	for i, part := range parts {
		at, err := persistence.ParsePosition(part)
		if want := c.of[c.rooms[i]].Last; err != nil || want != at && want.Seq+at.Seq > 0 {
			return fmt.Errorf("bookmark %q, %v, of a stream that is at %v in room %s", id, err, want, c.rooms[i])
		}
	}
	return nil
}

// reached reports whether the stream has received these messages. Rooms that it does not follow are
// ignored.
func (c *roomOrders) reached(last map[string]string) bool {
	for room, id := range last {
		if of := c.of[room]; of != nil && of.Last.String() != id {
			return false
		}
	}
	return true
}

// follower reads a stream of a cluster. While its node serves, the stream must continue without an
// end, a gap or a repeated message. When the node goes away, the follower reconnects to another
// node with its last id.
type follower struct {
	*roomOrders
	cluster *nodetest.Cluster
	target  string
	at      int  // index of the node
	roams   bool // it reconnects after some events

	id      string                 // the id for the next connection
	marked  map[string]nodes.Order // the state of each room at that id
	streams int                    // number of streams so far
	done    chan struct{}
	err     error // the result; valid when done is closed

	mu   sync.Mutex
	goal map[string]string // guarded by mu; the ids of the last messages, by room
	now  *nodetest.Stream  // guarded by mu; the current stream
	quit bool              // guarded by mu; true after the end of the test
}

// follow starts a follower at a node. The histories of the rooms must still hold all messages. With
// the format "roam" the follower reconnects again and again.
func follow(c *nodetest.Cluster, n *nodetest.Node, format string, rooms ...string) *follower {
	c.T.Helper()
	r := &follower{roomOrders: newRoomOrders(rooms...), cluster: c, at: slices.Index(c.Nodes, n), done: make(chan struct{}), marked: make(map[string]nodes.Order)}
	r.target, r.roams = r.path(), format == "roam"
	if format == "plain" {
		r.target += "&format=plain"
	}
	r.mark("")
	go func() {
		defer close(r.done)
		r.err = r.run()
	}()
	c.T.Cleanup(r.close)
	wait.Until(c.T, "a stream is open at "+n.Name, func() bool {
		select {
		case <-r.done:
			return true // waitFor reports the error
		default:
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.now != nil
	})
	return r
}

// mark stores the current positions as those of an id.
func (r *follower) mark(id string) {
	r.id = id
	for room, of := range r.of {
		r.marked[room] = *of
	}
}

// run reads streams until the goal is reached.
func (r *follower) run() error {
	for {
		st, node, outages, err := r.connect()
		if err != nil {
			return err
		}
		r.mu.Lock()
		r.now = st
		quit := r.quit
		r.mu.Unlock()
		if quit {
			return nil
		}
		err = r.read(st, node, outages)
		st.Close()
		if !errors.Is(err, errLeft) {
			return err
		}
		r.at++
	}
}

// close stops the follower.
func (r *follower) close() {
	r.mu.Lock()
	r.quit = true
	if r.now != nil {
		r.now.Close()
	}
	r.mu.Unlock()
	<-r.done
}

// errLeft means that the end of a stream was expected.
var errLeft = errors.New("the node went away, or the reader")

// connect opens a stream at the next node that serves.
func (r *follower) connect() (*nodetest.Stream, *nodetest.Node, int64, error) {
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(wait.Timeout); time.Now().Before(deadline); <-tick.C {
		node := r.cluster.Nodes[r.at%len(r.cluster.Nodes)]
		outages, ok := node.Serving()
		if !ok {
			r.at++
			continue
		}
		var headers []string
		if r.id != "" {
			headers = []string{nodetest.LastEventID(r.id)}
		}
		st, err := node.TryOpen(r.target, headers...)
		if now, ok := node.Serving(); err != nil && (!ok || now != outages) {
			r.at++
			continue
		}
		if err != nil || st.Head[0] != "HTTP/1.1 200 OK" {
			return nil, nil, 0, fmt.Errorf("open at %s: %v", node.Name, err)
		}
		r.streams++
		for room, of := range r.marked {
			*r.of[room] = of
		}
		return st, node, outages, nil
	}
	return nil, nil, 0, fmt.Errorf("no stream for %v", wait.Timeout)
}

// goalInterval is how often a follower checks its goal while no event arrives. Streams in plain format
// have no updates.
const goalInterval = 200 * time.Millisecond

// read reads one stream until the goal is reached.
func (r *follower) read(st *nodetest.Stream, node *nodetest.Node, outages int64) error {
	quiet, came, stays := time.Now(), r.id, 1+rand.IntN(12)
	begun := false
	for count := 0; ; count++ {
		e, err := st.Next(time.Now().Add(goalInterval))
		if errors.Is(err, os.ErrDeadlineExceeded) && time.Since(quiet) < wait.Timeout {
			if r.ended() {
				return nil
			}
			continue
		}
		quiet = time.Now()
		if err != nil {
			if now, ok := node.Serving(); !ok || now != outages {
				return errLeft
			}
			if !begun && errors.Is(err, io.ErrUnexpectedEOF) { // "try again", as during a long election
				return errLeft
			}
			return fmt.Errorf("stream %d, at %s, after %d events: %w", r.streams, node.Name, count, err)
		}
		begun = true
		if err = r.take(e); err == nil && e.Name == "gap" {
			err = fmt.Errorf("got gap %s, want all messages", e.Data)
		}
		if err != nil {
			return fmt.Errorf("stream %d, at %s, event %d, came back with %q: %w", r.streams, node.Name, count, came, err)
		}
		if e.ID != "" {
			r.mark(e.ID)
		}
		if r.ended() {
			return nil
		}
		if r.roams && count >= stays && r.id != came {
			r.at-- // reconnect to the same node
			return errLeft
		}
	}
}

func (r *follower) ended() bool {
	r.mu.Lock()
	goal := maps.Clone(r.goal)
	r.mu.Unlock()
	return goal != nil && r.reached(goal)
}

// waitFor waits until the follower has received these messages, which are the last ones of their
// rooms.
func (r *follower) waitFor(last map[string]string) {
	r.cluster.T.Helper()
	r.mu.Lock()
	r.goal = last
	r.mu.Unlock()
	select {
	case <-r.done:
	case <-time.After(wait.Timeout + 5*time.Second):
		r.cluster.T.Fatalf("the reader of %s is not at %v", r.target, last)
	}
	if r.err != nil {
		r.cluster.T.Fatalf("the reader of %s: %v", r.target, r.err) // what it lacks would look like lost messages
	}
}

// messages returns all messages of a room, in order.
func (r *follower) messages(room string) []nodetest.Message {
	var all []nodetest.Message
	for id, data := range r.data {
		if at, ok := strings.CutPrefix(id, room); ok {
			all = append(all, nodetest.Message{ID: at, Data: []byte(data)})
		}
	}
	slices.SortFunc(all, func(a, b nodetest.Message) int {
		return int(position(r.cluster.T, a.ID).Seq) - int(position(r.cluster.T, b.ID).Seq)
	})
	return all
}
