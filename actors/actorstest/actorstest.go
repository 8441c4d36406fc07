// Package actorstest runs rooms in unit tests, in memory:
//
//	func TestCounter(t *testing.T) {
//		visits := actorstest.Open(t, counter).Room("counter", "visits")
//		if got := visits.Post("/", ""); got != "1" {
//			t.Errorf("the first visit is number %s", got)
//		}
//	}
//
// Run uses the clock of package testing/synctest. Whenever all goroutines wait, this clock jumps to
// the next time that one of them waits for. So an alarm for tomorrow fires within a millisecond:
//
//	func TestReminder(t *testing.T) {
//		actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
//			stream := n.Room("reminder", "anna").Connect("")
//			time.Sleep(24 * time.Hour)
//			if got := stream.Next(); got != "remember 1" {
//				t.Errorf("the stream got %q", got)
//			}
//		}, reminder)
//	}
package actorstest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/object"
	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/persistence"
)

// Node runs rooms. Its System has everything that a program can do with them.
type Node struct {
	*actors.System

	t         testing.TB
	kinds     []actors.Kind
	store     *persistence.MemoryStore
	committer *persistence.Committer
	streams   []net.Conn
}

// Open returns a node with these kinds of rooms. It is closed when the test ends.
func Open(t testing.TB, kinds ...actors.Kind) *Node {
	t.Helper()
	n := &Node{t: t, kinds: kinds}
	n.store = persistence.NewMemoryStore(persistence.MemoryConfig{History: 1000}).WithHistories(actors.Histories(kinds))
	n.open()
	t.Cleanup(n.close)
	return n
}

// Run calls f with a node that has these kinds of rooms. In f, waiting takes no real time.
func Run(t *testing.T, f func(t *testing.T, n *Node), kinds ...actors.Kind) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Minute) }) // goroutines with timers end meanwhile
		f(t, Open(t, kinds...))
	})
}

func (n *Node) open() {
	n.t.Helper()
	var err error
	if n.committer, err = persistence.OpenCommitter(n.store, persistence.CommitterConfig{}); err != nil {
		n.t.Fatal(err)
	}
	cfg := actors.DefaultConfig()
	cfg.Node, cfg.Ring, cfg.Kinds = "test", cluster.Alone("test"), n.kinds
	cfg.Store, cfg.Committer, cfg.Durability, cfg.History = n.store, n.committer, actors.DurabilityMemory, 1000
	cfg.Engine.Portable, cfg.Heartbeat = true, time.Hour
	cfg.Logger = slog.New(slog.NewTextHandler(logWriter{n.t}, nil))
	if n.System, err = actors.Open(cfg); err != nil {
		n.t.Fatal(err)
	}
}

func (n *Node) close() {
	_ = n.committer.Close()
	n.System.Close()
	for _, conn := range n.streams {
		_ = conn.Close()
	}
	n.streams = nil
}

// Crash stops the node without warning and starts it again. Calls that were in progress may have
// been committed or not. Fields are lost, and streams end. What was committed is still there.
func (n *Node) Crash() {
	n.t.Helper()
	n.close()
	n.open()
}

// logWriter writes the log of a node to the log of the test.
type logWriter struct{ t testing.TB }

func (w logWriter) Write(line []byte) (int, error) {
	w.t.Log(strings.TrimSpace(string(line)))
	return len(line), nil
}

// Room is a room of a node.
type Room struct {
	Node *Node
	Key  persistence.RoomKey

	client *client // set by As, With and WithQuery; nil for a client without any of that
}

// client says who uses a room.
type client struct {
	user, query string
	claims      actors.Value
	header      http.Header
}

// changed returns the same room for another client.
func (r *Room) changed(change func(*client)) *Room {
	c := r.who()
	c.header = c.header.Clone()
	change(&c)
	return &Room{Node: r.Node, Key: r.Key, client: &c}
}

func (r *Room) who() client {
	if r.client == nil {
		return client{header: http.Header{}}
	}
	return *r.client
}

// As returns the room as a user with a token reaches it. Claims are the token's other claims; they may be nil.
func (r *Room) As(user string, claims map[string]any) *Room {
	r.Node.t.Helper()
	all := map[string]any{"sub": user}
	maps.Copy(all, claims)
	payload, err := json.Marshal(all)
	if err != nil {
		r.Node.t.Fatalf("claims of %s: %v", user, err)
	}
	return r.changed(func(c *client) {
		c.user, c.claims = user, actors.Value(payload)
		c.header.Set("Parlor-User", user)
	})
}

// With returns the room for a client whose requests have this header. Idempotency-Key also applies to Publish.
func (r *Room) With(name, value string) *Room {
	return r.changed(func(c *client) { c.header.Set(name, value) })
}

// WithQuery returns the room for a client whose streams have this query, such as "seat=7".
func (r *Room) WithQuery(query string) *Room {
	return r.changed(func(c *client) { c.query = query })
}

const headerKey = "Idempotency-Key"

// Room returns a room. It need not exist yet.
func (n *Node) Room(kind, name string) *Room {
	return &Room{Node: n, Key: persistence.RoomKey{Kind: kind, Name: name}}
}

// Call sends a request to the Fetch of the room and returns the answer.
func (r *Room) Call(method, target, body string) (actors.Reply, error) {
	c := r.who()
	call := actors.Call{
		Room: r.Key, Method: method, Target: target, Header: c.header.Clone(), Body: []byte(body), Key: c.header.Get(headerKey), KeyOwner: c.user,
	}
	call.Header.Del(headerKey)
	return r.Node.Call(context.Background(), call)
}

// Get sends a GET and returns the body of the answer, without white space around it. If the room
// refuses the request, Get returns the code of the refusal. Any other error ends the test.
func (r *Room) Get(target string) string {
	r.Node.t.Helper()
	return r.ask(http.MethodGet, target, "")
}

// Post is like Get, but sends a POST with a body.
func (r *Room) Post(target, body string) string {
	r.Node.t.Helper()
	return r.ask(http.MethodPost, target, body)
}

func (r *Room) ask(method, target, body string) string {
	r.Node.t.Helper()
	reply, err := r.Call(method, target, body)
	if no, ok := errors.AsType[*actors.Refusal](err); ok {
		return no.Code
	}
	if err != nil {
		r.Node.t.Fatalf("%s %s of %v: %v", method, target, r.Key, err)
	}
	return string(bytes.TrimSpace(reply.Body))
}

// Publish publishes a JSON object to the room, as a client does.
func (r *Room) Publish(event, message string) (actors.Receipt, error) {
	body, stamped, err := object.Parse([]byte(message))
	if err != nil {
		return actors.Receipt{}, err
	}
	if r.Node.Reachable(r.Key.Kind) && !r.Node.TakesMessages(r.Key.Kind) {
		return actors.Receipt{}, actors.Refuse(http.StatusForbidden, "forbidden", "Clients can't publish to rooms of this kind.")
	}
	c := r.who()
	return r.Node.Publish(context.Background(), actors.Publication{
		Room: r.Key, Event: event, Body: body, Stamped: stamped, Publisher: c.user, Key: c.header.Get(headerKey), KeyOwner: c.user,
	})
}

// Stored returns what the code of the room has stored, by key.
func (r *Room) Stored() map[string]string {
	r.Node.t.Helper()
	state, err := r.Node.store.Load(r.Key)
	if err != nil {
		r.Node.t.Fatal(err)
	}
	items := map[string]string{}
	state.Storage.Ascend("u", func(it persistence.Item) bool {
		key, own := strings.CutPrefix(it.Key, "u")
		if own {
			items[key] = string(it.Value)
		}
		return own
	})
	return items
}

// Move ends the room and starts it again, as if another node had taken it over. Calls that are in
// progress fail, and fields are lost. Streams stay open.
func (r *Room) Move() {
	r.Node.System.Restart(r.Key)
	for !r.Node.has(r.Key) {
		time.Sleep(time.Millisecond)
	}
}

// has reports whether the room answers.
func (n *Node) has(room persistence.RoomKey) bool {
	_, err := n.Info(context.Background(), room)
	return err == nil
}

// Stream is a stream of a client on a room.
type Stream struct {
	conn   net.Conn
	events chan string // closed when the stream ends
}

// maxUnread is how many events a Stream keeps until Next returns them.
const maxUnread = 10_000

// Connect opens a stream for the client with this id, which may be empty. The stream gets only new
// messages. If the room's BeforeConnect refuses it, its only event is "refused" with the code.
func (r *Room) Connect(client string) *Stream {
	r.Node.t.Helper()
	return r.connect(actors.SubscribeRequest{Client: client, Live: true})
}

// Replay opens a stream that begins with the history of the room.
func (r *Room) Replay() *Stream {
	r.Node.t.Helper()
	return r.connect(actors.SubscribeRequest{Replay: -1})
}

func (r *Room) connect(req actors.SubscribeRequest) *Stream {
	r.Node.t.Helper()
	req.Rooms, req.Greeting = []persistence.RoomKey{r.Key}, []byte(":\n")
	c := r.who()
	req.User, req.Query, req.Claims = c.user, c.query, c.claims
	here, there := net.Pipe()
	r.Node.streams = append(r.Node.streams, here)
	s := &Stream{conn: here, events: make(chan string, maxUnread)}
	sub, err := r.Node.Subscribe(context.Background(), req)
	if no, ok := errors.AsType[*actors.Refusal](err); ok {
		s.events <- "refused " + no.Code
		close(s.events)
		return s
	}
	if err != nil {
		r.Node.t.Fatalf("connect to %v: %v", r.Key, err)
	}
	go s.read()
	sub.Attach(there, nil)
	return s
}

func (s *Stream) read() {
	defer close(s.events)
	events := sse.NewDecoder(s.conn, sse.Options{})
	for {
		e, err := events.Next()
		if err != nil {
			return
		}
		s.events <- strings.TrimSpace(e.Name + " " + string(e.Data))
	}
}

// Next returns the name and the data of the next event, with a space between them. It waits until
// there is an event. At the end of the stream, it returns "".
func (s *Stream) Next() string { return <-s.events }

// Close ends the stream, as if the client had disconnected.
func (s *Stream) Close() {
	_ = s.conn.Close()
}
