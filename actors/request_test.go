package actors_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// TestCallerGivesUp cancels a publish long before its deadline, while the commit is in progress.
// The caller must get ErrUnknownOutcome at once.
func TestCallerGivesUp(t *testing.T) {
	g := newGate()
	b := open(t, &faulty{Store: memory(t, 10), commit: g.pass}, nil)
	defer close(g.opened)
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	defer cancel()
	outcome := make(chan error, 1)
	go func() {
		_, err := b.Publish(ctx, actors.Publication{Room: key("a"), Event: "message", Body: []byte("{}")})
		outcome <- err
	}()
	wait.Until(t, "the commit is under way", func() bool { return g.waiting.Load() == 1 })
	cancel()
	select {
	case err := <-outcome:
		if !errors.Is(err, actors.ErrUnknownOutcome) {
			t.Error(err)
		}
	case <-time.After(wait.Timeout):
		t.Error("still waiting")
	}
}
