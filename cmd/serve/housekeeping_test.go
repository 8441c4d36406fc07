package serve

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/ports"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// TestGossipKeysAreReadAgain replaces the gossip key of a node that has no certificate. Then a node
// that has only the new key can form a cluster with it.
func TestGossipKeysAreReadAgain(t *testing.T) {
	file := writeFile(t, "gossip.key", strings.Repeat("aa", 32))
	address := ports.Local(ports.Take(t))
	first := start(t, Program{}, "--cluster", address, "--expect", "2", "--gossip-key-file", file)

	if err := os.WriteFile(file, []byte(strings.Repeat("bb", 32)), 0o600); err != nil {
		t.Fatal(err)
	}
	first.node.refreshKeys()

	second := start(t, Program{}, "--node", "n2", "--cluster", ports.Local(ports.Take(t)), "--join", address, "--expect", "2", "--gossip-key-file", file)
	wait.Until(t, "the node with the new key is in the cluster", second.node.cluster.Quorate)
}

// TestNoWarningWithoutGossipKeys has a node with a certificate, but without a file of gossip keys.
func TestNoWarningWithoutGossipKeys(t *testing.T) {
	dir := certDir(t, "n1")
	r := start(t, Program{}, "--cluster", ports.Local(ports.Take(t)), "--cluster-ca", filepath.Join(dir, "ca.pem"),
		"--cluster-cert", filepath.Join(dir, "n1.pem"), "--cluster-key", filepath.Join(dir, "n1-key.pem"))
	r.node.refreshKeys()
	if log := r.stop().stderr; strings.Contains(log, "can't use the new") {
		t.Errorf("the log has a warning about keys, want none:\n%s", log)
	}
}

// TestExpiryIsLogged follows a certificate from three days before its end until two hours after it.
func TestExpiryIsLogged(t *testing.T) {
	var out strings.Builder
	log, end := slog.New(slog.NewTextHandler(&out, nil)), time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	for now := end.Add(-72*time.Hour + time.Second); now.Before(end.Add(2 * time.Hour)); now = now.Add(refreshInterval) {
		logExpiry(log, now, end, 36*time.Hour, "it", "renew it")
	}
	soon := strings.Count(out.String(), `level=WARN msg="it expires soon"`)
	expired := strings.Count(out.String(), `level=ERROR msg="it has expired" at=2030-01-02T03:04:05Z`)
	if soon != 2 || expired != 2 || strings.Count(out.String(), "\n") != 4 {
		t.Errorf("got %d warnings and %d errors, want two of each:\n%s", soon, expired, &out)
	}
}
