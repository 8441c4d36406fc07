package actors

import (
	"errors"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/delivery"
	"github.com/parlor-sse/parlor/persistence"
)

// Sink copies committed messages to somewhere else. Each room gives it its messages in order, and
// each message at least once. It gives the next ones when those before have been delivered. So the
// first copies arrive in order, and none is missing, also after crashes. Messages that were dropped
// because too many waited may still arrive after a crash.
type Sink interface {
	// Deliver begins to deliver up to MaxDelivery messages of one room, which it must not change.
	// It must not block. It may be called from any goroutine, and for many rooms at once.
	//
	// It calls done once, from any goroutine, but not before Deliver has returned: with nil when
	// the sink has stored all of the messages durably, and otherwise with an error. Then they are
	// delivered again later. ErrSinkBusy means that Deliver has not tried.
	Deliver(room persistence.RoomKey, messages []persistence.Record, done func(error))
}

// ErrSinkBusy means that a sink is busy and has not begun a delivery. It does not count as a
// failure.
var ErrSinkBusy = delivery.ErrBusy

// ErrSinkRefused means that a sink will never accept these messages. They are dropped.
var ErrSinkRefused = delivery.ErrRefused

// SinkPause is an error of a delivery that must not be repeated before some time has passed, at
// most a day.
type SinkPause struct {
	For time.Duration
	Err error // why the delivery failed
}

// Error implements error.
func (p *SinkPause) Error() string { return p.Err.Error() }

// Unwrap returns Err.
func (p *SinkPause) Unwrap() error { return p.Err }

// MaxDelivery is how many messages a sink gets at once.
const MaxDelivery = delivery.MaxDelivery // 256

// pauseOf returns how long the sink wants to be left alone.
func pauseOf(err error) time.Duration {
	if asked, ok := errors.AsType[*SinkPause](err); ok {
		return asked.For
	}
	return 0
}

// SinkInfo describes what waits for a sink on this node.
type SinkInfo struct {
	Name    string `json:"name"`    // "messages" or "hooks"
	Waiting int64  `json:"waiting"` // messages or events that wait
	Bytes   int64  `json:"bytes"`   // their size
	Failing int64  `json:"failing"` // rooms whose newest delivery failed
	Dropped int64  `json:"dropped"` // how many were dropped since the start
}

// Sinks describes what waits for each sink on this node.
func (s *System) Sinks() []SinkInfo {
	var infos []SinkInfo
	for _, info := range s.sinks.Info() {
		infos = append(infos, SinkInfo(info))
	}
	return infos
}

// OutboxPart says what an item is that a room stores for its sinks.
type OutboxPart = delivery.Part

// What an item is that a room stores for its sinks.
const (
	NoOutboxPart  = delivery.NoPart     // something else
	OutboxNote    = delivery.Note       // how far the sinks have got, and when the room tries again
	OutboxMessage = delivery.Message    // a message that waits for Config.Sink
	OutboxHook    = delivery.HookEvent  // an event that waits for Config.Hooks
	OutboxCall    = delivery.StoredCall // a call to another room that has no answer yet, or a part of it
)

// OutboxPartOf says what the item with this key of persistence.Storage is. Number is the seq of a
// message, or the number of the turn of an event or a call.
func OutboxPartOf(key string) (part OutboxPart, number uint64) { return delivery.PartOf(key) }

// StillToDeliver is for pebblestore.Config.Leaving. It returns what a room stores for its sinks
// about messages that leave the history and are not delivered yet. Storage is what the room has
// stored.
func StillToDeliver(messages []persistence.Record, storage *persistence.Storage) []persistence.Item {
	return delivery.StillToDeliver(messages, storage)
}
