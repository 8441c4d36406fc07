package actors

import (
	"time"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/persistence"
)

// DefaultKind is the kind of a room if none is given. Its rooms pass messages on as they are.
const DefaultKind = persistence.DefaultKind

// Publication is a message to publish. After it has been published, its bytes must not change.
type Publication struct {
	Room    persistence.RoomKey
	Event   string // name of the event, as sse.ValidName allows; empty for DefaultEvent
	Body    []byte // a JSON object without white space between its parts, of at most Config.MaxMessage bytes
	Stamped bool   // Body has a timestamp, and the room adds none
	Key     string // Idempotency-Key of at most MaxKeyLen bytes; may be empty
	Client  string // unless empty, only streams with this client id get it, and it is not kept
	User    string // the same for the streams of a user; only one of both may be set

	// KeyOwner says whose Key it is, such as a user's name. The same Key of another owner is another
	// request. A Key without an owner is everybody's. KeyOwner has at most MaxKeyOwnerLen bytes.
	KeyOwner string

	// Publisher is the user who publishes, and Address the IP address of the client. Only the code of
	// the room sees them. Each has at most MaxUserLen bytes, and may be empty.
	Publisher string
	Address   string

	// Source is for messages that come from an ordered log, such as a partition of Kafka, and Offset is
	// the position of this message there. The room remembers how far it has read each source, and does
	// not publish a message again that is read twice. Key is then only shown to the code of the room.
	// Source has at most MaxKeyLen bytes, and may be empty.
	Source string
	Offset uint64
}

// MaxKeyLen is the longest Idempotency-Key, in bytes.
const MaxKeyLen = 255

// MaxKeyOwnerLen is the longest owner of an Idempotency-Key, in bytes.
const MaxKeyOwnerLen = MaxHeader

// Receipt says what became of a Publication.
type Receipt struct {
	ID          persistence.Position // zero if the message was for one client or user
	Data        []byte               // the message as it was sent, with its timestamp; it must not be changed
	Durability  string               // one of the constants, such as DurabilityFsync
	Copies, Of  int                  // replicas that have the message, and all replicas of the room
	Subscribers int                  // streams that get it
	Duplicate   bool                 // it was published before with the same key; ID, Answer and, if the room still has it, Data are from then
	Answer      []byte               // what the code of the room answered, as JSON; may be nil
	Dropped     bool                 // the code of the room accepted it, but nobody gets it; it has no id
}

// Framing is the form in which a stream gets its events.
type Framing = hub.Framing

// The framings.
const (
	Named  = hub.Named  // with the name of the event; the default for one room
	Plain  = hub.Plain  // without the name, so that EventSource calls onmessage
	Tagged = hub.Tagged // data is {"room","id","data"}; always used for several rooms
)

// MaxLastEventID is the longest last event id that a client may send, in bytes.
const MaxLastEventID = hub.MaxLastEventID

// SubscribeRequest asks for a stream of events.
//
// With Presence, the stream is told who is on each of its rooms, by the event "presence", which is
// not kept and has no id. First, its data is
// {"type":"list","room","subscribers":[{"id","client","user","node","since"}],"count","truncated"},
// with at most 1,000 subscribers. From then on, it is
// {"type":"join"|"leave","room","subscriber":{…},"count"}, with "subscribers":[…] instead if
// several came or left at about the same time. A new list may come at any time and replaces what
// was known. The stream itself may be among the subscribers. Streams with the framing Plain are
// told nothing.
//
// With Only, a user has one such stream: when the user opens another one, this one ends. Its last
// event is "replaced", with data {"user","by"}, and an EventSource does not connect again for an
// hour.
type SubscribeRequest struct {
	Rooms          []persistence.RoomKey // 1 to MaxRoomsPerStream different rooms
	Framing        hub.Framing           // Tagged if there are several rooms
	HeartbeatEvent bool                  // heartbeats are events that scripts see, and not comments
	LastEventID    string                // the last event id that the client has sent; used if Resume is true
	Resume         bool                  // the client has sent a last event id, maybe a malformed one
	Replay         int                   // how many old messages a client without a last event id gets; negative for all
	Client         string                // the id that the client has chosen; may be empty
	User           string                // the user, from the token; at most MaxUserLen bytes; may be empty
	Query          string                // as in Subscriber
	Claims         Value                 // likewise
	Only           bool                  // the older streams of the user end, at all nodes; needs User
	Presence       bool                  // the stream is told who is on the rooms
	Expires        time.Time             // when the stream is closed; it is told half a minute before; zero for never
	TTL            time.Duration         // how long the stream may last; 0 for any time
	Greeting       []byte                // the events with which the stream begins, as they are sent; nil for the usual ones
	Live           bool                  // only new messages: no old ones, and no id to begin with
	Closed         func()                // called once, when the stream has ended or was cancelled; must not block; may be nil
}

// MaxUserLen is the longest name of a user, in bytes.
const MaxUserLen = 255

// RoomInfo describes a room, as GET /rooms/{room} does.
type RoomInfo struct {
	Room            string  `json:"room"`
	Kind            string  `json:"kind"`
	DurableObjectID string  `json:"durableObjectId"`
	Owner           string  `json:"owner"`
	Epoch           uint64  `json:"epoch"`
	Seq             uint64  `json:"seq"`
	ID              string  `json:"id"`
	ConnectionCount int     `json:"connectionCount"`
	History         int     `json:"history"`
	IdleSeconds     float64 `json:"idleSeconds"`

	StoredItems int    `json:"storedItems,omitempty"`
	StoredBytes int    `json:"storedBytes,omitempty"`
	Alarm       string `json:"alarm,omitempty"` // when the next alarm fires; may be empty
}

// MemberInfo describes a node, as GET /members does.
type MemberInfo struct {
	Name    string   `json:"name"`
	Address string   `json:"address"`
	Roles   []string `json:"roles"`
	State   string   `json:"state"`
	Self    bool     `json:"self"`

	HTTP     string `json:"http,omitempty"` // where the node serves clients
	Zone     string `json:"zone,omitempty"`
	Leader   bool   `json:"leader,omitempty"` // it leads the nodes that decide about the ring
	Voter    bool   `json:"voter,omitempty"`  // it is one of those nodes
	Life     uint64 `json:"life,omitempty"`   // of its store
	Handover bool   `json:"handover"`         // it has no rooms left to give to other nodes

	// Problem says in a few words what is wrong with the node, or with the connection to it. It is
	// empty if nothing is wrong.
	Problem string `json:"problem,omitempty"`
}

// RingInfo describes the newest ring, as GET /members does.
type RingInfo struct {
	Version uint64       `json:"ringVersion"`
	Leader  string       `json:"leader"`
	Members []MemberInfo `json:"members"`

	Cluster  string       `json:"cluster,omitempty"` // its id
	Rings    int          `json:"rings"`             // that still count; 1 when all rooms are where they belong
	Quorate  bool         `json:"quorate"`           // this node is in contact with a leader
	Handover HandoverInfo `json:"handover"`
	Waiting  string       `json:"waiting,omitempty"` // why there is no leader, and what to do

	Replicas int          `json:"replicas,omitempty"` // that a room should have
	Absent   []AbsentNode `json:"absent,omitempty"`   // nodes that the cluster misses

	// WaitingRooms counts the rooms that wait for absent nodes and have a replica at a node that is
	// here. UnseenRooms estimates how many more have none.
	WaitingRooms int `json:"waitingRooms,omitempty"`
	UnseenRooms  int `json:"unseenRooms,omitempty"`
}

// HandoverInfo says how many rooms this node has yet to give to other nodes, or to get from them.
type HandoverInfo struct {
	Done    bool   `json:"done"`
	Pending int    `json:"pending"` // rooms that have yet to move
	Moved   uint64 `json:"moved"`   // rooms that have moved since the start of the node
}

// Stats counts what this node has.
type Stats struct {
	Streams int `json:"streams"` // open streams at this node
	Rooms   int `json:"rooms"`   // rooms awake on this node
	Outlets int `json:"outlets"` // rooms that streams at this node follow
}
