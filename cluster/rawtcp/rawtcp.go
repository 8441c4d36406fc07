// Package rawtcp is for Parlor's own use: it makes short reads and writes of TCP connections cheaper
// on Linux.
//
// Package net tells the Go scheduler about each system call, because a call may block. This wakes
// the scheduler's monitor thread, which may then pass the waiting goroutines to another thread. A
// call on a socket never blocks, so this package makes raw system calls, which the scheduler does
// not see. To wait for a socket, it still uses package net, so deadlines and Close work as usual.
//
// With the race detector, all calls go through package net. Only then does the detector know that a
// write happens before the read of its data.
package rawtcp

import "net"

// conn is a TCP connection with its own Read and Write.
type conn struct {
	*net.TCPConn
	calls
}

// Wrap returns a connection that behaves like c. If c is not a *net.TCPConn, it returns c.
func Wrap(c net.Conn) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return c
	}
	wrapped := &conn{TCPConn: tcp}
	wrapped.prepare(raw)
	return wrapped
}

// Unwrap returns the connection that was passed to Wrap. It returns any other connection as it is.
func Unwrap(c net.Conn) net.Conn {
	if wrapped, ok := c.(*conn); ok {
		return wrapped.TCPConn
	}
	return c
}
