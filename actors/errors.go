package actors

import (
	"errors"
	"fmt"

	"github.com/parlor-sse/parlor/actors/internal/room"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
)

// Errors of requests to a room. Package httpfront has a status code for each.
var (
	// ErrOverloaded means that a queue is full, and nothing was accepted. To try again at once
	// makes it worse.
	ErrOverloaded = rpc.ErrOverloaded
	// ErrUnavailable means that the room could not be reached or started. Nothing was accepted,
	// and another try may succeed.
	ErrUnavailable = rpc.ErrUnavailable
	// ErrUnknownOutcome means that no answer came in time. What was asked for may have been done,
	// may be done later, or never. With an Idempotency-Key it is safe to try again.
	ErrUnknownOutcome = rpc.ErrUnknownOutcome
	// ErrAnswerLost is an ErrUnknownOutcome that another try can't clear up. The call was made,
	// but its answer was too large to be remembered, or was held back when the room ended.
	ErrAnswerLost = rpc.ErrAnswerLost
	// ErrKeyConflict means that the Idempotency-Key was used before with another body.
	ErrKeyConflict = rpc.ErrKeyConflict
	// ErrKeysExhausted means that more Idempotency-Keys were used within a few minutes than a room
	// remembers.
	ErrKeysExhausted = rpc.ErrKeysExhausted
	// ErrDraining means that the node is about to stop and accepts no new streams.
	ErrDraining = errors.New("node is draining")
	// ErrBadRoom means that a room can't have this name.
	ErrBadRoom = errors.New("malformed room name")
	// ErrBadUser means that the name of a user is missing or longer than MaxUserLen, or that both
	// a user and a client are given.
	ErrBadUser = errors.New("malformed or missing user")
	// ErrBadClient means that a client or a stream can't have this id.
	ErrBadClient = errors.New("malformed client id")
	// ErrBadKind means that a kind can't have this name.
	ErrBadKind = errors.New("malformed kind")
	// ErrNoKind means that the program has no such kind.
	ErrNoKind = rpc.ErrNoKind
	// ErrNoObject means that no room has this object id.
	ErrNoObject = errors.New("no room has this object id")
	// ErrNoFetch means that rooms of this kind don't answer requests.
	ErrNoFetch = rpc.ErrNoFetch
	// ErrFailed means that the code of the room returned an error, panicked or took too long.
	// Nothing that it did was stored or sent.
	ErrFailed = rpc.ErrFailed
	// ErrNotStarted means that Start of the room failed. Nothing was accepted, and another try
	// calls Start again.
	ErrNotStarted = rpc.ErrNotStarted
	// ErrAnswerSize means that the answer of the room is too large. Nothing that its code did was
	// stored or sent.
	ErrAnswerSize = rpc.ErrAnswerSize
	// ErrTorn means that what the room has stored is damaged, and that there is no other replica.
	ErrTorn = rpc.ErrTorn
)

// Errors that the code of a room may get.
var (
	// ErrTurnOver means that a Context or Storage was used after the call that it belongs to.
	ErrTurnOver = room.ErrTurnOver
	// ErrStorageKey means that a key is empty or longer than MaxStorageKey.
	ErrStorageKey = errors.New("storage key is empty or too long")
	// ErrStorageValue means that a value is longer than MaxStorageValue.
	ErrStorageValue = errors.New("storage value is too long")
	// ErrStorageBatch means that there are more than MaxStorageBatch keys in one call.
	ErrStorageBatch = errors.New("too many storage keys in one call")
	// ErrStorageFull means that the room would store more than its kind allows.
	ErrStorageFull = room.ErrStorageFull
	// ErrTurnSize means that one call would store or send too much.
	ErrTurnSize = room.ErrTurnSize
	// ErrBadEvent means that an event can't have this name, or that only the server may use it.
	ErrBadEvent = room.ErrBadEvent
	// ErrBadData means that the data is not JSON, or that it has more than Config.MaxMessage bytes.
	ErrBadData = room.ErrBadData
	// ErrTooLarge means that the body of a publication has more than Config.MaxMessage bytes.
	ErrTooLarge = errors.New("the message is too large")
	// ErrBadCall means that a request is beyond the limits of Call.
	ErrBadCall = rpc.ErrBadCall
	// ErrCallChain means that more than MaxCallChain rooms would call each other in a chain.
	ErrCallChain = room.ErrCallChain
	// ErrNotHeld means that this answer can't be held back, or is not held back.
	ErrNotHeld = room.ErrNotHeld
	// errRecipient reports a Publish that would have another client or user get the message.
	errRecipient = errors.New("Publish must not change Client or User of the message: set Drop, and send what is for others by SendTo or SendToUser")
	// ErrBadID means that the room has not sent a message with this id.
	ErrBadID = room.ErrBadID
	// ErrWorkName means that the name of work is empty, longer than 128 bytes, or in use by other
	// work of the room.
	ErrWorkName = room.ErrWorkName
	// ErrWorkSize means that the room has MaxWork under way already.
	ErrWorkSize = room.ErrWorkSize
	// ErrBadAlarm means that an alarm can't have this name or this interval.
	ErrBadAlarm = errors.New("malformed alarm")
	// ErrNoCallAnswered means that a behaviour without the method of CallAnswerer makes a lasting call.
	ErrNoCallAnswered = room.ErrNoCallAnswered
	// ErrNoAlarm means that the behaviour has no method Alarm.
	ErrNoAlarm = errors.New("behaviour has no Alarm method")
)

// Retryable reports whether another try may succeed after this error, and does nothing twice. After
// ErrUnknownOutcome, try again only with the same Idempotency-Key.
func Retryable(err error) bool {
	return errors.Is(err, ErrUnavailable) || errors.Is(err, ErrNotStarted) || errors.Is(err, ErrDraining)
}

// Overloaded reports whether the error means that the room has too much to do. To try again at once
// makes it worse.
func Overloaded(err error) bool { return errors.Is(err, ErrOverloaded) }

// TooLargeError is ErrTooLarge with the sizes, in bytes.
type TooLargeError struct{ Size, Limit int }

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("%v: it is %d bytes long, and %d are allowed", ErrTooLarge, e.Size, e.Limit)
}

// Unwrap returns ErrTooLarge.
func (e *TooLargeError) Unwrap() error { return ErrTooLarge }
