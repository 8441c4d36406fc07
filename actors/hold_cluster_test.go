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
			f := &kindCluster{kind: k, testCluster: newClusterOf(t, all(with(k), idle(100*time.Millisecond)), "n1", "n2", "n3")}
			room := f.roomOf("n2")
			result := make(chan error)
			for _, key := range []string{"", "k"} {
				go func() {
					call := post(room, "/hold")
					call.Key = key
					_, err := f.nodes["n1"].Call(within(t, wait.Timeout), call)
					result <- err
				}()
			}
			h.held(f.nodes["n3"], room, 2)
			held := time.Now()
			end(h, f, room)
			for range 2 {
				if err := <-result; !errors.Is(err, actors.ErrUnknownOutcome) || time.Since(held) > wait.Timeout/2 {
					t.Errorf("got %v after %v", err, time.Since(held))
				}
			}
			h.held(f.nodes["n3"], room, 2) // no call was repeated
		})
	}
}
