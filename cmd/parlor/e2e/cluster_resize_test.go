package e2e_test

import (
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestClusterResizes adds and removes nodes, and replaces a lost node by one with another name.
// Meanwhile messages are published and read, and none may be lost.
func TestClusterResizes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 6)
	for _, n := range c.Nodes {
		setFlag(n, "--expect", "3")
	}
	n1, n2, n3, n4, n5, n6 := c.Nodes[0], c.Nodes[1], c.Nodes[2], c.Nodes[3], c.Nodes[4], c.Nodes[5]
	join := func(these []*nodetest.Node, those ...*nodetest.Node) {
		var addresses []string
		for _, n := range those {
			addresses = append(addresses, n.Cluster)
		}
		for _, n := range these {
			setFlag(n, "--join", strings.Join(addresses, ","))
		}
		c.Run(these...)
	}
	join([]*nodetest.Node{n1, n2, n3}, n1, n2, n3)
	c.WaitStable()
	readers := []*follower{follow(c, n1, "", "a"), follow(c, n3, "", "a")}
	l := startLoad(c, "a", "load")
	step := func(what string) {
		t.Helper()
		t.Log(what)
		c.WaitStable()
		l.waitForMore(t, 50)
	}
	step("three nodes")

	join([]*nodetest.Node{n4, n5}, n1, n2)
	step("five: two new nodes have joined")

	n1.End()
	step("four: n1 was stopped")
	n2.End()
	step("three: n2 was stopped")

	n3.End()
	step("two: n3 was stopped")
	n4.End()
	step("one: n4 was stopped")

	join([]*nodetest.Node{n1}, n5)
	step("two: n1 is back with its old data")
	n2.LoseData()
	join([]*nodetest.Node{n2}, n5)
	step("three: n2 is back with an empty disk")

	n5.Kill()
	step("two: n5 is lost permanently")
	join([]*nodetest.Node{n6}, n1, n2)
	step("three: n6 has taken its place")

	l.finish(c, readers...)
}
