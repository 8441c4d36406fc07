package gossip_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/cluster/clustertest/leaks"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cluster/gossip"
)

func TestMain(m *testing.M) { leaks.Main(m) }

// node is a Gossip with its log and metrics.
type node struct {
	*gossip.Gossip
	t        *testing.T
	log      *logBuffer
	registry *prometheus.Registry
}

// config returns a configuration for the node with this name. Its times are the defaults, but it
// contacts seeds more often.
func config(name string, join ...string) gossip.Config {
	return gossip.Config{
		Name: name, Bind: "127.0.0.1:0", Join: join, Label: "test",
		RejoinEvery: 400 * time.Millisecond,
		Meta:        gossip.Meta{Started: 1, Roles: gossip.RoleFront | gossip.RoleRoom},
	}
}

// open opens a node. It is closed at the end of the test.
func open(t *testing.T, cfg gossip.Config) *node {
	t.Helper()
	n := &node{t: t, log: new(logBuffer), registry: prometheus.NewRegistry()}
	cfg.Logger = slog.New(slog.NewTextHandler(n.log, nil))
	cfg.Registerer = n.registry
	g, err := gossip.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	n.Gossip = g
	t.Cleanup(func() {
		g.Close()
		if t.Failed() {
			t.Logf("log of %s:\n%s", cfg.Name, n.log.String())
		}
	})
	return n
}

// trio opens the nodes a, b and c, and waits until they know each other.
func trio(t *testing.T, change func(*gossip.Config)) (a, b, c *node) {
	t.Helper()
	all := make([]*node, 3)
	var join []string
	for i, name := range []string{"a", "b", "c"} {
		cfg := config(name, join...)
		if change != nil {
			change(&cfg)
		}
		all[i] = open(t, cfg)
		join = []string{all[0].Address()}
	}
	for _, n := range all {
		n.sees("a", "b", "c")
	}
	return all[0], all[1], all[2]
}

// sees waits until n has exactly these peers.
func (n *node) sees(names ...string) {
	n.t.Helper()
	want := strings.Join(names, " ")
	wait.Eventually(n.t, "the peers are "+want, func() error {
		if got := n.names(); got != want {
			return fmt.Errorf("they are %s", got)
		}
		return nil
	})
}

func (n *node) names() string {
	var names []string
	for _, p := range n.Peers() {
		names = append(names, p.Name)
	}
	return strings.Join(names, " ")
}

// peer returns a living peer of n.
func (n *node) peer(name string) (gossip.Peer, bool) {
	for _, p := range n.Peers() {
		if p.Name == name {
			return p, true
		}
	}
	return gossip.Peer{}, false
}

// gone returns a peer of n that is gone.
func (n *node) gone(name string) (gossip.Departed, bool) {
	for _, d := range n.Gone() {
		if d.Name == name {
			return d, true
		}
	}
	return gossip.Departed{}, false
}

// counts waits until the metric with this label has at least the value min.
func (n *node) counts(metric, label string, min float64) {
	n.t.Helper()
	wait.Until(n.t, metric+" "+label+" rises", func() bool { return n.count(metric, label) >= min })
}

func (n *node) count(metric, label string) float64 {
	families, err := n.registry.Gather()
	if err != nil {
		n.t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() != "parlor_gossip_"+metric {
			continue
		}
		for _, m := range f.GetMetric() {
			if label == "" || m.GetLabel()[0].GetValue() == label {
				return m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	return 0
}

// logBuffer records the log.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *logBuffer) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// lines returns the number of lines that contain part.
func (l *logBuffer) lines(part string) int {
	n := 0
	for line := range strings.Lines(l.String()) {
		if strings.Contains(line, part) {
			n++
		}
	}
	return n
}

// quiet returns a logger for nodes that do not open.
func (n *node) quiet() *slog.Logger { return slog.New(slog.DiscardHandler) }
