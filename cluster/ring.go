package cluster

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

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
	Lost    bool // it has been away for so long that its disk counts as lost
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
	holders []holder // members with replicas, by name
}

// NewRing returns a ring with this version and these members.
func NewRing(version uint64, members []Member) (*Ring, error) {
	r := &Ring{version: version, members: slices.Clone(members)}
	slices.SortFunc(r.members, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
	for i := range r.members {
		m := &r.members[i]
		if i > 0 && r.members[i-1].Name == m.Name {
			return nil, fmt.Errorf("ring %d: member %q: %w", version, m.Name, ErrDuplicateName)
		}
		if m.Holds() {
			r.holders = append(r.holders, holder{member: m, hash: hashName(m.Name)})
		}
	}
	return r, nil
}

// Alone returns the ring of a single node, with version 1 and both roles.
func Alone(name string) *Ring {
	r, err := NewRing(1, []Member{{Name: name, Roles: []Role{RoleFront, RoleRoom}}})
	if err != nil {
		panic(err) // the name of one member is always unique
	}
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
func (r *Ring) Holders() int { return len(r.holders) }

// holder is a member with replicas of rooms.
type holder struct {
	member *Member
	hash   uint64
}

func hashName(s string) uint64 { return mix(xxhash.Sum64String(s)) }

// mix makes every bit of the result depend on every bit of x (the finalizer of SplitMix64). Without
// it, names that differ in one digit would have similar scores.
func mix(x uint64) uint64 {
	x ^= x >> 30
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	x ^= x >> 31
	return x
}

// score returns the score of a holder for a room. The holder with the highest score owns the room.
func score(room, holder uint64) uint64 { return mix(room ^ holder) }

// Owner returns the member that owns the room, or nil if no member has replicas. It is the first
// one in the room's replica set. It does not allocate.
func (r *Ring) Owner(kind, name string) *Member {
	room := hashRoom(kind, name)
	var best *Member
	var top uint64
	for i := range r.holders {
		h := &r.holders[i]
		if s := score(room, h.hash); best == nil || s > top {
			best, top = h.member, s
		}
	}
	return best
}

// ReplicaSet appends the room's replica set to dst: the n members with the highest scores, the owner
// first, or all holders if there are fewer than n. It allocates only if dst is too small.
func (r *Ring) ReplicaSet(dst []*Member, kind, name string, n int) []*Member {
	room := hashRoom(kind, name)
	base := len(dst)
	var scores [maxReplicas]uint64
	n = min(n, maxReplicas)
	for i := range r.holders {
		h := &r.holders[i]
		s := score(room, h.hash)
		at := len(dst) - base
		for at > 0 && s > scores[at-1] {
			at--
		}
		if at == n {
			continue
		}
		if len(dst)-base < n {
			dst = append(dst, nil)
		}
		last := len(dst) - base - 1
		copy(dst[base+at+1:], dst[base+at:base+last])
		copy(scores[at+1:last+1], scores[at:last])
		dst[base+at], scores[at] = h.member, s
	}
	return dst
}

// HomeSet is an earlier name of ReplicaSet.
//
// Deprecated: use [Ring.ReplicaSet].
func (r *Ring) HomeSet(dst []*Member, kind, name string, n int) []*Member {
	return r.ReplicaSet(dst, kind, name, n)
}

// maxReplicas is the maximum size of a replica set.
const maxReplicas = 16

// hashRoom hashes kind and name separately, so that different pairs never have the same text.
func hashRoom(kind, name string) uint64 {
	return mix(hashName(kind) + xxhash.Sum64String(name))
}

// View is what a node knows about the cluster: the rings in use, and the settings that all members
// share. It is immutable and may be used from any goroutine.
type View struct {
	// Rings are the rings in use, the oldest first. The last one is the current ring. Older ones
	// stay until their members have handed over all rooms. There is always at least one.
	Rings []*Ring

	Cluster  string // id of the cluster
	Leader   string // name of the leader; may be empty
	Replicas int    // replicas of a room
	History  int    // messages that a room keeps

	// Format is the newest format of data and messages that all nodes understand. See Upgraded.
	Format int

	// Handover is true for each member that has handed over all rooms for the current ring.
	Handover map[string]bool
}

// Ring returns the current ring.
func (v *View) Ring() *Ring { return v.Rings[len(v.Rings)-1] }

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
