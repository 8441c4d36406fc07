package e2e_test

import (
	"os"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestClusterAddresses checks that nodes form a cluster at IPv6 addresses and at host names.
func TestClusterAddresses(t *testing.T) {
	t.Parallel()
	for _, host := range []string{"::1", "localhost"} {
		t.Run(host, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 3)
			for _, n := range c.Nodes {
				n.Cluster = elsewhere(t, host)
			}
			joinAll(c)
			c.Run(c.Nodes...)
			c.WaitStable()
			publishEverywhere(c)
		})
	}
}

// publishEverywhere publishes at each node to one room of each owner, and checks the order.
func publishEverywhere(c *nodetest.Cluster) {
	c.T.Helper()
	for _, owner := range c.Nodes {
		room := c.RoomOf(owner)
		for i, n := range c.Nodes {
			if r := n.Publish(room, `{}`); position(c.T, r.ID).Seq != uint64(i+1) {
				c.T.Errorf("publish to %s, which %s owns: got %s, want seq %d", room, owner.Name, r.ID, i+1)
			}
		}
	}
}

// TestClusterBehindNAT checks a cluster of containers on three machines, which can reach each other
// only through published ports.
func TestClusterBehindNAT(t *testing.T) {
	t.Parallel()
	if os.Getuid() != 0 {
		t.Skip("only root makes networks")
	}
	proctest.LookPath(t, "iptables", "iptables")
	own := []string{"--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"}
	p := proctest.Start(t, proctest.Command(t, "unshare", append(own, "sh", "testdata/nat.sh", binary, t.TempDir())...))
	if state := p.Wait(); state.ExitCode() != 0 {
		t.Fatalf("nat.sh ended with %v, want 0: %s", state, p.Stderr.String())
	}
	ids := p.Stdout.Lines()
	if len(ids) != 3 {
		t.Fatalf("nat.sh printed %q, want three ids", ids)
	}
	for i, id := range ids {
		if at := position(t, id); at.Seq != uint64(i+1) {
			t.Errorf("message %d is %s, want the same seq", i+1, id)
		}
	}
}
