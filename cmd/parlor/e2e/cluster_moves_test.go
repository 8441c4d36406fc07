package e2e_test

import (
	"fmt"
	"net"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/ports"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// elsewhere returns a free cluster address with that IP address, and with a port that no test has
// used before. If the machine does not have the address, the test is skipped.
func elsewhere(t *testing.T, ip string) string {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(ip, "0"))
	if err != nil {
		t.Skipf("this machine has no address %s: %v", ip, err)
	}
	_ = l.Close()
	return net.JoinHostPort(ip, strconv.Itoa(ports.Take(t)))
}

// endAll stops all nodes at the same time.
func endAll(c *nodetest.Cluster) {
	c.T.Helper()
	for _, n := range c.Nodes {
		n.Interrupt(syscall.SIGTERM)
	}
	for _, n := range c.Nodes {
		n.WantSuccess()
	}
}

// joinAll gives all nodes the current addresses of all nodes.
func joinAll(c *nodetest.Cluster) {
	var join []string
	for _, n := range c.Nodes {
		join = append(join, n.Cluster)
	}
	for _, n := range c.Nodes {
		setFlag(n, "--join", strings.Join(join, ","))
	}
}

// TestClusterMoves starts nodes again at other addresses with their old data: first one after the
// other, then all at once, and finally with exchanged addresses after a power failure. Meanwhile
// messages are published and read, and none may be lost.
func TestClusterMoves(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	r := follow(c, c.Nodes[0], "", "a")
	l := startLoad(c, "a", "load")
	step := func(what string) {
		t.Helper()
		t.Log(what)
		ring := c.WaitStable()
		for _, n := range c.Nodes {
			host, _, _ := net.SplitHostPort(n.Cluster)
			if at := nodetest.Member(ring, n.Name).Address; !strings.HasPrefix(at, host+":") {
				t.Errorf("after %q the others know %s at %s, want it at %s", what, n.Name, at, n.Cluster)
			}
		}
		l.waitForMore(t, 30)
	}
	step("nobody has moved")
	for i, n := range c.Nodes {
		l.waitForMore(t, 30)
		n.End()
		n.Cluster = elsewhere(t, fmt.Sprintf("127.0.0.%d", i+2))
		setFlag(n, "--join", c.Nodes[(i+1)%3].Cluster)
		n.Run()
		step(n.Name + " has moved")
	}

	endAll(c)
	for i, n := range c.Nodes {
		n.Cluster = elsewhere(t, fmt.Sprintf("127.0.0.%d", i+12))
	}
	joinAll(c)
	c.Run(c.Nodes...)
	step("all have moved at once")

	c.KillAll()
	first := c.Nodes[0].Cluster
	c.Nodes[0].Cluster = c.Nodes[1].Cluster
	c.Nodes[1].Cluster = c.Nodes[2].Cluster
	c.Nodes[2].Cluster = first
	c.Run(c.Nodes...)
	step("all have each other's addresses")

	l.finish(c, r)
}

// TestClusterOldJoin starts a node again after all others have left the addresses in its --join. It
// must find them at the addresses that they had when it stopped.
func TestClusterOldJoin(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	sent := c.Nodes[0].PublishNumbers("a", 1, 5)
	for i, n := range c.Nodes[1:] {
		n.End()
		n.Cluster = elsewhere(t, fmt.Sprintf("127.0.0.%d", i+2))
		n.Run()
		c.WaitStable()
	}
	c.Nodes[0].End()
	c.Nodes[0].Run()
	c.WaitStable()
	if got := c.Nodes[0].History("a"); len(got) != len(sent) {
		t.Errorf("the node that came back knows %d messages, want %d", len(got), len(sent))
	}
}
