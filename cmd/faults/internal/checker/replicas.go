package checker

import (
	"cmp"
	"slices"

	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/persistence"
)

// observeReplicas adds the messages that were found on the nodes' disks to the checker's log of each
// room. It also checks that enough replicas of each room are equal.
func (c *checker) observeReplicas() {
	if _, ok := c.h.At(history.Collected); !ok {
		return // the disks were not read, or not all of them
	}
	byRoom := make(map[string][]*history.Replica)
	for i := range c.h.Replicas {
		replica := &c.h.Replicas[i]
		byRoom[replica.Room] = append(byRoom[replica.Room], replica)
		c.room(replica.Room)
	}
	for _, name := range c.roomNames() {
		c.checkReplicas(c.rooms[name], byRoom[name])
	}
}

// checkReplicas checks all replicas of one room.
func (c *checker) checkReplicas(r *roomLog, replicas []*history.Replica) {
	newest := newestOf(replicas)
	c.checkStored(r, newest)
	var current []*history.Replica // the replicas with the newest message
	for _, replica := range replicas {
		if last, _ := history.Position(replica.Last); last == newest && newest.Seq > 0 {
			current = append(current, replica)
		} else {
			c.compareOld(r, replica)
		}
	}
	if newest.Seq == 0 {
		return
	}
	for _, replica := range current {
		c.observeReplica(r, replica, newest)
	}
	if want := min(c.h.Run.Replicas, len(c.h.Run.Nodes)); len(current) < want {
		var nodes []string
		for _, replica := range current {
			nodes = append(nodes, replica.Node)
		}
		c.report(I13, r.name, 0, "only %v hold %v, of %d that should", nodes, newest, want)
	}
}

// newestOf returns the newest id of all replicas. It compares first the epoch whose owner last set
// the content of the replica, then the epoch of the newest message, then its seq. So messages that an
// isolated owner wrote alone never count, however many they are.
func newestOf(replicas []*history.Replica) persistence.Position {
	var newest persistence.Position
	accepted := uint64(0)
	for _, replica := range replicas {
		last, ok := history.Position(replica.Last)
		if ok && cmp.Or(cmp.Compare(replica.Accepted, accepted), cmp.Compare(last.Epoch, newest.Epoch), cmp.Compare(last.Seq, newest.Seq)) > 0 {
			newest, accepted = last, replica.Accepted
		}
	}
	return newest
}

// checkStored checks that the disks hold every message that anybody knows of, up to the newest one.
func (c *checker) checkStored(r *roomLog, newest persistence.Position) {
	for _, e := range r.sorted() {
		if e.id.Seq <= newest.Seq {
			continue
		}
		if e.acked {
			c.lost[messageID{r.name, e.id}] = true
			c.report(I1, r.name, e.time, "%v was acknowledged, but the disks end with %v", e.id, newest)
		} else {
			c.report(I9, r.name, e.time, "%v was delivered, but the disks end with %v", e.id, newest)
		}
	}
}

// observeReplica adds one of the newest replicas to the log.
func (c *checker) observeReplica(r *roomLog, replica *history.Replica, newest persistence.Position) {
	if want := min(uint64(max(c.h.Run.History, 0)), newest.Seq); replica.Damaged || uint64(len(replica.Messages)) < want {
		c.report(I13, r.name, 0, "%s keeps %d messages up to %v, damaged: %v", replica.Node, len(replica.Messages), newest, replica.Damaged)
	}
	for i, m := range replica.Messages {
		id, ok := history.Position(m.ID)
		if want := newest.Seq - uint64(len(replica.Messages)-1-i); !ok || id.Seq != want {
			c.report(I3, r.name, 0, "%s keeps %q in the place of %d", replica.Node, m.ID, want)
			continue
		}
		c.observe(r, observation{id: id, sha: m.SHA, by: fromDisk, node: replica.Node})
	}
}

// compareOld checks a replica that is older than others. It may hold messages that were never
// committed, but under the id of a committed message it must hold the same bytes.
func (c *checker) compareOld(r *roomLog, replica *history.Replica) {
	i := slices.IndexFunc(replica.Messages, func(m history.Stored) bool {
		id, ok := history.Position(m.ID)
		e := r.entries[id.Seq]
		return ok && e != nil && e.id == id && e.sha != "" && m.SHA != e.sha
	})
	if i >= 0 {
		c.report(I3, r.name, 0, "%s keeps other bytes under %s", replica.Node, replica.Messages[i].ID)
	}
}
