package remoting_test

import (
	"crypto/tls"
	"encoding/binary"
	"net"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/remoting"
)

// TestGreetingsRefused opens connections with invalid greetings.
func TestGreetingsRefused(t *testing.T) {
	d := newDirectory()
	n := d.open(t, "n", d.settings())
	d.put("other", "127.0.0.1:9")
	for _, c := range []struct {
		greeting, answer, reason string
	}{
		{`{"version":9,"oldest":4,"address":"127.0.0.1:9","service":"inbox"}`, "run the same release on all nodes", "version"},
		{`{"version":2,"oldest":1,"address":"127.0.0.1:9","service":"inbox"}`, "run the same release on all nodes", "version"},
		{`{"version":3,"oldest":3,"address":"127.0.0.1:10","service":"inbox"}`, `there is no known node at \"127.0.0.1:10\"`, "address"},
		{`{"version":3,"oldest":3,"address":"127.0.0.1:9","service":"secret"}`, `no service \"secret\"`, "target"},
		{`{"version":3,"oldest":3,"address":"127.0.0.1:9","service":"relay","to":"nobody"}`, "no service", "target"},
		{`[]`, "", "malformed"},
		{strings.Repeat(" ", 5000), "", "malformed"},
	} {
		before := n.counted("refused_total", c.reason)
		conn, err := net.Dial("tcp", n.remote.Address())
		if err != nil {
			t.Fatal(err)
		}
		if answer := exchange(t, conn, c.greeting); !strings.Contains(answer, c.answer) || c.answer == "" && answer != "" {
			t.Errorf("%.80s: answered %q, want %q", c.greeting, answer, c.answer)
		}
		n.wantCount("refused_total", c.reason, before+1)
		_ = conn.Close()
	}
	// A node of a release that used gRPC.
	conn, err := net.Dial("tcp", n.remote.Address())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	before := n.counted("refused_total", "malformed")
	if _, err := conn.Write([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")); err != nil {
		t.Fatal(err)
	}
	n.wantCount("refused_total", "malformed", before+1)
}

// TestMessageBeyondTheLimit announces a message that is too large. The stream ends before its
// content is read.
func TestMessageBeyondTheLimit(t *testing.T) {
	d := newDirectory()
	n := d.open(t, "n", d.settings())
	d.put("other", "127.0.0.1:9")
	conn := greetAs(t, n.remote.Address(), "127.0.0.1:9", "inbox")
	defer conn.Close()
	if _, err := conn.Write(binary.LittleEndian.AppendUint32(nil, 1<<31)); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Write(make([]byte, 8)); err != nil {
		t.Fatal(err)
	}
	receive(t, "the end of the stream", n.ended)
}

// TestCertificates connects without a certificate, with one of another authority, with one of a
// node that is not allowed, and with one that does not match the address.
func TestCertificates(t *testing.T) {
	d, ca, foreign := newDirectory(), newAuthority(t), newAuthority(t)
	cfg := ca.secure(d, "n")
	cfg.Allow = func(name string) bool { return name != "banned" }
	n := d.open(t, "n", cfg)
	d.put("b", "127.0.0.1:9")
	d.put("c", "127.0.0.1:10")
	for what, c := range map[string]struct {
		client  *tls.Config // nil: plain text
		address string
		reason  string
	}{
		"plain text":          {nil, "127.0.0.1:9", "handshake"},
		"no certificate":      {&tls.Config{InsecureSkipVerify: true}, "127.0.0.1:9", "handshake"},
		"TLS 1.2":             {old(ca.identity("b").Client("n")), "127.0.0.1:9", "handshake"},
		"foreign certificate": {acceptAny(foreign.identity("b").Client("")), "127.0.0.1:9", "handshake"},
		"banned node":         {ca.identity("banned").Client("n"), "127.0.0.1:9", "certificate"},
		"another's address":   {ca.identity("b").Client("n"), "127.0.0.1:10", "address"},
		"nobody's address":    {ca.identity("b").Client("n"), "127.0.0.1:11", "address"},
	} {
		before := n.counted("refused_total", c.reason)
		conn, err := net.Dial("tcp", n.remote.Address())
		if err != nil {
			t.Fatal(err)
		}
		if c.client != nil {
			conn = tls.Client(conn, c.client)
		}
		if answer := exchange(t, conn, `{"version":3,"oldest":3,"address":"`+c.address+`","service":"inbox"}`); strings.HasPrefix(answer, `{"version"`) {
			t.Errorf("%s: let in", what)
		}
		n.wantCount("refused_total", c.reason, before+1)
		_ = conn.Close()
	}
}

// acceptAny returns settings that accept every certificate.
func acceptAny(c *tls.Config) *tls.Config { c.VerifyConnection = nil; return c }

func old(c *tls.Config) *tls.Config {
	c.MinVersion, c.MaxVersion = tls.VersionTLS12, tls.VersionTLS12
	return c
}

// TestWrongNodeGetsNothing connects to an address that now belongs to another node.
func TestWrongNodeGetsNothing(t *testing.T) {
	d, ca := newDirectory(), newAuthority(t)
	a, b := d.open(t, "a", ca.secure(d, "a")), d.open(t, "b", ca.secure(d, "b"))
	d.put("c", b.remote.Address())
	a.remote.To("c", "inbox").Send(remoting.Message{Payload: []byte("secret")})
	receive(t, "the end of a stream to the wrong node", a.ended)
	if n := a.counted("dials_failed_total", ""); n != 1 {
		t.Errorf("%d attempts failed, want 1", n)
	}
	if len(b.got) != 0 {
		t.Errorf("the wrong node got %q", (<-b.got).Payload)
	}
}
