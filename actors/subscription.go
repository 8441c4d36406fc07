package actors

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/room"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// Subscription is a stream that has no connection yet. Call either Attach or Cancel, once, from any
// goroutine.
type Subscription struct{ stream *hub.PendingStream }

// Subscribe prepares a stream. If its rooms have to wake up first, it waits for them until ctx
// ends; then the error is ErrUnavailable. If the BeforeConnect of a room refuses the stream, the
// error is its *Refusal. Once the stream has ended or was cancelled, req.Closed is called.
func (s *System) Subscribe(ctx context.Context, req SubscribeRequest) (*Subscription, error) {
	if s.draining.Load() {
		return nil, ErrDraining
	}
	if err := s.check(&req); err != nil {
		return nil, err
	}
	if len(req.Rooms) > 1 {
		req.Framing = hub.Tagged
	}
	if req.Framing == hub.Plain { // its readers would take this for messages
		req.Presence = false
	}
	if s.cluster != nil && !s.cfg.Cluster.Quorate() {
		// This will most likely fail, and the client should try another node soon.
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, leaderlessLimit)
		defer cancel()
	}
	stream := hub.Request{
		ID: s.streamIDs.Add(1), Rooms: req.Rooms, Framing: req.Framing, HeartbeatEvent: req.HeartbeatEvent,
		LastEventID: req.LastEventID, Resume: req.Resume, Replay: req.Replay, Client: req.Client, User: req.User,
		Presence: req.Presence, Expires: req.Expires, TTL: req.TTL, Greeting: req.Greeting, Live: req.Live, Closed: req.Closed,
	}
	if req.Only {
		stream.UserRoom = room.OfUser(req.User)
	}
	details := &hub.Details{Query: req.Query, Claims: string(req.Claims)}
	for _, key := range req.Rooms {
		if implements[Connecter](s.kinds[key.Kind]) {
			stream.Details = details
		}
		if err := s.admit(ctx, key, hub.Listener{ID: stream.ID, Client: req.Client, User: req.User, Details: details}); err != nil {
			return nil, err
		}
	}
	waiting, err := s.subscribeInMemory(ctx, &stream)
	if err != nil {
		return nil, err
	}
	return &Subscription{waiting}, nil
}

// Admit returns an error if the room's BeforeConnect does not let this user read the room. Call it
// before you show a client what History or Subscribers return. Subscribe does so by itself.
func (s *System) Admit(ctx context.Context, room persistence.RoomKey, user string) error {
	return s.AdmitSubscriber(ctx, room, Subscriber{User: user})
}

// AdmitSubscriber is Admit for a client whose Query and Claims are known, too.
func (s *System) AdmitSubscriber(ctx context.Context, room persistence.RoomKey, who Subscriber) error {
	details := &hub.Details{Query: who.Query, Claims: string(who.Claims)}
	return s.admit(ctx, room, hub.Listener{ID: s.streamIDs.Add(1), User: who.User, Details: details})
}

func (s *System) admit(ctx context.Context, room persistence.RoomKey, who hub.Listener) error {
	if !implements[BeforeConnecter](s.kinds[room.Kind]) {
		return nil
	}
	who.Since = time.Now().UnixMilli()
	m := &rpc.Admit{Subscriber: rpc.NewcomerOf(&hub.Person{Listener: who, Node: s.cfg.Node})}
	_, err := s.read(ctx, &rpc.Request{Room: rpc.KeyOf(room), Kind: &rpc.Request_Admit{Admit: m}})
	if errors.Is(err, rpc.ErrBadCall) { // the owner runs an older release, until it is updated
		return ErrUnavailable
	}
	return publicError(err)
}

// Attach gives the stream its connection, which belongs to the stream from now on. The stream sends
// head and then its events. Attach does not block.
//
// Head is the head of an HTTP response. If it has the line "Transfer-Encoding: chunked", the body
// is sent in chunks, and the last chunk only if the client has no reason to come back. Otherwise
// the body ends when the connection is closed.
func (s *Subscription) Attach(conn net.Conn, head []byte) { s.stream.Attach(conn, head) }

// Cancel ends a subscription that will get no connection.
func (s *Subscription) Cancel() { s.stream.Cancel() }

// Wait waits until a room has sent a message after the one with this id, or until ctx ends. With the
// header Parlor-Last-Event-Id of an answer, it waits for what comes after the answer.
func (s *System) Wait(ctx context.Context, room persistence.RoomKey, after string) error {
	position, err := persistence.ParsePosition(after)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBadID, err)
	}
	if err := s.CheckKind(room.Kind); err != nil {
		return err
	}
	if _, err := ParseRoom(room.Name); err != nil {
		return err
	}
	return s.hubs.Wait(ctx, room, position)
}

// check returns what is wrong with a request.
func (s *System) check(req *SubscribeRequest) error {
	if len(req.Rooms) == 0 || len(req.Rooms) > MaxRoomsPerStream {
		return fmt.Errorf("%w: a stream is on 1 to %d rooms", ErrBadRoom, MaxRoomsPerStream)
	}
	for _, key := range req.Rooms {
		if err := s.CheckKind(key.Kind); err != nil {
			return err
		}
		if owner := s.place.Owner(key); s.cluster != nil && key.Kind != DefaultKind && s.cluster.peers.LacksKind(owner, key.Kind) {
			return &MissingKindError{Kind: key.Kind, Nodes: []string{owner}}
		}
		if _, err := ParseRoom(key.Name); err != nil {
			return err
		}
	}
	if len(req.User) > MaxUserLen || req.Only && req.User == "" {
		return ErrBadUser
	}
	return nil
}

// MaxRoomsPerStream is how many rooms a stream may follow.
const MaxRoomsPerStream = 100
