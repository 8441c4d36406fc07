package replica

import (
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// Peek is like Acquire, for code that may only read. If the room has nothing, no node writes anything
// before the first Propose, which then takes longer.
func (s *Set) Peek(key persistence.RoomKey, o Owner) *Ownership {
	own := &Ownership{peek: max(1, s.peeks.Add(1))}
	s.with(key, func(r *replica) { r.acquire(own, o) })
	return own
}

// Vacant reports whether the room has nothing on any disk, not even a promise.
func (o *Ownership) Vacant() (vacant bool) {
	o.use(func(*replica) { vacant = o.vacancy != nil })
	return vacant
}

// vacancy is an ownership of a room that has nothing, for which the members have promised nothing
// yet. Its Owner does not know the difference.
type vacancy struct {
	epoch    uint64
	confirms int                   // questions without an answer
	turns    []replication.Propose // these wait for the promises
}

// vacant tells the owner that it owns an empty room.
func (o *Ownership) vacant(epoch uint64) {
	o.vacancy = &vacancy{epoch: epoch}
	empty := persistence.Snapshot{Storage: persistence.NewStorage(nil)}
	empty.Lineage = empty.Lineage.Begin(epoch, 1)
	o.to.Owned(replication.Owned{Epoch: epoch, Birth: epoch, Snapshot: empty})
}

// propose keeps a turn until the members have promised. The first turn asks them to.
func (v *vacancy) propose(r *replica, turn replication.Propose) {
	if v.turns = append(v.turns, turn); len(v.turns) == 1 {
		r.input(replication.Release{})
		r.input(replication.Acquire{Now: v.epoch})
	}
}

// confirm asks whether the room still has nothing, unless the question has to wait for the promises.
func (v *vacancy) confirm(r *replica) {
	if v.confirms++; len(v.turns) == 0 {
		r.input(replication.Confirm{})
	}
}

// filled passes on what has waited for the promises. If the room is not as the owner was told, the
// turns do not fit, and the ownership ends.
func (v *vacancy) filled(r *replica, e replication.Owned) {
	r.owner.vacancy = nil
	if e.Epoch != v.epoch || e.Snapshot.Turn != 0 {
		r.notifyOwner(replication.Deposed{Reason: replication.ReasonFenced})
		r.input(replication.Release{})
		return
	}
	for _, turn := range v.turns {
		r.input(turn)
	}
	for range v.confirms {
		r.input(replication.Confirm{})
	}
}
