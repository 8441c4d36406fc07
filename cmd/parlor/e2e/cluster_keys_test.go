package e2e_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestClusterKeys checks that a cluster with certificates and encryption works like one without. It
// must refuse a node that has the gossip key but no valid certificate.
func TestClusterKeys(t *testing.T) {
	t.Parallel()
	dir, foreign := certificates(t, "n1", "n2", "n3"), certificates(t, "outsider")
	c := newCluster(t, 3)
	for _, n := range c.Nodes {
		n.Flags = append(n.Flags, nodes.KeyFlags(dir, n.Name)...)
	}
	c.Run(c.Nodes...)
	c.WaitStable()
	killInTurn(c)

	// The outsider's certificate is from another authority, but its gossip key is right.
	before := c.WaitStable()
	flags := append(nodes.KeyFlags(foreign, "outsider"), "--gossip-key-file", filepath.Join(dir, "gossip.key"))
	p := parlor(t, outsiderArgs(c, flags...)...)
	said := func() string {
		i := slices.IndexFunc(p.Stderr.Lines(), func(line string) bool {
			return strings.Contains(line, "certificate") && strings.Contains(line, "authority")
		})
		if i < 0 {
			return ""
		}
		return p.Stderr.Lines()[i]
	}
	wait.Until(t, "the outsider says what is wrong", func() bool { return said() != "" })
	t.Logf("the outsider: %s", said())
	if strings.Contains(p.Stderr.String(), "msg=ready") {
		t.Error("the outsider says that it is ready, want it to be kept out")
	}
	_ = p.Cmd.Process.Kill()
	p.Wait()
	wait.Eventually(c.T, "the outsider is forgotten", func() error {
		for _, n := range c.Nodes {
			ring, err := n.Ring(t.Context())
			if err != nil {
				return err
			}
			if m := nodetest.Member(ring, "outsider"); m != nil {
				return fmt.Errorf("%s knows it as %s", n.Name, m.State)
			}
		}
		return nil
	})
	if after := c.WaitStable(); after.Version != before.Version {
		t.Errorf("ring %d became %d, want it unchanged by the outsider", before.Version, after.Version)
	}
}
