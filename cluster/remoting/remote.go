// Package remoting is for Parlor's own use: it connects the nodes of a cluster with streams.
//
// A stream sends messages between two nodes, in both directions and in order. Each stream belongs to
// a Service, so that snapshots do not delay urgent messages. It has its own TCP connection, with
// TLS 1.3 if the node has certificates.
//
// Either all messages arrive, or the stream ends and both nodes get a call of Receiver.Ended, so
// services do not need to count messages. The queue for a node is limited. If a node reads too
// slowly, its stream ends, and the messages in the queue are lost.
//
// A stream starts with a greeting and an answer, both in JSON after their length:
//
//	{"version":3,"oldest":3,"address":"10.0.0.1:7948","service":"rooms"}
//	{"version":3}
//
// If the node refuses the stream, the answer has an "error" instead. A node supports the versions
// from "oldest" to "version", and both use the newest common one. Then the messages follow: the
// length of the payload (4 bytes) and the number of the message (8 bytes), both little-endian, and
// the payload.
//
// With TLS, a node checks that the certificate at an address belongs to the expected node. It
// accepts streams only from nodes that gossip knows at their address.
//
// If two nodes can't reach each other, a third one connects them: see Remote.Relay.
package remoting

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"time"
)

// Remote has all streams of a node. It is safe for concurrent use.
type Remote struct {
	// Static after Open.
	cfg      Config
	services map[string]Service
	log      *slog.Logger
	address  string
	listener net.Listener
	metrics  *metrics
	ctx      context.Context // ends with Close
	cancel   context.CancelFunc
	large    chan struct{} // has a token for each large message that is being read

	peersMu sync.Mutex
	peers   map[string]*peer // guarded by peersMu; by name

	mu sync.RWMutex
	// Guarded by mu.
	closed   bool
	relays   map[string]string     // from node to relay
	opened   map[streamKey]*Stream // opened by this node
	accepted map[streamKey]*Stream // opened by other nodes
	running  sync.WaitGroup        // only grows while closed is false
}

// Open opens the port for other nodes. They are only served after Serve.
func Open(cfg Config, services map[string]Service) (*Remote, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("open remote: %w", err)
	}
	r := &Remote{
		cfg: cfg.withDefaults(), services: services, large: make(chan struct{}, largeAtOnce),
		peers: make(map[string]*peer), opened: make(map[streamKey]*Stream), accepted: make(map[streamKey]*Stream),
	}
	r.log = r.cfg.Logger.With("component", "remote")
	r.ctx, r.cancel = context.WithCancel(context.Background())
	var err error
	listen := net.ListenConfig{KeepAliveConfig: keepAlive}
	if r.listener, err = listen.Listen(r.ctx, "tcp", cfg.Bind); err != nil {
		return nil, fmt.Errorf("open remote: %w: %w", ErrListen, err)
	}
	if r.metrics, err = newMetrics(cfg.Registerer, r.waiting); err != nil {
		_ = r.listener.Close()
		return nil, fmt.Errorf("open remote: %w", err)
	}
	r.address = advertised(&r.cfg, r.listener.Addr())
	r.log.Info("listening for other nodes", "bind", r.listener.Addr().String(), "address", r.address)
	return r, nil
}

// Serve starts to serve other nodes.
func (r *Remote) Serve() {
	r.mu.RLock()
	defer r.mu.RUnlock()
	if !r.closed {
		r.running.Go(r.listen)
	}
}

// advertised returns the address at which other nodes reach the listener.
func advertised(cfg *Config, listening net.Addr) string {
	bound := listening.(*net.TCPAddr)
	host, _, _ := splitAddress(cfg.Bind) // Validate has checked both
	if cfg.Advertise != "" {
		h, port, _ := splitAddress(cfg.Advertise)
		if port != 0 {
			return cfg.Advertise
		}
		host = h
	}
	return net.JoinHostPort(host, strconv.Itoa(bound.Port))
}

// Address returns the host:port at which other nodes reach this one.
func (r *Remote) Address() string { return r.address }

// To returns the stream to a service of another node, and opens it if there is none. The caller can
// use it at once. It returns an ended stream until shortly before the call of Receiver.Ended, so
// two streams never overlap. After Close, all streams have ended.
func (r *Remote) To(node, service string) *Stream {
	p := streamKey{node, service}
	r.mu.RLock()
	s := r.opened[p]
	r.mu.RUnlock()
	if s != nil {
		return s
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if s = r.opened[p]; s != nil {
		return s
	}
	s = newStream(r, p, true, r.viaLocked(p))
	if r.closed {
		s.queue.close()
		return s
	}
	r.opened[p] = s
	r.running.Go(func() { r.open(s) })
	return s
}

// accept returns a new stream that another node has opened, or nil after Close. A node has only one
// stream to each service, so an older one is over, even if this node has not noticed it.
func (r *Remote) accept(p streamKey, via string) *Stream {
	for {
		r.mu.Lock()
		old := r.accepted[p]
		if old == nil && !r.closed {
			s := newStream(r, p, false, via)
			r.accepted[p] = s
			r.mu.Unlock()
			return s
		}
		r.mu.Unlock()
		if old == nil {
			return nil
		}
		old.End(errReplaced)
		<-old.finished
	}
}

// finish removes a stream and tells its receiver that it has ended. The order depends on who opened
// it. If this node did, it is removed first, so that the receiver can open another one.
func (r *Remote) finish(s *Stream) {
	defer close(s.finished)
	s.end(errEnded)
	r.metrics.drop(droppedLost, s.queue.close())
	if s.opened {
		r.forget(r.opened, s)
		s.receiver.Ended()
		return
	}
	s.receiver.Ended()
	r.forget(r.accepted, s)
}

func (r *Remote) forget(from map[streamKey]*Stream, s *Stream) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(from, s.key)
}

// Reset ends all direct streams to and from a node that does not answer.
func (r *Remote) Reset(node string) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	for _, streams := range []map[streamKey]*Stream{r.opened, r.accepted} {
		for p, s := range streams {
			if p.node == node && s.via == "" {
				s.End(errNoAnswer)
			}
		}
	}
}

// sleep waits, and reports false if ctx ended before.
func sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// waiting returns the size of all queues.
func (r *Remote) waiting() (messages, bytes int) {
	r.mu.RLock()
	for _, streams := range []map[streamKey]*Stream{r.opened, r.accepted} {
		for _, s := range streams {
			messages += s.queue.size()
		}
	}
	r.mu.RUnlock()
	r.peersMu.Lock()
	defer r.peersMu.Unlock()
	for _, p := range r.peers {
		bytes += int(p.quota.used.Load())
	}
	return messages, bytes
}

// Close closes the port and all streams, and waits for all goroutines.
func (r *Remote) Close() {
	r.mu.Lock()
	was := r.closed
	r.closed = true
	r.mu.Unlock()
	if was {
		return
	}
	r.cancel()
	if err := r.listener.Close(); err != nil && !errors.Is(err, net.ErrClosed) {
		r.log.Warn("could not close the port for other nodes", "err", err)
	}
	r.running.Wait()
	r.metrics.set.Unregister()
}

// ErrListen reports that the node can't listen on its address.
var ErrListen = errors.New("can't listen for other nodes")

var (
	errWrongNode = errors.New("this is not the expected node")
	errGreeting  = errors.New("this is not a greeting of a compatible node; run the same release on all nodes")
	errEnded     = errors.New("this node has ended the stream")
	errFull      = errors.New("the node reads too slowly")
	errReplaced  = errors.New("the node has opened a new stream")
	errNoAnswer  = errors.New("the node does not answer")
	errRoute     = errors.New("the stream needs another route")
)
