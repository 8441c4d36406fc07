package actors

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/persistence"
)

type (
	// AbsentNode describes a node that the cluster misses, as GET /members does.
	AbsentNode = cluster.AbsentNode
	// Loss says what it costs to give up absent nodes.
	Loss = cluster.Loss
	// CantGiveUpError is a sentence that says why nodes can't be given up.
	CantGiveUpError = cluster.CantGiveUpError
)

// ErrRoomWaits means that most replicas of the room are absent. It is an ErrUnavailable.
var ErrRoomWaits = fmt.Errorf("%w: it waits for absent nodes", ErrUnavailable)

// probeTimeout is how long a room that seems to wait has to show that it does not.
const probeTimeout = time.Second

// checkWaiting returns ErrRoomWaits if the room has been waiting for absent nodes for longer than a
// request would wait. So the caller learns soon, and for certain, that nothing was done. Such a room
// may have been handed over just before the last node failed, so it is first asked to describe itself.
func (s *System) checkWaiting(ctx context.Context, room persistence.RoomKey) error {
	v := s.place.Current()
	full, ok := s.cfg.Cluster.(fullMembership)
	if !ok || v == nil || len(v.Waiting) == 0 {
		return nil
	}
	wait, waits := v.WaitOf(room.Kind, room.Name)
	if !waits || !slices.ContainsFunc(full.Absent(), func(a AbsentNode) bool {
		return slices.Contains(wait.Absent, a.Name) && time.Since(a.Since) >= roomTimeout
	}) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	_, err := s.askOwners(ctx, room, &rpc.Request{Room: rpc.KeyOf(room), Kind: &rpc.Request_Describe{Describe: &rpc.DescribeRoom{}}})
	if errors.Is(err, ErrUnavailable) || errors.Is(err, ErrUnknownOutcome) {
		return ErrRoomWaits
	}
	return nil
}
