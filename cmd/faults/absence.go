package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// In these faults, nodes are away for longer than any timer of the cluster.

// shortTimers are the flags that let all timers of a node's absence end within a few seconds.
var shortTimers = []string{"--replace-after", "2s"}

// faultZones is the number of zones that a cluster has at least if its fault needs zones.
const faultZones = 3

// zoneOf returns the zone of a host. The hosts are dealt out to the zones in turn.
func (r *run) zoneOf(host int) string { return fmt.Sprint("zone", host%r.zones+1) }

// everything returns the names of all rooms and durable streams that the clients use.
func (r *run) everything() []string { return slices.Concat(r.roomNames, r.streamNames) }

// atZone returns an injector that does something to all nodes of a zone. For even seeds it is the first
// zone, which is the largest, and for odd ones that of the leader. Everything must go on.
func atZone(do func(r *run, ctx context.Context, zone ...*node) (effect, error)) injector {
	return func(r *run, ctx context.Context) (effect, error) {
		leader, err := r.leader(ctx)
		if err != nil {
			return effect{}, err
		}
		zone := r.zoneOf(slices.Index(r.nodes, leader) * int(r.seed%2))
		var away []*node
		for host, n := range r.nodes {
			if r.zoneOf(host) == zone {
				away = append(away, n)
			}
		}
		e, err := do(r, ctx, away...)
		e.nodes, e.working, e.note = names(away...), r.everything(), fmt.Sprint(zone, " with ", names(away...))
		return e, err
	}
}

func (*run) killZone(ctx context.Context, zone ...*node) (effect, error) {
	return kill(ctx, "", zone...), nil
}

func (r *run) cutZone(_ context.Context, zone ...*node) (effect, error) {
	return effect{undo: r.net.Heal}, r.split(zone...)
}

// headStart is how long two nodes acknowledge messages that no other node gets, before they are killed.
const headStart = time.Second

// killTwoReplicas kills an owner and another node, which alone have the newest messages of some rooms.
// These rooms have to wait for them. The disks of both show which rooms that are; all others must go on.
// The cluster must say what it waits for, and accept a new node meanwhile.
func (r *run) killTwoReplicas(ctx context.Context, owner *node) (effect, error) {
	two := []*node{owner, r.pick(r.others(owner))}
	if err := errors.Join(r.split(two...), nodes.Pause(ctx, headStart)); err != nil {
		return effect{}, err
	}
	e := kill(ctx, "", two...)
	if err := r.net.Heal(); err != nil {
		return e, err
	}
	var held []history.Replica
	for _, n := range two {
		replicas, err := readReplicas(ctx, n, r.roomNames)
		if err != nil {
			return e, err
		}
		held = append(held, replicas...)
	}
	e.working = withMajority(r.roomNames, held, min(r.replicas, r.size))
	waiting := len(r.roomNames) - len(e.working)
	if waiting > 0 {
		r.await(ctx, clusterTimeout, "all nodes say what they wait for", func() error {
			return nodes.All(r.others(two...), func(n *node) error { return checkWaiting(ctx, n, two, waiting) })
		})
	}
	added, err := r.join(ctx, 1)
	e.nodes, e.healed = append(e.nodes, names(added...)...), func() error { return r.leave(ctx, added) }
	e.note = fmt.Sprintf("killed with %s; %d rooms wait for them", two[1].Name, waiting)
	return e, err
}

// checkWaiting returns nil if a node names the absent ones, and counts at least so many rooms that wait.
// The rooms of durable streams may be more.
func checkWaiting(ctx context.Context, n *node, absent []*node, rooms int) error {
	ring, err := n.Ring(ctx)
	if err != nil {
		return err
	}
	missing := names(absent...)
	for _, a := range ring.Absent {
		missing = slices.DeleteFunc(missing, func(name string) bool { return name == a.Name })
	}
	if len(missing) > 0 || ring.WaitingRooms < rooms {
		return fmt.Errorf("%s misses %+v, and counts %d of at least %d rooms that wait", n.Name, ring.Absent, ring.WaitingRooms, rooms)
	}
	return nil
}

// withMajority returns the rooms that still have most of their replicas without those that are away.
func withMajority(rooms []string, away []history.Replica, replicas int) []string {
	missing := make(map[string]int)
	for _, replica := range away {
		missing[replica.Room]++
	}
	return slices.DeleteFunc(slices.Clone(rooms), func(room string) bool { return 2*(replicas-missing[room]) <= replicas })
}
