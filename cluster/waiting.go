package cluster

import (
	"slices"
	"strconv"

	"github.com/parlor-sse/parlor/cluster/agree"
)

// RingsOf returns the rings that count for a room, the oldest first: all of Rings, and those of
// Waiting that the room depends on. The result must not be changed.
func (v *View) RingsOf(kind, name string) []*Ring {
	var rings []*Ring
	var settled uint64 // a room that waits in one ring also needs the earlier ones that began to wait with it
	for _, r := range slices.Backward(v.Waiting) {
		if r.settled == settled || r.waitedWhenSettled(kind, name) {
			rings, settled = append(rings, r), r.settled
		}
	}
	if rings == nil {
		return v.Rings
	}
	slices.Reverse(rings)
	return append(rings, v.Rings...)
}

// waitedWhenSettled reports whether the room could not be handed over when this ring began to wait.
func (r *Ring) waitedWhenSettled(kind, name string) bool {
	var buf [maxReplicas]*Member
	set := r.ReplicaSet(buf[:0], kind, name, r.replicas)
	silent, lossy := 0, 0
	for _, m := range set {
		switch m.standing {
		case agree.Silent:
			silent++
		case agree.Lossy:
			lossy++
		}
	}
	return agree.Blocked(len(set), silent, 0, lossy)
}

// HandsOver reports whether a node has to hand over rooms under the current ring. Learners and nodes
// outside of the ring don't, so that nothing is copied away from a node that is about to be back.
func (v *View) HandsOver(node string) bool {
	m := v.Ring().Member(node)
	return m != nil && m.State != StateLearner
}

// Wait says why a room can't be handed over.
type Wait struct {
	Ring    uint64   // version of the newest ring in which too few of its replicas are here
	Absent  []string // the nodes that it waits for in this ring, sorted
	Witness string   // the first node that is here and has a replica in this ring; may be empty
}

// WaitOf returns what a room waits for. It reports false if the room can be handed over.
func (v *View) WaitOf(kind, name string) (Wait, bool) {
	rings := v.RingsOf(kind, name)
	var buf [maxReplicas]*Member
	for _, r := range slices.Backward(rings[:len(rings)-1]) {
		set := r.ReplicaSet(buf[:0], kind, name, r.replicas)
		w := Wait{Ring: r.version}
		lost, lossy := 0, 0
		for _, m := range set {
			switch here := v.HandsOver(m.Name); {
			case !here && m.Lost:
				lost++
			case !here:
				w.Absent = append(w.Absent, m.Name)
			default:
				if v.Ring().Member(m.Name).Life != m.Life {
					lossy++
				}
				if w.Witness == "" {
					w.Witness = m.Name
				}
			}
		}
		if agree.Blocked(len(set), len(w.Absent), lost, lossy) {
			slices.Sort(w.Absent)
			return w, true
		}
	}
	return Wait{}, false
}

// Awaited returns the nodes outside of the ring that may have the only copy of accepted messages,
// sorted.
func (v *View) Awaited() []string {
	var names []string
	for _, r := range v.Waiting {
		for _, m := range r.members {
			if m.Holds() && !m.Lost && v.Ring().Member(m.Name) == nil {
				names = append(names, m.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// samples is the number of room names with which shares of all rooms are estimated.
const samples = 4096

// sampleRooms calls f with the names of rooms that stand for all.
func sampleRooms(f func(kind, name string)) {
	for i := range samples {
		f("sample", strconv.Itoa(i))
	}
}

// unseenShare returns the share of all rooms that wait only for matching nodes, and of which no node
// that is here has a replica.
func (v *View) unseenShare(match func(absent []string) bool) float64 {
	if len(v.Waiting) == 0 && len(v.Rings) == 1 {
		return 0
	}
	n := 0
	sampleRooms(func(kind, name string) {
		if w, waits := v.WaitOf(kind, name); waits && w.Witness == "" && match(w.Absent) {
			n++
		}
	})
	return float64(n) / samples
}
