// Package control is the port for messages about the cluster itself. The first byte says what a
// connection is for. A Raft connection continues with the id of the server that it wants to reach.
// A control connection has one request and one answer, as length-prefixed JSON of a few KiB.
//
// With credentials, all connections use TLS. Both ends need a certificate of the cluster's
// authority, and the client's certificate must have its node's name. Requests are limited in size,
// time and number.
package control

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/cluster/rawtcp"
)

// The first byte of a connection.
const (
	byteRaft    = 'R' // followed by the length and the id of the server
	byteControl = 'C'
)

// Limits.
const (
	greetTimeout  = 3 * time.Second // until the first request is complete
	answerTimeout = 5 * time.Second
	dialTimeout   = 2 * time.Second
	maxGreeting   = 2048 // connections whose first byte has not arrived
	maxServed     = 1024 // control connections, including those of Hold
	acceptBacklog = 16   // Raft connections waiting for Accept
	acceptPause   = 20 * time.Millisecond
)

// Credentials are a node's certificate and its authority.
type Credentials interface {
	Server() *tls.Config
	Client(peer string) *tls.Config // any node of the authority if peer is empty
}

// Handler answers a request of the node named from. It returns a value for JSON, or an error. Only
// a *Refusal reaches the client unchanged. Handlers run concurrently.
type Handler func(ctx context.Context, from string, body json.RawMessage) (any, error)

// Config configures a Port.
type Config struct {
	Node     string // name of this node
	Bind     string // host:port
	TLS      Credentials
	Logger   *slog.Logger
	Handlers map[string]Handler // by type of request; must not change after Open
	Refused  func(reason string)
}

// Port is the open port. It is safe for concurrent use.
type Port struct {
	// Static after construction.
	cfg      Config
	listener net.Listener
	raft     chan raftConn
	greeting chan struct{} // has a token for each connection whose first byte has not arrived
	served   chan struct{} // has a token for each control connection
	ctx      context.Context
	cancel   context.CancelFunc
	work     sync.WaitGroup
}

// Open opens the port and starts to serve it.
func Open(cfg Config) (*Port, error) {
	l, err := net.Listen("tcp", cfg.Bind)
	if err != nil {
		return nil, fmt.Errorf("open control: %w", err)
	}
	p := &Port{
		cfg:      cfg,
		listener: l,
		raft:     make(chan raftConn, acceptBacklog),
		greeting: make(chan struct{}, maxGreeting),
		served:   make(chan struct{}, maxServed),
	}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.work.Go(p.accept)
	return p, nil
}

// Addr returns the port's address.
func (p *Port) Addr() net.Addr { return p.listener.Addr() }

// raftConn is a Raft connection with the id of the server that it wants to reach.
type raftConn struct {
	net.Conn
	server string
}

// Accept returns the next Raft connection, and the id of the server that it wants to reach. After
// Close it returns an error.
func (p *Port) Accept() (c net.Conn, server string, err error) {
	select {
	case c := <-p.raft:
		return c.Conn, c.server, nil
	case <-p.ctx.Done():
		return nil, "", net.ErrClosed
	}
}

// Close closes the port and all its control connections, and waits for its goroutines. Accepted
// Raft connections stay open.
func (p *Port) Close() error {
	err := p.listener.Close() // first, so that a node whose connection breaks finds the port closed
	p.cancel()
	if errors.Is(err, net.ErrClosed) {
		err = nil
	}
	p.work.Wait()
	for {
		select {
		case c := <-p.raft:
			c.Close()
		default:
			return err
		}
	}
}

func (p *Port) accept() {
	for {
		c, err := p.listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil { // usually too many open files
			p.cfg.Logger.Warn("the control port can't accept a connection", "error", err)
			select {
			case <-p.ctx.Done():
			case <-time.After(acceptPause):
			}
			continue
		}
		select {
		case p.greeting <- struct{}{}:
			p.work.Go(func() { p.greet(rawtcp.Wrap(c)) })
		default:
			p.cfg.Refused("too_many")
			c.Close()
		}
	}
}

// greet reads the first byte of a new connection.
func (p *Port) greet(c net.Conn) {
	raw := c
	keepOpen := context.AfterFunc(p.ctx, func() { raw.Close() })
	defer keepOpen()
	c.SetDeadline(time.Now().Add(greetTimeout))
	var names []string
	if p.cfg.TLS != nil {
		t := tls.Server(c, p.cfg.TLS.Server())
		if err := t.HandshakeContext(p.ctx); err != nil {
			<-p.greeting
			p.cfg.Logger.Debug("the control port refused a TLS handshake", "peer", c.RemoteAddr(), "error", err)
			p.cfg.Refused("handshake")
			c.Close()
			return
		}
		names = t.ConnectionState().PeerCertificates[0].DNSNames
		c = t
	}
	var first [1]byte
	_, err := c.Read(first[:])
	<-p.greeting
	switch {
	case err != nil:
		// Another node has checked whether this one is running.
	case first[0] == byteRaft:
		server, err := readName(c)
		if err != nil {
			p.cfg.Refused("malformed")
			break
		}
		keepOpen()
		c.SetDeadline(time.Time{})
		select {
		case p.raft <- raftConn{c, server}:
		case <-p.ctx.Done():
			c.Close()
		}
		return
	case first[0] == byteControl:
		p.serve(c, names)
	default:
		p.cfg.Refused("unknown")
	}
	c.Close()
}

// typeHold is the request of a connection that stays open, so that the client notices when this
// process ends.
const typeHold = "hold"

// serve reads one request from c and answers it. The names are those in the client's certificate,
// nil without TLS.
func (p *Port) serve(c net.Conn, names []string) {
	select {
	case p.served <- struct{}{}:
		defer func() { <-p.served }()
	default:
		p.cfg.Refused("too_many")
		return
	}
	var q request
	if err := readFrame(c, &q); err != nil {
		p.cfg.Refused("malformed")
		return
	}
	c.SetDeadline(time.Now().Add(answerTimeout))
	if p.cfg.TLS != nil && !slices.Contains(names, q.From) {
		p.cfg.Refused("name")
		p.answer(c, nil, &Refusal{
			Code:    "name",
			Message: fmt.Sprintf("node %q has a certificate for %q", q.From, names),
			Final:   true,
		})
		return
	}
	if q.Type == typeHold {
		p.answer(c, nil, nil)
		c.SetDeadline(time.Time{})
		c.Read(make([]byte, 1)) // returns when the connection ends
		return
	}
	handler, ok := p.cfg.Handlers[q.Type]
	if !ok {
		p.cfg.Refused("malformed")
		p.answer(c, nil, &Refusal{Code: "unknown", Message: fmt.Sprintf("node %q does not know the request %q", p.cfg.Node, q.Type)})
		return
	}
	ctx, cancel := context.WithTimeout(p.ctx, answerTimeout)
	defer cancel()
	body, err := handler(ctx, q.From, q.Body)
	p.answer(c, body, err)
}

func (p *Port) answer(c net.Conn, body any, err error) {
	var a answer
	if err != nil && !errors.As(err, &a.Refusal) {
		a.Refusal = &Refusal{Code: "error", Message: err.Error()}
	}
	if body != nil && err == nil {
		b, err := json.Marshal(body)
		if err != nil {
			p.cfg.Logger.Error("the control port can't encode an answer", "error", err)
			return
		}
		a.Body = b
	}
	if err := writeFrame(c, a); err != nil {
		p.cfg.Logger.Debug("the control port can't answer", "peer", c.RemoteAddr(), "error", err)
	}
}
