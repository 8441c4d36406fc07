package actors

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/room"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// MinLifetime is the shortest lifetime of a room.
const MinLifetime = time.Second

// defaultKeepDeleted is longer than the time for which a node repeats a request.
const defaultKeepDeleted = roomTimeout + 5*time.Second

// Errors of deleting a room.
var (
	// ErrNotUpgraded means that some nodes of the cluster run an earlier release, which can't do this.
	// Nothing was done. It is an ErrUnavailable.
	ErrNotUpgraded = fmt.Errorf("%w: not all nodes of the cluster run this release yet", ErrUnavailable)
	// ErrDeleteTooEarly means that Context.Delete was called in Start or Connect. Both run again after
	// the deletion.
	ErrDeleteTooEarly = room.ErrDeleteTooEarly
)

// Delete deletes a room: its messages, stored values, alarms and idempotency keys. Its code is not
// asked, and calls that are under way fail. Streams stay open, and get the message "erased" with the
// data {"deleted":true,"through":ID}. If the name is used again, it is a new room, and no old id ever
// means one of its messages. To delete a room that does not exist is no error.
//
// Errors are ErrBadRoom, ErrNoKind, ErrOverloaded, ErrUnavailable, ErrNotUpgraded and ErrUnknownOutcome.
func (s *System) Delete(ctx context.Context, key persistence.RoomKey) error {
	if err := s.CheckKind(key.Kind); err != nil {
		return err
	}
	if !s.Upgraded() {
		return ErrNotUpgraded
	}
	_, err := s.ask(ctx, &rpc.Request{Room: rpc.KeyOf(key), Kind: &rpc.Request_Delete{Delete: &rpc.DeleteRoom{}}})
	return err
}

// Delete deletes the room when this call is committed, as System.Delete does. The call's answer, events
// and calls to other rooms are still sent. All that it stores is dropped, and so are the room's fields
// and work. Errors are ErrDeleteTooEarly and ErrTurnOver.
func (c *Context) Delete() error { return c.turn.DeleteRoom() }

// AwaitDeletions waits until this node has forgotten the names of the rooms that were deleted before the
// call. Their contents are gone already. That takes about half a minute after the last use. If ctx ends
// first, AwaitDeletions returns how many are left: somebody listens to them, or rooms are moving.
func (s *System) AwaitDeletions(ctx context.Context) (left int, err error) {
	return s.rooms.AwaitForgotten(ctx)
}

// mayForget reports whether the replicas of a deleted room may be removed now.
func (s *System) mayForget(key persistence.RoomKey) bool {
	return s.cluster == nil || s.cluster.allTidy() && len(s.place.ReplicaSets(key)) == 1
}

func (c *clustered) allTidy() bool { return c.handover.AllTidy(c.system.place.Current(), c.peers.Tidy) }

// CheckLifetime returns an error if Config.Lifetimes can't have this entry.
func CheckLifetime(pattern string, lifetime time.Duration) error {
	if prefix := strings.TrimSuffix(pattern, "*"); pattern != "*" {
		if _, err := ParseRoom(prefix); err != nil {
			return fmt.Errorf("%q is neither the name of a room, nor the beginning of one and a *", pattern)
		}
	}
	if lifetime != 0 && lifetime < MinLifetime {
		return errors.New("a lifetime must be at least 1s, or 0 for ever")
	}
	return nil
}
