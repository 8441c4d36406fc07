package replication

import (
	"math"

	"github.com/parlor-sse/parlor/persistence"
)

const (
	// DefaultWindow is how many turns a core keeps in memory.
	DefaultWindow = 1024
	// DefaultWindowBytes is how many bytes of turns and messages a core keeps in memory.
	DefaultWindowBytes = 1 << 20
)

// Options configure a Core.
type Options struct {
	Self        string // name of this node; not empty
	Life        uint64 // life of this node's store; not 0
	Incarnation uint64 // number of this process, never used by another one; not 0

	// Window is how many turns are kept in memory, and also how many messages of older turns. Zero
	// means DefaultWindow. If Window is less than History, History is used.
	Window int
	// WindowBytes is how many bytes of turns and messages are kept in memory. Zero means
	// DefaultWindowBytes. The newest turn and the newest History messages are always kept,
	// whatever their size. While an owner brings a member up to date, it may keep more for this
	// member: at most twice the size of what the room has stored, and at most 256 MiB.
	WindowBytes int
	// History is how many of a room's newest messages the store keeps. Zero means
	// persistence.DefaultHistory.
	History int
	// StorageBytes limits the size of the keys and values that a room has stored. Zero means
	// persistence.MaxStorageBytes, which is also the maximum. The core drops turns and snapshots
	// that exceed the limit. The room's own limit should be lower, so that the room can refuse
	// with an error.
	StorageBytes int
}

func (o Options) withDefaults() Options {
	if o.History <= 0 {
		o.History = persistence.DefaultHistory
	}
	if o.Window <= 0 {
		o.Window = DefaultWindow
	}
	if o.WindowBytes <= 0 {
		o.WindowBytes = DefaultWindowBytes
	}
	if o.StorageBytes <= 0 || o.StorageBytes > persistence.MaxStorageBytes {
		o.StorageBytes = persistence.MaxStorageBytes
	}
	o.Window = max(o.Window, o.History)
	return o
}

// Core is one node's part in the replication of one room. It manages the node's replica, and it
// owns the room if the ring says so. The same inputs always give the same effects. It is not safe
// for concurrent use.
type Core struct {
	// Set by New and never changed.
	opts      Options
	fenceLost bool // nobody knows what the replica has promised, so it takes no part

	// The replica, as it will be when all writes are durable.
	fence      persistence.Fence
	floor      uint64 // while there is no fence, epochs up to this one are refused
	log        log
	damaged    bool // some of its data is missing, until a snapshot replaces the replica
	unusable   bool // so much is missing that log is empty; only if damaged
	torn       bool // it held stored values or an alarm, so it is not empty; only if unusable
	heldBefore rank // how up to date a damaged replica was; it has acknowledged nothing beyond that
	pending    pendingWrites

	sets []ReplicaSet // one for each version of the ring that is not retired, oldest first

	// At most one of these two is not nil.
	candidate *candidate
	owner     *owner
	// ownedAs is the ring and the epoch of the newest ownership that the last owner at this node could
	// continue, without the turn.
	ownedAs rank

	// dropped counts messages and proposals that were invalid, or too many at once. Messages are
	// sent again by their senders.
	dropped uint64
	out     Effects
}

// New returns the core of a room with the state that the store has loaded. The core keeps the
// state, so the caller must not change it any more. The first input has to be Configure.
//
// If the store can read nothing of the room, not even its fence, the state is zero except for
// Damaged. Then nobody knows what the replica has promised, so its core takes no part in anything
// until the node's disk is replaced.
func New(o Options, s *persistence.State) *Core {
	c := &Core{opts: o.withDefaults(), fence: s.Fence, floor: s.Floor, damaged: s.Damaged}
	c.fenceLost = s.Damaged && s.Fence == (persistence.Fence{}) && s.Turn == 0
	if s.Fence == (persistence.Fence{}) && s.Turn > 0 {
		c.fence = StandaloneFence(s, o.Life)
	}
	if s.Damaged {
		c.heldBefore = rank{c.fence.AcceptedRing, c.fence.Accepted, s.Turn}
		c.unusable = isUnusable(s)
		c.torn = c.unusable && (s.Torn || s.Items > 0 || s.Alarm != persistence.Alarm{})
	}
	if c.unusable {
		s = &persistence.State{} // c.fence still has the promises
	}
	c.log = newLog(persistence.Snapshot{Head: s.Head, History: s.History, Keys: s.Keys, Storage: s.Storage}, &c.opts)
	return c
}

// StandaloneFence returns the fence of a replica that has turns but no fence, because its node used
// to run alone. The node's store has the given life. The node counts as an owner that was
// established under ring 0, so the replica is more up to date than an empty one. The epoch is that
// of the newest message, or the life of the store if there is no message. So if two nodes each ran
// alone, their replicas do not seem to follow the same owner.
func StandaloneFence(s *persistence.State, life uint64) persistence.Fence {
	epoch := max(s.Lineage.Current(), s.Last.Epoch)
	if epoch == 0 {
		epoch = max(life, 1)
	}
	birth := epoch
	if s.Last.Epoch > 0 {
		birth = min(birth, s.Last.Epoch)
	}
	if len(s.Lineage) > 0 {
		birth = min(birth, s.Lineage[0].Epoch)
	}
	if len(s.History) > 0 {
		birth = min(birth, s.History[0].Epoch)
	}
	return persistence.Fence{Promised: epoch, Accepted: epoch, Birth: birth}
}

// Step gives the core an input, and returns what to do. It never blocks. The slices of the Effects
// are valid until the next Step.
func (c *Core) Step(in Input) Effects {
	c.out.reset()
	switch in := in.(type) {
	case Configure:
		c.configure(in.ReplicaSets)
	case Acquire:
		c.acquire(in)
	case Propose:
		c.propose(in)
	case Release:
		c.candidate, c.owner = nil, nil
	case Receive:
		c.receive(in.From, in.Message)
	case Durable:
		c.pending.durableWrites(in.N, c)
	case Tick:
		c.tick(in.Now)
	case Confirm:
		c.confirm()
	case ForgetRoom:
		c.forgetRoom()
	}
	if c.log.tooLarge() {
		c.log.trim(c.neededAfter())
	}
	return c.out
}

// NeedsTicks reports whether the core waits for answers, and therefore needs the input Tick.
func (c *Core) NeedsTicks() bool {
	return c.candidate != nil || c.owner != nil && (!c.owner.allCaughtUp() || c.owner.checks.open > 0 || c.owner.forgetting)
}

// CaughtUp reports whether the core owns the room and every member has all of its turns.
func (c *Core) CaughtUp() bool {
	return c.owner != nil && c.owner.established && c.owner.allCaughtUp()
}

// Idle reports whether the core neither owns the room nor tries to, and waits for no write. Then
// the caller may remove it from memory, and make a new one from the disk later.
func (c *Core) Idle() bool {
	return c.candidate == nil && c.owner == nil && c.pending.none()
}

// Memory returns roughly how many bytes of memory the core uses.
func (c *Core) Memory() int { return int(c.log.stateBytes() + c.log.historyBytes()) }

// Removable reports whether this node's replica may be deleted, as far as the node knows. The core
// must be idle, and the node must not be a member under any version of the ring that is not
// retired. The replica must also have promised nothing under a version of the ring that the node
// does not know yet, because that version may name the node as a member. The caller has to know
// that the members hold the room.
func (c *Core) Removable() bool {
	return c.Idle() && !c.fenceLost && len(c.sets) > 0 && !c.isMember(c.opts.Self) && c.fence.Ring <= c.present().Ring
}

func (c *Core) receive(from string, m Message) {
	if c.fenceLost {
		return
	}
	switch m := m.(type) {
	case Prepare:
		c.onPrepare(from, m)
	case Sync:
		c.onSync(from, m)
	case Append:
		c.onAppend(from, m)
	case Fetch:
		c.onFetch(from, m)
	case Transfer:
		c.onTransfer(m)
	case Promise:
		c.onPromise(from, m)
	case Refuse:
		c.onRefuse(from, m)
	case Fetched:
		c.onFetched(from, m)
	case Ack:
		c.onAck(from, m)
	case Behind:
		c.onBehind(from, m)
	case Check:
		c.onCheck(from, m)
	case Checked:
		c.onChecked(from, m)
	case Forget:
		c.onForget(from, m)
	case Forgot:
		c.onForgot(from, m)
	}
}

// configure sets new replica sets. An owner stays the owner if its own set does not change: then
// every quorum that could replace it overlaps with those on which it commits.
func (c *Core) configure(sets []ReplicaSet) {
	before := c.present()
	c.sets = sets
	now := c.present()
	switch {
	case c.candidate == nil && c.owner == nil:
	case !now.first(c.opts.Self):
		c.stepDown(ReasonMoved)
	case c.owner != nil && c.owner.established:
		if o := c.owner; !now.Equal(o.set) || (o.vacant || o.forgetting) && now.Ring != o.ballot.Ring {
			c.stepDown(ReasonNewMembers)
			return
		}
		c.owner.ballot.Ring = now.Ring
	case before.Ring != now.Ring || !before.Equal(now):
		c.startBallot(c.attempt())
	case c.candidate != nil:
		c.chooseSource() // if an old set was retired, the promises may be enough now
	}
}

// present returns the replica set under the newest version of the ring.
func (c *Core) present() ReplicaSet {
	if len(c.sets) == 0 {
		return ReplicaSet{}
	}
	return c.sets[len(c.sets)-1]
}

// isMember reports whether the node is a member of any replica set that is not retired.
func (c *Core) isMember(node string) bool {
	for _, set := range c.sets {
		if set.member(node) >= 0 {
			return true
		}
	}
	return false
}

// ownBallot returns the ballot of this node as candidate or owner, or false.
func (c *Core) ownBallot() (Ballot, bool) {
	switch {
	case c.candidate != nil:
		return c.candidate.ballot, true
	case c.owner != nil:
		return c.owner.ballot, true
	}
	return Ballot{}, false
}

// stepDown ends the ownership, or the attempt to get it, and reports the reason.
func (c *Core) stepDown(r Reason) {
	c.candidate, c.owner = nil, nil
	c.out.Events = append(c.out.Events, Deposed{Reason: r})
}

func (c *Core) send(to string, m Message) {
	c.out.Sends = append(c.out.Sends, Send{To: to, Message: m})
}

func (c *Core) write(w persistence.Write) {
	c.out.Writes = append(c.out.Writes, w)
	c.pending.written++
}

// writeTurn writes the newest turn of the log.
func (c *Core) writeTurn(t *persistence.Turn) {
	c.write(persistence.Write{Turn: t, Head: c.log.head})
}

func (c *Core) writeFence() {
	f := c.fence
	c.write(persistence.Write{Fence: &f})
}

// nextEpoch returns the lowest epoch above e, or false if there is none.
func nextEpoch(e uint64) (uint64, bool) { return e + 1, e < math.MaxUint64 }

// Input tells a core what has happened.
type Input interface{ input() }

type (
	// Configure sets the room's replica sets: one for each version of the ring that is not
	// retired, oldest first. It is the first input, and comes again whenever the ring changes.
	Configure struct{ ReplicaSets []ReplicaSet }

	// Acquire asks the core to own the room. The core answers with the event Owned or Deposed.
	// After Deposed the caller may ask again.
	Acquire struct {
		Now uint64 // unix milliseconds
		// Peek is 0, or a number that this process has not used here before. Then the core answers
		// with Vacant if the room has nothing, and no node writes anything.
		Peek uint32
		// Continue is for an owner that was deposed because the ring changed. The core then tries to
		// begin with all turns that this owner has proposed; see Owned.Continued.
		Continue bool
	}

	// ForgetRoom asks the owner to remove the room from all members, if each of them has all its
	// turns. The package comment says when the caller may do so. The core answers with Deposed,
	// whether it succeeds or not.
	ForgetRoom struct{}

	// Propose proposes the room's next turn. Number is one more than that of the turn before. The
	// messages of the turn have the epoch of the event Owned, and their positions continue after
	// the newest message. The key of the turn has Number as its Turn. The turn stays within the
	// limits of package persistence and within Options.StorageBytes. The core drops any other
	// turn.
	//
	// A core that does not own the room ignores Propose: it has reported Deposed before.
	Propose struct {
		Number uint64
		Turn   persistence.Turn
	}

	// Confirm asks whether this node is still the owner. If it is, it knows everything that was
	// committed before the question. The core answers with the event Confirmed or Deposed. A core
	// that does not own the room ignores Confirm: it has reported Deposed before.
	Confirm struct{}

	// Release ends an ownership, or the attempt to get one, without an event.
	Release struct{}

	// Receive is a message from another node, or from this one.
	Receive struct {
		From    string
		Message Message
	}

	// Durable says that the next N writes are durable.
	Durable struct{ N int }

	// Tick says that some tens of milliseconds have passed. The core needs it only while
	// Core.NeedsTicks returns true.
	Tick struct{ Now uint64 } // unix milliseconds
)

func (Configure) input()  {}
func (Acquire) input()    {}
func (ForgetRoom) input() {}
func (Propose) input()    {}
func (Confirm) input()    {}
func (Release) input()    {}
func (Receive) input()    {}
func (Durable) input()    {}
func (Tick) input()       {}

// Effects are what the caller has to do after a step. Writes must become durable in their order.
// Messages may be sent at once, in their order, without waiting for the writes. The core must get
// the messages to its own node with Receive, before the next Propose. The slices are valid until
// the next Step. The data that they refer to never changes.
type Effects struct {
	Writes []persistence.Write // the caller sets Room
	Sends  []Send
	Events []Event
}

// Send is a message to send.
type Send struct {
	To      string
	Message Message
}

// Event is a report to the owner of the room at this node.
type Event interface{ event() }

type (
	// Owned reports that this node owns the room under Epoch. Snapshot is what the room holds; all
	// of it is committed. Its History has all messages in memory, usually more than the store
	// keeps. Its Storage belongs to the caller, and is not nil.
	Owned struct {
		Epoch    uint64
		Birth    uint64               // epoch of the room's first owner
		Snapshot persistence.Snapshot // Lineage includes Epoch
		// Continued reports, after Acquire.Continue, that the room holds exactly what the core's last
		// owner has proposed. That owner may then go on, and its messages keep their epoch.
		Continued bool
	}

	// Vacant reports that the room has nothing. The node can confirm reads as an owner does. Before
	// it proposes a turn, it has to give the core the inputs Release and Acquire, without Peek. If
	// Now is Epoch, that will most likely be the epoch of the ownership.
	Vacant struct{ Epoch uint64 }

	// Committed reports that all turns up to Turn are committed.
	Committed struct {
		Turn     uint64
		Replicas int // members that have all these turns
	}

	// Confirmed answers the oldest N inputs Confirm that have no answer yet. After these inputs
	// came, a quorum has said that this node is still the owner.
	Confirmed struct{ N int }

	// Deposed reports that an ownership, or the attempt to get one, has ended. Turns that were
	// proposed and not committed may still be committed later, or never.
	Deposed struct{ Reason Reason }
)

func (Owned) event()     {}
func (Vacant) event()    {}
func (Committed) event() {}
func (Confirmed) event() {}
func (Deposed) event()   {}

// Reason says why an ownership, or the attempt to get one, ended.
type Reason uint8

const (
	ReasonFenced     Reason = iota // another process was promised a higher epoch
	ReasonOldRing                  // a member knows a newer version of the ring
	ReasonMoved                    // the ring says that another node should own the room
	ReasonNewMembers               // the replica set changed; this node should own the room again
	ReasonNoQuorum                 // too few members answered in time
	ReasonTorn                     // committed turns may be on torn replicas only
	ReasonNoMemory                 // rooms use all the memory that they may use at this node
	ReasonReleased                 // the owner was asked to forget the room
)

// String returns the name of the reason in metrics and logs.
func (r Reason) String() string {
	return [...]string{"fenced", "old_ring", "moved", "new_home", "no_quorum", "torn", "no_memory", "released"}[r]
}

// reset empties e. It keeps the arrays for the next step, but clears what they refer to.
func (e *Effects) reset() {
	clear(e.Writes)
	clear(e.Sends)
	clear(e.Events)
	e.Writes, e.Sends, e.Events = e.Writes[:0], e.Sends[:0], e.Events[:0]
}
