// Package client contains the clients of a cluster during a fault run. Publishers retry with the
// same key if there is no answer. Subscribers read streams as browsers do, and reconnect with the
// last id that they received. An observer asks the nodes about the cluster. Auditors write,
// delete and read one step at a time. All of them record what they see in the history of the run, with times from the same clock.
package client

import (
	"context"
	"encoding/json"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

const (
	// attemptTimeout is the timeout of one attempt to publish. It is longer than a node's own
	// timeout for other nodes, so that the node can still answer what happened.
	attemptTimeout = 12 * time.Second
	// retryTimeout is how long a message is retried.
	retryTimeout = 30 * time.Second
	// Pauses between attempts. Each is twice as long as the last, up to maxPause.
	minPause = 50 * time.Millisecond
	maxPause = 400 * time.Millisecond
)

var dialer = &net.Dialer{Timeout: 2 * time.Second}

// Node is a node as clients know it.
type Node struct {
	*nodes.Client
	Name    string
	Address string // host:port
}

// Cluster is the cluster as clients know it. It contains every node that should exist, even if it has
// failed, because clients are not informed about failures. It is safe for concurrent use.
type Cluster struct {
	seed     uint64
	recorder *history.Recorder
	http     *http.Client
	nodes    atomic.Pointer[[]Node]
	auditors atomic.Int64 // how many were made

	mu           sync.Mutex
	acknowledged map[string][]string // guarded by mu; the ids of each room, and the offsets of each durable stream

	ctx     context.Context // all clients end with it
	cancel  context.CancelFunc
	clients sync.WaitGroup
}

// NewCluster returns a cluster without clients. Its clients run until Close, or until ctx ends.
func NewCluster(ctx context.Context, seed uint64, recorder *history.Recorder, all []*nodes.Node) *Cluster {
	transport := &http.Transport{DialContext: dialer.DialContext, MaxIdleConnsPerHost: 128, IdleConnTimeout: 30 * time.Second}
	c := &Cluster{seed: seed, recorder: recorder, http: &http.Client{Transport: transport}, acknowledged: make(map[string][]string)}
	c.ctx, c.cancel = context.WithCancel(ctx)
	c.SetNodes(all)
	return c
}

// Close ends all clients and waits for them. It may be called again after auditors have worked.
func (c *Cluster) Close() {
	c.cancel()
	c.clients.Wait()
	c.http.CloseIdleConnections()
}

// SetNodes replaces the nodes. There must be at least one.
func (c *Cluster) SetNodes(all []*nodes.Node) {
	var list []Node
	for _, n := range all {
		list = append(list, Node{&nodes.Client{URL: "http://" + n.Public, HTTP: c.http}, n.Name, n.Public})
	}
	c.nodes.Store(&list)
}

// Nodes returns the nodes. The caller must not change the list.
func (c *Cluster) Nodes() []Node { return *c.nodes.Load() }

// Pick returns a random node other than avoid, unless avoid is the only one.
func (c *Cluster) Pick(rng *rand.Rand, avoid string) Node {
	list := c.Nodes()
	at := rng.IntN(len(list))
	if list[at].Name == avoid && len(list) > 1 {
		at = (at + 1 + rng.IntN(len(list)-1)) % len(list)
	}
	return list[at]
}

// remember notes the id or the offset in an acknowledgement, unless it is empty.
func (c *Cluster) remember(name, id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if id != "" {
		c.acknowledged[name] = append(c.acknowledged[name], id)
	}
}

// random returns one of the sequences of random numbers of the run.
func (c *Cluster) random(sequence int) *rand.Rand {
	return rand.New(rand.NewPCG(c.seed, uint64(sequence)))
}

// retry calls attempt, each time with another node, until it returns true or ctx ends.
func (c *Cluster) retry(ctx context.Context, rng *rand.Rand, attempt func(context.Context, Node) (done bool)) {
	var node Node
	for pause := minPause; ctx.Err() == nil; pause = min(2*pause, maxPause) {
		node = c.Pick(rng, node.Name)
		one, cancel := context.WithTimeout(ctx, attemptTimeout)
		done := attempt(one, node)
		cancel()
		if done {
			return
		}
		_ = nodes.Pause(ctx, pause/2+rand.N(pause/2))
	}
}

// outcomeOf returns the outcome of an attempt to publish or to append.
func outcomeOf(a nodes.Answer, err error) history.Outcome {
	var refusal nodes.Refusal
	switch {
	case nodes.Unsent(err):
		return history.Unsent
	case err != nil:
		return history.Unknown
	case a.Status/100 == 2:
		return history.OK
	case a.Status/100 == 4,
		a.Status == http.StatusServiceUnavailable && json.Unmarshal(a.Body, &refusal) == nil && refusal.Outcome == "not_accepted":
		return history.Refused
	}
	return history.Unknown
}
