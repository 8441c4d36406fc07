package httpfront

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"sync"
)

const protocolHTTP2 = "h2" // its name in TLS

// ServeTLS is Serve for HTTPS: it accepts TCP connections from ln and speaks TLS with HTTP/2 or
// HTTP/1.1, as the client prefers. Config must have a certificate; ServeTLS sets its NextProtos.
//
// With HTTP/2 a browser can open many streams on one connection; with HTTP/1.1 it opens at most six
// connections to a host. HTTP/2 requests are passed to the HTTP/1.1 server over connections in
// memory, so that both protocols have the same routes, limits and answers.
func (s *Server) ServeTLS(ln net.Listener, config *tls.Config) error {
	config = config.Clone()
	config.NextProtos = []string{protocolHTTP2, "http/1.1"}
	front := &tlsFront{server: s, config: config, http1: newConnQueue(ln.Addr())}
	front.http2 = front.http2Server()
	l := newListener(ln, s.limits, s.metrics, s.log)
	if !s.register(l, front.http2) {
		return ln.Close()
	}
	// Shutdown misses the queue if fasthttp has not begun to serve it yet.
	defer context.AfterFunc(s.rooms.ctx, func() { _ = front.http1.Close() })()
	http2 := newConnQueue(ln.Addr())
	var servers sync.WaitGroup
	var serveErr error
	servers.Go(func() { serveErr = s.http.Serve(front.http1) })
	servers.Go(func() { _ = front.http2.Serve(http2) }) // ends with http.ErrServerClosed, or when http2 is closed
	acceptErr := front.accept(l, http2)
	if errors.Is(acceptErr, net.ErrClosed) {
		acceptErr = nil // Shutdown has closed ln, and also ends the servers
	} else {
		_, _ = front.http1.Close(), http2.Close()
	}
	servers.Wait()
	if err := errors.Join(acceptErr, serveErr); err != nil {
		return fmt.Errorf("serve %s: %w", ln.Addr(), err)
	}
	return nil
}

// tlsFront accepts HTTPS connections and passes each to the server for its protocol.
type tlsFront struct {
	// Static after construction.
	server *Server
	config *tls.Config
	http1  *connQueue // fasthttp accepts connections from it
	http2  *http.Server
}

// accept runs until l fails, and then waits for the handshakes in progress.
func (f *tlsFront) accept(l *listener, http2 *connQueue) error {
	var handshakes sync.WaitGroup
	defer handshakes.Wait()
	for {
		conn, err := l.Accept()
		if err != nil {
			return err
		}
		f.server.limits.conns.Add(1) // until a server counts it
		handshakes.Go(func() {
			defer f.server.limits.conns.Add(-1)
			f.handshake(tls.Server(conn, f.config), http2)
		})
	}
}

// handshake has the same timeout as the head of a request.
func (f *tlsFront) handshake(conn *tls.Conn, http2 *connQueue) {
	ctx, cancel := context.WithTimeout(f.server.rooms.ctx, f.server.cfg.HeadTimeout)
	defer cancel()
	if err := conn.HandshakeContext(ctx); err != nil {
		answerPlainHTTP(err)
		_ = conn.Close()
		return
	}
	if conn.ConnectionState().NegotiatedProtocol == protocolHTTP2 {
		http2.put(conn)
	} else {
		f.http1.put(conn)
	}
}

// answerPlainHTTP sends a hint if the handshake failed because the client speaks plain HTTP.
func answerPlainHTTP(err error) {
	var notTLS tls.RecordHeaderError
	if !errors.As(err, &notTLS) || notTLS.Conn == nil {
		return
	}
	switch string(notTLS.RecordHeader[:]) {
	case "GET /", "HEAD ", "POST ", "PUT /", "OPTIO", "DELET":
		_, _ = io.WriteString(notTLS.Conn, "HTTP/1.0 400 Bad Request\r\n\r\nThis address speaks HTTPS. Begin the URL with https://.\n")
	}
}

// connQueue is a net.Listener whose connections come from put.
type connQueue struct {
	addr   net.Addr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newConnQueue(addr net.Addr) *connQueue {
	return &connQueue{addr: addr, conns: make(chan net.Conn), closed: make(chan struct{})}
}

// put waits until Accept has taken the connection. After Close it closes the connection and
// reports false.
func (h *connQueue) put(conn net.Conn) bool {
	select {
	case h.conns <- conn:
		return true
	case <-h.closed:
		_ = conn.Close()
		return false
	}
}

// Accept implements net.Listener.
func (h *connQueue) Accept() (net.Conn, error) {
	select {
	case conn := <-h.conns:
		return conn, nil
	case <-h.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (h *connQueue) Close() error {
	h.once.Do(func() { close(h.closed) })
	return nil
}

// Addr implements net.Listener.
func (h *connQueue) Addr() net.Addr { return h.addr }

// http2Server returns the server for HTTP/2 connections, which count like all others.
func (f *tlsFront) http2Server() *http.Server {
	protocols := new(http.Protocols)
	protocols.SetHTTP2(true)
	conns := &f.server.limits.conns
	return &http.Server{
		Handler:        f,
		Protocols:      protocols,
		IdleTimeout:    f.server.cfg.IdleTimeout,
		MaxHeaderBytes: f.server.cfg.MaxHead,
		ErrorLog:       log.New(io.Discard, "", 0), // its messages contain bytes of requests
		ConnState: func(_ net.Conn, state http.ConnState) {
			switch state {
			case http.StateNew:
				conns.Add(1)
			case http.StateClosed:
				conns.Add(-1)
			}
		},
	}
}

// ServeHTTP answers an HTTP/2 request: it sends the request to the HTTP/1.1 server over a
// connection in memory, and copies the answer.
func (f *tlsFront) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	conn, ok := f.dial(r)
	if !ok {
		panic(http.ErrAbortHandler) // the client may send the request to another node
	}
	stop := context.AfterFunc(r.Context(), func() { _ = conn.Close() })
	defer stop()
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		_ = toHTTP1(r).Write(conn) // if it fails, reading the answer fails as well
	}()
	defer func() { _ = conn.Close(); <-sent }()
	answer := bufio.NewReaderSize(conn, 2<<10)
	resp, err := http.ReadResponse(answer, r)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	maps.Copy(w.Header(), dropHopByHop(resp.Header))
	if _, typed := w.Header()["Content-Type"]; !typed {
		w.Header()["Content-Type"] = nil // else package http guesses a type, which may be HTML
	}
	w.WriteHeader(resp.StatusCode)
	if copyBody(w, resp.Body, answer) != nil {
		panic(http.ErrAbortHandler) // so that the client sees that the answer is not complete
	}
}

// toHTTP1 returns the request for the HTTP/1.1 server.
func toHTTP1(r *http.Request) *http.Request {
	out := r.WithContext(context.Background())
	out.Header = r.Header.Clone()
	out.Header.Del("Expect") // the HTTP/2 server answers it
	if _, ok := out.Header["User-Agent"]; !ok {
		out.Header["User-Agent"] = nil // else package http adds its own
	}
	if out.ContentLength == 0 {
		out.Body = http.NoBody
	}
	out.Close = true
	return out
}

// copyBody copies a body. It flushes whenever the buffer is empty, so that the client gets all that has
// arrived.
func copyBody(w http.ResponseWriter, body io.Reader, buffer *bufio.Reader) error {
	control := http.NewResponseController(w)
	part := make([]byte, 2<<10)
	for {
		n, err := body.Read(part)
		if n > 0 { // after a 204 or 304, even a write of no bytes fails
			if _, failed := w.Write(part[:n]); failed != nil {
				return failed
			}
		}
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		if buffer.Buffered() == 0 {
			if err := control.Flush(); err != nil {
				return err
			}
		}
	}
}

// memoryConn is the HTTP/1.1 server's end of a connection in memory. It has the addresses and the
// TLS state of the client's connection.
type memoryConn struct {
	net.Conn
	client, server net.Addr
	state          tls.ConnectionState
}

// dial connects to the HTTP/1.1 server for the client of r. It reports false if that server accepts
// no more connections.
func (f *tlsFront) dial(r *http.Request) (net.Conn, bool) {
	near, far := net.Pipe()
	conn := &memoryConn{Conn: far, server: f.http1.Addr(), client: &net.TCPAddr{}, state: *r.TLS}
	if client, err := netip.ParseAddrPort(r.RemoteAddr); err == nil {
		conn.client = net.TCPAddrFromAddrPort(client)
	}
	return near, f.http1.put(conn)
}

// RemoteAddr implements net.Conn.
func (c *memoryConn) RemoteAddr() net.Addr { return c.client }

// LocalAddr implements net.Conn.
func (c *memoryConn) LocalAddr() net.Addr { return c.server }

// Handshake does nothing. Because of it and ConnectionState, fasthttp treats this as a TLS
// connection.
func (*memoryConn) Handshake() error { return nil }

// ConnectionState returns the TLS state of the client's connection.
func (c *memoryConn) ConnectionState() tls.ConnectionState { return c.state }
