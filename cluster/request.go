package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/cluster/internal/control"
)

// Requests between nodes, with the types of request and answer.
const (
	askIdentify = "identify" // identity: identity
	askPropose  = "propose"  // form.Proposal: form.Answer
	askPending  = "pending"  // string, a cluster's id: bool
	askReport   = "report"   // report: nothing
	askStatus   = "status"   // nothing: status
	askNews     = "news"     // the number of a document: news
	askPassOn   = "pass on"  // report: nothing
	askSpace    = "space"    // nothing: Space
	askTally    = "tally"    // nothing: Tally
	askGiveUp   = "give up"  // the names of nodes: nothing
)

// handlers returns the handlers of all requests. They wait until the node is open.
func (c *Cluster) handlers() map[string]control.Handler {
	return map[string]control.Handler{
		askIdentify: handler(c.opened, c.joiner.answerIdentify),
		askPropose:  handler(c.opened, c.joiner.answerPropose),
		askPending:  handler(c.opened, c.joiner.answerPending),
		askReport:   handler(c.opened, c.leader.answerReport),
		askStatus:   handler(c.opened, c.answerStatus),
		askNews:     handler(c.opened, c.contact.answerNews),
		askPassOn:   handler(c.opened, c.reporter.answerPassOn),
		askSpace:    handler(c.opened, c.answerSpace),
		askTally:    handler(c.opened, c.answerTally),
		askGiveUp:   handler(c.opened, c.leader.answerGiveUp),
	}
}

// noBody is the type of a request without a body.
type noBody struct{}

// handler returns a handler that waits until opened is closed, and decodes the request for answer.
func handler[T any](opened <-chan struct{}, answer func(from string, request T) (any, error)) control.Handler {
	return func(ctx context.Context, from string, body json.RawMessage) (any, error) {
		if !pause(ctx, opened) {
			return nil, ctx.Err()
		}
		var request T
		_, empty := any(request).(noBody)
		if err := json.Unmarshal(body, &request); err != nil && !empty {
			return nil, err
		}
		return answer(from, request)
	}
}

// askTimeout is the timeout of a request to another node.
const askTimeout = 500 * time.Millisecond

// network sends requests to other nodes. It may be used from any goroutine.
type network struct {
	// Static after Open.
	ctx     context.Context // ends with Close
	port    *control.Port
	log     *slog.Logger
	metrics *metrics

	directory atomic.Pointer[directory]
}

// call sends a request to a node, and decodes the answer into out, unless out is nil.
func (n *network) call(node, kind string, in, out any) error {
	address, ok := n.controlOf(node)
	if !ok {
		return fmt.Errorf("the address of node %q is unknown", node)
	}
	return n.callAt(n.ctx, node, address, kind, in, out)
}

// callAt is call for a node that may not be in the directory.
func (n *network) callAt(ctx context.Context, node, address, kind string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	return n.port.Call(ctx, node, address, kind, in, out)
}

// refuse counts a refusal and returns it.
func (n *network) refuse(code string, final bool, sentence string, args ...any) error {
	n.metrics.control.WithLabelValues(code).Inc()
	r := &control.Refusal{Code: code, Message: fmt.Sprintf(sentence, args...), Final: final}
	n.log.Debug("cluster request refused", "reason", code, "why", r.Message)
	return r
}

// status is a node's position in Raft.
type status struct {
	Raft     string `json:"raft"`     // id of its store
	Applied  uint64 `json:"applied"`  // index of Raft
	Leading  bool   `json:"leading"`  // the node leads, which a majority has just confirmed
	Document uint64 `json:"document"` // number of its newest document

	Incarnation uint64 `json:"incarnation,omitempty"` // of its process
}

func (c *Cluster) answerStatus(string, noBody) (any, error) {
	s := status{Raft: c.node.Store(), Applied: c.node.Applied(), Incarnation: c.cfg.Incarnation}
	s.Leading = c.node.Leading() && c.node.Verify() == nil
	doc, _ := c.node.Document()
	s.Document = doc.Number
	return s, nil
}

// statusOf asks a node for its status.
func (n *network) statusOf(node string) (s status, err error) {
	err = n.call(node, askStatus, nil, &s)
	return s, err
}

// directory has the addresses of the nodes. It is immutable.
type directory struct {
	actors  map[string]string // name: host:port
	control map[string]string // name: host:port
	nodes   map[string]string // host:port of actors: name
}

// put sets the addresses of a node. If another node had this address before, its entry is removed,
// because nodes may take each other's addresses.
func (d *directory) put(name, actors, control string) {
	if was, taken := d.nodes[actors]; taken && was != name {
		delete(d.actors, was)
		delete(d.control, was)
	}
	if before, known := d.actors[name]; known && d.nodes[before] == name {
		delete(d.nodes, before)
	}
	d.actors[name], d.control[name], d.nodes[actors] = actors, control, name
}

// controlOf returns the address of a node's Raft and control.
func (n *network) controlOf(node string) (address string, ok bool) {
	address, ok = n.directory.Load().control[node]
	return address, ok
}
