package deploy_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// TestFiles builds the program once for all tests.
func TestFiles(t *testing.T) {
	t.Parallel()
	program := proctest.Build(t, "../../cmd/parlor")
	keys := makeKeys(t, program)
	token := makeToken(t, program, keys)
	for name, test := range map[string]func(*testing.T, setup){
		"nginx":      testNginx,
		"haproxy":    testHAProxy,
		"systemd":    testSystemd,
		"compose":    testCompose,
		"kubernetes": testKubernetes,
		"metrics":    testMetrics,
		"vocabulary": testFlagNames,
	} {
		t.Run(name, func(t *testing.T) { t.Parallel(); test(t, setup{program, keys, token}) })
	}
}

// setup is what all tests share.
type setup struct {
	program string
	keys    string // folder of all nodes' keys
	token   string // that allows everything
}

// makeKeys makes the files of three nodes with the commands of README.md, and returns their folder.
func makeKeys(t *testing.T, program string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "keys")
	proctest.Run(t, program, "cert", "--out", dir, "n1", "n2", "n3")
	proctest.Run(t, program, "token", "secret", "--out", filepath.Join(dir, "tokens.key"))
	return dir
}

// makeToken makes a token with the command of README.md.
func makeToken(t *testing.T, program, keys string) string {
	t.Helper()
	key := filepath.Join(keys, "tokens.key")
	return strings.TrimSpace(proctest.Run(t, program, "token", "--key-file", key, "--sub", "ada", "--subscribe", "*", "--publish", "*"))
}

// startNodes starts a cluster with certificates, and without tokens.
func startNodes(t *testing.T, with setup, size int, flags ...string) *nodetest.Cluster {
	t.Helper()
	all := append([]string{
		"serve",
		"--cluster-cert", filepath.Join(with.keys, "{node}.pem"), "--cluster-key", filepath.Join(with.keys, "{node}-key.pem"),
		"--cluster-ca", filepath.Join(with.keys, "ca.pem"), "--gossip-key-file", filepath.Join(with.keys, "gossip.key"),
	}, flags...)
	return nodetest.StartCluster(t, with.program, size, all...)
}

// adapted writes a copy of a file with some replacements, and returns its path. The file must
// contain all texts that are replaced.
func adapted(t *testing.T, file string, oldnew ...string) string {
	t.Helper()
	text := read(t, file)
	for i := 0; i < len(oldnew); i += 2 {
		if !strings.Contains(text, oldnew[i]) {
			t.Fatalf("%s has no %q", file, oldnew[i])
		}
		text = strings.ReplaceAll(text, oldnew[i], oldnew[i+1])
	}
	path := filepath.Join(t.TempDir(), file)
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func read(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
