package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"

	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/cmd/internal/backups"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/backup"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

// storeConfig is the configuration for opening the data directory of a stopped server.
func storeConfig(p process) pebblestore.Config {
	return pebblestore.Config{
		Logger: slog.New(slog.NewTextHandler(p.stderr, &slog.HandlerOptions{Level: slog.LevelError})),
	}
}

// stopped is a backup of a stopped server's data directory. A goroutine writes it while it is read.
type stopped struct {
	*io.PipeReader
	cancel context.CancelFunc
	ended  chan struct{}
}

// openStopped starts a backup of the directory. The caller must close it.
func openStopped(ctx context.Context, dir string, p process) (io.ReadCloser, error) {
	store, err := pebblestore.OpenForBackup(dir, storeConfig(p))
	if err != nil {
		return nil, err
	}
	h, err := stoppedHeader(dir, store)
	if err != nil {
		return nil, errors.Join(err, store.Close())
	}
	ctx, cancel := context.WithCancel(ctx)
	r, w := io.Pipe()
	s := &stopped{PipeReader: r, cancel: cancel, ended: make(chan struct{})}
	go func() {
		defer close(s.ended)
		_ = w.CloseWithError(errors.Join(store.WriteBackupWith(ctx, w, h, &durable.Backup{Store: store}), store.Close()))
	}()
	return s, nil
}

// Close stops the backup and closes the directory.
func (s *stopped) Close() error {
	s.cancel()
	err := s.PipeReader.Close()
	<-s.ended
	return err
}

// stoppedHeader returns the header for a backup of the directory. It refuses the empty directory of a node
// that has not joined its cluster.
func stoppedHeader(dir string, store *pebblestore.Inspection) (backup.Header, error) {
	past, err := cluster.ReadPast(dir)
	if err != nil || past == nil {
		return backup.NewHeader(version(), "stopped"), err
	}
	h := backup.NewHeader(version(), past.Node)
	if v := past.View; v != nil {
		me := v.Ring().Member(past.Node)
		h.Cluster = backups.Describe(v)
		h.Cluster.Copying = me != nil && me.State == cluster.StateLearner
		return h, nil
	}
	empty := true
	err = store.Rooms(persistence.RoomKey{}, func(persistence.RoomKey, persistence.Position) bool {
		empty = false
		return false
	})
	if empty && err == nil {
		return h, fmt.Errorf("%s has no rooms, because node %s had not joined its cluster yet: back up the other nodes", dir, past.Node)
	}
	return h, nil
}

// source is a backup to restore rooms from.
type source struct {
	name string
	from io.ReadCloser
	*backup.Reader
}

// openSources opens backups: files, data directories of stopped servers, and - for standard input.
// The progress counts the bytes.
func openSources(ctx context.Context, names []string, p process, progress *progress) ([]source, error) {
	var all []source
	for _, name := range names {
		from, err := openSource(ctx, name, p, progress)
		if err == nil {
			s := source{name: name, from: from}
			s.Reader, err = backup.NewReader(io.TeeReader(from, progress))
			all = append(all, s)
		}
		if err != nil {
			closeSources(all)
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return all, nil
}

func openSource(ctx context.Context, name string, p process, progress *progress) (io.ReadCloser, error) {
	if name == "-" {
		return io.NopCloser(p.stdin), nil
	}
	info, err := os.Stat(name)
	if err != nil {
		return nil, err
	}
	if info.IsDir() {
		return openStopped(ctx, name, p)
	}
	progress.total += info.Size()
	return os.Open(name)
}

func closeSources(all []source) {
	for _, s := range all {
		_ = s.from.Close()
	}
}

// mergeSource copies rooms from the backup to the draft if the backup has a newer state of them.
func mergeSource(ctx context.Context, draft *pebblestore.Draft, s source, dir string, p process) (pebblestore.Merged, error) {
	other, err := pebblestore.Restore(ctx, dir, storeConfig(p), s.Reader)
	if err != nil {
		return pebblestore.Merged{}, fmt.Errorf("%s: %w", s.name, err)
	}
	found, err := draft.Merge(ctx, other.Inspection())
	return found, errors.Join(err, other.Discard())
}
