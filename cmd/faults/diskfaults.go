package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// Sizes of disks, in bytes.
const (
	smallDisk   = 128 << 20 // the disk that disk-full fills
	failingDisk = 512 << 20 // the size that a failing disk reports
	backingDisk = 96 << 20  // the disk on which it is stored
)

// diskTimeout is how long a node may continue to run after its disk has failed.
const diskTimeout = 30 * time.Second

// diskNode returns the node that gets a disk of its own.
func (r *run) diskNode() *node { return r.nodes[r.size-1] }

// backingDir returns where the disk is mounted on which a node's failing disk is stored.
func backingDir(n *node) string { return n.Data + ".backing" }

// mountDisks mounts what the fault needs. The mounts exist only in the namespace of the fault runner,
// and end with it at the latest.
//
// A failing disk is a file system in a sparse file, which is larger than the backing disk that holds
// it. When the backing disk is full, writes still succeed, but fsync fails.
func (r *run) mountDisks(ctx context.Context) error {
	data, backing := r.diskNode().Data, backingDir(r.diskNode())
	image := filepath.Join(backing, "image")
	tmpfs := func(dir string, size int) []string {
		return []string{"mount", "-t", "tmpfs", "-o", fmt.Sprintf("size=%d,mode=700", size), "tmpfs", dir}
	}
	switch needs := r.fault.needs; {
	case needs.has(needsOwnDisks):
		return nodes.All(r.nodes, func(n *node) error { return nodes.Run(ctx, []string{"mkdir", "-p", n.Data}, tmpfs(n.Data, roomyDisk)) })
	case needs.has(needsSmallDisk):
		return nodes.Run(ctx, []string{"mkdir", "-p", data}, tmpfs(data, smallDisk))
	case needs.has(needsFailingDisk):
		return nodes.Run(ctx,
			[]string{"mkdir", "-p", "-m", "700", data, backing},
			tmpfs(backing, backingDisk),
			[]string{"truncate", "-s", strconv.Itoa(failingDisk), image},
			[]string{"mkfs.ext4", "-q", image},
			[]string{"mount", "-o", "loop", image, data},
			[]string{"chmod", "700", data},
		)
	}
	return nil
}

// unmountDisks undoes mountDisks, so that the directory of the run can be removed.
func (r *run) unmountDisks() {
	for _, n := range r.nodes {
		if r.fault.needs.has(needsOwnDisks) || n == r.diskNode() && r.fault.needs.has(needsSmallDisk|needsFailingDisk) {
			_ = nodes.Run(context.Background(), []string{"umount", "--lazy", n.Data, backingDir(n)}) // one of them may not be mounted
		}
	}
}

// fillDisk fills the small disk. To undo the fault, the space is freed, and the node is started
// again if it has stopped.
func (r *run) fillDisk(ctx context.Context) (effect, error) {
	n := r.diskNode()
	filler := filepath.Join(n.Data, "filler")
	return effect{nodes: names(n), note: n.Name, undo: func() error {
		if err := os.Remove(filler); err != nil || n.Running() {
			return err
		}
		return nodes.StartAll(ctx, n)
	}}, fill(filler)
}

// failSync fills the backing disk, so that the next fsync fails. Then it waits until the node ends:
// after a failed fsync, nobody knows what the disk holds. To undo the fault, the node gets an empty
// disk.
func (r *run) failSync(ctx context.Context) (effect, error) {
	n := r.diskNode()
	if err := fill(filepath.Join(backingDir(n), "filler")); err != nil {
		return effect{}, err
	}
	code, err := awaitFailure(ctx, n, diskTimeout)
	return effect{nodes: names(n), note: fmt.Sprintf("%s ended with %d", n.Name, code), undo: func() error {
		r.unmountDisks()
		return nodes.StartAll(ctx, n)
	}}, err
}

// hangDisk blocks all writes to the disk. The node must end by itself, but it can do so only when the
// disk answers again: Linux does not end a process that waits for its disk.
func (r *run) hangDisk(ctx context.Context) (effect, error) {
	n := r.diskNode()
	fsfreeze := func(flag string) error { return nodes.Run(context.Background(), []string{"fsfreeze", flag, n.Data}) }
	return effect{nodes: names(n), note: n.Name, undo: func() error {
		if err := fsfreeze("--unfreeze"); err != nil {
			return err
		}
		if _, err := awaitFailure(ctx, n, diskTimeout); err != nil {
			return err
		}
		return nodes.StartAll(ctx, n)
	}}, fsfreeze("--freeze")
}

// fill writes to a file until the disk is full.
func fill(path string) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	defer file.Close()
	block := make([]byte, 64<<10)
	for range 2 * smallDisk / len(block) {
		if _, err := file.Write(block); err != nil {
			// A part of the block may still fit, even if it is a single byte.
			if block = block[:len(block)/2]; len(block) == 0 {
				return nil
			}
		}
	}
	return errors.New("the disk did not get full")
}

// damage returns an injector that kills an owner and changes its data directory.
func damage(change func(rng *rand.Rand, dir string) (note string, err error)) injector {
	return atOwner(func(r *run, ctx context.Context, n *node) (effect, error) {
		n.Kill()
		note, err := change(r.rand, n.Data)
		return effect{note: note, undo: func() error { return r.startDamaged(ctx, n) }}, err
	})
}

// startDamaged starts a node. If the node refuses its data, the disk is emptied, as an
// operator would do.
func (r *run) startDamaged(ctx context.Context, n *node) error {
	began := r.recorder.Now()
	err := nodes.StartAll(ctx, n)
	if !errors.Is(err, nodes.ErrEnded) {
		return err
	}
	if err := os.RemoveAll(n.Data); err != nil {
		return err
	}
	r.recorder.Record(history.Fault{
		Name: "emptied", Start: began, End: r.recorder.Now(), Nodes: []string{n.Name},
		Note: n.Name + " refused its disk, which was emptied",
	})
	return nodes.StartAll(ctx, n)
}

// truncateLog removes 1 to 4096 bytes from the end of the newest log.
func truncateLog(rng *rand.Rand, dir string) (string, error) {
	path, size, err := newestLog(dir)
	if err != nil {
		return "", err
	}
	lost := min(size, 1+rng.Int64N(4096))
	return fmt.Sprintf("the last %d of %d bytes of %s", lost, size, filepath.Base(path)), os.Truncate(path, size-lost)
}

// flipBit inverts one bit of the newest log.
func flipBit(rng *rand.Rand, dir string) (string, error) {
	path, size, err := newestLog(dir)
	if err != nil {
		return "", err
	}
	at, bit := rng.Int64N(size), rng.IntN(8)
	return fmt.Sprintf("bit %d of byte %d of %d of %s", bit, at, size, filepath.Base(path)), flip(path, func(int64) int64 { return at }, bit)
}

// flip inverts a bit of a file. The function at gets the size of the file, and chooses the byte.
func flip(path string, at func(size int64) int64, bit int) error {
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if len(content) == 0 {
		return fmt.Errorf("%s is empty", path)
	}
	content[at(int64(len(content)))] ^= 1 << bit
	return os.WriteFile(path, content, 0o600)
}

func deleteData(_ *rand.Rand, dir string) (string, error) { return "", os.RemoveAll(dir) }

// newestLog finds the write-ahead log that was written last, without empty ones.
func newestLog(dir string) (path string, size int64, err error) {
	var newest time.Time
	err = filepath.WalkDir(dir, func(p string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || filepath.Ext(p) != ".log" {
			return err
		}
		info, err := entry.Info()
		if err == nil && info.Size() > 0 && info.ModTime().After(newest) {
			path, size, newest = p, info.Size(), info.ModTime()
		}
		return err
	})
	if err == nil && path == "" {
		err = fmt.Errorf("there is no log in %s", dir)
	}
	return path, size, err
}
