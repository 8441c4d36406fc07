package persistence

import (
	"errors"
	"slices"
	"strconv"
	"strings"
)

// ErrMalformedPosition is returned for a text that is not "epoch-seq".
var ErrMalformedPosition = errors.New("malformed position")

// RoomKey identifies a room in a store by its kind and its name. Both are non-empty, without NUL
// bytes, and at most 255 bytes long.
type RoomKey struct {
	Kind string
	Name string
}

// String returns "kind/name", for logs.
func (k RoomKey) String() string { return k.Kind + "/" + k.Name }

// Position is the place of a message in its room. Its text, "epoch-seq", is the id of the message
// in the event stream. Seq counts the messages of the room from 1, without gaps. Epoch is the epoch
// of the owner that committed the message. It never falls from one message to the next. Seq 0 is
// the place before the first message.
type Position struct {
	Epoch uint64
	Seq   uint64
}

// String returns the position as "epoch-seq".
func (p Position) String() string {
	var buf [41]byte
	return string(p.Append(buf[:0]))
}

// Append appends the text of the position to dst and returns the extended slice.
func (p Position) Append(dst []byte) []byte {
	dst = strconv.AppendUint(dst, p.Epoch, 10)
	dst = append(dst, '-')
	return strconv.AppendUint(dst, p.Seq, 10)
}

// ParsePosition parses the text that Position.Append writes: two decimal 64-bit numbers without
// sign, space or leading zero, joined by a hyphen. For any other text it returns
// ErrMalformedPosition.
func ParsePosition(s string) (Position, error) {
	epoch, seq, ok := strings.Cut(s, "-")
	e, validEpoch := parseDecimal(epoch)
	q, validSeq := parseDecimal(seq)
	if !ok || !validEpoch || !validSeq {
		return Position{}, ErrMalformedPosition
	}
	return Position{Epoch: e, Seq: q}, nil
}

// parseDecimal is a strict strconv.ParseUint, which accepts only one spelling of each number.
func parseDecimal(s string) (uint64, bool) {
	if len(s) == 0 || len(s) > 1 && s[0] == '0' || s[0] < '0' || s[0] > '9' {
		return 0, false
	}
	n, err := strconv.ParseUint(s, 10, 64)
	return n, err == nil
}

// Record is one committed message. After it was passed to a store or returned by one, nobody may
// change its bytes, so goroutines can share them.
type Record struct {
	Position
	Time  int64  // unix milliseconds at which the owner accepted it
	Event string // SSE event name, at most 64 bytes
	Data  []byte // one compact JSON object, at most 64 KiB and its timestamp
}

// KeyEntry is an Idempotency-Key that a room remembers.
type KeyEntry struct {
	Slot   uint32   // place in the store; a new entry replaces the one in the same slot
	Hash   [16]byte // of the key
	Body   [16]byte // hash of the request; a different request with this key is refused
	Turn   uint64   // number of the turn that the request caused
	At     Position // position of the first message of that turn; zero if it had none
	Time   int64    // unix milliseconds of the turn
	Answer []byte   // the answer besides the position, at most MaxAnswerBytes; nil if empty
}

// Turn is what one commit adds to a room. After it was passed to a committer or a store, nobody may
// change it.
type Turn struct {
	Records []Record  // without gaps, all of one epoch, after the room's newest message; may be empty
	Key     *KeyEntry // nil if the request had none
	Change  *Change   // nil if the stored values and the alarm do not change
	Erase   *Erasure  // nil if nothing is erased
}

// plain reports whether the turn is one message and nothing else, except for a key.
func (t *Turn) plain() bool { return len(t.Records) == 1 && t.Change == nil && t.Erase == nil }

// Change is what a turn changes in the stored values and the alarm of a room.
type Change struct {
	Clear   bool     // remove everything that was stored before, as the first step
	Puts    []Item   // sorted by key, each key once
	Deletes []string // sorted, each key once, none of them in Puts
	Alarm   *Alarm   // the new alarm; the zero Alarm removes it; nil: it does not change
}

// Item is a stored value with its key. Nobody may change either of them.
type Item struct {
	Key   string
	Value []byte
}

// Alarm is the time at which the code of a room is called. The zero Alarm means that there is none.
type Alarm struct {
	At    int64  // unix milliseconds; 0 for no alarm
	Retry uint32 // how many times the alarm was tried before; 0 for no alarm
}

// Head describes a room after its newest turn. Every turn writes a new head.
type Head struct {
	// Turn is the number of the newest turn. Turns are numbered from 1, without gaps. 0 means that
	// the room has never committed anything.
	Turn uint64
	// Uneven is true if some turn of the room was not exactly one message and nothing else. Then
	// turns and messages are counted separately. While Uneven is false, Turn equals Last.Seq, and
	// the room has no stored values and no alarm.
	Uneven  bool
	Last    Position // position of the newest message; zero for a room without messages
	Lineage Lineage  // empty for a room without messages
	Alarm   Alarm    // changes only in turns whose Change is not nil
	Items   uint64   // how many values are stored
	Bytes   uint64   // total size of their keys and values
}

// After returns the head after the turn. storage is what the room has stored after the turn; it is
// only used if the turn has a Change.
func (h Head) After(t *Turn, storage *Storage) Head {
	h.Turn++
	if !t.plain() {
		h.Uneven = true
	}
	if n := len(t.Records); n > 0 {
		if first := t.Records[0].Position; h.Lineage.Current() != first.Epoch {
			h.Lineage = h.Lineage.Begin(first.Epoch, first.Seq)
		}
		h.Last = t.Records[n-1].Position
	}
	if t.Change != nil {
		if a := t.Change.Alarm; a != nil {
			h.Alarm = *a
		}
		h.Items, h.Bytes = uint64(storage.Len()), uint64(storage.Bytes())
	}
	return h
}

// Snapshot is everything that a replica of a room holds at one moment, except its fence. A store
// that gets a Snapshot keeps only the newest messages of its History.
type Snapshot struct {
	Head
	History []Record   // oldest first, without gaps, up to and including Last
	Keys    []KeyEntry // each in a slot of its own, none newer than Turn
	Storage *Storage   // nil if nothing is stored; nobody may change it any more
}

// Copy is the old name of Snapshot.
//
// Deprecated: use Snapshot.
type Copy = Snapshot

// Fence records what a replica of a room has promised, and which owner it follows. It prevents two
// owners from both committing to the room. The zero Fence has promised nothing.
type Fence struct {
	Promised uint64 // the lowest epoch that the replica still accepts
	Holder   uint64 // number of the process to which it was promised; 0 if to none yet
	Ring     uint64 // version of the ring at the time of the promise; older versions are refused

	Accepted     uint64 // epoch of the owner that the replica follows; at most Promised
	AcceptedRing uint64 // version of the ring with which that owner asked for promises
	Birth        uint64 // epoch of the room's first owner; 0 while it is unknown
}

// MaxSpans is the maximum number of spans in a Lineage.
const MaxSpans = 16

// Span is an epoch and the sequence number from which it applies.
type Span struct {
	Epoch uint64
	First uint64 // seq of the first message that can have the epoch
}

// Lineage is the list of a room's newest epochs, oldest first, at most MaxSpans. A span ends where
// the next one begins. Both Epoch and First rise from span to span.
//
// Two owners may have given the same seq to different messages, under different epochs, and only
// one of these messages was committed. When a client reconnects with the id of a message, the
// Lineage shows whether that message was committed.
//
// A Lineage is a value: Begin returns a new one and does not change its receiver.
type Lineage []Span

// Begin returns the lineage after a new owner took over. The owner has the given epoch, and its
// first message will have the seq first. Begin drops spans in which no message was committed.
func (l Lineage) Begin(epoch, first uint64) Lineage {
	keep := l
	for len(keep) > 0 && keep[len(keep)-1].First >= first {
		keep = keep[:len(keep)-1]
	}
	if len(keep) == MaxSpans {
		keep = keep[1:]
	}
	next := make(Lineage, 0, len(keep)+1)
	next = append(next, keep...)
	return append(next, Span{Epoch: epoch, First: first})
}

// EpochOf returns the epoch of the message with this seq. It returns false if the message is older
// than the oldest span.
func (l Lineage) EpochOf(seq uint64) (uint64, bool) {
	for i := len(l) - 1; i >= 0; i-- {
		if seq >= l[i].First {
			return l[i].Epoch, true
		}
	}
	return 0, false
}

// Admits reports whether a message may have been committed at p. The epoch of p must be the one
// that the lineage has for its seq. For a message older than the oldest span, any lower epoch than
// that of the span is possible.
func (l Lineage) Admits(p Position) bool {
	if len(l) == 0 {
		return false
	}
	epoch, ok := l.EpochOf(p.Seq)
	if !ok {
		return p.Epoch < l[0].Epoch
	}
	return p.Epoch == epoch
}

// Current returns the newest epoch, or 0 for an empty lineage.
func (l Lineage) Current() uint64 {
	if len(l) == 0 {
		return 0
	}
	return l[len(l)-1].Epoch
}

// Knows reports whether the lineage has a span with the epoch.
func (l Lineage) Knows(epoch uint64) bool {
	return slices.ContainsFunc(l, func(s Span) bool { return s.Epoch == epoch })
}
