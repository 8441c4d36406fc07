package agree

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Reason says why a document changes.
type Reason string

// The reasons, also for metrics and logs. The first eight make a new ring.
const (
	ReasonNone      Reason = ""
	ReasonDead      Reason = "dead"      // a member is dead
	ReasonTrouble   Reason = "trouble"   // a member is alive, but can't store rooms
	ReasonRestarted Reason = "restarted" // a member is back, and its store has a new incarnation
	ReasonLeave     Reason = "leave"     // a member is about to stop
	ReasonJoin      Reason = "join"      // a node becomes a member
	ReasonPromote   Reason = "promote"   // a learner has caught up
	ReasonReplace   Reason = "replace"   // all holders are lost, so learners replace them
	ReasonReturn    Reason = "return"    // a member that was leaving is back
	ReasonRetire    Reason = "retire"    // an old ring is no longer needed
	ReasonLost      Reason = "lost"      // the disk of a removed member counts as lost
	ReasonFound     Reason = "found"     // a lost member is back
	ReasonMoved     Reason = "moved"     // a member has a new address
	ReasonUpgraded  Reason = "upgraded"  // all nodes understand a later format
)

// Change describes what Plan changed.
type Change struct {
	Reason Reason   // ReasonNone if nothing changed
	Nodes  []string // the nodes that changed
	Ring   uint64   // version of the new or retired ring, or zero

	// Refused means that there are too many rings, so the change has to wait. The document is
	// unchanged.
	Refused bool
}

// String returns a short text for logs.
func (c Change) String() string {
	s := string(c.Reason)
	if c.Ring > 0 {
		s = fmt.Sprintf("ring %d: %s", c.Ring, s)
	}
	if len(c.Nodes) > 0 {
		s += " " + strings.Join(c.Nodes, ", ")
	}
	return s
}

// Plan returns the next document and what has changed. It makes at most one change, so that each
// one is agreed before the next. It is a pure function. The document d must be formed.
//
// While the whole cluster is being stopped, nothing changes, so that the nodes find the same ring
// when they start again.
func Plan(d Document, o Observation, r Rules) (Document, Change) {
	if o.allLeaving() {
		return d, Change{}
	}
	for _, rule := range []func(Document, Observation, Rules) (Document, Change){
		removeDead, removeTroubled, acceptRestarted, startLeaving, retire, markLost, markFound, replace, promote, join, updateAddresses,
		raiseFormat,
	} {
		if next, c := rule(d, o, r); c.Reason != ReasonNone {
			return next, c
		}
	}
	return d, Change{}
}

// change returns d with a new ring of these members.
func change(d Document, members []Member, reason Reason, nodes []string) (Document, Change) {
	c := Change{Reason: reason, Nodes: nodes, Ring: d.Last().Version + 1}
	if len(d.Rings) >= MaxRings {
		c.Refused = true
		return d, c
	}
	next := d.clone()
	sortMembers(members)
	ring := Ring{Version: c.Ring, Placed: c.Ring, Members: members}
	if last := d.Last(); sameHolders(last, ring) {
		ring.Placed = last.Placed
	}
	next.Rings = append(next.Rings, ring)
	return next.prune(), c
}

// clone returns a deep copy with the next number.
func (d Document) clone() Document {
	d.Number++
	d.Rings = slices.Clone(d.Rings)
	for i := range d.Rings {
		d.Rings[i].Members = slices.Clone(d.Rings[i].Members)
	}
	d.Done = maps.Clone(d.Done)
	d.CaughtUp = maps.Clone(d.CaughtUp)
	return d
}

// prune removes outdated reports. It changes d's maps.
func (d Document) prune() Document {
	maps.DeleteFunc(d.Done, func(name string, _ Report) bool { return !d.lists(name) })
	maps.DeleteFunc(d.CaughtUp, func(name string, r Report) bool {
		m, ok := d.Last().Member(name)
		return !ok || m.State != Learner || m.Life != r.Life || r.Version < d.Last().Placed
	})
	return d
}

// lists reports whether the node is a member of a ring.
func (d Document) lists(name string) bool {
	return slices.ContainsFunc(d.Rings, func(r Ring) bool {
		_, ok := r.Member(name)
		return ok
	})
}

// Observation is what the leader knows about the nodes, besides the document.
type Observation struct {
	// Alive has the nodes that are alive, according to gossip.
	Alive map[string]NodeInfo
	// Absent has the members of rings that are not in Alive.
	Absent map[string]Absence

	Led     time.Duration // how long this node has been the leader
	RingAge time.Duration // how long it has known the current ring
}

// allLeaving reports whether all nodes with the role room are leaving, because the whole cluster is
// being stopped.
func (o Observation) allLeaving() bool {
	leaving := false
	for _, s := range o.Alive {
		if s.Room && !s.Leaving {
			return false
		}
		leaving = leaving || s.Room
	}
	return leaving
}

// NodeInfo is what a living node says about itself.
type NodeInfo struct {
	Life    uint64
	Raft    string // id of its Raft store
	Control string // host:port
	Actors  string // host:port
	Front   bool
	Room    bool
	Leaving bool // is about to stop
	Format  int  // the newest one that its program understands
}

// Absence is what is known about a node that is not alive.
type Absence struct {
	For     time.Duration // since it was alive, or since this process started
	Seen    bool          // this process has seen it alive
	Crashed bool          // its process has certainly ended
	Left    bool          // it has left the cluster

	// Troubled nodes are running, but report that they can't store rooms.
	Troubled bool
}

// Member returns the node as a member of a ring.
func (n NodeInfo) Member(name string, s State) Member {
	return Member{
		Name: name, Life: n.Life, Raft: n.Raft, Control: n.Control, Actors: n.Actors,
		Front: n.Front, Room: n.Room, State: s, Format: n.Format,
	}
}

// Rules are the waiting times of Plan.
type Rules struct {
	// DeadAfter is how long a node is absent before it is removed.
	DeadAfter time.Duration
	// UnseenAfter is how long a new leader waits for a node that it has never seen, because all
	// nodes may be restarting.
	UnseenAfter time.Duration
	// RestartAfter is how long a new leader waits for the other holders if most of them have
	// restarted, so that it accepts all of them in one change.
	RestartAfter time.Duration
	// TroubleAfter is how long a new leader waits before it removes nodes in trouble, because
	// their only trouble may have been that there was no leader.
	TroubleAfter time.Duration
	// RetireAfter is how long the previous ring stays if the new one has the same holders, so
	// that requests of nodes that do not know the new ring yet are not refused.
	RetireAfter time.Duration
	// GoneAfter is how long a removed node is absent before its disk counts as lost.
	GoneAfter time.Duration
}

// DefaultRules returns the usual waiting times.
func DefaultRules() Rules {
	return Rules{
		DeadAfter:    time.Second,
		UnseenAfter:  5 * time.Second,
		RestartAfter: 2 * time.Second,
		TroubleAfter: time.Second,
		RetireAfter:  300 * time.Millisecond,
		GoneAfter:    10 * time.Minute,
	}
}

// dead reports whether to remove the node.
func (r Rules) dead(o Observation, name string) bool {
	a, ok := o.Absent[name]
	switch {
	case !ok || a.Troubled:
		return false
	case a.Crashed || a.Left:
		return true
	case a.Seen:
		return a.For >= r.DeadAfter
	default:
		return min(a.For, o.Led) >= max(r.UnseenAfter, r.DeadAfter)
	}
}
