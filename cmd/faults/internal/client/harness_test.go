package client_test

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/parlor-sse/parlor/cmd/faults/internal/client"
	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/cmd/proctest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// notes is the memory to which a recorder writes.
type notes struct{ proctest.Output }

func (*notes) Close() error { return nil }

// newCluster returns a cluster of the servers, with the names n1, n2, …, and a function that closes it
// and returns the recorded history.
func newCluster(t *testing.T, servers ...*httptest.Server) (*client.Cluster, func() *history.History) {
	var all []*nodes.Node
	for i, s := range servers {
		all = append(all, &nodes.Node{Name: fmt.Sprint("n", i+1), Public: s.Listener.Addr().String()})
	}
	var n notes
	r := history.NewRecorder(&n)
	c := client.NewCluster(t.Context(), 0, r, all)
	return c, func() *history.History {
		t.Helper()
		c.Close()
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
		h, err := history.Read(strings.NewReader(n.String()))
		if err != nil {
			t.Fatal(err)
		}
		return h
	}
}
