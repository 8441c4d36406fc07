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

	// Sizes; see size.go.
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
	if t.Key != nil {
		l.addKey(t.Key)
	}
	l.addToWindow(t)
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
