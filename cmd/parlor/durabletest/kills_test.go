package durabletest

import (
	"encoding/json"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// kills is how often an owner is killed. On an idle machine this takes about as long as the suite.
const kills = 10

// TestOwnersAreKilled runs the conformance suite and the protocol's own clients against one node of a
// cluster, while the others, which own most of the streams, are killed one after the other.
// Requests wait for the new owner. Tests of the suite that give up earlier than that may try again.
func TestOwnersAreKilled(t *testing.T) {
	t.Parallel()
	installScripts(t)
	goClient := buildGoClient(t)
	all := nodetest.StartCluster(t, parlor, axes.Nodes(t), "serve")
	front := all.Nodes[0]
	clients := []*protocolClient{
		startClient(t, front, ownedBy(all, 1, "typescript"), "node", filepath.Join(scripts(), "client.mjs")),
		startClient(t, front, ownedBy(all, 2, "go"), goClient),
	}
	conformance := proctest.Start(t, suite(t, front, "--retry=3", "--reporter=verbose"))
	for i := range kills {
		victim := all.Nodes[1+i%(len(all.Nodes)-1)]
		victim.Kill()
		victim.Run()
		all.WaitStable()
	}
	for _, c := range clients {
		c.check(t, all.Nodes)
	}
	if code, err := conformance.Process.Wait(t.Context()); code != 0 || err != nil {
		t.Errorf("the conformance suite failed: %v\n%s", err, conformance.Printed())
	}
}

// buildGoClient builds the program in .ci/goclient. It is a module of its own, so that Parlor does
// not depend on the protocol's client.
func buildGoClient(t *testing.T) string {
	t.Helper()
	source, err := filepath.Abs("../../../.ci/goclient")
	if err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "-C", source, "mod", "download").CombinedOutput(); err != nil {
		t.Skipf("the protocol's Go client can't be downloaded: %v: %.300s", err, out)
	}
	return proctest.Build(t, source)
}

// protocolClient is a program that appends numbers to a stream, and follows it, until its input ends.
type protocolClient struct {
	*proctest.Process
	path  string
	input io.Closer
}

func startClient(t *testing.T, n *nodetest.Node, path, program string, args ...string) *protocolClient {
	t.Helper()
	cmd := proctest.Command(t, program, append(args, n.URL("/v1/stream/"+path))...)
	cmd.Env = append(cmd.Env, clientEnv(t, n)...)
	input, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	return &protocolClient{proctest.Start(t, cmd), path, input}
}

// check ends the client, and checks that its readers and all nodes have what it has appended.
func (c *protocolClient) check(t *testing.T, all []*nodetest.Node) {
	t.Helper()
	_ = c.input.Close() // fails only if the client has ended, which is checked next
	if !c.Wait().Success() {
		t.Errorf("%s: the client failed: %s", c.path, c.Printed())
		return
	}
	var lists [][]int
	if err := json.Unmarshal([]byte(c.Stdout.String()), &lists); err != nil || len(lists) != 3 {
		t.Fatalf("%s: the client wrote %s: %v, want three lists", c.path, c.Printed(), err)
	}
	for _, n := range all {
		got, err := read[int](t.Context(), newClient(n), c.path, nodes.CatchUp)
		if err != nil {
			t.Error(err)
		}
		lists = append(lists, got)
	}
	for i, got := range lists[1:] {
		if !slices.Equal(got, lists[0]) {
			t.Errorf("%s: reader %d got %d numbers, which are not the %d that were appended", c.path, i, len(got), len(lists[0]))
		}
	}
	t.Logf("%s has %d numbers", c.path, len(lists[0]))
}
