package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// kill ends nodes at once. To undo the fault, they are started again.
func kill(ctx context.Context, note string, all ...*node) effect {
	nodes.KillAll(all...)
	return effect{nodes: names(all...), note: note, undo: func() error { return nodes.StartAll(ctx, all...) }}
}

func (*run) killNode(ctx context.Context, n *node) (effect, error) { return kill(ctx, "", n), nil }

func (r *run) killAll(ctx context.Context) (effect, error) { return kill(ctx, "all", r.nodes...), nil }

func (r *run) killLeader(ctx context.Context) (effect, error) {
	leader, err := r.leader(ctx)
	if err != nil {
		return effect{}, err
	}
	return kill(ctx, "the leader", leader), nil
}

func (r *run) killLeaderAndOwner(ctx context.Context, owner *node) (effect, error) {
	leader, err := r.leader(ctx)
	if err != nil {
		return effect{}, err
	}
	if owner == leader {
		return kill(ctx, "it is the leader, and is killed with another node", leader, r.pick(r.others(leader))), nil
	}
	return kill(ctx, "killed with the leader", leader, owner), nil
}

// freeze pauses a process. Afterwards the process does not know that it was paused.
func (*run) freeze(_ context.Context, n *node) (effect, error) {
	resume := func() error { return n.Process().Signal(syscall.SIGCONT) }
	return effect{undo: resume}, n.Process().Signal(syscall.SIGSTOP)
}

// duplicateTimeout is how long a node may take to notice that its name is in use.
const duplicateTimeout = 10 * time.Second

// duplicateName starts a node with a name that is in use. That node must end by itself.
func (r *run) duplicateName(ctx context.Context) (effect, error) {
	n := r.newNode(r.pick(r.nodes).Name, "duplicate")
	defer n.Kill()
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, duplicateTimeout)
	defer cancel()
	if err := n.Start(ctx); err != nil && !errors.Is(err, nodes.ErrEnded) {
		return effect{}, err
	}
	code, err := awaitFailure(ctx, n, duplicateTimeout)
	if err != nil {
		r.recorder.Fail("a second %v", err)
	}
	return effect{note: fmt.Sprintf("a second %s, which ended with exit code %d after %v", n.Name, code, time.Since(began).Round(time.Millisecond))}, nil
}

// extraNodes is how many nodes join-leave adds. No fault adds more.
const extraNodes = 2

// joinAndLeave adds nodes, lets clients use them, and removes them when the fault is undone.
func (r *run) joinAndLeave(ctx context.Context) (effect, error) {
	began := time.Now()
	added, err := r.join(ctx, extraNodes)
	if err != nil {
		return effect{}, err
	}
	r.awaitCluster(ctx, "with the new nodes")
	note := fmt.Sprintf("%v joined within %v", names(added...), time.Since(began).Round(time.Millisecond))
	return effect{nodes: names(added...), note: note, undo: func() error { return r.leave(ctx, added) }}, nil
}

// join starts new nodes, waits until they are ready, and lets clients use them.
func (r *run) join(ctx context.Context, count int) ([]*node, error) {
	added, err := r.addNodes(ctx, count)
	if err == nil {
		err = nodes.StartAll(ctx, added...)
	}
	r.cluster.SetNodes(r.nodes)
	return added, err
}

// leave stops the nodes that join has added, one after the other.
func (r *run) leave(ctx context.Context, added []*node) error {
	r.cluster.SetNodes(r.others(added...))
	for _, n := range slices.Backward(added) {
		if err := stop(ctx, n); err != nil {
			return err
		}
	}
	r.nodes = r.others(added...)
	return nil
}

func (r *run) rollingRestart(ctx context.Context) (effect, error) {
	for _, n := range r.nodes {
		if err := stop(ctx, n); err != nil {
			return effect{}, err
		}
		if err := nodes.StartAll(ctx, n); err != nil {
			return effect{}, err
		}
		r.awaitCluster(ctx, "after the restart of "+n.Name)
	}
	return effect{nodes: names(r.nodes...)}, nil
}

// stopBroker stops the broker and kills three owners. Each one is started again before the next is
// killed.
func (r *run) stopBroker(ctx context.Context) (effect, error) {
	r.broker.Stop()
	e := effect{note: "the broker, and then the owners", undo: r.broker.Start}
	for range 3 {
		owner, _, err := r.owner(ctx)
		if err != nil {
			return e, err
		}
		owner.Kill()
		e.nodes = append(e.nodes, owner.Name)
		if err := nodes.StartAll(ctx, owner); err != nil {
			return e, err
		}
		r.awaitCluster(ctx, "after the restart of "+owner.Name)
	}
	return e, nil
}

// flapInterval is the interval at which broker-flaps stops the broker or starts it again.
const flapInterval = 700 * time.Millisecond

// flapBroker kills a node, and stops and starts the broker repeatedly until the fault is undone.
func (r *run) flapBroker(ctx context.Context, n *node) (effect, error) {
	n.Kill()
	flapping, end := context.WithCancel(ctx)
	var work errgroup.Group
	work.Go(func() (err error) {
		for err == nil && nodes.Pause(flapping, flapInterval) == nil {
			r.broker.Stop()
			if nodes.Pause(flapping, flapInterval) == nil {
				err = r.broker.Start()
			}
		}
		return err
	})
	return effect{undo: func() error {
		end()
		return errors.Join(work.Wait(), r.broker.Start(), nodes.StartAll(ctx, n))
	}}, nil
}
