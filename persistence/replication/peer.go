package replication

import (
	"math"

	"github.com/parlor-sse/parlor/persistence"
)

const (
	maxAppendBytes  = 256 << 10 // of turns in one message; a single turn may be larger
	maxUnackedTurns = 64        // turns that a member gets one by one, without acknowledging them
	maxUnackedBytes = 1 << 20   // size of these turns
	maxTimeouts     = 2         // after more timeouts, a member is only asked what it has
)

// phase says what the owner does with a member.
type phase uint8

const (
	asking    phase = iota // the owner asks what the member has (Prepare)
	syncing                // the owner sends the log with which it began (Sync)
	appending              // the member follows the owner, and gets new turns (Append)
)

// peer is what the owner knows about a member.
type peer struct {
	member Member
	phase  phase
	life   uint64 // newest life under which it answered

	// While syncing.
	promise nodePromise // what it had before
	// snapshot is the snapshot that was sent, or nil if turns were sent. The same one is sent
	// again if the member does not answer.
	snapshot  *persistence.Snapshot
	syncTurn  uint64 // newest turn that was sent
	syncBytes uint64

	// While appending: acked <= sent.
	acked uint64 // newest turn that the member acknowledged, under its newest life
	sent  uint64 // newest turn that was sent
	large uint64 // newest turn that was sent and is as large as a whole message

	// These count towards a quorum. They are from answers under the life that the replica set
	// names.
	counts  bool   // it has acknowledged something
	counted uint64 // newest turn that it acknowledged
	checked uint64 // newest round of checks that it answered

	forgot bool // it has removed its replica

	retry    retryTimer
	timeouts int    // since it last answered something new
	gap      uint64 // first turn that it reported as missing and was sent again; 0 for none
}

// caughtUp reports whether the member has all turns before next.
func (p *peer) caughtUp(next uint64) bool { return p.phase == appending && p.acked+1 >= next }

// startSync begins to sync a member that has what the promise says. A damaged replica needs a new
// snapshot, even if one was sent before.
func (p *peer) startSync(promise nodePromise) {
	if p.phase, p.promise = syncing, promise; promise.Damaged {
		p.snapshot = nil
	}
}

// answered resets the timeouts, because the member has answered something new.
func (p *peer) answered() {
	p.retry.reset()
	p.timeouts, p.gap = 0, 0
}

// isCurrentLife reports whether an answer comes from the newest known life of the member. If the
// life is higher, it becomes the newest, and the member may have lost everything that it had
// acknowledged.
func (p *peer) isCurrentLife(life uint64) bool {
	if life > p.life {
		if p.life != 0 {
			p.acked, p.sent = 0, 0
		}
		p.life = life
	}
	return life == p.life
}

// onLatePromise handles the promise of a member that did not answer in time, or that has lost data.
func (c *Core) onLatePromise(from string, m Promise) {
	p := c.owner.peer(from)
	if p == nil || !p.isCurrentLife(m.Life) || p.phase != asking {
		return
	}
	if m.Accepted == m.Ballot.Epoch && m.AcceptedRing == c.owner.ballot.StartRing && !m.Damaged {
		// The member follows this owner already.
		c.onAck(from, Ack{Ballot: m.Ballot, Life: m.Life, Turn: m.Turn})
		return
	}
	p.startSync(nodePromise{from, m})
	p.answered()
	c.sendNext(p)
}

// onBehind handles the answer of a member that could not use a message.
func (c *Core) onBehind(from string, m Behind) {
	o := c.owner
	if o == nil || !o.ballot.same(m.Ballot) {
		return
	}
	p := o.peer(from)
	if p == nil || !p.isCurrentLife(m.Life) || p.phase == asking {
		return
	}
	if m.Accepted != o.ballot.Epoch {
		p.phase = asking
		c.sendNext(p)
		return
	}
	// If messages arrive in the wrong order, the member sends several of these answers. It is
	// enough to send the turns again once.
	if p.phase != appending || p.gap == m.Turn+1 || m.Turn >= p.sent {
		return
	}
	p.gap, p.sent = m.Turn+1, max(m.Turn, p.acked)
	c.sendTurns(p)
}

// sendNext sends the member what it needs next.
func (c *Core) sendNext(p *peer) {
	switch p.phase {
	case asking:
		c.send(p.member.Node, Prepare{Ballot: c.owner.ballot})
	case syncing:
		c.send(p.member.Node, c.syncFor(p))
	case appending:
		c.sendTurns(p)
	}
}

// syncFor returns the Sync that makes the member follow the owner. It has the turns that the member
// lacks if the member's log is the beginning of the owner's, and a snapshot otherwise.
//
// A large snapshot may be on its way for a long time while the room gets new turns. It is not
// replaced by a newer one until the member has it, as long as the turns after it are in memory.
func (c *Core) syncFor(p *peer) Sync {
	o, l := c.owner, c.ownerLog()
	s := Sync{Ballot: o.ballot, Birth: o.birth}
	if had := &p.promise; c.needsOnlyTurns(had) {
		s.BaseAccepted, s.BaseTurn = had.Accepted, had.Turn
		s.Turns = l.turns(had.Turn, o.start.turn, math.MaxUint64)
		p.snapshot, p.syncTurn, p.syncBytes = nil, o.start.turn, l.turnBytes(had.Turn, o.start.turn)
		return s
	}
	if p.snapshot == nil || !l.hasTurnsAfter(p.snapshot.Turn) {
		snapshot := l.snapshot(maxAppendBytes)
		p.snapshot, p.syncTurn, p.syncBytes = &snapshot, snapshot.Turn, l.snapshotBytes()
	}
	s.Snapshot = *p.snapshot
	return s
}

// needsOnlyTurns reports whether a replica with that promise can be synced without a snapshot: it
// holds the beginning of the log with which the owner began, and the turns that it lacks can be
// sent from memory.
func (c *Core) needsOnlyTurns(p *nodePromise) bool {
	start := c.owner.start
	sameOwner := !p.Damaged && p.AcceptedRing == start.ring && p.Accepted == start.epoch
	return sameOwner && p.Accepted != 0 && p.Turn <= start.turn && c.ownerLog().canSendTurns(p.Turn, start.turn)
}

// mayTakeMore reports whether the member may be sent another turn before it has acknowledged the
// earlier ones. Turns that wait are sent together after the next acknowledgement, which is cheaper.
// After a large turn, nothing is sent until the member has acknowledged that turn.
func (c *Core) mayTakeMore(p *peer) bool {
	return p.sent-p.acked < maxUnackedTurns && c.ownerLog().turnBytes(p.acked, p.sent) < maxUnackedBytes &&
		(p.large <= p.acked || p.large > p.sent)
}

// sendTurns sends new turns to a member that follows the owner, as many as the member may take now.
// If these turns are no longer in memory, the member gets a snapshot.
func (c *Core) sendTurns(p *peer) {
	o, l := c.owner, c.ownerLog()
	for p.sent < l.head.Turn {
		if !l.hasTurnsAfter(p.sent) {
			p.startSync(nodePromise{})
			c.sendNext(p)
			return
		}
		if p.sent > p.acked && l.turnBytes(p.acked, p.sent) >= maxAppendBytes {
			return // the next turns follow when these are acknowledged
		}
		m := Append{Ballot: o.ballot, First: p.sent + 1, Turns: l.turns(p.sent, l.head.Turn, maxAppendBytes)}
		p.sent += uint64(len(m.Turns))
		if l.turnBytes(p.sent-1, p.sent) >= maxAppendBytes {
			p.large = p.sent
		}
		c.send(p.member.Node, m)
	}
}

// neededAfter returns the number of a turn. The turns after it have to stay in memory, because
// members that are being brought up to date need them. Members that do not answer are ignored:
// nobody knows whether they will come back.
func (c *Core) neededAfter() uint64 {
	turn := c.log.head.Turn
	if c.owner == nil {
		return turn
	}
	for i := range c.owner.peers {
		switch p := &c.owner.peers[i]; {
		case p.member.Node == c.opts.Self:
		case p.phase == appending:
			turn = min(turn, p.acked)
		case p.phase == syncing || p.snapshot != nil:
			turn = min(turn, p.syncTurn)
		}
	}
	return turn
}

// resendToPeers sends again what members have not acknowledged in time. After several timeouts, it
// only asks the member what it has, because that message is small. It also repeats the present
// round of checks.
func (c *Core) resendToPeers() {
	o := c.owner
	for i := range o.peers {
		p := &o.peers[i]
		if p.caughtUp(o.next) || !p.retry.expired(c.unackedBytes(p)) {
			continue
		}
		if p.timeouts++; p.timeouts > maxTimeouts {
			p.phase, p.snapshot = asking, nil
		}
		p.sent = p.acked
		c.sendNext(p)
	}
	if o.checks.open > 0 && o.checks.retry.expired(0) {
		c.sendChecks()
	}
}

// unackedBytes returns how many bytes the member was sent and has not acknowledged.
func (c *Core) unackedBytes(p *peer) uint64 {
	switch p.phase {
	case syncing:
		return p.syncBytes
	case appending:
		return c.ownerLog().turnBytes(p.acked, p.sent)
	}
	return 0
}
