package deploy_test

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/ports"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest"
)

// TestAlerts checks the alert rules with promtool, and runs their tests.
func TestAlerts(t *testing.T) {
	t.Parallel()
	promtool := proctest.LookPath(t, "promtool", "prometheus")
	for _, args := range [][]string{{"check", "rules", "alerts.yaml"}, {"test", "rules", "alerts_test.yaml"}} {
		if out, err := exec.Command(promtool, args...).CombinedOutput(); err != nil {
			t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
}

// testMetrics starts a node with all features. It must have all metrics that the alerts and the
// dashboard use.
func testMetrics(t *testing.T, with setup) {
	if text := read(t, "dashboard.json"); !json.Valid([]byte(text)) {
		t.Error("dashboard.json is not JSON")
	}
	shown := metricsOf(t, with)
	name := regexp.MustCompile(`\b(parlor|process|go)_[a-z0-9_]+`)
	for _, file := range []string{"alerts.yaml", "dashboard.json"} {
		asked := name.FindAllString(read(t, file), -1)
		if len(asked) == 0 {
			t.Errorf("%s asks for no metrics", file)
		}
		for _, metric := range asked {
			if !regexp.MustCompile(`(?m)^` + metric + `[{ ]`).MatchString(shown) {
				t.Errorf("%s asks for %s, which a node does not have", file, metric)
			}
		}
	}
}

// metricsOf starts a cluster with one node, with unreachable servers for Kafka and the webhook, and
// returns its metrics after the first request.
func metricsOf(t *testing.T, with setup) string {
	nobody := ports.Local(ports.Take(t))
	n := startNodes(t, with, 1,
		"--kafka-brokers", nobody, "--kafka-topic", "messages",
		"--webhook-url", "http://"+nobody+"/", "--webhook-key-file", filepath.Join(with.keys, "tokens.key")).Any()
	n.Get("/health", nil)
	var shown string
	wait.Until(t, "the request is counted", func() bool {
		shown = n.AdminPage("/metrics")
		return strings.Contains(shown, "\nparlor_http_requests_total{")
	})
	return shown
}
