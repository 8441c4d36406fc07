package client

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"reflect"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/faults/history"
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
// differs from the last one. Ring, Owner and Agree are safe for concurrent use.
type Observer struct {
	nodes    *Nodes
	recorder *history.Recorder
	client   *http.Client
	rooms    []string

	mu     sync.Mutex
	rings  map[string]history.Ring  // guarded by mu; the last answer of each node
	owners map[string]history.Owner // guarded by mu; the last answer of each node for each room

	end  context.CancelFunc
	work sync.WaitGroup
}

// StartObserver starts to ask.
func StartObserver(ctx context.Context, rooms []string, nodes *Nodes, recorder *history.Recorder) *Observer {
	o := &Observer{
		nodes: nodes, recorder: recorder, rooms: rooms,
		client: newClient(8, askTimeout),
		rings:  make(map[string]history.Ring), owners: make(map[string]history.Owner),
	}
	ctx, o.end = context.WithCancel(ctx)
	o.work.Go(func() { o.watch(ctx) })
	return o
}

// Stop stops asking.
func (o *Observer) Stop() {
	o.end()
	o.work.Wait()
	o.client.CloseIdleConnections()
}

// watch asks until ctx ends. It asks all nodes at the same time, and then waits for all answers.
func (o *Observer) watch(ctx context.Context) {
	rng := rand.New(rand.NewPCG(0, 0))
	ticker := time.NewTicker(watchEvery)
	defer ticker.Stop()
	for {
		var asking sync.WaitGroup
		for _, node := range o.nodes.List() {
			asking.Go(func() { _, _ = o.Ring(ctx, node) })
		}
		for _, room := range o.rooms {
			node := o.nodes.Pick(rng, "")
			asking.Go(func() { _, _ = o.Owner(ctx, node, room) })
		}
		asking.Wait()
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// Ring asks a node for the members of its cluster.
func (o *Observer) Ring(ctx context.Context, node Node) (actors.RingInfo, error) {
	ring, err := o.to(node).Ring(ctx)
	if err != nil {
		return ring, fmt.Errorf("ask %s for its ring: %w", node.Name, err)
	}
	told := history.Ring{Asked: node.Name, Version: ring.Version, Leader: ring.Leader, Rings: ring.Rings, Handing: !ring.Handover.Done}
	for _, m := range ring.Members {
		told.Members = append(told.Members, history.Member{Name: m.Name, State: m.State})
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if !reflect.DeepEqual(o.rings[node.Name], told) {
		o.rings[node.Name] = told
		told.Time = o.recorder.Now()
		o.recorder.Note(told)
	}
	return ring, nil
}

// Owner asks a node who owns a room.
func (o *Observer) Owner(ctx context.Context, node Node, room string) (history.Owner, error) {
	info, err := o.to(node).Room(ctx, room)
	if err != nil {
		return history.Owner{}, fmt.Errorf("ask %s for the owner of %s: %w", node.Name, room, err)
	}
	owner := history.Owner{Asked: node.Name, Room: room, Owner: info.Owner, Epoch: info.Epoch}
	o.mu.Lock()
	defer o.mu.Unlock()
	if key := node.Name + " " + room; o.owners[key] != owner {
		o.owners[key] = owner
		owner.Time, owner.Seq = o.recorder.Now(), info.Seq
		o.recorder.Note(owner)
	}
	return owner, nil
}

func (o *Observer) to(node Node) *nodes.Client {
	return &nodes.Client{URL: "http://" + node.Address, HTTP: o.client}
}

// Agree waits until all nodes that clients know form one cluster without any other member, and have
// handed over all rooms.
func (o *Observer) Agree(ctx context.Context) error {
	return wait.Poll(ctx, "the nodes are one cluster", func() (err error) {
		rings := make(map[string]actors.RingInfo)
		if known := o.nodes.List(); len(known) > 1 {
			for _, n := range known {
				if rings[n.Name], err = o.Ring(ctx, n); err != nil {
					return err
				}
			}
		}
		return nodes.Settled(rings)
	})
}
