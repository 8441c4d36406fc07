package e2e_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// churnRounds is the number of failures in the test.
const churnRounds = 8

// TestClusterChurn lets random nodes fail, one after the other, and checks that no message is lost.
// In one of four cases the cluster may not have recovered from the last failure yet. That node is
// killed and started again at once. In the other cases the cluster has recovered, and the node may
// stay away longer.
func TestClusterChurn(t *testing.T) {
	t.Parallel()
	c := startCluster(t, axes.Nodes(t))
	var readers []*follower
	for _, n := range c.Nodes {
		readers = append(readers, follow(c, n, "", "a"), follow(c, n, "", "a", "b"))
	}
	l := startLoad(c, "a", "load")
	for range churnRounds {
		l.waitForMore(t, 10)
		n := c.Nodes[rand.IntN(len(c.Nodes))]
		what := rand.IntN(4)
		if what > 0 {
			c.WaitStable()
		}
		switch what {
		case 0:
			t.Logf("%s is killed and back at once", n.Name)
			n.Kill()
			n.Run()
		case 1:
			t.Logf("%s is killed", n.Name)
			n.Kill()
			l.waitForMore(t, 1)
			n.Run()
		case 2:
			t.Logf("%s is frozen", n.Name)
			n.Freeze()
			l.waitForMore(t, 1)
			n.Thaw()
		case 3:
			t.Logf("%s stops, and is killed while it does", n.Name)
			n.Interrupt(syscall.SIGTERM)
			l.waitForMore(t, 1)
			_ = n.Cmd.Process.Kill() // it may have ended already
			n.Wait()
			n.Run()
		}
	}
	l.waitForMore(t, 10)
	c.WaitStable()
	l.finish(c, readers...)
}

// TestClusterRetries publishes messages again with the same keys after the owner that accepted them
// has died. Each message must keep its id.
func TestClusterRetries(t *testing.T) {
	t.Parallel()
	c := startCluster(t, axes.Nodes(t))
	first := make(map[string]nodetest.Receipt)
	post := func(n *nodetest.Node, key string) (r nodetest.Receipt) {
		t.Helper()
		wait.Eventually(c.T, fmt.Sprintf("%s is answered at %s", key, n.Name), func() (err error) {
			r, err = n.TryPublish("room=a", key, fmt.Sprintf(`{"key":%q}`, key))
			return err
		})
		return r
	}
	for i := range 30 {
		key := fmt.Sprintf("key-%d", i)
		first[key] = post(c.Nodes[i%3], key)
	}
	for round := range 2 {
		owner := c.Owner("room", "a")
		owner.Kill()
		for key, was := range first {
			for _, n := range c.Serving() {
				if is := post(n, key); !is.Duplicate || is.ID != was.ID || string(is.Data) != string(was.Data) {
					t.Errorf("round %d: publish %s again at %s: got %+v, want a duplicate of %+v", round, key, n.Name, is, was)
				}
			}
		}
		var no *nodetest.Refusal
		if _, err := c.Any().TryPublish("room=a", "key-0", `{"key":"another"}`); !errors.As(err, &no) || no.Status != 409 {
			t.Errorf("another body under a key: got %v, want a refusal with 409", err)
		}
		key := fmt.Sprintf("round-%d", round)
		first[key] = post(c.Any(), key)
		owner.Run()
		c.WaitStable()
	}
	if kept := c.Any().History("a"); len(kept) != len(first) {
		t.Errorf("the history has %d messages, want one for each of %d keys", len(kept), len(first))
	}
}

// TestClusterManyRooms moves many rooms, most of which sleep. First one disk is lost, then two
// other nodes are killed, one after the other. Every room must have all its messages all the time.
func TestClusterManyRooms(t *testing.T) {
	t.Parallel()
	const rooms = 100
	c := startCluster(t, 4, "--idle", "100ms")
	history := make(map[string][]nodetest.Receipt)
	for i := range rooms {
		room := fmt.Sprintf("room%d", i)
		history[room] = c.Nodes[i%len(c.Nodes)].PublishNumbers(room, 1, 1+i%4)
	}
	check := func() {
		t.Helper()
		for room, sent := range history {
			is := c.Serving()[rand.IntN(len(c.Serving()))].History(room)
			if !slices.EqualFunc(is, sent, func(k nodetest.Message, r nodetest.Receipt) bool {
				return k.ID == r.ID && string(k.Data) == string(r.Data)
			}) {
				t.Errorf("%s has %v, want %v", room, is, sent)
			}
		}
	}
	lost := c.Nodes[rand.IntN(len(c.Nodes))]
	lost.Kill()
	lost.LoseData()
	lost.Run()
	c.WaitStable()
	check()
	for _, victim := range c.Others(lost)[:2] {
		victim.Kill()
		c.WaitStable()
		check()
		victim.Run()
		c.WaitStable()
		check()
	}
	for room := range history {
		history[room] = append(history[room], c.Any().Publish(room, `{"n":"more"}`))
	}
	check()
}
