package main

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

const (
	callers    = 64
	increments = 10 // of one caller
	total      = callers * increments
)

// threeNodes lets many clients count at the same time, at all nodes, while the owner of the room is
// killed and started again. Each client repeats a request with the same key until it gets an
// answer, and repeats some requests after that. Each key must count exactly once: the answers, and
// the events of all streams, must be the numbers from 1 to the number of keys.
func threeNodes(t *testing.T, program string) {
	c := nodetest.StartCluster(t, program, 3)
	owner := c.Owner("counter", "visits")
	var listeners []*nodetest.Recording
	for _, n := range c.Others(owner) {
		listeners = append(listeners, n.Record(live))
	}
	s := load{t: t, nodes: c.Nodes, values: make(map[string]int64)}
	var work sync.WaitGroup
	for i := range callers {
		work.Go(func() { s.call(i) })
	}
	s.waitFor(total / 3)
	owner.Kill()
	s.waitFor(total * 2 / 3)
	owner.Run()
	work.Wait()
	if t.Failed() {
		return
	}

	want := make([]int64, total)
	for i := range want {
		want[i] = int64(i + 1)
	}
	if got := slices.Sorted(maps.Values(s.values)); !slices.Equal(got, want) {
		t.Errorf("the clients got the answers %d, want each number once", got)
	}
	for _, l := range listeners {
		if got := valuesOf(t, l.Wait(total, "count")); !slices.Equal(got, want) {
			t.Errorf("a client got the events %d, want each number once, in order", got)
		}
	}
	for _, n := range c.Nodes {
		var count Count
		if n.Get(visits+ofCounter, &count); count.Value != total {
			t.Errorf("%s has counted %d of %d", n.Name, count.Value, total)
		}
	}
	t.Logf("%d keys, %d attempts without an answer, %d repeated", total, s.failed.Load(), s.repeated.Load())
}

// load is the shared state of the clients.
type load struct {
	t        *testing.T
	nodes    []*nodetest.Node
	answered atomic.Int64
	failed   atomic.Int64
	repeated atomic.Int64

	mu     sync.Mutex
	values map[string]int64 // guarded by mu; what each key was answered
}

// waitFor waits until this number of increments is answered.
func (s *load) waitFor(goal int64) {
	s.t.Helper()
	wait.Eventually(s.t, fmt.Sprintf("%d increments are answered", goal), func() error {
		if n := s.answered.Load(); n < goal {
			return fmt.Errorf("got %d", n)
		}
		return nil
	})
}

// call makes the increments of a client.
func (s *load) call(caller int) {
	for i := range increments {
		key := fmt.Sprintf("caller-%d-%d", caller, i)
		value, ok := s.increment(key)
		if !ok {
			return
		}
		s.mu.Lock()
		s.values[key] = value
		s.mu.Unlock()
		s.answered.Add(1)
		if rand.IntN(3) > 0 {
			continue
		}
		s.repeated.Add(1)
		if again, ok := s.increment(key); ok && again != value {
			s.t.Errorf("%s was answered %d and then %d", key, value, again)
		}
	}
}

// increment sends a request to random nodes until one answers.
func (s *load) increment(key string) (value int64, ok bool) {
	var a nodetest.Answer
	err := wait.Poll(wait.Context(s.t), "a node answers", func() (err error) {
		node := s.nodes[rand.IntN(len(s.nodes))]
		a, err = node.Ask(http.MethodPost, visits+"/increment"+ofCounter, key, "")
		if err != nil || a.Status == http.StatusServiceUnavailable || a.Status == http.StatusGatewayTimeout {
			s.failed.Add(1)
			return fmt.Errorf("%s: %v, %v", node.Name, a, err)
		}
		return nil
	})
	var count Count
	if err != nil || a.Status != http.StatusOK || json.Unmarshal(a.Body, &count) != nil {
		s.t.Errorf("increment with the key %s: got %v, %v, want the new value", key, a, err)
		return 0, false
	}
	return count.Value, true
}
