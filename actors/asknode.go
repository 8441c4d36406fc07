package actors

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
)

// NodeHandler answers a request of AskNode. It runs on a goroutine of its own, and must return soon
// after ctx has ended.
type NodeHandler func(ctx context.Context, body []byte) ([]byte, error)

// maxNodeRequests is how many requests of other nodes the handlers of a node work on at once.
const maxNodeRequests = 16

// Errors of AskNode.
var (
	errNodeUnreachable = errors.New("it can't be reached")
	errNodeOld         = errors.New("not all nodes of the cluster run this release yet")
)

// AskNode calls the handler with this name in Config.NodeHandlers of a node, which may be this one.
// It is for commands of operators that concern a node and not a room. It waits until ctx ends or
// the node can't be reached any more, and does not repeat the request. Of an error of another node's
// handler, only the text arrives.
func (s *System) AskNode(ctx context.Context, node, handler string, body []byte) ([]byte, error) {
	switch {
	case node == s.cfg.Node:
		return s.handle(ctx, handler, body)
	case s.cluster == nil:
		return nil, errNodeUnreachable
	case !s.Upgraded():
		return nil, errNodeOld
	case !s.cluster.peers.Reachable(node):
		return nil, errNodeUnreachable
	}
	answers := make(chan *rpc.Answer, 1)
	m := &rpc.Request{Kind: &rpc.Request_AskNode{AskNode: &rpc.AskNode{Handler: handler, Body: body}}}
	defer s.cluster.peers.Request(node, m, func(a *rpc.Answer) { answers <- a })()
	for {
		select {
		case a := <-answers:
			switch answer := a.GetNodeAnswer(); {
			case answer == nil:
				return nil, errNodeUnreachable
			case answer.Error != "":
				return nil, errors.New(answer.Error)
			default:
				return answer.Body, nil
			}
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(silentFor):
			if !s.cluster.peers.Reachable(node) {
				return nil, errNodeUnreachable
			}
		}
	}
}

// silentFor is the time between two checks whether a node that has not answered is still there.
const silentFor = 5 * time.Second

func (s *System) handle(ctx context.Context, name string, body []byte) ([]byte, error) {
	handler := s.cfg.NodeHandlers[name]
	if handler == nil {
		return nil, fmt.Errorf("its program has no handler %q", name)
	}
	return handler(ctx, body)
}

// answerNode answers AskNode of another node. It does not block.
func (c *clustered) answerNode(m *rpc.AskNode, answer func(*rpc.Answer)) {
	reply := func(body []byte, err error) {
		a := &rpc.NodeAnswer{Body: body}
		if err != nil {
			a.Error = err.Error()
		}
		answer(&rpc.Answer{Kind: &rpc.Answer_NodeAnswer{NodeAnswer: a}})
	}
	if c.nodeRequests.Add(1) > maxNodeRequests {
		c.nodeRequests.Add(-1)
		c.system.metrics.refused.WithLabelValues(reasonOf(ErrOverloaded)).Inc()
		reply(nil, errors.New("too many commands of operators are running there"))
		return
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		select {
		case <-c.stop:
			cancel()
		case <-ctx.Done():
		}
	}()
	go func() {
		defer c.nodeRequests.Add(-1)
		defer cancel()
		reply(c.system.handle(ctx, m.Handler, m.Body))
	}()
}
