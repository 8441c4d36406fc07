package replication_test

import (
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// scheduler chooses what happens next. Each seed has its own mix of actions: some have no crashes,
// others have little else.
type scheduler struct {
	w       *world
	actions []action
	total   int
}

type action struct {
	weight int
	do     func()
}

func newScheduler(w *world) *scheduler {
	t := &scheduler{w: w}
	often := func(weight int, do func()) { t.add(weight, do) }
	fault := func(weight int, do func()) { t.add(weight*[]int{0, 1, 1, 4}[w.rng.IntN(4)], do) }
	often(500, t.deliver)
	often(220, t.write)
	often(120, t.tick)
	often(140, t.propose)
	often(60, t.confirm)
	often(80, t.acquire)
	often(60, t.learn)
	often(60, t.askOwner)
	often(20, t.report)
	often(20, func() { w.rings.retire() })
	often(40, t.start)
	often(15, t.resume)
	fault(8, t.dropCore)
	fault(8, t.deleteReplica)
	fault(20, t.repeat)
	fault(20, t.drop)
	fault(3, t.release)
	fault(8, t.transfer)
	fault(10, t.change)
	fault(7, t.crash)
	fault(4, t.stop)
	fault(6, t.pause)
	fault(8, t.cut)
	often(8, w.net.heal)
	fault(3, t.jumpClock)
	fault(8, t.replaceOwner)
	fault(3, t.pauseReader)
	fault(2, t.loseDiskInHandover)
	fault(3, t.crashSender)
	fault(1, t.loseNode)
	if w.forgets {
		often(120, t.forgetRoom)
		often(60, t.confirmVacant)
		fault(2, t.forgetNeighbour)
		fault(20, t.replay)
	}
	return t
}

func (t *scheduler) add(weight int, do func()) {
	t.actions = append(t.actions, action{weight, do})
	t.total += weight
}

func (t *scheduler) act() {
	r := t.w.rng.IntN(t.total)
	for _, a := range t.actions {
		if r -= a.weight; r < 0 {
			a.do()
			return
		}
	}
}

func (t *scheduler) node() *simNode { return t.w.nodes[t.w.rng.IntN(len(t.w.nodes))] }
func (t *scheduler) room() int      { return t.w.rng.IntN(len(t.w.observers)) }

// awake returns a random node, or nil if that node does not run or is paused.
func (t *scheduler) awake() *simNode {
	if n := t.node(); n.up && !n.paused {
		return n
	}
	return nil
}

// deliver delivers a message, usually one of the oldest. Messages to a paused node wait, and those
// to a node that is down are lost.
func (t *scheduler) deliver() {
	w := t.w
	n := len(w.net.inFlight)
	if n == 0 {
		return
	}
	if w.rng.IntN(8) != 0 {
		n = min(n, 6)
	}
	i := w.rng.IntN(n)
	if w.nodes[w.net.inFlight[i].to].paused {
		return
	}
	m := w.net.take(i)
	if to := w.nodes[m.to]; to.up && !w.net.cut[m.from][m.to] {
		to.step(m.room, replication.Receive{From: nodeName(m.from), Message: m.message})
	}
}

func (t *scheduler) repeat() {
	net := t.w.net
	if n := len(net.inFlight); n > 0 {
		net.send(net.inFlight[t.w.rng.IntN(n)])
	}
}

func (t *scheduler) drop() {
	net := t.w.net
	if n := len(net.inFlight); n > 0 {
		net.take(t.w.rng.IntN(n))
	}
}

func (t *scheduler) write() {
	if n := t.awake(); n != nil && len(n.disk.pending) > 0 {
		n.write(1 + t.w.rng.IntN(6))
	}
}

func (t *scheduler) tick() {
	n := t.awake()
	if n == nil {
		return
	}
	t.w.clock += t.w.pace
	for range 1 + t.w.rng.IntN(8) {
		for room, c := range n.cores {
			if c != nil && c.NeedsTicks() {
				n.step(room, replication.Tick{Now: t.w.clock})
			}
		}
	}
}

func (t *scheduler) propose() {
	for _, n := range t.w.nodes {
		room := t.room()
		if n.up && !n.paused && n.owns[room].epoch != 0 && t.w.rng.IntN(2) == 0 {
			for range 1 + t.w.rng.IntN(3) {
				t.w.propose(n, room)
			}
		}
	}
}

// confirm lets owners ask whether they are still owners.
func (t *scheduler) confirm() {
	for _, n := range t.w.nodes {
		room := t.room()
		if n.up && !n.paused && t.w.rng.IntN(2) == 0 {
			t.w.confirm(n, room)
		}
	}
}

func (w *world) confirm(n *simNode, room int) {
	if own := &n.owns[room]; own.epoch != 0 {
		own.reads = append(own.reads, w.observers[room].mustRead())
		n.step(room, replication.Confirm{})
	}
}

func (t *scheduler) acquire() {
	w := t.w
	room := t.room()
	n := w.nodes[max(0, w.rings.latest().owner(room))]
	if w.rng.IntN(3) == 0 {
		n = t.node()
	}
	switch {
	case !n.up || n.paused || !n.first(room):
	case w.forgets && w.rng.IntN(2) == 0:
		w.peeks++
		n.step(room, replication.Acquire{Now: w.clock, Peek: w.peeks})
	default:
		n.acquire(room)
	}
}

func (t *scheduler) release() {
	if n := t.awake(); n != nil {
		room := t.room()
		n.owns[room] = ownership{}
		n.step(room, replication.Release{})
	}
}

// dropCore removes an idle core from memory.
func (t *scheduler) dropCore() {
	if n := t.awake(); n != nil {
		room := t.room()
		if c := n.cores[room]; c != nil && c.Idle() {
			n.cores[room] = nil
		}
	}
}

// deleteReplica deletes a replica that no ring counts on.
func (t *scheduler) deleteReplica() {
	n, room := t.awake(), t.room()
	if n == nil || len(n.doc().rings) > 1 || !n.stores(room) {
		return
	}
	if n.core(room).Removable() && n.ownedUnder[room] == n.present() {
		n.disk.journal = append(n.disk.journal, undo{room, n.disk.rooms[room]})
		n.disk.rooms[room] = &simRoom{floor: n.disk.rooms[room].floor}
		n.cores[room] = nil
		t.w.tracef("%s forgets room %d", n.name, room)
	}
}

func (t *scheduler) learn() {
	w := t.w
	if n := t.awake(); n != nil {
		if w.rng.IntN(2) == 0 {
			n.learn(len(w.rings.docs) - 1)
		} else if n.view+1 < len(w.rings.docs) {
			n.learn(n.view + 1)
		}
	}
}

// askOwner lets a node ask whether the room has an owner. The answer counts only if both nodes know
// the same version of the ring.
func (t *scheduler) askOwner() {
	if n := t.awake(); n != nil {
		t.w.askOwner(n, t.room())
	}
}

func (w *world) askOwner(n *simNode, room int) {
	i := n.doc().owner(room)
	if i < 0 {
		return
	}
	o := w.nodes[i]
	if !o.up || o.paused || w.net.cut[i][n.index] || w.net.cut[n.index][i] || o.present() != n.present() {
		return
	}
	if c := o.cores[room]; c != nil {
		if _, ok := c.Owner(); ok && o.owns[room].vacant == 0 {
			n.ownedUnder[room] = n.present()
		}
	}
}

// report lets a node report that it has handed over its rooms.
func (t *scheduler) report() {
	if n := t.awake(); n != nil {
		t.w.report(n)
	}
}

func (w *world) report(n *simNode) {
	now := n.present()
	for room := range n.cores {
		if n.stores(room) && n.ownedUnder[room] < now {
			return
		}
	}
	if r := w.rings.done[n.index]; r.ring < now || r.life != n.life {
		w.rings.done[n.index] = report{now, n.life}
		w.tracef("%s reports ring %d", n.name, now)
	}
}

// transfer sends a snapshot of a durable replica to another node, or only its digest.
func (t *scheduler) transfer() {
	from, to, room := t.awake(), t.node(), t.room()
	if from == nil || from == to {
		return
	}
	d := from.disk.rooms[room]
	if d.fence.Accepted <= t.w.observers[room].forgotten || d.damaged {
		return
	}
	m := replication.Transfer{
		Accepted: d.fence.Accepted, AcceptedRing: d.fence.AcceptedRing, Birth: d.fence.Birth,
		Snapshot: copyOf(d),
	}
	if t.w.rng.IntN(2) == 0 {
		m = digested(m)
	}
	t.w.net.send(simMessage{room: room, from: from.index, to: to.index, message: m})
}

// digested returns the message with a digest in place of the contents.
func digested(m replication.Transfer) replication.Transfer {
	m.Digest = replication.DigestOf(&m.Snapshot)
	m.Snapshot = persistence.Snapshot{Head: m.Snapshot.Head}
	return m
}
