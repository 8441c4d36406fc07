package agree

import (
	"fmt"
	"slices"
	"time"
)

// Absentee is a node that has dropped out of the ring and may return.
type Absentee struct {
	Name    string    `json:"name"`
	Zone    string    `json:"zone,omitempty"`
	Since   time.Time `json:"since"` // only for operators
	Room    bool      `json:"room,omitempty"`
	Stopped bool      `json:"stopped,omitempty"` // it was stopped, and has not failed
	Format  int       `json:"format,omitempty"`
}

// Seat is the place of a node in the replica sets of a ring.
type Seat struct {
	Name string `json:"name"`
	Zone string `json:"zone,omitempty"`
}

// SmallestSet returns how far vacant seats may shrink a replica set. A set of this size still writes
// each message to as many disks as a complete one.
func SmallestSet(replicas int) int { return max(replicas-replicas%2, 1) }

// vacancies returns the vacant seats of a ring with these members that follows the current one.
func (d Document) vacancies(members []Member) []Seat {
	if d.Format == 0 {
		return nil
	}
	seats := slices.Clone(d.Last().Vacant)
	for _, m := range d.Last().Holders() {
		seats = append(seats, Seat{m.Name, m.Zone})
	}
	seats = slices.DeleteFunc(seats, func(s Seat) bool {
		m, member := Ring{Members: members}.Member(s.Name)
		return m.Holds() || member && !m.Room
	})
	return seats[max(0, len(seats)-MaxMembers):]
}

// absentees returns the absent nodes after the current ring is followed by one with these members.
func (d Document) absentees(members []Member, o Observation) []Absentee {
	all := slices.Clone(d.Absent)
	for _, m := range d.Last().Members {
		stopped := m.State == Leaving || o.Absent[m.Name].Left
		all = append(all, Absentee{Name: m.Name, Zone: m.Zone, Since: o.Now, Room: m.Room, Stopped: stopped, Format: m.Format})
	}
	all = slices.DeleteFunc(all, func(a Absentee) bool {
		_, member := Ring{Members: members}.Member(a.Name)
		return member
	})
	return all[max(0, len(all)-MaxMembers):]
}

// expects reports whether the node is absent and may return.
func (d Document) expects(name string) bool {
	return slices.ContainsFunc(d.Absent, func(a Absentee) bool { return a.Name == name })
}

// HasSeat reports whether a vacant seat is kept for the node.
func (r Ring) HasSeat(name string) bool {
	return slices.ContainsFunc(r.Vacant, func(s Seat) bool { return s.Name == name })
}

// closeSeats lets other nodes copy the rooms of nodes that have been away for long or were given up,
// if they have the space. It gives up no data: rooms that wait for these nodes continue to wait.
func closeSeats(d Document, o Observation, r Rules) (Document, Change) {
	ring := d.Last()
	var names []string
	ring.Vacant = slices.DeleteFunc(slices.Clone(ring.Vacant), func(s Seat) bool {
		_, member := ring.Member(s.Name)
		due := !member && (!d.expects(s.Name) || o.Absent[s.Name].For >= r.GoneAfter)
		if due {
			names = append(names, s.Name)
		}
		return due
	})
	if len(names) == 0 || len(d.Rings) > 1 {
		return d, Change{}
	}
	next, c := d.clone().add(ring, ReasonCopy, names)
	if !o.fits(next) {
		return d, Change{}
	}
	return next, c
}

// forgetAbsent forgets nodes without rooms that have been away for long. A node with rooms is
// remembered until an operator gives it up, because its disk has data.
func forgetAbsent(d Document, o Observation, r Rules) (Document, Change) {
	var names []string
	for _, a := range d.Absent {
		if !a.Room && o.Absent[a.Name].For >= r.GoneAfter && !d.lists(a.Name) {
			names = append(names, a.Name)
		}
	}
	if len(names) == 0 {
		return d, Change{}
	}
	next := d.clone()
	next.forget(names)
	return next, Change{Reason: ReasonForget, Nodes: names}
}

func (d *Document) forget(names []string) {
	d.Absent = slices.DeleteFunc(d.Absent, func(a Absentee) bool { return slices.Contains(names, a.Name) })
}

// GiveUp returns d after an operator has declared that the disks of these nodes are lost. Rooms that
// wait for them continue with what other nodes have. If no other holder remains, the learners become
// holders with what they have copied. The error is a sentence for the operator.
func GiveUp(d Document, o Observation, names []string) (Document, error) {
	alive := func(m Member) bool {
		_, ok := o.Alive[m.Name]
		return ok
	}
	for _, name := range names {
		if alive(Member{Name: name}) || o.Absent[name].Troubled {
			return d, fmt.Errorf("node %q is running: only a node that is away can be given up", name)
		}
		if m, _ := d.Last().Member(name); m.Holds() && slices.ContainsFunc(d.Last().Holders(), alive) {
			return d, fmt.Errorf("node %q is still in the ring: try again when parlor members lists it as absent", name)
		}
		if !d.lists(name) && !d.expects(name) {
			return d, fmt.Errorf("the cluster does not miss a node %q: parlor members lists the absent ones", name)
		}
	}
	named := func(m Member) bool { return slices.Contains(names, m.Name) }
	members := slices.DeleteFunc(slices.Clone(d.Last().Members), named)
	if !slices.ContainsFunc(members, Member.Holds) {
		for i, m := range members {
			if n := o.Alive[m.Name]; alive(m) && m.State == Learner && n.Life == m.Life && !n.Leaving {
				members[i].State = Full
			}
		}
	}
	// This always makes a new ring, because the reports for the current one leave out the rooms that
	// have waited.
	next, c := change(d, o, members, ReasonLost, names)
	if c.Refused || len(members) == 0 {
		return d, fmt.Errorf("the members can't change now, because rooms still have to move after %d earlier changes", len(d.Rings)-1)
	}
	next.forget(names)
	next.setLost(true, named)
	return next, nil
}

// markFound takes back GiveUp for nodes that return while an old ring still has them.
func markFound(d Document, o Observation, _ Rules) (Document, Change) {
	next := d.clone()
	names := next.setLost(false, func(m Member) bool {
		_, alive := o.Alive[m.Name]
		return alive
	})
	if len(names) == 0 {
		return d, Change{}
	}
	return next, Change{Reason: ReasonFound, Nodes: names}
}

// setLost sets Lost of matching members in all older rings, and returns those that it has changed.
func (d *Document) setLost(lost bool, match func(Member) bool) (names []string) {
	for _, r := range slices.Concat(d.Waiting, d.Rings[:len(d.Rings)-1]) {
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
	return names
}
