package agree

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// loopback is a Port without control connections.
type loopback struct{ net.Listener }

func (l loopback) Accept() (net.Conn, string, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, "", err
	}
	var size [1]byte
	if _, err := io.ReadFull(c, size[:]); err != nil {
		return c, "", nil // which is nobody's
	}
	server := make([]byte, size[0])
	_, _ = io.ReadFull(c, server)
	return c, string(server), nil
}

func (l loopback) DialRaft(_, server, address string, timeout time.Duration) (net.Conn, error) {
	c, err := net.DialTimeout("tcp", address, timeout)
	if err != nil {
		return nil, err
	}
	_, err = c.Write(append([]byte{byte(len(server))}, server...))
	return c, err
}

// gated is a listener whose connections deliver no data while the gate is locked.
type gated struct {
	net.Listener
	gate *sync.RWMutex
}

func (l gated) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return gatedConn{c, l.gate}, err
}

type gatedConn struct {
	net.Conn
	gate *sync.RWMutex
}

func (c gatedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.gate.RLock()
	defer c.gate.RUnlock()
	return n, err
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	return l
}

// open opens a node. It finds the others at the addresses with which they were added.
func open(t *testing.T, name string, l net.Listener, heartbeat time.Duration) *Node {
	t.Helper()
	n, err := Open(Config{
		Name: name, Dir: t.TempDir(), Port: loopback{l}, Logger: slog.New(slog.DiscardHandler),
		Address:   func(string) (string, bool) { return "", false },
		Broken:    func(err error) { t.Errorf("store broke: %v", err) },
		Heartbeat: heartbeat,
	})
	check(t, err)
	return n
}

// leader opens a node that is the only one of its group, and waits until it leads.
func leader(t *testing.T, heartbeat time.Duration) *Node {
	t.Helper()
	l := listen(t)
	n := open(t, "a", l, heartbeat)
	check(t, n.Bootstrap([]Server{{Node: "a", Store: n.Store(), Address: l.Addr().String()}}))
	select {
	case leads := <-n.Leadership():
		if leads {
			return n
		}
	case <-time.After(wait.Timeout):
	}
	t.Fatal("the only node does not lead")
	return nil
}

// TestElect checks that after Elect a server does not wait for the end of a heartbeat.
func TestElect(t *testing.T) {
	var nodes []*Node
	var servers []Server
	for _, name := range []string{"a", "b", "c"} {
		l := listen(t)
		n := open(t, name, l, time.Hour)
		nodes, servers = append(nodes, n), append(servers, Server{Node: name, Store: n.Store(), Address: l.Addr().String()})
	}
	first := nodes[0]
	check(t, first.Bootstrap(servers))
	check(t, first.Elect())
	select {
	case leads := <-first.Leadership():
		if !leads {
			t.Error("the server does not lead")
		}
	case <-time.After(wait.Timeout):
		t.Error("no server leads")
	}
	for _, n := range nodes {
		check(t, n.Close())
	}
}

// TestCloseEndsAllRequests closes the node while many goroutines send requests
// to Raft.
func TestCloseEndsAllRequests(t *testing.T) {
	for name, ask := range map[string]func(*Node) error{
		"verify":   (*Node).Verify,
		"catch":    (*Node).Barrier,
		"handOver": (*Node).TransferLeadership,
		"propose":  func(n *Node) error { return n.Propose(Document{Number: 9}) },
		"tend":     func(n *Node) error { return n.ChangeGroup(Step{Action: RemoveServer, Server: Server{Node: "nobody"}}) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for range 10 {
				n := leader(t, 50*time.Millisecond)
				var asking, asked sync.WaitGroup
				for range 16 {
					asked.Add(1)
					asking.Go(func() {
						ask(n)
						asked.Done()
						for !errors.Is(ask(n), raft.ErrRaftShutdown) && n.Leading() {
						}
					})
				}
				asked.Wait()
				check(t, n.Close())
				all := make(chan struct{})
				go func() { asking.Wait(); close(all) }()
				select {
				case <-all:
				case <-time.After(wait.Timeout):
					t.Fatal("somebody still waits for an answer")
				}
			}
		})
	}
}

// TestRequestEndsWhenVoterIsRemoved removes the voter whose answer a verification needs. The leader
// continues without it, and Raft never answers.
func TestRequestEndsWhenVoterIsRemoved(t *testing.T) {
	t.Parallel()
	a := leader(t, defaultHeartbeat)
	a.answerTimeout = time.Second
	var gate sync.RWMutex
	l := listen(t)
	b := open(t, "b", gated{l, &gate}, defaultHeartbeat)
	voter := Server{Node: "b", Store: b.Store(), Address: l.Addr().String()}
	check(t, a.ChangeGroup(Step{Action: AddVoter, Server: voter}))
	gate.Lock()
	asked, answered := make(chan struct{}), make(chan error, 1)
	go func() {
		answered <- a.wait(func() raft.Future { defer close(asked); return a.raft.VerifyLeader() })
	}()
	<-asked
	for range 32 { // Raft takes at random from what waits for it
		check(t, a.Bootstrap(nil))
	}
	_ = a.ChangeGroup(Step{Action: RemoveServer, Server: voter}) // it fails if the lease is over by now
	closed := make(chan error)
	go func() { closed <- errors.Join(<-answered, a.Close()) }()
	select {
	case err := <-closed:
		t.Logf("verified, and closed: %v", err)
	case <-time.After(wait.Timeout):
		t.Error("the leader still waits for an answer")
	}
	gate.Unlock()
	check(t, b.Close())
}

// TestLeaderWithHangingDiskStepsDown lets a write of the leader hang. The other two must agree on
// changes without it.
func TestLeaderWithHangingDiskStepsDown(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	leads := func(but *Node) (leader *Node) {
		wait.Until(t, "a node leads", func() bool {
			i := slices.IndexFunc(nodes, func(n *Node) bool { return n != but && n.Leading() })
			if i >= 0 {
				leader = nodes[i]
			}
			return i >= 0
		})
		return leader
	}
	first := leads(nil)
	release := make(chan struct{})
	t.Cleanup(func() { close(release) })
	go func() { _ = first.store.update(func(*bolt.Tx) error { <-release; return nil }) }()
	wait.Until(t, "the disk hangs", func() bool { return first.Hangs() > 0 })
	go func() { _ = first.Propose(Document{Number: 1}) }() // Raft's main loop waits for the disk now

	first.Silence(true)
	if first.Leading() {
		t.Error("a server that takes no part says that it leads")
	}
	second := leads(first)
	doc, err := First("c", 1, 1, []Member{{Name: "b", Room: true}})
	check(t, err)
	check(t, second.Propose(doc))
}

// TestVoteIsLostWhenMostHaveAgreed takes the vote from one of three servers while another one is
// away. The remaining two can't agree on this alone.
func TestVoteIsLostWhenMostHaveAgreed(t *testing.T) {
	t.Parallel()
	nodes := three(t)
	var leader *Node
	wait.Until(t, "a node leads", func() bool {
		i := slices.IndexFunc(nodes, (*Node).Leading)
		if i >= 0 {
			leader = nodes[i]
			nodes = slices.Delete(nodes, i, i+1)
		}
		return i >= 0
	})
	check(t, leader.Barrier())
	away, goes := nodes[0], nodes[1]
	name, _ := splitID(goes.id)
	away.Silence(true)
	go func() {
		_ = leader.ChangeGroup(Step{Action: DemoteServer, Server: Server{Node: name, Store: goes.Store()}})
	}()
	wait.Until(t, "the change is proposed", func() bool {
		return slices.ContainsFunc(leader.Servers(), func(s Server) bool { return s.Node == name && !s.Voter })
	})
	if !leader.HasVote(name) || !goes.HasVote(name) {
		t.Error("the vote is gone although most have not agreed to that")
	}
	away.Silence(false)
	wait.Until(t, "the vote is lost", func() bool { return !leader.HasVote(name) })
}

// three opens three nodes that are voters of the same group.
func three(t *testing.T) []*Node {
	t.Helper()
	var nodes []*Node
	var servers []Server
	for _, name := range []string{"a", "b", "c"} {
		l := listen(t)
		n := open(t, name, l, 200*time.Millisecond)
		t.Cleanup(func() { check(t, n.Close()) })
		nodes = append(nodes, n)
		servers = append(servers, Server{Node: name, Store: n.Store(), Address: l.Addr().String()})
	}
	check(t, nodes[0].Bootstrap(servers))
	wait.Until(t, "all know three servers", func() bool {
		return !slices.ContainsFunc(nodes, func(n *Node) bool { return len(n.Servers()) < 3 })
	})
	return nodes
}
