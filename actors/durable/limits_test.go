package durable_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/actorstest"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// TestLimits appends to streams that may not grow, and checks that reading, closing and deleting
// still work.
func TestLimits(t *testing.T) {
	full := false
	n := node{actorstest.Open(t, durable.Limits{MaxBytes: 100, DiskFull: func() bool { return full }}.Kind()), t}
	n.want(http.StatusCreated, "PUT", "a", []byte(strings.Repeat("x", 60)), "Content-Type", octets)
	n.want(http.StatusInsufficientStorage, "POST", "a", []byte(strings.Repeat("x", 41)), "Content-Type", octets)
	n.want(http.StatusNoContent, "POST", "a", []byte(strings.Repeat("x", 40)), "Content-Type", octets)
	n.want(http.StatusInsufficientStorage, "POST", "a", []byte("x"), "Content-Type", octets)

	n.want(http.StatusCreated, "PUT", "b", nil, "Content-Type", octets)
	full = true
	n.want(http.StatusInsufficientStorage, "POST", "b", []byte("x"), "Content-Type", octets)
	n.want(http.StatusInsufficientStorage, "PUT", "c", nil, "Content-Type", octets)
	n.want(http.StatusOK, "PUT", "b", nil, "Content-Type", octets)
	if got, _ := n.read("a", durable.Start); len(got) != 100 {
		t.Errorf("the full stream has %d bytes, want 100", len(got))
	}
	n.want(http.StatusNoContent, "POST", "b", nil, "Stream-Closed", "true")
	n.want(http.StatusNoContent, "DELETE", "a", nil)
}

// gated is a stream whose requests for some paths wait until the test lets them through.
type gated struct {
	actors.Fetcher
	actors.Alarmer
	gate *gate
}

type gate struct {
	sync.Mutex
	paths map[string]chan struct{} // closed when requests for the path may go on
	waits chan string              // gets the path of each request that waits
}

// shut lets requests for these paths wait.
func (g *gate) shut(paths ...string) {
	g.Lock()
	defer g.Unlock()
	g.paths, g.waits = make(map[string]chan struct{}), make(chan string, 100)
	for _, path := range paths {
		g.paths[path] = make(chan struct{})
	}
}

func (g *gate) open(path string) {
	g.Lock()
	defer g.Unlock()
	close(g.paths[path])
	delete(g.paths, path)
}

func (g *gate) kind(c durable.Limits) actors.Kind {
	k := c.Kind()
	inner := k.New
	k.New = func() any {
		b := inner()
		return &gated{Fetcher: b.(actors.Fetcher), Alarmer: b.(actors.Alarmer), gate: g}
	}
	return k
}

func (g *gated) Fetch(ctx *actors.Context, w http.ResponseWriter, r *http.Request) error {
	g.gate.Lock()
	opened := g.gate.paths[r.URL.Path]
	g.gate.Unlock()
	if opened != nil {
		g.gate.waits <- r.URL.Path
		select {
		case <-opened:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return g.Fetcher.Fetch(ctx, w, r)
}

// TestTooFast appends while no data can be moved to other rooms. The stream refuses more than it can
// have in memory, and continues when the other rooms answer.
func TestTooFast(t *testing.T) {
	g := new(gate)
	g.shut("/keep")
	n := node{actorstest.Open(t, g.kind(durable.Limits{PartBytes: 1000})), t}
	n.want(http.StatusCreated, "PUT", "a", nil, "Content-Type", octets)
	accepted := 0
	for ; accepted < 100; accepted++ {
		reply := n.do("POST", "a", make([]byte, 500), "Content-Type", octets)
		if reply.Status == http.StatusTooManyRequests {
			if reply.Header.Get("Retry-After") == "" {
				t.Error("the refusal does not say when to try again")
			}
			break
		}
	}
	if accepted < 4 || accepted > 20 {
		t.Fatalf("the stream has accepted %d appends of 500 bytes", accepted)
	}
	g.open("/keep")
	wait.Until(t, "the stream accepts appends again", func() bool {
		return n.do("POST", "a", make([]byte, 500), "Content-Type", octets).Status == http.StatusNoContent
	})
	if got, _ := n.read("a", durable.Start); len(got) != (accepted+1)*500 {
		t.Errorf("the stream has %d bytes, want those of %d appends", len(got), accepted+1)
	}
}

// TestInterruptedFork crashes the node while a fork is being created: the source has noted the fork,
// and the fork has not got the answer. The source must not keep its data forever.
func TestInterruptedFork(t *testing.T) {
	g := new(gate)
	actorstest.Run(t, func(t *testing.T, an *actorstest.Node) {
		g.shut("/fork", "/wait")
		n := node{an, t}
		n.want(http.StatusCreated, "PUT", "a", []byte("text"), "Content-Type", octets)
		done := make(chan struct{}, 2)
		send := func(method, target string, header http.Header) {
			// The node crashes before the answer.
			_, _ = n.Call(t.Context(), actors.Call{Room: room("b"), Method: method, Target: target, Header: header})
			done <- struct{}{}
		}
		go send("PUT", "/", http.Header{"Stream-Forked-From": {"/v1/stream/a"}, durable.HeaderForkedRoom: {room("a").Name}})
		if path := <-g.waits; path != "/fork" {
			t.Fatalf("a request for %s waits", path)
		}
		go send("GET", "/wait", nil) // keeps the fork from taking the answer
		<-g.waits
		g.open("/fork")
		wait.Until(t, "the source has noted the fork", func() bool { return len(n.Room(durable.KindName, room("a").Name).Stored()) == 3 })
		n.Crash()
		<-done
		<-done
		n.want(http.StatusNotFound, "HEAD", "b", nil)
		n.want(http.StatusNoContent, "DELETE", "a", nil)
		time.Sleep(5 * time.Minute)
		n.want(http.StatusNotFound, "HEAD", "a", nil)
		for _, name := range []string{"a", "b"} {
			if left := n.Room(durable.KindName, room(name).Name).Stored(); len(left) > 0 {
				t.Errorf("stream %s still has %v", name, left)
			}
		}
	}, g.kind(durable.Limits{}))
}

// TestManyProducers uses a new producer for each append. The stream remembers only those of the last
// days, and not more than it can.
func TestManyProducers(t *testing.T) {
	t.Parallel()
	actorstest.Run(t, func(t *testing.T, an *actorstest.Node) {
		n := node{an, t}
		n.want(http.StatusCreated, "PUT", "a", nil, "Content-Type", octets)
		send := func(id string, seq int) int {
			return n.do("POST", "a", []byte("x"), "Content-Type", octets,
				"Producer-Id", id, "Producer-Epoch", "0", "Producer-Seq", fmt.Sprint(seq)).Status
		}
		producers := func() (count int) {
			for key := range n.Room(durable.KindName, room("a").Name).Stored() {
				if strings.HasPrefix(key, "producer/") {
					count++
				}
			}
			return count
		}
		for i := range 50 {
			if got := send(fmt.Sprintf("old-%d", i), 0); got != http.StatusOK {
				t.Fatalf("append %d is answered with %d", i, got)
			}
		}
		time.Sleep(4 * 24 * time.Hour)
		if got := send("old-1", 0); got != http.StatusNoContent {
			t.Errorf("a repeated append after some days is answered with %d, want 204", got)
		}
		if got := send("old-1", 1); got != http.StatusOK {
			t.Errorf("the next append of a producer after some days is answered with %d, want 200", got)
		}
		time.Sleep(4 * 24 * time.Hour)
		accepted := 0
		for send(fmt.Sprintf("new-%d", accepted), 0) == http.StatusOK {
			accepted++
		}
		if accepted != 99 { // and old-1
			t.Errorf("%d further producers were accepted", accepted)
		}
		if got := producers(); got != 100 {
			t.Errorf("the stream remembers %d producers", got)
		}
		if got := send("new-1", 1); got != http.StatusOK {
			t.Errorf("an append of a known producer is answered with %d, want 200", got)
		}
		if got := send("new-99999", 0); got != http.StatusTooManyRequests {
			t.Errorf("an append of too many producers is answered with %d, want 429", got)
		}
	}, durable.Limits{MaxProducers: 100}.Kind())
}

// TestEveryReadRestartsTheTTL reads soon after the last use, when nothing needs to be stored yet.
func TestEveryReadRestartsTheTTL(t *testing.T) {
	t.Parallel()
	withMachine(t, func(t *testing.T, m *machine) {
		m.want(http.StatusCreated, "PUT", "s", nil, "Stream-TTL", "1600")
		for _, pause := range []time.Duration{50, 1599, 99, 1599} {
			time.Sleep(pause * time.Second)
			m.want(http.StatusOK, "GET", "s", nil)
		}
		time.Sleep(1701 * time.Second)
		m.want(http.StatusNotFound, "GET", "s", nil)
	})
}
