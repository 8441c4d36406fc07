package replication_test

import (
	"reflect"
	"slices"

	"github.com/parlor-sse/parlor/persistence/replication"
)

// maxRounds is how many rounds without faults the cluster may need to converge.
const maxRounds = 1500

// converge ends all faults, and runs rounds until every room has an owner, has committed another
// turn, and has equal replicas.
func (w *world) converge() {
	w.tracef("no more faults")
	w.net.heal()
	w.rings.limit = 16
	for _, n := range w.nodes {
		n.paused = false
		if !n.up && !n.dead {
			n.start()
		}
	}
	// For each room, asked has the epoch under which finished has proposed its turn.
	asked := make([]uint64, len(w.observers))
	for round := 0; w.err == nil; round++ {
		if round == maxRounds {
			w.fail("no end: %v", w.rings.latest())
			return
		}
		w.step++
		w.clock++
		w.round()
		if w.updateRings(round) && w.err == nil && w.finished(asked) {
			w.checkEqual()
			return
		}
	}
}

// round delivers all messages, makes all writes durable, and lets each node do its other work.
func (w *world) round() {
	for k := len(w.net.inFlight); k > 0 && len(w.net.inFlight) > 0; k-- {
		m := w.net.take(0)
		if to := w.nodes[m.to]; to.up {
			to.step(m.room, replication.Receive{From: nodeName(m.from), Message: m.message})
		}
	}
	for _, n := range w.nodes {
		if !n.up {
			continue
		}
		n.write(len(n.disk.pending))
		n.learn(len(w.rings.docs) - 1)
		for room := range n.cores {
			if n.first(room) {
				n.acquire(room)
			}
			if c := n.cores[room]; c != nil && c.NeedsTicks() {
				n.step(room, replication.Tick{Now: w.clock})
			}
			w.askOwner(n, room)
		}
		w.report(n)
	}
}

// updateRings retires old versions of the ring, and adds all nodes that run. It returns true if
// there was nothing left to do.
func (w *world) updateRings(round int) bool {
	for _, n := range w.nodes {
		if n.dead {
			w.rings.giveUp(n.index)
		}
	}
	d := w.rings.latest()
	alive := slices.DeleteFunc(slices.Clone(d.present().holders), func(h simHolder) bool { return w.nodes[h.node].dead })
	switch {
	case w.rings.retire():
		return false
	case len(alive) == 0:
		// No holder is left that could hand rooms over.
		w.join(nil, len(w.nodes))
		return false
	case len(alive) < len(d.present().holders):
		w.rings.change(alive)
		return false
	case w.renewLives():
		return false
	case len(d.rings) > 1:
		return false
	}
	return !w.join(slices.Clone(d.present().holders), len(w.nodes))
}

// finished lets every owner propose one more turn, and confirm once more. It reports whether all of
// that is done and all members have the turns.
func (w *world) finished(asked []uint64) bool {
	done := true
	for room := range w.observers {
		i := w.rings.latest().owner(room)
		n := w.nodes[i]
		own := &n.owns[room]
		switch {
		case own.epoch == 0 || own.epoch < asked[room]:
			done = false
		case asked[room] != own.epoch:
			asked[room] = own.epoch
			w.propose(n, room)
			w.confirm(n, room)
			done = false
		default:
			done = done && own.committed+1 == own.next() && len(own.reads) == 0 && n.cores[room].CaughtUp() && !n.cores[room].NeedsTicks()
		}
	}
	return done && len(w.net.inFlight) == 0
}

// checkEqual checks that the members of each replica set have equal replicas on their disks.
func (w *world) checkEqual() {
	for room, g := range w.observers {
		sets := w.rings.latest().sets[room]
		members := sets[len(sets)-1].Members
		first := w.nodes[nodeIndex(members[0].Node)].disk.rooms[room]
		if first.head.Turn != uint64(len(g.committed)) {
			w.fail("room %d ends with turn %d, %d are committed", room, first.head.Turn, len(g.committed))
		}
		for _, m := range members {
			r := w.nodes[nodeIndex(m.Node)].disk.rooms[room]
			if !sameHead(r.head, first.head) || r.follows() != first.follows() ||
				!reflect.DeepEqual(r.keys, first.keys) || !sameItems(r.items, first.items) {
				w.fail("room %d: %s holds %+v, %s holds %+v", room, m.Node, *r, members[0].Node, *first)
			}
			short := min(len(r.history), len(first.history))
			if !reflect.DeepEqual(r.history[len(r.history)-short:], first.history[len(first.history)-short:]) {
				w.fail("room %d: the histories of %s and %s differ", room, m.Node, members[0].Node)
			}
		}
	}
}
