package e2e_test

import (
	"crypto/tls"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// startTLS starts a server with HTTPS.
func startTLS(t *testing.T, flags ...string) *nodetest.Node {
	t.Helper()
	certFile, keyFile := axes.CertificateFiles(t)
	flags = append(flags, "--tls-cert", certFile, "--tls-key", keyFile)
	s := newNode(t, flags...)
	s.UseTLS(axes.ClientTLS())
	s.Run()
	return s
}

// TestTLS checks that streams and publishes work over TLS as they do without it, also when the
// server stops.
func TestTLS(t *testing.T) {
	t.Parallel()
	s := startTLS(t)
	st := s.Open("/connect?room=a")
	want := "Content-Type: text/event-stream;charset=utf-8|Cache-Control: no-cache, no-transform, no-store, private|Connection: keep-alive|" +
		"X-Accel-Buffering: no|Access-Control-Allow-Origin: *|Keep-Alive: timeout=0|Transfer-Encoding: chunked"
	if got := strings.Join(st.Head[1:], "|"); got != want {
		t.Errorf("the head is %s, want %s", got, want)
	}
	sent := s.PublishNumbers("a", 1, 50)
	st.Want(sent...)
	big := s.Publish("a", `{"n":"`+strings.Repeat("x", 60_000)+`"}`)
	st.Want(big)

	old := s.TLS.Clone()
	old.MaxVersion = tls.VersionTLS11
	if conn, err := tls.Dial("tcp", s.Public, old); err == nil {
		t.Error("connect by TLS 1.1: got a connection, want none")
		_ = conn.Close()
	}
	plain, err := tcp(s.Public)()
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	_ = plain.SetDeadline(time.Now().Add(wait.Timeout))
	_, _ = io.WriteString(plain, request("/connect"))
	if answer, _ := io.ReadAll(plain); strings.Contains(string(answer), "200 OK") {
		t.Errorf("plain HTTP got %q, want no 200", answer)
	}

	s.End()
	if rest := st.Rest(); len(rest) != 0 {
		t.Errorf("the stream ended with %v, want nothing", rest)
	}
	s.Run()
	back := s.Open("/connect?room=a", nodetest.LastEventID(sent[48].ID))
	back.Want(sent[49])
	back.Want(big)
}
