package replica

import (
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// Ownership is a room that code at this node owns, or wants to own. Any goroutine may call its
// methods. They do not block. After the owner has got Deposed, they do nothing.
//
// An Ownership may take several ballots: when the room's replica set changes, and when a vacant room
// gets its first turn. Its Owner does not notice that. What it asks for waits until the core owns the
// room again.
type Ownership struct {
	replica     *replica // nil if the set was closed
	unreachable atomic.Bool
	members     atomic.Int32
	peek        uint32 // as in replication.Acquire, for the first ballot

	// Guarded by the replica's mu.
	to               Owner
	unreachableSince time.Time // zero while a quorum is reachable
	proposed         proposals
	owned            bool   // the owner has got Owned
	forgetting       bool   // it has called Forget
	committed        uint64 // newest turn that it knows to be committed
	confirms         int    // its questions without an answer
	vacant           uint64 // epoch of a room for which the members have promised nothing yet; else 0

	paused    bool                  // between two ballots
	turns     []replication.Propose // that wait meanwhile
	ringSince time.Time             // since when it waits for a ring that a member knows; zero if it does not
}

// Peek is like Acquire, for code that may only read. If the room has nothing, no node writes anything
// before the first Propose, which then takes longer.
func (s *Set) Peek(key persistence.RoomKey, o Owner) *Ownership {
	own := &Ownership{peek: s.nextPeek()}
	s.with(key, func(r *replica) { r.acquire(own, o) })
	return own
}

func (s *Set) nextPeek() uint32 { return max(1, s.peeks.Add(1)) }

// Propose proposes the room's next turn; see replication.Propose. The turn must not be changed
// after that.
func (o *Ownership) Propose(number uint64, t persistence.Turn) {
	o.use(func(r *replica) {
		o.proposed.add(number)
		turn := replication.Propose{Number: number, Turn: t}
		if !o.paused && o.vacant == 0 {
			r.input(turn)
		} else if o.turns = append(o.turns, turn); o.vacant != 0 && len(o.turns) == 1 {
			r.input(replication.Release{})
			o.acquireAgain()
		}
	})
}

// Confirm asks whether this node still owns the room. The owner gets Confirmed when a quorum has
// said yes. Otherwise it gets Deposed.
func (o *Ownership) Confirm() {
	o.use(func(r *replica) {
		if o.confirms++; !o.paused {
			r.input(replication.Confirm{})
		}
	})
}

// Forget tries to remove the room from all its replicas; see replication.ForgetRoom. The owner gets
// Deposed when that has succeeded or failed.
func (o *Ownership) Forget() {
	o.use(func(r *replica) {
		if o.forgetting = true; o.paused {
			o.end(replication.ReasonReleased)
		} else {
			r.input(replication.ForgetRoom{})
		}
	})
}

// Vacant reports whether the room has nothing on any disk, not even a promise.
func (o *Ownership) Vacant() (vacant bool) {
	o.use(func(*replica) { vacant = o.vacant != 0 && len(o.turns) == 0 })
	return vacant
}

// Release gives up the room. The owner gets no more calls.
func (o *Ownership) Release() {
	o.use(func(r *replica) {
		r.owner = nil
		r.input(replication.Release{})
	})
}

// CaughtUp reports whether every member has all of the room's turns. After the ownership has ended,
// it returns true.
func (o *Ownership) CaughtUp() bool {
	caughtUp := true
	o.use(func(r *replica) { caughtUp = r.core != nil && r.core.CaughtUp() })
	return caughtUp
}

// Members returns the size of the replica set on which turns are committed. The Owner may call it, too.
func (o *Ownership) Members() int { return int(o.members.Load()) }

// Reachable reports whether a quorum of the room's members has answered recently.
func (o *Ownership) Reachable() bool { return !o.unreachable.Load() }

func (o *Ownership) use(f func(*replica)) {
	r := o.replica
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.owner == o {
		r.usedAt = time.Now()
		f(r)
	}
}

// handle handles an event of the core.
func (o *Ownership) handle(ev replication.Event) {
	metrics := o.replica.set.metrics
	switch ev := ev.(type) {
	case replication.Vacant:
		if o.owned {
			o.resume()
			return
		}
		o.owned, o.vacant = true, ev.Epoch
		empty := persistence.Snapshot{Storage: persistence.NewStorage(nil)}
		empty.Lineage = empty.Lineage.Begin(ev.Epoch, 1)
		o.to.Owned(replication.Owned{Epoch: ev.Epoch, Birth: ev.Epoch, Snapshot: empty})
	case replication.Owned:
		metrics.owned.Inc()
		set := o.replica.set.present(o.replica.key)
		o.members.Store(int32(len(set.Members)))
		switch {
		case !o.owned:
			o.owned, o.committed = true, ev.Snapshot.Turn
			o.to.Owned(ev)
		case ev.Continued || ev.Epoch == o.vacant && ev.Snapshot.Turn == 0:
			if o.vacant = 0; ev.Snapshot.Turn > o.committed {
				o.handle(replication.Committed{Turn: ev.Snapshot.Turn, Replicas: set.Quorum()})
			}
			o.resume()
		default: // the room is not what the owner believes
			o.end(replication.ReasonFenced)
		}
	case replication.Committed:
		o.committed = ev.Turn
		o.proposed.committed(ev.Turn, metrics.quorum)
		o.to.Committed(ev)
	case replication.Confirmed:
		o.confirms -= ev.N
		o.to.Confirmed(ev)
	case replication.Deposed:
		switch mayGoOn := o.owned && !o.forgetting; {
		case mayGoOn && ev.Reason == replication.ReasonNewMembers:
			o.acquireAgain()
		case mayGoOn && ev.Reason == replication.ReasonOldRing: // that ring says who goes on
			o.paused, o.ringSince = true, time.Now()
		default:
			o.end(ev.Reason)
		}
	}
}

// acquireAgain begins the next ballot.
func (o *Ownership) acquireAgain() {
	o.paused, o.ringSince = true, time.Time{}
	in := replication.Acquire{Now: now(), Continue: true}
	if o.vacant != 0 {
		if in = (replication.Acquire{Now: o.vacant}); len(o.turns) == 0 {
			in.Peek = o.replica.set.nextPeek()
		}
	}
	o.replica.input(in)
}

// resume passes on what has waited for the ballot.
func (o *Ownership) resume() {
	turns := o.turns
	o.paused, o.turns = false, nil
	for _, turn := range turns {
		o.replica.input(turn)
	}
	for range o.confirms {
		o.replica.input(replication.Confirm{})
	}
}

// end ends the ownership, and tells the owner why.
func (o *Ownership) end(reason replication.Reason) {
	r := o.replica
	r.owner = nil
	r.set.metrics.deposed.WithLabelValues(reason.String()).Inc()
	o.to.Deposed(reason)
	r.input(replication.Release{})
}

// proposals has the times at which turns were proposed, to measure how long their commits take.
type proposals struct {
	first uint64 // number of the turn that was proposed at times[0]
	times []time.Time
}

func (p *proposals) add(number uint64) {
	if len(p.times) == 0 {
		p.first = number
	}
	p.times = append(p.times, time.Now())
}

// committed records how long each turn up to number took, and removes these turns.
func (p *proposals) committed(number uint64, seconds prometheus.Histogram) {
	for len(p.times) > 0 && p.first <= number {
		seconds.Observe(time.Since(p.times[0]).Seconds())
		p.times, p.first = p.times[1:], p.first+1
	}
}
