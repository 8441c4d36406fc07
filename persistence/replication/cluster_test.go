package replication_test

import (
	"math/rand/v2"
	"testing"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// cluster is a simulated cluster with one room. There are no random events: only what the test does
// happens.
type cluster struct {
	*testing.T
	*world
	events []replication.Event // of all nodes, in order
	lost   func(simMessage) bool
}

// newCluster returns a cluster in which n0 should own the room. If n0 leaves the ring, n1 should
// own it, and so on.
func newCluster(t *testing.T, nodes, replicas int) *cluster {
	t.Helper()
	w := &world{rng: rand.New(rand.NewPCG(1, 1)), replicas: replicas, history: 3, window: 100, windowBytes: 1 << 20, pace: 1, clock: 1, plain: true}
	w.net = newSimNet(nodes)
	w.observers = append(w.observers, newObserver(nodes))
	w.rings = newSimRings(w, 1, nodes)
	first := ring{version: 1}
	for i := range nodes {
		w.lives++
		w.rings.preferred[0][i] = i
		w.nodes = append(w.nodes, &simNode{w: w, index: i, name: nodeName(i), life: w.lives, disk: newSimDisk(1),
			cores: make([]*replication.Core, 1), owns: make([]ownership, 1), ownedUnder: make([]uint64, 1)})
		first.holders = append(first.holders, simHolder{node: i, life: w.lives})
	}
	s := &cluster{T: t, world: w, lost: func(simMessage) bool { return false }}
	w.onEvent = func(e replication.Event) { s.events = append(s.events, e) }
	w.rings.publish([]ring{first})
	for _, n := range w.nodes {
		n.start()
	}
	return s
}

// runUntilIdle delivers messages and makes writes durable until there are none left.
func (s *cluster) runUntilIdle() {
	s.Helper()
	for moved := true; moved; {
		moved = false
		for len(s.net.inFlight) > 0 {
			m := s.net.take(0)
			moved = true
			if to := s.nodes[m.to]; to.up && !to.paused && !s.net.cut[m.from][m.to] && !s.lost(m) {
				to.step(m.room, replication.Receive{From: nodeName(m.from), Message: m.message})
			}
		}
		for _, n := range s.nodes {
			if n.up && !n.paused && len(n.disk.pending) > 0 {
				n.write(len(n.disk.pending))
				moved = true
			}
		}
	}
	if s.err != nil {
		s.Fatal(s.err)
	}
}

// ticks sends this many ticks to each node that is not paused.
func (s *cluster) ticks(count int) {
	s.Helper()
	for range count {
		for _, n := range s.nodes {
			if c := n.cores[0]; n.up && !n.paused && c != nil && c.NeedsTicks() {
				n.step(0, replication.Tick{Now: s.clock})
			}
		}
		s.runUntilIdle()
	}
}

func (s *cluster) acquire(node int) {
	s.Helper()
	s.nodes[node].step(0, replication.Acquire{Now: s.clock})
	s.runUntilIdle()
}

func (s *cluster) proposeTurns(node, count int) {
	s.Helper()
	for range count {
		s.propose(s.nodes[node], 0)
	}
	s.runUntilIdle()
}

// proposeTurn proposes a turn that the test has made, at the given node. The token of the turn is
// w.tokens.
func (s *cluster) proposeTurn(node int, t persistence.Turn) {
	s.Helper()
	n := s.nodes[node]
	own := &n.owns[0]
	next := own.tip.follow(t, s.tokens, own.epoch)
	s.checkProposed(n, 0, next)
	own.tip = next
	n.step(0, replication.Propose{Number: next.number, Turn: t})
}

// sized returns n bytes that begin with the token of a new turn.
func (s *cluster) sized(n int) []byte {
	s.tokens++
	return append(s.marked(), make([]byte, n-4)...)
}

// learnRings gives the newest rings to all nodes that run.
func (s *cluster) learnRings() {
	s.Helper()
	for _, n := range s.nodes {
		if n.up && !n.paused {
			n.learn(len(s.rings.docs) - 1)
		}
	}
	s.runUntilIdle()
}

// lastEvent returns the newest event, and removes all events.
func (s *cluster) lastEvent() replication.Event {
	if len(s.events) == 0 {
		return nil
	}
	e := s.events[len(s.events)-1]
	s.events = nil
	return e
}

// deposed fails the test unless the newest event is Deposed with this reason.
func (s *cluster) deposed(want replication.Reason) {
	s.Helper()
	if e := s.lastEvent(); e != (replication.Deposed{Reason: want}) {
		s.Fatalf("%s, want Deposed: %v", describe(e), want)
	}
}

// owned returns the newest event. It fails the test unless that is Owned.
func (s *cluster) owned() replication.Owned {
	s.Helper()
	e := s.lastEvent()
	o, ok := e.(replication.Owned)
	if !ok {
		s.Fatalf("%s, want Owned", describe(e))
	}
	return o
}
