package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"sync"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/ports"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/cmd/proctest"
)

// BenchmarkTokens measures work beside rooms. Each step stores a token and sends it to a listener, and
// the next one begins after the fsync.
func BenchmarkTokens(b *testing.B) {
	program, err := proctest.BuildIn(b.TempDir(), "./testdata/tokens")
	if err != nil {
		b.Fatal(err)
	}
	for _, size := range []int{1, 3} {
		for _, rooms := range []int{1, 50} {
			b.Run(fmt.Sprintf("nodes=%d/rooms=%d", size, rooms), func(b *testing.B) {
				all := startWriters(b, program, size)
				b.ResetTimer()
				var writers sync.WaitGroup
				for room := range rooms {
					writers.Go(func() { writeTokens(b, all[room%size], room) })
				}
				writers.Wait()
				b.ReportMetric(float64(b.N*rooms)/b.Elapsed().Seconds(), "tokens/s")
			})
		}
	}
}

func startWriters(b *testing.B, program string, size int) (all []*nodes.Node) {
	for i := range size {
		all = append(all, &nodes.Node{Name: fmt.Sprint("n", i), Program: program, Data: b.TempDir(), Client: nodes.Client{HTTP: http.DefaultClient}})
		b.Cleanup(all[i].Kill)
	}
	if size > 1 {
		for _, n := range all {
			n.Cluster = ports.Local(ports.Take(b))
		}
		nodes.Join(all...)
	}
	if err := nodes.All(all, func(n *nodes.Node) error { return n.Restart(wait.Context(b)) }); err != nil {
		b.Fatal(err)
	}
	return all
}

// writeTokens listens to a room while it writes b.N tokens.
func writeTokens(b *testing.B, n *nodes.Node, room int) {
	stream, err := n.HTTP.Get(fmt.Sprintf("%s/connect?kind=writer&room=r%d", n.URL, room))
	if err != nil {
		b.Error(err)
		return
	}
	defer stream.Body.Close()
	go func() { _, _ = io.Copy(io.Discard, stream.Body) }() // until the body is closed
	path := fmt.Sprintf("/rooms/r%d/fetch/?kind=writer&count=%d", room, b.N)
	if err := n.Fetch(b.Context(), http.MethodPost, path, "", "", nil); err != nil {
		b.Error(err)
	}
}
