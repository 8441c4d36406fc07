package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"text/tabwriter"

	"github.com/parlor-sse/parlor/actors"
)

const roomsAbout = `Lists the rooms that are awake at a server. A room that is not used for some
time (--idle of parlor serve) sleeps: it keeps its messages, and wakes up when a
client connects or publishes. parlor usage --all lists all rooms of the cluster,
also those that sleep, with their sizes. parlor rooms delete deletes rooms.`

func runRooms(ctx context.Context, args []string, p process) error {
	if len(args) > 0 && args[0] == "delete" {
		return runRoomsDelete(ctx, args[1:], p)
	}
	fs := newClientFlags("parlor rooms", "[FLAGS] | delete [FLAGS] ROOM...", roomsAbout)
	fs.Examples = "parlor rooms\nparlor rooms --kind counter --json"
	kind := fs.String("kind", "", "`KIND`: list only rooms of this kind (default: all)")
	asLines := fs.Bool("json", false, "print each room as a line of JSON")
	c, _, err := fs.open(args, 0, 0, p)
	if err != nil {
		return err
	}
	tw := tabwriter.NewWriter(p.stdout, 0, 0, 2, ' ', 0)
	if !*asLines {
		fmt.Fprintln(tw, "ROOM\tKIND\tNEWEST\tKEPT\tSTREAMS\tOWNER")
	}
	found := false
	err = eachItem(ctx, c, "/rooms", url.Values{}, func(room json.RawMessage) error {
		var info actors.RoomInfo
		if err := json.Unmarshal(room, &info); err != nil {
			return fmt.Errorf("answer of GET /rooms: %w", err)
		}
		if *kind != "" && info.Kind != *kind {
			return nil
		}
		found = true
		if *asLines {
			_, err := fmt.Fprintln(p.stdout, printable(string(room)))
			return err
		}
		_, err := fmt.Fprintf(tw, "%s\t%s\t%s\t%d\t%d\t%s\n", printable(info.Room), printable(info.Kind),
			printable(orDash(info.ID)), info.History, info.ConnectionCount, printable(orDash(info.Owner)))
		return err
	})
	if err != nil {
		return err
	}
	if !found {
		fmt.Fprintln(p.stderr, "parlor rooms: no such room is awake; sleeping rooms keep their messages, and parlor usage lists them")
	}
	return tw.Flush()
}
