package cluster_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/cluster/clustertest"
)

// TestMembersAndMetrics checks what operators see of a killed node, a full member and a new node.
func TestMembersAndMetrics(t *testing.T) {
	t.Parallel()
	registry := prometheus.NewRegistry()
	n := clustertest.New(t, func(c *cluster.Config) {
		c.HTTP = "http://" + c.Node
		if c.Node == "n1" {
			c.Registerer = registry
		}
	}, "n1", "n2")
	n.Start("n1", "n2")
	n.ReportDone("n1", "n2")
	n.Ring("n1", "n2")
	front := n.Add("f1")
	front.Config.Roles, front.Config.HTTP = []cluster.Role{cluster.RoleFront}, "http://f1"
	n.Start("f1")
	n.Ring("f1", "n1", "n2")
	leader := n.Leader()
	n.Eventually("n1 knows all members", func() bool {
		var all []string
		for _, m := range n.Node("n1").Members() {
			all = append(all, fmt.Sprint(m.Name, " ", m.State, " ", m.HTTP, " ", m.Roles))
			if m.Self != (m.Name == "n1") || m.Leader != (m.Name == leader) || m.Address == "" || m.Life != 1 {
				return false
			}
			if !m.Voter || m.Handover != (m.Name != "f1") {
				return false
			}
		}
		return strings.Join(all, ", ") == "f1 full http://f1 [front], n1 full http://n1 [front room], n2 full http://n2 [front room]"
	})
	n.Eventually("the metrics show ring 2 without a handover", func() bool {
		return gauge(t, registry, "parlor_cluster_ring_version") == 2 &&
			gauge(t, registry, "parlor_cluster_rings_unretired") == 1 &&
			gauge(t, registry, "parlor_cluster_handover_pending") == 0
	})
	n.Kill("n2", "f1")
	n.Eventually("the killed nodes are shown as dead", func() bool {
		m := n.Node("n1").Members()
		return m[1].State == "full" && m[0].State == "dead" && m[2].State == "dead" && m[2].HTTP == ""
	})
	n.Kill("n1")
	if all, err := registry.Gather(); err != nil || len(all) > 0 {
		t.Fatalf("%d metrics remain after Close, %v", len(all), err)
	}
}

// TestMetricsDuringStart reads each metric as soon as it is registered. After a restart the node knows
// its ring from the disk, so the metric quorate asks Raft, which must be open by then.
func TestMetricsDuringStart(t *testing.T) {
	t.Parallel()
	n := clustertest.New(t, func(c *cluster.Config) { c.Registerer = scrapingRegistry{prometheus.NewRegistry()} }, "n1")
	n.Node("n1").Config.Join = nil // so that it does not wait for other nodes
	for range 2 {
		n.Start("n1")
		n.Ring("n1")
		n.Kill("n1")
	}
}

// scrapingRegistry gathers all metrics after each registration.
type scrapingRegistry struct{ *prometheus.Registry }

func (r scrapingRegistry) Register(c prometheus.Collector) error {
	if err := r.Registry.Register(c); err != nil {
		return err
	}
	_, err := r.Gather()
	return err
}

// gauge returns the value of a gauge.
func gauge(t *testing.T, registry *prometheus.Registry, name string) float64 {
	t.Helper()
	all, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range all {
		if f.GetName() == name {
			return f.GetMetric()[0].GetGauge().GetValue()
		}
	}
	t.Fatalf("no %s", name)
	return 0
}
