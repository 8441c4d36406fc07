package actors_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/persistence"
)

// kindCluster is a cluster whose nodes have the test kind. All its rooms share one behaviour.
type kindCluster struct {
	*testCluster
	kind actors.Kind
}

func newKindCluster(t *testing.T, k actors.Kind, names ...string) *kindCluster {
	return &kindCluster{kind: k, testCluster: newClusterOf(t, with(k), names...)}
}

// rooms returns the names of n rooms of the test kind that the node owns.
func (f *kindCluster) rooms(owner string, n int) []string {
	f.t.Helper()
	ring := f.Node(owner).View().Ring()
	var names []string
	for i := 0; len(names) < n; i++ {
		if name := fmt.Sprint("room-", i); ring.Owner(testKind, name).Name == owner {
			names = append(names, name)
		}
	}
	return names
}

func (f *kindCluster) roomOf(owner string) string { return f.rooms(owner, 1)[0] }

// definitely repeats something until its outcome is known, or until the timeout.
func definitely[T any](try func() (T, error)) (got T, err error) {
	for deadline := time.Now().Add(wait.Timeout); ; {
		got, err = try()
		unclear := actors.Retryable(err) || errors.Is(err, actors.ErrUnknownOutcome)
		if !unclear || time.Now().After(deadline) {
			return got, err
		}
	}
}

// insist repeats a call until its outcome is known.
func (b *testNode) insist(c actors.Call) (actors.Reply, error) {
	return definitely(func() (actors.Reply, error) { return b.Call(ctx(b.t), c) })
}

// insistOn repeats a publish until its outcome is known.
func (b *testNode) insistOn(p actors.Publication) (actors.Receipt, error) {
	return definitely(func() (actors.Receipt, error) { return b.Publish(ctx(b.t), p) })
}

// create creates a room of the test kind without a name.
func (b *testNode) create() (persistence.RoomKey, error) {
	return definitely(func() (persistence.RoomKey, error) { return b.Create(ctx(b.t), testKind) })
}

// find finds a room of the test kind by its object id.
func (b *testNode) find(id string) (persistence.RoomKey, error) {
	return definitely(func() (persistence.RoomKey, error) { return b.Find(ctx(b.t), testKind, id) })
}
