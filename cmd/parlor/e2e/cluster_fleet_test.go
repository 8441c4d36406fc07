package e2e_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/ports"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// fleet is a cluster of servers on this machine, with the names n1 to nN. Only the goroutine of the
// test may call its methods.
type fleet struct {
	t     *testing.T
	nodes []*node
}

// node is a node of a fleet. Its addresses and its data stay the same when it is started again.
type node struct {
	*server        // replaced by start
	name    string // static, as are the addresses
	public  string // address for clients
	cluster string // address for gossip

	life   uint64 // life of its store when settled last returned
	sudden bool   // it was killed, so it must come back with a new life

	mu   sync.Mutex
	away bool // guarded by mu; its streams may break
	run  int  // guarded by mu; how often it went away
}

// fleetFlags are for tests that check every message. The history holds all messages. Updates are
// frequent, so that readers never wait long for an event.
var fleetFlags = []string{"--history", "1000", "--update", "100ms"}

// newFleet returns a fleet of that size, with the same flags for all nodes. It does not start them.
func newFleet(t *testing.T, size int, flags ...string) *fleet {
	t.Helper()
	f := &fleet{t: t}
	for range size {
		f.add(flags...)
	}
	return f.joined()
}

// add adds a node that does not run. The other nodes do not know it yet.
func (f *fleet) add(flags ...string) *node {
	f.t.Helper()
	port := ports.Take(f.t)
	n := &node{name: fmt.Sprintf("n%d", len(f.nodes)+1), public: ports.Local(port + 3), cluster: ports.Local(port), away: true}
	n.server = &server{
		t: f.t, data: f.t.TempDir(), addr: n.public,
		flags: slices.Concat(fleetFlags, []string{"--node", n.name, "--cluster", n.cluster}, flags),
	}
	f.nodes = append(f.nodes, n)
	return n
}

// joined gives every node the addresses of all nodes, and the number of nodes that start the
// cluster.
func (f *fleet) joined() *fleet {
	var join []string
	for _, n := range f.nodes {
		join = append(join, n.cluster)
	}
	for _, n := range f.nodes {
		n.flags = append(n.flags, "--join", strings.Join(join, ","), "--expect", strconv.Itoa(len(f.nodes)))
	}
	return f
}

// startFleet starts a fleet and waits until all of its nodes hold rooms.
func startFleet(t *testing.T, size int, flags ...string) *fleet {
	t.Helper()
	f := newFleet(t, size, flags...)
	f.start(f.nodes...)
	f.settled()
	return f
}

// start starts nodes, and returns when they are ready.
func (f *fleet) start(nodes ...*node) {
	f.t.Helper()
	for _, n := range nodes {
		n.server = launch(f.t, *n.server)
	}
	for _, n := range nodes {
		wait.Eventually(f.t, n.name+" is ready", func() error {
			if n.notReady() {
				return fmt.Errorf("it is not")
			}
			return nil
		})
		n.here(true)
	}
}

// here sets whether the node can be expected to serve.
func (n *node) here(yes bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !yes {
		n.run++
	}
	n.away = !yes
}

// visit reports whether the node can be expected to serve, and how often it went away before.
func (n *node) visit() (run int, ok bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.run, !n.away
}

// crash kills nodes like kill -9, all at the same time.
func (f *fleet) crash(nodes ...*node) {
	f.t.Helper()
	for _, n := range nodes {
		n.here(false)
		n.sudden = true
		n.Signal(syscall.SIGKILL)
	}
	for _, n := range nodes {
		n.Wait()
	}
}

// retire asks a node to stop, and checks that it ends with exit code 0.
func (f *fleet) retire(n *node) {
	f.t.Helper()
	n.here(false)
	n.terminate()
}

// freeze pauses nodes until thaw. Their connections stay open. When freeze returns, none of their
// threads runs.
func (f *fleet) freeze(nodes ...*node) {
	f.t.Helper()
	for _, n := range nodes {
		n.here(false)
		n.Signal(syscall.SIGSTOP)
		var status syscall.WaitStatus
		if _, err := syscall.Wait4(n.Cmd.Process.Pid, &status, syscall.WUNTRACED, nil); err != nil || !status.Stopped() {
			f.t.Fatalf("%s did not stop: %v, %v", n.name, status, err)
		}
	}
}

func (f *fleet) thaw(nodes ...*node) {
	f.t.Helper()
	for _, n := range nodes {
		n.Signal(syscall.SIGCONT)
	}
	for _, n := range nodes {
		n.here(true)
	}
}

// up returns the nodes that can be expected to serve.
func (f *fleet) up() []*node {
	return slices.DeleteFunc(slices.Clone(f.nodes), func(n *node) bool { _, ok := n.visit(); return !ok })
}

// any returns a node that can be expected to serve.
func (f *fleet) any() *node { return f.up()[0] }

// ring asks a node for its ring.
func (n *node) ring() (actors.RingInfo, error) {
	var ring actors.RingInfo
	return ring, n.fetch("/members", &ring)
}

// settled waits until all nodes that serve form one cluster and have handed over all rooms. A node
// that was killed must have come back with a new life.
func (f *fleet) settled() actors.RingInfo {
	f.t.Helper()
	begin, up := time.Now(), f.up()
	var ring actors.RingInfo
	wait.Eventually(f.t, "the nodes that serve are one cluster", func() error {
		rings := make(map[string]actors.RingInfo)
		for _, n := range up {
			seen, err := n.ring()
			if err != nil {
				return err
			}
			rings[n.name], ring = seen, seen
		}
		for _, n := range up {
			if m := member(ring, n.name); m == nil || !m.Voter || n.sudden && m.Life == n.life {
				return fmt.Errorf("%s is %+v, and had the life %d before", n.name, m, n.life)
			}
		}
		return nodes.Settled(rings)
	})
	for _, n := range up {
		n.life, n.sudden = member(ring, n.name).Life, false
	}
	f.t.Logf("ring %d of %d settled after %v", ring.Version, len(ring.Members), time.Since(begin).Round(time.Millisecond))
	return ring
}

// member returns the entry of a node in a ring, or nil.
func member(ring actors.RingInfo, name string) *actors.MemberInfo {
	i := slices.IndexFunc(ring.Members, func(m actors.MemberInfo) bool { return m.Name == name })
	if i < 0 {
		return nil
	}
	return &ring.Members[i]
}

// ownerOf returns the node that owns a room.
func (f *fleet) ownerOf(room string) *node {
	f.t.Helper()
	return f.named(f.any().info(room).Owner)
}

func (f *fleet) named(name string) *node {
	f.t.Helper()
	i := slices.IndexFunc(f.nodes, func(n *node) bool { return n.name == name })
	if i < 0 {
		f.t.Fatalf("there is no node %q", name)
	}
	return f.nodes[i]
}

// roomOf returns a room that the node owns.
func (f *fleet) roomOf(n *node) string {
	f.t.Helper()
	for i := range 1000 {
		if room := fmt.Sprintf("room%d", i); f.ownerOf(room) == n {
			return room
		}
	}
	f.t.Fatalf("%s owns none of 1,000 rooms", n.name)
	return ""
}

// others returns all nodes except these.
func (f *fleet) others(but ...*node) []*node {
	return slices.DeleteFunc(slices.Clone(f.nodes), func(n *node) bool { return slices.Contains(but, n) })
}
