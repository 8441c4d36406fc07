package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/persistence/backup"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

const restoreAbout = `Makes a data directory from a backup: a file of parlor backup, - for standard
input, or a copy of the data directory of a stopped server. With the backups of
several nodes of a cluster, it uses the newest state of each room.

Each room begins a new epoch: old messages keep their ids, and new ones never
get the same. A client that has received newer messages than the backup has gets
the event reset. The directory must be empty or missing.`

const restoreExamples = `parlor restore --data ./parlor-data backups/parlor-n1-20260102T030000Z.tar
parlor restore --data ./parlor-data n1.tar n2.tar n3.tar
parlor restore --data ./parlor-data /mnt/copy-of-parlor-data`

func runRestore(ctx context.Context, args []string, p process) error {
	fs := cli.NewFlagSet("parlor restore", "[FLAGS] BACKUP...", restoreAbout)
	fs.Examples = restoreExamples
	data := fs.String("data", "./parlor-data", "`DIR`: data directory to create")
	partial := fs.Bool("partial", false, "restore the rooms in the backups, even if others are missing because some nodes have no backup")
	names, err := fs.Parse(args, 1, 64, p.stdout)
	if err != nil {
		return err
	}
	begun, progress := time.Now(), newProgress(p.stderr)
	defer progress.done()
	sources, err := openSources(ctx, names, p, progress)
	if err != nil {
		return err
	}
	defer closeSources(sources)
	note, err := checkSources(sources, *partial)
	if err != nil {
		return err
	}
	draft, err := pebblestore.Restore(ctx, *data, storeConfig(p), sources[0].Reader)
	if errors.Is(err, pebblestore.ErrNotEmpty) {
		return fmt.Errorf("%w: choose another directory with --data, or empty %s", err, *data)
	} else if err != nil {
		return err
	}
	for i, s := range sources[1:] {
		dir := filepath.Join(draft.Folder(), strconv.Itoa(i+2))
		if _, err := mergeSource(ctx, draft, s, dir, p); err != nil {
			return errors.Join(err, draft.Discard())
		}
	}
	done, err := draft.Finish()
	if err != nil {
		return err
	}
	progress.done()
	fmt.Fprintf(p.stdout, "Restored %s to %s in %v. New messages are in epoch %d.\n%s",
		countOf(done.Rooms, "room"), *data, time.Since(begun).Round(time.Millisecond), done.Life.Epoch, note)
	if sources[0].Header().Cluster != nil {
		fmt.Fprint(p.stdout, howToStartCluster)
	}
	return nil
}

// countOf returns a number with a word, which gets an s if necessary.
func countOf(n int, word string) string {
	if n != 1 {
		word += "s"
	}
	return strconv.Itoa(n) + " " + word
}

// howToStartCluster says how to start a cluster with one restored data directory.
const howToStartCluster = "Start all nodes as before. The others need empty data directories, and copy the rooms.\n"

// checkSources refuses backups of different clusters, and missing backups unless partial is set. It
// returns a note about what may be missing.
func checkSources(sources []source, partial bool) (note string, err error) {
	var headers []backup.Header
	for i, s := range sources {
		h := s.Header()
		headers = append(headers, h)
		first := headers[0].Cluster
		if i > 0 && (h.Cluster == nil || first == nil || h.Cluster.ID != first.ID) {
			return "", cli.Usagef("%s and %s are backups of different clusters: restore only one of them", sources[0].name, s.name)
		}
	}
	c := headers[0].Cluster
	if c == nil {
		return "", nil
	}
	missing := slices.DeleteFunc(slices.Clone(c.Holders), func(name string) bool {
		return slices.ContainsFunc(headers, func(h backup.Header) bool { return h.Node == name })
	})
	replicas := min(c.Replicas, len(c.Holders))
	tolerated := replicas / 2 // most replicas have every message, so at least one of them is in a backup
	switch lacking := strings.Join(missing, ", "); {
	case len(missing) >= replicas && !partial:
		return "", cli.Usagef("some rooms were only on %s, and are missing in these backups: add a backup of %d of these nodes, or use --partial to restore the other rooms",
			lacking, len(missing)-replicas+1)
	case len(missing) >= replicas:
		return "Rooms that were only on " + lacking + " are missing.\n", nil
	case len(missing) > tolerated:
		return "Messages from the moments before the backup may be missing, because there is no backup of\n" + lacking + ".\n", nil
	}
	return "", nil
}
