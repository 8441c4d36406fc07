package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// These faults concern only the links between nodes. Clients can still reach every node.

// eachLink calls do with the hosts of each link that leads from one group of nodes to the other.
func (r *run) eachLink(from, to []*node, do func(from, to int) error) (err error) {
	for _, a := range from {
		for _, b := range to {
			if a != b && err == nil {
				err = do(slices.Index(r.nodes, a), slices.Index(r.nodes, b))
			}
		}
	}
	return err
}

// split cuts all links between some nodes and the rest.
func (r *run) split(some ...*node) error {
	return r.eachLink(some, r.others(some...), func(a, b int) error { return errors.Join(r.net.Block(b, a), r.net.Block(a, b)) })
}

func (r *run) isolate(_ context.Context, n *node) (effect, error) {
	return effect{isolated: names(n), undo: r.net.Heal}, r.split(n)
}

func (r *run) splitOffTwo(context.Context) (effect, error) {
	order := r.rand.Perm(len(r.nodes))
	a, b := r.nodes[order[0]], r.nodes[order[1]]
	return effect{nodes: names(a, b), note: fmt.Sprint(names(a, b)), undo: r.net.Heal}, r.split(a, b)
}

func (r *run) blockIncoming(_ context.Context, n *node) (effect, error) {
	return effect{undo: r.net.Heal}, r.eachLink(r.nodes, []*node{n}, r.net.Block)
}

func (r *run) blockOutgoing(_ context.Context, n *node) (effect, error) {
	return effect{undo: r.net.Heal}, r.eachLink([]*node{n}, r.nodes, r.net.Block)
}

func (r *run) blockOnePort(_ context.Context, n *node) (effect, error) {
	from, to, port := n, r.pick(r.others(n)), clusterPorts[r.rand.IntN(len(clusterPorts))]
	if r.rand.IntN(2) == 0 {
		from, to = to, from
	}
	e := effect{nodes: names(from, to), note: fmt.Sprintf("%s can't reach port %d of %s", from.Name, port, to.Name), undo: r.net.Heal}
	return e, r.net.BlockPort(slices.Index(r.nodes, from), slices.Index(r.nodes, to), port)
}

func (r *run) blockRoomsPort(_ context.Context, n *node) (effect, error) {
	block := func(from, to int) error { return r.net.BlockPort(from, to, roomsPort) }
	return effect{undo: r.net.Heal}, r.eachLink(r.nodes, []*node{n}, block)
}

func (r *run) losePackets(context.Context) (effect, error) {
	lose := func(from, to int) error { return r.net.Lose(from, to, 0.2) }
	return effect{nodes: names(r.nodes...), undo: r.net.Heal}, r.eachLink(r.nodes, r.nodes, lose)
}
