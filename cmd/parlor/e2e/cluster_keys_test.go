package e2e_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// TestClusterKeys checks that a cluster with certificates and encryption works like one without. It
// must refuse a node that has the gossip key but no valid certificate.
func TestClusterKeys(t *testing.T) {
	t.Parallel()
	dir, foreign := certificates(t, "n1", "n2", "n3"), certificates(t, "stranger")
	f := newFleet(t, 3)
	for _, n := range f.nodes {
		n.flags = append(n.flags, nodes.KeyFlags(dir, n.name)...)
	}
	f.start(f.nodes...)
	f.settled()
	killInTurn(f)

	// The stranger's certificate is from another authority, but its gossip key is right.
	before := f.settled()
	flags := append(nodes.KeyFlags(foreign, "stranger"), "--gossip-key-file", filepath.Join(dir, "gossip.key"))
	p := parlor(t, f.stranger(flags...)...)
	said := func() string {
		i := slices.IndexFunc(p.Stderr.Lines(), func(line string) bool {
			return strings.Contains(line, "certificate") && strings.Contains(line, "authority")
		})
		if i < 0 {
			return ""
		}
		return p.Stderr.Lines()[i]
	}
	wait.Until(t, "the stranger says what is wrong", func() bool { return said() != "" })
	t.Logf("the stranger: %s", said())
	if strings.Contains(p.Stderr.String(), "msg=ready") {
		t.Error("the stranger says that it is ready, want it to be kept out")
	}
	_ = p.Cmd.Process.Kill()
	p.Wait()
	wait.Eventually(f.t, "the stranger is forgotten", func() error {
		for _, n := range f.nodes {
			ring, err := n.ring()
			if err != nil {
				return err
			}
			if m := member(ring, "stranger"); m != nil {
				return fmt.Errorf("%s knows it as %s", n.name, m.State)
			}
		}
		return nil
	})
	if after := f.settled(); after.Version != before.Version {
		t.Errorf("ring %d became %d", before.Version, after.Version)
	}
}
