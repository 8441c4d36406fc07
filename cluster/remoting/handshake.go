package remoting

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/parlor-sse/parlor/cluster/certs"
)

// The supported versions of the protocol. Versions 1 and 2 used gRPC.
const (
	version = 3
	oldest  = 3
)

// maxGreeting is the maximum size of a greeting, in bytes.
const maxGreeting = 4 << 10

// greeting is the first message on a stream, from the node that opens it.
type greeting struct {
	Version int    `json:"version"`
	Oldest  int    `json:"oldest"`
	Address string `json:"address"` // host:port at which other nodes reach the node
	Service string `json:"service"`
	Via     string `json:"via,omitempty"` // the relay, if there is one
	To      string `json:"to,omitempty"`  // for the service "relay": the node to connect to
}

// greetingAnswer is the answer to a greeting.
type greetingAnswer struct {
	Version int    `json:"version,omitempty"`
	Error   string `json:"error,omitempty"`
}

// greet sends a greeting and waits for the answer.
func greet(conn net.Conn, g greeting) error {
	g.Version, g.Oldest = version, oldest
	if err := writeJSON(conn, g); err != nil {
		return err
	}
	var w greetingAnswer
	if err := readJSON(conn, &w); err != nil {
		return err
	}
	if w.Error != "" {
		return fmt.Errorf("refused: %s", w.Error)
	}
	return nil
}

// common returns the newest version that both nodes support.
func (g *greeting) common() (int, error) {
	if common := min(g.Version, version); common >= max(g.Oldest, oldest) {
		return common, nil
	}
	return 0, fmt.Errorf("it supports the versions %d to %d of the protocol between nodes, and this one %d to %d; run the same release on all nodes",
		g.Oldest, g.Version, oldest, version)
}

func writeJSON(w io.Writer, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	_, err = w.Write(append(binary.LittleEndian.AppendUint32(nil, uint32(len(text))), text...))
	return err
}

// readJSON reads exactly one text.
func readJSON(r io.Reader, v any) error {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return err
	}
	size := binary.LittleEndian.Uint32(head[:])
	if size > maxGreeting {
		return errGreeting
	}
	text := make([]byte, size)
	if _, err := io.ReadFull(r, text); err != nil {
		return err
	}
	if err := json.Unmarshal(text, v); err != nil {
		return errors.Join(errGreeting, err)
	}
	return nil
}

// clientTLS starts TLS on a connection to a node, and checks its certificate. Without certificates
// it does nothing.
func (r *Remote) clientTLS(ctx context.Context, conn net.Conn, node string) (net.Conn, error) {
	if r.cfg.Client == nil {
		return conn, nil
	}
	secure := tls.Client(conn, onlyTLS13(r.cfg.Client(node)))
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, err
	}
	if name, err := certs.PeerName(secure.ConnectionState()); err != nil || name != node {
		return nil, fmt.Errorf("the certificate belongs to node %q: %w", name, errWrongNode)
	}
	return secure, nil
}

// serverTLS starts TLS on a connection from another node, and returns the node's name. Without
// certificates it does nothing.
func (r *Remote) serverTLS(ctx context.Context, conn net.Conn) (secured net.Conn, name string, err error) {
	if r.cfg.Server == nil {
		return conn, "", nil
	}
	secure := tls.Server(conn, onlyTLS13(r.cfg.Server))
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, "", refused{refusedHandshake, err}
	}
	name, err = certs.PeerName(secure.ConnectionState())
	if err != nil {
		return nil, "", refused{refusedCertificate, err}
	}
	if r.cfg.Allow != nil && !r.cfg.Allow(name) {
		return nil, "", refused{refusedCertificate, fmt.Errorf("node %q is not allowed to connect: %w", name, errWrongNode)}
	}
	return secure, name, nil
}

// onlyTLS13 returns the settings for TLS 1.3 only.
func onlyTLS13(c *tls.Config) *tls.Config {
	c = c.Clone()
	c.MinVersion, c.MaxVersion = tls.VersionTLS13, tls.VersionTLS13
	return c
}
