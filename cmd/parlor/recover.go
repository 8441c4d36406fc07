package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

const recoverAbout = `Restores a cluster after most of its nodes are lost permanently, such as two of
three or three of five. Stop the remaining nodes, and run this command on one of
them. If there are others, make copies of their data with parlor backup --data,
and pass these copies as BACKUP.

Without --yes the command changes nothing, and says what would be lost. That
includes the durable streams that are lost or have holes. The remaining messages
keep their ids. If the nodes are not lost but only stopped, just start them.`

const recoverExamples = `parlor recover --data /var/lib/parlor
parlor recover --data /var/lib/parlor --yes
parlor recover --data /var/lib/parlor --yes n2.tar`

func runRecover(ctx context.Context, args []string, p process) error {
	fs := cli.NewFlagSet("parlor recover", "[FLAGS] [BACKUP...]", recoverAbout)
	fs.Examples = recoverExamples
	data := fs.String("data", "./parlor-data", "`DIR`: data directory of a remaining node, which must not run")
	yes := fs.Bool("yes", false, "restore the cluster, instead of only saying what would be lost")
	names, err := fs.Parse(args, 0, 64, p.stdout)
	if err != nil {
		return err
	}
	progress := newProgress(p.stderr)
	defer progress.done()
	sources, err := openSources(ctx, names, p, progress)
	if err != nil {
		return err
	}
	defer closeSources(sources)
	loss, err := assessLoss(ctx, *data, sources, p)
	switch {
	case errors.Is(err, pebblestore.ErrUnfinished) && *yes: // the first attempt has printed the report
	case errors.Is(err, pebblestore.ErrUnfinished):
		return fmt.Errorf("%w: if that was parlor recover, repeat it with --yes", err)
	case err != nil:
		return err
	default:
		loss.print(p.stdout)
	}
	if !*yes {
		if err := previewStreams(ctx, *data, sources, p, progress); err != nil {
			return err
		}
		fmt.Fprintln(p.stdout, "\nNothing was changed. To restore the cluster, run the command again with --yes.")
		return nil
	}
	return recoverNode(ctx, *data, sources, p, progress)
}

// previewName is a folder in the data directory in which recover unpacks the backups to look at them.
const previewName = "parlor-preview"

// previewStreams prints what the durable streams would lack after a recovery.
func previewStreams(ctx context.Context, data string, sources []source, p process, progress *progress) (err error) {
	own, err := pebblestore.OpenReadOnly(data, storeConfig(p))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, own.Close()) }()
	var found findings
	streams := &durable.Restore{Store: own, Lacking: true}
	if len(sources) > 0 {
		dir := filepath.Join(data, previewName)
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
		defer os.RemoveAll(dir)
		others, err := pebblestore.Restore(ctx, dir, storeConfig(p), sources[0].Reader)
		if err != nil {
			return fmt.Errorf("%s: %w", sources[0].name, err)
		}
		defer others.Discard()
		for i, s := range sources[1:] {
			if _, err := mergeSource(ctx, others, s, filepath.Join(others.Folder(), strconv.Itoa(i+2)), p); err != nil {
				return err
			}
		}
		found, streams.Store = damageOf(sources, nil), pebblestore.Union{A: own, B: others.Inspection()}
	}
	if found.streams, err = streams.Check(ctx); err != nil {
		return err
	}
	progress.done()
	found.printAfterRecovery(p.stdout)
	return nil
}

func (f findings) printAfterRecovery(w io.Writer) {
	fmt.Fprintln(w)
	f.print(w)
	if !slices.ContainsFunc(f.streams, func(s durable.Finding) bool { return s.Loss }) {
		fmt.Fprintln(w, "No durable stream that is left has a hole.")
	}
}

// recoverNode turns the data directory into that of a node that was never in a cluster.
func recoverNode(ctx context.Context, data string, sources []source, p process, progress *progress) error {
	draft, err := pebblestore.Reopen(data, storeConfig(p))
	if err != nil {
		return err
	}
	for i, s := range sources {
		found, err := mergeSource(ctx, draft, s, filepath.Join(draft.Folder(), strconv.Itoa(i+2)), p)
		if err != nil {
			return errors.Join(err, draft.Discard())
		}
		progress.done()
		fmt.Fprintf(p.stdout, "\n%s: %s; %d of them were missing here, and %d had newer messages.\n",
			s.name, countOf(found.Rooms, "room"), found.Added, found.Newer)
	}
	found, err := checkDraft(ctx, draft, sources, &durable.Restore{Lacking: true})
	if err := errors.Join(err, os.RemoveAll(filepath.Join(data, previewName))); err != nil {
		return errors.Join(err, draft.Discard())
	}
	found.printAfterRecovery(p.stdout)
	kept, err := cluster.Detach(data)
	if err != nil {
		return errors.Join(err, draft.Discard())
	}
	done, err := draft.Finish()
	if err != nil {
		return err
	}
	fmt.Fprintf(p.stdout, "\nRecovered %s. New messages are in epoch %d.\n", countOf(done.Rooms, "room"), done.Life.Epoch)
	if kept != "" {
		fmt.Fprintf(p.stdout, "%s is no longer needed.\n", kept)
	}
	fmt.Fprint(p.stdout, howToStartCluster)
	return nil
}

// loss says what a cluster loses if it is restored from some of its nodes.
type loss struct {
	node      string
	view      *cluster.View
	left      []string // remaining nodes
	lost      []string // lost nodes that had replicas
	rooms     int      // number of rooms at this node
	intact    float64  // fraction of rooms that lose nothing
	destroyed float64  // fraction of rooms that are lost completely
}

// assessLoss returns what would be lost.
func assessLoss(ctx context.Context, data string, sources []source, p process) (loss, error) {
	store, err := pebblestore.OpenReadOnly(data, storeConfig(p))
	if err != nil {
		return loss{}, err
	}
	l := loss{}
	err = store.Rooms(persistence.RoomKey{}, func(persistence.RoomKey, persistence.Position) bool {
		l.rooms++
		return ctx.Err() == nil
	})
	if err := errors.Join(err, ctx.Err(), store.Close()); err != nil {
		return loss{}, err
	}
	past, err := cluster.ReadPast(data)
	if err != nil {
		return loss{}, err
	}
	if past == nil || past.View == nil {
		return loss{}, cli.Usagef("%s was never part of a cluster, so just start it with parlor serve", data)
	}
	view := *past.View
	view.Rings = view.Rings[:1] // rooms may not have moved to newer rings yet, for example after nodes were stopped
	l.node, l.view, l.left = past.Node, &view, []string{past.Node}
	for _, s := range sources {
		h := s.Header()
		if h.Cluster == nil || h.Cluster.ID != past.View.Cluster {
			return loss{}, cli.Usagef("%s is not a backup of a node of the same cluster", s.name)
		}
		l.left = append(l.left, h.Node)
	}
	l.lost = slices.DeleteFunc(view.Holders(), func(name string) bool { return slices.Contains(l.left, name) })
	l.estimate()
	return l, nil
}

// sampled is the number of room names for estimating the loss.
const sampled = 20_000

// estimate computes how many rooms have enough replicas on the remaining nodes.
func (l *loss) estimate() {
	var buf [cluster.MaxReplicas]*cluster.Member
	for i := range sampled {
		replicas := l.view.Ring().ReplicaSet(buf[:0], actors.DefaultKind, strconv.Itoa(i), l.view.Replicas)
		gone := 0
		for _, m := range replicas {
			if slices.Contains(l.lost, m.Name) {
				gone++
			}
		}
		switch quorum := len(replicas)/2 + 1; {
		case gone == len(replicas):
			l.destroyed += 1. / sampled
		case gone < quorum:
			l.intact += 1. / sampled
		}
	}
}

func (l loss) print(w io.Writer) {
	fmt.Fprintf(w, "Node %s has %s of cluster %s, in which %s had rooms.\n",
		l.node, countOf(l.rooms, "room"), l.view.Cluster, strings.Join(l.view.Holders(), ", "))
	if len(l.lost) == 0 {
		fmt.Fprintln(w, "Nothing would be lost.")
		return
	}
	fmt.Fprintf(w, "If the data of %s is lost:\n", strings.Join(l.lost, ", "))
	if l.destroyed > 0 {
		fmt.Fprintf(w, "- about %.0f %% of all rooms are lost, because all of their replicas were there;\n", 100*l.destroyed)
	} else {
		fmt.Fprintln(w, "- no room is lost completely;")
	}
	if l.intact > 0 {
		fmt.Fprintf(w, "- about %.0f %% of all rooms lose nothing, because most of their replicas remain;\n", 100*l.intact)
	}
	fmt.Fprintln(w, "- the other rooms may lose the newest messages and changes, usually only those of the last\n"+
		"  moments. Clients that have received such messages get the event reset.")
}
