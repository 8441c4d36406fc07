package cluster

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/cluster/agree"
	"github.com/parlor-sse/parlor/cluster/gossip"
)

// MemberStatus describes a node for operators.
type MemberStatus struct {
	Name     string
	Address  string // host:port for connections between rooms
	HTTP     string // address for clients; empty if the node is not alive
	Roles    []Role
	State    string // full, learner or leaving; dead (in the ring, but not alive); joining (alive, but not in the ring)
	Self     bool
	Leader   bool
	Voter    bool   // has a vote in Raft
	Zone     string // may be empty
	Life     uint64
	Handover bool // has handed over all rooms for the current ring

	Here    bool   // gossip reports it as alive
	Unheard bool   // it is the leader, but this node has no connection to it
	Trouble string // why it can't own rooms at the moment; may be empty
	Pending string // which of its settings are not in effect yet, and why; may be empty
}

// Members returns all members of the ring, and other nodes that are alive, sorted by name. It never
// blocks.
func (c *Cluster) Members() []MemberStatus {
	all := map[string]MemberStatus{}
	v := c.View()
	if v != nil {
		for _, m := range v.Ring().Members() {
			all[m.Name] = MemberStatus{Address: m.Address, Roles: m.Roles, State: m.State.String(), Zone: m.Zone, Life: m.Life, Handover: v.Handover[m.Name]}
		}
	}
	stores := map[string]string{}
	for _, p := range c.tracker.peers() {
		s, member := all[p.Name]
		if !member {
			s = MemberStatus{Roles: rolesOf(nodeInfo(p).Member(p.Name, agree.Full)), State: "joining", Life: p.Meta.Life}
		}
		s.Address, s.HTTP, s.Here, s.Trouble = actorsAt(p), p.Meta.HTTP, true, p.Meta.Trouble
		s.Zone, s.Pending = p.Meta.Zone, pendingSettings(v, p.Meta)
		if p.Meta.Slow {
			s.Trouble = cmp.Or(s.Trouble, slowSentence)
		}
		all[p.Name], stores[p.Name] = s, p.Meta.Raft
	}
	var list []MemberStatus
	voters, unreachable := c.node.Voters(), c.contact.unreachableLeader()
	for _, name := range slices.Sorted(maps.Keys(all)) {
		s := all[name]
		s.Name, s.Self = name, name == c.cfg.Node
		if v != nil {
			s.Leader, s.Unheard = name == v.Leader, name == unreachable
		}
		if !s.Here {
			s.State = "dead"
		}
		// If a node's disk was emptied, the vote of its old store does not count.
		s.Voter = slices.ContainsFunc(voters, func(o agree.Server) bool { return o.Node == name && (!s.Here || o.Store == stores[name]) })
		list = append(list, s)
	}
	return list
}

// pendingSettings says which settings of a node with rooms the cluster has not adopted, or returns "".
func pendingSettings(v *View, m gossip.Meta) string {
	switch {
	case v == nil || !m.Roles.Has(gossip.RoleRoom):
	case m.Zone != "" && !v.Upgraded():
		return "its zone has no effect until all nodes run this release"
	case int(m.Replicas) != v.Replicas:
		return fmt.Sprintf("it is set to %d replicas; rooms keep %d until all nodes are here, are set to the same, and have the space", m.Replicas, v.Replicas)
	case int(m.History) != v.History:
		return fmt.Sprintf("it is set to a history of %d, and other nodes to %d", m.History, v.History)
	}
	return ""
}

// Waiting returns a sentence that says why the cluster can't work at the moment and what to do, or
// "".
func (c *Cluster) Waiting() string {
	why, remedy := c.waitsFor()
	if why == "" {
		return ""
	}
	return "this node waits: " + why + "; " + remedy
}

func rolesOf(m agree.Member) []Role {
	var roles []Role
	if m.Front {
		roles = append(roles, RoleFront)
	}
	if m.Room {
		roles = append(roles, RoleRoom)
	}
	return roles
}

// outOfContact is how long a node may have no leader before clients should use other nodes. An
// election takes less time.
const outOfContact = 5 * time.Second

// readiness is the state of Unready. Only its goroutine uses it.
type readiness struct {
	contact  time.Time // the last contact with a leader
	ready    bool      // the result of the last check
	returned bool      // the node was missing in the ring for a while
}

// Unready returns a sentence that says why clients should not use this node at the moment, or "". A
// node that returns to its cluster becomes ready when it is a full member again and all rooms have
// moved. Only then is it safe to stop another node. Call it regularly from one goroutine.
func (c *Cluster) Unready() string {
	cut := c.CutOff()
	if !c.contact.isConfirmed() {
		return c.withReason("This node waits for most nodes of its cluster")
	}
	if cut {
		return c.withReason("This node has no contact with most nodes of its cluster")
	}
	v := c.View()
	if !c.isFullMember(v) {
		c.readiness.returned, c.readiness.ready = true, false
	}
	if c.readiness.ready {
		return "" // rooms that move between other nodes do not matter
	}
	why := c.whyNotReady(v)
	c.readiness.ready = why == ""
	return why
}

// CutOff reports whether this node has lost contact with most nodes of its cluster for a while.
// Call it from the goroutine of Unready.
func (c *Cluster) CutOff() bool {
	if !c.contact.isConfirmed() {
		return false
	}
	now := time.Now()
	if c.readiness.contact.IsZero() || c.Quorate() {
		c.readiness.contact = now
	}
	return now.Sub(c.readiness.contact) >= outOfContact
}

// withReason adds what the node waits for to a sentence.
func (c *Cluster) withReason(sentence string) string {
	if why, _ := c.waitsFor(); why != "" {
		return sentence + ": " + why + "."
	}
	return sentence + "."
}

// isFullMember reports whether this node is a full member of the ring, with its current store.
func (c *Cluster) isFullMember(v *View) bool {
	me := v.Ring().Member(c.cfg.Node)
	return me != nil && me.State == StateFull && me.Life == c.cfg.Life
}

// whyNotReady returns a sentence that says what must happen before another node may be stopped, or
// "".
func (c *Cluster) whyNotReady(v *View) string {
	me := v.Ring().Member(c.cfg.Node)
	switch {
	case me == nil:
		return "The other nodes have not added this node to the ring yet."
	case me.State == StateLeaving:
		return "This node is handing over its rooms."
	case me.State == StateLearner:
		return "This node is copying rooms from other nodes. Do not stop another node before this has ended."
	case me.Life != c.cfg.Life:
		return "The other nodes do not know yet that this node was restarted."
	case !me.Has(RoleRoom) || !c.readiness.returned:
		return ""
	case len(v.Rings) > 1:
		return "Rooms are still moving between nodes. Do not stop another node before this has ended."
	case !c.votes():
		return "This node has no vote in the cluster yet. Do not stop another node before it has one."
	}
	return ""
}

// votes reports whether this node has a vote, or the cluster has enough voters without it.
func (c *Cluster) votes() bool {
	voters := c.node.Voters()
	hasVote := func(node, store string) bool {
		return slices.ContainsFunc(voters, func(s agree.Server) bool { return s.Node == node && s.Store == store })
	}
	var votes agree.Votes
	for _, p := range c.tracker.peers() {
		if !p.Meta.Leaving && p.Meta.Trouble == "" {
			votes.Add(p.Name, p.Meta.Zone, hasVote(p.Name, p.Meta.Raft))
		}
	}
	return hasVote(c.cfg.Node, c.node.Store()) || !votes.Lacks(c.cfg.Node, c.cfg.Zone)
}

const (
	explainAfter = 10 * time.Second // time after which a waiting node logs what it waits for
	explainAgain = 6                // it repeats this after so many of these intervals
)

// logWaiting logs which nodes are missing and what to do, as long as too few nodes are in contact.
func (c *Cluster) logWaiting(ctx context.Context) {
	for waited := 1; pause(ctx, time.After(explainAfter)); waited++ {
		why, remedy := c.waitsFor()
		if why == "" {
			waited = 0
			continue
		}
		if waited%explainAgain == 1 {
			c.log.Info("this node waits: "+why, "remedy", remedy)
		}
	}
}

// waitsFor returns why the cluster can't work at the moment, from the view of this node, and what
// to do about it. Both are empty if it works.
func (c *Cluster) waitsFor() (why, remedy string) {
	if c.Quorate() {
		return "", ""
	}
	if len(c.node.Servers()) == 0 && c.View() == nil {
		return c.waitsToForm()
	}
	var missing []string
	voters := c.node.Voters()
	for _, s := range voters {
		if away, gone := c.tracker.awayFor(s.Node); gone && s.Node != c.cfg.Node {
			missing = append(missing, fmt.Sprintf("%s (for %v)", s.Node, away.Round(time.Second)))
		}
	}
	if 2*len(missing) < len(voters) {
		return "most nodes are in contact, but there is no leader yet",
			"if this lasts, look for a firewall that blocks the port after that of --cluster"
	}
	return fmt.Sprintf("%d of the %d nodes that vote are missing: %s%s", len(missing), len(voters), strings.Join(missing, ", "), c.unknownNames()),
		`start them again. If they are lost permanently with their disks, stop this node and use parlor recover`
}

// waitsToForm is waitsFor before the cluster exists.
func (c *Cluster) waitsToForm() (why, remedy string) {
	var here []string
	for _, p := range c.gossip.Peers() {
		here = append(here, p.Name)
	}
	slices.Sort(here)
	if len(here) >= c.cfg.Expect {
		return "enough nodes are in contact, but they have not formed a cluster yet",
			"if this lasts, look for a firewall that blocks the port after that of --cluster"
	}
	return fmt.Sprintf("%d of %d nodes are in contact: %s%s", len(here), c.cfg.Expect, strings.Join(here, ", "), c.unknownNames()),
		"start the others with the addresses of these nodes in --join, and with the same --expect"
}

// unknownNames returns the names in Config.Join that can't be resolved, as the end of a sentence,
// or "".
func (c *Cluster) unknownNames() string {
	unknown := c.gossip.Seeds().Unknown
	if len(unknown) == 0 {
		return ""
	}
	return "; DNS has no address for " + strings.Join(unknown, ", ")
}

// Ready waits until this node knows a ring that a leader has confirmed since the start. It returns
// an error if ctx ends first, and ErrClosed after Close.
func (c *Cluster) Ready(ctx context.Context) error {
	if c.contact.isConfirmed() {
		return nil
	}
	select {
	case <-c.contact.confirmed:
		return nil
	case <-c.ctx.Done():
		return ErrClosed
	case <-ctx.Done():
		return fmt.Errorf("wait for the ring: %w", context.Cause(ctx))
	}
}

// Quorate reports whether this node had contact with a leader in the last second, or leads itself
// with a majority. It is cheap and never blocks.
func (c *Cluster) Quorate() bool { return c.View() != nil && c.contact.inContact() }
