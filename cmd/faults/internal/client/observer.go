package client

import (
	"context"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

const (
	// watchEvery is the interval at which every node is asked about its cluster, and a random node
	// about each room.
	watchEvery = 500 * time.Millisecond
	// askTimeout is the timeout of a question.
	askTimeout = 2 * time.Second
)

// Observer asks nodes who owns the rooms and who belongs to the cluster. It records an answer if it
// differs from the last one. It is safe for concurrent use.
type Observer struct {
	*Cluster

	mu     sync.Mutex
	rings  map[string]history.Ring  // guarded by mu; the last answer of each node
	owners map[string]history.Owner // guarded by mu; the last answer of each node for each room
}

// StartObserver starts to ask.
func (c *Cluster) StartObserver(rooms []string) *Observer {
	o := &Observer{Cluster: c, rings: make(map[string]history.Ring), owners: make(map[string]history.Owner)}
	c.clients.Go(func() { o.watch(c.ctx, rooms) })
	return o
}

// watch asks until ctx ends. It asks all nodes at the same time, and then waits for all answers.
func (o *Observer) watch(ctx context.Context, rooms []string) {
	rng := o.random(0)
	for ctx.Err() == nil {
		next := time.Now().Add(watchEvery)
		var asking sync.WaitGroup
		for _, node := range o.Nodes() {
			asking.Go(func() { _, _ = o.Ring(ctx, node) })
		}
		for _, room := range rooms {
			node := o.Pick(rng, "")
			asking.Go(func() { _, _ = o.Owner(ctx, node, room) })
		}
		asking.Wait()
		_ = nodes.Pause(ctx, time.Until(next))
	}
}

// Ring asks a node for the members of its cluster.
func (o *Observer) Ring(ctx context.Context, node Node) (actors.RingInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	ring, err := node.Ring(ctx)
	if err != nil {
		return ring, fmt.Errorf("ask %s for its ring: %w", node.Name, err)
	}
	entry := history.Ring{Asked: node.Name, Version: ring.Version, Leader: ring.Leader, Rings: ring.Rings, HandingOver: !ring.Handover.Done}
	for _, m := range ring.Members {
		entry.Members = append(entry.Members, history.Member{Name: m.Name, State: m.State})
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if !reflect.DeepEqual(o.rings[node.Name], entry) {
		o.rings[node.Name] = entry
		entry.Time = o.recorder.Now()
		o.recorder.Record(entry)
	}
	return ring, nil
}

// Owner asks a node who owns a room.
func (o *Observer) Owner(ctx context.Context, node Node, room string) (history.Owner, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	info, err := node.Room(ctx, room)
	if err != nil {
		return history.Owner{}, fmt.Errorf("ask %s for the owner of %s: %w", node.Name, room, err)
	}
	owner := history.Owner{Asked: node.Name, Room: room, Owner: info.Owner, Epoch: info.Epoch}
	o.mu.Lock()
	defer o.mu.Unlock()
	if key := node.Name + " " + room; o.owners[key] != owner {
		o.owners[key] = owner
		owner.Time, owner.Seq = o.recorder.Now(), info.Seq
		o.recorder.Record(owner)
	}
	return owner, nil
}

// CheckCluster returns nil if all nodes that clients know form one cluster without any other member,
// keep no seat for an absent one, and have handed over all rooms.
func (o *Observer) CheckCluster(ctx context.Context) (err error) {
	rings := make(map[string]actors.RingInfo)
	if known := o.Nodes(); len(known) > 1 {
		for _, n := range known {
			if rings[n.Name], err = o.Ring(ctx, n); err != nil {
				return err
			}
			for _, absent := range rings[n.Name].Absent {
				if !absent.Replaced {
					return fmt.Errorf("%s keeps a seat for %s", n.Name, absent.Name)
				}
			}
		}
	}
	return nodes.CheckStable(rings)
}
