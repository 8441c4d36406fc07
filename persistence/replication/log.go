package replication

import (
	"maps"
	"math"
	"slices"

	"github.com/parlor-sse/parlor/persistence"
)

const (
	// MaxKeys limits the idempotency keys of a room. A turn that would exceed the limit is
	// dropped, so the room itself has to limit its keys.
	MaxKeys = 1 << 17

	maxAnswerBytes = 64 << 20 // of all answers that are stored with a room's keys
)

// log is what a replica holds, in memory: all keys and stored values, the newest turns, and the
// newest messages. The window has the newest turns without gaps: window[i] is turn first()+i.
//
// A log that was read from a disk or made from a snapshot has no turns in memory. The exception is
// a room in which every turn was one message (Head.Uneven is false): there, the messages show what
// the turns were.
type log struct {
	head    persistence.Head
	keys    map[uint32]*persistence.KeyEntry // by slot; the entries never change
	storage *persistence.Storage             // used by this log only; nil while nothing was stored
	window  []entry
	older   []persistence.Record // newest messages of the turns before the window
	opts    *Options

	// Sizes, as turnSize and recordSize estimate them.
	answerBytes   uint64 // size of the answers in keys
	droppedBytes  uint64 // size of all turns that the window has dropped
	windowRecords int    // messages in the window's turns
	recordBytes   uint64 // size of these messages
	olderBytes    uint64 // size of older
}

// entry is a turn in the window.
type entry struct {
	turn *persistence.Turn
	end  uint64 // size of all turns up to this one, including dropped ones
}

// newLog returns the log that a snapshot holds. It shares the snapshot's bytes, and does not change
// them.
func newLog(s persistence.Snapshot, o *Options) log {
	l := log{head: s.Head, keys: make(map[uint32]*persistence.KeyEntry, len(s.Keys)), opts: o}
	if s.Storage.Len() > 0 {
		l.storage = s.Storage.Clone()
	}
	keyOf := make(map[uint64]*persistence.KeyEntry, len(s.Keys)) // by turn
	for _, k := range s.Keys {
		l.addKey(&k)
		keyOf[k.Turn] = &k
	}
	if s.Uneven {
		l.addOlder(s.History)
	} else {
		for i := range s.History {
			l.addToWindow(&persistence.Turn{Records: s.History[i : i+1 : i+1], Key: keyOf[s.History[i].Seq]})
		}
	}
	l.trim(l.head.Turn)
	return l
}

// snapshot returns everything that the log holds, with as many of the newest messages as fit into
// limit bytes. It always includes the messages that the store keeps. Later changes of the log do
// not change the snapshot.
func (l *log) snapshot(limit uint64) persistence.Snapshot {
	s := persistence.Snapshot{Head: l.head}
	if n := len(l.older) + l.windowRecords; n > 0 {
		s.History = append(make([]persistence.Record, 0, n), l.older...)
	}
	for i := range l.window {
		s.History = append(s.History, l.window[i].turn.Records...)
	}
	size := l.olderBytes + l.recordBytes
	for len(s.History) > l.opts.History && size > limit {
		size -= recordSize(&s.History[0])
		s.History = s.History[1:]
	}
	for _, slot := range slices.Sorted(maps.Keys(l.keys)) {
		s.Keys = append(s.Keys, *l.keys[slot])
	}
	if l.storage.Len() > 0 {
		s.Storage = l.storage.Clone()
	}
	return s
}

// clone returns a copy of the log. Turns that are added to the copy do not change l.
func (l *log) clone() log {
	n := *l
	n.window = slices.Clone(l.window)
	n.older = slices.Clone(l.older)
	n.keys = maps.Clone(l.keys)
	if l.storage != nil {
		n.storage = l.storage.Clone()
	}
	return n
}

// add adds the next turn. The caller has checked it with accepts.
func (l *log) add(t *persistence.Turn) {
	if t.Change != nil {
		if l.storage == nil {
			l.storage = persistence.NewStorage(nil)
		}
		l.storage.Apply(t.Change)
	}
	l.head = l.head.After(t, l.storage)
	l.addToWindow(t)
	if t.Erase != nil {
		l.erase(t.Erase)
	}
	if t.Key != nil {
		l.addKey(t.Key)
	}
}

// erase removes what the erasure names. Turns are shared, so those that change are replaced.
func (l *log) erase(e *persistence.Erasure) {
	if e.Keys {
		l.keys, l.answerBytes = nil, 0
	}
	l.older = e.Apply(l.older)
	l.olderBytes, l.recordBytes = recordsSize(l.older), 0
	for i := range l.window {
		if t := *l.window[i].turn; slices.ContainsFunc(t.Records, e.Changes) {
			t.Records = e.Apply(t.Records)
			l.window[i].turn = &t
		}
		l.recordBytes += recordsSize(l.window[i].turn.Records)
	}
}

func (l *log) addKey(k *persistence.KeyEntry) {
	if l.keys == nil {
		l.keys = make(map[uint32]*persistence.KeyEntry)
	}
	if old := l.keys[k.Slot]; old != nil {
		l.answerBytes -= uint64(len(old.Answer))
	}
	l.answerBytes += uint64(len(k.Answer))
	l.keys[k.Slot] = k
}

// first returns the number of the oldest turn in memory, or of the next turn if there is none.
func (l *log) first() uint64 { return l.head.Turn + 1 - uint64(len(l.window)) }

// hasTurnsAfter reports whether all turns after the given one are in memory.
func (l *log) hasTurnsAfter(turn uint64) bool { return turn <= l.head.Turn && turn+1 >= l.first() }

// turns returns the turns after from, up to and including to. It returns fewer if they do not fit
// into limit bytes, but at least one. They must be in memory.
func (l *log) turns(from, to, limit uint64) []persistence.Turn {
	if from >= to {
		return nil
	}
	part := l.window[from+1-l.first() : to+1-l.first()]
	n := 1
	for n < len(part) && l.turnBytes(from, from+uint64(n)+1) <= limit {
		n++
	}
	turns := make([]persistence.Turn, n)
	for i := range turns {
		turns[i] = *part[i].turn
	}
	return turns
}

// accepts reports whether the turns can be added. The first of them is turn number first, and the
// epoch is that of the owner. The turns come from other nodes, so this check must find every
// invalid one: the committer would refuse its write, but the core would later count that write as
// durable.
func (l *log) accepts(first uint64, turns []persistence.Turn, epoch uint64) bool {
	if len(turns) == 0 {
		return true
	}
	if first != l.head.Turn+1 || l.head.Turn > math.MaxUint64-uint64(len(turns)) {
		return false
	}
	last := l.head.Last
	newKeys, answerBytes := 0, l.answerBytes
	for i := range turns {
		t := &turns[i]
		if t.Check() != nil {
			return false
		}
		if n := len(t.Records); n > 0 {
			if at := t.Records[0].Position; at.Seq != last.Seq+1 || at.Epoch < last.Epoch || at.Epoch > epoch {
				return false
			}
			last = t.Records[n-1].Position
		}
		if k := t.Key; k != nil {
			if k.Turn != first+uint64(i) || k.At.Seq > last.Seq {
				return false
			}
			if _, known := l.keys[k.Slot]; !known {
				newKeys++
			}
			answerBytes += uint64(len(k.Answer))
		}
	}
	return len(l.keys)+newKeys <= MaxKeys && answerBytes <= maxAnswerBytes && l.storageFits(turns)
}

// storageFits reports whether the stored keys and values stay within Options.StorageBytes after
// each of the turns. It first adds up everything that the turns store. Only if that is too much, it
// applies the turns to a clone.
func (l *log) storageFits(turns []persistence.Turn) bool {
	atMost, limit := uint64(l.storage.Bytes()), uint64(l.opts.StorageBytes)
	for i := range turns {
		if c := turns[i].Change; c != nil {
			for j := range c.Puts {
				atMost += uint64(len(c.Puts[j].Key) + len(c.Puts[j].Value))
			}
		}
	}
	if atMost <= limit {
		return true
	}
	after := l.storage.Clone()
	for i := range turns {
		c := turns[i].Change
		if c == nil {
			continue
		}
		if after.Apply(c); uint64(after.Bytes()) > limit {
			return false
		}
	}
	return true
}

// validSnapshot reports whether the snapshot, with the fence, may replace this node's replica.
func (c *Core) validSnapshot(s persistence.Snapshot, f persistence.Fence) bool {
	var answerBytes uint64
	for i := range s.Keys {
		answerBytes += uint64(len(s.Keys[i].Answer))
	}
	if len(s.Keys) > MaxKeys || answerBytes > maxAnswerBytes || s.Bytes > uint64(c.opts.StorageBytes) {
		return false
	}
	write := persistence.Write{Room: persistence.RoomKey{Kind: "any", Name: "any"}, Copy: &s, Fence: &f}
	return write.Validate() == nil
}

// maxExtraBytes limits how much more than usual a log keeps in memory while members need its turns.
const maxExtraBytes = 256 << 20

// These are rough sizes of the parts of a turn, in memory and in a message, without the keys,
// values and texts in them.
const (
	turnOverhead   = 64
	recordOverhead = 96
	keyOverhead    = 96
	itemOverhead   = 64
)

func turnSize(t *persistence.Turn) uint64 {
	n := turnOverhead + recordsSize(t.Records)
	if t.Key != nil {
		n += keyOverhead + uint64(len(t.Key.Answer))
	}
	if c := t.Change; c != nil {
		for i := range c.Puts {
			n += itemOverhead + uint64(len(c.Puts[i].Key)+len(c.Puts[i].Value))
		}
		for _, key := range c.Deletes {
			n += itemOverhead + uint64(len(key))
		}
	}
	return n
}

func recordSize(r *persistence.Record) uint64 {
	return recordOverhead + uint64(len(r.Event)+len(r.Data))
}

func recordsSize(records []persistence.Record) (n uint64) {
	for i := range records {
		n += recordSize(&records[i])
	}
	return n
}

// stateBytes returns the size of the keys and the stored values.
func (l *log) stateBytes() uint64 {
	return uint64(l.storage.Bytes()+itemOverhead*l.storage.Len()+keyOverhead*len(l.keys)) + l.answerBytes
}

// historyBytes returns the size of the turns and messages in memory.
func (l *log) historyBytes() uint64 { return l.olderBytes + l.windowEnd() - l.droppedBytes }

// snapshotBytes returns the size of a snapshot with all messages in memory.
func (l *log) snapshotBytes() uint64 { return l.stateBytes() + l.olderBytes + l.recordBytes }

// turnBytes returns the size of the turns after from, up to and including to, as far as they are in
// memory.
func (l *log) turnBytes(from, to uint64) uint64 {
	end := func(turn uint64) uint64 {
		if turn < l.first() {
			return l.droppedBytes
		}
		return l.window[min(turn, l.head.Turn)-l.first()].end
	}
	if len(l.window) == 0 || to <= from {
		return 0
	}
	return end(to) - end(from)
}

// windowEnd returns the size of all turns that the window has or had.
func (l *log) windowEnd() uint64 {
	if n := len(l.window); n > 0 {
		return l.window[n-1].end
	}
	return l.droppedBytes
}

// canSendTurns reports whether the turns after from, up to and including to, can be sent instead of
// a snapshot: they are in memory, and smaller than a snapshot or than Options.WindowBytes.
func (l *log) canSendTurns(from, to uint64) bool {
	return l.hasTurnsAfter(from) && l.turnBytes(from, to) <= max(l.snapshotBytes(), uint64(l.opts.WindowBytes))
}

// tooLarge reports whether the log keeps more turns or messages in memory than it should.
func (l *log) tooLarge() bool {
	return len(l.window) > l.opts.Window || len(l.older) > l.opts.Window || l.historyBytes() > uint64(l.opts.WindowBytes)
}

// trim drops the oldest turns and messages until the log is no longer too large. It always keeps
// the newest turn and the newest messages that the history needs. It also keeps the turns after
// neededAfter, because members need them, unless historyBytes is above sizeWhileNeeded.
func (l *log) trim(neededAfter uint64) {
	for l.tooLarge() {
		switch {
		case len(l.older) > 0 && len(l.older)+l.windowRecords > l.opts.History:
			l.olderBytes -= recordSize(&l.older[0])
			l.older[0] = persistence.Record{}
			l.older = l.older[1:]
		case len(l.window) > 1 && (l.first() <= neededAfter || l.historyBytes() > l.sizeWhileNeeded()):
			l.dropTurn()
		default:
			return
		}
	}
}

// sizeWhileNeeded returns how large the log may be while a member needs its turns. The usual limit
// is raised by twice the size of the keys and stored values, and at most by maxExtraBytes.
//
// This is enough if the member receives a snapshot faster than the room writes that many bytes:
// then the turns that the member still lacks are in memory. For a slower member, even more memory
// would not help.
func (l *log) sizeWhileNeeded() uint64 {
	return uint64(l.opts.WindowBytes) + min(2*l.stateBytes(), maxExtraBytes)
}

func (l *log) addToWindow(t *persistence.Turn) {
	l.window = append(l.window, entry{turn: t, end: l.windowEnd() + turnSize(t)})
	l.windowRecords += len(t.Records)
	l.recordBytes += recordsSize(t.Records)
}

// dropTurn drops the oldest turn from the window, and keeps its messages.
func (l *log) dropTurn() {
	e := l.window[0]
	l.window[0] = entry{}
	l.window, l.droppedBytes = l.window[1:], e.end
	l.windowRecords -= len(e.turn.Records)
	l.recordBytes -= recordsSize(e.turn.Records)
	l.addOlder(e.turn.Records)
}

func (l *log) addOlder(records []persistence.Record) {
	l.older = append(l.older, records...)
	l.olderBytes += recordsSize(records)
}
