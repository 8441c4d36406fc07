package replica

import (
	"errors"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// replica is this node's replica of one room while it is in memory.
type replica struct {
	// Static after construction.
	set   *Set
	shard *shard
	key   persistence.RoomKey

	mu sync.Mutex
	// Guarded by mu.
	core      *replication.Core   // nil while it is being read from disk
	queue     []replication.Input // messages that came while the core was read
	steps     []replication.Input // inputs of the present step; empty between steps
	to        []string            // nodes that get the next message; empty between steps
	owner     *Ownership          // nil while no code at this node owns the room or wants to
	deleted   func(error)         // called after the deletion from disk; nil if there is none
	afterLoad func()              // called when the core was read, or could not be read; may be nil
	usedAt    time.Time
	memory    int  // bytes that were reported to the budget
	ticking   bool // it gets the next tick
	removed   bool // no longer in memory: the caller has to find the room's new replica
}

// acquire makes own the ownership of the replica, and asks the core to own the room.
func (r *replica) acquire(own *Ownership, o Owner) {
	own.replica, own.to = r, o
	if r.deleted != nil {
		o.Deposed(replication.ReasonMoved)
		return
	}
	if !r.set.quorumReachable(r.key) { // answers at once, not after a timeout
		o.Deposed(replication.ReasonNoQuorum)
		return
	}
	if before := r.owner; before != nil {
		r.owner = nil
		before.to.Deposed(replication.ReasonFenced)
		r.input(replication.Release{})
	}
	r.owner = own
	r.input(replication.Acquire{Now: now(), Peek: own.peek})
}

// countMemory tells the budget how much memory the replica uses now.
func (r *replica) countMemory() {
	memory := 0
	if !r.removed && r.core != nil {
		memory = r.core.Memory()
	}
	r.set.cfg.Budget.Add(int64(memory - r.memory))
	r.memory = memory
}

// input gives the core an input. If the core is still being read from disk, messages wait.
func (r *replica) input(in replication.Input) {
	switch _, isMessage := in.(replication.Receive); {
	case r.deleted != nil: // dropped, because an answer would be wrong once the replica is deleted
	case r.core != nil:
		r.step(in)
	case !isMessage: // Acquire or Release; load acquires the room if r.owner is set then
	case len(r.queue) < maxQueued:
		r.queue = append(r.queue, in)
	default:
		r.set.metrics.overflow.Inc() // the same as a lost message: the sender sends it again
	}
}

// step gives the core an input, and then the messages that the core sends to itself.
func (r *replica) step(in replication.Input) {
	if r.steps = append(r.steps, in); len(r.steps) > 1 { // called during another step
		return
	}
	for i := 0; i < len(r.steps); i++ {
		r.perform(r.core.Step(r.steps[i]))
	}
	clear(r.steps)
	r.steps = r.steps[:0]
	r.countMemory()
	if !r.ticking && r.core.NeedsTicks() {
		r.ticking = true
		r.set.needTicks(r)
	}
}

// perform does what the core asks for. It never blocks.
func (r *replica) perform(e replication.Effects) {
	s := r.set
	for _, w := range e.Writes {
		w.Room = r.key
		if err := s.cfg.Committer.Insist(w, r); err != nil {
			// The store is closed or has failed. No more writes are reported to the core as
			// durable, so it sends nothing that depends on them.
			s.cfg.Logger.Debug("write of room refused", "room", r.key.Name, "err", err)
		}
	}
	for i, m := range e.Sends {
		if m.To == s.cfg.Node {
			r.steps = append(r.steps, replication.Receive{From: m.To, Message: m.Message})
			continue
		}
		if refuse, ok := m.Message.(replication.Refuse); ok {
			s.metrics.refuse(refuse)
		}
		r.to = append(r.to, m.To)
		if next := i + 1; next < len(e.Sends) && e.Sends[next].To != s.cfg.Node && sameTurns(m.Message, e.Sends[next].Message) {
			continue
		}
		s.cfg.Send(r.to, r.key, m.Message)
		r.to = r.to[:0]
	}
	for _, ev := range e.Events {
		if r.owner != nil {
			r.owner.handle(ev)
		}
	}
}

// sameTurns reports whether two messages of one step append the same turns. All replicas that are up
// to date get such messages, which are then encoded only once.
func sameTurns(a, b replication.Message) bool {
	x, ok := a.(replication.Append)
	y, too := b.(replication.Append)
	return ok && too && x.Ballot == y.Ballot && x.First == y.First && len(x.Turns) == len(y.Turns)
}

// Committed implements persistence.Owner.
func (r *replica) Committed(n int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if done := r.deleted; done != nil {
		r.deleted = nil
		done(err)
		return
	}
	if err == nil && !r.removed {
		r.step(replication.Durable{N: n})
	}
}

const (
	maxLoads  = 16  // cores that may be read from disk at the same time
	maxQueued = 256 // messages that may wait while a room's core is read from disk
)

// load reads the replica from disk, and gives its core the inputs that came in the meantime.
func (r *replica) load() {
	s := r.set
	var reserved int64
	for ok := false; !ok; {
		if !s.cfg.Budget.Wait(s.stop, r.isOwned) {
			s.metrics.noMemory.Inc()
			s.failLoad(r, replication.ReasonNoMemory)
			return
		}
		select {
		case s.loading <- struct{}{}:
		case <-s.stop:
			return
		}
		// Others that have waited for the same memory may have taken it.
		if reserved, ok = s.cfg.Budget.Reserve(r.isOwned()); !ok {
			<-s.loading
		}
	}
	state, err := s.read(r.key)
	<-s.loading
	defer func() { s.cfg.Budget.Read(reserved, r.size()) }()
	if err != nil {
		s.cfg.Logger.Error("replica of room can't be read", "room", r.key.Name, "err", err)
		s.failLoad(r, replication.ReasonNoQuorum)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.removed {
		return
	}
	r.core = replication.New(replication.Options{
		Self: s.cfg.Node, Life: s.cfg.Store.Life().Epoch, Incarnation: s.cfg.Incarnation,
		Window: s.cfg.Window, WindowBytes: s.cfg.WindowBytes, History: s.cfg.Histories.Of(r.key.Kind, s.cfg.History),
	}, state)
	r.step(replication.Configure{ReplicaSets: s.cfg.ReplicaSets(r.key)})
	queue := r.queue
	r.queue = nil
	for _, in := range queue {
		r.step(in)
	}
	if r.owner != nil {
		r.step(replication.Acquire{Now: now(), Peek: r.owner.peek})
	}
	r.loadEnded()
}

func (r *replica) loadEnded() {
	if f := r.afterLoad; f != nil {
		r.afterLoad = nil
		f()
	}
}

// read returns what the disk holds of a room. If the data is too damaged to be read, nobody knows
// what this replica has promised. Then the replica takes no part in anything until the node gets an
// empty disk, and the room continues with its other replicas.
func (s *Set) read(key persistence.RoomKey) (*persistence.State, error) {
	state, err := s.cfg.Store.Load(key)
	switch {
	case errors.Is(err, persistence.ErrCorrupt):
		s.metrics.damaged.Inc()
		s.cfg.Logger.Error("replica of room is damaged and not used; stop this node, empty its data directory and start it again: the other nodes have the room",
			"room", key.Name, "err", err)
		return &persistence.State{Damaged: true}, nil
	case err != nil:
		return nil, err
	case state.Damaged:
		s.metrics.damaged.Inc()
		s.cfg.Logger.Error("replica of room lacks some of its data; the room's owner will replace it",
			"room", key.Name, "messages", len(state.History))
	}
	return state, nil
}

// failLoad removes a replica from memory after it could not be read from disk, and deposes its owner.
// The next message for the room starts another attempt to read it.
func (s *Set) failLoad(r *replica, reason replication.Reason) {
	r.shard.mu.Lock()
	r.mu.Lock()
	owner := r.owner
	r.owner = nil
	r.shard.removeLocked(r)
	r.loadEnded()
	r.mu.Unlock()
	r.shard.mu.Unlock()
	if owner != nil {
		owner.to.Deposed(reason)
	}
}

// isOwned reports whether code at this node owns the room, or wants to own it.
func (r *replica) isOwned() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.owner != nil
}

// size returns how much memory the replica uses.
func (r *replica) size() int64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return int64(r.memory)
}
