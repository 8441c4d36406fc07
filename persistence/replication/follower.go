package replication

import (
	"bytes"
	"math"

	"github.com/parlor-sse/parlor/persistence"
)

// rank returns how up to date this node's own replica is. It is zero if the replica can't be used.
func (c *Core) rank() rank {
	if c.unusable {
		return rank{}
	}
	return rank{c.fence.AcceptedRing, c.fence.Accepted, c.log.head.Turn}
}

// follows reports whether the replica follows the owner with this ballot, so that the owner's next
// turns can be added.
func (c *Core) follows(b Ballot) bool {
	f := &c.fence
	return f.Accepted == b.Epoch && f.AcceptedRing == b.StartRing && !c.damaged
}

// refuses reports whether the replica must refuse this ballot, because of what it has promised or
// because the replica set has changed.
func (c *Core) refuses(b Ballot) bool {
	f := &c.fence
	if b.Ring < f.Ring || c.setHasChanged(b.Ring) {
		return true
	}
	if f.Promised == 0 {
		return b.Epoch <= c.floor
	}
	if b.Epoch != f.Promised {
		return b.Epoch < f.Promised
	}
	// After a Transfer, Holder is 0: the epoch was not promised to any process yet.
	return f.Holder != 0 && b.Holder != f.Holder
}

// setHasChanged reports whether the room's replica set may have changed since that version of the
// ring. This is true for every retired version. So ballots under retired rings are refused even for
// rooms that this node does not know.
func (c *Core) setHasChanged(ring uint64) bool {
	now := c.present()
	if ring >= now.Ring {
		return false
	}
	for _, set := range c.sets {
		if set.Ring == ring {
			return !set.Equal(now)
		}
	}
	return true
}

// admits reports whether messages with this ballot are accepted. If the ballot is refused, the
// sender gets a Refuse.
func (c *Core) admits(from string, b Ballot) bool {
	if b.Holder == 0 || b.Epoch == 0 || b.StartRing > b.Ring {
		c.dropped++
		return false
	}
	if c.refuses(b) {
		c.send(from, Refuse{Ballot: b, Promised: c.promised(), Ring: max(c.fence.Ring, c.present().Ring)})
		return false
	}
	return true
}

// admitsWrite is like admits, for messages that cause a write. It also drops messages of other
// nodes while too many writes wait for the disk.
func (c *Core) admitsWrite(from string, b Ballot) bool {
	if !c.admits(from, b) {
		return false
	}
	if from != c.opts.Self && c.pending.full() {
		c.dropped++
		return false
	}
	return true
}

// promise makes the replica promise to accept nothing more from lower ballots, and reports whether
// that changed the fence.
func (c *Core) promise(b Ballot) bool {
	f := c.fence
	f.Promised, f.Holder, f.Ring = b.Epoch, b.Holder, max(f.Ring, b.Ring)
	changed := f != c.fence
	c.setFence(f)
	return changed
}

// setFence sets the fence. If the new fence refuses the ballot of this node, the node's own
// ownership ends.
func (c *Core) setFence(f persistence.Fence) {
	c.fence = f
	if own, ok := c.ownBallot(); ok && c.refuses(own) {
		c.stepDown(ReasonFenced)
	}
}

func (c *Core) onPrepare(from string, m Prepare) {
	if !c.admitsWrite(from, m.Ballot) {
		return
	}
	if m.Peek && c.blank() {
		c.pending.sendWhenDurable(from, Promise{Ballot: m.Ballot, Life: c.opts.Life, Peeked: true}, c)
		return
	}
	if c.promise(m.Ballot) {
		c.writeFence()
	}
	c.pending.sendWhenDurable(from, c.promiseFor(m.Ballot), c)
}

// promiseFor returns the Promise for the ballot. It says what the replica holds. For a torn
// replica, it says what the replica held before the damage.
func (c *Core) promiseFor(b Ballot) Promise {
	r := c.rank()
	if c.torn {
		r = c.heldBefore
	}
	return Promise{
		Ballot:       b,
		Life:         c.opts.Life,
		Accepted:     r.epoch,
		AcceptedRing: r.ring,
		Birth:        c.fence.Birth,
		Turn:         r.turn,
		Last:         c.log.head.Last,
		Bytes:        c.log.snapshotBytes(),
		Damaged:      c.damaged,
		Torn:         c.torn,
	}
}

func (c *Core) onFetch(from string, m Fetch) {
	if !c.admitsWrite(from, m.Ballot) {
		return
	}
	if c.torn {
		// The damage was found after the promise. The candidate has to choose again.
		c.pending.sendWhenDurable(from, c.promiseFor(m.Ballot), c)
		return
	}
	l := &c.log
	answer := Fetched{Ballot: m.Ballot, Accepted: c.rank().epoch, Damaged: c.damaged}
	if m.Accepted != 0 && m.Accepted == answer.Accepted && l.canSendTurns(m.After, l.head.Turn) {
		answer.Partial = true
		answer.Turns = l.turns(m.After, l.head.Turn, math.MaxUint64)
	} else {
		answer.Snapshot = l.snapshot(math.MaxUint64)
	}
	c.pending.sendWhenDurable(from, answer, c)
}

// onSync makes the replica follow the owner, and gives the replica the log with which the owner
// begins.
func (c *Core) onSync(from string, m Sync) {
	if !c.admitsWrite(from, m.Ballot) {
		return
	}
	isSnapshot := m.BaseAccepted == 0
	switch known := m.Snapshot.Turn <= c.log.head.Turn; {
	case c.follows(m.Ballot) && (!isSnapshot || known):
		if c.promise(m.Ballot) {
			c.writeFence()
		}
		c.ack(from, m.Ballot)
	case !isSnapshot:
		c.extend(from, m)
	case c.damaged && c.heldBefore.compare(rank{m.Ballot.StartRing, m.Ballot.Epoch, m.Snapshot.Turn}) > 0:
		c.sendBehind(from, m.Ballot) // an old message, which lacks acknowledged turns
	default:
		if m.Snapshot.Last.Epoch > m.Ballot.Epoch || !c.install(m.Snapshot, c.fenceUnder(m)) {
			c.dropped++
			return
		}
		c.ack(from, m.Ballot)
	}
}

// fenceUnder returns the fence of a replica that follows the owner.
func (c *Core) fenceUnder(m Sync) persistence.Fence {
	return persistence.Fence{
		Promised: m.Ballot.Epoch, Holder: m.Ballot.Holder, Ring: max(c.fence.Ring, m.Ballot.Ring),
		Accepted: m.Ballot.Epoch, AcceptedRing: m.Ballot.StartRing, Birth: m.Birth,
	}
}

// extend adds the turns that the replica lacks, and then makes the replica follow the owner. If the
// node crashes between these writes, the replica still follows the previous owner, and has more
// turns of that owner's log.
func (c *Core) extend(from string, m Sync) {
	if c.fence.Accepted != m.BaseAccepted || c.log.head.Turn != m.BaseTurn || c.damaged {
		c.sendBehind(from, m.Ballot)
		return
	}
	if !c.log.accepts(m.BaseTurn+1, m.Turns, m.Ballot.Epoch) {
		c.dropped++
		return
	}
	for i := range m.Turns {
		c.log.add(&m.Turns[i])
		c.writeTurn(&m.Turns[i])
	}
	c.setFence(c.fenceUnder(m))
	c.writeFence()
	c.ack(from, m.Ballot)
}

// install replaces the replica and its fence in one write, if both are valid.
func (c *Core) install(s persistence.Snapshot, f persistence.Fence) bool {
	if !c.validSnapshot(s, f) {
		return false
	}
	c.write(persistence.Write{Copy: &s, Fence: &f})
	c.log = newLog(s, &c.opts)
	c.damaged, c.unusable, c.torn = false, false, false
	c.setFence(f)
	return true
}

// onAppend adds the owner's next turns.
func (c *Core) onAppend(from string, m Append) {
	if !c.admitsWrite(from, m.Ballot) {
		return
	}
	if !c.follows(m.Ballot) || c.fence.Promised == m.Ballot.Epoch && c.fence.Holder != m.Ballot.Holder {
		c.sendBehind(from, m.Ballot)
		return
	}
	first, turns := m.First, m.Turns
	for len(turns) > 0 && first <= c.log.head.Turn { // the replica has these already
		first, turns = first+1, turns[1:]
	}
	if len(turns) > 0 && first != c.log.head.Turn+1 {
		c.sendBehind(from, m.Ballot)
		return
	}
	if !c.log.accepts(first, turns, m.Ballot.Epoch) {
		c.dropped++
		return
	}
	for i := range turns {
		c.log.add(&turns[i])
		c.writeTurn(&turns[i])
		c.ack(from, m.Ballot)
	}
	if len(turns) == 0 {
		c.ack(from, m.Ballot)
	}
}

// ack acknowledges all turns of the log to the owner, once they are durable.
func (c *Core) ack(to string, b Ballot) { c.pending.ackWhenDurable(to, b, c.log.head.Turn, c) }

// sendBehind tells an owner what the replica has. A damaged replica follows no owner.
func (c *Core) sendBehind(to string, b Ballot) {
	m := Behind{Ballot: b, Life: c.opts.Life, Turn: c.log.head.Turn}
	if c.follows(b) && c.fence.Holder == b.Holder {
		m.Accepted = c.fence.Accepted
	}
	c.send(to, m)
}

// onCheck answers if the replica has promised nothing higher. This needs no write: a promise that
// was sent before a crash was on disk before that.
func (c *Core) onCheck(from string, m Check) {
	if c.admits(from, m.Ballot) {
		c.send(from, Checked{Ballot: m.Ballot, Life: c.opts.Life, Round: m.Round})
	}
}

// Needs reports whether a Transfer would change this replica: it is more up to date, and breaks no
// promise.
func (c *Core) Needs(m Transfer) bool {
	if _, busy := c.ownBallot(); busy || c.fenceLost || m.Accepted == 0 || c.fence.Promised > m.Accepted {
		return false
	}
	offered := rank{m.AcceptedRing, m.Accepted, m.Snapshot.Turn}
	if c.damaged {
		return c.heldBefore.compare(offered) <= 0
	}
	return c.rank().compare(offered) < 0
}

// onTransfer takes a snapshot from another node if this replica needs it. After that, the
// snapshot's epoch counts as promised, but to no process, because the owner with this epoch may
// still ask for the promise.
func (c *Core) onTransfer(m Transfer) {
	if !c.Needs(m) {
		return
	}
	f := c.fence
	if f.Promised < m.Accepted {
		f.Promised, f.Holder = m.Accepted, 0
	}
	f.Ring = max(f.Ring, m.AcceptedRing)
	f.Accepted, f.AcceptedRing, f.Birth = m.Accepted, m.AcceptedRing, max(f.Birth, m.Birth)
	switch {
	case c.pending.full() || m.Snapshot.Last.Epoch > m.Accepted:
		c.dropped++
	case len(m.Digest) > 0:
		c.keep(m.Digest, f)
	case !c.install(m.Snapshot, f):
		c.dropped++
	}
}

// keep has the effect of install for a snapshot with this digest, if the replica holds the same. It
// writes only the fence.
func (c *Core) keep(digest []byte, f persistence.Fence) {
	if c.damaged {
		return
	}
	s := c.log.snapshot(0)
	if !bytes.Equal(DigestOf(&s), digest) {
		return
	}
	c.log = newLog(s, &c.opts)
	c.setFence(f)
	c.writeFence()
}

const (
	// maxPendingWrites limits the writes that other nodes can cause while the disk is behind. The
	// turns that this node proposes as the owner are limited by the code that proposes them.
	maxPendingWrites = 1 << 14
	maxAckRuns       = 256
	maxHeldAnswers   = 8
)

// pendingWrites counts the writes that are not durable yet. It holds back answers until the writes
// before them are durable. Writes become durable in their order.
type pendingWrites struct {
	written uint64 // how many writes the core has asked for
	durable uint64 // how many of them are durable; <= written

	// Acknowledgements that wait. All are for the owner with the highest ballot.
	ackTo  string
	ballot Ballot
	runs   []ackRun

	answers []heldAnswer
}

// ackRun says which turn becomes durable with which write: write number `write` makes turn number
// `turn` durable, the next write makes the next turn durable, and so on, for n writes.
type ackRun struct{ write, turn, n uint64 }

// heldAnswer is an answer that waits for a write.
type heldAnswer struct {
	write uint64
	send  Send
}

func (p *pendingWrites) none() bool {
	return p.written == p.durable && len(p.runs) == 0 && len(p.answers) == 0
}

// full reports whether so many writes or acknowledgements wait that other nodes may not cause more.
func (p *pendingWrites) full() bool {
	return p.written-p.durable >= maxPendingWrites || len(p.runs) >= maxAckRuns
}

// ackWhenDurable acknowledges the turn once all writes so far are durable.
func (p *pendingWrites) ackWhenDurable(to string, b Ballot, turn uint64, c *Core) {
	if p.ackTo != to || !p.ballot.same(b) {
		p.runs = p.runs[:0]
	}
	p.ackTo, p.ballot = to, b
	if n := len(p.runs); n > 0 {
		run := &p.runs[n-1]
		switch lastWrite, lastTurn := run.write+run.n-1, run.turn+run.n-1; {
		case lastWrite == p.written && lastTurn == turn:
			return // this acknowledgement waits already
		case lastWrite+1 == p.written && lastTurn+1 == turn:
			run.n++
			p.sendAck(c)
			return
		}
	}
	p.runs = append(p.runs, ackRun{write: p.written, turn: turn, n: 1})
	p.sendAck(c)
}

// sendWhenDurable sends an answer other than Ack once all writes so far are durable. If
// an earlier answer of the same type to the same node still waits, the new one replaces it.
func (p *pendingWrites) sendWhenDurable(to string, m Message, c *Core) {
	if p.durable >= p.written {
		c.send(to, m)
		return
	}
	for i := range p.answers {
		if p.answers[i].send.To == to && isPromise(p.answers[i].send.Message) == isPromise(m) {
			p.answers = append(p.answers[:i], p.answers[i+1:]...)
			break
		}
	}
	if len(p.answers) == maxHeldAnswers {
		p.answers = p.answers[1:]
		c.dropped++
	}
	p.answers = append(p.answers, heldAnswer{write: p.written, send: Send{To: to, Message: m}})
}

func isPromise(m Message) bool {
	_, ok := m.(Promise)
	return ok
}

// durableWrites is called when the next n writes are durable. It sends the answers that waited for
// them.
func (p *pendingWrites) durableWrites(n int, c *Core) {
	p.durable = min(p.written, p.durable+uint64(max(0, n)))
	p.sendAck(c)
	for len(p.answers) > 0 && p.answers[0].write <= p.durable {
		c.out.Sends = append(c.out.Sends, p.answers[0].send)
		p.answers = p.answers[1:]
	}
}

// sendAck acknowledges the newest turn that has become durable, if there is one since the last
// acknowledgement.
func (p *pendingWrites) sendAck(c *Core) {
	var turn uint64
	found := false
	for len(p.runs) > 0 && p.runs[0].write <= p.durable {
		run := &p.runs[0]
		done := min(run.n, p.durable+1-run.write)
		turn, found = run.turn+done-1, true
		if done < run.n {
			run.write, run.turn, run.n = run.write+done, run.turn+done, run.n-done
			break
		}
		p.runs = p.runs[:copy(p.runs, p.runs[1:])]
	}
	if found {
		c.send(p.ackTo, Ack{Ballot: p.ballot, Life: c.opts.Life, Turn: turn})
	}
}
