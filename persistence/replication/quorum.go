package replication

import (
	"cmp"
	"slices"

	"github.com/parlor-sse/parlor/persistence"
)

// Member is a node of a room's replica set.
type Member struct {
	Node string
	// Life is the life of the node's store that the ring counts on. If the node answers under
	// another life, it may have lost data.
	Life uint64
	Lost bool // the node is permanently gone, and its disk counts as lost
}

// ReplicaSet is the list of nodes that hold a room under one version of the ring. The first of them
// should own the room. A ReplicaSet that was given to a Core never changes.
type ReplicaSet struct {
	Ring    uint64
	Members []Member
}

// Quorum returns how many members must have a turn on disk before the turn is committed: more than
// half of them. Comments call this number W.
func (s ReplicaSet) Quorum() int { return len(s.Members)/2 + 1 }

// tolerated returns how many disks may be lost at once without losing what was committed. With two
// members it is one, because both have everything that was committed.
func (s ReplicaSet) tolerated() int {
	if n := len(s.Members); n != 2 {
		return n - s.Quorum()
	}
	return 1
}

// Equal reports whether both sets have the same members under the same lives, in the same order.
// The version of the ring and Member.Lost may differ.
func (s ReplicaSet) Equal(o ReplicaSet) bool {
	return slices.EqualFunc(s.Members, o.Members, func(a, b Member) bool {
		return a.Node == b.Node && a.Life == b.Life
	})
}

// member returns the index of the node, or -1.
func (s ReplicaSet) member(node string) int {
	return slices.IndexFunc(s.Members, func(m Member) bool { return m.Node == node })
}

// first reports whether the node is the first member, which should own the room.
func (s ReplicaSet) first(node string) bool {
	return len(s.Members) > 0 && s.Members[0].Node == node
}

// rank says how up to date a replica is. Of two replicas, the one with the higher rank has
// everything that was committed and is on the other one. A replica that follows a later owner has a
// higher rank, even if it has fewer turns, because that owner began with everything that was
// committed before. Owners are ordered by StartRing, then by epoch.
type rank struct{ ring, epoch, turn uint64 }

func (r rank) compare(o rank) int {
	return cmp.Or(cmp.Compare(r.ring, o.ring), cmp.Compare(r.epoch, o.epoch), cmp.Compare(r.turn, o.turn))
}

// Compare says which of two replicas of a room is more up to date. The result is above zero if it
// is a, below zero if it is b, and zero if they are equal. A new owner chooses by the same order.
// lifeA and lifeB are the lives of the stores that a and b come from. Compare is for rooms that
// have lost so many replicas that no quorum can decide.
func Compare(a, b *persistence.State, lifeA, lifeB uint64) int {
	return rankOf(a, lifeA).compare(rankOf(b, lifeB))
}

func rankOf(s *persistence.State, life uint64) rank {
	if s.Turn == 0 || isUnusable(s) {
		return rank{}
	}
	f := s.Fence
	if f == (persistence.Fence{}) {
		f = StandaloneFence(s, life)
	}
	return rank{f.AcceptedRing, f.Accepted, s.Turn}
}

// isUnusable reports whether a damaged replica has lost so much that nothing of it can be used: its
// newest message, or its stored values.
func isUnusable(s *persistence.State) bool {
	return s.Torn || len(s.History) == 0 && s.Last.Seq > 0
}

// nodePromise is the promise of one node.
type nodePromise struct {
	node string
	Promise
}

func (p *nodePromise) rank() rank { return rank{p.AcceptedRing, p.Accepted, p.Turn} }

// condition says how damaged a replica is.
type condition uint8

const (
	whole   condition = iota
	damaged           // some data is missing, but the rest can be used
	torn              // can't be used, but does not count as empty
)

func (p *nodePromise) condition() condition {
	switch {
	case p.Torn:
		return torn
	case p.Damaged:
		return damaged
	}
	return whole
}

func find(promises []nodePromise, node string) *nodePromise {
	for i := range promises {
		if promises[i].node == node {
			return &promises[i]
		}
	}
	return nil
}

// toRead returns the replica sets that a candidate has to read. An owner reads all older sets
// before it sends its log to any member, and nothing more can be committed on them after that. So
// if any replica follows an owner with StartRing g, the sets older than g need not be read: the
// replicas that follow this owner or a later one have everything that was committed on them.
func (c *Core) toRead(promises []nodePromise) []ReplicaSet {
	var newest uint64
	for i := range promises {
		if !promises[i].Torn {
			newest = max(newest, promises[i].AcceptedRing)
		}
	}
	for i, set := range c.sets {
		if set.Ring >= newest {
			return c.sets[i:]
		}
	}
	return c.sets[len(c.sets)-1:]
}

// readable reports whether the promises are enough to know everything that was ever committed on
// the replica set, and to ensure that nothing more is committed on it under lower ballots.
//
// A committed turn was on the disks of W = n/2+1 members, each under the life that the set names.
// Some of these W members may not show the turn to the candidate:
//
//   - Members that have not promised. There are m of them.
//   - Members that have lost the turn. The u members that promised under another life, or with a
//     damaged replica, may have lost it, but not all of them: at most t disks may be lost at once,
//     which is n-W, or 1 if n is 2. Of these t, the l members that are permanently lost and have not
//     promised are already counted in m.
//
// At least one of the W members has to remain:
//
//	W - m - min(u, t - l) >= 1
//
// A member that promised under the life that the set names keeps its promise. A member that
// promised under another life can't help to commit on this set again, because its acknowledgements
// do not count there.
//
// If l is more than t, some turns may be gone. Then all members that are not permanently lost have to
// promise.
func readable(set ReplicaSet, promises []nodePromise) bool {
	missing, lost, unsure := 0, 0, 0
	for _, m := range set.Members {
		switch p := find(promises, m.Node); {
		case p == nil && m.Lost:
			lost++
			missing++
		case p == nil:
			missing++
		case p.Life != m.Life || p.Damaged:
			unsure++
		}
	}
	if lost > set.tolerated() {
		return missing == lost
	}
	return set.Quorum()-missing-min(unsure, set.tolerated()-lost) >= 1
}

// exclusive reports whether a quorum of the present replica set has promised. Then no other process
// gets the same epoch under this version of the ring, and the StartRing and the epoch of an owner
// identify its log.
func exclusive(set ReplicaSet, promises []nodePromise) bool {
	n := 0
	for _, m := range set.Members {
		if find(promises, m.Node) != nil {
			n++
		}
	}
	return n >= set.Quorum()
}

// bestReplica returns the promise of the replica with which a new owner should begin. It returns
// nil if committed turns may be on torn replicas only.
//
// The best replica is the most up-to-date whole one. Damaged replicas count as lost, with one
// exception: if more of them than may be lost at once are more up to date than every whole one, the
// new owner begins with the best damaged one. Clients that ask for a missing message get a notice that
// it is gone. Nobody can know which stored values are missing, so a torn replica is never
// used.
func (c *Core) bestReplica(sets []ReplicaSet, promises []nodePromise) *nodePromise {
	best := c.highest(promises, whole)
	if best == nil || c.mayLackCommitted(sets, promises, best, damaged) {
		best = c.highest(promises, damaged)
	}
	if best == nil || c.mayLackCommitted(sets, promises, best, torn) {
		return nil
	}
	return best
}

// highest returns the promise with the highest rank among the replicas that are in the given
// condition or a better one. It returns nil if there are none. If ranks are equal, it prefers the
// replica in the better condition, then this node's own.
func (c *Core) highest(promises []nodePromise, worst condition) *nodePromise {
	var highest *nodePromise
	for i := range promises {
		p := &promises[i]
		if p.condition() > worst {
			continue
		}
		if highest == nil {
			highest = p
			continue
		}
		by := p.rank().compare(highest.rank())
		if by > 0 || by == 0 && (p.condition() < highest.condition() || p.condition() == highest.condition() && p.node == c.opts.Self) {
			highest = p
		}
	}
	return highest
}

// mayLackCommitted reports whether best may lack something that was committed, because only
// replicas in the given condition or a worse one have it. This is possible if, in some set, more of
// these replicas than may be lost at once are more up to date than best. One such replica is enough
// if its node ran alone, because what a node commits alone is on its disk only.
func (c *Core) mayLackCommitted(sets []ReplicaSet, promises []nodePromise, best *nodePromise, worse condition) bool {
	ahead := func(p *nodePromise) bool {
		return p != nil && p.condition() >= worse && p.rank().compare(best.rank()) > 0
	}
	for i := range promises {
		if p := &promises[i]; ahead(p) && p.AcceptedRing == 0 {
			return true
		}
	}
	for _, set := range sets {
		n, lost := 0, 0
		for _, m := range set.Members {
			switch p := find(promises, m.Node); {
			case p == nil && m.Lost:
				lost++
			case ahead(p) && c.mayHaveCommittedOn(set, p.AcceptedRing):
				n++
			}
		}
		if n > 0 && n > set.tolerated()-lost {
			return true
		}
	}
	return false
}

// mayHaveCommittedOn reports whether an owner with this StartRing may have committed something on
// the set. It can't have done so if the replica set changed in between, because that ends an
// ownership.
func (c *Core) mayHaveCommittedOn(set ReplicaSet, startRing uint64) bool {
	for _, other := range c.sets {
		if other.Ring >= startRing && other.Ring <= set.Ring && !other.Equal(set) {
			return false
		}
	}
	return startRing <= set.Ring
}
