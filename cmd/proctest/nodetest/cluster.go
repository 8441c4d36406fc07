package nodetest

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/ports"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// Cluster is a cluster of the nodes n1 to nN, on loopback. Only the test's goroutine may call its
// methods.
type Cluster struct {
	Nodes []*Node
	t     *testing.T
}

// StartCluster starts a program on that many nodes, and returns when all of them
// hold rooms. Flags count for all; {node} in them stands for the node's name.
func StartCluster(t *testing.T, program string, size int, flags ...string) *Cluster {
	t.Helper()
	return StartClusterWithToken(t, program, "", size, flags...)
}

// StartClusterWithToken is StartCluster for nodes that need a token. All requests send this token,
// so it has to allow everything.
func StartClusterWithToken(t *testing.T, program, token string, size int, flags ...string) *Cluster {
	t.Helper()
	c := &Cluster{t: t}
	var all []*nodes.Node
	for i := range size {
		n := newNode(t, program, fmt.Sprintf("n%d", i+1), flags)
		n.Token, n.Node.Cluster = token, ports.Local(ports.Take(t))
		for f := range n.Flags {
			n.Flags[f] = strings.ReplaceAll(n.Flags[f], "{node}", n.Name)
		}
		c.Nodes, all = append(c.Nodes, n), append(all, &n.Node)
	}
	nodes.Join(all...)
	for _, n := range c.Nodes {
		n.launch()
	}
	for _, n := range c.Nodes {
		n.must(n.Ready(wait.Context(t)))
	}
	c.Settle()
	return c
}

// Settle waits until the running nodes agree that exactly they hold rooms, and all rooms are handed
// over.
func (c *Cluster) Settle() {
	c.t.Helper()
	ctx := wait.Context(c.t)
	wait.Eventually(c.t, "the nodes are one cluster", func() (err error) {
		rings := make(map[string]actors.RingInfo)
		for _, n := range c.running() {
			if rings[n.Name], err = n.Ring(ctx); err != nil {
				return err
			}
		}
		return nodes.Settled(rings)
	})
}

func (c *Cluster) running() []*Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n *Node) bool { return !n.Running() })
}

// Owner waits until a running node owns the room, and returns this node.
func (c *Cluster) Owner(kind, room string) *Node {
	c.t.Helper()
	var owner *Node
	path := "/rooms/" + room + "?" + url.Values{"kind": {kind}}.Encode()
	wait.Eventually(c.t, "a node that runs owns "+room, func() error {
		var info actors.RoomInfo
		if err := c.running()[0].Fetch(wait.Context(c.t), http.MethodGet, path, "", "", &info); err != nil {
			return err
		}
		i := slices.IndexFunc(c.Nodes, func(n *Node) bool { return n.Name == info.Owner })
		if i < 0 || !c.Nodes[i].Running() {
			return fmt.Errorf("its owner is %q", info.Owner)
		}
		owner = c.Nodes[i]
		return nil
	})
	return owner
}

// Others returns all nodes but these, in their order.
func (c *Cluster) Others(but ...*Node) []*Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n *Node) bool { return slices.Contains(but, n) })
}
