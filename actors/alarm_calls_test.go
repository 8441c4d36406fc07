package actors_test

import (
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/persistence"
)

// TestCallsOfAnAlarmAreMade kills a node while the alarm of one of its rooms calls another of its
// rooms. The calls must be made at another node, once and in order. One of them is too large for
// one item of storage.
func TestCallsOfAnAlarmAreMade(t *testing.T) {
	t.Parallel()
	const large = 125 << 10 // too much for one item, together with the first letter
	under := newGate()
	defer close(under.opened)
	s := newSleeper(nil)
	f := &kindCluster{kind: kind(s), testCluster: newClusterOf(t, all(with(kind(s)), idle(100*time.Millisecond)), "n1", "n2", "n3")}
	rooms := f.rooms("n2", 2)
	s.alarm = func(c *actors.Context, _ actors.AlarmInfo) error {
		errs := []error{c.Storage().Put("order", nil)}
		for _, text := range []string{"a", strings.Repeat("b", 1+large), "c"} {
			r, err := http.NewRequest(http.MethodPost, "/take", strings.NewReader(text))
			errs = append(errs, err, c.Room(testKind, rooms[1]).Fetch(r, nil))
		}
		return errors.Join(errs...)
	}
	s.on("/take", func(c *actors.Context, _ http.ResponseWriter, r *http.Request) error {
		if under.waiting.Load() == 0 { // the first call never ends
			return under.pass()
		}
		body, err := io.ReadAll(r.Body)
		taken, _ := c.Storage().Get("taken")
		size, _ := c.Storage().Get("size")
		return errors.Join(err, c.Storage().Put("taken", append(taken, body[0])), c.Storage().Put("size", append(size, body[1:]...)))
	})
	s.set(f.nodes["n1"], rooms[0], time.Now())
	wait.Until(t, "the first call is under way", func() bool { return under.waiting.Load() == 1 })
	f.kill("n2")
	stored := func(room string) *persistence.Storage {
		state, err := f.stores["n1"].Load(test(room)) // each of the three nodes has a replica
		if err != nil {
			t.Fatal(err)
		}
		return state.Storage
	}
	f.Eventually("the calls have come about, and nothing of them is stored any more", func() bool {
		taken, _ := stored(rooms[1]).Get("utaken")
		return len(taken) >= 3 && stored(rooms[0]).Len() == 1
	})
	if taken, _ := stored(rooms[1]).Get("utaken"); string(taken) != "abc" {
		t.Errorf("the other room took %q", taken)
	}
	if size, _ := stored(rooms[1]).Get("usize"); len(size) != large {
		t.Errorf("of %d bytes the other room got %d", large, len(size))
	}
}
