package cluster_test

import (
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest"
)

func TestNodeInTroubleHoldsNothing(t *testing.T) {
	t.Parallel()
	n := three(t)
	leader := n.Leader()
	node := n.Node(leader)
	node.SetTrouble("its disk hangs")
	n.Eventually("another leader, and a ring without the node", func() bool {
		for _, name := range n.Running() {
			if v := n.Node(name).View(); v.Ring().Member(leader) != nil || v.Leader == leader || v.Leader == "" {
				return false
			}
		}
		return true
	})
	if why := node.Unready(); why == "" {
		t.Error("a node that is not in the ring says that it is ready")
	}
	for _, m := range n.Node(n.Leader()).Members() {
		if m.Name == leader && m.Trouble != "its disk hangs" {
			t.Errorf("%+v", m)
		}
	}
	node.SetTrouble("")
	n.Ring("n1", "n2", "n3")
	n.Eventually("the node is ready", func() bool { return node.Unready() == "" })
}

func TestWaitingNamesWhoIsMissing(t *testing.T) {
	t.Parallel()
	n := clustertest.New(t, nil, "n1", "n2", "n3")
	n.Start("n1", "n2")
	n.Eventually("two are here", func() bool { return strings.Contains(n.Node("n1").Waiting(), "2 of 3 nodes are in contact: n1, n2") })
	n.Start("n3")
	n.ReportDone("n1", "n2", "n3")
	n.Ring("n1", "n2", "n3")
	n.Eventually("nobody is missing", func() bool { return n.Node("n1").Waiting() == "" && n.Node("n1").Unready() == "" })
	n.Kill("n2", "n3")
	n.Eventually("two are missing", func() bool {
		why := n.Node("n1").Waiting()
		return strings.Contains(why, "2 of the 3 nodes that vote are missing: n2 (for ") && strings.Contains(why, ", n3 (for ")
	})
	n.Eventually("the node is not ready", func() bool { return strings.Contains(n.Node("n1").Unready(), "are missing") })
}

// TestNodeThatSeemedCrashedReturns has a leader whose connections to a running node were refused.
func TestNodeThatSeemedCrashedReturns(t *testing.T) {
	t.Parallel()
	n := three(t)
	leader, other := n.Node(n.Leader()), n.Node("n1")
	if other == leader {
		other = n.Node("n2")
	}
	before := leader.View().Ring().Version()
	n.Eventually("a ring without the node", func() bool {
		leader.BelieveCrashed(other.Config.Node, other.Config.Incarnation)
		return leader.View().Ring().Version() > before
	})
	n.Ring("n1", "n2", "n3")
}
