package durabletest

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestConformance runs the conformance suite of the protocol, whose version is in package.json,
// against one node.
func TestConformance(t *testing.T) {
	t.Parallel()
	installScripts(t)
	out, err := suite(t, nodetest.Start(t, parlor, "serve")).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("%s", out)
}

// suite returns the command that runs the conformance suite against a node. One of its tests compares
// 100,000 bytes one by one, which takes a minute on a busy machine.
func suite(t *testing.T, n *nodetest.Node, flags ...string) *exec.Cmd {
	flags = append([]string{"run", fmt.Sprintf("--testTimeout=%d", 4*wait.Timeout.Milliseconds())}, flags...)
	vitest := proctest.Command(t, filepath.Join(scripts(), "node_modules", ".bin", "vitest"), flags...)
	vitest.Dir = scripts()
	vitest.Env = append(vitest.Env, "SERVER_URL="+n.URL(""), "NO_COLOR=1")
	vitest.Env = append(vitest.Env, clientEnv(t, n)...)
	return vitest
}

// clientEnv returns the variables with which programs in JavaScript and Go trust the certificate of a
// node, and with which the scripts use the test's kind of connection.
func clientEnv(t *testing.T, n *nodetest.Node) []string {
	return []string{"NODE_EXTRA_CA_CERTS=" + n.Certificate, "SSL_CERT_FILE=" + n.Certificate, "TEST_CONNECTION=" + string(axes.ConnectionOf(t))}
}

// installScripts installs what the scripts import. It skips the test if npm is missing or can't do
// that.
func installScripts(t *testing.T) {
	t.Helper()
	proctest.LookPath(t, "npm", "npm")
	if err := install(); err != nil {
		t.Skip(err)
	}
}

// scripts returns a directory with the scripts from testdata.
func scripts() string { return filepath.Join(shared, "scripts") }

var install = sync.OnceValue(func() error {
	if out, err := exec.Command("npm", "install", "--prefer-offline", "--no-audit", "--no-fund", "--prefix", scripts()).CombinedOutput(); err != nil {
		return fmt.Errorf("npm can't install the protocol's packages: %w: %.300s", err, out)
	}
	return nil
})
