package main

import (
	"context"
	"encoding/json"
	"fmt"
)

// runHealth is for health checks in containers, whose images have no curl.
func runHealth(ctx context.Context, args []string, p process) error {
	fs := newClientFlags("parlor health", "[FLAGS]",
		"Checks whether a server is running. The exit code is 0 if it is, and 1 if it is\nnot. With --ready it checks whether the server is ready for clients. A server is\nnot ready while it waits for its cluster, and while it stops.")
	fs.Examples = "parlor health\nparlor health --ready --server http://127.0.0.1:8080"
	ready := fs.Bool("ready", false, "check whether the server is ready for clients")
	c, _, err := fs.open(args, 0, 0, p)
	if err != nil {
		return err
	}
	route, state := "/health", "running"
	if *ready {
		route, state = "/ready", "ready"
	}
	var answer json.RawMessage
	if err := getJSON(ctx, c, route, nil, &answer); err != nil {
		return err
	}
	_, err = fmt.Fprintf(p.stdout, "The server is %s.\n", state)
	return err
}
