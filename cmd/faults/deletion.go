package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/parlor-sse/parlor/cmd/faults/internal/client"
	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/persistence/backup"
)

// The sizes of the auditors' writes, in bytes.
const (
	smallWrite = 100
	largeWrite = 512 << 10
)

// heldIDs is from how many old ids or offsets an auditor resumes.
const heldIDs = 4

// auditors returns an auditor for each room and each durable stream.
func (r *run) auditors(rooms, streams []string) (all []*client.Auditor) {
	for _, name := range rooms {
		all = append(all, r.cluster.AuditRoom(name))
	}
	for _, name := range streams {
		all = append(all, r.cluster.AuditStream(name))
	}
	return all
}

// doomed is a room or a durable stream that is deleted while a node is away.
type doomed struct {
	*client.Auditor
	before, size int      // the number and the size of the writes before the deletion
	after        int      // the number of writes after it, while the node is still away
	held         []string // ids or offsets from before the deletion
}

// newDoomed returns so many rooms and durable streams that every node has some of each sort. A third
// stays deleted. A third is used again and gets less than it had, so that the old replica looks newer.
// The rest gets more, so that old ids could fit. The last two durable streams have several parts.
func (r *run) newDoomed() (all []*doomed) {
	for i, a := range r.auditors(numbered("doomedroom", 12), numbered("doomedstream", 8)) {
		all = append(all, &doomed{Auditor: a, before: 4, size: smallWrite, after: []int{0, 2, 6}[i%3]})
	}
	for _, d := range all[len(all)-2:] {
		d.before, d.size = 4*client.Part/largeWrite, largeWrite
	}
	return all
}

// deleteWhile returns an injector that fills rooms and durable streams, makes an owner go away, and
// then deletes them. When the node is back, nothing of them may return.
func deleteWhile(away func(*run, context.Context, *node) (effect, error)) injector {
	return atOwner(func(r *run, ctx context.Context, n *node) (effect, error) {
		all := r.newDoomed()
		err := nodes.All(all, func(d *doomed) error {
			defer func() { d.held = d.Held(heldIDs) }()
			return d.Write(ctx, d.before, d.size)
		})
		if err != nil {
			return effect{}, err
		}
		e, err := away(r, ctx, n)
		if err != nil {
			return e, err
		}
		r.expect(nodes.All(all, func(d *doomed) error {
			if err := d.Delete(ctx); err != nil || d.after == 0 {
				return err
			}
			return d.Write(ctx, d.after, smallWrite)
		}))
		e.working = r.everything()
		e.healed = func() error { return r.auditDeleted(ctx, all) }
		return e, nil
	})
}

// auditDeleted searches a new backup and the purged disks, reads at every node, and then uses all names again.
func (r *run) auditDeleted(ctx context.Context, all []*doomed) error {
	return errors.Join(r.searchBackups(ctx), r.searchDisks(ctx), nodes.All(all, func(d *doomed) error {
		err := errors.Join(d.Read(ctx, r.cluster.Nodes()...), d.Write(ctx, 5, smallWrite))
		if err != nil {
			return err
		}
		return errors.Join(d.Read(ctx), d.Resume(ctx, d.held))
	}))
}

// searchBackups backs up all nodes, and records which of the auditors' writes each file has.
func (r *run) searchBackups(ctx context.Context) error {
	dir, began := filepath.Join(r.dir, "searched"), r.recorder.Now()
	if err := r.backUp(ctx, dir, r.nodes...); err != nil {
		return err
	}
	files, err := filepath.Glob(filepath.Join(dir, "*.tar"))
	if err != nil {
		return err
	}
	return nodes.All(files, func(path string) error {
		marks, err := marksInBackup(path)
		if err != nil {
			return fmt.Errorf("search %s: %w", path, err)
		}
		r.recorder.Record(history.Search{Place: "the backup " + filepath.Base(path), Time: began, Marks: marks})
		return nil
	})
}

// marksInBackup returns the marks of the auditors' writes in all values of a backup.
func marksInBackup(path string) (marks []string, err error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	in, err := backup.NewReader(file)
	for err == nil {
		var value []byte
		_, value, err = in.Next()
		marks = append(marks, client.Marks(value)...)
	}
	if errors.Is(err, io.EOF) {
		return marks, nil
	}
	return nil, err
}

// searchDisks lets one node purge all disks, and records which of the auditors' writes each disk has.
// A short run leaves this out, because a purge waits until the deleted rooms are forgotten.
func (r *run) searchDisks(ctx context.Context) error {
	if r.short {
		return nil
	}
	began := r.recorder.Now()
	if err := nodes.Run(ctx, []string{r.parlor, "purge", "--admin", "http://" + r.pick(r.nodes).Admin}); err != nil {
		return err
	}
	return nodes.All(r.nodes, func(n *node) error {
		marks, err := marksInFiles(n.Data)
		r.recorder.Record(history.Search{Place: "the purged disk of " + n.Name, Time: began, Marks: marks})
		return err
	})
}

// marksInFiles returns the marks of the auditors' writes in all files of a directory that is in use. It
// misses those that compression has changed.
func marksInFiles(dir string) (marks []string, err error) {
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			var content []byte
			content, err = os.ReadFile(path)
			marks = append(marks, client.Marks(content)...)
		}
		if errors.Is(err, fs.ErrNotExist) { // the store has removed it meanwhile
			return nil
		}
		return err
	})
	return marks, err
}
