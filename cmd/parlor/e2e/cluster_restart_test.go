package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/release"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestClusterRollingRestart stops each node properly and starts it again, while messages are
// published at all nodes. No publish may be answered with an error. At most a connection ends, and
// the client has to ask another node. Streams must continue at other nodes without a loss.
func TestClusterRollingRestart(t *testing.T) {
	t.Parallel()
	restartEach(newCluster(t, axes.Nodes(t)), binary)
}

// TestClusterUpgrade does the same with nodes of the previous release, which are replaced by this
// version one after the other. Until the last one is replaced, both versions must work together.
// After that, a node may have other settings.
func TestClusterUpgrade(t *testing.T) {
	t.Parallel()
	c := newCluster(t, axes.Nodes(t))
	restartEach(c, proctest.Build(t, filepath.Join(release.Previous(t), "cmd/parlor")))
	n := c.Nodes[0]
	n.End()
	setFlag(n, "--history", "500")
	n.Run()
	c.WaitStable()
}

// restartEach starts nodes with one program, and restarts each of them with the program under test.
func restartEach(c *nodetest.Cluster, first string) {
	t := c.T
	for _, n := range c.Nodes {
		n.Program = first
	}
	c.Run(c.Nodes...)
	c.WaitStable()
	var readers []*follower
	for _, n := range c.Nodes {
		readers = append(readers, follow(c, n, "", "a"), follow(c, n, "", "b", "a"))
	}
	a, b := startLoad(c, "a", "load-a"), startLoad(c, "b", "load-b")
	for _, n := range c.Nodes {
		a.waitForMore(t, 50)
		b.waitForMore(t, 50)
		n.End()
		a.waitForMore(t, 50)
		n.Program = binary
		n.Run()
		c.WaitStable()
	}
	last := make(map[string]string)
	for _, l := range []*load{a, b} {
		sent := l.end()
		t.Logf("%s: %s", l.room, summarize(sent))
		for _, p := range sent {
			if len(p.failed) > 0 {
				t.Errorf("publish %s: got %q before it was accepted, want no answer but that", p.key, p.failed)
			}
		}
		last[l.room] = c.Any().Publish(l.room, `{"key":"last"}`).ID
	}
	for _, r := range readers {
		r.waitFor(last)
	}
	checkDelivery(c, "a", a.sent, readers)
	checkDelivery(c, "b", b.sent, readers)
}

// TestClusterEmptyDisk starts a node again after its disk was lost. The node must copy its rooms
// before the cluster counts it as a replica. So nothing may be missing when the owner of a room
// dies after that.
func TestClusterEmptyDisk(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	owner := c.Owner("room", "a")
	victim, third := c.Others(owner)[0], c.Others(owner)[1]
	r := follow(c, third, "", "a")
	l := startLoad(c, "a", "load")
	l.waitForMore(t, 100)
	before := c.WaitStable()
	victim.Kill()
	if err := os.RemoveAll(victim.Data); err != nil {
		t.Fatal(err)
	}
	l.waitForMore(t, 50)
	victim.Run()
	after := c.WaitStable()
	if was, is := nodetest.Member(before, victim.Name).Life, nodetest.Member(after, victim.Name).Life; was == is {
		t.Errorf("%s has the life %d with an empty disk, want another than before", victim.Name, is)
	}
	learned := false
	for _, n := range c.Nodes {
		learned = learned || strings.Contains(n.Stderr.String(), victim.Name+" (learner)")
	}
	if !learned {
		t.Errorf("no ring had %s as a learner, want one", victim.Name)
	}
	l.waitForMore(t, 50)
	owner = c.Owner("room", "a")
	owner.Kill()
	if owner == third {
		t.Log("the owner was the reader's node")
	}
	l.waitForMore(t, 50)
	c.WaitStable()
	l.finish(c, r)
}

// TestClusterShrinks kills two of five nodes, one after the other, and does not start them again.
// Their room must go on with two replicas, and get a third one when the nodes are given up.
func TestClusterShrinks(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 5)
	r := follow(c, c.Nodes[0], "", "a")
	l := startLoad(c, "a", "load")
	var killed []string
	for range 2 {
		l.waitForMore(t, 50)
		owner := c.Owner("room", "a")
		owner.Kill()
		killed = append(killed, owner.Name)
		l.waitForMore(t, 50)
		c.WaitStable()
	}
	if last := l.finish(c, r); last.Replicas != "2/2" {
		t.Errorf("the last message has %s replicas, want 2 of 2", last.Replicas)
	}
	said := proctest.Run(t, binary, append([]string{"members", "give-up", "--yes", "--admin", "http://" + c.Any().Admin}, killed...)...)
	if !strings.Contains(said, "nothing is lost") {
		t.Errorf("parlor members give-up says %q, want that nothing is lost", said)
	}
	wait.Until(t, "the room has three replicas", func() bool { return strings.HasSuffix(c.Any().Publish("a", "{}").Replicas, "/3") })
}

// TestClusterLastOfThree kills one of three nodes, and stops another one before the cluster has
// adapted to that. The third node must continue alone, and also after a restart.
func TestClusterLastOfThree(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	sent := c.Nodes[0].PublishNumbers("a", 1, 5)
	c.Nodes[2].Kill()
	wait.Eventually(c.T, "the ring is without the dead node", func() error {
		ring, err := c.Nodes[1].Ring(t.Context())
		if err == nil && nodetest.Member(ring, "n3") != nil {
			err = fmt.Errorf("n3 is still a member")
		}
		return err
	})
	c.Nodes[0].End()
	c.WaitStable()
	sent = append(sent, c.Nodes[1].PublishNumbers("a", 6, 10)...)
	c.Nodes[1].Kill()
	c.Nodes[1].Run()
	c.WaitStable()
	st := c.Nodes[1].Open("/connect?room=a")
	st.Want(append(sent, c.Nodes[1].Publish("a", `{"n":11}`))...)
}
