package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/parlor-sse/parlor/cmd/internal/bench"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// floor returns the simplest possible server of event streams. It accepts connections, answers with
// the head of a stream, and sends every event to all connections in a loop of system calls.
func floor(self string) bench.Peer {
	return bench.Peer{Name: "floor", Start: func(ctx context.Context, _ string) (*bench.Server, error) {
		p, line, err := nodes.StartReady(ctx, nodes.Command(context.Background(), self, floorRole))
		if err != nil {
			return nil, err
		}
		streams, publish, _ := strings.Cut(strings.TrimSpace(line), " ")
		return &bench.Server{
			Streams: streams, Publish: []string{publish}, Stop: p.Kill,
			Pids: func() ([]int, error) { return []int{p.Cmd.Process.Pid}, nil },
		}, nil
	}}
}

// streamHead is the answer to every connection.
const streamHead = "HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\nCache-Control: no-cache, no-transform\r\n" +
	"Connection: keep-alive\r\nX-Accel-Buffering: no\r\nAccess-Control-Allow-Origin: *\r\n\r\n" +
	"retry: 1000\ndata: Connected to SSE stream\n\n"

// connections are the connections to which one goroutine sends.
type connections struct {
	mu  sync.Mutex
	fds []int // guarded by mu
}

// serveFloor runs the floor server. It has a second port, where messages arrive by POST.
func serveFloor() error {
	listener, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err == nil {
		// Accepted connections inherit this size. Parlor limits only unsent data, to the same size.
		err = unix.SetsockoptInt(listener, unix.SOL_SOCKET, unix.SO_SNDBUF, 16<<10)
	}
	if err == nil {
		err = unix.Bind(listener, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}})
	}
	if err == nil {
		err = unix.Listen(listener, 4096)
	}
	if err != nil {
		return err
	}
	at, err := unix.Getsockname(listener)
	if err != nil {
		return err
	}
	publishing, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	shards := make([]connections, runtime.NumCPU())
	go acceptStreams(listener, shards)
	ready := os.NewFile(3, "ready")
	fmt.Fprintf(ready, "http://127.0.0.1:%d/ http://%v/\n", at.(*unix.SockaddrInet4).Port, publishing.Addr())
	_ = ready.Close()
	var mu sync.Mutex
	seq := 0
	return http.Serve(publishing, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		message, err := io.ReadAll(r.Body)
		if err != nil {
			return // the publisher has disconnected
		}
		mu.Lock()
		defer mu.Unlock()
		seq++
		// The event has the same lines and the same length as an event of Parlor.
		event := fmt.Appendf(nil, "id: 1-%d\nevent: broadcast\ndata: %s,\"timestamp\":%q}\n\n",
			seq, bytes.TrimSuffix(message, []byte("}")), time.Now().UTC().Format("2006-01-02T15:04:05.000Z"))
		var sending sync.WaitGroup
		for i := range shards {
			sending.Go(func() { shards[i].each(func(fd int) bool { return send(fd, event) }) })
		}
		sending.Wait()
	}))
}

// acceptStreams answers connections and distributes them to the shards. Every half second it closes
// the connections that clients have closed.
func acceptStreams(listener int, shards []connections) {
	go func() {
		for range time.Tick(500 * time.Millisecond) {
			for i := range shards {
				shards[i].each(func(fd int) bool {
					n, _, err := unix.Recvfrom(fd, make([]byte, 1), unix.MSG_PEEK|unix.MSG_DONTWAIT)
					return n > 0 || err == unix.EAGAIN
				})
			}
		}
	}()
	request := make([]byte, 4096)
	for i := 0; ; i++ {
		fd, _, err := unix.Accept4(listener, unix.SOCK_CLOEXEC)
		if err != nil {
			continue
		}
		_, _ = unix.Read(fd, request) // it is small enough to arrive in one piece
		_, _ = unix.Write(fd, []byte(streamHead))
		s := &shards[i%len(shards)]
		s.mu.Lock()
		s.fds = append(s.fds, fd)
		s.mu.Unlock()
	}
}

// each calls do for every connection, and closes the connection if do returns false.
func (s *connections) each(do func(fd int) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fds = slices.DeleteFunc(s.fds, func(fd int) bool {
		if do(fd) {
			return false
		}
		_ = unix.Close(fd)
		return true
	})
}

// send calls send(2) without informing the Go scheduler. This is safe because the call does not
// block. If a connection can't take the whole event at once, it is closed. This does not happen at
// the rates at which the floor is measured.
func send(fd int, event []byte) bool {
	n, _, _ := syscall.RawSyscall6(syscall.SYS_SENDTO, uintptr(fd), uintptr(unsafe.Pointer(unsafe.SliceData(event))), uintptr(len(event)),
		syscall.MSG_DONTWAIT|syscall.MSG_NOSIGNAL, 0, 0)
	return int(n) == len(event)
}
