package agree

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Limits of a document.
const (
	MaxRings   = 16  // rings in use
	MaxMembers = 256 // members of a ring
)

// Document is what the nodes agree on. A published Document never changes; functions such as Plan
// return changed copies.
type Document struct {
	Number   uint64 `json:"number"`   // number of changes; zero if nothing was ever agreed
	Cluster  string `json:"cluster"`  // id of the cluster
	Replicas int    `json:"replicas"` // replicas of a room
	History  int    `json:"history"`  // messages that a room keeps

	// Format is understood by all nodes, and nodes with an earlier one are refused. It never falls.
	Format int `json:"format,omitempty"`

	// Rings are the rings in use, the oldest first. The last one is the current ring.
	Rings []Ring `json:"rings"`
	// Waiting are older rings that count only for the rooms that wait for absent nodes, the oldest
	// first. No time ends them: the nodes return, or an operator gives them up.
	Waiting []Ring `json:"waiting,omitempty"`
	// Absent are the nodes that have dropped out of the ring and may return.
	Absent []Absentee `json:"absent,omitempty"`

	// Done has the newest ring for which each node has handed over all rooms.
	Done map[string]Report `json:"done,omitempty"`
	// CaughtUp has the ring for which each learner has copied all rooms.
	CaughtUp map[string]Report `json:"caughtUp,omitempty"`
}

// Ring is a numbered list of members.
type Ring struct {
	Version uint64   `json:"version"`
	Placed  uint64   `json:"placed"`  // the first version with the same holders
	Members []Member `json:"members"` // by name

	// Vacant are the seats that are kept for former holders, so that no rooms are copied while
	// these are away for a short time.
	Vacant   []Seat `json:"vacant,omitempty"`
	Replicas int    `json:"replicas,omitempty"` // zero: those of the document
	Settled  uint64 `json:"settled,omitempty"`  // in Document.Waiting: the current version when it got there
}

// ReplicasOf returns how many replicas a room has in one of d's rings.
func (d Document) ReplicasOf(r Ring) int { return cmp.Or(r.Replicas, d.Replicas) }

// State says whether a member has replicas of rooms.
type State string

// The states. Only full members with the role room have replicas.
const (
	Full    State = ""
	Learner State = "learner" // is copying rooms
	Leaving State = "leaving" // has no replicas any more
)

// Member is a node of a ring.
type Member struct {
	Name    string `json:"name"`
	Life    uint64 `json:"life"`    // incarnation of its store
	Raft    string `json:"raft"`    // id of its Raft store
	Control string `json:"control"` // host:port of Raft and control
	Actors  string `json:"actors"`  // host:port
	Front   bool   `json:"front,omitempty"`
	Room    bool   `json:"room,omitempty"`
	State   State  `json:"state,omitempty"`
	Lost    bool   `json:"lost,omitempty"`   // an operator has given it up; only in older rings
	Format  int    `json:"format,omitempty"` // the newest one that its program understands
	Zone    string `json:"zone,omitempty"`

	// Standing is what it had handed over when its ring moved to Document.Waiting.
	Standing Standing `json:"standing,omitempty"`
}

// Holds reports whether the member has replicas of rooms.
func (m Member) Holds() bool { return m.Room && m.State == Full }

// Report is a node's report about a ring, with the incarnation of its store.
type Report struct {
	Version uint64 `json:"version"` // version of the ring
	Life    uint64 `json:"life"`
}

// Formed reports whether the cluster exists.
func (d Document) Formed() bool { return d.Number > 0 }

// Last returns the current ring. The document must be formed.
func (d Document) Last() Ring { return d.Rings[len(d.Rings)-1] }

// Member returns the member with the name, if there is one.
func (r Ring) Member(name string) (Member, bool) {
	i, ok := slices.BinarySearchFunc(r.Members, name, func(m Member, n string) int { return cmp.Compare(m.Name, n) })
	if !ok {
		return Member{}, false
	}
	return r.Members[i], true
}

// Holders returns the members with replicas of rooms.
func (r Ring) Holders() []Member {
	return slices.DeleteFunc(slices.Clone(r.Members), func(m Member) bool { return !m.Holds() })
}

// sameHolders reports whether every room has the same replica set in both rings.
func sameHolders(a, b Ring) bool {
	return a.Replicas == b.Replicas && slices.Equal(a.Vacant, b.Vacant) && slices.EqualFunc(a.Holders(), b.Holders(), func(x, y Member) bool {
		return x.Name == y.Name && x.Life == y.Life && x.Zone == y.Zone
	})
}

// First returns the first document of a cluster.
func First(cluster string, replicas, history int, members []Member) (Document, error) {
	members = slices.Clone(members)
	sortMembers(members)
	d := Document{
		Number:   1,
		Cluster:  cluster,
		Replicas: replicas,
		History:  history,
		Rings:    []Ring{{Version: 1, Placed: 1, Members: members}},
	}
	d.Format = Format
	for _, m := range members {
		d.Format = min(d.Format, m.Format)
	}
	d.dropZones(members)
	return d, d.Validate()
}

// dropZones removes the zones of members while some nodes would ignore them and place rooms
// differently.
func (d Document) dropZones(members []Member) {
	for i := 0; d.Format == 0 && i < len(members); i++ {
		members[i].Zone = ""
	}
}

func sortMembers(m []Member) {
	slices.SortFunc(m, func(a, b Member) int { return cmp.Compare(a.Name, b.Name) })
}

// ErrInvalid reports a document that Plan can't have made.
var ErrInvalid = errors.New("document is invalid")

// Validate checks a document from another node or from a file.
func (d Document) Validate() error {
	if d.Number == 0 {
		return nil
	}
	if d.Cluster == "" || d.Replicas < 1 || d.History < 0 {
		return fmt.Errorf("cluster %q, %d replicas, history %d: %w", d.Cluster, d.Replicas, d.History, ErrInvalid)
	}
	if n := len(d.Rings); n < 1 || n > MaxRings || len(d.Waiting) > MaxRings {
		return fmt.Errorf("%d rings, and %d that wait: %w", n, len(d.Waiting), ErrInvalid)
	}
	var before uint64
	for _, r := range slices.Concat(d.Waiting, d.Rings) {
		if r.Version <= before || r.Placed > r.Version || r.Placed == 0 {
			return fmt.Errorf("ring %d after %d, placed %d: %w", r.Version, before, r.Placed, ErrInvalid)
		}
		before = r.Version
		if err := r.validate(); err != nil {
			return err
		}
	}
	return nil
}

func (r Ring) validate() error {
	if n := len(r.Members); n < 1 || n > MaxMembers {
		return fmt.Errorf("ring %d: %d members: %w", r.Version, n, ErrInvalid)
	}
	if r.Replicas < 0 || len(r.Vacant) > MaxMembers {
		return fmt.Errorf("ring %d: %d replicas, %d vacant seats: %w", r.Version, r.Replicas, len(r.Vacant), ErrInvalid)
	}
	for i, m := range r.Members {
		if m.Name == "" || i > 0 && r.Members[i-1].Name >= m.Name {
			return fmt.Errorf("ring %d: members are not sorted by distinct names: %w", r.Version, ErrInvalid)
		}
		if m.State != Full && m.State != Learner && m.State != Leaving {
			return fmt.Errorf("ring %d: %s is %q: %w", r.Version, m.Name, m.State, ErrInvalid)
		}
	}
	return nil
}
