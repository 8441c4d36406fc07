package replication_test

import (
	"slices"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// ownerRef identifies the owner that a replica follows.
type ownerRef struct{ ring, epoch uint64 }

func (o ownerRef) below(p ownerRef) bool {
	return o.ring < p.ring || o.ring == p.ring && o.epoch < p.epoch
}

// observer records everything that happens to a room, for the checks.
type observer struct {
	turns         map[uint32]*modelTurn // all proposed turns, by token
	proposed      map[place]*modelTurn  // the same, by epoch and number
	committed     []committedTurn       // committed[i] is turn i+1
	owned         map[uint64]bool       // epochs under which somebody owned the room
	top           ownedAt               // the ownership with the highest epoch
	logs          map[ownerRef][]uint32 // for each owner, the tokens of the turns of its followers
	marks         [][]durableMark       // for each node, what was ever durable on its disk
	forgotten     uint64                // highest epoch under which an owner began to forget the room
	forgottenRing uint64                // version of the ring at that time
	doomed        bool                  // the next owner may begin with nothing
}

// place says where an owner proposed a turn: under which epoch, and with which number.
type place struct{ epoch, turn uint64 }

// committedTurn is a committed turn and the lowest epoch known to have committed it.
type committedTurn struct {
	*modelTurn
	under uint64
}

type ownedAt struct{ epoch, turn uint64 }

// durableMark says that a node had all turns up to this one on its disk, while it followed the
// owner with this epoch and its store had this life.
type durableMark struct{ epoch, life, turn uint64 }

func newObserver(nodes int) *observer {
	return &observer{
		turns:    map[uint32]*modelTurn{},
		proposed: map[place]*modelTurn{},
		owned:    map[uint64]bool{},
		logs:     map[ownerRef][]uint32{},
		marks:    make([][]durableMark, nodes),
	}
}

// durableAt counts the members that had all turns up to this one on their disks, under the lives
// that the replica set names.
func (g *observer) durableAt(c replication.ReplicaSet, epoch, turn uint64) int {
	n := 0
	for _, m := range c.Members {
		for _, r := range g.marks[nodeIndex(m.Node)] {
			if r.epoch == epoch && r.life == m.Life && r.turn >= turn {
				n++
				break
			}
		}
	}
	return n
}

// find returns the newest turn of a snapshot, or nil if it has none. It returns false if nobody has
// proposed that turn.
func (g *observer) find(c *persistence.Snapshot) (*modelTurn, bool) {
	if c.Turn == 0 {
		return nil, true
	}
	m, ok := g.turns[newest(c)]
	return m, ok
}

func (w *world) checkProposed(n *simNode, room int, m *modelTurn) {
	g := w.observers[room]
	at := place{m.epoch, m.number}
	if other := g.proposed[at]; other != nil {
		w.fail("%s proposes %d as turn %v, which is %d", n.name, m.token, at, other.token)
	}
	g.proposed[at], g.turns[m.token] = m, m
}

// commit records a committed turn. It fails if another turn has this number, or if a turn before it
// is not committed.
func (w *world) commit(n *simNode, g *observer, m *modelTurn, under uint64) {
	done := uint64(len(g.committed))
	switch {
	case m.number <= done:
		f := &g.committed[m.number-1]
		if f.modelTurn != m {
			w.fail("%s has %d as turn %d, where %d is committed under %d", n.name, m.token, m.number, f.token, f.under)
		}
		f.under = min(f.under, under)
	case m.number == done+1:
		if done > 0 && g.committed[done-1].epoch > m.epoch {
			w.fail("%s commits turn %d of epoch %d after one of %d", n.name, m.number, m.epoch, g.committed[done-1].epoch)
		}
		g.committed = append(g.committed, committedTurn{m, under})
	default:
		w.fail("%s commits turn %d, before which only %d are committed", n.name, m.number, done)
	}
}

// commitAll records that a turn and all turns before it are committed.
func (w *world) commitAll(n *simNode, g *observer, m *modelTurn, under uint64) {
	if m == nil {
		return
	}
	chain := make([]*modelTurn, m.number)
	for ; m != nil; m = m.parent {
		chain[m.number-1] = m
	}
	for _, m := range chain {
		if w.err == nil {
			w.commit(n, g, m, under)
		}
	}
}

// checkOwned checks a new owner. Its epoch must be new, and it must have everything that was
// committed under lower epochs. Everything that it has must have been proposed, and be durable on a
// quorum.
func (w *world) checkOwned(n *simNode, room int, e replication.Owned) {
	g, own := w.observers[room], &n.owns[room]
	if g.owned[e.Epoch] {
		w.fail("%s owns epoch %d, which was owned before", n.name, e.Epoch)
	}
	g.owned[e.Epoch] = true
	turn := e.Snapshot.Turn
	if !w.checkRebirth(n, room, e) {
		return
	}
	for i := len(g.committed); i > 0; i-- {
		if f := g.committed[i-1]; f.under < e.Epoch {
			if turn < f.number {
				w.fail("%s owns epoch %d up to turn %d, without turn %d of epoch %d", n.name, e.Epoch, turn, f.number, f.under)
			}
			break
		}
	}
	if w.checkLog(n, g, own, e); w.err != nil {
		return
	}
	if held := g.durableAt(own.config, e.Epoch, turn); held < own.config.Quorum() && !w.outcomeOnly {
		w.fail("%s owns epoch %d, but turn %d is durable on %d members", n.name, e.Epoch, turn, held)
	}
	if e.Epoch > g.top.epoch {
		g.top = ownedAt{e.Epoch, turn}
	} else if turn > g.top.turn {
		w.fail("%s owns epoch %d up to %d, after epoch %d was owned up to %d", n.name, e.Epoch, turn, g.top.epoch, g.top.turn)
	}
}

// checkLog checks that an owner begins with turns that were proposed, and records them as
// committed.
func (w *world) checkLog(n *simNode, g *observer, own *ownership, e replication.Owned) {
	log := e.Snapshot
	m, ok := g.find(&log)
	if !ok {
		w.fail("%s owns epoch %d up to turn %d, which nobody proposed", n.name, e.Epoch, log.Turn)
		return
	}
	if log.Lineage.Current() != e.Epoch || m == nil && len(log.Lineage) != 1 {
		w.fail("%s owns epoch %d under lineage %v", n.name, e.Epoch, log.Lineage)
	}
	if log.Lineage = nil; m != nil {
		log.Lineage = m.head.Lineage
		if !slices.Equal(e.Snapshot.Lineage, log.Lineage.Begin(e.Epoch, log.Last.Seq+1)) {
			w.fail("%s owns epoch %d under lineage %v, not %v and its own", n.name, e.Epoch, e.Snapshot.Lineage, log.Lineage)
		}
	}
	if err := m.differs(&log); err != nil {
		w.fail("%s owns epoch %d up to turn %d, but %v", n.name, e.Epoch, log.Turn, err)
	}
	if uint64(len(log.History)) < min(log.Last.Seq, uint64(w.history)) {
		w.fail("%s owns epoch %d with %d messages up to %v", n.name, e.Epoch, len(log.History), log.Last)
	}
	own.tip = m
	w.commitAll(n, g, m, e.Epoch)
}

// checkCommitted checks that what an owner commits is durable on a quorum, and that later owners
// have it.
func (w *world) checkCommitted(n *simNode, room int, e replication.Committed) {
	g, own := w.observers[room], &n.owns[room]
	if own.epoch <= g.forgotten {
		return // it learns late of commits in a life that has ended
	}
	if e.Turn >= own.next() || e.Turn <= own.committed {
		w.fail("%s commits %d after %d, before %d", n.name, e.Turn, own.committed, own.next())
		return
	}
	if own.epoch < g.top.epoch && e.Turn > g.top.turn {
		w.fail("%s commits %d under %d, after epoch %d was owned up to %d", n.name, e.Turn, own.epoch, g.top.epoch, g.top.turn)
	}
	held := g.durableAt(own.config, own.epoch, e.Turn)
	if !w.outcomeOnly && (held < own.config.Quorum() || e.Replicas > held) {
		w.fail("%s commits %d on %d members, it is durable on %d", n.name, e.Turn, e.Replicas, held)
	}
	for turn := own.committed + 1; turn <= e.Turn && w.err == nil; turn++ {
		w.commit(n, g, g.proposed[place{own.epoch, turn}], own.epoch)
	}
}

// checkConfirmed checks that a confirmed owner knows everything that was committed when it asked,
// by this owner or another one.
func (w *world) checkConfirmed(n *simNode, room int, e replication.Confirmed) {
	own := &n.owns[room]
	if e.N < 1 || e.N > len(own.reads) {
		w.fail("%s confirms %d of %d", n.name, e.N, len(own.reads))
		return
	}
	for _, committed := range own.reads[:e.N] {
		if own.committed < committed {
			w.fail("%s reads up to turn %d under epoch %d, after turn %d was committed", n.name, own.committed, own.epoch, committed)
		}
	}
	own.reads = own.reads[e.N:]
}

// checkWritten checks that a turn or a snapshot has what was proposed, and that a turn is the next
// one after those on the disk.
func (w *world) checkWritten(n *simNode, room int, before *simRoom, write *persistence.Write) {
	g := w.observers[room]
	switch {
	case w.outcomeOnly:
	case write.Copy != nil:
		m, ok := g.find(write.Copy)
		if !ok {
			w.fail("%s takes a snapshot up to turn %d, which nobody proposed", n.name, write.Copy.Turn)
		} else if err := m.differs(write.Copy); err != nil {
			w.fail("%s takes a snapshot up to turn %d, but %v", n.name, write.Copy.Turn, err)
		}
	case write.Turn != nil:
		m := g.turns[tokenOfTurn(write.Turn)]
		if m == nil || before.head.Turn+1 != m.number || !sameHead(write.Head, m.head) {
			w.fail("%s takes turn %d after turn %d with a head %+v", n.name, tokenOfTurn(write.Turn), before.head.Turn, write.Head)
		}
	}
}

// checkDisk checks what became durable. A fence must only rise, and replicas that follow the same
// owner must have the same turns.
func (w *world) checkDisk(n *simNode, room int, before, after *simRoom) {
	g := w.observers[room]
	b, a := before.fence, after.fence
	if w.outcomeOnly {
		return
	}
	if a.Promised < b.Promised || a.Ring < b.Ring || after.follows().below(before.follows()) {
		w.fail("%s: fence goes back from %+v to %+v", n.name, b, a)
	}
	if a.Accepted == 0 || after.damaged {
		return
	}
	c := copyOf(after)
	if m, ok := g.find(&c); ok {
		w.checkSameLog(n, g, after.follows(), m)
	}
	g.noteDurable(n, after)
}

// noteDurable records what a node has on its disk.
func (g *observer) noteDurable(n *simNode, r *simRoom) {
	if r.fence.Accepted == 0 || r.damaged {
		return
	}
	now := durableMark{r.fence.Accepted, n.life, r.head.Turn}
	marks := g.marks[n.index]
	if i := len(marks) - 1; i >= 0 && marks[i].epoch == now.epoch && marks[i].life == now.life {
		marks[i].turn = max(marks[i].turn, now.turn)
		return
	}
	g.marks[n.index] = append(marks, now)
}

// checkSameLog checks a replica that follows the owner o and whose newest turn is m. It must have
// the same turns as the other replicas that follow this owner.
func (w *world) checkSameLog(n *simNode, g *observer, o ownerRef, m *modelTurn) {
	if m == nil {
		return
	}
	known := g.logs[o]
	for uint64(len(known)) < m.number {
		known = append(known, 0)
	}
	g.logs[o] = known
	for ; m != nil; m = m.parent {
		switch at := &known[m.number-1]; *at {
		case m.token:
			return // the turns before it were checked before
		case 0:
			*at = m.token
		default:
			w.fail("%s follows %v with %d as turn %d, another replica has %d", n.name, o, m.token, m.number, *at)
			return
		}
	}
}

// checkSend checks that a message says only what is durable.
func (w *world) checkSend(n *simNode, room int, s replication.Send) {
	if w.outcomeOnly {
		return
	}
	disk := n.disk.rooms[room]
	switch m := s.Message.(type) {
	case replication.Promise:
		f := disk.fence
		if m.Peeked {
			return
		}
		if f.Promised < m.Ballot.Epoch || f.Promised == m.Ballot.Epoch && f.Holder != m.Ballot.Holder {
			w.fail("%s promises %v, durable is %+v", n.name, m.Ballot, f)
		}
		if !m.Damaged && disk.follows().below(ownerRef{m.AcceptedRing, m.Accepted}) {
			w.fail("%s promises what is not durable: %+v", n.name, m)
		}
		if o := (ownerRef{m.AcceptedRing, m.Accepted}); !m.Damaged && disk.follows() == o && disk.head.Turn < m.Turn {
			w.fail("%s promises turn %d, durable is %d", n.name, m.Turn, disk.head.Turn)
		}
	case replication.Ack:
		for _, r := range w.observers[room].marks[n.index] {
			if r.epoch == m.Ballot.Epoch && r.life == m.Life && r.turn >= m.Turn {
				return
			}
		}
		w.fail("%s acknowledges %d under %v, which is not durable", n.name, m.Turn, m.Ballot)
	}
}

// checkStep checks that a core accepts nothing that its durable promise forbids.
func (w *world) checkStep(n *simNode, room int, in replication.Input, eff replication.Effects) {
	if w.outcomeOnly {
		return
	}
	r, ok := in.(replication.Receive)
	if !ok || len(eff.Writes) == 0 {
		return
	}
	var c replication.Ballot
	switch m := r.Message.(type) {
	case replication.Prepare:
		c = m.Ballot
	case replication.Sync:
		c = m.Ballot
	case replication.Append:
		c = m.Ballot
	default:
		return
	}
	f := n.disk.rooms[room].fence
	if slices.ContainsFunc(n.disk.pending, func(p simWrite) bool { return p.room == room && p.write.Forget }) {
		f.Ring = 0 // the floor keeps only the epoch
	}
	if c.Epoch < f.Promised || c.Epoch == f.Promised && f.Holder != 0 && c.Holder != f.Holder || c.Ring < f.Ring {
		w.fail("%s accepts %v, although it promised %+v", n.name, c, f)
	}
}
