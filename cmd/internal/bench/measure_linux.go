package bench

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"
)

// run contains the settings and the results of all measurements.
type run struct {
	options
	program Program
	dir     string // for the files of all servers
	started int    // number of servers so far; each has its own directory and room names
	round   int
	result  result
}

// scenario says what is measured, at which servers, and with which numbers of streams, publishers or
// rooms.
type scenario struct {
	peers []Peer
	sizes []int
	parts []measurement // each gets a new server
}

type measurement func(t *trial, size int)

// plan returns all scenarios by name.
func (r *run) plan(primary Peer) map[string]scenario {
	alone := []Peer{primary}
	singles := r.withPeers(primary, findNchan)
	all := slices.Concat(r.program.Baselines, singles)
	clusters := r.withPeers(Peer{"parlor", r.startCluster}, findNATS)
	durables := r.withPeers(withDurableStreams(primary), findDurableCaddy, findDurableNode)
	clusterRooms := []int{1, 64}
	if r.target != "" {
		clusterRooms = nil // a target is a single server
	} else if r.peers {
		clusterRooms = []int{1, 1, 1, 64, 64, 64} // in turns: only neighbouring measurements can be compared
	}
	return map[string]scenario{
		"fanout":  {all, r.streams, []measurement{fanout}},
		"flood":   {singles, r.streams, []measurement{flood}}, // without fsync, baselines can't be compared here
		"idle":    {all, []int{r.idleStreams}, []measurement{idle}},
		"latency": {all, r.streams, []measurement{latency}},
		"publish": {alone, []int{64, 256}, []measurement{publishRate}},
		"connect": {all, r.streams[len(r.streams)-1:], []measurement{connect}},
		"cluster": {clusters, clusterRooms, []measurement{cluster}},
		"rooms":   {alone, []int{r.rooms}, []measurement{sleepingRooms}},
		"durable": {durables, r.streams[:1], []measurement{
			durableAppend(1, 1), durableAppend(64, 1), durableAppend(64, 64), durableFanout, durableLatency, durableRead, durableMemory,
		}},
	}
}

// withPeers returns a server and, with --peers, those of the others that are installed.
func (r *run) withPeers(own Peer, others ...func() (Peer, error)) []Peer {
	all := []Peer{own}
	if !r.peers {
		return all
	}
	for _, find := range others {
		if peer, err := find(); err != nil {
			r.result.note("%v", err)
		} else {
			all = append(all, peer)
		}
	}
	return all
}

// measure runs all scenarios. It continues if one of them fails.
func (p Program) measure(ctx context.Context, o options, stdout, stderr io.Writer) error {
	dir, err := os.MkdirTemp("", "parlor-bench-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	r := &run{options: o, program: p, dir: dir}
	primary := Peer{"parlor", r.startParlor}
	if o.target != "" {
		primary = Peer{"target", r.useTarget}
	}
	r.result = result{subject: primary.Name, Started: time.Now().UTC(), Environment: environment(dir), Settings: o.line}
	plan := r.plan(primary)
	for r.round = range o.rounds {
		for _, name := range scenarioNames {
			if slices.Contains(o.scenarios, name) && ctx.Err() == nil {
				err = errors.Join(err, r.runScenario(ctx, name, plan[name], stderr))
			}
		}
	}
	// Other servers may make other promises, so their results are not errors.
	if slices.ContainsFunc(r.result.Checks, func(c check) bool { return c.System == primary.Name && c.wrong() }) {
		err = errors.Join(err, ErrWrongDeliveries)
	}
	return errors.Join(err, r.result.write(o.out, stdout))
}

func (r *run) runScenario(ctx context.Context, name string, s scenario, progress io.Writer) (failed error) {
	for i, size := range s.sizes {
		first := (r.round + i) % len(s.peers) // so that no server is always the first
		for _, peer := range slices.Concat(s.peers[first:], s.peers[:first]) {
			what := fmt.Sprintf("%s, %s, %d", name, peer.Name, size)
			fmt.Fprintf(progress, "round %d of %d: %s\n", r.round+1, r.rounds, what)
			for _, part := range s.parts {
				if err := r.runTrial(ctx, peer, part, size); err != nil {
					r.result.note("failed: %s: %v", what, err)
					failed = errors.Join(failed, fmt.Errorf("%s: %w", what, err))
				}
				if ctx.Err() != nil {
					return context.Cause(ctx)
				}
			}
		}
	}
	return failed
}

func (r *run) runTrial(ctx context.Context, peer Peer, measure measurement, size int) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	t := &trial{run: r, ctx: ctx, fail: fail, peer: peer}
	defer t.stop()
	if t.start("") {
		measure(t, size)
	}
	return context.Cause(ctx)
}
