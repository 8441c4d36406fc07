package fanout

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// loop is a goroutine that writes streams: a shard, or the portable one. It has what both share.
type loop struct {
	// Static after init.
	cfg    Config
	writer writer
	inbox  inbox
	stats  counters

	// Owned by the goroutine.
	groups    groups
	deadlines deadlines
}

// writer is the part of a loop that depends on the type of its connections. Only the goroutine of
// the loop calls its methods, except discard.
type writer interface {
	run()                                  // is the goroutine; it returns after the inbox was closed
	join(*command)                         // adds a stream
	discard(*Stream)                       // closes the connection of a stream that can't join
	sendAlone(st *Stream, event []byte)    // sends an event to this stream alone
	end(st *Stream, last []byte, r Reason) // sends the last bytes, and closes the stream
	onConnEvent(*command)                  // handles cmdConnEvent
	list() []*Stream                       // returns all open streams
}

func (l *loop) init(cfg Config, w writer) {
	l.cfg, l.writer = cfg, w
	l.inbox.signal = make(chan struct{}, 1)
	l.groups, l.deadlines = make(groups), newDeadlines()
}

// command is what another goroutine asks a loop to do.
type command struct {
	stream  *Stream
	kind    commandKind
	bytes   []byte
	from    uint64
	ttl     time.Duration
	expires time.Time
	reason  Reason
	events  uint32
	slot    int32
	gen     uint32
	list    chan<- []*Stream
}

type commandKind uint8

const (
	cmdJoin      commandKind = iota // the stream joins at ordinal from; bytes are not sent yet
	cmdSend                         // bytes for this stream alone
	cmdClose                        // close after bytes are sent
	cmdConnEvent                    // the poller got events for (slot, gen), or a portable connection was closed
	cmdList                         // send all streams to list
)

// post sends the loop a command. It never blocks.
func (l *loop) post(c command) {
	if l.inbox.post(c) {
		return
	}
	switch c.kind { // the loop has stopped
	case cmdJoin:
		l.writer.discard(c.stream)
		c.stream.log.Release(c.from)
		c.stream.owner.StreamClosed(ReasonShutdown)
	case cmdList:
		c.list <- nil
	}
}

// do executes commands.
func (l *loop) do(commands []command) {
	for i := range commands {
		switch c := &commands[i]; c.kind {
		case cmdJoin:
			l.writer.join(c)
		case cmdSend:
			if !c.stream.postpone(c) {
				c.stream.waiting.Add(-int32(len(c.bytes)))
				l.writer.sendAlone(c.stream, c.bytes)
			}
		case cmdClose:
			if !c.stream.postpone(c) {
				l.writer.end(c.stream, c.bytes, c.reason)
			}
		case cmdConnEvent:
			l.writer.onConnEvent(c)
		case cmdList:
			c.list <- l.writer.list()
		}
	}
}

// fireDeadlines sends the notices that are due, and ends the streams that have expired.
func (l *loop) fireDeadlines() {
	l.deadlines.fire(l.cfg.Notice, func(st *Stream, event []byte) {
		l.writer.sendAlone(st, st.coding.render(event))
	}, func(st *Stream, event []byte) {
		l.writer.end(st, st.coding.renderLast(event, ReasonExpired), ReasonExpired)
	})
}

// skip applies the policy Gap or Latest to a stream that is too far behind. It moves next towards
// until, and appends the event about the gap to side. It returns false if the log no longer has the
// frames that would be skipped. Any goroutine may call it.
func (l *loop) skip(st *Stream, next *uint64, side *[]byte, until uint64) bool {
	keep := 1
	if st.policy == Gap {
		keep = l.cfg.Keep
	}
	to, events, ok := st.log.skip(st.coding, *next, until, keep, *side)
	if ok {
		*next, *side = to, events
		l.stats.skips[st.policy].Add(1)
	}
	return ok
}

// group has the streams of one loop that follow the same log in the same coding. Streams that have
// got everything share its cursor. The others are parked, each with its own progress.
type group struct {
	// Static after construction.
	groupKey
	inbox *inbox // of the loop

	dirty   atomic.Bool   // the loop was notified, and has not begun to flush
	least   atomic.Uint64 // the smallest ordinal that a stream still needs
	reached atomic.Uint64 // the cursor, for other goroutines

	// Owned by the loop.
	cursor  uint64 // ordinal of the next frame for streams without their own progress
	streams []*Stream
	parked  []*Stream
	flushed int64 // when the last flush began, in nanoseconds of the loop's clock
}

// groupKey identifies a group of a loop.
type groupKey struct {
	log    *Log
	coding coding
}

// groups are the groups of a loop.
type groups map[groupKey]*group

// of returns the stream's group. If there is none, it makes one that begins at cursor, and that is
// not yet a reader of the log.
func (gs groups) of(st *Stream, cursor uint64) *group {
	key := groupKey{st.log, st.coding}
	g := gs[key]
	if g == nil {
		g = &group{groupKey: key, inbox: &st.loop.inbox, cursor: cursor}
		g.least.Store(cursor)
		g.reached.Store(cursor)
		gs[key] = g
	}
	return g
}

// release removes a group that has no streams left.
func (gs groups) release(g *group) {
	if g.empty() && gs[g.groupKey] == g {
		delete(gs, g.groupKey)
		g.log.removeReader(g)
	}
}

func (g *group) wake() {
	if g.dirty.CompareAndSwap(false, true) {
		g.inbox.postDirty(g)
	}
}

func (g *group) low() uint64 { return g.least.Load() }

func (g *group) at() uint64 { return g.reached.Load() }

func (g *group) empty() bool { return len(g.streams) == 0 && len(g.parked) == 0 }

// add adds a stream that has got everything before the cursor.
func (g *group) add(st *Stream) {
	st.own = nil
	st.index = int32(len(g.streams))
	g.streams = append(g.streams, st)
}

// remove removes a stream from those at the cursor. The last stream gets its index. So a sweep from
// the last stream to the first may remove the one that it is at.
func (g *group) remove(st *Stream) {
	last := len(g.streams) - 1
	moved := g.streams[last]
	g.streams[st.index] = moved
	moved.index = st.index
	g.streams[last] = nil
	g.streams = g.streams[:last]
	st.index = -1
	if cap(g.streams) > 256 && len(g.streams) < cap(g.streams)/4 {
		g.streams = slices.Clone(g.streams)
	}
}

// park adds a stream that has its own progress.
func (g *group) park(st *Stream, p *progress) {
	st.own, st.index = p, -1
	g.parked = append(g.parked, st)
	g.least.Store(min(g.least.Load(), p.next))
}

// unpark removes a stream from the parked ones.
func (g *group) unpark(st *Stream) {
	if i := slices.Index(g.parked, st); i >= 0 {
		last := len(g.parked) - 1
		g.parked[i] = g.parked[last]
		g.parked[last] = nil
		g.parked = g.parked[:last]
	}
	if len(g.parked) == 0 {
		g.parked = nil
	}
}

// maxSpare is how many commands the memory that an inbox reuses may hold.
const maxSpare = 1024

// inbox passes commands from other goroutines to a loop. Its methods do not block.
type inbox struct {
	signal chan struct{} // has a token while there may be something to take

	mu       sync.Mutex
	commands []command // guarded by mu
	dirty    []*group  // guarded by mu
	closed   bool      // guarded by mu

	// Owned by the goroutine that calls take: what the last take returned, for reuse.
	takenCommands []command
	takenDirty    []*group
}

// post adds commands. It returns false if the loop has stopped.
func (in *inbox) post(cs ...command) bool {
	in.mu.Lock()
	open := !in.closed
	if open {
		in.commands = append(in.commands, cs...)
	}
	in.mu.Unlock()
	in.notify()
	return open
}

// postDirty adds a group whose log has new frames.
func (in *inbox) postDirty(g *group) {
	in.mu.Lock()
	in.dirty = append(in.dirty, g)
	in.mu.Unlock()
	in.notify()
}

// close makes take report that the loop has to stop.
func (in *inbox) close() {
	in.mu.Lock()
	in.closed = true
	in.mu.Unlock()
	in.notify()
}

func (in *inbox) notify() {
	select {
	case in.signal <- struct{}{}:
	default:
	}
}

// take returns what was posted since the last take, and whether the loop has to stop. If so, no
// more commands are accepted. Each call reuses the slices that the previous one returned.
func (in *inbox) take() (commands []command, dirty []*group, stop bool) {
	clear(in.takenCommands)
	clear(in.takenDirty)
	if cap(in.takenCommands) > maxSpare {
		in.takenCommands = nil // too much to keep after a burst
	}
	in.mu.Lock()
	defer in.mu.Unlock()
	commands, dirty = in.commands, in.dirty
	in.commands, in.dirty = in.takenCommands[:0], in.takenDirty[:0]
	in.takenCommands, in.takenDirty = commands, dirty
	return commands, dirty, in.closed
}
