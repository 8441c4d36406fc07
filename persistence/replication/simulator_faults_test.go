package replication_test

import (
	"slices"

	"github.com/parlor-sse/parlor/persistence/replication"
)

func (t *scheduler) start() {
	if n := t.node(); !n.up && !n.dead {
		n.start()
	}
}

func (t *scheduler) stop() {
	if n := t.awake(); n != nil {
		n.stop(true)
		t.damage(n)
	}
}

// crash ends one process, or all of them. The disk may lose as much as the protocol tolerates.
func (t *scheduler) crash() {
	w := t.w
	if w.rng.IntN(12) == 0 {
		for _, n := range w.nodes {
			if n.up {
				n.stop(false)
			}
		}
		return
	}
	n := t.node()
	if !n.up {
		return
	}
	if w.rng.IntN(2) == 0 || !w.rings.mayLose(n.index) {
		n.stop(false)
		t.damage(n)
		return
	}
	w.rings.lose(n.index)
	if w.rng.IntN(3) == 0 {
		t.loseDisk(n)
	} else {
		n.stop(false)
		n.disk.lose(1 + w.rng.IntN(20))
		w.tracef("%s has lost its tail", n.name)
	}
}

// damage damages a part of a room on a disk: some messages, a key, or the stored values.
func (t *scheduler) damage(n *simNode) {
	w := t.w
	room := t.room()
	r := n.disk.rooms[room]
	if w.rng.IntN(6) != 0 || !w.rings.mayLose(n.index) {
		return
	}
	d := *r
	switch what := w.rng.IntN(3); {
	case what == 0 && len(r.items) > 0:
		d.torn, d.items = true, nil
	case what == 1 && len(r.keys) > 0:
		d.keys = r.keys[1:]
	case len(r.history) > 0:
		d.history = r.history[1+w.rng.IntN(len(r.history)):]
	default:
		return
	}
	w.rings.lose(n.index)
	d.damaged = true
	n.disk.rooms[room] = &d
	n.disk.journal = nil
	w.tracef("%s room %d is damaged", n.name, room)
}

func (t *scheduler) pause() {
	if n := t.awake(); n != nil {
		n.paused = true
		t.w.tracef("%s pauses", n.name)
	}
}

func (t *scheduler) resume() {
	if n := t.node(); n.paused {
		n.paused = false
		t.w.tracef("%s goes on", n.name)
	}
}

// cut cuts connections: from one node to another, or between two groups in both directions.
func (t *scheduler) cut() {
	w := t.w
	if w.rng.IntN(2) == 0 {
		w.net.cut[w.rng.IntN(len(w.nodes))][w.rng.IntN(len(w.nodes))] = true
		return
	}
	side := w.rng.Uint32()
	for a := range w.nodes {
		for b := range w.nodes {
			w.net.cut[a][b] = a != b && side>>a&1 != side>>b&1
		}
	}
	w.tracef("the network splits by %b", side)
}

// crashSender crashes the node that has just sent a message, and starts it again. Its disk loses
// its newest writes.
func (t *scheduler) crashSender() {
	w := t.w
	if len(w.net.inFlight) == 0 {
		return
	}
	m := w.net.inFlight[len(w.net.inFlight)-1]
	if n := w.nodes[m.from]; n.up && w.rings.mayLose(n.index) {
		w.rings.lose(n.index)
		n.stop(false)
		n.disk.lose(1 + w.rng.IntN(4))
		w.tracef("%s has lost its tail", n.name)
		n.start()
	}
}

// jumpClock sets the clock forward or back.
func (t *scheduler) jumpClock() { t.w.clock = 1 + t.w.rng.Uint64N(2*t.w.clock+4) }

// loseNode removes a node and its disk permanently.
func (t *scheduler) loseNode() {
	w := t.w
	n := t.node()
	if n.dead || len(w.nodes) < 4 || !w.rings.mayLose(n.index) {
		return
	}
	w.rings.lose(n.index)
	if n.up {
		n.stop(false)
	}
	n.dead = true
	w.tracef("%s is permanently gone", n.name)
}

// change publishes another version of the ring.
func (t *scheduler) change() {
	w := t.w
	d := w.rings.latest()
	now := d.present()
	holders := slices.Clone(now.holders)
	switch w.rng.IntN(6) {
	case 0:
		w.rings.change(holders) // only the version changes
	case 1, 2:
		t.leave(holders)
	case 3:
		w.renewLives()
	default:
		if len(d.rings) == 1 {
			w.join(holders, 1+w.rng.IntN(2))
		}
	}
	if w.rng.IntN(4) == 0 {
		for _, n := range w.nodes {
			if n.dead {
				w.rings.giveUp(n.index)
			}
		}
	}
}

// leave removes a holder from the ring, preferably one that is down or paused.
func (t *scheduler) leave(holders []simHolder) {
	if len(holders) < 2 {
		return
	}
	i := t.w.rng.IntN(len(holders))
	for j, h := range holders {
		if n := t.w.nodes[h.node]; !n.up || n.paused {
			i = j
		}
	}
	t.w.rings.change(slices.Delete(holders, i, i+1))
}

// join adds running nodes to the ring, up to the given number. It reports whether it added any.
func (w *world) join(holders []simHolder, most int) bool {
	added := false
	for _, n := range w.nodes {
		if n.up && most > 0 && w.rings.latest().present().holder(n.index) == nil {
			holders = append(holders, simHolder{node: n.index, life: n.life})
			w.dropForgotten(n)
			most--
			added = true
		}
	}
	if added {
		w.rings.change(holders)
	}
	return added
}

// renewLives removes the holders that came back with another life, so that they can join again. If
// too few other holders are left, they stay, and the ring gets their new lives.
func (w *world) renewLives() bool {
	now := w.rings.latest().present()
	var same, back []simHolder
	for _, h := range now.holders {
		switch n := w.nodes[h.node]; {
		case n.life == h.life:
			same = append(same, h)
		case n.up:
			back = append(back, simHolder{node: h.node, life: n.life})
		}
	}
	if len(back) == 0 {
		return false
	}
	if len(same) < len(now.holders)/2+1 {
		same = append(same, back...)
	}
	w.rings.change(same)
	return true
}

// replaceOwner makes another node the owner while the old owner does not know about it. The
// connection between the two may be cut.
func (t *scheduler) replaceOwner() {
	w, room := t.w, t.room()
	was := w.rings.latest().owner(room)
	next := t.removeOwner(room)
	if next != nil && w.rng.IntN(2) == 0 {
		w.net.cut[was][next.index], w.net.cut[next.index][was] = true, true
	}
}

// removeOwner removes the owner of a room from the ring. Only the next owner learns about that, and
// tries to own the room. removeOwner returns the next owner, or nil if it does not run.
func (t *scheduler) removeOwner(room int) *simNode {
	w := t.w
	was := w.rings.latest().owner(room)
	holders := slices.DeleteFunc(slices.Clone(w.rings.latest().present().holders), func(h simHolder) bool { return h.node == was })
	if len(holders) == 0 || was < 0 {
		return nil
	}
	w.rings.change(holders)
	next := w.nodes[w.rings.latest().owner(room)]
	if !next.up || next.paused {
		return nil
	}
	next.learn(len(w.rings.docs) - 1)
	next.step(room, replication.Acquire{Now: w.clock})
	return next
}

// pauseReader pauses an owner after it has asked whether it is still the owner. When it runs again,
// it asks again. Another node may have owned the room in the meantime.
func (t *scheduler) pauseReader() {
	w, room := t.w, t.room()
	i := w.rings.latest().owner(room)
	if i < 0 || !w.nodes[i].up || w.nodes[i].paused || w.nodes[i].owns[room].epoch == 0 {
		return
	}
	was := w.nodes[i]
	w.confirm(was, room)
	t.deliverAll(room)
	was.paused = true
	next := t.removeOwner(room)
	for range 2 + w.rng.IntN(8) {
		if t.deliverAll(room); next != nil {
			w.propose(next, room)
		}
	}
	was.paused = false
	w.confirm(was, room)
}

// loseDiskInHandover removes a holder that does not answer any more, while another holder comes
// back without its disk. All other nodes report at once that they have handed over their rooms.
func (t *scheduler) loseDiskInHandover() {
	w := t.w
	holders := slices.Clone(w.rings.latest().present().holders)
	w.rng.Shuffle(len(holders), func(i, j int) { holders[i], holders[j] = holders[j], holders[i] })
	if len(holders) < 3 || len(w.rings.latest().rings) > 2 {
		return
	}
	away, back := w.nodes[holders[0].node], w.nodes[holders[1].node]
	if !away.up || !back.up {
		return
	}
	away.paused = true
	if w.rings.change(holders[1:]); !w.rings.mayLose(back.index) {
		return
	}
	w.rings.lose(back.index)
	t.loseDisk(back)
	back.start()
	w.renewLives()
	for _, n := range w.nodes {
		if n.up && !n.paused {
			n.learn(len(w.rings.docs) - 1)
			w.report(n)
		}
	}
	for w.rings.retire() {
	}
}

// loseDisk stops a node and gives it an empty disk.
func (t *scheduler) loseDisk(n *simNode) {
	n.stop(false)
	n.disk = newSimDisk(len(t.w.observers))
	for room, g := range t.w.observers {
		n.raiseFloor(room, g.forgotten) // as the life of a new store does
	}
	n.view = len(t.w.rings.docs) - 1 // it learns the ring before it takes part
	t.w.tracef("%s has lost its disk", n.name)
}

// deliverAll delivers all messages of a room and makes all writes durable, except at paused nodes.
func (t *scheduler) deliverAll(room int) {
	w := t.w
	for i := len(w.net.inFlight); i > 0 && w.err == nil; i-- {
		m := w.net.take(0)
		to := w.nodes[m.to]
		switch {
		case m.room != room || to.paused:
			w.net.send(m)
		case to.up && !w.net.cut[m.from][m.to]:
			to.step(room, replication.Receive{From: nodeName(m.from), Message: m.message})
		}
	}
	for _, n := range w.nodes {
		if n.up && !n.paused {
			n.write(len(n.disk.pending))
		}
	}
}
