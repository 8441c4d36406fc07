package actors

import (
	"encoding/json"
	"net/http"
	"time"
)

// A behaviour is the code of a room: a value that Kind.New returns, with any of the methods below
// and those of WorkResumer and CallAnswerer.
// Where a method is missing, the room does what rooms of the
// default kind do: it passes messages on as they are, and answers requests with 404.
//
// Calls of one behaviour never overlap, so its fields need no lock. What has to last longer than the value
// belongs in Context.Storage.
//
// Each call is a turn. What it stores, the alarms that it sets and the messages that it broadcasts
// are committed together. Events, answers and calls to other rooms leave the room after the commit,
// and never before.
//
// A room has one value at a time, made by New and Start when the room wakes and whenever the last one was
// discarded. The value is discarded when the room sleeps or gets another owner, and after a call that
// fails, because nothing that such a call did may last. Then its work is cancelled and resumed by the next
// value, the answers to its calls of other rooms are dropped unless the calls are lasting, and requests that
// it holds back are passed to the next value if they have done nothing but wait; the outcome of the others
// is unknown to their clients.
//
// Two failures do not discard the value, if the call had stored and sent nothing: an error of Refuse, and
// the error of a step of work. A value without fields is never discarded for an error.
//
// A call that panics, or takes longer than Kind.Limit, ends the room on this node. Whoever waits
// for an answer that was held back does not learn the outcome. The next request starts the room
// again from what is stored. A panic in a goroutine that the room's code has started ends the whole
// process, as in any Go program.

// Starter is a behaviour that prepares itself. Start runs before any other call, whenever New has
// returned a new value. If Start fails, the requests that wait are refused with ErrNotStarted, and the next
// request tries again.
//
// Start may set alarms each time. That does not put off an alarm that is due or being retried, and a
// repeating alarm that is set for one interval from now keeps its time.
type Starter interface {
	Start(ctx *Context) error
}

// BeforeConnecter is a behaviour that decides who may read the room. BeforeConnect is called before
// a stream gets anything, also when its client reconnects. If it returns an error of Refuse, this is
// the answer to the client's request, and an EventSource does not connect again. After any other
// error the client is told to try again.
//
// It is also called, without Subscriber.Client, before a client gets the room's history or the list
// of its subscribers over HTTP. A stream does not always follow, so count streams in Connect.
type BeforeConnecter interface {
	BeforeConnect(ctx *Context, s Subscriber) error
}

// Connecter is a behaviour that is told when a stream opens: once for each stream, even if the room
// moves or its node dies, and also if Connect returns an error. Context.SendToStream sends
// something to this stream alone.
//
// If the error is one of Refuse, the stream is closed: its last event is "refused", with data
// {"room","error","message"}, and an EventSource does not connect again for an hour. The stream has
// got the room's history by then, and Disconnect is not called for it.
// To keep messages from a client, refuse it in BeforeConnect.
type Connecter interface {
	Connect(ctx *Context, s Subscriber) error
}

// Disconnecter is a behaviour that is told when a stream has ended, once for each stream. If a node
// dies, the room is told about its streams when the cluster has removed the node, or soon after the
// room has got a new owner.
type Disconnecter interface {
	Disconnect(ctx *Context, s Subscriber) error
}

// Publisher is a behaviour that sees messages before the room accepts them. It may change, answer
// or drop a message. To refuse it, Publish returns an error, best one of Refuse. A message that is
// sent again with the same Idempotency-Key is not shown again.
type Publisher interface {
	Publish(ctx *Context, m *Message) error
}

// Updater is a behaviour that is called at intervals (Kind.Update) while somebody listens. The
// result of Update is sent to all who listen, as JSON, and not kept. Nothing is sent for nil.
type Updater interface {
	Update(ctx *Context) (any, error)
}

// Alarmer is a behaviour that is called at the times that it has set with Storage.SetAlarm and
// Storage.Schedule. The alarm is removed when the call is committed, so the call happens at least
// once. Calls that Alarm makes to other rooms always happen, too: see Stub.
//
// If Alarm fails, it is called again after 2 s, 4 s and so on, up to MaxAlarmRetries times, for the
// last time 126 s after the first. Then an alarm that does not repeat is removed, and an error is
// logged. If a task has to survive longer outages, do not return an error: set the next alarm.
type Alarmer interface {
	Alarm(ctx *Context, a AlarmInfo) error
}

// Fetcher is a behaviour that answers requests: those to /rooms/{room}/fetch/, and those of other
// rooms. The path of the request is what follows "/fetch". Handlers of an http.ServeMux get the
// Context from FromRequest.
//
// The answer has at most MaxAnswer bytes. It is sent when Fetch has returned and what the room did
// is committed. After an error, what was written to w is discarded: an error of Refuse is answered
// as it says, and any other with 500.
type Fetcher interface {
	Fetch(ctx *Context, w http.ResponseWriter, r *http.Request) error
}

// Message is a message that a client publishes. Publish may set Event, Data, Answer and Drop.
type Message struct {
	Event  string          // name of the event; empty for DefaultEvent; names that the server uses are not allowed
	Data   json.RawMessage // a JSON object with a timestamp; assign another value, but do not change these bytes
	Client string          // unless empty, only streams with this client id get it, and it is not kept
	User   string          // unless empty, only streams of this user get it, and it is not kept
	Key    string          // the Idempotency-Key; may be empty

	Publisher string // the user who publishes, from the token of the request; may be empty
	Address   string // the IP address of the client that publishes; empty if it is unknown

	Answer any  // for the publisher, as JSON of at most MaxRemembered bytes; nil for none
	Drop   bool // nobody gets the message; the publisher is told that it was accepted
}

// AlarmInfo says which alarm fires.
type AlarmInfo struct {
	Name       string    // from Storage.Schedule; empty for the alarm of Storage.SetAlarm
	Scheduled  time.Time // the time for which it was set
	RetryCount int       // how many calls for this alarm have failed
}

// Limits for behaviours. Going beyond one of them is an error.
const (
	MaxStorageKey   = 2 << 10   // bytes of a storage key
	MaxStorageValue = 128 << 10 // bytes of a stored value
	MaxStorageBatch = 128       // keys in one call to storage
	MaxBroadcast    = 65_000    // bytes of a message without its timestamp, unless Config.MaxMessage is set
	MaxBroadcasts   = 128       // messages of one turn; of other events, one more for each listener
	MaxCalls        = 128       // calls of one room to others that are not answered yet
	MaxCallChain    = 100       // rooms that call each other in a chain
	MaxAnswer       = 1 << 20   // bytes of an answer to a request
	MaxRemembered   = 16 << 10  // bytes of an answer to a request with an Idempotency-Key
	MaxAlarmRetries = 6         // calls after the first one that failed
	MaxAlarms       = 1000      // with names, in one room
)
