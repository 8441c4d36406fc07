package e2e_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cluster/clustertest/ports"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// endpoint is a server that gets events from a webhook. It can be stopped and started again at the
// same address.
type endpoint struct {
	t      *testing.T
	addr   string
	key    []byte
	server *http.Server // nil while it is stopped

	mu     sync.Mutex
	events map[string][]hook // guarded by mu; by room, without repeated events
	seen   map[string]bool   // guarded by mu; ids of events
}

// hook is an event of a webhook.
type hook struct {
	ID string `json:"id"`
	actors.HookEvent
}

// newEndpoint returns an endpoint that is stopped.
func newEndpoint(t *testing.T) *endpoint {
	t.Helper()
	e := &endpoint{
		t: t, addr: ports.Local(ports.Take(t)), key: []byte(strings.Repeat("hook key", 8)),
		events: make(map[string][]hook), seen: make(map[string]bool),
	}
	t.Cleanup(e.stop)
	return e
}

// flags returns the flags with which a node sends events to the endpoint.
func (e *endpoint) flags(more ...string) []string {
	e.t.Helper()
	file := filepath.Join(e.t.TempDir(), "hook.key")
	if err := os.WriteFile(file, e.key, 0o600); err != nil {
		e.t.Fatal(err)
	}
	return append([]string{"--webhook-url", "http://" + e.addr + "/hooks?for=parlor", "--webhook-key-file", file}, more...)
}

// start starts the endpoint.
func (e *endpoint) start() {
	e.t.Helper()
	listener, err := net.Listen("tcp", e.addr)
	if err != nil {
		e.t.Fatal(err)
	}
	e.server = &http.Server{Handler: http.HandlerFunc(e.serve), ReadHeaderTimeout: wait.Timeout}
	go func(s *http.Server) { _ = s.Serve(listener) }(e.server) // ends with stop
}

// stop stops the endpoint.
func (e *endpoint) stop() {
	if e.server != nil {
		_ = e.server.Close()
		e.server = nil
	}
}

// serve checks the signature of a request and stores its events.
func (e *endpoint) serve(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return // the sender was killed, or the endpoint is being stopped
	}
	at := r.Header.Get("Parlor-Timestamp")
	mac := hmac.New(sha256.New, e.key)
	mac.Write([]byte(at + "."))
	mac.Write(body)
	signature := "v1=" + hex.EncodeToString(mac.Sum(nil))
	sent, _ := strconv.ParseInt(at, 10, 64)
	if r.Header.Get("Parlor-Signature") != signature || time.Since(time.Unix(sent, 0)).Abs() > time.Minute {
		e.t.Errorf("got signature %q, want %s at %s of %s", r.Header.Get("Parlor-Signature"), signature, at, body)
		w.WriteHeader(http.StatusForbidden)
		return
	}
	var got struct{ Events []hook }
	if err := json.Unmarshal(body, &got); err != nil {
		e.t.Errorf("%s: %v", body, err)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, h := range got.Events {
		if !e.seen[h.ID] {
			e.seen[h.ID] = true
			e.events[h.Room] = append(e.events[h.Room], h)
		}
	}
}

// received returns the events of a room.
func (e *endpoint) received(room string) []hook {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.events[room])
}

// expect waits until the endpoint has exactly these events of a room. Only the first and the last
// one must be in their places.
func (e *endpoint) expect(room string, events ...string) {
	e.t.Helper()
	want := slices.Sorted(slices.Values(events))
	wait.Eventually(e.t, fmt.Sprintf("the endpoint gets %d events of %s", len(events), room), func() error {
		if got := len(e.received(room)); got < len(events) {
			return fmt.Errorf("got %d", got)
		}
		return nil
	})
	var got []string
	for _, h := range e.received(room) {
		got = append(got, h.Type)
		if (h.Subscriber != nil) != (h.Type == actors.HookJoin || h.Type == actors.HookLeave) || h.Kind != "room" {
			e.t.Fatalf("got %+v, want kind room, and a subscriber with join and leave alone", h)
		}
	}
	sorted := slices.Sorted(slices.Values(got))
	if !slices.Equal(sorted, want) || got[0] != events[0] || got[len(got)-1] != events[len(events)-1] {
		e.t.Fatalf("%s: got %q, want %q", room, got, events)
	}
}

// TestWebhook opens and closes streams of a room at three nodes. The endpoint must get one event
// when the first stream opens, and one when the last stream ends.
func TestWebhook(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t)
	e.start()
	c := startCluster(t, axes.Nodes(t), e.flags()...)
	for range 2 {
		var streams []*nodetest.Stream
		for range 2 {
			for _, n := range c.Nodes {
				streams = append(streams, n.Open("/connect?room=a"))
			}
		}
		c.Any().WaitForStreams("a", len(streams))
		for _, st := range streams {
			st.Close()
		}
		c.Any().WaitForStreams("a", 0)
	}
	e.expect("a", "occupied", "vacated", "occupied", "vacated")
}

// TestWebhookOutage stops the endpoint while streams open and end, and kills the owner of the room.
// When the endpoint runs again, it must get all events. The same must work after all nodes were
// killed, even if nobody uses the room then.
func TestWebhookOutage(t *testing.T) {
	t.Parallel()
	e := newEndpoint(t)
	c := startCluster(t, axes.Nodes(t), e.flags("--webhook-joins")...)
	room := c.RoomOf(c.Nodes[1])
	first, second := c.Nodes[0].Open("/connect?room="+room), c.Nodes[2].Open("/connect?room="+room)
	waitForBacklog(c.Nodes[1], "hooks", 3)
	first.Close()
	second.Close()
	waitForBacklog(c.Nodes[1], "hooks", 6)
	c.Nodes[1].Kill()
	e.start()
	e.expect(room, "occupied", "join", "join", "leave", "leave", "vacated")
	var clients []string
	for _, h := range e.received(room) {
		if h.Subscriber != nil {
			clients = append(clients, h.Type+" "+h.Subscriber.ID)
		}
	}
	if slices.Sort(clients); len(slices.Compact(clients)) != 4 {
		t.Errorf("the endpoint got %q, want two that joined and left", clients)
	}

	e.stop()
	c.Nodes[1].Run()
	c.WaitStable()
	room = c.RoomOf(c.Nodes[0])
	third := c.Nodes[1].Open("/connect?room=" + room)
	waitForBacklog(c.Nodes[0], "hooks", 2)
	third.Close()
	waitForBacklog(c.Nodes[0], "hooks", 4)
	c.KillAll()
	e.start()
	c.Run(c.Nodes...)
	e.expect(room, "occupied", "join", "leave", "vacated")
}
