package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/parlor-sse/parlor/cluster/agree"
)

// Role is a task of a member.
type Role string

const (
	// RoleFront members accept connections from clients.
	RoleFront Role = "front"
	// RoleRoom members own rooms and store replicas.
	RoleRoom Role = "room"
)

// State says whether a member has replicas of rooms.
type State string

const (
	// StateFull members with the role room own rooms and store replicas. It is the zero State.
	StateFull State = ""
	// StateLearner members copy rooms and then become full members.
	StateLearner State = "learner"
	// StateLeaving members have no replicas any more and are about to stop.
	StateLeaving State = "leaving"
)

// String returns the name of the state for people.
func (s State) String() string {
	if s == StateFull {
		return "full"
	}
	return string(s)
}

// Member is a node of a ring.
type Member struct {
	Name    string // unique in the ring
	Address string // host:port for connections between rooms; empty for a single node
	Roles   []Role
	Life    uint64 // of its store; after a new one, data may be missing
	State   State
	Lost    bool   // an operator has given it up, so its disk counts as lost
	Zone    string // may be empty

	standing agree.Standing // in View.Waiting
}

// Has reports whether the member has the role.
func (m *Member) Has(r Role) bool { return slices.Contains(m.Roles, r) }

// Holds reports whether the member has replicas of rooms: it is a full member with the role room.
func (m *Member) Holds() bool { return m.State == StateFull && m.Has(RoleRoom) }

// ErrDuplicateName reports two members with the same name.
var ErrDuplicateName = errors.New("two members have the same name")

// Ring is an agreed list of members. It is immutable and may be used from any goroutine. Its
// results must not be changed.
type Ring struct {
	version uint64
	members []Member // by name
	seats   []seat   // those of the holders, and then the vacant ones
	holders int      // members with replicas

	replicas int
	vacant   []agree.Seat
	settled  uint64 // see agree.Ring
}

// NewRing returns a ring with this version and these members.
func NewRing(version uint64, members []Member) (*Ring, error) {
	return Ring{version: version}.with(members)
}

// with returns a ring like r with other members. A holder takes its vacant seat.
func (r Ring) with(members []Member) (*Ring, error) {
	r.members, r.seats = slices.Clone(members), nil
	slices.SortFunc(r.members, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	for i := range r.members {
		m := &r.members[i]
		if i > 0 && r.members[i-1].Name == m.Name {
			return nil, fmt.Errorf("ring %d: member %q: %w", r.version, m.Name, ErrDuplicateName)
		}
		if m.Holds() {
			r.seats = append(r.seats, seatOf(m, m.Name, m.Zone))
		}
	}
	r.holders = len(r.seats)
	for _, s := range r.vacant {
		if m := r.Member(s.Name); m == nil || !m.Holds() {
			r.seats = append(r.seats, seatOf(nil, s.Name, s.Zone))
		}
	}
	return &r, nil
}

// Promoted returns the ring that follows when all learners of this one become full members.
func (r *Ring) Promoted() *Ring {
	members := slices.Clone(r.members)
	for i := range members {
		if members[i].State == StateLearner {
			members[i].State = StateFull
		}
	}
	next, _ := r.with(members) // the names are still unique
	next.version++
	return next
}

// Alone returns the ring of a single node, with version 1 and both roles.
func Alone(name string) *Ring {
	r, err := NewRing(1, []Member{{Name: name, Roles: []Role{RoleFront, RoleRoom}}})
	if err != nil {
		panic(err) // the name of one member is always unique
	}
	r.replicas = 1
	return r
}

// Version returns the number of the ring. Newer rings have higher numbers.
func (r *Ring) Version() uint64 { return r.version }

// Members returns all members, sorted by name.
func (r *Ring) Members() []Member { return r.members }

// Member returns the member with the name, or nil.
func (r *Ring) Member(name string) *Member {
	i, ok := slices.BinarySearchFunc(r.members, name, func(m Member, n string) int { return cmp.Compare(m.Name, n) })
	if !ok {
		return nil
	}
	return &r.members[i]
}

// Holders returns the number of members with replicas of rooms.
func (r *Ring) Holders() int { return r.holders }

// Replicas returns how many replicas a room should have in this ring. It is 0 for a ring of NewRing.
func (r *Ring) Replicas() int { return r.replicas }

// View is what a node knows about the cluster: the rings in use, and the settings that all members
// share. It is immutable and may be used from any goroutine.
type View struct {
	// Rings are the rings in use, the oldest first. The last one is the current ring. Older ones
	// stay until their members have handed over all rooms. There is always at least one.
	Rings []*Ring
	// Waiting are older rings that count only for the rooms that wait for absent nodes. See RingsOf.
	Waiting []*Ring

	Cluster  string // id of the cluster
	Leader   string // name of the leader; may be empty
	Replicas int    // replicas of a room in the current ring
	History  int    // messages that a room keeps

	// Format is the newest format of data and messages that all nodes understand. See Upgraded.
	Format int

	// Handover is true for each member that has handed over all rooms for the current ring.
	Handover map[string]bool
}

// Ring returns the current ring.
func (v *View) Ring() *Ring { return v.Rings[len(v.Rings)-1] }

// ReplicasOf returns how many replicas a room should have in one of the view's rings.
func (v *View) ReplicasOf(r *Ring) int { return cmp.Or(r.replicas, v.Replicas) }

// Format is the newest format of data and messages that this release understands.
const Format = agree.Format

// Upgraded reports whether all nodes run this release or a later one, including those that are away
// and may return. Only then may a node store or send what the previous release does not understand.
// Once it is true, it stays true, and the cluster refuses nodes of earlier releases. Other nodes may
// learn it a moment later. It is false for a nil View.
func (v *View) Upgraded() bool { return v != nil && v.Format >= agree.Format }

// Holders returns the names of the members with replicas of rooms.
func (v *View) Holders() []string {
	var names []string
	for _, m := range v.Ring().Members() {
		if m.Holds() {
			names = append(names, m.Name)
		}
	}
	return names
}

// pending returns the number of members that still have to hand over rooms.
func (v *View) pending() int {
	n := 0
	if len(v.Rings) > 1 {
		for _, done := range v.Handover {
			if !done {
				n++
			}
		}
	}
	return n
}
