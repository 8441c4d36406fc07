package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/cmd/faults/internal/client"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// These faults need stores with tables and compactions. So auditors fill them with ballast: durable
// streams that nobody follows.

// littleMemory lets a node write its memory to tables after 8 MiB, and still leaves enough for the ballast.
const littleMemory = "GOMEMLIMIT=384MiB"

// ballastStreams is the number of durable streams among which the ballast is divided.
const ballastStreams = 4

// addBallast appends so much that each node gets about that many bytes.
func (r *run) addBallast(ctx context.Context, ballast []*client.Auditor, bytes int) error {
	count := bytes * r.size / min(r.replicas, r.size) / len(ballast) / largeWrite
	return nodes.All(ballast, func(a *client.Auditor) error { return a.Write(ctx, count, largeWrite) })
}

// A node gets ballastStep bytes before its tables are damaged. Afterwards it gets as many again and
// again, until a compaction or a read has met the damage, but at most maxSteps times.
const (
	ballastStep = 8 << 20
	maxSteps    = 8
)

// damageTables stops a node, flips a bit in each of its tables, and starts it again. It must refuse to
// start, or step aside later. Everything must go on, and nobody may get damaged data. To undo the fault,
// the node gets an empty disk.
func (r *run) damageTables(ctx context.Context, n *node) (effect, error) {
	ballast := r.auditors(nil, numbered("ballast", ballastStreams))
	if err := errors.Join(r.addBallast(ctx, ballast, ballastStep), stop(ctx, n)); err != nil {
		return effect{}, err
	}
	note, err := flipInTables(r.rand, n.Data)
	if err != nil {
		return effect{}, err
	}
	if err := n.Start(ctx); err != nil && !errors.Is(err, nodes.ErrEnded) {
		return effect{}, err
	}
	for step := 0; step < maxSteps && err == nil && checkAside(ctx, n) != nil; step++ {
		err = r.addBallast(ctx, ballast, ballastStep)
	}
	r.expect(errors.Join(err, nodes.All(ballast, func(a *client.Auditor) error { return a.Read(ctx) })))
	r.await(ctx, diskTimeout, n.Name+" has stepped aside", func() error { return checkAside(ctx, n) })
	return effect{note: note, working: r.everything(), undo: func() error {
		if n.Running() { // it must not hang, but may end with any code
			if err := stop(ctx, n); n.Running() {
				r.expect(err)
				n.Kill()
			}
		}
		if err := os.Rename(n.Data, n.Data+".damaged"); err != nil {
			return err
		}
		return nodes.StartAll(ctx, n)
	}}, nil
}

// checkAside returns nil if a node has ended, or says that it is not ready because of damage.
func checkAside(ctx context.Context, n *node) error {
	if !n.Running() {
		return nil
	}
	a, err := n.Ask(ctx, http.MethodGet, "/ready", "", "")
	if err == nil && (a.Status == http.StatusOK || !strings.Contains(string(a.Body), "damaged")) {
		err = fmt.Errorf("it answers %v", a)
	}
	return err
}

// flipInTables inverts one bit in each table of a store. It is in the first three quarters, which have
// data. The store reads the end of a table as soon as it opens it.
func flipInTables(rng *rand.Rand, dir string) (string, error) {
	tables, err := filepath.Glob(filepath.Join(dir, "*.sst"))
	if err == nil && len(tables) == 0 {
		err = fmt.Errorf("there is no table in %s", dir)
	}
	for _, path := range tables {
		err = errors.Join(err, flip(path, func(size int64) int64 { return rng.Int64N(size*3/4 + 1) }, rng.IntN(8)))
	}
	return fmt.Sprintf("a bit in each of %d tables", len(tables)), err
}

const (
	// roomyDisk is the size of each node's disk, in bytes, while it is not nearly full.
	roomyDisk = 1 << 30
	// ballastOnFullDisk is how many bytes of ballast a node gets before its disk shrinks.
	ballastOnFullDisk = 80 << 20
	// fullPercent is how much of a disk is in use when it is nearly full.
	fullPercent = 85
	// spaceTimeout is how long deleted data may take space.
	spaceTimeout = time.Minute
)

// stopBesideFullDisks shrinks all disks until they are nearly full, and stops a node. The others have
// no space for its replicas. They must keep running, and all rooms must go on. To undo the fault, the
// ballast is deleted. Its space must come back, although the disks are still small.
func (r *run) stopBesideFullDisks(ctx context.Context, n *node) (effect, error) {
	ballast := r.auditors(nil, numbered("ballast", ballastStreams))
	if err := r.addBallast(ctx, ballast, ballastOnFullDisk); err != nil {
		return effect{}, err
	}
	r.await(ctx, clusterTimeout, "the first durable stream has grown", r.durable.CheckGrown)
	err := nodes.All(r.nodes, func(n *node) error {
		used, err := settledUse(ctx, n.Data)
		if err != nil {
			return err
		}
		return resize(ctx, n.Data, used*100/fullPercent)
	})
	if err = errors.Join(err, stop(ctx, n)); err != nil {
		return effect{}, err
	}
	return effect{working: r.roomNames, undo: func() error {
		if err := r.checkRunning(r.others(n)...); err != nil {
			return err
		}
		r.expect(nodes.All(ballast, func(a *client.Auditor) error { return a.Delete(ctx) }))
		r.await(ctx, spaceTimeout, "the space of deleted streams is back", func() error {
			return nodes.All(r.others(n), func(n *node) error { return checkSpace(ctx, n) })
		})
		// The node comes back to its own full disk.
		return errors.Join(r.checkRunning(r.others(n)...), nodes.StartAll(ctx, n))
	}, healed: func() error {
		r.await(ctx, spaceTimeout, "the space is back on the node that was away", func() error { return checkSpace(ctx, n) })
		return nodes.All(ballast, func(a *client.Auditor) error { return a.Read(ctx) })
	}}, nil
}

// checkRunning returns an error if one of the nodes has ended.
func (r *run) checkRunning(all ...*node) error {
	return nodes.All(all, func(n *node) error {
		if !n.Running() {
			return fmt.Errorf("%s has ended; see %s", n.Name, n.Log)
		}
		return nil
	})
}

// checkSpace returns nil if durable streams may grow on the node's disk, with a margin.
func checkSpace(ctx context.Context, n *node) error {
	used, size, err := diskUse(ctx, n.Data)
	if err == nil && used > size*2/3 {
		err = fmt.Errorf("%s uses %d of %d bytes", n.Name, used, size)
		_ = nodes.Pause(ctx, time.Second/2) // each look starts a process
	}
	return err
}

// settledUse returns how many bytes of a disk are in use, when compactions no longer change it much.
func settledUse(ctx context.Context, dir string) (int64, error) {
	const little = 2 << 20
	for before := int64(-little); ; {
		used, _, err := diskUse(ctx, dir)
		if err != nil || max(used-before, before-used) < little {
			return used, err
		}
		if err := nodes.Pause(ctx, 2*time.Second); err != nil {
			return 0, err
		}
		before = used
	}
}

// diskUse returns how many bytes of a disk are in use, and its size.
func diskUse(ctx context.Context, dir string) (used, size int64, err error) {
	out, err := nodes.Command(ctx, "df", "--block-size=1", "--output=used,size", dir).Output()
	if err == nil {
		_, numbers, _ := strings.Cut(string(out), "\n")
		_, err = fmt.Sscan(numbers, &used, &size)
	}
	if err != nil {
		return 0, 0, fmt.Errorf("df %s: %w", dir, err)
	}
	return used, size, nil
}

// resize changes the size of a disk in memory.
func resize(ctx context.Context, dir string, size int64) error {
	return nodes.Run(ctx, []string{"mount", "--options-mode", "ignore", "-o", "remount,size=" + strconv.FormatInt(size, 10), dir})
}
