package nodetest

import (
	"crypto/tls"
	"net/http"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cluster/clustertest/ports"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/cmd/proctest"
)

// Node is an address and a data directory, which stay the same when its process is restarted.
type Node struct {
	nodes.Node
	*proctest.Process // the current or last one; nil before the first start
	T                 *testing.T
	TLS               *tls.Config // set by UseTLS

	connection axes.Connection // how clients reach the node, unless UseTLS was called

	serving atomic.Bool
	outages atomic.Int64
	life    uint64 // of its store, when Cluster.WaitStable last returned
	crashed bool   // since then, so it must have a new life
}

// Start starts a single node, and returns when it serves.
func Start(t *testing.T, program string, flags ...string) *Node {
	t.Helper()
	n := New(t, program, flags...)
	n.Run()
	return n
}

// New returns a single node that does not run yet. It uses the kind of connection that package axes
// names for the test.
func New(t *testing.T, program string, flags ...string) *Node {
	t.Helper()
	n := At(t, "n1", ports.Local(ports.Take(t)))
	n.Program, n.Flags, n.Data = program, slices.Clone(flags), t.TempDir()
	if n.connection = axes.ConnectionOf(t); n.connection != axes.Plain {
		n.Certificate, n.Key = axes.CertificateFiles(t)
		n.Client.URL = "https://" + n.Public
		transport, kind := n.HTTP.Transport.(*http.Transport), n.connection.Transport()
		transport.TLSClientConfig, transport.Protocols = kind.TLSClientConfig, kind.Protocols
	}
	return n
}

// At returns a Node for a server that already runs at HOST:PORT, such as a proxy. It takes
// requests, but can't be started or killed.
func At(t *testing.T, name, address string) *Node {
	n := &Node{T: t}
	n.Name, n.Public, n.Client.URL = name, address, "http://"+address
	n.HTTP = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}, Timeout: wait.Timeout}
	t.Cleanup(n.HTTP.CloseIdleConnections)
	return n
}

// UseTLS makes requests and streams use TLS. Call it before the first request.
func (n *Node) UseTLS(config *tls.Config) {
	n.TLS, n.Client.URL = config, "https://"+n.Public
	n.HTTP.Transport.(*http.Transport).TLSClientConfig = config
}

// WithToken returns a Node for requests to n with another token, which may be empty. It can't be
// started or killed.
func (n *Node) WithToken(token string) *Node {
	other := &Node{T: n.T, TLS: n.TLS, connection: n.connection}
	other.Name, other.Public, other.Client = n.Name, n.Public, n.Client
	other.Token = token
	return other
}

// Run starts a node that is not running, with its earlier data, and returns when it serves.
func (n *Node) Run() {
	n.T.Helper()
	n.launch()
	n.waitReady()
}

// launch starts the program and returns when it accepts connections.
func (n *Node) launch() {
	n.T.Helper()
	if n.Running() {
		n.T.Fatalf("start %s: it is still running", n.Name)
	}
	if n.Process != nil && !n.Cmd.ProcessState.Success() {
		n.crashed = true
	}
	n.HTTP.CloseIdleConnections()
	n.Admin = "" // its last port is not reserved
	n.must("start the program", n.Start(wait.Context(n.T)))
	n.Process = proctest.Adopt(n.T, n.Node.Process())
}

func (n *Node) waitReady() {
	n.T.Helper()
	if n.Cluster != "" { // a single node is ready when it accepts connections
		n.must("join the cluster", n.Ready(wait.Context(n.T)))
	}
	n.serving.Store(true)
}

// must ends the test if a step has failed.
func (n *Node) must(step string, err error) {
	n.T.Helper()
	if err != nil {
		n.T.Fatalf("%s at %s: %v", step, n.Name, err)
	}
}

// Serving reports whether the node can be expected to serve, and how often the test has interrupted
// it. Any goroutine may call it.
func (n *Node) Serving() (outages int64, ok bool) {
	outages = n.outages.Load()
	return outages, n.serving.Load()
}

// Interrupt sends a signal after which the node is not expected to serve. It does not wait.
func (n *Node) Interrupt(s os.Signal) {
	n.T.Helper()
	n.serving.Store(false)
	n.outages.Add(1)
	n.Signal(s)
}

// Kill kills the program like kill -9, and returns when it has ended. It must still be running.
func (n *Node) Kill() {
	n.T.Helper()
	n.Interrupt(os.Kill)
	n.Wait()
}

// End asks the program to stop, waits for that, and checks that the exit code is 0.
func (n *Node) End() {
	n.T.Helper()
	n.Interrupt(syscall.SIGTERM)
	n.WantSuccess()
}

// Freeze pauses the program until Thaw or Kill. Its connections stay open. When Freeze returns,
// none of its threads runs.
func (n *Node) Freeze() {
	n.T.Helper()
	n.Interrupt(syscall.SIGSTOP)
	var status syscall.WaitStatus
	if _, err := syscall.Wait4(n.Cmd.Process.Pid, &status, syscall.WUNTRACED, nil); err != nil || !status.Stopped() {
		n.T.Fatalf("freeze %s: got status %v, %v, want it stopped", n.Name, status, err)
	}
}

// Thaw lets a frozen program continue.
func (n *Node) Thaw() {
	n.T.Helper()
	n.Signal(syscall.SIGCONT)
	n.serving.Store(true)
}

// RunHidden starts the program with the same data at an address that clients do not know, calls f
// with it, and kills it. The node itself must not run meanwhile.
func (n *Node) RunHidden(f func(*Node)) {
	n.T.Helper()
	hidden := New(n.T, n.Program, n.Flags...)
	hidden.Name, hidden.Data, hidden.Token = n.Name, n.Data, n.Token
	hidden.Run()
	f(hidden)
	hidden.Kill()
}

// LoseData gives the node an empty data directory. It must not run meanwhile.
func (n *Node) LoseData() { n.Data = n.T.TempDir() }
