package agree

import (
	"slices"
)

// retire removes an old ring when it is no longer needed.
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
	if len(d.Rings) > 1 && handedOver(d, d.Rings[0], o) {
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

// handedOver reports whether all messages that were committed in the old ring are certainly in the
// current one.
func handedOver(d Document, old Ring, o Observation) bool {
	last := d.Last()
	holders := old.Holders()
	silent, lossy := 0, 0
	for _, m := range holders {
		report, ok := d.Done[m.Name]
		done := ok && report.Version >= last.Version
		_, alive := o.Alive[m.Name]
		_, member := last.Member(m.Name)
		switch {
		case done && report.Life == m.Life:
		case done || m.Lost:
			lossy++
		case alive && member:
			return false // it is going to report
		default:
			silent++
		}
	}
	if len(holders) == 0 {
		return true
	}
	replicas := min(d.Replicas, len(holders))
	quorum := replicas/2 + 1
	return silent+min(lossy, tolerated(replicas)) < quorum
}

// tolerated returns how many replicas may lose their last messages without any loss for the room.
// Of two replicas it is one, because both are read. A single replica must not lose any.
func tolerated(replicas int) int {
	if replicas < 2 {
		return 0
	}
	return max(replicas-(replicas/2+1), 1)
}

// markLost marks removed members as lost after a long absence, so that older rings do not wait for them
// forever.
func markLost(d Document, o Observation, r Rules) (Document, Change) {
	return setLost(d, true, ReasonLost, func(m Member) bool {
		_, member := d.Last().Member(m.Name)
		return !member && o.Absent[m.Name].For >= r.GoneAfter
	})
}

// replace makes full members of the learners if all holders count as lost. Nobody else has the
// rooms, so the learners keep what they have copied.
func replace(d Document, o Observation, r Rules) (Document, Change) {
	last := d.Last()
	var members []Member
	var learners []string
	for _, m := range last.Members {
		if _, alive := o.Alive[m.Name]; m.Holds() {
			if alive || o.Absent[m.Name].For < r.GoneAfter {
				return d, Change{}
			}
			continue
		} else if alive && m.State == Learner && o.Alive[m.Name].Life == m.Life && !o.Alive[m.Name].Leaving {
			m.State = Full
			learners = append(learners, m.Name)
		}
		members = append(members, m)
	}
	if len(learners) == 0 {
		return d, Change{}
	}
	return change(d, members, ReasonReplace, learners)
}

// markFound removes the mark of markLost from members that are back.
func markFound(d Document, o Observation, _ Rules) (Document, Change) {
	return setLost(d, false, ReasonFound, func(m Member) bool {
		_, alive := o.Alive[m.Name]
		return alive
	})
}

// setLost sets Lost of matching members in all older rings.
func setLost(d Document, lost bool, reason Reason, match func(Member) bool) (Document, Change) {
	next := d.clone()
	var names []string
	for _, r := range next.Rings[:len(next.Rings)-1] {
		for i := range r.Members {
			m := &r.Members[i]
			if m.Lost == lost || !match(*m) {
				continue
			}
			m.Lost = lost
			if !slices.Contains(names, m.Name) {
				names = append(names, m.Name)
			}
		}
	}
	if len(names) == 0 {
		return d, Change{}
	}
	return next, Change{Reason: reason, Nodes: names}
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
