package checker

import (
	"maps"
	"net/http"
	"slices"

	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/persistence"
)

// checkOwners checks that all nodes name the same owner for each epoch of a room.
func (c *checker) checkOwners() {
	type ownership struct {
		room  string
		epoch uint64
	}
	owners := make(map[ownership]history.Owner)
	for _, o := range c.h.Owners {
		if o.Owner == "" || o.Epoch == 0 {
			continue
		}
		key := ownership{o.Room, o.Epoch}
		first, ok := owners[key]
		if !ok {
			owners[key] = o
		} else if first.Owner != o.Owner {
			c.report(I10, o.Room, o.Time, "epoch %d belongs to %s, says %s, and to %s, says %s",
				o.Epoch, first.Owner, first.Asked, o.Owner, o.Asked)
		}
	}
}

// isolatedTimeout is how long a node that can't reach any other node may keep streams open, in nanoseconds.
// The promise is ten seconds; five more are allowed because the machine may be busy.
const isolatedTimeout = int64(15e9)

// checkIsolated checks that nodes which can't reach any other node acknowledge no new messages and
// end their streams.
func (c *checker) checkIsolated() {
	for _, f := range c.h.Faults {
		if len(f.Isolated) == 0 || len(c.h.Run.Nodes) == 1 {
			continue
		}
		for i := range c.h.Publishes {
			p := &c.h.Publishes[i]
			if p.Outcome == history.OK && !p.Duplicate && p.Call >= f.Start && p.Return <= f.End &&
				slices.Contains(f.Isolated, p.Node) {
				c.report(I11, p.Room, p.Return, "%s acknowledged %s while it reached no other node", p.Node, p.ID)
			}
		}
		for _, s := range c.sortedStreams() {
			c.checkStreamEnded(f, s)
		}
	}
}

func (c *checker) checkStreamEnded(f history.Fault, s *stream) {
	if !slices.Contains(f.Isolated, s.open.Node) || s.open.Status != http.StatusOK {
		return
	}
	since := max(f.Start, s.open.Time)
	if s.end >= since && min(s.end, f.End)-since > isolatedTimeout {
		c.report(I11, "", since, "stream %d stayed open for %.1fs on %s, which reached no other node",
			s.open.Conn, float64(min(s.end, f.End)-since)/1e9, s.open.Node)
	}
}

// checkWorking checks that the rooms and durable streams that a fault must not stop have accepted
// something in its second half. A closed stream shows that it works by saying that it is closed.
func (c *checker) checkWorking() {
	for _, f := range c.h.Faults {
		if len(f.Working) == 0 {
			continue
		}
		worked := make(map[string]bool)
		add := func(name string, ok bool, call, ret int64) {
			worked[name] = worked[name] || ok && call >= f.Start && ret >= (f.Start+f.End)/2 && ret <= f.End
		}
		for i := range c.h.Publishes {
			p := &c.h.Publishes[i]
			add(p.Room, p.Outcome == history.OK, p.Call, p.Return)
		}
		for i := range c.h.Appends {
			a := &c.h.Appends[i]
			add(a.Stream, a.Outcome == history.OK || a.Code == streamClosed, a.Call, a.Return)
		}
		for _, name := range f.Working {
			if !worked[name] {
				c.report(I18, name, f.End, "it accepted nothing in the last %.1fs of %s", float64(f.End-f.Start)/2e9, f.Name)
			}
		}
	}
}

// checkRecovery checks that every room accepts messages again, and that every subscriber has
// received all messages.
func (c *checker) checkRecovery() {
	probing, ok := c.h.At(history.Probing)
	ended, ok2 := c.h.At(history.Ended)
	if !ok || !ok2 {
		c.report(I12, "", 0, "the run did not finish")
		return
	}
	accepted := make(map[string]bool)
	for i := range c.h.Publishes {
		p := &c.h.Publishes[i]
		if p.Outcome == history.OK && p.Call >= probing {
			accepted[p.Room] = true
		}
	}
	for _, room := range c.h.Run.Rooms {
		if !accepted[room] {
			c.report(I12, room, ended, "the room accepted no message after the faults")
		}
	}
	last := make(map[int]*stream) // the last stream of each subscriber
	for _, s := range c.sortedStreams() {
		if s.open.Time < ended {
			last[s.open.Subscriber] = s
		}
	}
	for _, sub := range slices.Sorted(maps.Keys(last)) {
		c.checkCaughtUp(sub, last[sub], ended)
	}
}

// checkCaughtUp checks that a subscriber has an open stream, which has received all messages of its
// rooms.
func (c *checker) checkCaughtUp(sub int, s *stream, ended int64) {
	if s.end < ended {
		c.report(I12, "", ended, "subscriber %d has no stream: the last, on %s, ended at %.3fs",
			sub, s.open.Node, float64(s.end)/1e9)
		return
	}
	for _, room := range s.open.Rooms {
		if want := c.rooms[room].acked.at(ended); s.rooms[room] == nil || s.rooms[room].at.Seq < want {
			var at persistence.Position
			if r := s.rooms[room]; r != nil {
				at = r.at
			}
			c.report(I12, room, ended, "subscriber %d is at %v on %s, the room at %d", sub, at, s.open.Node, want)
		}
	}
}

// checkRings checks that all nodes name the same ring at the end, with all nodes as full members.
func (c *checker) checkRings() {
	last := make(map[string]history.Ring)
	for _, r := range c.h.Rings {
		last[r.Asked] = r
	}
	if len(c.h.Run.Nodes) < 2 {
		return
	}
	reference, ok := last[c.h.Run.Nodes[0]]
	for _, node := range c.h.Run.Nodes {
		r, answered := last[node]
		if !ok || !answered {
			c.report(I13, "", 0, "%s never reported its ring", node)
			continue
		}
		if r.Version != reference.Version {
			c.report(I13, "", r.Time, "%s is at ring %d, %s at ring %d",
				node, r.Version, reference.Asked, reference.Version)
		}
		if names := memberNames(r); !slices.Equal(names, slices.Sorted(slices.Values(c.h.Run.Nodes))) {
			c.report(I13, "", r.Time, "%s names the members %v", node, names)
		}
		for _, m := range r.Members {
			if m.State != fullMember {
				c.report(I13, "", r.Time, "%s says that %s is %s", node, m.Name, m.State)
			}
		}
	}
}

// fullMember is the state of a member that holds all rooms that it should hold.
const fullMember = "full"

func memberNames(r history.Ring) []string {
	var names []string
	for _, m := range r.Members {
		names = append(names, m.Name)
	}
	slices.Sort(names)
	return names
}
