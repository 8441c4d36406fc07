package replication_test

import (
	"slices"

	"github.com/parlor-sse/parlor/persistence/replication"
)

// From this seed on, owners peek, continue and forget their rooms. Whatever a room holds at that moment stands
// for the turn that has deleted it.
const firstForgettingSeed = 1 << 40

// acquire lets the node own the room, also if it has found the room vacant.
func (n *simNode) acquire(room int) {
	now := n.w.clock
	if epoch := n.owns[room].vacant; epoch != 0 {
		now, n.owns[room] = epoch, ownership{}
		n.step(room, replication.Release{})
	}
	n.step(room, replication.Acquire{Now: now, Continue: n.owns[room].deposed != nil})
}

// confirmVacant lets nodes ask whether a room still has nothing.
func (t *scheduler) confirmVacant() {
	n, room := t.awake(), t.room()
	if n != nil && n.owns[room].vacant != 0 {
		n.owns[room].reads = append(n.owns[room].reads, t.w.observers[room].mustRead())
		n.step(room, replication.Confirm{})
	}
}

// mustRead returns how many turns a read that begins now has to show.
func (g *observer) mustRead() uint64 {
	if g.doomed {
		return 0
	}
	return uint64(len(g.committed))
}

// forgetRoom lets an owner forget its room, after doing what the caller of a core has to ensure.
func (t *scheduler) forgetRoom() {
	w, room := t.w, t.room()
	d, g := w.rings.latest(), w.observers[room]
	n := w.nodes[d.owner(room)]
	own := &n.owns[room]
	if !n.up || n.paused || own.epoch == 0 || own.epoch < g.top.epoch || len(d.rings) > 1 || n.doc() != d ||
		own.committed+1 != own.next() || len(own.reads) > 0 || !n.cores[room].CaughtUp() {
		return
	}
	w.tracef("%s forgets room %d everywhere", n.name, room)
	g.forgotten, g.doomed, *own = own.epoch, true, ownership{}
	g.forgottenRing = d.present().version
	w.net.inFlight = slices.DeleteFunc(w.net.inFlight, func(m simMessage) bool {
		_, transfer := m.message.(replication.Transfer)
		return transfer
	})
	for _, other := range w.nodes {
		other.disk.journal = nil // the last turn is too old to be lost with the end of a log
		if d.holds(room, other) {
			continue
		}
		// Floors do not move with rooms. At other nodes, only the clock makes the next epoch higher.
		other.raiseFloor(room, g.forgotten)
		if other.up {
			other.learn(len(w.rings.docs) - 1)
		}
	}
	for _, other := range w.nodes {
		w.dropForgotten(other)
	}
	n.step(room, replication.ForgetRoom{})
}

// holds reports whether the node is in a replica set of the room.
func (d *ringDoc) holds(room int, n *simNode) bool {
	return slices.ContainsFunc(d.sets[room], func(set replication.ReplicaSet) bool {
		return slices.ContainsFunc(set.Members, func(m replication.Member) bool { return m.Node == n.name })
	})
}

// dropForgotten removes the node's replicas of rooms that were forgotten, unless a ring counts on them.
func (w *world) dropForgotten(n *simNode) {
	for room, g := range w.observers {
		if g.forgotten == 0 || w.rings.latest().holds(room, n) {
			continue
		}
		n.view = max(n.view, len(w.rings.docs)-1)
		n.disk.pending = slices.DeleteFunc(n.disk.pending, func(p simWrite) bool { return p.room == room })
		n.disk.rooms[room], n.disk.journal = &simRoom{floor: n.disk.rooms[room].floor}, nil
		n.cores[room], n.owns[room] = nil, ownership{}
		for other, c := range n.cores {
			if c != nil {
				n.step(other, replication.Configure{ReplicaSets: n.doc().sets[other]})
			}
		}
	}
}

// forgetNeighbour raises a floor, as another room of the same group does when it is forgotten.
func (t *scheduler) forgetNeighbour() { t.node().raiseFloor(t.room(), t.w.clock) }

func (n *simNode) raiseFloor(room int, epoch uint64) {
	r := *n.disk.rooms[room]
	r.floor = max(r.floor, epoch)
	n.disk.rooms[room] = &r
}

// replay sends a message again, however old it is.
func (t *scheduler) replay() {
	if net := t.w.net; len(net.sent) > 0 {
		net.send(net.sent[t.w.rng.IntN(len(net.sent))])
	}
}

// checkRebirth checks a new owner of a room that may have been forgotten. The owner begins with nothing,
// or with all that the room had. It reports whether the owner belongs to the room's present life.
func (w *world) checkRebirth(n *simNode, room int, e replication.Owned) bool {
	g := w.observers[room]
	switch {
	case g.forgotten == 0:
	case e.Epoch <= g.forgotten: // it has learnt late that it was established
		if own := &n.owns[room]; own.config.Ring >= g.forgottenRing {
			w.fail("%s owns epoch %d after the room was forgotten under %d", n.name, e.Epoch, g.forgotten)
		}
		n.owns[room] = ownership{}
		n.step(room, replication.Release{})
		return false
	case g.doomed && e.Snapshot.Turn == 0:
		g.doomed, g.committed, g.top = false, nil, ownedAt{}
	default:
		g.doomed = false
	}
	return true
}
