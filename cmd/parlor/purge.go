package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/parlor-sse/parlor/httpfront"
)

const purgeAbout = `Removes everything that was deleted, erased or overwritten before now from the
data directories of all nodes, including the names of deleted rooms and streams.
It deletes nothing itself, and the servers keep working. Without this command,
they do the same within a day.

It takes half a minute after a room or a stream was deleted, waits for backups
that are running, and may rewrite all data. It fails if a node can't be reached
or purged, and names that node. Earlier backups still have what was deleted.`

func runPurge(ctx context.Context, args []string, p process) error {
	fs := newAdminFlags("parlor purge", "[FLAGS]", purgeAbout)
	fs.Examples = "parlor stream delete users/ann/chat && parlor purge\nparlor purge --admin http://n1:8081"
	if _, err := fs.Parse(args, 0, 0, p.stdout); err != nil {
		return err
	}
	body, err := fs.send(ctx, http.MethodPost, "/purge", p)
	if err != nil {
		return err
	}
	defer body.Close()
	var answer struct {
		Complete bool
		Nodes    []httpfront.NodeOutcome
	}
	if err := json.NewDecoder(io.LimitReader(body, maxAnswer)).Decode(&answer); err != nil {
		return fmt.Errorf("answer of POST /purge: %w", err)
	}
	var failed []string
	for _, n := range answer.Nodes {
		if n.Error == "" {
			fmt.Fprintf(p.stdout, "%s: purged\n", printable(n.Node))
			continue
		}
		fmt.Fprintf(p.stdout, "%s: not purged: %s\n", printable(n.Node), printable(n.Error))
		failed = append(failed, printable(n.Node))
	}
	if !answer.Complete {
		return fmt.Errorf("deleted data may still be on the disks of %s; run parlor purge again when the cause is gone", strings.Join(failed, ", "))
	}
	fmt.Fprintln(p.stderr, "What was deleted is in no data directory any more.")
	return nil
}
