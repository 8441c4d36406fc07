package e2e_test

import (
	"flag"
	"os"
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// binary is the program under test.
var binary string

func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() && flag.Lookup("test.run").Value.String() == "" {
		_ = flag.Set("test.run", "^TestStory") // the flag takes any text
	}
	os.Exit(proctest.Main(m, func(dir string) (err error) {
		binary, err = proctest.BuildIn(dir, "github.com/parlor-sse/parlor/cmd/parlor")
		return err
	}))
}

// parlor starts the program under test.
func parlor(t *testing.T, args ...string) *proctest.Process {
	t.Helper()
	return proctest.Start(t, proctest.Command(t, binary, args...))
}

// newNode returns a single node that does not run yet.
func newNode(t *testing.T, flags ...string) *nodetest.Node {
	t.Helper()
	return nodetest.New(t, binary, append([]string{"serve"}, flags...)...)
}

// start starts a single node.
func start(t *testing.T, flags ...string) *nodetest.Node {
	t.Helper()
	return nodetest.Start(t, binary, append([]string{"serve"}, flags...)...)
}

// clusterFlags are for tests that check every message. The history holds all messages. Updates are
// frequent, so that readers never wait long for an event.
var clusterFlags = []string{"serve", "--history", "1000", "--update", "100ms"}

// newCluster returns a cluster that does not run yet.
func newCluster(t *testing.T, size int) *nodetest.Cluster {
	t.Helper()
	return nodetest.NewCluster(t, binary, size, clusterFlags...)
}

// startCluster starts a cluster and waits until all of its nodes hold rooms.
func startCluster(t *testing.T, size int, flags ...string) *nodetest.Cluster {
	t.Helper()
	return nodetest.StartCluster(t, binary, size, slices.Concat(clusterFlags, flags)...)
}

// setFlag changes the value of a flag that the node already has.
func setFlag(n *nodetest.Node, flag, value string) {
	n.T.Helper()
	i := slices.Index(n.Flags, flag)
	if i < 0 {
		n.T.Fatalf("%s has no flag %s: %q", n.Name, flag, n.Flags)
	}
	n.Flags = slices.Clone(n.Flags)
	n.Flags[i+1] = value
}
