package remoting_test

import (
	"bytes"
	"crypto/tls"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"github.com/parlor-sse/parlor/cluster/certs"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cluster/remoting"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// timeout limits each wait of a test.
const timeout = 30 * time.Second

// receive returns the next value. After the timeout it ends the test.
func receive[T any](t testing.TB, what string, from <-chan T) T {
	t.Helper()
	select {
	case v := <-from:
		return v
	case <-time.After(timeout):
		t.Fatalf("timed out: %s", what)
		panic("unreachable")
	}
}

// directory has the addresses of the nodes.
type directory struct {
	mu        sync.Mutex
	addresses map[string]string // by name
}

func newDirectory() *directory { return &directory{addresses: make(map[string]string)} }

func (d *directory) put(name, address string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.addresses[name] = address
}

func (d *directory) address(name string) (string, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	address, ok := d.addresses[name]
	return address, ok
}

func (d *directory) node(address string) (string, bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for name, a := range d.addresses {
		if a == address {
			return name, true
		}
	}
	return "", false
}

// settings returns the settings of a node without TLS.
func (d *directory) settings() remoting.Config {
	cfg := remoting.DefaultConfig()
	cfg.Address, cfg.Node = d.address, d.node
	return cfg
}

// node has four services: "echo" returns each message, "inbox" stores it, "direct" also stores it
// but does not use relays, and "slow" waits until the end of the test.
type node struct {
	t        testing.TB
	name     string
	remote   *remoting.Remote
	registry *prometheus.Registry
	got      chan remoting.Message // received messages, except those that the node echoed
	ended    chan *remoting.Stream // streams that ended
	over     chan struct{}         // closed with the test
}

// open opens a node and adds it to the directory. It is closed at the end of the test.
func (d *directory) open(t testing.TB, name string, cfg remoting.Config) *node {
	t.Helper()
	n := &node{t: t, name: name, registry: prometheus.NewRegistry(), got: make(chan remoting.Message, 100_000), ended: make(chan *remoting.Stream, 1000), over: make(chan struct{})}
	cfg.Registerer = n.registry
	var err error
	n.remote, err = remoting.Open(cfg, map[string]remoting.Service{
		"echo":   {Open: func(s *remoting.Stream) remoting.Receiver { return &receiver{node: n, stream: s, echo: !s.Opened()} }},
		"inbox":  {Open: func(s *remoting.Stream) remoting.Receiver { return &receiver{node: n, stream: s} }},
		"direct": {Open: func(s *remoting.Stream) remoting.Receiver { return &receiver{node: n, stream: s} }, Direct: true},
		"slow":   {Open: func(s *remoting.Stream) remoting.Receiver { return &receiver{node: n, stream: s, slow: true} }},
	})
	if err != nil {
		t.Fatal(err)
	}
	d.put(name, n.remote.Address())
	n.remote.Serve()
	t.Cleanup(func() {
		close(n.over)
		n.remote.Close()
	})
	return n
}

type receiver struct {
	node   *node
	stream *remoting.Stream
	echo   bool
	slow   bool
}

func (r *receiver) Receive(m remoting.Message) bool {
	if r.slow {
		<-r.node.over
	}
	m.Payload = bytes.Clone(m.Payload)
	if string(m.Payload) == "panic" {
		panic("as the test wants")
	}
	if r.echo {
		return r.stream.Send(m)
	}
	r.node.got <- m
	return true
}

func (r *receiver) Ended() { r.node.ended <- r.stream }

// send sends a text to a service of another node.
func (n *node) send(to, service, text string) bool {
	return n.remote.To(to, service).Send(remoting.Message{Payload: []byte(text)})
}

// reaches waits until the other node has returned a text. It opens new streams if necessary.
func (n *node) reaches(to, text string) {
	n.t.Helper()
	wait.Until(n.t, n.name+" reaches "+to, func() bool {
		if !n.send(to, "echo", text) {
			return false
		}
		select {
		case m := <-n.got:
			return string(m.Payload) == text
		case <-time.After(300 * time.Millisecond):
			return false
		}
	})
}

// counted returns the value of a metric. The label may be empty.
func (n *node) counted(name, label string) int {
	n.t.Helper()
	families, err := n.registry.Gather()
	if err != nil {
		n.t.Fatal(err)
	}
	for _, f := range families {
		if f.GetName() != "parlor_remote_"+name {
			continue
		}
		for _, m := range f.GetMetric() {
			if len(m.GetLabel()) == 0 && label == "" || len(m.GetLabel()) == 1 && m.GetLabel()[0].GetValue() == label {
				return int(m.GetCounter().GetValue() + m.GetGauge().GetValue())
			}
		}
	}
	return 0
}

func (n *node) wantCount(name, label string, want int) {
	n.t.Helper()
	wait.Until(n.t, name+" "+label, func() bool { return n.counted(name, label) >= want })
}

// authority signs certificates.
type authority struct {
	t    testing.TB
	dir  string
	made *certs.Authority
}

func newAuthority(t testing.TB) *authority {
	t.Helper()
	made, err := certs.NewAuthority(time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	a := &authority{t: t, dir: t.TempDir(), made: made}
	cert, _, err := made.PEM()
	if err != nil {
		t.Fatal(err)
	}
	a.write("ca.pem", cert)
	return a
}

func (a *authority) write(name string, content []byte) string {
	a.t.Helper()
	file := filepath.Join(a.dir, name)
	if err := os.WriteFile(file, content, 0o600); err != nil {
		a.t.Fatal(err)
	}
	return file
}

func (a *authority) identity(name string) *certs.Identity {
	a.t.Helper()
	cert, key, err := a.made.Issue(name, time.Now(), time.Hour)
	if err != nil {
		a.t.Fatal(err)
	}
	id, err := certs.Load(a.write(name+".pem", cert), a.write(name+".key", key), filepath.Join(a.dir, "ca.pem"), name)
	if err != nil {
		a.t.Fatal(err)
	}
	return id
}

// secure returns the settings of a node with TLS.
func (a *authority) secure(d *directory, name string) remoting.Config {
	id, cfg := a.identity(name), d.settings()
	cfg.Server, cfg.Client = id.Server(), func(peer string) *tls.Config { return id.Client(peer) }
	return cfg
}

// pairs runs a test with two nodes, without and with TLS.
func pairs(t *testing.T, test func(t *testing.T, a, b *node)) {
	t.Run("plain", func(t *testing.T) {
		d := newDirectory()
		test(t, d.open(t, "a", d.settings()), d.open(t, "b", d.settings()))
	})
	t.Run("tls", func(t *testing.T) {
		d, ca := newDirectory(), newAuthority(t)
		test(t, d.open(t, "a", ca.secure(d, "a")), d.open(t, "b", ca.secure(d, "b")))
	})
}
