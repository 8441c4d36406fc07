package actors_test

import (
	"errors"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// TestHeldAnswerIsLost checks answers that are held back and never given: because that takes too
// long, the room ends, or its owner dies. Callers at another node must get an error soon, and not
// only at their own timeout.
func TestHeldAnswerIsLost(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(h *holder, f *kindCluster, room string){
		"too long": func(*holder, *kindCluster, string) {},
		"activation ends": func(h *holder, f *kindCluster, room string) {
			if err := h.turn(f.nodes["n2"], room, func(*actors.Context) error { panic("no") }); !errors.Is(err, actors.ErrFailed) {
				t.Errorf("the call that panics: %v", err)
			}
		},
		"owner dies": func(_ *holder, f *kindCluster, _ string) { f.kill("n2") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newHolder()
			k := kind(h)
			if name == "too long" {
				k.Limit = time.Second
			}
			f := &kindCluster{kind: k, testCluster: newClusterOf(t, all(with(k), idle(100*time.Millisecond)), anyNodes(t)...)}
			room := f.roomOf("n2")
			result, waiting := make(chan error), wait.Context(t)
			for _, key := range []string{"", "k"} {
				go func() {
					call := post(room, "/hold")
					call.Key = key
					_, err := f.nodes["n1"].Call(waiting, call)
					result <- err
				}()
			}
			h.held(f.nodes["n3"], room, 2)
			end(h, f, room)
			for range 2 {
				if err := <-result; !errors.Is(err, actors.ErrUnknownOutcome) || waiting.Err() != nil {
					t.Errorf("got %v, and the caller's context has %v; want the room to give up first", err, waiting.Err())
				}
			}
			h.held(f.nodes["n3"], room, 2) // no call was repeated
		})
	}
}
