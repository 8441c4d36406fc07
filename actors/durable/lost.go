package durable

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strconv"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
)

// LostError is the error of Read at a hole in a stream, and for an offset in an end that the stream has
// lost. It wraps an *actors.Refusal with the status 410.
type LostError struct {
	Next string // offset at which the stream goes on

	refusal *actors.Refusal
}

func lost(no *actors.Refusal, next Offset) *LostError {
	return &LostError{next.String(), actors.Refuse(no.Status, no.Code, no.Message+" The stream goes on at the offset "+next.String()+".")}
}

// Error implements error.
func (e *LostError) Error() string { return e.refusal.Error() }

// Unwrap returns the refusal.
func (e *LostError) Unwrap() error { return e.refusal }

// refusedWith reports whether a room has answered with one of these refusals.
func refusedWith(err error, any ...*actors.Refusal) bool {
	if got, ok := errors.AsType[*actors.Refusal](err); ok {
		for _, no := range any {
			if got.Code == no.Code {
				return true
			}
		}
	}
	return false
}

// lacksData reports whether the room of a part has answered that it does not have it. Rooms at nodes of
// the previous release have no refusal of their own for that.
func lacksData(err error) bool { return refusedWith(err, errHole, errNoStream, errOffset) }

// maxHoles is how many lost parts in a row one read looks at. A longer hole is reported in several steps.
const maxHoles = 64

// afterHole returns the error for a reader at a hole. It looks for the next data, and so also notices if
// the part is missing only because the stream has just been deleted.
func afterHole(ctx context.Context, call Caller, room persistence.RoomKey, hole *LostError) error {
	for range maxHoles {
		_, err := readPiece(ctx, call, room, hole.Next)
		next, ok := errors.AsType[*LostError](err)
		if !ok && err != nil {
			return err
		}
		if !ok || next.Next <= hole.Next {
			break
		}
		hole = next
	}
	return hole
}

// checkOffset returns nil if the stream has an offset.
func checkOffset(ctx context.Context, call Caller, room persistence.RoomKey, offset string) error {
	wanted, _ := parseOffset(offset) // the stream has parsed it
	switch found, made, err := findOffset(ctx, call, room, wanted); {
	case err != nil || found == wanted:
		return err
	case found.At == wanted.At || wanted.Born < made: // no end of this stream had such an offset
		return errOldOffset
	default:
		return lost(errLostOffset, found)
	}
}

// findOffset returns what state.locate does, and state.Made. It asks the stream's room, and then the rooms
// that have the data before the offset.
func findOffset(ctx context.Context, call Caller, room persistence.RoomKey, o Offset) (found Offset, made int64, err error) {
	var asked *remoteRange // nil for the stream's own room
	for query := (url.Values{"offset": {o.String()}}); ; {
		reply, err := call(ctx, actors.Call{Room: room, Method: http.MethodGet, Target: locatePath + "?" + query.Encode()})
		if asked != nil && lacksData(err) {
			err = lost(errHole, asked.to)
		}
		if err != nil {
			return found, made, err
		}
		found, _ = parseOffset(reply.Header.Get(HeaderNext))
		if asked == nil {
			made, _ = strconv.ParseInt(reply.Header.Get(headerMade), 10, 64)
		}
		deeper, elsewhere := remoteRangeIn(reply.Header, found.Born)
		if !elsewhere {
			return found, made, nil
		}
		if asked != nil && deeper.to.At > asked.to.At { // a fork ends within this part
			deeper.to = asked.to
		}
		asked, room.Name, query = deeper, deeper.room, url.Values{"offset": {found.String()}, "for": {deeper.reader}}
	}
}
