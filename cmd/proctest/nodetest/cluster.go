package nodetest

import (
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/cluster/clustertest/ports"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// Cluster is a cluster of the nodes n1 to nN, on loopback.
type Cluster struct {
	Nodes []*Node
	T     *testing.T
}

// StartCluster starts a program on that many nodes, and returns when all of them hold rooms. All
// nodes get the flags; {node} in them stands for the node's name.
func StartCluster(t *testing.T, program string, size int, flags ...string) *Cluster {
	t.Helper()
	return StartClusterWithToken(t, program, "", size, flags...)
}

// StartClusterWithToken is StartCluster for nodes that need a token. All requests send this token,
// so it has to allow everything.
func StartClusterWithToken(t *testing.T, program, token string, size int, flags ...string) *Cluster {
	t.Helper()
	c := NewCluster(t, program, size, flags...)
	for _, n := range c.Nodes {
		n.Token = token
	}
	c.Run(c.Nodes...)
	c.WaitStable()
	return c
}

// NewCluster is like StartCluster, but the nodes do not run yet.
func NewCluster(t *testing.T, program string, size int, flags ...string) *Cluster {
	t.Helper()
	c := &Cluster{T: t}
	var all []*nodes.Node
	for i := range size {
		n := New(t, program, flags...)
		n.Name, n.Cluster = fmt.Sprintf("n%d", i+1), ports.Local(ports.Take(t))
		for f := range n.Flags {
			n.Flags[f] = strings.ReplaceAll(n.Flags[f], "{node}", n.Name)
		}
		c.Nodes, all = append(c.Nodes, n), append(all, &n.Node)
	}
	nodes.Join(all...)
	return c
}

// Run starts nodes that need each other to get ready, and returns when they serve.
func (c *Cluster) Run(these ...*Node) {
	c.T.Helper()
	for _, n := range these {
		n.launch()
	}
	for _, n := range these {
		n.waitReady()
	}
}

// KillAll kills all nodes at the same time, like a power failure.
func (c *Cluster) KillAll() {
	c.T.Helper()
	for _, n := range c.Nodes {
		n.Interrupt(os.Kill)
	}
	for _, n := range c.Nodes {
		n.Wait()
	}
}

// WaitStable waits until exactly the nodes that serve are the members of the cluster, and have
// handed over all rooms. A node that was killed must have come back with a new life.
func (c *Cluster) WaitStable() (ring actors.RingInfo) {
	c.T.Helper()
	ctx, serving := wait.Context(c.T), c.Serving()
	wait.Eventually(c.T, "the nodes that serve are one cluster", func() (err error) {
		rings := make(map[string]actors.RingInfo)
		for _, n := range serving {
			if ring, err = n.Ring(ctx); err != nil {
				return err
			}
			rings[n.Name] = ring
		}
		for _, n := range serving {
			switch m := Member(ring, n.Name); {
			case m == nil || !m.Voter:
				return fmt.Errorf("%s is %+v, want a voter", n.Name, m)
			case n.crashed && m.Life == n.life:
				return fmt.Errorf("%s still has the life %d, want a new one after its crash", n.Name, n.life)
			}
		}
		return nodes.CheckStable(rings)
	})
	for _, n := range serving {
		n.life, n.crashed = Member(ring, n.Name).Life, false
	}
	c.T.Logf("ring %d with %d members is stable", ring.Version, len(ring.Members))
	return ring
}

// Member returns the entry of a node in a ring, or nil.
func Member(ring actors.RingInfo, name string) *actors.MemberInfo {
	i := slices.IndexFunc(ring.Members, func(m actors.MemberInfo) bool { return m.Name == name })
	if i < 0 {
		return nil
	}
	return &ring.Members[i]
}

// Serving returns the nodes that can be expected to serve.
func (c *Cluster) Serving() []*Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n *Node) bool { return !n.serving.Load() })
}

// Any returns a node that can be expected to serve.
func (c *Cluster) Any() *Node { return c.Serving()[0] }

// Others returns all nodes but these, in their order.
func (c *Cluster) Others(but ...*Node) []*Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n *Node) bool { return slices.Contains(but, n) })
}

// Owner waits until a running node owns the room, and returns this node.
func (c *Cluster) Owner(kind, room string) (owner *Node) {
	c.T.Helper()
	path := "/rooms/" + room + "?" + url.Values{"kind": {kind}}.Encode()
	wait.Eventually(c.T, "a node that runs owns "+room, func() error {
		var info actors.RoomInfo
		if err := c.Any().Fetch(c.T.Context(), http.MethodGet, path, "", "", &info); err != nil {
			return err
		}
		if owner = c.find(info.Owner); owner == nil || !owner.Running() {
			return fmt.Errorf("its owner is %q", info.Owner)
		}
		return nil
	})
	return owner
}

// UsualOwner computes which node owns a room while all nodes run. Unlike Owner, it also works for
// private kinds.
func (c *Cluster) UsualOwner(kind, room string) *Node {
	c.T.Helper()
	var members []cluster.Member
	for _, n := range c.Nodes {
		members = append(members, cluster.Member{Name: n.Name, Roles: []cluster.Role{cluster.RoleRoom}})
	}
	ring, err := cluster.NewRing(1, members)
	if err != nil {
		c.T.Fatal(err)
	}
	return c.find(ring.Owner(kind, room).Name)
}

// RoomOf returns a room of the default kind that the node owns.
func (c *Cluster) RoomOf(n *Node) string {
	c.T.Helper()
	for i := range 1000 {
		if room := fmt.Sprintf("room%d", i); c.Owner(actors.DefaultKind, room) == n {
			return room
		}
	}
	c.T.Fatalf("%s owns none of 1,000 rooms", n.Name)
	return ""
}

func (c *Cluster) find(name string) *Node {
	for _, n := range c.Nodes {
		if n.Name == name {
			return n
		}
	}
	return nil
}
