package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/parlor-sse/parlor/cmd/faults/internal/client"
	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// These faults back up the cluster while its durable streams grow. The run goes on as usual, so the
// checker knows the originals. After its end all disks are replaced, and the backup is restored.

// growth is by how much durable streams grow before a backup, during it, and after the restore. It is
// enough for their owners to move data to other rooms.
const growth = 3 * client.Part

// grow lets the durable streams grow, and waits until they have.
func (r *run) grow(ctx context.Context, bytes int64) {
	r.durable.Grow(bytes)
	r.await(ctx, clusterTimeout, "the durable streams have grown", r.durable.CheckGrown)
}

// backUp backs up nodes with one command, into a directory that it creates if necessary.
func (r *run) backUp(ctx context.Context, dir string, all ...*node) error {
	var admins []string
	for _, n := range all {
		admins = append(admins, "http://"+n.Admin)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	return nodes.Run(ctx, []string{r.parlor, "backup", "--admin", strings.Join(admins, ","), dir})
}

// backUpAtOnce backs up all nodes with one command.
func (r *run) backUpAtOnce(ctx context.Context) (effect, error) {
	return r.withRestore(ctx, "", func(dir string) error {
		r.durable.Grow(growth)
		return r.backUp(ctx, dir, r.nodes...)
	})
}

// backUpInTurn backs up one node after the other. The streams get new parts before the last one or
// two, so that the files disagree about which parts there are.
func (r *run) backUpInTurn(ctx context.Context) (effect, error) {
	order := slices.Clone(r.nodes)
	r.rand.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	late := max(len(order)-1-r.rand.IntN(2), 0)
	return r.withRestore(ctx, fmt.Sprint(names(order[:late]...), " first, then ", names(order[late:]...)), func(dir string) error {
		for i, n := range order {
			if i == late {
				r.grow(ctx, growth)
			}
			if err := r.backUp(ctx, dir, n); err != nil {
				return err
			}
		}
		return nil
	})
}

// withRestore makes and records a backup, and returns the effect that restores it after the run.
func (r *run) withRestore(ctx context.Context, note string, backUp func(dir string) error) (effect, error) {
	r.grow(ctx, growth)
	dir, began := filepath.Join(r.dir, "backup"), r.recorder.Now()
	if err := backUp(dir); err != nil {
		return effect{}, err
	}
	r.recorder.Record(history.Backup{Call: began, Return: r.recorder.Now()})
	return effect{note: note, afterwards: func() error { return r.restore(ctx, dir) }}, nil
}

// restore gives all nodes empty disks, restores the backups in dir on one of them, and starts them.
// Then auditors read every room and durable stream, write to it, and read it again.
func (r *run) restore(ctx context.Context, dir string) error {
	files, err := filepath.Glob(filepath.Join(dir, "*.tar"))
	for _, n := range r.nodes {
		err = errors.Join(err, os.Rename(n.Data, n.Data+".original"))
	}
	if err != nil {
		return err
	}
	if err := nodes.Run(ctx, append([]string{r.parlor, "restore", "--data", r.pick(r.nodes).Data}, files...)); err != nil {
		return err
	}
	r.recorder.Phase(history.Restored)
	if err := nodes.StartAll(ctx, r.nodes...); err != nil {
		return err
	}
	err = nodes.All(r.auditors(r.roomNames, r.streamNames), func(a *client.Auditor) error {
		count, size := 3, smallWrite
		if a.Durable() {
			count, size = (growth+client.Part)/largeWrite, largeWrite
		}
		held := a.Held(heldIDs)
		if err := a.Read(ctx); err != nil {
			return err
		}
		if err := a.Write(ctx, count, size); err != nil {
			return err
		}
		return errors.Join(a.Read(ctx), a.Resume(ctx, held))
	})
	r.awaitCluster(ctx, "after the restore")
	return err
}
