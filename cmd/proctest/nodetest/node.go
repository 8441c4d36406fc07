package nodetest

import (
	"context"
	"net/http"
	"slices"
	"syscall"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/ports"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/cmd/proctest"
)

// Answer is what a node answers to a request.
type Answer = nodes.Answer

// Node is an address and a data directory, which stay the same when its process is restarted.
// Methods that fail end the test. Only the test's goroutine may start and kill the node, but any
// goroutine may send requests.
type Node struct {
	nodes.Node
	t *testing.T
}

// Start starts a single node, and returns when it serves.
func Start(t *testing.T, program string, flags ...string) *Node {
	t.Helper()
	n := newNode(t, program, "n1", flags)
	n.Run()
	return n
}

func newNode(t *testing.T, program, name string, flags []string) *Node {
	t.Helper()
	port := ports.Take(t)
	n := At(t, name, ports.Local(port+3))
	n.Program, n.Flags, n.Admin, n.Data = program, slices.Clone(flags), "off", t.TempDir()
	return n
}

// At returns a Node for a server that already runs at HOST:PORT, such as a proxy. It takes
// requests, but can't be started or killed.
func At(t *testing.T, name, address string) *Node {
	transport := &http.Transport{MaxIdleConnsPerHost: 64}
	t.Cleanup(transport.CloseIdleConnections)
	n := &Node{t: t}
	n.Node.Name, n.Public = name, address
	n.Client = nodes.Client{URL: "http://" + address, HTTP: &http.Client{Transport: transport, Timeout: wait.Timeout}}
	return n
}

// Address returns where clients reach the node, as HOST:PORT.
func (n *Node) Address() string { return n.Public }

// URL returns the address of a path of the node, with its query.
func (n *Node) URL(path string) string { return n.Client.URL + path }

// Run starts a node that is not running, with its earlier data, and returns when it is ready.
func (n *Node) Run() {
	n.t.Helper()
	n.launch()
	n.must(n.Ready(wait.Context(n.t)))
}

// launch starts the program and returns when it can be connected to.
func (n *Node) launch() {
	n.t.Helper()
	n.must(n.Node.Start(wait.Context(n.t)))
	proctest.Adopt(n.t, n.Process())
}

func (n *Node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// End asks the program to stop, waits for that, and checks that the exit code is 0.
func (n *Node) End() { n.t.Helper(); n.must(n.Node.End(wait.Context(n.t))) }

// Stop freezes the program: its connections stay, and it does nothing, until
// Continue or Kill.
func (n *Node) Stop() { n.t.Helper(); n.must(n.Process().Signal(syscall.SIGSTOP)) }

// Continue lets a program that was stopped go on.
func (n *Node) Continue() { n.t.Helper(); n.must(n.Process().Signal(syscall.SIGCONT)) }

// Apart starts the program with the same data at another address, calls f with it, and kills it.
// The node itself must not run meanwhile.
func (n *Node) Apart(f func(*Node)) {
	n.t.Helper()
	apart := newNode(n.t, n.Program, n.Name, n.Flags)
	apart.Data, apart.Token = n.Data, n.Token
	apart.Run()
	f(apart)
	apart.Kill()
}

// Forget gives the node an empty data directory. It must not run meanwhile.
func (n *Node) Forget() { n.Data = n.t.TempDir() }

// Ask sends one request with an Idempotency-Key and a JSON body; both may be empty. It does not
// fail the test.
func (n *Node) Ask(method, path, key, body string) (Answer, error) {
	return n.Client.Ask(context.Background(), method, path, key, body)
}

// Get sends a GET, checks that the status is 200, and decodes the JSON answer into v.
func (n *Node) Get(path string, v any) {
	n.t.Helper()
	n.must(n.Fetch(context.Background(), http.MethodGet, path, "", "", v))
}

// Post is like Get, but sends a POST with a JSON body, which may be empty. V may be nil.
func (n *Node) Post(path, body string, v any) {
	n.t.Helper()
	n.must(n.Fetch(context.Background(), http.MethodPost, path, "", body, v))
}
