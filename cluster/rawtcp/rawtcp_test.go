package rawtcp_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
	"golang.org/x/net/nettest"

	"github.com/parlor-sse/parlor/cluster/rawtcp"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// connect returns both ends of a TCP connection, wrapped.
func connect() (a, b net.Conn, stop func(), err error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, nil, nil, err
	}
	defer ln.Close()
	if a, err = net.Dial("tcp", ln.Addr().String()); err != nil {
		return nil, nil, nil, err
	}
	if b, err = ln.Accept(); err != nil {
		return nil, nil, nil, errors.Join(err, a.Close())
	}
	a, b = rawtcp.Wrap(a), rawtcp.Wrap(b)
	return a, b, func() { a.Close(); b.Close() }, nil
}

func pair(t *testing.T) (a, b net.Conn) {
	t.Helper()
	a, b, stop, err := connect()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(stop)
	return a, b
}

func TestContractOfConn(t *testing.T) { nettest.TestConn(t, connect) }

// TestErrors checks that errors look like those of package net, because callers examine them.
func TestErrors(t *testing.T) {
	read := func(c net.Conn) (int, error) { return c.Read(make([]byte, 1)) }
	write := func(c net.Conn) (int, error) { return c.Write([]byte{1}) }
	closed := func(c, _ net.Conn) error { return c.Close() }
	expired := func(c, _ net.Conn) error { return c.SetDeadline(time.Unix(1, 0)) }
	reset := func(_, other net.Conn) error {
		return errors.Join(rawtcp.Unwrap(other).(*net.TCPConn).SetLinger(0), other.Close())
	}
	for name, test := range map[string]struct {
		before func(c, other net.Conn) error
		call   func(net.Conn) (int, error)
		op     string
		want   error
	}{
		"read after Close":         {closed, read, "read", net.ErrClosed},
		"write after Close":        {closed, write, "write", net.ErrClosed},
		"read after the deadline":  {expired, read, "read", os.ErrDeadlineExceeded},
		"write after the deadline": {expired, write, "write", os.ErrDeadlineExceeded},
		"read after a reset":       {reset, read, "read", syscall.ECONNRESET},
	} {
		t.Run(name, func(t *testing.T) {
			c, other := pair(t)
			if err := test.before(c, other); err != nil {
				t.Fatal(err)
			}
			n, err := test.call(c)
			if got, ok := err.(*net.OpError); !ok || n != 0 || got.Op != test.op || !errors.Is(err, test.want) {
				t.Errorf("got %d bytes and %#v, want a *net.OpError of %s with %v", n, err, test.op, test.want)
			}
		})
	}
}

// TestWritesAreNotMixed writes from several goroutines. Each write needs many system calls.
func TestWritesAreNotMixed(t *testing.T) {
	const writers, size = 4, 2 << 20
	c, other := pair(t)
	var work sync.WaitGroup
	defer work.Wait()
	for i := range byte(writers) {
		work.Go(func() {
			if n, err := c.Write(bytes.Repeat([]byte{i}, size)); n != size || err != nil {
				t.Errorf("wrote %d bytes, %v, want %d", n, err, size)
			}
		})
	}
	got := make([]byte, size)
	for i := range writers {
		if _, err := io.ReadFull(other, got); err != nil || bytes.Count(got, got[:1]) != size {
			t.Errorf("part %d has %d bytes of one writer, %v, want %d", i, bytes.Count(got, got[:1]), err, size)
		}
	}
}

func TestOtherConnectionsAreNotWrapped(t *testing.T) {
	c, _ := net.Pipe()
	defer c.Close()
	if wrapped, unwrapped := rawtcp.Wrap(c), rawtcp.Unwrap(c); wrapped != c || unwrapped != c {
		t.Errorf("got %T and %T, want the same connection", wrapped, unwrapped)
	}
}
