package main

import (
	"context"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
)

// kindName is the name of the kind.
const kindName = "numbers"

// numbersKind returns the kind of rooms that send random numbers. A room starts with its first
// client and stops with the last one.
func numbersKind(every time.Duration) actors.Kind {
	return actors.Kind{
		Name:    kindName,
		New:     func() any { return &stream{} },
		Update:  every,
		Unnamed: true, // for onmessage in browsers
		Storage: 1 << 10,
	}
}

// stream is the behaviour of a room.
type stream struct{}

// number is the content of an event. The order of the fields is also that of the JSON.
type number struct {
	Number    int    `json:"number"` // minNumber to maxNumber
	Timestamp string `json:"timestamp"`
	ID        string `json:"id"` // id of the stream
}

const (
	minNumber = 1
	maxNumber = 1000
)

// Update implements actors.Updater. It sends nothing if the room does not know its stream's id,
// because nobody has used /sse/.
func (*stream) Update(ctx *actors.Context) (any, error) {
	id, ok := idOf(ctx)
	if !ok {
		return nil, nil
	}
	n := draw(id, time.Now())
	ctx.Logger().Info("number", "number", n.Number, "stream", id)
	return n, nil
}

// draw returns a random number for a stream.
func draw(id string, now time.Time) number {
	return number{Number: minNumber + rand.IntN(maxNumber-minNumber+1), Timestamp: actors.Timestamp(now), ID: id}
}

// Publish implements actors.Publisher. It refuses all messages, because only the room itself sends
// numbers.
func (*stream) Publish(*actors.Context, *actors.Message) error {
	return actors.Refuse(http.StatusForbidden, "not_publishable", "Nobody can publish to a stream of numbers.")
}

const (
	maxID = 256  // maximum length of a stream's id, in bytes
	idKey = "id" // key of the id in storage, if the room's name does not contain it
)

// roomOf returns the room of a stream, whose id can be any text.
func roomOf(id string) persistence.RoomKey {
	return persistence.RoomKey{Kind: kindName, Name: actors.RoomFor(id)}
}

// idIn returns the id in a room's name. It reports false for a long id, because the name contains
// only its hash.
func idIn(name string) (id string, ok bool) {
	id, err := url.PathUnescape(strings.ReplaceAll(name, "~", "%"))
	return id, err == nil && id != "" && actors.RoomFor(id) == name
}

// idOf returns the id of the stream that belongs to the room.
func idOf(ctx *actors.Context) (id string, ok bool) {
	if id, ok := idIn(ctx.Name()); ok {
		return id, true
	}
	stored, ok := ctx.Storage().Get(idKey)
	return string(stored), ok
}

// sendID sends the id of a stream to its room, if the room's name does not contain it.
func sendID(ctx context.Context, rooms *actors.System, id string) error {
	room := roomOf(id)
	if _, ok := idIn(room.Name); ok {
		return nil
	}
	_, err := rooms.Call(ctx, actors.Call{Room: room, Method: http.MethodPut, Target: "/", Body: []byte(id)})
	return err
}

// Fetch implements actors.Fetcher. PUT / stores the id of the stream.
func (*stream) Fetch(ctx *actors.Context, w http.ResponseWriter, r *http.Request) error {
	if r.Method != http.MethodPut || r.URL.Path != "/" {
		return actors.Refuse(http.StatusNotFound, "not_found", "Use PUT / with the id of the stream.")
	}
	id, err := io.ReadAll(io.LimitReader(r.Body, maxID+1))
	if err != nil {
		return err
	}
	if len(id) > maxID || actors.RoomFor(string(id)) != ctx.Name() {
		return actors.Refuse(http.StatusUnprocessableEntity, "not_its_id", "The id does not belong to this room.")
	}
	w.WriteHeader(http.StatusNoContent)
	if _, ok := ctx.Storage().Get(idKey); ok { // it is the same one
		return nil
	}
	return ctx.Storage().Put(idKey, id)
}
