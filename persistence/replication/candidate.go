package replication

import (
	"slices"

	"github.com/parlor-sse/parlor/persistence"
)

const (
	// maxTicks is how many ticks an attempt to own a room may take.
	maxTicks = 100
	// maxBallots is how many ballots an attempt to own a room may try.
	maxBallots = 8
)

// attempt is an attempt to own the room. It may take several ballots.
type attempt struct {
	now        uint64 // latest known time, in unix milliseconds
	peek       uint32 // as in Acquire; 0 once the members have to promise
	continues  bool   // as Continue in Acquire
	ballots    int    // tried so far
	highest    uint64 // highest epoch that is known to be promised
	ticks      int    // since the attempt began
	extraTicks int    // allowed in addition to maxTicks, because large snapshots take time
}

// candidate is the state of a node that tries to own the room. The node collects promises, and then
// fetches the most up-to-date replica if that is not its own.
type candidate struct {
	attempt
	ballot   Ballot
	promises []nodePromise

	// The replica with which to begin, once there are enough promises.
	source      string // node that was asked for it last; "" for none
	sourceRank  rank
	sourceBytes uint64
	asked       []string // nodes that were asked for it
	torn        bool     // committed turns may be on torn replicas only

	retry retryTimer
}

// acquire begins an attempt to own the room, unless the node already owns the room or tries to.
func (c *Core) acquire(in Acquire) {
	if _, busy := c.ownBallot(); busy {
		return
	}
	switch {
	case c.fenceLost:
		c.stepDown(ReasonNoQuorum)
	case !c.present().first(c.opts.Self):
		c.stepDown(ReasonMoved)
	default:
		c.startBallot(attempt{now: in.Now, peek: in.Peek, continues: in.Continue})
	}
}

// attempt returns the present attempt, or the one that led to the ownership.
func (c *Core) attempt() attempt {
	if c.candidate != nil {
		return c.candidate.attempt
	}
	return c.owner.attempt
}

// startBallot chooses an epoch above all that are known, and asks for promises. The epoch is also
// at least the time of the clock and the life of the store. So the node hardly ever chooses an
// epoch that was used before and that all nodes have forgotten. Safety does not depend on this.
func (c *Core) startBallot(a attempt) {
	c.candidate, c.owner = nil, nil
	a.highest = max(a.highest, c.promised())
	if !c.mayPeek() {
		a.peek = 0
	}
	epoch, ok := nextEpoch(a.highest)
	if a.ballots++; !ok || a.ballots > maxBallots {
		c.stepDown(ReasonFenced)
		return
	}
	epoch = max(epoch, a.now, c.opts.Life)
	ring := c.present().Ring
	c.candidate = &candidate{
		attempt: a,
		ballot:  Ballot{Epoch: epoch, Holder: c.opts.Incarnation, Ring: ring, StartRing: ring},
	}
	c.candidate.retry.reset()
	c.sendPrepares()
}

// startHigherBallot starts another ballot, after another process was promised the given epoch.
func (c *Core) startHigherBallot(promised uint64) {
	a := c.attempt()
	a.highest = max(a.highest, promised)
	c.startBallot(a)
}

// sendPrepares sends Prepare to every member that has not promised yet.
func (c *Core) sendPrepares() {
	for _, node := range c.notPromised() {
		c.send(node, Prepare{Ballot: c.candidate.ballot, Peek: c.candidate.peek != 0})
	}
}

// notPromised returns the members of all replica sets that have not promised yet.
func (c *Core) notPromised() []string {
	nodes := make([]string, 0, 8)
	for _, set := range c.sets {
		for _, m := range set.Members {
			if find(c.candidate.promises, m.Node) == nil && !slices.Contains(nodes, m.Node) {
				nodes = append(nodes, m.Node)
			}
		}
	}
	return nodes
}

func (c *Core) onPromise(from string, m Promise) {
	switch {
	case c.owner != nil && c.owner.ballot.same(m.Ballot) && !m.Peeked:
		c.onLatePromise(from, m)
	case c.candidate != nil && c.candidate.ballot.same(m.Ballot) && c.isMember(from) && c.takesPromise(m):
		k := c.candidate
		switch p := find(k.promises, from); {
		case p == nil:
			k.promises = append(k.promises, nodePromise{from, m})
		case m.Life > p.Life:
			p.Promise = m // the node restarted, and may have lost what it had
		case m.Life == p.Life && (&nodePromise{Promise: m}).condition() > p.condition():
			c.replacePromise(p, m) // the node restarted, and found damage
		default:
			return
		}
		if epoch := max(m.Accepted, m.Last.Epoch); epoch >= k.ballot.Epoch {
			// The epoch was used before, and perhaps only this member remembers that.
			c.startHigherBallot(epoch)
			return
		}
		c.chooseSource()
	}
}

// replacePromise replaces the promise of a replica that turned out to be damaged. The candidate has
// to choose again, because the replica that it fetches may no longer be the best.
func (c *Core) replacePromise(p *nodePromise, m Promise) {
	p.Promise = m
	c.candidate.source, c.candidate.asked = "", nil
}

// chooseSource chooses the replica with which to begin, once enough members have promised. If it is
// the candidate's own, the candidate becomes the owner at once. Otherwise the candidate fetches it.
func (c *Core) chooseSource() {
	k := c.candidate
	sets := c.toRead(k.promises)
	for _, set := range sets {
		if !readable(set, k.promises) {
			return
		}
	}
	if !exclusive(c.present(), k.promises) {
		return
	}
	if k.continues && find(k.promises, c.opts.Self) == nil {
		return // only this node's own replica is certain to have all that was proposed
	}
	if k.peek != 0 {
		c.becomeVacant()
		return
	}
	best := c.bestReplica(sets, withoutRelics(c.sets, k.promises))
	if k.torn = best == nil; k.torn {
		if len(c.notPromised()) == 0 {
			c.stepDown(ReasonTorn)
		}
		return
	}
	if k.source != "" && best.rank() == k.sourceRank {
		return // the candidate fetches it already
	}
	k.sourceRank, k.sourceBytes = best.rank(), best.Bytes
	k.extraTicks = max(k.extraTicks, extraTicksFor(best.Bytes))
	if best.node == c.opts.Self {
		c.becomeOwner(&c.log)
		return
	}
	k.asked = k.asked[:0]
	c.fetch(best.node)
}

// fetch asks the node for its replica, or only for the turns that this node's own replica lacks.
func (c *Core) fetch(node string) {
	k := c.candidate
	k.source = node
	k.retry.reset()
	k.asked = append(k.asked, node)
	f := Fetch{Ballot: k.ballot}
	if c.isPartOf(k.sourceRank) {
		f.Accepted, f.After = c.fence.Accepted, c.log.head.Turn
	}
	c.send(node, f)
}

// isPartOf reports whether this node's own replica is the beginning of a replica with that rank.
func (c *Core) isPartOf(r rank) bool {
	own := c.rank()
	return !c.damaged && own.epoch != 0 && own.ring == r.ring && own.epoch == r.epoch && own.turn <= r.turn
}

// onFetched takes the replica from the first node that sends it.
func (c *Core) onFetched(from string, m Fetched) {
	k := c.candidate
	if k == nil || k.torn || !k.ballot.same(m.Ballot) || !slices.Contains(k.asked, from) || m.Accepted != k.sourceRank.epoch {
		return
	}
	if p := find(k.promises, from); m.Damaged && p.condition() == whole {
		promise := p.Promise
		promise.Damaged = true
		c.replacePromise(p, promise)
		c.chooseSource()
		return
	}
	if m.Partial {
		c.onFetchedTurns(m.Turns)
		return
	}
	if m.Snapshot.Turn != k.sourceRank.turn || m.Snapshot.Last.Epoch >= k.ballot.Epoch {
		return // not the promised replica, but the answer to an earlier Fetch
	}
	if !c.validSnapshot(m.Snapshot, persistence.Fence{Promised: k.ballot.Epoch}) {
		c.dropped++
		return
	}
	l := newLog(m.Snapshot, &c.opts)
	c.becomeOwner(&l)
}

// onFetchedTurns adds the turns that this node's own replica lacks, and makes the candidate the
// owner.
func (c *Core) onFetchedTurns(turns []persistence.Turn) {
	k, own := c.candidate, c.log.head.Turn
	if !c.isPartOf(k.sourceRank) || uint64(len(turns)) != k.sourceRank.turn-own {
		return
	}
	if !c.log.accepts(own+1, turns, k.ballot.Epoch-1) {
		c.dropped++
		return
	}
	l := c.log.clone()
	for i := range turns {
		l.add(&turns[i])
	}
	c.becomeOwner(&l)
}

// onRefuse handles the answer that this node's ballot is too low.
func (c *Core) onRefuse(from string, m Refuse) {
	own, ok := c.ownBallot()
	if !ok || !own.same(m.Ballot) {
		return
	}
	if c.owner != nil && c.owner.set.member(from) < 0 || !c.isMember(from) {
		return
	}
	switch {
	case m.Ring > own.Ring:
		c.stepDown(ReasonOldRing)
	case m.Promised < own.Epoch || m.Promised == own.Epoch && m.Ballot.Ring < own.Ring:
		// Only the Ring of the ballot was too old. It has risen since then.
	case c.owner != nil && c.owner.established:
		c.stepDown(ReasonFenced)
	default:
		c.startHigherBallot(m.Promised)
	}
}

// resendRequests sends again the requests that have no answer yet. If another node has an equal
// replica, the candidate asks that node for it.
func (c *Core) resendRequests() {
	k := c.candidate
	if !k.retry.expired(k.sourceBytes) {
		return
	}
	c.sendPrepares()
	if k.source == "" {
		return
	}
	for i := range k.promises {
		p := &k.promises[i]
		if p.rank() == k.sourceRank && !p.Damaged && !slices.Contains(k.asked, p.node) {
			c.fetch(p.node)
			return
		}
	}
	if len(k.asked) > 2*len(k.promises) {
		c.startBallot(k.attempt) // no node seems to have it any more
		return
	}
	c.fetch(k.asked[len(k.asked)-1])
}
