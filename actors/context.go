package actors

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/room"
	"github.com/parlor-sse/parlor/persistence"
)

// Context is what a method of a behaviour works with: the room's name and storage, its listeners,
// and other rooms.
//
// It belongs to one call. While the call runs, several goroutines may use it at once, and the
// method has to wait for them: after it has returned, all that they do with the Context fails with
// ErrTurnOver, and the first such use is logged. For what takes long there is Context.Go.
//
// As a context.Context it ends when the room goes to sleep, moves or fails, and when the call takes
// longer than Kind.Limit.
type Context struct {
	context.Context
	turn    *room.Turn
	failure atomic.Pointer[error] // that a handler of a Fetch has given
	answer  *HeldJSON             // of the handler of JSON that is running; nil for none
}

// Name returns the name of the room. For a room that was created without a name it is the room's
// id.
func (c *Context) Name() string { return c.turn.Room().Name }

// Text returns the text that RoomFor has made the room's name of: "Team 7" in the room Team~207. If the text
// was too long for a name, or the name was not made so, Text returns the name.
func (c *Context) Text() string {
	name := c.Name()
	if text, err := url.PathUnescape(strings.ReplaceAll(name, "~", "%")); err == nil && RoomFor(text) == name {
		return text
	}
	if name == RoomFor("") {
		return ""
	}
	return name
}

// Kind returns the name of the room's kind.
func (c *Context) Kind() string { return c.turn.Room().Kind }

// ID returns the object id of the room, 64 hexadecimal digits.
func (c *Context) ID() string { return c.turn.ID() }

// Logger returns a logger that adds the name of the room. Any goroutine may use it, also later.
func (c *Context) Logger() *slog.Logger { return c.turn.Logger() }

// Storage returns the storage of the room. It shows what this call has changed.
func (c *Context) Storage() *Storage { return &Storage{c.turn} }

// Broadcast sends a message to all who listen. The room keeps it in its history, and it has an id.
// It is committed together with what the call stores, and sent after that. If the call returns an
// error, it is not sent.
//
// An empty event means DefaultEvent. Data is converted to JSON, of at most Config.MaxMessage bytes; a
// json.RawMessage or []byte is JSON already, so use a string for text. Errors are ErrBadEvent,
// ErrBadData, ErrTurnOver, and ErrTurnSize for more than MaxBroadcasts messages.
func (c *Context) Broadcast(event string, data any) error {
	if event == "" {
		event = DefaultEvent
	}
	return c.turn.Broadcast(event, data)
}

// LastEventID returns the id of the newest message before this call. All messages of earlier calls
// are included, and none of this call. So it is the place in the room's order of what the storage
// contained when the call began: a client that gets this state with the id applies only the messages
// with a higher seq. After the end of the call it returns "".
func (c *Context) LastEventID() string {
	at, err := c.turn.Newest()
	if err != nil {
		return ""
	}
	return at.String()
}

// Erase removes messages from the history of the room, by their ids. Nobody is sent them any more.
// All who listen, and all who come back, get the message "erased" with data {"ids":[…]}, so that
// pages can remove them, too. The text leaves the disks as well. If the room has never sent a message
// with an id, the error is ErrBadID.
func (c *Context) Erase(ids ...string) error {
	if len(ids) == 0 {
		return nil
	}
	return c.turn.Erase(ids)
}

// EraseAll removes all messages from before this call, as Erase does. The data of "erased" is then
// {"through":ID}, with the id of the newest of them.
func (c *Context) EraseAll() error { return c.turn.Erase(nil) }

// Send sends an event to all who listen, when the call is committed. The room does not keep it, and
// it has no id: a stream that is interrupted misses it. If event is empty, it has no name, and
// EventSource calls onmessage. Data and errors are as for Broadcast.
func (c *Context) Send(event string, data any) error {
	return c.turn.Send(hub.Target{}, event, data)
}

// SendTo is Send for the streams of one client: those that were opened with ?client= and this id.
// If the client has no stream on the room, nobody gets the event, and there is no error. The event
// may arrive before one that was sent to all earlier.
//
// Streams that were opened without ?client= have no client id. So if client is empty, nobody gets
// the event, and the error is ErrBadClient. SendToStream reaches any stream.
func (c *Context) SendTo(client, event string, data any) error {
	to, err := c.clientTarget(client)
	if err != nil {
		return err
	}
	return c.turn.Send(to, event, data)
}

// SendToStream is Send for one stream, by its Subscriber.ID. If the stream has ended, nobody gets
// the event, and there is no error. If no stream can have this id, the error is ErrBadClient.
func (c *Context) SendToStream(id, event string, data any) error {
	to, err := streamTarget(id)
	if err != nil {
		return err
	}
	return c.turn.Send(to, event, data)
}

// SendToUser is Send for all streams of one user, as their tokens say. If the name is empty or too
// long, the error is ErrBadUser.
func (c *Context) SendToUser(user, event string, data any) error {
	to, err := userTarget(user)
	if err != nil {
		return err
	}
	return c.turn.Send(to, event, data)
}

// Kick ends the streams of a client when the call is committed. An EventSource connects again. If
// client is empty, the error is ErrBadClient. KickStream ends any stream.
func (c *Context) Kick(client string) error {
	to, err := c.clientTarget(client)
	if err != nil {
		return err
	}
	return c.turn.CloseStreams(to)
}

// KickStream ends one stream, by its Subscriber.ID, as Kick does.
func (c *Context) KickStream(id string) error {
	to, err := streamTarget(id)
	if err != nil {
		return err
	}
	return c.turn.CloseStreams(to)
}

// KickUser ends all streams of a user, as Kick does. If the name is empty, the error is ErrBadUser.
func (c *Context) KickUser(user string) error {
	to, err := userTarget(user)
	if err != nil {
		return err
	}
	return c.turn.CloseStreams(to)
}

// clientTarget returns the streams of a client. An empty id, or that of a stream on the room, is a
// mistake of the caller: the event would reach nobody.
func (c *Context) clientTarget(client string) (hub.Target, error) {
	if client == "" {
		return hub.Target{}, fmt.Errorf("%w: it is empty, as that of a stream without ?client=; SendToStream and KickStream take Subscriber.ID", ErrBadClient)
	}
	if node, stream, ok := hub.ParseSubscriberID(client); ok && c.turn.HasStream(node, stream) {
		return hub.Target{}, fmt.Errorf("%w: %q is the ID of a stream, for SendToStream and KickStream", ErrBadClient, client)
	}
	return hub.Target{Client: client}, nil
}

// streamTarget returns the one stream with a Subscriber.ID.
func streamTarget(id string) (hub.Target, error) {
	node, stream, ok := hub.ParseSubscriberID(id)
	if !ok {
		return hub.Target{}, fmt.Errorf("%w: %q is not the ID of a Subscriber", ErrBadClient, id)
	}
	return hub.Target{Node: node, Stream: stream}, nil
}

func userTarget(user string) (hub.Target, error) {
	if user == "" || len(user) > MaxUserLen {
		return hub.Target{}, ErrBadUser
	}
	return hub.Target{User: user}, nil
}

// Listeners returns how many streams are on the room, at all nodes.
func (c *Context) Listeners() int { return c.turn.Listeners() }

// Subscribers returns who listens, in no particular order. If the behaviour has Connect or
// Disconnect, these are the streams that it has been told about: in Connect the new one is
// included, and in Disconnect the one that has ended is not.
func (c *Context) Subscribers() []Subscriber {
	var list []Subscriber
	for _, s := range c.turn.Subscribers() {
		list = append(list, subscriberWithData(&s))
	}
	return list
}

// SetData keeps a small value with a stream, by its Subscriber.ID, as JSON. Subscribers, Connect
// and Disconnect show it in Subscriber.Data, also after the room has moved. It ends with the
// stream.
//
// The behaviour needs Connect or Disconnect, and must have been told about the stream; otherwise
// the error is ErrBadClient. Other errors are ErrBadData, for more than MaxSubscriberData bytes,
// and ErrTurnOver.
func (c *Context) SetData(id string, data any) error {
	to, err := streamTarget(id)
	if err != nil {
		return err
	}
	b, err := room.Marshal(data, MaxSubscriberData)
	if err != nil {
		return err
	}
	known, err := c.turn.SetData(to.Node, to.Stream, b)
	if err == nil && !known {
		return fmt.Errorf("%w: the behaviour was told of no stream %q", ErrBadClient, id)
	}
	return err
}

// SendToOthers is Send for all streams but one, by its Subscriber.ID.
func (c *Context) SendToOthers(id, event string, data any) error {
	to, err := streamTarget(id)
	if err != nil {
		return err
	}
	to.Others = true
	return c.turn.Send(to, event, data)
}

// Room returns another room, or this one, to call its Fetch. The room need not exist yet.
func (c *Context) Room(kind, name string) *Stub {
	return &Stub{turn: c.turn, room: persistence.RoomKey{Kind: kind, Name: name}}
}

// MaxHeld is how many answers a room may hold back.
const MaxHeld = 1024

// Hold keeps back the answer to the request that Fetch has been called for. A later call gives it
// with Answer, for example the call that brings the answer of another room. What Fetch has stored
// is committed meanwhile. If there is no answer within Kind.Limit, or before the room ends on this
// node, the outcome is unknown to the client.
//
// The error is ErrNotHeld if w does not belong to the current call of Fetch, and ErrOverloaded if
// MaxHeld answers are held back.
func (c *Context) Hold(w http.ResponseWriter) error { return c.turn.Hold(w) }

// Answer gives an answer that was held back, as it was written to w. It is sent when this call is
// committed. Errors are ErrNotHeld, if w is not held back or was answered already, and
// ErrAnswerSize.
func (c *Context) Answer(w http.ResponseWriter) error { return c.turn.Answer(w) }
