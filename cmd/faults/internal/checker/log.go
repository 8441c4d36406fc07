package checker

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sort"

	"github.com/parlor-sse/parlor/persistence"
)

// roomLog is the order of a room's messages, as far as any source knows it.
type roomLog struct {
	name    string
	entries map[uint64]*entry // by seq

	atBroker uint64 // the greatest seq that the broker received

	// Computed by resolve.
	called bound // the greatest seq that may have been committed at a time
	acked  bound // the greatest seq that was certainly committed
}

// entry is a message at its place in the log.
type entry struct {
	observation
	acked     bool
	delivered int64 // when a stream first received it; never if none did
}

// source is the type of evidence that an observation comes from.
type source uint8

const (
	fromAnswer source = iota
	fromStream
	fromBroker
	fromDisk
)

// observation is what one source says about one place in a room's log.
type observation struct {
	id        persistence.Position
	uuid, sha string // empty if the source does not say
	time      int64
	by        source
	node      string
	conn      int
}

// where describes the source of the observation, for people.
func (obs *observation) where() string {
	switch obs.by {
	case fromAnswer:
		return "an answer of " + obs.node
	case fromStream:
		return fmt.Sprintf("stream %d", obs.conn)
	case fromBroker:
		return "the broker"
	}
	return "the disk of " + obs.node
}

// observe adds an observation to the log, or reports that it contradicts the log.
func (c *checker) observe(r *roomLog, obs observation) {
	e := r.entries[obs.id.Seq]
	if e == nil {
		e = &entry{observation: obs, delivered: never}
		r.entries[obs.id.Seq] = e
		e.update(obs)
		return
	}
	if e.id.Epoch != obs.id.Epoch || e.uuid != "" && obs.uuid != "" && e.uuid != obs.uuid {
		c.contradiction(r, e, obs)
		return
	}
	if e.sha != "" && obs.sha != "" && e.sha != obs.sha {
		c.report(I3, r.name, obs.time, "%v is not the same bytes on %s and %s", obs.id, e.where(), obs.where())
		return
	}
	e.uuid, e.sha = cmp.Or(e.uuid, obs.uuid), cmp.Or(e.sha, obs.sha)
	e.update(obs)
}

// update stores what later checks need from every observation.
func (e *entry) update(obs observation) {
	switch obs.by {
	case fromAnswer:
		e.acked = true
	case fromStream:
		e.delivered = min(e.delivered, obs.time)
	}
}

// contradiction reports that two messages have the same place. From then on, the message of the
// later epoch counts.
func (c *checker) contradiction(r *roomLog, e *entry, obs observation) {
	invariant := I9
	if e.acked || obs.by == fromAnswer {
		invariant = I1
	}
	c.report(invariant, r.name, obs.time, "seq %d is %v (message %q) by %s and %v (message %q) by %s",
		obs.id.Seq, e.id, e.uuid, e.where(), obs.id, obs.uuid, obs.where())
	if obs.id.Epoch <= e.id.Epoch {
		if obs.by == fromAnswer {
			c.lost[messageID{r.name, obs.id}] = true
		}
		return
	}
	if e.acked {
		c.lost[messageID{r.name, e.id}] = true
	}
	e.observation, e.acked, e.delivered = obs, false, never
	e.update(obs)
}

// sorted returns the entries in the order of the room.
func (r *roomLog) sorted() []*entry {
	return slices.SortedFunc(maps.Values(r.entries), func(a, b *entry) int { return cmp.Compare(a.id.Seq, b.id.Seq) })
}

// checkEpochs checks that the epochs never decrease along the log.
func (c *checker) checkEpochs(r *roomLog) {
	var before persistence.Position
	for _, e := range r.sorted() {
		if e.id.Epoch < before.Epoch {
			c.report(I3, r.name, e.time, "%v comes after %v", e.id, before)
		}
		before = e.id
	}
}

// seen is an id, and the time since when a client knows it.
type seen struct {
	time int64
	id   persistence.Position
}

// checkRealTime checks that every message comes after all messages that were known before it was
// published, and that it has no lower epoch.
func (c *checker) checkRealTime(r *roomLog) {
	var known []seen
	var later []*operation // messages that were published and have an id
	for _, e := range r.entries {
		o := c.operations[e.uuid]
		since := e.delivered
		if o != nil && o.id == e.id {
			since = min(since, o.ret)
			later = append(later, o)
		}
		if since != never {
			known = append(known, seen{since, e.id})
		}
	}
	slices.SortFunc(known, func(a, b seen) int { return cmp.Compare(a.time, b.time) })
	slices.SortFunc(later, func(a, b *operation) int {
		return cmp.Or(cmp.Compare(a.call, b.call), cmp.Compare(a.id.Seq, b.id.Seq))
	})
	var newest seen    // the one with the greatest seq
	epoch := uint64(0) // the greatest one
	next := 0
	for _, o := range later {
		for ; next < len(known) && known[next].time < o.call; next++ {
			epoch = max(epoch, known[next].id.Epoch)
			if known[next].id.Seq > newest.id.Seq {
				newest = known[next]
			}
		}
		switch {
		case o.id.Epoch < epoch && o.fresh:
			c.result.Counts.Stale++
			c.report(I10, r.name, o.ret, "message %s was published after epoch %d was known, and acknowledged as %v", o.uuid, epoch, o.id)
		case o.id.Seq <= newest.id.Seq:
			c.report(I4, r.name, o.call, "message %s was published when %v was known, and became %v", o.uuid, newest.id, o.id)
		}
	}
}

// bound is a seq that grows with time. Its steps are sorted by time.
type bound []step

// step is the value of a bound from a time on.
type step struct {
	time int64
	seq  uint64
}

// newBound returns a bound that is, at each time, the greatest seq of all steps until then, plus the
// number of the unresolved calls until that step.
func newBound(steps []step, unresolved []int64) bound {
	slices.SortFunc(steps, func(a, b step) int { return cmp.Compare(a.time, b.time) })
	slices.Sort(unresolved)
	newest := uint64(0)
	for i, s := range steps {
		newest = max(newest, s.seq)
		calls, _ := slices.BinarySearch(unresolved, s.time+1)
		steps[i].seq = newest + uint64(calls)
	}
	return steps
}

// at returns the bound at time t, including steps at exactly t.
func (b bound) at(t int64) uint64 {
	if n := sort.Search(len(b), func(i int) bool { return b[i].time > t }); n > 0 {
		return b[n-1].seq
	}
	return 0
}

// resolve assigns to every message the id under which anybody saw it. Then it computes for each
// room the greatest seq that the room may have had at each time (called), and that it must have had
// (acked).
func (c *checker) resolve() {
	called, acked, unresolved := make(map[string][]step), make(map[string][]step), make(map[string][]int64)
	for _, r := range c.rooms {
		for _, e := range r.entries {
			if o := c.operations[e.uuid]; o != nil && !o.hasID {
				o.id, o.hasID = e.id, true
			}
		}
	}
	for _, o := range c.operations {
		switch {
		case o.hasID:
			called[o.room] = append(called[o.room], step{o.call, o.id.Seq})
			if o.acknowledged() {
				acked[o.room] = append(acked[o.room], step{o.ret, o.id.Seq})
			}
		case o.possible():
			// The room may contain it, although nobody has ever seen it.
			unresolved[o.room] = append(unresolved[o.room], o.call)
		}
	}
	for name, r := range c.rooms {
		r.acked = newBound(acked[name], nil)
		r.called = newBound(called[name], unresolved[name])
	}
}
