package replication

import (
	"math"
	"slices"

	"github.com/parlor-sse/parlor/persistence"
)

// owner is the state of a node that owns the room, or is about to own it. It numbers the turns of
// the room and sends them to the members. It is established when a quorum has the log with which it
// begins.
type owner struct {
	attempt
	ballot Ballot
	set    ReplicaSet // replica set when it became the owner; equal to the present one
	peers  []peer     // one for each member

	fetched *log   // log with which it begins, until the node's own replica has it; then nil
	start   rank   // rank of the replica with which it began
	birth   uint64 // epoch of the room's first owner

	established bool
	next        uint64 // number of the next turn
	committed   uint64 // newest committed turn
	checks      checks

	continued   bool // as in Owned
	vacant      bool // the room has nothing, and the members have promised nothing
	forgetting  bool // the members were asked to forget the room
	forgetRetry retryTimer
}

// becomeOwner makes the candidate an owner that begins with the log l, and sends this log to the
// members.
func (c *Core) becomeOwner(l *log) {
	k := c.candidate
	o := &owner{
		attempt: k.attempt, ballot: k.ballot, set: c.present(),
		fetched: l, start: k.sourceRank, next: l.head.Turn + 1,
	}
	own := c.rank()
	if o.continued = k.continues && !c.damaged && k.sourceRank == own && c.ownedAs == (rank{own.ring, own.epoch, 0}); o.continued {
		c.ownedAs = rank{k.ballot.StartRing, k.ballot.Epoch, 0}
	}
	o.extraTicks = max(o.extraTicks, extraTicksFor(l.snapshotBytes()))
	for i := range k.promises {
		o.birth = max(o.birth, k.promises[i].Birth)
	}
	if o.birth == 0 {
		o.birth = k.ballot.Epoch
	}
	o.peers = make([]peer, len(o.set.Members))
	c.candidate, c.owner = nil, o
	for i, m := range o.set.Members {
		p := &o.peers[i]
		p.member = m
		p.answered()
		promise := find(k.promises, m.Node)
		if m.Node == c.opts.Self {
			// The node's own replica has to follow the owner before anything is proposed, even
			// if the promise is not on its disk yet.
			promise = &nodePromise{m.Node, c.promiseFor(k.ballot)}
		}
		if promise != nil {
			p.life = promise.Life
			p.startSync(*promise)
			c.sendNext(p)
		}
	}
}

// ownerLog returns the log of the room. This is the log of the node's own replica, as soon as that
// has everything with which the owner begins.
func (c *Core) ownerLog() *log {
	if c.owner.fetched == nil || c.follows(c.owner.ballot) {
		c.owner.fetched = nil
		return &c.log
	}
	return c.owner.fetched
}

func (o *owner) peer(node string) *peer {
	for i := range o.peers {
		if o.peers[i].member.Node == node {
			return &o.peers[i]
		}
	}
	return nil
}

// allCaughtUp reports whether every member has all turns.
func (o *owner) allCaughtUp() bool {
	for i := range o.peers {
		if !o.peers[i].caughtUp(o.next) {
			return false
		}
	}
	return true
}

// propose adds the next turn to the room. This node's own replica gets it at once. A member gets it
// now if it was sent all earlier turns and may take more. Otherwise the member gets it later.
func (c *Core) propose(in Propose) {
	o := c.owner
	if o == nil || !o.established || o.vacant || o.forgetting {
		return
	}
	turns := []persistence.Turn{in.Turn}
	records := in.Turn.Records
	otherEpoch := len(records) > 0 && records[0].Epoch != o.ballot.Epoch && !o.continued
	if in.Number != o.next || otherEpoch || !c.log.accepts(o.next, turns, o.ballot.Epoch) {
		c.dropped++
		return
	}
	m := Append{Ballot: o.ballot, First: o.next, Turns: turns}
	large := turnSize(&in.Turn) >= maxAppendBytes
	o.next++
	for i := range o.peers {
		p := &o.peers[i]
		switch {
		case p.member.Node == c.opts.Self:
			p.sent = in.Number
			c.onAppend(c.opts.Self, m)
			continue
		case p.phase != appending || p.sent+1 != in.Number || !c.mayTakeMore(p):
			continue
		}
		p.sent = in.Number
		if large {
			p.large = in.Number
		}
		c.send(p.member.Node, m)
	}
}

func (c *Core) onAck(from string, m Ack) {
	o := c.owner
	if o == nil || !o.ballot.same(m.Ballot) || m.Turn >= o.next {
		return
	}
	p := o.peer(from)
	if p == nil {
		return
	}
	if m.Life == p.member.Life {
		p.counted = max(p.counted, m.Turn)
		p.counts = true
	}
	if p.isCurrentLife(m.Life) {
		if p.phase != appending {
			p.phase, p.sent, p.snapshot = appending, m.Turn, nil
			p.answered()
		}
		if m.Turn > p.acked {
			p.acked = m.Turn
			p.sent = max(p.sent, m.Turn)
			p.answered()
		}
	}
	c.commit()
	if c.owner == o {
		c.sendTurns(p)
	}
}

// commit commits the turns that a quorum has. Before the first commit, it establishes the owner.
func (c *Core) commit() {
	o := c.owner
	acked := make([]uint64, 0, 8)
	for i := range o.peers {
		if o.peers[i].counts {
			acked = append(acked, o.peers[i].counted)
		}
	}
	w := o.set.Quorum()
	if len(acked) < w {
		return
	}
	slices.Sort(acked)
	turn := acked[len(acked)-w]
	if !o.established {
		c.establish()
	}
	if turn <= o.committed {
		return
	}
	o.committed = turn
	replicas := 0
	for _, a := range acked {
		if a >= turn {
			replicas++
		}
	}
	c.out.Events = append(c.out.Events, Committed{Turn: turn, Replicas: replicas})
}

// establish reports that this node owns the room. It is called when a quorum has everything with
// which the owner begins.
func (c *Core) establish() {
	o := c.owner
	o.established, o.committed = true, o.start.turn
	c.ownedAs = rank{o.ballot.StartRing, o.ballot.Epoch, 0}
	s := c.ownerLog().snapshot(math.MaxUint64)
	s.Lineage = s.Lineage.Begin(o.ballot.Epoch, s.Last.Seq+1)
	if s.Storage == nil {
		s.Storage = persistence.NewStorage(nil)
	}
	c.out.Events = append(c.out.Events, Owned{Epoch: o.ballot.Epoch, Birth: o.birth, Snapshot: s, Continued: o.continued})
}

// checks has the questions whether this node is still the owner. Members are asked in rounds, one
// at a time. A question that comes during a round waits for the next one, because members may have
// answered this round before the question came.
type checks struct {
	waiting int    // questions for the next round
	open    int    // questions that the present round answers; 0 if there is no round
	round   uint64 // number of the newest round
	retry   retryTimer
}

// confirm asks the members whether this node is still the owner.
func (c *Core) confirm() {
	o := c.owner
	if o == nil || !o.established {
		return
	}
	o.checks.waiting++
	if o.checks.open == 0 {
		c.startRound()
	}
}

// startRound begins a round for all questions that wait. It does not ask this node's own replica:
// if that had promised a higher ballot, the ownership would have ended.
func (c *Core) startRound() {
	o := c.owner
	k := &o.checks
	k.round++
	k.open, k.waiting = k.waiting, 0
	k.retry.reset()
	if self := o.peer(c.opts.Self); self != nil && self.member.Life == c.opts.Life {
		self.checked = k.round
	}
	c.sendChecks()
	c.finishRound()
}

// sendChecks asks the members that have not answered this round.
func (c *Core) sendChecks() {
	o := c.owner
	for i := range o.peers {
		if p := &o.peers[i]; p.member.Node != c.opts.Self && p.checked < o.checks.round {
			c.send(p.member.Node, Check{Ballot: o.ballot, Round: o.checks.round})
		}
	}
}

func (c *Core) onChecked(from string, m Checked) {
	o := c.owner
	if o == nil || !o.ballot.same(m.Ballot) || m.Round != o.checks.round {
		return
	}
	if p := o.peer(from); p != nil && p.member.Life == m.Life {
		p.checked = o.checks.round
		c.finishRound()
	}
}

// finishRound ends the round when a quorum has answered.
func (c *Core) finishRound() {
	o := c.owner
	k := &o.checks
	n, w := 0, o.set.Quorum()
	for i := range o.peers {
		if o.peers[i].checked == k.round {
			n++
		}
	}
	if k.open == 0 || n < w {
		return
	}
	c.out.Events = append(c.out.Events, Confirmed{N: k.open})
	if k.open = 0; k.waiting > 0 {
		c.startRound()
	}
}
