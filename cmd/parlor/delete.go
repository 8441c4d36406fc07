package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"

	"github.com/parlor-sse/parlor/actors/client"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

const roomsDeleteAbout = `Deletes rooms with their messages, stored values and alarms. Their listeners get
the message "erased". A room that does not exist is no error. A token needs
--delete for the rooms. On a server without tokens, rooms with code can only be
deleted at the admin address: write that after --server.`

func runRoomsDelete(ctx context.Context, args []string, p process) error {
	fs := newClientFlags("parlor rooms delete", "[FLAGS] ROOM...", roomsDeleteAbout)
	fs.Examples = "parlor rooms delete lobby\nparlor rooms delete --kind counter a b"
	kind := fs.String("kind", "", "`KIND` of the rooms (default: the default kind)")
	c, names, err := fs.open(args, 1, maxArguments, p)
	if err != nil {
		return err
	}
	query := url.Values{}
	if *kind != "" {
		query.Set("kind", *kind)
	}
	for _, name := range names {
		if name == "" || name[len(name)-1] == '*' {
			return cli.Usagef("%q is not the name of a room; parlor usage --all PREFIX lists rooms by the beginning of their names", name)
		}
	}
	for _, name := range names {
		if _, err := sendDelete(ctx, c, "/rooms/"+url.PathEscape(name), query, "parlor rooms", p); err != nil {
			return fmt.Errorf("%s: %w", printable(name), err)
		}
	}
	return nil
}

const streamDeleteAbout = `Deletes a stream with all its data. Forks of it keep what they have from it.
With --prefix, it deletes all streams whose paths begin with PATH, and prints
their number.`

func runStreamDelete(ctx context.Context, args []string, p process) error {
	fs := newClientFlags("parlor stream delete", "[FLAGS] PATH", streamDeleteAbout)
	fs.Examples = "parlor stream delete jobs/7\nparlor stream delete --prefix users/ann/"
	prefix := fs.Bool("prefix", false, "delete all streams whose paths begin with PATH")
	s, rest, err := fs.openStream(args, 1, p)
	if err != nil {
		return err
	}
	if !*prefix {
		return s.change(ctx, p.stdout, http.MethodDelete, nil)
	}
	deleted := 0
	for query := (url.Values{"prefix": {rest[0]}}); ; {
		var page struct {
			Deleted int
			Next    string
		}
		body, err := sendDelete(ctx, s.client, "/streams", query, "parlor stream", p)
		if err == nil {
			err = json.Unmarshal(body, &page)
		}
		if err != nil {
			return fmt.Errorf("stopped after at least %d streams: %w", deleted, err)
		}
		if deleted += page.Deleted; page.Next <= query.Get("after") {
			_, err := fmt.Fprintln(p.stdout, deleted)
			return err
		}
		query.Set("after", page.Next)
	}
}

// sendDelete sends a DELETE that is safe to repeat, and returns the body of the answer.
func sendDelete(ctx context.Context, c *client.Client, route string, query url.Values, command string, p process) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, maxAttempt)
	defer cancel()
	target := &durableStream{client: c, route: route, notes: p.stderr, command: command}
	a, _, err := target.sendWithRetries(ctx, http.MethodDelete, query, nil, nil)
	return a.body, err
}
