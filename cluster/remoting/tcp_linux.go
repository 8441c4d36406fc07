package remoting

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

const (
	maxRetransmitPause = time.Second
	maxUnacknowledged  = 20 * time.Second // then the connection ends
)

// limitStalls limits how long a connection stalls after lost packets. By default, TCP pauses for up
// to two minutes and gives up after a quarter of an hour. Heartbeats do not notice that, because they
// have their own connection.
func limitStalls(conn net.Conn) {
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		return
	}
	_ = raw.Control(func(fd uintptr) { // the connection works without these options, too
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, int(maxUnacknowledged.Milliseconds()))
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_RTO_MAX_MS, int(maxRetransmitPause.Milliseconds())) // Linux 6.15
	})
}
