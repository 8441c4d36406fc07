package actors_test

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/parlor-sse/parlor/actors"
)

// busy counts requests in a field, and has work that never ends.
type busy struct {
	begun    *atomic.Int32
	requests int
}

func (b *busy) Start(c *actors.Context) error {
	return c.Go("feed", func(w *actors.Work) error {
		b.begun.Add(1)
		for w.Do(func(c *actors.Context) error { return c.Broadcast("", 1) }) == nil {
		}
		return nil
	})
}

func (b *busy) Fetch(_ *actors.Context, w http.ResponseWriter, _ *http.Request) error {
	b.requests++
	_, err := fmt.Fprint(w, b.requests)
	return err
}

// TestValueOutlastsOtherNodes lets another replica of a room die and return, while the room commits all the time.
func TestValueOutlastsOtherNodes(t *testing.T) {
	t.Parallel()
	var begun atomic.Int32
	k := actors.Kind{Name: testKind, New: func() any { return &busy{begun: &begun} }}
	f := &kindCluster{kind: k, testCluster: newClusterOf(t, with(k), "n1", "n2", "n3")}
	f.settled()
	room := f.rooms("n1", 1)[0]
	ask := func(want string) {
		t.Helper()
		f.settled()
		if r, err := f.nodes["n2"].ask(room, "/"); err != nil || string(r.Body) != want || begun.Load() > 1 {
			t.Fatalf("the answer is %s, %v, want %s; the work was begun %d times", r.Body, err, want, begun.Load())
		}
	}
	ask("1")
	f.kill("n3")
	f.Ring("n1", "n2")
	ask("2")
	f.start("n3")
	f.Ring("n1", "n2", "n3")
	ask("3")
}
