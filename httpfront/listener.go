package httpfront

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/parlor-sse/parlor/cluster/rawtcp"
	"github.com/parlor-sse/parlor/httpfront/internal/tcp"
	"github.com/parlor-sse/parlor/persistence/memory"
)

// Time before the next accept after a temporary failure. It is doubled from the first value
// to the last.
const (
	firstBackoff = 5 * time.Millisecond
	lastBackoff  = time.Second
)

// memoryPause is the time between two new connections while memory is full. The others wait in the
// kernel's queue.
const memoryPause = 20 * time.Millisecond

// Listen listens for streams. On Linux the kernel buffers little unsent data for each client, so
// that a stalled client is noticed before megabytes wait for it; a distant client may still have
// any number of bytes in flight. A connection is closed when the client acknowledges nothing for 30
// s, even if nothing is sent.
func Listen(ctx context.Context, network, addr string) (net.Listener, error) {
	cfg := tcp.ListenConfig()
	ln, err := cfg.Listen(ctx, network, addr)
	if err != nil {
		return nil, fmt.Errorf("listen: %w", err)
	}
	return ln, nil
}

// listener accepts connections for fasthttp, which stops serving at the first error. It wraps them
// with package rawtcp; bareConn removes this wrapper.
type listener struct {
	net.Listener // also closed by Close

	// Static after construction.
	limits  *limits
	metrics *metrics
	log     *slog.Logger
	done    chan struct{} // closed by Close, which ends a wait in Accept

	closing sync.Once
	err     error // of closing; set within closing
}

func newListener(ln net.Listener, l *limits, m *metrics, log *slog.Logger) *listener {
	return &listener{Listener: ln, limits: l, metrics: m, log: log, done: make(chan struct{})}
}

// Accept waits for a connection. If descriptors or memory are short, it tries again later. Above
// the maximum number of connections it closes new ones without an answer: an EventSource reconnects
// after that, but not after a 503.
func (l *listener) Accept() (net.Conn, error) {
	backoff := firstBackoff
	for {
		if !l.limits.guard.Reserve(connBytes, memory.Full) && !l.wait(memoryPause) {
			return nil, net.ErrClosed
		}
		conn, err := l.Listener.Accept()
		switch {
		case err == nil && !l.limits.full():
			return rawtcp.Wrap(conn), nil
		case err == nil:
			l.metrics.rejected.Inc()
			_ = conn.Close()
			backoff = firstBackoff
		case !isTemporary(err):
			return nil, err
		default:
			l.metrics.acceptErrors.Inc()
			l.log.Warn("accept failed, trying again", "error", err, "wait", backoff)
			if !l.wait(backoff) {
				return nil, net.ErrClosed
			}
			backoff = min(2*backoff, lastBackoff)
		}
	}
}

// wait waits for d. It reports false if the listener was closed before.
func (l *listener) wait(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-l.done:
		return false
	}
}

// Close closes the listener. Later calls return the result of the first.
func (l *listener) Close() error {
	l.closing.Do(func() {
		close(l.done)
		l.err = l.Listener.Close()
	})
	return l.err
}

// isTemporary reports whether the next accept may succeed after this error.
func isTemporary(err error) bool {
	for _, errno := range []syscall.Errno{
		syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM,
		syscall.ECONNABORTED, syscall.EINTR, syscall.EPROTO,
	} {
		if errors.Is(err, errno) {
			return true
		}
	}
	return false
}

// connectionBudget returns the maximum number of connections for a process with that many
// descriptors. The rest is for the store's files and for connections to other nodes.
func connectionBudget(descriptors uint64) int {
	const (
		most  = 1 << 20
		files = 1200 // what the store and the cluster may open, at most
	)
	descriptors = min(descriptors, most+files)
	return max(1, int(descriptors-min(descriptors/4, files)))
}
