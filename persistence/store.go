package persistence

import (
	"errors"
	"slices"
)

var (
	// ErrClosed is returned by every method of a store or committer after Close.
	ErrClosed = errors.New("store closed")
	// ErrLocked is returned for a data directory that another process has open.
	ErrLocked = errors.New("data directory is locked by another process")
	// ErrFormat is returned for data that a newer version of the program wrote.
	ErrFormat = errors.New("data has a newer format than this program understands")
	// ErrCorrupt is returned for stored bytes whose checksum or form is wrong.
	ErrCorrupt = errors.New("stored data is corrupt")
)

// State is everything that a store has of one room. History has at most as many messages as the
// store keeps for the room.
type State struct {
	Head
	History []Record   // the newest messages, oldest first, without gaps, up to Last
	Keys    []KeyEntry // in no particular order
	Storage *Storage   // nil if nothing is stored; the caller owns it
	Fence   Fence      // zero for a room that was never replicated
	// Floor is at least as high as every Write.Floor with which a room of this name was forgotten.
	Floor uint64
	// Damaged is true if some of the room's data is damaged and was left out. Then History is
	// shorter than what was committed, or entries are missing from Keys, or Torn is true.
	Damaged bool
	// Torn is true if stored values are damaged or missing. Storage is nil then, but callers must
	// not treat it as empty.
	Torn bool
}

// Write is one change of a room, which becomes durable as a whole. It has exactly one of these: a
// Turn, a Copy, Forget, or a Fence alone. A Turn may come with a Fence, and a Copy must. After a
// write was passed to a committer or a store, nobody may change the data that it refers to.
type Write struct {
	Room   RoomKey
	Turn   *Turn
	Head   Head      // after the turn; zero without one
	Fence  *Fence    // the room's new fence; nil: it does not change
	Copy   *Snapshot // replaces everything that is stored of the room
	Forget bool      // removes everything that is stored of the room, also its fence
	Floor  uint64    // with Forget: the highest epoch of a deleted room; 0 if the room lives on elsewhere
}

// Life identifies a period in which the store has lost no writes. If a store was not closed
// cleanly, its newest writes may be missing without a trace, so it gets a new life when it is
// opened. Rooms raise their epoch to the life. So an id that was lost on the disk is never given to
// another message.
type Life struct {
	Epoch uint64   // unix milliseconds when the life began, or higher; rises with each life
	Past  []uint64 // earlier lives, oldest first, at most MaxSpans
}

// Next returns the life after l. Its epoch is higher than that of l, and at least now, in unix
// milliseconds.
func (l Life) Next(now uint64) Life {
	if l.Epoch == 0 {
		return Life{Epoch: max(now, 1)}
	}
	past := append(slices.Clone(l.Past), l.Epoch)
	return Life{
		Epoch: max(now, l.Epoch+1),
		Past:  past[max(0, len(past)-MaxSpans):],
	}
}

// Store stores rooms. Every implementation must pass persistencetest.Run.
//
// Load, Rooms, Alarms, Find and Life may be called from any goroutine at any time. Commit is called
// by one goroutine at a time, that of the Committer. After Close, all methods that return an error
// return ErrClosed, also Close itself.
type Store interface {
	// Life returns the store's life. It does not change while the store is open.
	Life() Life

	// Load returns what the store has of the room after the last Commit that returned. For an
	// unknown room, the State is zero except for Floor.
	// Load never shows writes that are not durable yet. It may
	// read from disk, and may wait for a Commit that writes to the room. The caller owns the
	// State, but must not change the bytes of its records and items, which are shared.
	//
	// Load never returns damaged data. History is the longest run of valid messages that ends at
	// Last. If the newest message itself is damaged, History is empty and Damaged is true. Storage
	// is either complete or nil; if it is nil because of damage, Torn is true. If the head or the
	// fence can't be read, the error is ErrCorrupt, because a lost fence must not look like a
	// fence without promises.
	Load(RoomKey) (*State, error)

	// Commit makes all writes durable, or none of them. After it has returned nil, every later
	// Load shows the writes. They survive a crash of the process or of the machine, as far as the
	// store is configured for that. Writes to one room take effect in the given order. The turns
	// of a room arrive in order, from 1, without gaps, and each Head is the result of Head.After
	// for the previous head and the turn. A Copy or a Forget removes everything that the room had
	// before, and later turns continue from there.
	//
	// After an error, the state of the store is unknown, and the process should end, because a
	// failed fsync can't be repeated. The only exception is ErrInvalid, for a write that breaks
	// the contract of Write: then nothing was written. Commit may keep the bytes of records and
	// items, but not the slice.
	Commit([]Write) error

	// Rooms calls yield for all rooms, beginning with from, sorted by kind and name, until yield
	// returns false. It yields each room once, and does not show writes that are committed
	// meanwhile. The position is that of the newest message. It is zero if the room has no
	// message, or if its head is damaged, so that Load returns ErrCorrupt. The yield function may
	// call the store, except Close.
	Rooms(from RoomKey, yield func(RoomKey, Position) bool) error

	// Alarms calls yield for all rooms whose alarm is at until or earlier, in unix milliseconds,
	// until yield returns false. The earliest alarm comes first; rooms with the same time are
	// sorted by kind and name. Alarms yields each room once, does not show writes that are
	// committed meanwhile, and reads only the rooms that it yields. The yield function may call
	// the store, except Close.
	Alarms(until int64, yield func(room RoomKey, at int64) bool) error

	// Find returns the room with this kind and object id, if the store has at least one turn of
	// the room. It finds nothing if the text is not an object id of the kind. Find may wait for a
	// Commit.
	Find(kind, objectID string) (RoomKey, bool, error)

	// Close closes the store cleanly, so that it has the same life when it is opened again.
	Close() error
}
