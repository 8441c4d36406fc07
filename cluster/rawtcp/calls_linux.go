//go:build !race

package rawtcp

import (
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// maxBytes limits one system call, because the garbage collector can't interrupt it.
const maxBytes = 64 << 10

// calls makes the system calls of a connection.
type calls struct {
	raw         syscall.RawConn
	read, write call
}

// call has the arguments and results of a system call. A closure with them would be allocated again
// for each call.
type call struct {
	// Static after prepare.
	number, flags uintptr
	try           func(fd uintptr) (done bool)

	mu sync.Mutex
	// Guarded by mu.
	buffer []byte
	n      int
	errno  syscall.Errno
}

func (c *calls) prepare(raw syscall.RawConn) {
	c.raw = raw
	c.read = call{number: unix.SYS_RECVFROM, flags: unix.MSG_DONTWAIT, try: c.read.run}
	c.write = call{number: unix.SYS_SENDTO, flags: unix.MSG_DONTWAIT | unix.MSG_NOSIGNAL, try: c.write.run}
}

// run makes the system call. It reports false if the socket is not ready.
func (c *call) run(fd uintptr) (done bool) {
	for {
		n, _, errno := unix.RawSyscall6(c.number, fd, uintptr(unsafe.Pointer(&c.buffer[0])), uintptr(len(c.buffer)), c.flags, 0, 0)
		if errno != unix.EINTR {
			c.n, c.errno = int(n), errno
			return errno != unix.EAGAIN
		}
	}
}

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) {
	if len(b) == 0 {
		return c.TCPConn.Read(b)
	}
	c.read.mu.Lock()
	defer c.read.mu.Unlock()
	n, err := c.transfer("read", &c.read, c.raw.Read, b)
	if n == 0 && err == nil {
		return 0, io.EOF
	}
	return n, err
}

// Write implements net.Conn.
func (c *conn) Write(b []byte) (written int, err error) {
	if len(b) == 0 {
		return c.TCPConn.Write(b)
	}
	c.write.mu.Lock()
	defer c.write.mu.Unlock()
	for n := 0; written < len(b) && err == nil; written += n {
		n, err = c.transfer("write", &c.write, c.raw.Write, b[written:])
	}
	return written, err
}

// transfer reads or writes a part of b as soon as the socket is ready. Its errors are the same as
// those of package net.
func (c *conn) transfer(op string, call *call, whenReady func(func(uintptr) bool) error, b []byte) (int, error) {
	call.buffer = b[:min(len(b), maxBytes)]
	err := whenReady(call.try)
	call.buffer = nil
	switch {
	case err != nil:
		err = errors.Unwrap(err) // a *net.OpError with another Op
	case call.errno != 0:
		err = os.NewSyscallError(op, call.errno)
	default:
		return call.n, nil
	}
	return 0, &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}
