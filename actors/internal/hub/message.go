package hub

import (
	"cmp"
	"math"
	"strings"

	"github.com/parlor-sse/parlor/persistence"
)

// Messages from a hub to a room.
type (
	// Attach asks for the room's messages from now on. The answer is a State, which arrives in
	// order with the messages.
	Attach struct {
		Node   string               // node of the hub
		Link   uint64               // through which the hub is reached; 0 on the room's own node
		Number uint64               // number of the request; rises
		Have   persistence.Position // newest message that the hub has; only used if Known
		Known  bool                 // the hub was attached before
	}

	// Detach says that the hub does not need the room's messages any more.
	Detach struct {
		Node string
		Link uint64
	}

	// StreamChanges says which streams have opened and ended at the hub. The first one after an
	// Attach contains all streams.
	StreamChanges struct {
		Node   string
		Link   uint64
		Joins  []*Listener
		Leaves []uint64
		All    bool // Joins has all streams
		Watch  bool // the hub wants Presence from now on, or no longer
		List   bool // the hub wants a Presence with the whole list now
	}
)

// Messages from a room to the hubs that are attached to it.
type (
	// State answers Attach.
	State struct {
		Number  uint64 // of the Attach
		Lineage persistence.Lineage
		Past    []uint64             // epochs in which a client may have seen the room empty
		Last    persistence.Position // position of the newest message
		History []persistence.Record // oldest first, without gaps, up to Last
	}

	// Messages are messages that were just committed, in order and without gaps.
	Messages []persistence.Record

	// Transient is an event without an id. The room does not keep it, so a client that was away misses it.
	Transient struct {
		Event string // SSE event name; empty for none
		Data  []byte
		To    Target
	}

	// Erase says which messages the room's code has erased.
	Erase = persistence.Erasure

	// CloseStreams asks the hub to end streams.
	CloseStreams struct {
		To       Target   // if it is everybody, no stream is meant
		Replaced []uint64 // streams of a user who has opened another one
		By       string   // id of that new stream
		Reason   string   // error code, if the room's code has refused the streams in To
		Message  string   // the same for people
	}

	// Presence tells a hub that wants it who is on the room, at all nodes.
	Presence struct {
		Change Change
		People []Person // at most MaxPresence
		Count  int      // streams on the room after this change
		More   bool     // People is a list that is not complete
	}

	// Lost says that the sender does not own the room any more, or can't serve it. The hub has to
	// attach again.
	Lost struct{}
)

// AnyEpoch in State.Past means that a client may have seen the room empty in any epoch.
const AnyEpoch = 0

// Change says what Presence reports about its people.
type Change int

// The changes.
const (
	Listed Change = iota // they are on the room, and there may be others
	Joined
	Left
)

// Listener is a stream and who is behind it, as its hub reports it.
type Listener struct {
	ID     uint64 // of the stream, unique at its node
	Client string // the client's own id; may be empty
	User   string // the subject of the token; may be empty
	Since  int64  // Unix milliseconds

	Details *Details // nil unless the room's code is told about new streams
}

// Details are what the code of a room learns about a stream when it opens.
type Details struct {
	Query  string // of the request
	Claims string // of the token, as JSON
}

// Person is a Listener at any node.
type Person struct {
	Listener
	Node string // node of the stream
}

// Target says which streams something is for. The zero value means all streams.
type Target struct {
	Client string // those of one client id
	User   string // those of one user
	Node   string // one stream: its node
	Stream uint64 // and its id there
	Others bool   // all streams but that one
}

// Everybody reports whether something is for all streams.
func (t Target) Everybody() bool { return t == Target{} }

// Is reports whether a stream at a node belongs to the target.
func (t Target) Is(node string, l *Listener) bool {
	switch {
	case t.Node != "":
		return (t.Node == node && t.Stream == l.ID) != t.Others
	case t.User != "":
		return l.User == t.User
	}
	return l.Client == t.Client
}

// ComparePeople sorts streams by age, the oldest first. The order is the same at all nodes, because
// no two streams of a node have the same id.
func ComparePeople(a, b Person) int {
	return cmp.Or(cmp.Compare(a.Since, b.Since), cmp.Compare(a.ID, b.ID), cmp.Compare(a.Node, b.Node))
}

// MaxPresence is the maximum number of people in one presence event.
const MaxPresence = 1000

// StreamID returns the id of a stream, unique in the cluster: its node, and its number there.
func StreamID(node string, n uint64) string { return node + ":" + formatID(n) }

const idAlphabet = "0123456789abcdefghjkmnpqrstvwxyz"

// formatID returns a stream's number in a short form.
func formatID(n uint64) string {
	var b [13]byte
	i := len(b)
	for first := true; first || n > 0; first = false {
		i--
		b[i] = idAlphabet[n%32]
		n /= 32
	}
	return string(b[i:])
}

// ParseSubscriberID splits a Subscriber.ID into the stream's node and its id there.
func ParseSubscriberID(id string) (node string, stream uint64, ok bool) {
	at := strings.LastIndexByte(id, ':')
	if at < 1 || at == len(id)-1 || len(id) > persistence.MaxNameBytes+14 {
		return "", 0, false
	}
	for _, c := range []byte(id[at+1:]) {
		digit := strings.IndexByte(idAlphabet, c)
		if digit < 0 || stream > math.MaxUint64/32 {
			return "", 0, false
		}
		stream = stream*32 + uint64(digit)
	}
	return id[:at], stream, true
}
