package replication_test

import (
	"fmt"
	"slices"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// simNode is a node with one core for each room.
type simNode struct {
	w     *world
	index int
	name  string

	up, paused, dead bool
	life             uint64
	incarnation      uint64
	disk             *simDisk
	view             int // newest ring document that it knows; durable

	cores []*replication.Core
	owns  []ownership
	// ownedUnder has, for each room, the newest version of the ring under which the room's owner
	// has told this node that it owns the room.
	ownedUnder []uint64
}

// ownership is what an owner knows about its room.
type ownership struct {
	epoch     uint64
	ids       uint64     // epoch of its messages, which is lower if it continues an ownership
	deposed   *ownership // that the next one may continue
	vacant    uint64     // epoch under which the room has nothing; then epoch is 0
	tip       *modelTurn // the newest turn that is committed or proposed; nil without one
	committed uint64
	// reads has, for each question that is not confirmed yet, how many turns were committed when
	// it was asked.
	reads  []uint64
	config replication.ReplicaSet
}

// next returns the number of the next turn.
func (o *ownership) next() uint64 {
	if o.tip == nil {
		return 1
	}
	return o.tip.number + 1
}

func (n *simNode) doc() *ringDoc { return n.w.rings.docs[n.view] }

// core returns the node's core of a room. If it is not in memory, core reads it from disk.
func (n *simNode) core(room int) *replication.Core {
	if c := n.cores[room]; c != nil {
		return c
	}
	w := n.w
	c := replication.New(replication.Options{
		Self: n.name, Life: n.life, Incarnation: n.incarnation,
		History: w.history, Window: w.window, WindowBytes: w.windowBytes,
	}, n.disk.rooms[room].state())
	n.cores[room] = c
	n.owns[room] = ownership{}
	n.step(room, replication.Configure{ReplicaSets: n.doc().sets[room]})
	return c
}

// maxSteps is how many steps one input may cause through messages that a core sends to itself.
const maxSteps = 1000

// step gives a core an input, and does what the core asks for. Then it gives the core the messages
// that the core has sent to itself.
func (n *simNode) step(room int, in replication.Input) {
	w := n.w
	queue := []replication.Input{in}
	for steps := 1; len(queue) > 0 && w.err == nil; steps++ {
		if steps > maxSteps {
			w.fail("%s answers itself without end", n.name)
			return
		}
		in, queue = queue[0], queue[1:]
		c := n.core(room)
		eff := c.Step(in)
		if w.tracing {
			w.traceStep(n, room, in, eff)
		}
		w.checkStep(n, room, in, eff)
		for _, write := range eff.Writes {
			n.disk.pending = append(n.disk.pending, simWrite{room, write})
		}
		for _, s := range eff.Sends {
			w.checkSend(n, room, s)
			if s.To == n.name {
				queue = append(queue, replication.Receive{From: n.name, Message: s.Message})
			} else {
				m := simMessage{room: room, from: n.index, to: w.byName(s.To), message: s.Message}
				if w.net.send(m); w.forgets {
					w.net.sent = append(w.net.sent, m)
				}
			}
		}
		for _, e := range eff.Events {
			n.event(room, e)
		}
	}
}

func (n *simNode) event(room int, e replication.Event) {
	own := &n.owns[room]
	if n.w.onEvent != nil {
		n.w.onEvent(e)
	}
	switch e := e.(type) {
	case replication.Owned:
		sets := n.doc().sets[room]
		before := own.deposed
		*own = ownership{epoch: e.Epoch, ids: e.Epoch, committed: e.Snapshot.Turn, config: sets[len(sets)-1]}
		n.w.checkOwned(n, room, e)
		if e.Continued && own.epoch != 0 {
			if own.ids = before.ids; own.tip != before.tip {
				n.w.fail("%s continues with other turns than it has proposed", n.name)
			}
		}
		modify(e.Snapshot.Storage)
	case replication.Vacant:
		*own = ownership{vacant: e.Epoch}
	case replication.Committed:
		n.w.checkCommitted(n, room, e)
		own.committed = e.Turn
	case replication.Confirmed:
		n.w.checkConfirmed(n, room, e)
	case replication.Deposed:
		before := *own
		if *own = (ownership{}); n.w.forgets && (e.Reason == replication.ReasonNewMembers || e.Reason == replication.ReasonOldRing) {
			if own.deposed = before.deposed; before.epoch != 0 {
				own.deposed = &before
			}
		}
	}
}

// write makes the oldest k pending writes durable.
func (n *simNode) write(k int) {
	d := n.disk
	k = min(k, len(d.pending))
	counts := make([]int, len(n.cores))
	for _, p := range d.pending[:k] {
		n.apply(p)
		counts[p.room]++
	}
	d.pending = d.pending[k:]
	for room, count := range counts {
		if count > 0 && n.cores[room] != nil {
			n.step(room, replication.Durable{N: count})
		}
	}
}

// apply makes one write durable.
func (n *simNode) apply(p simWrite) {
	d := n.disk
	write := p.write
	write.Room = persistence.RoomKey{Kind: "room", Name: fmt.Sprint(p.room)}
	if err := write.Validate(); err != nil {
		n.w.fail("%s: an invalid write: %v", n.name, err)
		return
	}
	before := d.rooms[p.room]
	after := before.after(&write, n.w.history)
	d.rooms[p.room] = after
	n.w.checkWritten(n, p.room, before, &write)
	if len(d.journal) == maxJournal {
		d.journal = append(d.journal[:0], d.journal[1:]...)
	}
	d.journal = append(d.journal, undo{p.room, before})
	if !write.Forget {
		n.w.checkDisk(n, p.room, before, after)
	}
}

// stop ends the process. A clean stop makes all writes durable, a crash only some of them.
func (n *simNode) stop(clean bool) {
	w := n.w
	survive := len(n.disk.pending)
	if !clean {
		survive = w.rng.IntN(survive + 1)
	}
	for _, p := range n.disk.pending[:survive] {
		n.apply(p)
	}
	n.disk.pending = nil
	n.up, n.paused = false, false
	clear(n.cores)
	clear(n.owns)
	clear(n.ownedUnder)
	if !clean {
		w.lives++
		n.life = w.lives
	}
	w.tracef("%s stops, clean %v, life %d", n.name, clean, n.life)
}

// start starts a new process on the node.
func (n *simNode) start() {
	n.w.incarnations++
	n.up, n.incarnation = true, n.w.incarnations
	for room, r := range n.disk.rooms {
		n.w.observers[room].noteDurable(n, r)
	}
	n.w.tracef("%s starts, life %d, incarnation %d", n.name, n.life, n.incarnation)
}

// learn gives the node a newer ring document.
func (n *simNode) learn(view int) {
	if view <= n.view {
		return
	}
	n.view = view
	n.w.tracef("%s learns %v", n.name, n.doc())
	for room, c := range n.cores {
		if c != nil {
			n.step(room, replication.Configure{ReplicaSets: n.doc().sets[room]})
		}
	}
}

// stores reports whether the node has anything of the room on disk.
func (n *simNode) stores(room int) bool { return n.disk.rooms[room].stored() }

// present returns the newest version of the ring that the node knows.
func (n *simNode) present() uint64 {
	d := n.doc()
	return d.rings[len(d.rings)-1].version
}

// first reports whether the node should own the room.
func (n *simNode) first(room int) bool { return n.doc().owner(room) == n.index }

// simRoom is a room on a simulated disk. It never changes: each write makes a new simRoom. So the
// disk can lose its newest writes by going back to an earlier one.
type simRoom struct {
	fence   persistence.Fence
	floor   uint64
	head    persistence.Head
	history []persistence.Record
	keys    []persistence.KeyEntry // by slot
	items   []persistence.Item     // by key
	damaged bool
	torn    bool // only if damaged
}

// state returns what a store would load.
func (r *simRoom) state() *persistence.State {
	s := &persistence.State{
		Head: r.head, History: slices.Clone(r.history), Keys: slices.Clone(r.keys),
		Fence: r.fence, Floor: r.floor, Damaged: r.damaged, Torn: r.torn,
	}
	if r.head.Items != uint64(len(r.items)) || r.head.Bytes != bytesOf(r.items) {
		s.Damaged, s.Torn = true, true
	}
	if !s.Torn {
		s.Storage = persistence.NewStorage(r.items)
	}
	return s
}

func copyOf(r *simRoom) persistence.Snapshot {
	return persistence.Snapshot{Head: r.head, History: r.history, Keys: r.keys, Storage: persistence.NewStorage(r.items)}
}

func (r *simRoom) stored() bool { return r.fence != (persistence.Fence{}) || r.head.Turn > 0 }

func (r *simRoom) follows() ownerRef { return ownerRef{r.fence.AcceptedRing, r.fence.Accepted} }

// after returns the room after the write.
func (r *simRoom) after(w *persistence.Write, history int) *simRoom {
	n := *r
	if w.Fence != nil {
		n.fence = *w.Fence
	}
	switch {
	case w.Forget:
		n = simRoom{floor: max(n.floor, w.Floor)}
	case w.Copy != nil:
		n = simRoom{fence: n.fence, floor: n.floor, head: w.Copy.Head, history: w.Copy.History,
			keys: slices.Clone(w.Copy.Keys), items: itemsOf(w.Copy.Storage)}
	case w.Turn != nil:
		n.head = w.Head
		n.history = append(slices.Clip(n.history), w.Turn.Records...)
		if w.Turn.Key != nil {
			n.keys = withKey(n.keys, *w.Turn.Key)
		}
		if w.Turn.Change != nil {
			n.items = withChange(n.items, w.Turn.Change)
		}
	}
	if extra := len(n.history) - history; extra > 0 {
		n.history = n.history[extra:]
	}
	return &n
}

// simWrite is a write that is not durable yet.
type simWrite struct {
	room  int
	write persistence.Write
}

// undo is a durable write that can be lost.
type undo struct {
	room   int
	before *simRoom
}

// maxJournal is how many of its newest writes a disk can lose.
const maxJournal = 64

// simDisk makes writes durable in their order.
type simDisk struct {
	rooms   []*simRoom
	pending []simWrite
	journal []undo
}

func newSimDisk(rooms int) *simDisk {
	d := &simDisk{rooms: make([]*simRoom, rooms)}
	for i := range d.rooms {
		d.rooms[i] = &simRoom{}
	}
	return d
}

// lose loses up to n of the newest writes.
func (d *simDisk) lose(n int) {
	for ; n > 0 && len(d.journal) > 0; n-- {
		u := d.journal[len(d.journal)-1]
		d.journal = d.journal[:len(d.journal)-1]
		d.rooms[u.room] = u.before
	}
}

// simMessage is a message on its way.
type simMessage struct {
	room     int
	from, to int
	message  replication.Message
}

// maxInFlight is how many messages can be on their way. If there are more, the oldest are lost.
const maxInFlight = 256

// simNet is the network. It has the messages that are on their way.
type simNet struct {
	inFlight []simMessage
	sent     []simMessage // all that cores have sent, if rooms are forgotten
	cut      [][]bool     // if cut[a][b], no message gets from a to b
}

func newSimNet(n int) *simNet {
	net := &simNet{cut: make([][]bool, n)}
	for i := range net.cut {
		net.cut[i] = make([]bool, n)
	}
	return net
}

func (net *simNet) send(m simMessage) {
	if len(net.inFlight) == maxInFlight {
		net.inFlight = append(net.inFlight[:0], net.inFlight[1:]...)
	}
	net.inFlight = append(net.inFlight, m)
}

// take removes a message.
func (net *simNet) take(i int) simMessage {
	m := net.inFlight[i]
	net.inFlight = append(net.inFlight[:i], net.inFlight[i+1:]...)
	return m
}

// heal restores all connections.
func (net *simNet) heal() {
	for _, row := range net.cut {
		clear(row)
	}
}
