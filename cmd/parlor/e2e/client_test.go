package e2e_test

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors/client"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// TestClientOutlivesCrashes kills the server twice while one client publishes and another one
// follows. It checks that every message arrives once, in the order of publishing.
func TestClientOutlivesCrashes(t *testing.T) {
	t.Parallel()
	const messages = 300
	s := start(t, "--history", "1000")
	ctx := wait.Context(t)
	newClient := func() *client.Client {
		c := &client.Client{URL: s.URL(""), HTTP: client.NewHTTP(), Retry: func(error, time.Duration) error { return nil }}
		t.Cleanup(c.HTTP.CloseIdleConnections)
		return c
	}
	publisher, listener := newClient(), newClient()

	published := make(chan int, messages)
	failed := make(chan error, 1)
	go func() {
		defer close(published)
		for n := range messages {
			if _, err := publisher.Publish(ctx, "orders", map[string]int{"n": n}); err != nil {
				failed <- err
				return
			}
			published <- n
		}
	}()
	followed := make(chan error, 1)
	go func() { followed <- inOrder(ctx, listener, messages) }()

	for n := range published {
		if n == messages/3 || n == 2*messages/3 {
			s.Kill()
			s.Run()
		}
	}
	select {
	case err := <-failed:
		t.Fatalf("publish: %v", err)
	case err := <-followed:
		if err != nil {
			t.Fatalf("follow: %v", err)
		}
	}
}

// inOrder follows two rooms until the last message of one of them. It returns an error if a message
// is not the next one.
func inOrder(ctx context.Context, c *client.Client, messages int) error {
	next := 0
	for m, err := range c.Follow(ctx, "orders", "quiet") {
		if err != nil {
			return err
		}
		var data struct{ N int }
		if err := json.Unmarshal(m.Data, &data); err != nil {
			return err
		}
		if data.N != next {
			return errors.New("message " + m.ID + " is not the next one: " + string(m.Data))
		}
		if next++; next == messages {
			return nil
		}
	}
	return ctx.Err()
}
