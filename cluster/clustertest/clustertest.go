// Package clustertest is for Parlor's own use: it runs clusters of real nodes in one process, for
// tests.
package clustertest

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/cluster/certs"
	"github.com/parlor-sse/parlor/cluster/clustertest/ports"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// Net is a set of nodes that know each other's addresses. Only the test's goroutine may use it.
type Net struct {
	t           testing.TB
	nodes       []*Node
	incarnation uint64 // the last incarnation of a process
}

// Node is a node of a Net.
type Node struct {
	*cluster.Cluster // nil while the node is stopped
	Config           cluster.Config

	stop chan struct{} // ends the goroutine of ReportDone
	wait sync.WaitGroup
}

// New returns stopped nodes with these names. Each one joins all of them and expects a cluster of
// this size. The function change, if not nil, may change the configuration of a node. At the end of
// the test, all nodes are closed.
func New(t testing.TB, change func(*cluster.Config), names ...string) *Net {
	n := &Net{t: t, incarnation: uint64(time.Now().UnixNano())}
	var join []string
	for _, name := range names {
		node := n.add(name)
		join = append(join, node.Config.Bind)
	}
	for _, node := range n.nodes {
		node.Config.Join = join
		node.Config.Expect = len(names)
		if change != nil {
			change(&node.Config)
		}
	}
	t.Cleanup(n.Close)
	return n
}

func (n *Net) add(name string) *Node {
	cfg := cluster.DefaultConfig()
	cfg.Node = name
	cfg.Bind = ports.Local(ports.Take(n.t))
	cfg.Dir = n.t.TempDir()
	cfg.Name = n.t.Name()
	cfg.Life = 1
	cfg.Logger = slog.New(slog.NewTextHandler(logWriter{n.t}, &slog.HandlerOptions{Level: slog.LevelInfo})).With("node", name)
	node := &Node{Config: cfg}
	n.nodes = append(n.nodes, node)
	return node
}

// Add adds a stopped node, which joins the others and expects no new cluster.
func (n *Net) Add(name string) *Node {
	var join []string
	for _, o := range n.nodes {
		join = append(join, o.Config.Bind)
	}
	node := n.add(name)
	node.Config.Join = join
	return node
}

// Node returns the node with this name.
func (n *Net) Node(name string) *Node {
	n.t.Helper()
	i := slices.IndexFunc(n.nodes, func(o *Node) bool { return o.Config.Node == name })
	if i < 0 {
		n.t.Fatalf("there is no node %q", name)
	}
	return n.nodes[i]
}

// Start starts the nodes. They keep their disks and get new incarnations.
func (n *Net) Start(names ...string) {
	n.t.Helper()
	for _, name := range names {
		node := n.Node(name)
		n.incarnation++
		node.Config.Incarnation = n.incarnation
		c, err := cluster.Open(node.Config)
		if err != nil {
			n.t.Fatalf("start %s: %v", name, err)
		}
		node.Cluster = c
		node.stop = make(chan struct{})
	}
}

// ReportDone lets running nodes report for each ring that they have handed over and copied all rooms,
// like nodes without rooms.
func (n *Net) ReportDone(names ...string) {
	for _, name := range names {
		node := n.Node(name)
		c, stop := node.Cluster, node.stop
		node.wait.Go(func() {
			for {
				v, changed := c.Watch()
				if v != nil {
					c.Done(v.Ring().Version())
					c.CaughtUp(v.Ring().Version())
				}
				select {
				case <-changed:
				case <-stop:
					return
				}
			}
		})
	}
}

// Kill stops nodes without a message to the others, like a crash.
func (n *Net) Kill(names ...string) {
	n.t.Helper()
	for _, name := range names {
		node := n.Node(name)
		if node.Cluster == nil {
			continue
		}
		close(node.stop)
		node.wait.Wait()
		if err := node.Cluster.Close(); err != nil {
			n.t.Errorf("close %s: %v", name, err)
		}
		node.Cluster = nil
	}
}

// NextLife gives the stores of stopped nodes a new incarnation, like a crash that may have lost
// data.
func (n *Net) NextLife(names ...string) {
	for _, name := range names {
		n.Node(name).Config.Life++
	}
}

// Running returns the names of the running nodes.
func (n *Net) Running() []string {
	var names []string
	for _, node := range n.nodes {
		if node.Cluster != nil {
			names = append(names, node.Config.Node)
		}
	}
	return names
}

// Close stops all nodes.
func (n *Net) Close() { n.Kill(n.Running()...) }

// Eventually waits until ok returns true. After the timeout it ends the test.
func (n *Net) Eventually(what string, ok func() bool) {
	n.t.Helper()
	wait.Eventually(n.t, what, func() error {
		if !ok() {
			return errors.New(n.String())
		}
		return nil
	})
}

// Ring waits until all running nodes know only one ring, with exactly these members in the format
// of Describe, and are in contact with a leader.
func (n *Net) Ring(members ...string) {
	n.t.Helper()
	slices.Sort(members)
	n.Eventually(fmt.Sprintf("a ring of %v", members), func() bool {
		for _, name := range n.Running() {
			c := n.Node(name).Cluster
			v := c.View()
			if v == nil || len(v.Rings) != 1 || !slices.Equal(Describe(v.Ring()), members) || !c.Quorate() {
				return false
			}
		}
		return true
	})
}

// Describe returns the names of a ring's members, with their states unless they are full members.
func Describe(r *cluster.Ring) []string {
	var all []string
	for _, m := range r.Members() {
		s := m.Name
		if m.State != cluster.StateFull {
			s += ":" + m.State.String()
		}
		all = append(all, s)
	}
	return all
}

// Leader waits until all running nodes know the same leader, and returns its name.
func (n *Net) Leader() string {
	n.t.Helper()
	var leader string
	n.Eventually("a leader", func() bool {
		leader = ""
		for _, name := range n.Running() {
			v := n.Node(name).View()
			if v == nil || v.Leader == "" || leader != "" && v.Leader != leader {
				return false
			}
			leader = v.Leader
		}
		return slices.Contains(n.Running(), leader)
	})
	return leader
}

// String returns what the running nodes know.
func (n *Net) String() string {
	var b strings.Builder
	for _, name := range n.Running() {
		c := n.Node(name).Cluster
		fmt.Fprintf(&b, "\n%s: quorate %v", name, c.Quorate())
		if v := c.View(); v != nil {
			fmt.Fprintf(&b, ", leader %q", v.Leader)
			for _, r := range v.Rings {
				fmt.Fprintf(&b, ", ring %d %v", r.Version(), Describe(r))
			}
		}
	}
	return b.String()
}

// logWriter writes a log to a test's output.
type logWriter struct{ t testing.TB }

func (w logWriter) Write(b []byte) (int, error) {
	w.t.Logf("%s", strings.TrimSuffix(string(b), "\n"))
	return len(b), nil
}

// Authority signs the certificates of nodes.
type Authority struct {
	t testing.TB
	a *certs.Authority
}

// NewAuthority returns a new authority.
func NewAuthority(t testing.TB) Authority {
	t.Helper()
	a, err := certs.NewAuthority(time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	return Authority{t, a}
}

// Issue returns the identity of a node. Its files are in a temporary folder of the test.
func (a Authority) Issue(node string) *certs.Identity {
	a.t.Helper()
	cert, key, err := a.a.Issue(node, time.Now(), time.Hour)
	ca, _, caErr := a.a.PEM()
	if err := errors.Join(err, caErr); err != nil {
		a.t.Fatal(err)
	}
	dir := a.t.TempDir()
	write := func(name string, b []byte) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, b, 0o600); err != nil {
			a.t.Fatal(err)
		}
		return path
	}
	id, err := certs.Load(write("cert.pem", cert), write("key.pem", key), write("ca.pem", ca), node)
	if err != nil {
		a.t.Fatal(err)
	}
	return id
}
