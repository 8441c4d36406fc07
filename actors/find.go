package actors

import (
	"context"
	"fmt"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// Create creates a room without a name. Its object id serves as the name, which nobody can guess.
// When Create returns, the room is on disk, and Find finds it.
func (s *System) Create(ctx context.Context, kind string) (persistence.RoomKey, error) {
	if err := s.CheckKind(kind); err != nil {
		return persistence.RoomKey{}, err
	}
	key := persistence.RoomKey{Kind: kind, Name: persistence.NewObjectID(kind)}
	_, err := s.read(ctx, &rpc.Request{Room: rpc.KeyOf(key), Kind: &rpc.Request_Create{Create: &rpc.CreateRoom{}}})
	return key, err
}

// Find returns the room with this kind and object id. It is awake, or some node has a replica. If
// there is none, the error is ErrNoObject. It is ErrUnavailable if a node that may have it did not
// answer.
func (s *System) Find(ctx context.Context, kind, id string) (persistence.RoomKey, error) {
	key, found, err := s.rooms.Find(kind, id)
	switch {
	case err != nil:
		return persistence.RoomKey{}, err
	case found:
		return key, nil
	case s.cluster == nil:
		return persistence.RoomKey{}, ErrNoObject
	}
	return s.findElsewhere(ctx, &rpc.Request{Kind: &rpc.Request_Find{Find: &rpc.FindRoom{Kind: kind, Id: id}}})
}

// findElsewhere asks all other nodes with replicas at once.
func (s *System) findElsewhere(ctx context.Context, m *rpc.Request) (persistence.RoomKey, error) {
	v := s.place.Current()
	if v == nil {
		return persistence.RoomKey{}, ErrUnavailable
	}
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	answers := make(chan *rpc.Answer, len(v.Ring().Members()))
	asked, all := 0, true
	for _, member := range v.Ring().Members() {
		if member.Name == s.cfg.Node {
			continue
		}
		forget, sent := s.send(member.Name, persistence.RoomKey{}, m, func(a *rpc.Answer) { answers <- a })
		if all = all && sent; sent {
			asked++
			defer forget()
		}
	}
	for range asked {
		select {
		case answer := <-answers:
			if key := answer.GetFound().GetRoom().Key(); key.Name != "" {
				return key, nil
			}
			all = all && answer.GetFound() != nil
		case <-ctx.Done():
			all = false
		}
	}
	if !all {
		return persistence.RoomKey{}, fmt.Errorf("%w: not every node could be asked for the room", ErrUnavailable)
	}
	return persistence.RoomKey{}, ErrNoObject
}

// findHere answers another node that looks for a room.
func (s *System) findHere(m *rpc.FindRoom) *rpc.Answer {
	key, found, err := s.rooms.Find(m.Kind, m.Id)
	if err != nil {
		return rpc.Failed(err)
	}
	answer := new(rpc.FoundRoom)
	if found {
		answer.Room = rpc.KeyOf(key)
	}
	return &rpc.Answer{Kind: &rpc.Answer_Found{Found: answer}}
}
