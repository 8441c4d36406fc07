package actors_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// TestLateAnswerAfterARestart restarts a node while a room at another node still works on a request
// from it. The late answer must not be mistaken for that of a request that the node has sent after
// the restart.
func TestLateAnswerAfterARestart(t *testing.T) {
	t.Parallel()
	var s script
	f := newKindCluster(t, kind(&s), "n1", "n2", "n3")
	rooms := f.rooms("n2", 2)
	private, public := newGate(), newGate()
	answer := func(g *gate, text string) fetcher {
		return func(_ *actors.Context, w http.ResponseWriter, _ *http.Request) error {
			_, err := fmt.Fprint(w, text)
			_ = g.pass()
			return err
		}
	}
	s.on("/private", answer(private, "for Ann"))
	s.on("/public", answer(public, "for all"))

	abandoned, giveUp := context.WithCancel(context.Background())
	var before sync.WaitGroup
	before.Go(func() { _, _ = f.nodes["n1"].Call(abandoned, post(rooms[0], "/private")) })
	wait.Until(t, "the first request is with its room", func() bool { return private.waiting.Load() == 1 })
	f.kill("n1")
	giveUp()
	before.Wait()
	f.start("n1")
	f.Ring("n1", "n2", "n3")

	const requests = 300 // more than the node had sent before the first one
	var after sync.WaitGroup
	for range requests {
		after.Go(func() {
			r, err := f.nodes["n1"].Call(ctx(t), post(rooms[1], "/public"))
			if err != nil || string(r.Body) != "for all" {
				t.Errorf("answered %q, %v", r.Body, err)
			}
		})
	}
	wait.Until(t, "the others are with their room", func() bool { return public.waiting.Load() == 1 })
	close(private.opened)
	// Answers are sent in order, so the late one was sent before this one.
	s.do(f.nodes["n2"], rooms[0], func(*actors.Context) error { return nil })
	close(public.opened)
	after.Wait()
}

// TestRetryIsRefused lets a room start so slowly that a node repeats its request. The
// repetition finds the mailbox full. The caller must not be told that its message was refused,
// because the first attempt is in this mailbox.
func TestRetryIsRefused(t *testing.T) {
	t.Parallel()
	start := newGate()
	slow := kind(starter(func(*actors.Context) error { return start.pass() }))
	f := &kindCluster{kind: slow, testCluster: newClusterOf(t, all(with(slow), func(c *actors.Config) { c.Mailbox = 1 }), anyNodes(t)...)}
	room, front := test(f.roomOf("n2")), f.nodes["n1"]
	var err error
	wait.Until(t, "the room has got the message", func() bool {
		_, err = front.Publish(ctx(t), actors.Publication{Room: room, Body: []byte(`{}`)})
		return !errors.Is(err, actors.ErrUnavailable)
	})
	close(start.opened)
	if !errors.Is(err, actors.ErrUnknownOutcome) {
		t.Errorf("publish: %v, want an unknown outcome", err)
	}
}
