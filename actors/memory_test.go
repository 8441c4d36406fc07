package actors_test

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	guarding "github.com/parlor-sse/parlor/persistence/memory"
)

// TestMemoryIsBounded publishes to more rooms than fit into memory. Rooms must leave memory in
// time, and no message may be lost.
func TestMemoryIsBounded(t *testing.T) {
	// It runs alone, because its load would starve the clusters of other tests in this process.
	const (
		bound    = 2 << 20
		rooms    = 60
		messages = 2
	)
	small := func(c *actors.Config) { c.Memory = bound }
	for name, start := range map[string]func(*testing.T) []*testNode{
		"one node": func(t *testing.T) []*testNode { return []*testNode{open(t, memory(t, 10), small)} },
		"three nodes": func(t *testing.T) []*testNode {
			f := newClusterOf(t, small, anyNodes(t)...)
			return []*testNode{f.nodes["n1"], f.nodes["n2"], f.nodes["n3"]}
		},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := start(t)
			text := strings.Repeat("x", 60_000)
			var publishers sync.WaitGroup
			for p := range 6 {
				publishers.Go(func() {
					for i := p; i < rooms*messages; i += 6 {
						message := actors.Publication{
							Room: key(fmt.Sprint("room-", i%rooms)), Key: fmt.Sprint(i),
							Body: fmt.Appendf(nil, `{"n":%d,"text":%q}`, i/rooms+1, text),
						}
						if _, err := untilAccepted(nodes[i%len(nodes)], message); err != nil {
							t.Errorf("publish %d: %v", i, err)
						}
						for n, node := range nodes {
							if used := node.MemoryUsed(); used > 2*bound {
								t.Errorf("rooms take %d bytes at node %d", used, n)
							}
						}
					}
				})
			}
			publishers.Wait()
			for i := range rooms {
				history, err := definitely(func() (int, error) {
					h, err := nodes[i%len(nodes)].History(ctx(t), key(fmt.Sprint("room-", i)))
					return len(h), err
				})
				if err != nil || history != messages {
					t.Errorf("room %d has %d messages, %v", i, history, err)
				}
			}
		})
	}
}

// TestMemoryIsFull lets a node find that it uses more memory than it may. It has to send the listener
// of the largest room away, and to refuse streams and messages.
func TestMemoryIsFull(t *testing.T) {
	guard := guarding.NewGuard(256 << 10) // less than any process needs
	b := open(t, memory(t, 10), func(c *actors.Config) { c.Guard = guard })
	var streams []*stream
	for i := range 8 {
		streams = append(streams, b.connect(on(fmt.Sprint("room-", i))).greeted())
	}
	b.publish("room-5", 1)
	streams[5].next()
	var running sync.WaitGroup
	running.Go(func() { guard.Run(t.Context()) })
	t.Cleanup(running.Wait)
	wait.Until(t, "the guard has measured", func() bool { runtime.GC(); return guard.Used() > guarding.Exhausted })
	for streams[5].next().Name != "unavailable" { // updates may come first
	}
	wait.Until(t, "only the other rooms have streams and hubs", func() bool { st := b.Stats(); return st.Streams == 7 && st.Outlets == 7 })
	if _, err := b.Subscribe(ctx(t), on("room-0")); !errors.Is(err, actors.ErrOverloaded) {
		t.Errorf("subscribe: %v, want ErrOverloaded", err)
	}
	if _, err := b.Publish(ctx(t), actors.Publication{Room: key("room-0"), Body: []byte(`{}`)}); !errors.Is(err, actors.ErrOverloaded) {
		t.Errorf("publish: %v, want ErrOverloaded", err)
	}
}

// untilAccepted repeats a publish until it is accepted, or until the timeout.
func untilAccepted(b *testNode, p actors.Publication) (actors.Receipt, error) {
	for deadline := time.Now().Add(time.Minute); ; {
		r, err := b.Publish(ctx(b.t), p)
		if err == nil || time.Now().After(deadline) {
			return r, err
		}
	}
}
