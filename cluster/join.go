package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/parlor-sse/parlor/cluster/agree"
	"github.com/parlor-sse/parlor/cluster/gossip"
	"github.com/parlor-sse/parlor/cluster/internal/control"
	"github.com/parlor-sse/parlor/cluster/internal/form"
)

// Intervals and times for joining a cluster.
const (
	formEvery      = 200 * time.Millisecond
	introduceEvery = time.Second
	aloneAfter     = 3 * time.Second // time after which a node with Config.Join may form a cluster alone
)

// joiner brings this node into a cluster, and decides which other nodes may join it. It implements
// form.Network, and does not change after Open.
type joiner struct {
	cfg       *Config
	log       *slog.Logger
	metrics   *metrics
	record    *form.Record
	node      *agree.Node
	published *published
	gossip    *gossip.Gossip
	net       *network
	fail      func(error) // stops the node
}

// form joins or forms a cluster, and then calls joined.
func (j *joiner) form(ctx context.Context, joined func()) {
	cfg := form.Config{
		Node: j.cfg.Node, Expect: j.cfg.Expect, Replicas: j.cfg.Replicas, History: j.cfg.History,
		Record: j.record, Network: j, Logger: j.log,
	}
	if len(j.cfg.Join) > 0 {
		cfg.AloneAfter = aloneAfter
	}
	former := form.New(cfg)
	for {
		done, err := former.Step(ctx, time.Now())
		if err != nil {
			j.fail(fmt.Errorf("this node can't store which cluster it joins: %w", err))
			return
		}
		if done {
			break
		}
		if !pause(ctx, time.After(formEvery)) {
			return
		}
	}
	joined()
	if err := j.bootstrap(); err != nil {
		j.fail(err)
	}
}

// bootstrap starts the Raft group of the cluster if this node has proposed it.
func (j *joiner) bootstrap() error {
	proposal := j.record.Accepted()
	if proposal == nil || proposal.Proposer != j.cfg.Node || proposal.Cluster != j.record.Cluster() || j.node.Bootstrapped() {
		return nil
	}
	var servers []agree.Server
	for _, m := range agree.FirstVoters(proposal.Members) {
		if m.Name == j.cfg.Node && m.Raft != j.node.Store() {
			return nil // this node had started it before its store was deleted; other nodes have it
		}
		servers = append(servers, agree.Server{Node: m.Name, Store: m.Raft, Address: m.Control})
	}
	return j.node.Bootstrap(servers)
}

func (j *joiner) Peers() []form.Peer {
	var all []form.Peer
	for _, p := range j.gossip.Peers() {
		all = append(all, form.Peer{Member: nodeInfo(p).Member(p.Name, agree.Full), Cluster: p.Meta.Cluster, Stored: p.Meta.Stored})
	}
	return all
}

func (j *joiner) Propose(ctx context.Context, to form.Peer, p form.Proposal) (form.Answer, error) {
	var a form.Answer
	err := j.ask(ctx, to, askPropose, p, &a)
	return a, err
}

func (j *joiner) Pending(ctx context.Context, to form.Peer, cluster string) (bool, error) {
	var pending bool
	err := j.ask(ctx, to, askPending, cluster, &pending)
	return pending, err
}

func (j *joiner) Identify(ctx context.Context, to form.Peer) error {
	return j.ask(ctx, to, askIdentify, j.identity(), new(identity))
}

// ask sends a request. It stops this node if the other one refuses it permanently.
func (j *joiner) ask(ctx context.Context, to form.Peer, kind string, in, out any) error {
	err := j.net.callAt(ctx, to.Member.Name, to.Member.Control, kind, in, out)
	if no, ok := errors.AsType[*control.Refusal](err); ok && no.Final {
		j.fail(no)
	}
	return err
}

// introduce sends this node's identity to the nodes in Config.Join until a leader has confirmed the
// ring. A node that does not fit into the cluster gets a refusal.
func (j *joiner) introduce(ctx context.Context, confirmed func() bool) {
	for {
		seeds := j.gossip.Seeds().Addresses
		for _, seed := range seeds {
			if host, port, err := splitAddress(seed); err == nil && seed != j.gossip.Address() {
				_ = j.Identify(ctx, form.Peer{Member: agree.Member{Control: join(host, port+1)}}) // only a refusal matters
			}
		}
		if confirmed() {
			return
		}
		again := introduceEvery
		if len(seeds) == 0 { // their names are not resolved yet
			again = formEvery
		}
		if !pause(ctx, time.After(again)) {
			return
		}
	}
}

// identity is what nodes tell each other at the first contact.
type identity struct {
	Node        string `json:"node"`
	Incarnation uint64 `json:"incarnation"`
	Cluster     string `json:"cluster,omitempty"`
	Replicas    int    `json:"replicas"`
	History     int    `json:"history"`
	Format      int    `json:"format,omitempty"` // the newest one that the node understands
	Needs       int    `json:"needs,omitempty"`  // the format of its cluster
}

func (j *joiner) identity() identity {
	return identity{
		Node: j.cfg.Node, Incarnation: j.cfg.Incarnation, Cluster: j.record.Cluster(),
		Replicas: j.cfg.Replicas, History: j.cfg.History, Format: agree.Format, Needs: j.published.document().Format,
	}
}

func identityOf(p gossip.Peer) identity {
	return identity{
		Node: p.Name, Incarnation: p.Meta.Started, Cluster: p.Meta.Cluster,
		Replicas: int(p.Meta.Replicas), History: int(p.Meta.History), Format: int(p.Meta.Format),
	}
}

// conflict is the reason why two nodes can't be in the same cluster.
type conflict struct {
	code     string
	sentence string
	newcomer string // the node that has to stop
}

// findConflict returns why two nodes can't be in the same cluster, or nil. If they belong to
// different clusters, the one that has contacted the other has to stop. Both nodes get the same
// result.
func findConflict(caller, other identity) *conflict {
	newcomer := caller
	switch {
	case caller.Cluster == "" && other.Cluster == "" && other.Incarnation > caller.Incarnation,
		caller.Cluster != "" && other.Cluster == "":
		newcomer = other
	}
	q := &conflict{newcomer: newcomer.Node}
	switch {
	case caller.Node == other.Node && caller.Incarnation != other.Incarnation:
		q.code, q.newcomer = "name", caller.Node
		q.sentence = fmt.Sprintf("another running node has the name %q: give this node another name", caller.Node)
	case caller.Cluster != "" && other.Cluster != "" && caller.Cluster != other.Cluster:
		q.code = "cluster"
		q.sentence = fmt.Sprintf("node %q belongs to cluster %s, and %q to cluster %s: start %q with an empty data directory, or without %q in --join",
			caller.Node, caller.Cluster, other.Node, other.Cluster, caller.Node, other.Node)
	case caller.Format < other.Needs || other.Format < caller.Needs:
		q.code, q.newcomer = "release", caller.Node
		if other.Format < caller.Needs {
			q.newcomer = other.Node
		}
		q.sentence = fmt.Sprintf("node %q runs an earlier release of Parlor than its cluster, whose data it can't read: start it with the release of the other nodes", q.newcomer)
	case min(caller.Format, other.Format) > 0 && (caller.Cluster != "" || other.Cluster != ""):
		return nil // the settings of a cluster can be changed node by node; see checkSettings
	case caller.Replicas != other.Replicas:
		q.code = "replicas"
		q.sentence = fmt.Sprintf("node %q is set to %d replicas, and %q to %d: all nodes need the same",
			caller.Node, caller.Replicas, other.Node, other.Replicas)
	case caller.History != other.History:
		q.code = "history"
		q.sentence = fmt.Sprintf("node %q is set to a history of %d, and %q to %d: all nodes need the same",
			caller.Node, caller.History, other.Node, other.History)
	default:
		return nil
	}
	return q
}

// admit returns an error for peers that gossip has to ignore.
func (j *joiner) admit(p gossip.Peer) error {
	q := findConflict(identityOf(p), j.identity())
	if q == nil || q.code == "name" { // gossip itself handles equal names
		return nil
	}
	j.metrics.refused.WithLabelValues(q.code).Inc()
	if q.newcomer == j.cfg.Node && q.code != "cluster" {
		j.fail(errors.New(q.sentence))
	}
	return errors.New(q.sentence)
}

// answerIdentify checks another node's identity and returns this node's.
func (j *joiner) answerIdentify(from string, caller identity) (any, error) {
	me := j.identity()
	if caller.Node != from {
		return nil, j.net.refuse("name", true, "node %q asks in the name of %q", from, caller.Node)
	}
	q := findConflict(caller, me)
	switch {
	case q == nil:
	case q.newcomer == caller.Node:
		j.metrics.refused.WithLabelValues(q.code).Inc()
		j.log.Warn("cluster refused a node", "peer", caller.Node, "why", q.sentence)
		return nil, j.net.refuse(q.code, true, "%s", q.sentence)
	default:
		j.fail(errors.New(q.sentence))
	}
	return me, nil
}

// answerPropose accepts the proposal of a new cluster, or returns the reason for refusing it.
func (j *joiner) answerPropose(from string, p form.Proposal) (any, error) {
	switch {
	case p.Proposer != from || p.Cluster == "":
		return nil, j.net.refuse("proposal", false, "node %q proposes in the name of %q", from, p.Proposer)
	case p.Replicas != j.cfg.Replicas || p.History != j.cfg.History:
		return form.Answer{Reason: fmt.Sprintf("node %q is set to %d replicas and a history of %d, and %q to %d and %d: all nodes need the same",
			from, p.Replicas, p.History, j.cfg.Node, j.cfg.Replicas, j.cfg.History)}, nil
	case p.Expect != j.cfg.Expect:
		return form.Answer{Reason: fmt.Sprintf("node %q expects %d nodes, and %q expects %d", from, p.Expect, j.cfg.Node, j.cfg.Expect)}, nil
	}
	ok, err := j.record.Accept(p)
	if err != nil {
		j.fail(err)
		return nil, err
	}
	a := form.Answer{Accepted: ok}
	if proposal := j.record.Accepted(); !ok && proposal != nil && j.record.Cluster() == "" {
		a.Proposer = proposal.Proposer
	} else if !ok {
		a.Reason = fmt.Sprintf("node %q belongs to a cluster already", j.cfg.Node)
	}
	return a, nil
}

// answerPending says whether this node's proposal may still succeed.
func (j *joiner) answerPending(_ string, cluster string) (any, error) {
	return j.record.Pending(cluster), nil
}
