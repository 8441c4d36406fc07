package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/httpfront"
	"github.com/parlor-sse/parlor/persistence"
)

// Names of the handlers with which nodes answer each other.
const (
	sizesHandler   = "sizes"
	releaseHandler = "await-releases"
	awaitHandler   = "await-deletions"
	purgeHandler   = "purge"
)

// forgetTimeout is how long a purge waits until the names of deleted rooms are forgotten.
const forgetTimeout = time.Minute

// nodeHandlers returns what this node does for commands that were sent to any node.
func (n *Node) nodeHandlers() map[string]actors.NodeHandler {
	return map[string]actors.NodeHandler{
		sizesHandler:   func(_ context.Context, body []byte) ([]byte, error) { return answerSizes(n.store, body) },
		awakeHandler:   n.answerAwake,
		releaseHandler: func(ctx context.Context, _ []byte) ([]byte, error) { return nil, awaitReleases(ctx, n.store) },
		awaitHandler:   func(ctx context.Context, _ []byte) ([]byte, error) { return nil, n.awaitDeletions(ctx) },
		purgeHandler: func(ctx context.Context, _ []byte) ([]byte, error) {
			err := n.store.Purge(ctx)
			if errors.Is(err, persistence.ErrCorrupt) {
				err = fmt.Errorf("its store is damaged: %s (%w)", n.damageRemedy(), err)
			}
			return nil, err
		},
	}
}

// awaitDeletions waits until nothing is left here of the rooms and streams that were deleted before.
func (n *Node) awaitDeletions(ctx context.Context) error {
	within, cancel := context.WithTimeout(ctx, forgetTimeout)
	defer cancel()
	rooms := n.opened.Load()
	if rooms == nil {
		return errors.New("it is starting")
	}
	left, err := rooms.AwaitDeletions(within)
	if err != nil || left == 0 {
		return cmp.Or(err, ctx.Err())
	}
	return fmt.Errorf("the names of %d deleted rooms or streams are left, but not their contents: clients still listen to them, or the cluster is changing", left)
}

// storage is the stores of all nodes.
type storage struct{ *Node }

// holders returns the nodes that should have replicas, also absent ones, and how many a room has.
func (s storage) holders() (nodes []string, replicas int) {
	if s.cluster == nil {
		return []string{s.cfg.node}, 1
	}
	v := s.cluster.View()
	if v == nil {
		return nil, 0
	}
	for _, ring := range slices.Concat(v.Waiting, v.Rings) {
		for _, m := range ring.Members() {
			if m.Has(cluster.RoleRoom) {
				nodes = append(nodes, m.Name)
			}
		}
	}
	for _, a := range s.cluster.Absent() {
		if !a.Replaced {
			nodes = append(nodes, a.Name)
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes), v.Replicas
}

// Usage implements httpfront.Storage.
func (s storage) Usage(ctx context.Context, q httpfront.UsageQuery, yield func(httpfront.Usage) error) (httpfront.UsageEnd, error) {
	nodes, replicas := s.holders()
	run := survey{nodes: nodes, failed: map[string]error{}, ask: func(ctx context.Context, node string, query []byte) ([]byte, error) {
		return s.rooms.AskNode(ctx, node, sizesHandler, query)
	}}
	err := run.usage(ctx, q, yield)
	return run.end(replicas), err
}

// Purge implements httpfront.Storage. It also asks nodes that are in no ring, because their disks
// may have old replicas.
func (s storage) Purge(ctx context.Context) []httpfront.NodeOutcome {
	nodes, _ := s.holders()
	if len(nodes) == 0 {
		return []httpfront.NodeOutcome{{Node: s.cfg.node, Error: "it does not know the nodes of its cluster yet"}}
	}
	if s.cluster != nil {
		for _, m := range s.cluster.Members() {
			nodes = append(nodes, m.Name)
		}
		for _, a := range s.cluster.Absent() {
			nodes = append(nodes, a.Name)
		}
	}
	slices.Sort(nodes)
	var outcomes []httpfront.NodeOutcome
	for _, node := range slices.Compact(nodes) {
		outcomes = append(outcomes, httpfront.NodeOutcome{Node: node})
	}
	// One node may delete a stream, and tell another one to drop a part of it.
	s.askAll(ctx, releaseHandler, outcomes)
	s.askAll(ctx, awaitHandler, outcomes)
	s.askAll(ctx, purgeHandler, outcomes)
	return outcomes
}

// askAll calls a handler at all nodes at once, and notes their errors. These replace earlier ones.
func (s storage) askAll(ctx context.Context, handler string, outcomes []httpfront.NodeOutcome) {
	var asking sync.WaitGroup
	for i := range outcomes {
		o := &outcomes[i]
		asking.Go(func() {
			if _, err := s.rooms.AskNode(ctx, o.Node, handler, nil); err != nil {
				o.Error = err.Error()
			}
		})
	}
	asking.Wait()
}
