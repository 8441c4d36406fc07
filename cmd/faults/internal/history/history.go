// Package history records a fault run: who published what and when, what every stream received,
// which faults there were, and what the nodes' disks held at the end. A history is a file with one
// line of JSON for each entry, in the order of recording. So a run can be checked again later, when
// the checker has more checks.
//
// All times are nanoseconds since the start of the run, from the monotonic clock of one process. So
// they can be compared: if one call returned before another one started, it did happen earlier.
package history

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"net/http"

	"github.com/parlor-sse/parlor/persistence"
)

// FileName is the name of the history file in the directory of its run.
const FileName = "history.jsonl"

// History is the record of a whole run. Slices are in the order of recording. For one client this
// is also the order of time, but not for different clients.
type History struct {
	Run           Run
	Publishes     []Publish
	Opens         []Open
	Frames        []Frame
	BrokerRecords []BrokerRecord
	Appends       []Append
	Fetched       []Fetched
	Closes        []Close
	Faults        []Fault
	Owners        []Owner
	Rings         []Ring
	Replicas      []Replica
	Phases        []Phase
	Writes        []Write
	Deletions     []Deletion
	Readings      []Reading
	Backups       []Backup
	Searches      []Search
	Failures      []Failure
	// Truncated is true if the last line was incomplete, because this program was killed.
	Truncated bool
}

// Run describes the settings of the run.
type Run struct {
	Fault    string   `json:"fault"`
	Seed     uint64   `json:"seed"`
	Began    string   `json:"began"` // wall clock, RFC 3339, for people
	Network  string   `json:"network"`
	Nodes    []string `json:"nodes"`    // the nodes at the start and at the end of the run
	Replicas int      `json:"replicas"` // replicas of a room; 1 for a single node
	History  int      `json:"history"`  // messages that a room keeps
	Rooms    []string `json:"rooms"`
	Rate     float64  `json:"rate"`              // messages per second, in all rooms together
	Streams  []string `json:"streams,omitempty"` // the durable streams
	Broker   bool     `json:"broker,omitempty"`  // the nodes copy every message to a Kafka broker
}

// Outcome is the result of an attempt to publish, as far as the client knows it.
type Outcome string

const (
	// OK: the answer was 2xx with an id.
	OK Outcome = "ok"
	// Refused: the answer guarantees that this attempt never delivers the message.
	Refused Outcome = "refused"
	// Unsent: there was no connection, so nothing was sent.
	Unsent Outcome = "unsent"
	// Unknown: the request was sent, but no answer says what happened to the message.
	Unknown Outcome = "unknown"
)

// Publish is one attempt to publish a message. All attempts for the same message have the same
// UUID.
type Publish struct {
	UUID      string  `json:"uuid"`
	Room      string  `json:"room"`
	Node      string  `json:"node"`
	Keyed     bool    `json:"keyed,omitempty"` // the UUID was sent as Idempotency-Key
	SHA       string  `json:"sha,omitempty"`   // Digest; empty if the server adds a timestamp
	Call      int64   `json:"call"`
	Return    int64   `json:"ret"`
	Outcome   Outcome `json:"outcome"`
	Status    int     `json:"status,omitempty"`
	Code      string  `json:"code,omitempty"` // the error code of a refusal
	ID        string  `json:"id,omitempty"`
	Replicas  string  `json:"replicas,omitempty"`
	Duplicate bool    `json:"duplicate,omitempty"`
}

// Open is a request for a stream that was answered with a status.
type Open struct {
	Conn       int      `json:"conn"`
	Subscriber int      `json:"sub"`
	Node       string   `json:"node"`
	Rooms      []string `json:"rooms"`
	Resumed    bool     `json:"resumed,omitempty"` // the client sent a Last-Event-ID
	Sent       string   `json:"sent,omitempty"`    // the Last-Event-ID
	Call       int64    `json:"call"`
	Time       int64    `json:"t"` // when the head of the answer arrived
	Status     int      `json:"status"`
}

// FrameKind is the meaning of a frame.
type FrameKind string

const (
	Message     FrameKind = "message"
	Bookmark    FrameKind = "bookmark"
	Gap         FrameKind = "gap"
	Reset       FrameKind = "reset"
	Unavailable FrameKind = "unavailable"
)

// Frame is something that a stream received. Greetings, updates and heartbeats are not recorded.
type Frame struct {
	Conn   int       `json:"conn"`
	Time   int64     `json:"t"`
	Kind   FrameKind `json:"kind"`
	Room   string    `json:"room,omitempty"` // for messages, gaps and resets
	ID     string    `json:"id,omitempty"`   // for bookmarks: the positions in all rooms
	UUID   string    `json:"uuid,omitempty"`
	SHA    string    `json:"sha,omitempty"`
	From   string    `json:"from,omitempty"` // for gaps
	To     string    `json:"to,omitempty"`
	Lost   uint64    `json:"lost,omitempty"`
	Reason string    `json:"reason,omitempty"` // for gaps and resets
}

// BrokerRecord is a record that the broker received. The records of one room are in the broker's order.
type BrokerRecord struct {
	Time int64  `json:"t"` // when the record was read
	Room string `json:"room"`
	ID   string `json:"id"`
	UUID string `json:"uuid,omitempty"`
	SHA  string `json:"sha"`
}

// Closer says who ended a stream.
type Closer string

const (
	ByClient Closer = "client" // this program closed it on purpose
	ByServer Closer = "server" // the server ended it properly
	ByBreak  Closer = "break"  // the connection broke, or was silent for too long
)

// Close is the end of a stream.
type Close struct {
	Conn int    `json:"conn"`
	Time int64  `json:"t"`
	By   Closer `json:"by"`
	Why  string `json:"why,omitempty"`
}

// Fault is one fault, from when it took effect until just before it was undone.
type Fault struct {
	Name  string `json:"name"`
	Start int64  `json:"start"`
	End   int64  `json:"end"`
	// Nodes are the nodes whose clients may notice the fault. The streams of all other nodes must
	// survive.
	Nodes []string `json:"nodes,omitempty"`
	// Isolated are the nodes that could not communicate with any other node during the whole fault,
	// while clients could still reach them.
	Isolated []string `json:"isolated,omitempty"`
	// Working are the rooms and durable streams that must go on although the fault lasts.
	Working []string `json:"working,omitempty"`
	Note    string   `json:"note,omitempty"`
}

// Owner is a node's answer to the question who owns a room.
type Owner struct {
	Time  int64  `json:"t"`
	Asked string `json:"asked"`
	Room  string `json:"room"`
	Owner string `json:"owner"`
	Epoch uint64 `json:"epoch"`
	Seq   uint64 `json:"seq"`
}

// Ring is what a node answered about its cluster. Only changes are recorded.
type Ring struct {
	Time        int64    `json:"t"`
	Asked       string   `json:"asked"`
	Version     uint64   `json:"version"`
	Leader      string   `json:"leader,omitempty"`
	Members     []Member `json:"members"`
	Rings       int      `json:"rings,omitempty"`   // versions in use; 1 after all handovers
	HandingOver bool     `json:"handing,omitempty"` // this node still hands rooms over, or takes some
}

// Member is one member of a Ring.
type Member struct {
	Name  string `json:"name"`
	State string `json:"state"`
}

// Replica is what a node's disk held of a room at the end, after all nodes had been killed at once.
type Replica struct {
	Node     string   `json:"node"`
	Room     string   `json:"room"`
	Last     string   `json:"last"`               // id of the newest message
	Accepted uint64   `json:"accepted,omitempty"` // epoch whose owner last set the content
	Messages []Stored `json:"messages"`
	Epochs   []uint64 `json:"epochs,omitempty"`
	Damaged  bool     `json:"damaged,omitempty"`
}

// Stored is one message of a Replica, or one item of a Reading.
type Stored struct {
	ID  string `json:"id,omitempty"`
	SHA string `json:"sha"`
}

// PhaseName is the name of a moment of the run.
type PhaseName string

const (
	Loading   PhaseName = "loading"   // publishers and subscribers work
	Healed    PhaseName = "healed"    // the fault was undone
	Agreed    PhaseName = "agreed"    // all nodes name the same members again; may be missing
	Stopped   PhaseName = "stopped"   // publishers create no new messages, but retry old ones
	Probing   PhaseName = "settled"   // messages that are published from now on only test the rooms
	Ended     PhaseName = "ended"     // the streams are checked for the last time
	Collected PhaseName = "collected" // the replicas are complete
	Restored  PhaseName = "restored"  // the nodes have only what the last backup has; only auditors work
)

// Phase is a moment of the run.
type Phase struct {
	Name PhaseName `json:"name"`
	Time int64     `json:"t"`
	// Skipped is set for Probing only. It is the number of messages that were not even tried,
	// because too many messages of their room waited for answers. This happens while a room is
	// unavailable.
	Skipped uint64 `json:"skipped,omitempty"`
}

// Failure is something that went wrong during the fault, for example a node that should have
// stopped and did not, or one that did not start.
type Failure struct {
	Time int64  `json:"t"`
	Text string `json:"text"`
}

// At returns when a phase began, or false if the run did not reach it.
func (h *History) At(name PhaseName) (int64, bool) {
	for _, p := range h.Phases {
		if p.Name == name {
			return p.Time, true
		}
	}
	return 0, false
}

// Position parses an id. If it is invalid or empty, Position returns the zero position and false.
func Position(id string) (persistence.Position, bool) {
	p, err := persistence.ParsePosition(id)
	return p, err == nil
}

// Append is one attempt to append to a durable stream. All attempts for the same data have the same
// producer, epoch and seq.
type Append struct {
	Stream   string  `json:"stream"`
	Producer string  `json:"producer"`
	Epoch    int     `json:"epoch"`
	Seq      int     `json:"seq"`
	SHA      string  `json:"sha"` // Digest of the data
	Close    bool    `json:"close,omitempty"`
	Node     string  `json:"node"`
	Call     int64   `json:"call"`
	Return   int64   `json:"ret"`
	Outcome  Outcome `json:"outcome"`
	Status   int     `json:"status,omitempty"`
	Code     string  `json:"code,omitempty"`   // the error code of a refusal
	Offset   string  `json:"offset,omitempty"` // after the data, if this attempt has appended it
}

// Fetched is an answer to a reader of a durable stream. Each reader begins at the start of the stream.
type Fetched struct {
	Stream  string `json:"stream"`
	Reader  string `json:"reader"`
	Node    string `json:"node"`
	Time    int64  `json:"t"`
	Size    int    `json:"size"`           // how many bytes the reader has now
	SHA     string `json:"sha"`            // Digest of all these bytes
	Data    string `json:"data,omitempty"` // the new bytes; only from the reader that gets the final content
	End     bool   `json:"end,omitempty"`  // there was no more data at that moment
	Closed  bool   `json:"closed,omitempty"`
	Refused int    `json:"refused,omitempty"` // the status if the server refused the request
}

// Temporary reports whether the same request may be accepted later if it was refused with this
// status.
func Temporary(status int) bool {
	return status == http.StatusRequestTimeout || status == http.StatusTooManyRequests || status >= http.StatusInternalServerError
}

// FinalReader is the reader that gets the final content of each durable stream.
const FinalReader = "final"

// Digest returns the SHA-256 hash of a message's event name followed by its data, in hex. parlor
// inspect prints the same hash.
func Digest(event string, data []byte) string {
	h := sha256.New()
	h.Write([]byte(event))
	h.Write(data)
	return hex.EncodeToString(h.Sum(nil))
}

// UUID returns the UUID in the data of a message. It is empty if no publisher of this test has sent
// the message.
func UUID(data []byte) string {
	var m struct {
		UUID string `json:"uuid"`
	}
	if json.Unmarshal(data, &m) != nil {
		return ""
	}
	return m.UUID
}
