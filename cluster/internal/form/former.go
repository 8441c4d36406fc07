// Package form lets new nodes form exactly one cluster. At first they only know each other's names.
//
// The node whose name sorts first proposes the cluster's id and its first members. Each member
// accepts one proposal at a time, and saves it to its disk before it answers. The cluster exists
// when all members have accepted. A member drops the proposal only after the proposer has given it
// up. So if two proposals have a common member, only one of them can succeed.
package form

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/cluster/agree"
)

// Peer is a node that is alive.
type Peer struct {
	Member  agree.Member // its entry for the first ring
	Cluster string       // id of its cluster, or empty
	Stored  bool         // has rooms from a time without a cluster
}

// Answer is a node's answer to a proposal.
type Answer struct {
	Accepted bool   `json:"accepted"`
	Proposer string `json:"proposer,omitempty"` // proposer of the other proposal that it has accepted
	Reason   string `json:"why,omitempty"`      // another reason for a refusal, as a sentence
}

// Network sends requests to other nodes. Its methods may block until ctx ends.
type Network interface {
	// Peers returns the nodes that are alive, including this one. It does not block.
	Peers() []Peer
	// Propose asks the node to accept a proposal.
	Propose(ctx context.Context, to Peer, p Proposal) (Answer, error)
	// Pending asks the proposer whether its proposal can still succeed.
	Pending(ctx context.Context, to Peer, cluster string) (bool, error)
	// Identify asks a member of a cluster whether this node may join.
	Identify(ctx context.Context, to Peer) error
}

// Config configures a Former.
type Config struct {
	Node     string
	Expect   int // number of members of a new cluster
	Replicas int
	History  int

	// AloneAfter is how long a node that expects no others waits, in case there is a cluster.
	AloneAfter time.Duration

	Record  *Record
	Network Network
	Logger  *slog.Logger
}

// giveUpAfter is how long a proposer waits for a member that has disappeared.
const giveUpAfter = 5 * time.Second

// stuckAfter is the minimum time between two log lines of wait.
const stuckAfter = 30 * time.Second

// Former brings a node into a cluster. Only one Step may run at a time.
type Former struct {
	cfg Config // Static after construction.

	// Only Step uses these.
	began    time.Time
	proposed time.Time // when this node made its proposal
	logged   time.Time // when wait last wrote a line
}

// New returns a Former.
func New(cfg Config) *Former { return &Former{cfg: cfg} }

// Step does what is possible now. It returns true when the node belongs to a cluster. After an
// error the node must stop, because it can't save its state.
func (f *Former) Step(ctx context.Context, now time.Time) (bool, error) {
	if f.began.IsZero() {
		f.began = now
	}
	if f.cfg.Record.Cluster() != "" {
		return true, nil
	}
	peers := f.cfg.Network.Peers()
	slices.SortFunc(peers, func(a, b Peer) int { return cmp.Compare(a.Member.Name, b.Member.Name) })
	if p := f.cfg.Record.Accepted(); p != nil {
		return f.continueProposal(ctx, now, *p, peers)
	}
	for _, p := range peers {
		if p.Cluster == "" {
			continue
		}
		if err := f.cfg.Network.Identify(ctx, p); err != nil {
			f.wait(now, "there is a cluster, but this node can't join it yet", "asked", p.Member.Name, "error", err)
			continue
		}
		return f.cfg.Record.Join(p.Cluster)
	}
	return f.propose(ctx, now, peers)
}

// propose makes a proposal if this node is the first by name.
func (f *Former) propose(ctx context.Context, now time.Time, peers []Peer) (bool, error) {
	free := slices.DeleteFunc(slices.Clone(peers), func(p Peer) bool { return p.Cluster != "" })
	if len(free) < f.cfg.Expect || len(free) < len(peers) || free[0].Member.Name != f.cfg.Node {
		return false, nil
	}
	if f.cfg.Expect == 1 && now.Sub(f.began) < f.cfg.AloneAfter {
		return false, nil
	}
	p := Proposal{
		Cluster: newID(), Proposer: f.cfg.Node,
		Expect: f.cfg.Expect, Replicas: f.cfg.Replicas, History: f.cfg.History,
	}
	p.Members = firstMembers(free[:f.cfg.Expect])
	if ok, err := f.cfg.Record.Accept(p); !ok || err != nil {
		return false, err
	}
	f.proposed = now
	return f.continueProposal(ctx, now, p, peers)
}

// firstMembers returns the members of the first ring. If some nodes already have rooms, the others
// must copy these first. Otherwise a majority of a room's replicas could be empty, and its messages
// would be ignored.
func firstMembers(peers []Peer) []agree.Member {
	stored := slices.ContainsFunc(peers, func(p Peer) bool { return p.Stored })
	var members []agree.Member
	for _, p := range peers {
		if stored && !p.Stored && p.Member.Room {
			p.Member.State = agree.Learner
		}
		members = append(members, p.Member)
	}
	return members
}

// continueProposal continues with the proposal that the node has accepted.
func (f *Former) continueProposal(ctx context.Context, now time.Time, accepted Proposal, peers []Peer) (bool, error) {
	other := false
	for _, p := range peers {
		if p.Cluster == accepted.Cluster {
			return f.cfg.Record.Join(accepted.Cluster) // the proposal has succeeded
		}
		other = other || p.Cluster != ""
	}
	if accepted.Proposer == f.cfg.Node {
		if other {
			return f.giveUp(accepted, "there is already a cluster")
		}
		return f.askMembers(ctx, now, accepted, peers)
	}
	i := slices.IndexFunc(peers, func(p Peer) bool { return p.Member.Name == accepted.Proposer })
	if i < 0 {
		f.wait(now, "waiting for the node that proposed the cluster; if it will never come back, start this node with an empty data directory",
			"proposer", accepted.Proposer)
		return false, nil
	}
	pending, err := f.cfg.Network.Pending(ctx, peers[i], accepted.Cluster)
	if err != nil || pending {
		return false, nil
	}
	_, err = f.cfg.Record.Release(accepted.Cluster)
	return false, err
}

// askMembers sends this node's proposal to all its members.
func (f *Former) askMembers(ctx context.Context, now time.Time, p Proposal, peers []Peer) (bool, error) {
	if f.proposed.IsZero() { // proposed before a restart
		f.proposed = now
	}
	accepted := 0
	for _, m := range p.Members {
		if m.Name == f.cfg.Node {
			accepted++
			continue
		}
		i := slices.IndexFunc(peers, func(p Peer) bool { return p.Member.Name == m.Name })
		if i < 0 {
			if now.Sub(f.proposed) >= giveUpAfter {
				return f.giveUp(p, m.Name+" has disappeared")
			}
			continue
		}
		a, err := f.cfg.Network.Propose(ctx, peers[i], p)
		switch {
		case err != nil:
			f.wait(now, "a node does not answer the proposal of a cluster", "peer", m.Name, "error", err)
		case a.Accepted:
			accepted++
		case a.Proposer != "" && a.Proposer < f.cfg.Node:
			return f.giveUp(p, m.Name+" has accepted the proposal of "+a.Proposer)
		case a.Reason != "":
			f.wait(now, "a node refuses the proposal of a cluster", "peer", m.Name, "reason", a.Reason)
		}
	}
	if accepted < len(p.Members) {
		return false, nil
	}
	return f.cfg.Record.Join(p.Cluster)
}

// giveUp drops this node's own proposal. The members that accepted it then drop it too.
func (f *Former) giveUp(p Proposal, reason string) (bool, error) {
	f.cfg.Logger.Info("gave up the proposal of a cluster", "cluster", p.Cluster, "reason", reason)
	f.proposed = time.Time{}
	_, err := f.cfg.Record.Release(p.Cluster)
	return false, err
}

// wait logs what the node waits for, at most once in stuckAfter.
func (f *Former) wait(now time.Time, msg string, args ...any) {
	if now.Sub(f.logged) >= stuckAfter {
		f.logged = now
		f.cfg.Logger.Info(msg, args...)
	}
}
