package serve

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/httpfront"
	"github.com/parlor-sse/parlor/persistence"
)

// Names of the handlers with which nodes answer each other.
const (
	sizesHandler = "sizes"
	purgeHandler = "purge"
)

// nodeHandlers returns what this node does for commands that were sent to any node.
func (n *Node) nodeHandlers() map[string]actors.NodeHandler {
	return map[string]actors.NodeHandler{
		sizesHandler: func(_ context.Context, body []byte) ([]byte, error) { return answerSizes(n.store, body) },
		purgeHandler: func(ctx context.Context, _ []byte) ([]byte, error) {
			err := n.store.Purge(ctx)
			if errors.Is(err, persistence.ErrCorrupt) {
				err = fmt.Errorf("its store is damaged: %s (%w)", n.damageRemedy(), err)
			}
			return nil, err
		},
	}
}

// storage is the stores of all nodes.
type storage struct{ *Node }

// inRings returns the nodes that hold replicas in one of the rings, and how many a room has.
func (s storage) inRings() (nodes []string, replicas int) {
	if s.cluster == nil {
		return []string{s.cfg.node}, 1
	}
	v := s.cluster.View()
	if v == nil {
		return nil, 0
	}
	for _, ring := range v.Rings {
		for _, m := range ring.Members() {
			if m.Has(cluster.RoleRoom) {
				nodes = append(nodes, m.Name)
			}
		}
	}
	slices.Sort(nodes)
	return slices.Compact(nodes), v.Replicas
}

// Usage implements httpfront.Storage.
func (s storage) Usage(ctx context.Context, q httpfront.UsageQuery, yield func(httpfront.Usage) error) (httpfront.UsageEnd, error) {
	nodes, replicas := s.inRings()
	run := survey{nodes: nodes, failed: map[string]error{}, ask: func(ctx context.Context, node string, query []byte) ([]byte, error) {
		return s.rooms.AskNode(ctx, node, sizesHandler, query)
	}}
	err := run.usage(ctx, q, yield)
	return run.end(replicas), err
}

// Purge implements httpfront.Storage. It also asks nodes that are in no ring, because their disks
// may have old replicas.
func (s storage) Purge(ctx context.Context) []httpfront.NodeOutcome {
	nodes, _ := s.inRings()
	if len(nodes) == 0 {
		return []httpfront.NodeOutcome{{Node: s.cfg.node, Error: "it does not know the nodes of its cluster yet"}}
	}
	if s.cluster != nil {
		for _, m := range s.cluster.Members() {
			nodes = append(nodes, m.Name)
		}
	}
	slices.Sort(nodes)
	var outcomes []httpfront.NodeOutcome
	for _, node := range slices.Compact(nodes) {
		outcomes = append(outcomes, httpfront.NodeOutcome{Node: node})
	}
	s.askAll(ctx, purgeHandler, outcomes)
	return outcomes
}

// askAll calls a handler at all nodes at once, and notes the first error of each.
func (s storage) askAll(ctx context.Context, handler string, outcomes []httpfront.NodeOutcome) {
	var asking sync.WaitGroup
	for i := range outcomes {
		o := &outcomes[i]
		asking.Go(func() {
			if _, err := s.rooms.AskNode(ctx, o.Node, handler, nil); err != nil && o.Error == "" {
				o.Error = err.Error()
			}
		})
	}
	asking.Wait()
}
