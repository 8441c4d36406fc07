package agree

import (
	"maps"
	"slices"
)

// join adds nodes that are alive to the ring. Nodes with the role room begin as learners, and only
// if no hand-over is in progress. A member that was leaving and is back also begins again. A
// restless node stays out, unless rooms may need it.
func join(d Document, o Observation, r Rules) (Document, Change) {
	last := d.Last()
	members := slices.Clone(last.Members)
	first := len(last.Holders()) == 0 // there is no room to copy
	needed := len(d.Waiting) > 0 || len(last.Holders()) <= d.Replicas/2
	var joined, returned []string
	for _, name := range slices.Sorted(maps.Keys(o.Alive)) {
		n := o.Alive[name]
		m, ok := last.Member(name)
		busy := n.Room && r.busy(d, o) || n.Restless && !needed
		if n.Leaving || busy || ok && m.State != Leaving || !ok && len(members) >= MaxMembers {
			continue
		}
		state := Full
		if n.Room && !first {
			state = Learner
		}
		members = slices.DeleteFunc(members, func(m Member) bool { return m.Name == name })
		members = append(members, n.Member(name, state))
		if ok {
			returned = append(returned, name)
		} else {
			joined = append(joined, name)
		}
	}
	switch {
	case len(joined) > 0:
		return change(d, o, members, ReasonJoin, append(joined, returned...))
	case len(returned) > 0:
		return change(d, o, members, ReasonReturn, returned)
	}
	return d, Change{}
}

// promote makes full members of learners that have caught up, if no hand-over is in progress.
func promote(d Document, o Observation, r Rules) (Document, Change) {
	if r.busy(d, o) {
		return d, Change{}
	}
	last := d.Last()
	members := slices.Clone(last.Members)
	var ready []string
	for i := range members {
		m := &members[i]
		n, alive := o.Alive[m.Name]
		if m.State != Learner || !alive || n.Leaving || n.Life != m.Life || !last.caughtUp(d, *m) {
			continue
		}
		m.State = Full
		ready = append(ready, m.Name)
	}
	if len(ready) == 0 {
		return d, Change{}
	}
	return change(d, o, members, ReasonPromote, ready)
}

// caughtUp reports whether the learner has copied all its rooms from the ring's holders. A report
// for an older ring also counts if the holders were the same.
func (r Ring) caughtUp(d Document, learner Member) bool {
	report, ok := d.CaughtUp[learner.Name]
	return ok && report.Life == learner.Life && report.Version >= r.Placed && report.Version <= r.Version
}

// updateAddresses updates the addresses and formats of members. This makes no new ring, because the
// members are the same.
func updateAddresses(d Document, o Observation, _ Rules) (Document, Change) {
	next := d.clone()
	moved := map[string]bool{}
	for _, r := range next.Rings {
		for i := range r.Members {
			m := &r.Members[i]
			n, alive := o.Alive[m.Name]
			if !alive || m.Raft == n.Raft && m.Control == n.Control && m.Actors == n.Actors && m.Format == n.Format {
				continue
			}
			m.Raft, m.Control, m.Actors, m.Format = n.Raft, n.Control, n.Actors, n.Format
			moved[m.Name] = true
		}
	}
	if len(moved) == 0 {
		return d, Change{}
	}
	return next, Change{Reason: ReasonMoved, Nodes: slices.Sorted(maps.Keys(moved))}
}

// removeDead removes dead members. It does not wait for a hand-over, because a dead node can't hand
// over rooms. If all holders are dead, they stay: otherwise no node would have the rooms.
func removeDead(d Document, o Observation, r Rules) (Document, Change) {
	var stay []Member
	var gone []string
	holders := 0
	for _, m := range d.Last().Members {
		if r.dead(o, m.Name) {
			gone = append(gone, m.Name)
			continue
		}
		stay = append(stay, m)
		if m.Holds() {
			holders++
		}
	}
	if had := d.Last().Holders(); holders == 0 && len(had) > 0 {
		stay = append(stay, had...)
		gone = slices.DeleteFunc(gone, func(name string) bool {
			m, _ := d.Last().Member(name)
			return m.Holds()
		})
	}
	if len(gone) == 0 || len(stay) == 0 {
		return d, Change{}
	}
	return change(d, o, stay, ReasonDead, gone)
}

// removeTroubled removes members that can't store rooms, as long as more than half of the holders
// work. Otherwise fewer replicas would not help. A member that works again joins again.
func removeTroubled(d Document, o Observation, r Rules) (Document, Change) {
	if o.Led < r.TroubleAfter {
		return d, Change{}
	}
	members := slices.Clone(d.Last().Members)
	holders := d.Last().Holders()
	working := len(holders)
	for _, m := range holders {
		if _, alive := o.Alive[m.Name]; !alive {
			working--
		}
	}
	var gone []string
	for _, m := range d.Last().Members {
		if o.Absent[m.Name].Troubled && 2*working > len(holders) {
			gone = append(gone, m.Name)
			members = slices.DeleteFunc(members, func(other Member) bool { return other.Name == m.Name })
		}
	}
	if len(gone) == 0 {
		return d, Change{}
	}
	return change(d, o, members, ReasonTrouble, gone)
}

// startLeaving marks members that are about to stop as leaving, as long as another holder is alive.
func startLeaving(d Document, o Observation, _ Rules) (Document, Change) {
	members := slices.Clone(d.Last().Members)
	holders := 0
	for _, m := range members {
		if _, alive := o.Alive[m.Name]; alive && m.Holds() {
			holders++
		}
	}
	var leave []string
	for i := range members {
		m := &members[i]
		if m.State == Leaving || !o.Alive[m.Name].Leaving {
			continue
		}
		if m.Holds() {
			if holders == 1 {
				continue
			}
			holders--
		}
		m.State = Leaving
		leave = append(leave, m.Name)
	}
	if len(leave) == 0 {
		return d, Change{}
	}
	return change(d, o, members, ReasonLeave, leave)
}

// acceptRestarted updates members whose stores have a new incarnation. A restarted holder may have
// lost its last messages, so it must catch up as a learner.
//
// But if half of the holders or more have restarted, there is no better source: they all stay
// holders, in one change. Older rings keep the old incarnations, so that readers know which
// replicas may have lost messages.
func acceptRestarted(d Document, o Observation, r Rules) (Document, Change) {
	members := slices.Clone(d.Last().Members)
	restarted := func(m Member) bool {
		n, alive := o.Alive[m.Name]
		return alive && n.Life != m.Life
	}
	holders := d.Last().Holders()
	changed := slices.DeleteFunc(slices.Clone(holders), func(m Member) bool { return !restarted(m) })
	stayHolders := 2*len(changed) >= len(holders)
	if stayHolders && len(changed) > 0 && o.Led < r.RestartAfter && missing(holders, o) {
		return d, Change{}
	}
	var names []string
	for i := range members {
		m := &members[i]
		if !restarted(*m) {
			continue
		}
		names = append(names, m.Name)
		m.Life = o.Alive[m.Name].Life
		if m.Holds() && !stayHolders {
			m.State = Learner
		}
	}
	if len(names) == 0 {
		return d, Change{}
	}
	return change(d, o, members, ReasonRestarted, names)
}

// missing reports whether a holder is not alive.
func missing(holders []Member, o Observation) bool {
	return slices.ContainsFunc(holders, func(m Member) bool {
		_, alive := o.Alive[m.Name]
		return !alive
	})
}
