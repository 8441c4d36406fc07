package agree

import (
	"slices"
)

// retire removes old rings when they are no longer needed.
//
// A message that was committed in a ring is on W of the room's R replicas. The ring can be removed
// when each W replicas include one whose messages are certainly in the current ring: its holder has
// reported that it has handed over all its rooms. A holder that has not reported may have messages
// that no other node has. A holder whose disk is lost, or that reported with a new incarnation, may
// have lost messages. But Parlor only promises to keep messages if at most R-W disks lose data.
func retire(d Document, o Observation, r Rules) (Document, Change) {
	for i := range len(d.Rings) - 1 {
		if o.RingAge >= r.RetireAfter && sameHolders(d.Rings[i], d.Rings[i+1]) {
			return dropRing(d, i)
		}
	}
	if d.Format > 0 {
		return settle(d, o)
	}
	if old := d.Rings[0]; len(d.Rings) > 1 && d.reported(old, o) && !d.blocks(old) {
		return dropRing(d, 0)
	}
	return d, Change{}
}

func dropRing(d Document, i int) (Document, Change) {
	next := d.clone()
	version := next.Rings[i].Version
	next.Rings = slices.Delete(next.Rings, i, i+1)
	return next.prune(), Change{Reason: ReasonRetire, Ring: version}
}

// settle ends a hand-over when all nodes that are here have reported. Their reports leave out the
// rooms that can't be read in some old ring. Such a room needs this ring and all before it, so these
// rings move to Document.Waiting. It can't have committed anything in a later ring, unless a node
// that has reported knew that and has handed the room over. So the later rings end.
func settle(d Document, o Observation) (Document, Change) {
	old := slices.Concat(d.Waiting, d.Rings[:len(d.Rings)-1])
	keep := 0
	for i, ring := range old {
		if !d.reported(ring, o) {
			return d, Change{}
		}
		// Rings that began to wait together count for each other's rooms, so they end together.
		if d.blocks(ring) || keep > 0 && ring.Settled != 0 && ring.Settled == old[keep-1].Settled {
			keep = i + 1
		}
	}
	if keep > MaxRings || keep == len(d.Waiting) && len(d.Rings) == 1 {
		return d, Change{}
	}
	next := d.clone()
	last := len(next.Rings) - 1
	next.Waiting, next.Rings = slices.Concat(next.Waiting, next.Rings[:last])[:keep], next.Rings[last:]
	for i := len(d.Waiting); i < keep; i++ {
		ring := &next.Waiting[i]
		ring.Settled = d.Last().Version
		for j, m := range ring.Members {
			if m.Holds() {
				ring.Members[j].Standing = d.standing(m)
			}
		}
	}
	return next.prune(), Change{Reason: ReasonRetire, Ring: old[len(old)-1].Version}
}

// Standing says what the current ring has of the messages that a holder of an old ring committed.
type Standing string

// The standings.
const (
	HandedOver Standing = ""       // all of them
	Lossy      Standing = "lossy"  // all that its disk still has after a crash
	Silent     Standing = "silent" // nothing is certain, because it has not reported
)

// standing returns the standing of a holder of an old ring.
func (d Document) standing(m Member) Standing {
	report, ok := d.Done[m.Name]
	switch now, member := d.Last().Member(m.Name); {
	case !ok || report.Version < d.Last().Version || !d.handsOver(m.Name):
		return Silent
	case report.Life != m.Life || member && now.Life != m.Life:
		return Lossy
	}
	return HandedOver
}

// handsOver reports whether the reports of a node count. From format 1 on, nodes leave out the rooms
// that wait for learners and for nodes outside of the ring, so the reports of these can't count.
func (d Document) handsOver(name string) bool {
	m, member := d.Last().Member(name)
	return d.Format == 0 || member && m.State != Learner
}

// reported reports whether no holder of the old ring is still going to report.
func (d Document) reported(old Ring, o Observation) bool {
	return !slices.ContainsFunc(old.Holders(), func(m Member) bool {
		_, alive := o.Alive[m.Name]
		_, member := d.Last().Member(m.Name)
		return alive && member && !m.Lost && d.handsOver(m.Name) && d.standing(m) == Silent
	})
}

// blocks reports whether some room may have messages that were committed in the old ring, and that
// no node has handed over.
func (d Document) blocks(old Ring) bool {
	replicas, holders := d.ReplicasOf(old), len(old.Holders())
	most := func(match func(Member) bool) int { return old.mostInSet(replicas, match) }
	silent := most(func(m Member) bool { return d.standing(m) == Silent && !m.Lost })
	lost := most(func(m Member) bool { return d.standing(m) == Silent && m.Lost })
	lossy := most(func(m Member) bool { return d.standing(m) == Lossy })
	unsure := most(func(m Member) bool { return d.standing(m) != HandedOver })
	sizes := []int{min(replicas, holders)}
	if len(old.Vacant) > 0 {
		sizes = append(sizes, min(SmallestSet(replicas), holders))
	}
	return slices.ContainsFunc(sizes, func(size int) bool { return unsure > size/2 && Blocked(size, silent, lost, lossy) })
}

// Blocked reports whether a replica set of this size has to wait for its silent members, because
// the others may lack a committed message. Lost members don't count as silent.
func Blocked(size, silent, lost, lossy int) bool {
	t := tolerated(size)
	return silent > 0 && (silent+min(lost+lossy, t) > size/2 || lost > t && size > t+1)
}

// tolerated returns how many replicas may lose their last messages without any loss for the room.
// Of two replicas it is one, because both are read. A single replica must not lose any.
func tolerated(replicas int) int {
	if replicas < 2 {
		return 0
	}
	return max(replicas-(replicas/2+1), 1)
}

// ReportDone returns d with the node's report that it has handed over all rooms for this ring, and
// whether the report is new. It ignores reports about future rings, and reports of nodes that are
// in no ring.
func ReportDone(d Document, node string, r Report) (Document, bool) {
	if !d.Formed() || r.Version > d.Last().Version || r.Version <= d.Done[node].Version || !d.lists(node) {
		return d, false
	}
	next := d.clone()
	next.Done = set(next.Done, node, r)
	return next, true
}

// ReportCaughtUp returns d with the learner's report that it has copied all rooms from the holders
// of this ring, and whether the report is new.
func ReportCaughtUp(d Document, node string, r Report) (Document, bool) {
	if !d.Formed() {
		return d, false
	}
	last := d.Last()
	m, ok := last.Member(node)
	known := d.CaughtUp[node]
	if !ok || m.State != Learner || m.Life != r.Life || r.Version > last.Version || r.Version < last.Placed || known == r {
		return d, false
	}
	next := d.clone()
	next.CaughtUp = set(next.CaughtUp, node, r)
	return next, true
}

func set(m map[string]Report, node string, r Report) map[string]Report {
	if m == nil {
		m = map[string]Report{}
	}
	m[node] = r
	return m
}
