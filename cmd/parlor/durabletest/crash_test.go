package durabletest

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestStreamsOutliveCrashes kills the nodes in turn, nine times, while producers append to streams
// and readers follow them. During each outage one stream of the node is closed, and the node is only
// started again after that. In the end each stream has every message once, at every node and for
// every reader.
func TestStreamsOutliveCrashes(t *testing.T) {
	t.Parallel()
	c := nodetest.StartCluster(t, parlor, axes.Nodes(t), "serve")
	all := c.Nodes
	group, ctx := errgroup.WithContext(t.Context())
	var streams []*stream
	for i := range 9 {
		s := &stream{path: ownedBy(c, i%len(all), fmt.Sprintf("crash-%d", i)), finish: make(chan struct{}), closed: make(chan struct{})}
		if err := newClient(all...).create(ctx, s.path); err != nil {
			t.Fatal(err)
		}
		streams = append(streams, s)
		group.Go(func() error { return s.write(ctx, all) })
		for r, mode := range nodes.ReadModes {
			group.Go(func() (err error) {
				s.read[r], err = read[message](ctx, newClient(all...), s.path, mode)
				return err
			})
		}
	}

	for i, s := range streams {
		victim := all[i%len(all)]
		victim.Kill()
		killed := time.Now()
		close(s.finish)
		select {
		case <-s.closed:
		case <-ctx.Done():
			t.Fatal(group.Wait())
		}
		t.Logf("%s was killed, and %s closed %v later", victim.Name, s.path, time.Since(killed).Round(time.Millisecond))
		victim.Run()
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
	for _, s := range streams {
		s.check(t, all)
	}
}

// ownedBy returns the path of a stream which that node owns as long as it runs. The path begins with
// the name.
func ownedBy(c *nodetest.Cluster, owner int, name string) string {
	for i := 0; ; i++ {
		path := fmt.Sprintf("%s-%d", name, i)
		if c.UsualOwner(durable.KindName, path) == c.Nodes[owner] {
			return path
		}
	}
}

// producers is how many clients append to each stream at the same time.
const producers = 2

// stream is a stream, and what clients know about it.
type stream struct {
	path   string
	finish chan struct{}  // closed when the producers have to finish
	closed chan struct{}  // closed when the stream is closed
	sent   [producers]int // how many messages each producer has appended
	read   [3][]message   // what a reader of each mode has got
}

// message is what producers append.
type message struct {
	Producer int `json:"producer"`
	Number   int `json:"number"` // from 0
}

// write appends messages until the producers have to finish. The last message closes the stream.
func (s *stream) write(ctx context.Context, all []*nodetest.Node) error {
	var group errgroup.Group
	for p := range producers {
		group.Go(func() error {
			c := newClient(all...)
			for {
				select {
				case <-s.finish:
					return nil
				default:
				}
				if err := s.append(ctx, c, p, false); err != nil {
					return err
				}
			}
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	defer close(s.closed)
	return s.append(ctx, newClient(all...), 0, true)
}

// append appends the next message of a producer.
func (s *stream) append(ctx context.Context, c *client, producer int, last bool) error {
	r := s.appending(producer, s.sent[producer])
	r.Close = last
	a, err := c.ask(ctx, func(ctx context.Context, n *nodes.Client) (nodes.Answer, error) { return n.Append(ctx, r) })
	if err != nil {
		return err
	}
	// 204 means that an earlier attempt had succeeded, although nobody answered it.
	if a.Status != http.StatusOK && a.Status != http.StatusNoContent || a.Header.Get("Producer-Seq") != strconv.Itoa(r.Seq) {
		return fmt.Errorf("append %s to %s: %v, want 200 or 204 with its Producer-Seq", r.Data, s.path, a)
	}
	s.sent[producer]++
	return nil
}

// appending returns the request that appends a message.
func (s *stream) appending(producer, number int) nodes.Append {
	return nodes.Append{
		Path: s.path, Type: "application/json", Producer: strconv.Itoa(producer), Seq: number,
		Data: fmt.Appendf(nil, `{"producer":%d,"number":%d}`, producer, number),
	}
}

// check compares what the stream has at every node, and what readers have got, with what was
// appended. The stream must still be closed.
func (s *stream) check(t *testing.T, members []*nodetest.Node) {
	t.Helper()
	all, err := read[message](t.Context(), newClient(members[0]), s.path, nodes.CatchUp)
	if err != nil {
		t.Fatal(err)
	}
	var next [producers]int
	for i, m := range all {
		if m.Number != next[m.Producer] {
			t.Errorf("%s: message %d is %+v, want number %d", s.path, i, m, next[m.Producer])
		}
		next[m.Producer] = m.Number + 1
	}
	if next != s.sent {
		t.Errorf("%s: the producers have appended %v messages, and the stream has %v", s.path, s.sent, next)
	}
	for r, got := range s.read {
		if !slices.Equal(got, all) {
			t.Errorf("%s: reader %d got %d messages, which are not the %d of the stream", s.path, r, len(got), len(all))
		}
	}
	for _, n := range members {
		if got, err := read[message](t.Context(), newClient(n), s.path, nodes.CatchUp); err != nil || !slices.Equal(got, all) {
			t.Errorf("%s: %s has %d messages, which are not the %d of %s: %v", s.path, n.Name, len(got), len(all), members[0].Name, err)
		}
		a, err := newClient(n).ask(t.Context(), func(ctx context.Context, n *nodes.Client) (nodes.Answer, error) {
			return n.Append(ctx, s.appending(1, s.sent[1]))
		})
		if err != nil || a.Status != http.StatusConflict || a.Header.Get(durable.HeaderClosed) != "true" {
			t.Errorf("%s: an append to the closed stream at %s: %v %v, want 409 with Stream-Closed", s.path, n.Name, a, err)
		}
	}
	t.Logf("%s has %d messages", s.path, len(all))
}
