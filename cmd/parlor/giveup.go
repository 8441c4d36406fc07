package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/parlor-sse/parlor/actors/client"
	"github.com/parlor-sse/parlor/cluster"
)

const giveUpAbout = `Declares that absent nodes will not return with their disks. Rooms that wait
for them continue with what the other nodes have, and the others copy their
rooms at once. Use it too for a node that you have stopped for good.

Without --yes the command changes nothing, and says what would be lost. If the
nodes still have their disks, start them instead: then nothing is lost.`

func runGiveUp(ctx context.Context, args []string, p process) error {
	fs := newAdminFlags("parlor members give-up", "[FLAGS] NODE...", giveUpAbout)
	fs.Examples = "parlor members give-up n4 n5\nparlor members give-up --admin http://10.0.0.7:8081 --yes n4 n5"
	yes := fs.Bool("yes", false, "give the nodes up, instead of only saying what would be lost")
	nodes, err := fs.Parse(args, 1, 256, p.stdout)
	if err != nil {
		return err
	}
	c, err := fs.client(p)
	if err != nil {
		return err
	}
	loss, err := askGiveUp(ctx, c, http.MethodGet, nodes)
	if err != nil {
		return err
	}
	printLoss(p.stdout, loss)
	if !*yes {
		fmt.Fprintln(p.stdout, "\nNothing was changed. To give them up, run the command again with --yes.")
		return nil
	}
	if _, err := askGiveUp(ctx, c, http.MethodPost, nodes); err != nil {
		return err
	}
	fmt.Fprintln(p.stdout, "\nThey are given up. If one of them runs again, start it with an empty data directory.")
	return nil
}

func askGiveUp(ctx context.Context, c *client.Client, method string, nodes []string) (loss cluster.Loss, err error) {
	req, err := http.NewRequestWithContext(ctx, method, "/members/give-up?"+url.Values{"node": nodes}.Encode(), nil)
	if err != nil {
		return loss, err
	}
	resp, err := c.Do(req)
	if refused, ok := errors.AsType[*client.Error](err); ok && refused.Status == http.StatusNotFound {
		return loss, fmt.Errorf("%s can't give nodes up: --admin must be the admin address of a node that is as new as this program", address(c))
	}
	if err != nil {
		return loss, plainError(c, err)
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxAnswer)).Decode(&loss); err != nil {
		return loss, fmt.Errorf("answer of %s /members/give-up: %w", method, err)
	}
	return loss, nil
}

// printLoss says what it costs to give nodes up.
func printLoss(w io.Writer, l cluster.Loss) {
	list := func(names []string) string { return printable(strings.Join(names, ", ")) }
	fmt.Fprintf(w, "If the data of %s is given up:\n", list(l.Nodes))
	switch {
	case l.AllHolders:
		fmt.Fprintln(w, "- all rooms are lost, except for what learners have copied so far, because no other node holds rooms.")
	case l.LostShare > 0:
		fmt.Fprintf(w, "- about %.1f %% of all rooms (roughly %d) are lost completely, because all of their replicas were there.\n"+
			"  No other node knows their names. Durable streams with a part among them get holes.\n", 100*l.LostShare, l.LostRooms)
	case l.Rooms == 0 && len(l.Uncounted) == 0:
		fmt.Fprintln(w, "- nothing is lost now, because no room waits for these nodes alone.")
	}
	if l.Rooms > 0 {
		fmt.Fprintf(w, "- %s will continue with the remaining replicas, which may lack the newest messages and changes.\n"+
			"  Clients that have received such messages get the event reset.\n", countOf(l.Rooms, "room"))
		for _, name := range l.Names {
			fmt.Fprintf(w, "    %s\n", printable(name))
		}
		if more := l.Rooms - len(l.Names); more > 0 {
			fmt.Fprintf(w, "    and %d more\n", more)
		}
	}
	if l.StillWaiting > 0 {
		fmt.Fprintf(w, "- %s will still wait for other absent nodes.\n", countOf(l.StillWaiting, "room"))
	}
	if len(l.Uncounted) > 0 {
		fmt.Fprintf(w, "- more rooms may lose their newest messages: %s did not count theirs yet. Ask again in a moment.\n", list(l.Uncounted))
	}
}
