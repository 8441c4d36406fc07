package actors_test

import (
	"errors"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/parlor-sse/parlor/actors"
)

// TestCallsInACircle lets two rooms pass a request on to each other, which must end with an error.
// But a room may call another one as often as it wants, if it waits for the answer each time.
func TestCallsInACircle(t *testing.T) {
	t.Parallel()
	var s script
	var calls atomic.Int32
	stopped := make(chan error, 1)
	f := newKindCluster(t, kind(&s), "n1", "n2")
	other := map[string]string{f.roomOf("n1"): f.roomOf("n2"), f.roomOf("n2"): f.roomOf("n1")}
	s.on("/pass", func(c *actors.Context, _ http.ResponseWriter, r *http.Request) error {
		calls.Add(1)
		err := c.Room(testKind, other[c.Name()]).Fetch(r, nil)
		if err != nil {
			stopped <- err
		}
		return err
	})
	if _, err := f.nodes["n1"].insist(post(f.roomOf("n1"), "/pass")); err != nil {
		t.Fatal(err)
	}
	if err := <-stopped; !errors.Is(err, actors.ErrCallChain) || calls.Load() <= actors.MaxCallChain {
		t.Errorf("stopped after %d calls by %v", calls.Load(), err)
	}

	s.on("/one", func(*actors.Context, http.ResponseWriter, *http.Request) error { return nil })
	const times = 2 * actors.MaxCallChain
	left, done := times, make(chan struct{})
	var next func(c *actors.Context, _ *http.Response, err error)
	next = func(c *actors.Context, _ *http.Response, err error) {
		if left--; left == 0 || err != nil {
			close(done)
			return
		}
		if err := c.Room(testKind, f.roomOf("n2")).Fetch(get("/one"), next); err != nil {
			t.Error(err)
			close(done)
		}
	}
	s.do(f.nodes["n1"], f.roomOf("n1"), func(c *actors.Context) error { next(c, nil, nil); return nil })
	<-done
	if left != 0 {
		t.Errorf("%d of %d calls one after the other were not made", left, times)
	}
}
