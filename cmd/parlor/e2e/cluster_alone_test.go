package e2e_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

// TestClusterMemberAlone starts nodes of a cluster without --cluster. If the others have continued
// without the node, it must refuse to start, because it would reuse their ids for other messages.
// The last node of a cluster must start alone. When the cluster runs again, the other node must
// copy the messages that this one has accepted meanwhile.
func TestClusterMemberAlone(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	n1, n2 := c.Nodes[0], c.Nodes[1]
	sent := n1.PublishNumbers("a", 1, 5)
	n1.End()
	sent = append(sent, n2.PublishNumbers("a", 6, 10)...)

	p := parlor(t, "serve", "--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--data", n1.Data)
	if code, said := p.Wait().ExitCode(), p.Stderr.String(); code != cli.ExitUsage || !strings.Contains(said, "set --cluster") {
		t.Fatalf("start n1 alone: got exit code %d and %s, want a usage error that names --cluster", code, said)
	}

	c.WaitStable()
	n2.End()
	alone := nodetest.New(t, binary, clusterFlags...)
	alone.Name, alone.Data = "", n2.Data
	alone.Run()
	sent = append(sent, alone.PublishNumbers("a", 11, 15)...)
	alone.End()

	c.Run(n2, n1)
	c.WaitStable()
	sent = append(sent, n1.PublishNumbers("a", 16, 20)...)
	for _, n := range c.Nodes {
		got := n.History("a")
		if !slices.EqualFunc(got, sent, func(k nodetest.Message, r nodetest.Receipt) bool {
			return k.ID == r.ID && string(k.Data) == string(r.Data)
		}) {
			t.Errorf("%s has %v, want %v", n.Name, got, sent)
		}
	}
}
