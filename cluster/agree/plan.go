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

// The reasons, also for metrics and logs.
const (
	ReasonNone      Reason = ""
	ReasonDead      Reason = "dead"      // a member is dead
	ReasonTrouble   Reason = "trouble"   // a member is alive, but can't store rooms
	ReasonRestarted Reason = "restarted" // a member is back, and its store has a new incarnation
	ReasonLeave     Reason = "leave"     // a member is about to stop
	ReasonJoin      Reason = "join"      // a node becomes a member
	ReasonPromote   Reason = "promote"   // a learner has caught up
	ReasonReturn    Reason = "return"    // a member that was leaving is back
	ReasonRetire    Reason = "retire"    // an old ring is no longer needed
	ReasonLost      Reason = "lost"      // an operator has given nodes up
	ReasonFound     Reason = "found"     // a lost member is back
	ReasonMoved     Reason = "moved"     // a member has a new address
	ReasonUpgraded  Reason = "upgraded"  // all nodes understand a later format
	ReasonCopy      Reason = "copy"      // other nodes copy the rooms of absent ones
	ReasonForget    Reason = "forget"    // an absent node is no longer expected
	ReasonZone      Reason = "zone"      // a member has another zone
	ReasonReplicas  Reason = "replicas"  // all nodes are set to another number of replicas
	ReasonHistory   Reason = "history"   // all nodes are set to another history

	// Deprecated: no change has this reason. Learners replace lost holders in [GiveUp].
	ReasonReplace Reason = "replace"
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
		removeDead, removeTroubled, acceptRestarted, startLeaving, retire, markFound, rezone, promote, join, updateAddresses,
		raiseFormat, closeSeats, forgetAbsent, adoptSettings,
	} {
		if next, c := rule(d, o, r); c.Reason != ReasonNone {
			return next, c
		}
	}
	return d, Change{}
}

// change returns d with a new ring of these members.
func change(d Document, o Observation, members []Member, reason Reason, nodes []string) (Document, Change) {
	if len(d.Rings) >= MaxRings {
		return d, Change{Reason: reason, Nodes: nodes, Ring: d.Last().Version + 1, Refused: true}
	}
	sortMembers(members)
	d.dropZones(members)
	next := d.clone()
	next.Absent = d.absentees(members, o)
	return next.add(Ring{Members: members, Vacant: d.vacancies(members)}, reason, nodes)
}

// add makes the ring the current one of d, which is a clone.
func (d Document) add(ring Ring, reason Reason, nodes []string) (Document, Change) {
	last := d.Last()
	ring.Version, ring.Placed = last.Version+1, last.Version+1
	if sameHolders(last, ring) {
		ring.Placed = last.Placed
	}
	d.Rings = append(d.Rings, ring)
	return d.prune(), Change{Reason: reason, Nodes: nodes, Ring: ring.Version}
}

// clone returns a deep copy with the next number.
func (d Document) clone() Document {
	d.Number++
	d.Rings, d.Waiting, d.Absent = cloneRings(d.Rings), cloneRings(d.Waiting), slices.Clone(d.Absent)
	d.Done = maps.Clone(d.Done)
	d.CaughtUp = maps.Clone(d.CaughtUp)
	return d
}

func cloneRings(rings []Ring) []Ring {
	rings = slices.Clone(rings)
	for i := range rings {
		rings[i].Members = slices.Clone(rings[i].Members)
	}
	return rings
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
	return slices.ContainsFunc(slices.Concat(d.Waiting, d.Rings), func(r Ring) bool {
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
	Now     time.Time     // only for operators

	// Fits reports whether the nodes have the space for the copies that the current ring of a
	// planned document needs. Nil: they have.
	Fits func(Document) bool
}

func (o Observation) fits(d Document) bool { return o.Fits == nil || o.Fits(d) }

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
	Zone    string

	Replicas, History int // its settings

	// Restless means that it has dropped out repeatedly, and has not been steady for long enough.
	Restless bool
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
		Front: n.Front, Room: n.Room, State: s, Format: n.Format, Zone: n.Zone,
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
	// StuckAfter is how long a hand-over keeps nodes from joining. It may need them to end.
	StuckAfter time.Duration
	// GoneAfter is how long a removed node is absent before other nodes copy its rooms.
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
		StuckAfter:   30 * time.Second,
		GoneAfter:    10 * time.Minute,
	}
}

// busy reports whether changes that are not urgent have to wait for a hand-over. Half of the rings
// are left to the urgent ones.
func (r Rules) busy(d Document, o Observation) bool {
	return len(d.Rings) > 1 && (d.Format == 0 || o.RingAge < r.StuckAfter || len(d.Rings) >= MaxRings/2)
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
