package remoting

import (
	"net"
	"testing"

	"golang.org/x/sys/unix"
)

func TestUserTimeoutIsSetAtBothEnds(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	dial := func() (net.Conn, error) { return net.Dial("tcp", ln.Addr().String()) }
	for i, connect := range []func() (net.Conn, error){dial, ln.Accept} {
		conn, err := connect()
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		limitStalls(conn)
		var millis int
		raw, _ := conn.(*net.TCPConn).SyscallConn()
		_ = raw.Control(func(fd uintptr) { millis, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT) })
		if millis != 20_000 {
			t.Errorf("end %d gives up after %d ms (%v), want 20 s", i, millis, err)
		}
	}
}
