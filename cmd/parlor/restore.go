package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cmd/internal/backups"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/persistence/backup"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

const restoreAbout = `Makes a data directory from a backup: a file of parlor backup, - for standard
input, or a copy of the data directory of a stopped server. With the backups of
several nodes of a cluster, it uses the newest state of each room.

Each room begins a new epoch: old messages keep their ids, and new ones never
get the same. A client that has received newer messages than the backup has gets
the event reset. The directory must be empty or missing.

Each durable stream is checked against its parts. Streams with holes and damaged
rooms are listed. The directory is then made all the same, and the command exits
with 1, unless --partial is given.`

const restoreExamples = `parlor restore --data ./parlor-data backups/parlor-n1-20260102T030000Z.tar
parlor restore --data ./parlor-data n1.tar n2.tar n3.tar
parlor restore --data ./parlor-data /mnt/copy-of-parlor-data`

func runRestore(ctx context.Context, args []string, p process) error {
	fs := cli.NewFlagSet("parlor restore", "[FLAGS] BACKUP...", restoreAbout)
	fs.Examples = restoreExamples
	data := fs.String("data", "./parlor-data", "`DIR`: data directory to create")
	partial := fs.Bool("partial", false, "accept that rooms or parts of streams are missing, because some nodes have no backup or a damaged one")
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
	cover, note, err := checkSources(sources, *partial)
	if err != nil {
		return err
	}
	draft, err := pebblestore.Restore(ctx, *data, storeConfig(p), sources[0].Reader)
	if errors.Is(err, pebblestore.ErrNotEmpty) {
		return fmt.Errorf("%w: choose another directory with --data, or empty %s", err, *data)
	} else if err != nil {
		return err
	}
	streams := &durable.Restore{Draft: draft, Lacking: cover.Lacking}
	if !*partial && len(sources) > 1 { // otherwise the operator wants all that is left
		streams.Began, streams.Replicas = cover.Began, cover.Copies
		draft.OnChoice(streams.Choice)
	}
	for i, s := range sources[1:] {
		dir := filepath.Join(draft.Folder(), strconv.Itoa(i+2))
		if _, err := mergeSource(ctx, draft, s, dir, p); err != nil {
			return errors.Join(err, draft.Discard())
		}
	}
	found, err := checkDraft(ctx, draft, sources, streams)
	if err != nil {
		return errors.Join(err, draft.Discard())
	}
	done, err := draft.Finish()
	if err != nil {
		return err
	}
	progress.done()
	fmt.Fprintf(p.stdout, "Restored %s to %s in %v. New messages are in epoch %d.\n%s",
		countOf(done.Rooms, "room"), *data, time.Since(begun).Round(time.Millisecond), done.Life.Epoch, note)
	found.print(p.stdout)
	if sources[0].Header().Cluster != nil {
		fmt.Fprint(p.stdout, howToStartCluster)
	} else if done.Rooms == 0 {
		fmt.Fprintln(p.stdout, "The backup is empty. If it is from a node of a cluster, restore those of the other nodes instead.")
	}
	if !*partial && (found.losses() > 0 || found.unknown > 0 && !restSuffices(sources)) {
		return fmt.Errorf("the backups lack what is listed above: %s has all the rest and can be used; --partial accepts such a result", *data)
	}
	return nil
}

// restSuffices reports whether nothing would be missing without the sources that can't name all that they lack.
func restSuffices(sources []source) bool {
	var sound []backup.Header
	for _, s := range sources {
		if !s.Damage().Unknown {
			sound = append(sound, s.Header())
		}
	}
	return len(sound) > 0 && backups.Cover(sound).Newest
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
// returns how much of the cluster they have, and a note about what may be missing.
func checkSources(sources []source, partial bool) (c backups.Coverage, note string, err error) {
	headers := make([]backup.Header, len(sources))
	for i, s := range sources {
		if headers[i] = s.Header(); i > 0 && !sameCluster(headers[0], headers[i]) {
			return c, "", cli.Usagef("%s and %s are backups of different clusters: restore only one of them", sources[0].name, s.name)
		}
	}
	c = backups.Cover(headers)
	switch lacking := printable(strings.Join(c.Missing, ", ")); {
	case c.Lacking && !partial:
		err = cli.Usagef("some rooms were only on %s, and are missing in these backups: add the backups of these nodes, or use --partial to restore the other rooms",
			lacking)
	case c.Lacking:
		note = "Rooms that were only on " + lacking + " are missing.\n"
	case !c.Newest:
		note = "Messages from the moments before the backup may be missing, because there is no backup of\n" + lacking + ".\n"
	}
	return c, note, err
}
