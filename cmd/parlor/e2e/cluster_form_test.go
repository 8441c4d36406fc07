package e2e_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/ports"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestClusterForms checks that nodes form one cluster if they start in any order, that parlor
// members shows it, and that rooms are distributed among all nodes.
func TestClusterForms(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.Run(c.Nodes[2], c.Nodes[0], c.Nodes[1])
	ring := c.WaitStable()
	for _, n := range c.Nodes {
		p := parlor(t, "members", "--server", n.URL(""))
		p.WantSuccess()
		lines := p.Stdout.Lines()
		if len(lines) != 5 || !strings.HasPrefix(lines[0], fmt.Sprintf("ring %d of cluster %s, leader %s, members 3", ring.Version, ring.Cluster, ring.Leader)) {
			t.Fatalf("parlor members at %s says %q, want a ring of 3 with a line for each", n.Name, lines)
		}
		for i, m := range c.Nodes {
			columns := strings.Fields(lines[2+i])
			if columns[0] != m.Name || columns[2] != m.Public || columns[3] != "front,room" || columns[4] != "full" || (columns[len(columns)-1] == "asked") != (m == n) {
				t.Errorf("parlor members at %s says %q, want %s full, and only itself as asked", n.Name, lines[2+i], m.Name)
			}
		}
	}
	for _, n := range c.Nodes {
		r := n.Publish(c.RoomOf(n), `{}`)
		if r.Durability != "quorum-fsync" || !slices.Contains([]string{"2/3", "3/3"}, r.Replicas) {
			t.Errorf("publish at %s: got %+v, want quorum-fsync by 2 or 3 replicas", n.Name, r)
		}
	}
}

// TestClusterRefuses starts nodes that do not fit into a cluster. Each must be refused with a clear
// message, and the cluster must not change.
func TestClusterRefuses(t *testing.T) {
	t.Parallel()
	key, otherKey := gossipKey(t), gossipKey(t)
	c := startCluster(t, 3, "--gossip-key-file", key)
	before := c.WaitStable()

	// Nodes with the right gossip key learn the reason, and end by themselves.
	for name, tc := range map[string]struct {
		flags []string
		says  []string
	}{
		"a name that is taken": {[]string{"--node", "n1"}, []string{"n1"}},
	} {
		outsider := outsiderArgs(c, append([]string{"--gossip-key-file", key}, tc.flags...)...)
		p := parlor(t, outsider...)
		code, said := p.Wait().ExitCode(), p.Stderr.Lines()
		last := said[len(said)-1]
		if code == 0 {
			t.Errorf("%s: the outsider ended with 0, want another exit code", name)
		}
		for _, part := range tc.says {
			if !strings.Contains(last, part) {
				t.Errorf("%s: the log ends with %q, want %q in it", name, last, part)
			}
		}
		t.Logf("%s: %s", name, last)
	}

	// Nodes with another cluster name or gossip key get no answer, and continue to ask.
	for name, flags := range map[string][]string{
		"another cluster's name": {"--gossip-key-file", key, "--cluster-name", "other"},
		"another gossip key":     {"--gossip-key-file", otherKey},
	} {
		marks := make(map[*nodetest.Node]int)
		for _, n := range c.Nodes {
			marks[n] = len(n.Stderr.Lines())
		}
		p := parlor(t, outsiderArgs(c, flags...)...)
		wait.Eventually(c.T, name+": both sides log a warning", func() error {
			if firstWarning(p.Stderr.Lines()) == "" {
				return fmt.Errorf("the outsider has logged no warning: %s", p.Stderr.String())
			}
			for _, n := range c.Nodes {
				if firstWarning(n.Stderr.Lines()[marks[n]:]) != "" {
					return nil
				}
			}
			return fmt.Errorf("no member has logged a warning")
		})
		t.Logf("%s: the outsider: %s", name, firstWarning(p.Stderr.Lines()))
		t.Logf("%s: a node: %s", name, firstWarning(c.Nodes[0].Stderr.Lines()[marks[c.Nodes[0]]:]))
		if strings.Contains(p.Stderr.String(), "msg=ready") {
			t.Errorf("%s: the outsider says that it is ready, want it to wait", name)
		}
		_ = p.Cmd.Process.Kill()
		p.Wait()
	}
	if after := c.WaitStable(); after.Version != before.Version {
		t.Errorf("ring %d became %d, want it unchanged by the outsider", before.Version, after.Version)
	}
}

// firstWarning returns the first warning about another node in a log, or "".
func firstWarning(lines []string) string {
	i := slices.IndexFunc(lines, func(line string) bool {
		return strings.Contains(line, "level=WARN") && !strings.Contains(line, "plain text")
	})
	if i < 0 {
		return ""
	}
	return lines[i]
}

// outsiderArgs returns the command line of a server that tries to join the cluster. The given flags come
// last, so they override others.
func outsiderArgs(c *nodetest.Cluster, flags ...string) []string {
	c.T.Helper()
	port := ports.Take(c.T)
	return slices.Concat([]string{
		"serve", "--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--data", c.T.TempDir(), "--history", "1000",
		"--node", "outsider", "--cluster", ports.Local(port), "--join", c.Nodes[0].Cluster, "--join", c.Nodes[1].Cluster, "--expect", "3",
	}, flags)
}

// gossipKey returns the path of a file with a new key.
func gossipKey(t *testing.T) string { return filepath.Join(certificates(t, "n1"), "gossip.key") }

// certificates creates certificates and keys for nodes with these names, and returns their
// directory.
func certificates(t *testing.T, names ...string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "certs")
	if err := nodes.MakeKeys(wait.Context(t), binary, dir, names...); err != nil {
		t.Fatal(err)
	}
	return dir
}
