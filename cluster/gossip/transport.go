package gossip

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"
)

const (
	maxStreams   = 512 // incoming TCP connections, each of which takes a goroutine of memberlist
	bindAttempts = 10  // to find a port that is free for UDP and TCP
)

// transport extends memberlist's transport. It limits the number of incoming TCP connections
// (streams). Its Shutdown closes all connections, while memberlist alone would wait for their
// timeouts.
type transport struct {
	*memberlist.NetTransport

	// Static after construction.
	ctx     context.Context // ends when Shutdown begins
	cancel  context.CancelFunc
	streams chan net.Conn
	busy    func()        // called for each refused stream; must not block
	stopped chan struct{} // closed when the listeners have ended
	ended   chan struct{} // closed when accept has ended

	incoming atomic.Int32 // open incoming streams, at most maxStreams
	closing  sync.Once
}

// openTransport listens on ip and port. Port 0 stands for any free one.
func openTransport(ip netip.Addr, port int, logger *log.Logger, busy func()) (*transport, error) {
	inner, err := listen(ip, port, logger)
	if err != nil {
		return nil, err
	}
	t := &transport{
		NetTransport: inner,
		streams:      make(chan net.Conn),
		busy:         busy,
		stopped:      make(chan struct{}),
		ended:        make(chan struct{}),
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	go t.accept()
	return t, nil
}

func listen(ip netip.Addr, port int, logger *log.Logger) (*memberlist.NetTransport, error) {
	cfg := memberlist.NetTransportConfig{BindAddrs: []string{ip.String()}, BindPort: port, Logger: logger}
	for attempt := 1; ; attempt++ {
		t, err := memberlist.NewNetTransport(&cfg)
		if err == nil {
			return t, nil
		}
		// A port that is free for TCP may be in use for UDP.
		if port != 0 || attempt == bindAttempts {
			return nil, fmt.Errorf("listen: %w", err)
		}
	}
}

// accept delivers incoming streams to memberlist. During Shutdown it also reads incoming packets,
// because the listeners could not end otherwise if memberlist has never started.
func (t *transport) accept() {
	defer close(t.ended)
	var packets <-chan *memberlist.Packet // memberlist reads them until Shutdown
	closing := t.ctx.Done()
	for {
		select {
		case <-t.stopped:
			return
		case <-closing:
			packets, closing = t.NetTransport.PacketCh(), nil
		case <-packets:
		case conn := <-t.NetTransport.StreamCh():
			t.deliver(conn)
		}
	}
}

// deliver sends an incoming stream to memberlist, or closes it if there are too many.
func (t *transport) deliver(conn net.Conn) {
	if t.incoming.Load() == maxStreams {
		conn.Close()
		t.busy()
		return
	}
	t.incoming.Add(1)
	s := t.track(conn, func() { t.incoming.Add(-1) })
	select {
	case t.streams <- s:
	case <-t.ctx.Done():
		s.Close()
	}
}

// StreamCh returns the incoming streams.
func (t *transport) StreamCh() <-chan net.Conn { return t.streams }

// DialTimeout connects to addr within timeout.
func (t *transport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	return t.DialAddressTimeout(memberlist.Address{Addr: addr}, timeout)
}

// DialAddressTimeout connects to a within timeout.
func (t *transport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	dialer := net.Dialer{Timeout: timeout}
	conn, err := dialer.DialContext(t.ctx, "tcp", a.Addr)
	if err != nil {
		return nil, err
	}
	return t.track(conn, func() {}), nil
}

// Shutdown closes the listeners and all streams. It may be called again.
func (t *transport) Shutdown() (err error) {
	t.closing.Do(func() {
		t.cancel()
		err = t.NetTransport.Shutdown()
		close(t.stopped)
		<-t.ended
	})
	return err
}

// track returns a connection that Shutdown closes. If it is closed before, it calls closed once.
func (t *transport) track(conn net.Conn, closed func()) net.Conn {
	return &stream{Conn: conn, untrack: context.AfterFunc(t.ctx, func() { conn.Close() }), closed: closed}
}

// stream is the result of track.
type stream struct {
	net.Conn
	untrack func() bool
	closed  func()
}

// Close closes the connection. It may be called again.
func (s *stream) Close() error {
	if s.untrack() {
		s.closed()
	}
	return s.Conn.Close()
}
