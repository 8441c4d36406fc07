package remoting

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/cluster/rawtcp"
)

// After a failed attempt to reach a node, the pause before the next one grows from minPause to
// maxPause.
const (
	minPause = 100 * time.Millisecond
	maxPause = time.Second
)

// keepAlive finds connections to nodes that have disappeared. Usually Remote.Reset ends their
// streams earlier.
var keepAlive = net.KeepAliveConfig{Enable: true, Idle: 10 * time.Second, Interval: 3 * time.Second, Count: 3}

// open runs a stream that this node opens.
func (r *Remote) open(s *Stream) {
	defer r.finish(s)
	conn, err := r.connect(s)
	if err != nil {
		r.metrics.failed.Inc()
		r.log.Debug("could not reach a node", "peer", s.key.node, "service", s.key.service, "err", err)
		return
	}
	err = s.run(conn)
	r.metrics.brokenOut.Inc()
	r.log.Debug("stream to another node ended", "peer", s.key.node, "service", s.key.service, "err", err)
}

// connect opens the connection of a stream, after a pause if the last attempt failed.
func (r *Remote) connect(s *Stream) (net.Conn, error) {
	p := r.peer(s.key.node)
	if !sleep(s.ctx, p.pauseBefore()) {
		return nil, context.Cause(s.ctx)
	}
	ctx, cancel := context.WithTimeout(s.ctx, r.cfg.DialTimeout)
	defer cancel()
	conn, err := r.tryConnect(ctx, s)
	p.record(err == nil)
	return conn, err
}

// tryConnect opens a connection for a stream, directly or through a relay.
func (r *Remote) tryConnect(ctx context.Context, s *Stream) (net.Conn, error) {
	conn, err := r.dial(ctx, cmp.Or(s.via, s.key.node))
	if err != nil {
		return nil, err
	}
	if s.via != "" {
		if conn, err = r.greet(ctx, conn, s.via, greeting{Service: relayService, To: s.key.node}); err != nil {
			return nil, fmt.Errorf("relay %s: %w", s.via, err)
		}
	}
	return r.greet(ctx, conn, s.key.node, greeting{Service: s.key.service, Via: s.via})
}

func (r *Remote) dial(ctx context.Context, node string) (net.Conn, error) {
	address, ok := r.cfg.Address(node)
	if !ok {
		return nil, fmt.Errorf("the address of node %q is unknown", node)
	}
	d := net.Dialer{Timeout: r.cfg.DialTimeout, KeepAliveConfig: keepAlive}
	conn, err := d.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	limitStalls(conn)
	return rawtcp.Wrap(conn), nil
}

// greet secures a connection, and says which node and service it is for. It closes the connection
// after an error.
func (r *Remote) greet(ctx context.Context, conn net.Conn, node string, g greeting) (net.Conn, error) {
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	secure, err := r.clientTLS(ctx, conn, node)
	if err == nil {
		g.Address = r.address
		err = greet(secure, g)
	}
	if !stop() {
		err = context.Cause(ctx)
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return secure, nil
}

// maxHandshakes is the maximum number of connections whose handshake is not finished.
const maxHandshakes = 256

// acceptPause is the pause after a connection could not be accepted, usually because there are too
// many open files.
const acceptPause = 50 * time.Millisecond

// refused is the error of a refused stream, with the reason for metrics.
type refused struct {
	reason string
	error
}

// listen accepts connections until Close.
func (r *Remote) listen() {
	handshakes := make(chan struct{}, maxHandshakes)
	for {
		conn, err := r.listener.Accept()
		if err != nil {
			if r.ctx.Err() != nil {
				return
			}
			r.log.Warn("could not accept a connection of another node", "err", err)
			sleep(r.ctx, acceptPause)
			continue
		}
		select {
		case handshakes <- struct{}{}:
			r.running.Go(func() { r.serve(conn, func() { <-handshakes }) }) // during Close, serve only closes conn
		default:
			r.metrics.refuse(refusedTooMany)
			_ = conn.Close()
		}
	}
}

// serve answers the greeting of a connection, and runs its stream.
func (r *Remote) serve(conn net.Conn, handshakeDone func()) {
	defer conn.Close()
	limitStalls(conn)
	ctx, cancel := context.WithTimeout(r.ctx, r.cfg.DialTimeout)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	secure, node, g, err := r.answerGreeting(ctx, rawtcp.Wrap(conn))
	if err == nil && !stop() {
		err = context.Cause(ctx)
	}
	handshakeDone()
	if err != nil {
		r.refuse(conn, node, err)
		return
	}
	if g.Service == relayService {
		r.relay(secure, g.To)
		return
	}
	r.runAccepted(secure, node, g)
}

// answerGreeting reads and answers the greeting of a connection.
func (r *Remote) answerGreeting(ctx context.Context, conn net.Conn) (secure net.Conn, node string, g greeting, err error) {
	secure, certified, err := r.serverTLS(ctx, conn)
	if err != nil {
		return nil, "", g, err
	}
	if err := readJSON(secure, &g); err != nil {
		return nil, certified, g, refused{refusedMalformed, err}
	}
	common, err := r.check(certified, &g)
	answer := greetingAnswer{Version: common}
	if err != nil {
		answer.Error = err.Error()
	}
	if sent := writeJSON(secure, answer); err == nil {
		err = sent
	}
	node, _ = r.cfg.Node(g.Address)
	return secure, node, g, err
}

// check returns the version for a stream, or the reason for refusing it.
func (r *Remote) check(certified string, g *greeting) (int, error) {
	common, err := g.common()
	if err != nil {
		return 0, refused{refusedVersion, err}
	}
	node, known := r.cfg.Node(g.Address)
	switch {
	case !known:
		return 0, refused{refusedAddress, fmt.Errorf("there is no known node at %q", g.Address)}
	case certified != "" && certified != node:
		return 0, refused{refusedAddress, fmt.Errorf("%q is the address of node %q, but the certificate belongs to %q: %w", g.Address, node, certified, errWrongNode)}
	}
	if g.Service == relayService {
		_, known = r.cfg.Address(g.To)
	} else {
		_, known = r.services[g.Service]
	}
	if !known {
		return 0, refused{refusedTarget, fmt.Errorf("there is no service %q%s here", g.Service, g.To)}
	}
	return common, nil
}

// refuse counts and logs a refused connection.
func (r *Remote) refuse(conn net.Conn, node string, err error) {
	if r.ctx.Err() != nil {
		return
	}
	var refusal refused
	if !errors.As(err, &refusal) {
		refusal = refused{refusedMalformed, err}
	}
	r.metrics.refuse(refusal.reason)
	log := r.log.Warn
	if refusal.reason == refusedAddress && !errors.Is(err, errWrongNode) {
		log = r.log.Debug // gossip may not know the node yet
	}
	log("refused the connection of another node", "peer", node, "from", conn.RemoteAddr().String(), "reason", refusal.reason, "err", err)
}

// runAccepted runs a stream that another node has opened.
func (r *Remote) runAccepted(conn net.Conn, node string, g greeting) {
	s := r.accept(streamKey{node, g.Service}, g.Via)
	if s == nil {
		return
	}
	defer r.finish(s)
	err := s.run(conn)
	r.metrics.brokenIn.Inc()
	r.log.Debug("stream of another node ended", "peer", node, "service", g.Service, "err", err)
}

// peer has what all streams to and from a node share.
type peer struct {
	quota quota

	mu    sync.Mutex
	wait  time.Duration // guarded by mu; pause after the last attempt to reach the node, 0 if it succeeded
	until time.Time     // guarded by mu; end of this pause
}

// pauseBefore returns the pause before the next attempt to reach the node.
func (p *peer) pauseBefore() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Until(p.until)
}

// record records whether an attempt to reach the node succeeded.
func (p *peer) record(reached bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if reached {
		p.wait, p.until = 0, time.Time{}
		return
	}
	p.wait = min(max(2*p.wait, minPause), maxPause)
	p.until = time.Now().Add(p.wait)
}

// peer returns the state of a node.
func (r *Remote) peer(node string) *peer {
	r.peersMu.Lock()
	defer r.peersMu.Unlock()
	p := r.peers[node]
	if p == nil {
		p = &peer{quota: quota{limit: int64(r.cfg.MaxWaiting)}}
		r.peers[node] = p
	}
	return p
}
