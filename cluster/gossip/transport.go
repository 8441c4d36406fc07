package gossip

import (
	"bytes"
	"context"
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

	maxPacket    = 64 << 10
	socketBuffer = 2 << 20 // for packets that were not read yet
	errorPause   = 50 * time.Millisecond
)

// transport implements memberlist.NodeAwareTransport. Unlike memberlist's own, it limits the number of
// incoming TCP connections (streams), closes all connections in Shutdown, and does not allocate
// 64 KiB for each packet, which would keep the garbage collector of an idle node busy.
type transport struct {
	// Static after construction.
	tcp     *net.TCPListener
	udp     *net.UDPConn
	log     *log.Logger
	ctx     context.Context // ends when Shutdown begins
	cancel  context.CancelFunc
	streams chan net.Conn
	packets chan *memberlist.Packet
	busy    func() // called for each refused stream; must not block

	incoming atomic.Int32 // open incoming streams, at most maxStreams
	loops    sync.WaitGroup
}

// openTransport listens on ip and port. Port 0 stands for any free one.
func openTransport(ip netip.Addr, port int, logger *log.Logger, busy func()) (*transport, error) {
	t := &transport{log: logger, streams: make(chan net.Conn), packets: make(chan *memberlist.Packet), busy: busy}
	err := t.listen(ip, port)
	for attempt := 1; err != nil && port == 0 && attempt < bindAttempts; attempt++ {
		err = t.listen(ip, port) // a port that is free for TCP may be in use for UDP
	}
	if err != nil {
		return nil, err
	}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.loops.Go(t.accept)
	t.loops.Go(t.receive)
	return t, nil
}

func (t *transport) listen(ip netip.Addr, port int) (err error) {
	if t.tcp, err = net.ListenTCP("tcp", &net.TCPAddr{IP: ip.AsSlice(), Port: port}); err != nil {
		return err
	}
	if t.udp, err = net.ListenUDP("udp", &net.UDPAddr{IP: ip.AsSlice(), Port: t.port()}); err != nil {
		t.tcp.Close()
		return err
	}
	_ = t.udp.SetReadBuffer(socketBuffer) // the system's default works, too
	return nil
}

func (t *transport) port() int { return t.tcp.Addr().(*net.TCPAddr).Port }

// FinalAdvertiseAddr returns the address that Gossip.advertise has chosen. Without one, it returns the
// address of the listeners.
func (t *transport) FinalAdvertiseAddr(host string, port int) (net.IP, int, error) {
	if host == "" {
		return t.tcp.Addr().(*net.TCPAddr).IP, t.port(), nil
	}
	ip, err := netip.ParseAddr(host)
	return ip.Unmap().AsSlice(), port, err
}

// receive delivers incoming packets to memberlist.
func (t *transport) receive() {
	buffer := make([]byte, maxPacket)
	for t.ctx.Err() == nil {
		n, from, err := t.udp.ReadFrom(buffer)
		if t.failed(err) || n == 0 { // memberlist expects at least one byte
			continue
		}
		select {
		case t.packets <- &memberlist.Packet{Buf: bytes.Clone(buffer[:n]), From: from, Timestamp: time.Now()}:
		case <-t.ctx.Done():
		}
	}
}

// PacketCh returns the incoming packets.
func (t *transport) PacketCh() <-chan *memberlist.Packet { return t.packets }

// WriteTo sends a packet to addr, and returns the time of sending.
func (t *transport) WriteTo(packet []byte, addr string) (time.Time, error) {
	return t.WriteToAddress(packet, memberlist.Address{Addr: addr})
}

// WriteToAddress sends a packet to a, and returns the time of sending.
func (t *transport) WriteToAddress(packet []byte, a memberlist.Address) (time.Time, error) {
	to, err := net.ResolveUDPAddr("udp", a.Addr)
	if err == nil {
		_, err = t.udp.WriteTo(packet, to)
	}
	return time.Now(), err
}

// accept delivers incoming streams to memberlist.
func (t *transport) accept() {
	for t.ctx.Err() == nil {
		if conn, err := t.tcp.Accept(); !t.failed(err) {
			t.deliver(conn)
		}
	}
}

// failed reports whether a listener has returned an error. Unless Shutdown is the cause, it logs the
// error and pauses.
func (t *transport) failed(err error) bool {
	if err != nil && t.ctx.Err() == nil {
		t.log.Printf("[ERR] memberlist: %v", err)
		time.Sleep(errorPause)
	}
	return err != nil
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
func (t *transport) Shutdown() error {
	t.cancel()
	t.tcp.Close()
	t.udp.Close()
	t.loops.Wait()
	return nil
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
