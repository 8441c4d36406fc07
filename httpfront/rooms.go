package httpfront

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/tick"
)

// Rooms has all that the HTTP server needs from the rooms. All methods may be called from any
// goroutine at any time. They return errors of package actors, possibly wrapped; any other error is
// answered as a fault of the server.
type Rooms interface {
	// Publish returns when the message is committed or refused, or when ctx ends. The
	// caller must not use p.Body afterwards.
	Publish(ctx context.Context, p actors.Publication) (actors.Receipt, error)

	// Subscribe prepares a stream. On success the caller calls exactly one of the Stream's
	// methods, once, and r.Closed is called exactly once when the stream has ended or was
	// cancelled. After an error r.Closed is not called.
	Subscribe(ctx context.Context, r actors.SubscribeRequest) (Stream, error)

	// HasKind reports whether the kind exists. The default kind always does. It never
	// blocks.
	HasKind(kind string) bool

	// Reachable reports whether the kind exists and clients may use its rooms: some kinds
	// are only for programs and other rooms. It never blocks.
	Reachable(kind string) bool

	// Call passes a request to the room's code. It returns when the effects are committed,
	// when the request was refused, or when ctx ends. The caller must not use the call's
	// header and body afterwards, nor change the reply.
	Call(ctx context.Context, c actors.Call) (actors.Reply, error)

	// Create creates a room without a name. In its key the object id is the name.
	Create(ctx context.Context, kind string) (persistence.RoomKey, error)

	// Find returns the room with that object id, which is valid for the kind, or
	// actors.ErrNoObject.
	Find(ctx context.Context, kind, objectID string) (persistence.RoomKey, error)

	// Info describes a room. It may wake the room.
	Info(ctx context.Context, room persistence.RoomKey) (actors.RoomInfo, error)

	// History returns the messages that the room keeps, oldest first.
	History(ctx context.Context, room persistence.RoomKey) ([]persistence.Record, error)

	// Subscribers returns the streams of a room at all nodes, and their number. A very long
	// list may be incomplete. The caller may change it.
	Subscribers(ctx context.Context, room persistence.RoomKey) (list []actors.Subscriber, total int, err error)

	// Disconnect ends a client's streams of a room at all nodes, and returns their number.
	Disconnect(ctx context.Context, room persistence.RoomKey, client string) (int, error)

	// Rooms returns at most limit rooms awake on this node, sorted by name, that come
	// after the given name. Pass next as after for the following ones; it is empty at the
	// end.
	Rooms(after string, limit int) (rooms []actors.RoomInfo, next string)

	// Members describes the current ring.
	Members() actors.RingInfo

	// Sinks returns the state of the deliveries to other systems, or nil if there are none.
	Sinks() []actors.SinkInfo

	// Stats returns the numbers of rooms and streams of this node.
	Stats() actors.Stats
}

// Stream is a subscription that does not have its connection yet.
type Stream interface {
	// Attach gives the stream its connection. The stream writes head first, and closes the
	// connection at the end. Other streams share the bytes of head, so they must never be
	// changed. conn is a *net.TCPConn, or what the listener made of one, and has no
	// deadlines. Attach does not block.
	Attach(conn net.Conn, head []byte)

	// Cancel ends the stream in place of Attach.
	Cancel()
}

// roomClient is how handlers reach the rooms. It adds timeouts, object ids and the optional methods
// to a Rooms. It never changes.
type roomClient struct {
	Rooms
	ctx     context.Context // for all requests; ends when Shutdown's time is over
	timeout time.Duration
	shared  *tick.Timeouts // cheaper than withTimeout(0), but its contexts outlive their requests
}

// withTimeout returns the context for a request to a room whose code may run for codeTime.
func (rc *roomClient) withTimeout(codeTime time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(rc.ctx, rc.timeout+codeTime)
}

// resolve returns the room for a valid kind and name. If the name is an object id, the result
// has the name that the room was created with. Errors are errKind and those of Rooms.Find.
func (rc *roomClient) resolve(ctx context.Context, room persistence.RoomKey) (persistence.RoomKey, error) {
	if !rc.HasKind(room.Kind) {
		return room, rc.unknownKind(room.Kind)
	}
	if persistence.CheckObjectID(room.Kind, room.Name) != nil {
		return room, nil
	}
	found, err := rc.Find(ctx, room.Kind, room.Name)
	if err != nil && isTimeout(err) {
		// The request itself has not begun, so its outcome is known.
		err = fmt.Errorf("find %s: %w: %w", room, actors.ErrUnavailable, err)
	}
	return found, err
}

// resolveAll resolves the rooms of a stream in place. It refuses a stream that has the same room
// twice, by name or by object id.
func (rc *roomClient) resolveAll(ctx context.Context, rooms []persistence.RoomKey) error {
	for i, room := range rooms {
		room, err := rc.resolve(ctx, room)
		if err != nil {
			return err
		}
		if slices.Contains(rooms[:i], room) {
			return errSameRoom
		}
		rooms[i] = room
	}
	return nil
}

// callLimit returns how long a room's code may run for one request, in addition to the time that it
// takes to reach the room. It is zero if Rooms does not know.
func (rc *roomClient) callLimit(kind string) time.Duration {
	if rooms, ok := rc.Rooms.(interface{ CallLimit(string) time.Duration }); ok {
		return rooms.CallLimit(kind)
	}
	return 0
}

// kindNames returns the kinds whose rooms clients can reach, or nil if Rooms does not know.
func (rc *roomClient) kindNames() []string {
	if rooms, ok := rc.Rooms.(interface{ Kinds() []string }); ok {
		return rooms.Kinds()
	}
	return nil
}

// unknownKind is the answer for a kind that clients cannot reach. If other nodes have it, as during
// an update of the cluster, the client should try again.
func (rc *roomClient) unknownKind(kind string) error {
	if rooms, ok := rc.Rooms.(interface{ CheckKind(string) error }); ok {
		if err := rooms.CheckKind(kind); errors.Is(err, actors.ErrUnavailable) {
			return err
		}
	}
	if names := rc.kindNames(); names != nil {
		return errKind.withMessage("There is no such kind of room. Kinds here: " + strings.Join(names, ", ") + ".")
	}
	return errKind
}

// admitter has a method that a Rooms may have in addition, as an actors.System does.
type admitter interface {
	// Admit returns an error if the room's own code does not let the user read the room.
	Admit(ctx context.Context, room persistence.RoomKey, user string) error
}

// admit asks the room's own code whether the user may see what a stream would show.
func (rc *roomClient) admit(ctx context.Context, room persistence.RoomKey, who actors.Subscriber) error {
	switch rooms := rc.Rooms.(type) {
	case interface {
		AdmitSubscriber(context.Context, persistence.RoomKey, actors.Subscriber) error
	}:
		return rooms.AdmitSubscriber(ctx, room, who)
	case admitter:
		return rooms.Admit(ctx, room, who.User)
	}
	return nil
}

func hasCode(room persistence.RoomKey) bool { return room.Kind != actors.DefaultKind }

// subscriber returns the client as the code of a room sees it, which is without its token or ticket.
func (rq *request) subscriber() actors.Subscriber {
	query := url.Values{}
	for _, p := range rq.query {
		if !isCredentialParam(p.key) {
			query.Add(p.key, p.value)
		}
	}
	who := actors.Subscriber{User: rq.user(), Query: query.Encode()}
	if rq.claims != nil {
		who.Claims = actors.Value(rq.claims.Payload)
	}
	return who
}

// takesMessages reports whether clients may publish to rooms of a kind that they can reach.
func (rc *roomClient) takesMessages(kind string) bool {
	rooms, ok := rc.Rooms.(interface{ TakesMessages(string) bool })
	return !ok || rooms.TakesMessages(kind)
}
