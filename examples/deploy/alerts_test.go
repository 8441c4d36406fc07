package deploy_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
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
	port := ports.Take(t)
	nobody := ports.Local(port + 3)
	_, line := proctest.StartReady(t, proctest.Command(t, with.program, "serve", "--data", t.TempDir(),
		"--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--ready-fd", proctest.ReadyFD,
		"--node", "n1", "--cluster", ports.Local(port), "--expect", "1", "--gossip-key-file", filepath.Join(with.keys, "gossip.key"),
		"--cluster-cert", filepath.Join(with.keys, "n1.pem"), "--cluster-key", filepath.Join(with.keys, "n1-key.pem"),
		"--cluster-ca", filepath.Join(with.keys, "ca.pem"),
		"--kafka-brokers", nobody, "--kafka-topic", "messages",
		"--webhook-url", "http://"+nobody+"/", "--webhook-key-file", filepath.Join(with.keys, "tokens.key")))
	var listen, admin string
	if _, err := fmt.Sscanf(line, "listen=%s admin=%s", &listen, &admin); err != nil {
		t.Fatalf("%q: %v", line, err)
	}
	get(t, "http://"+listen+"/health")
	var shown string
	wait.Until(t, "the request is counted", func() bool {
		shown = get(t, "http://"+admin+"/metrics")
		return strings.Contains(shown, "\nparlor_http_requests_total{")
	})
	return shown
}

// get returns the body of an answer with the status 200.
func get(t *testing.T, url string) string {
	t.Helper()
	client := http.Client{Timeout: wait.Timeout, Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s, %v\n%s", url, resp.Status, err, body)
	}
	return string(body)
}
