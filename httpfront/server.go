package httpfront

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/parlor-sse/parlor/persistence/tick"
)

// ErrServerClosed is the cause of the end of requests that are still in progress when Shutdown's
// time is over.
var ErrServerClosed = errors.New("http server closed")

// Server is an HTTP server for rooms. All methods may be called from any goroutine.
type Server struct {
	// Static after New.
	cfg     Config
	log     *slog.Logger
	metrics *metrics
	http    *fasthttp.Server
	cors    cors
	hosts   hosts
	router  router
	auth    *authorizer
	limits  *limits
	rooms   *roomClient
	cancel  context.CancelCauseFunc // ends rooms.ctx

	// The handlers.
	api     roomAPI
	streams *streamAPI
	status  *statusAPI

	kindHint     sync.Once
	shuttingDown atomic.Bool  // set by Shutdown: every answer closes its connection
	busy         atomic.Int64 // requests in progress

	mu        sync.Mutex
	closed    bool           // guarded by mu
	listeners []*listener    // guarded by mu
	http2     []*http.Server // guarded by mu; of HTTPS
}

// New returns a server for rooms. It starts nothing. It returns the error of Config.Validate, or
// says which routes or metrics are wrong.
func New(cfg Config, rooms Rooms) (*Server, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("httpfront: %w", err)
	}
	if cfg.MaxConnections == 0 {
		cfg.MaxConnections = connectionBudget(descriptorLimit())
	}
	if cfg.Auth == nil {
		cfg.Anonymous = AnonymousAll
	}
	s := &Server{
		cfg:     cfg,
		log:     cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler)),
		metrics: newMetrics(),
		cors:    newCORS(cfg.Origins),
		hosts:   newHosts(cfg.Hosts),
		rooms:   &roomClient{Rooms: rooms, timeout: cfg.roomTimeout()},
	}
	s.rooms.ctx, s.cancel = context.WithCancelCause(context.Background())
	s.rooms.shared = tick.NewTimeouts(s.rooms.ctx, s.rooms.timeout)
	s.http = s.fasthttpServer()
	s.auth = &authorizer{verifier: cfg.Auth, anonymous: cfg.Anonymous, tickets: cfg.Tickets, rooms: s.rooms}
	s.limits = newLimits(cfg, s.metrics)
	s.api = roomAPI{rooms: s.rooms, auth: s.auth, limits: s.limits}
	s.streams = &streamAPI{cfg: &s.cfg, log: s.log, rooms: s.rooms, auth: s.auth, limits: s.limits, heads: newStreamHeads(s.cors)}
	s.status = &statusAPI{cfg: &s.cfg, rooms: rooms, started: time.Now()}

	table, err := s.withRoutes(s.table(), cfg.Routes)
	if err != nil {
		return nil, fmt.Errorf("httpfront: %w", err)
	}
	if s.router, err = newRouter(table); err != nil {
		return nil, fmt.Errorf("httpfront: %w", err)
	}
	s.status.index = newIndex(cfg.Version, table)
	s.metrics.set.Flag("ready", "1 if GET /ready answers 200, else 0.", func() bool { return s.status.notReady.Load() == nil })
	if err := s.metrics.set.Register(cfg.Registry); err != nil {
		return nil, fmt.Errorf("httpfront: %w", err)
	}
	return s, nil
}

func (s *Server) fasthttpServer() *fasthttp.Server {
	return &fasthttp.Server{
		Handler:           s.serve,
		ErrorHandler:      s.unreadable,
		HeaderReceived:    s.headReceived,
		ExpectHandler:     s.answerExpect,
		ConnState:         s.connState,
		Concurrency:       s.cfg.MaxConnections,
		ReadBufferSize:    s.cfg.MaxHead,
		ReadTimeout:       s.cfg.HeadTimeout,
		WriteTimeout:      s.cfg.WriteTimeout,
		IdleTimeout:       s.cfg.IdleTimeout,
		CloseOnShutdown:   true,
		KeepHijackedConns: true,
		// Without this every hijacked and every idle connection would keep a read buffer.
		ReduceMemoryUsage:  true,
		MaxRequestBodySize: s.cfg.MaxBody,
		// Else uploads of forms would be written to temporary files.
		DisablePreParseMultipartForm: true,
		SecureErrorLogMessage:        true,
		NoDefaultServerHeader:        true,
		NoDefaultContentType:         true,
		Logger:                       quietLogger{s.log},
	}
}

// Serve accepts connections from ln until Shutdown, which closes ln. It returns nil once ln is
// closed, else the error that ended it. It speaks plain HTTP; a listener of package tls adds TLS.
// Several listeners may be served at the same time.
func (s *Server) Serve(ln net.Listener) error {
	l := newListener(ln, s.limits, s.metrics, s.log)
	if !s.register(l, nil) {
		return ln.Close()
	}
	if err := s.http.Serve(l); err != nil {
		return fmt.Errorf("serve %s: %w", ln.Addr(), err)
	}
	return nil
}

// register registers the listener, and an HTTP/2 server if there is one, for Shutdown to close. It
// reports false after Shutdown.
func (s *Server) register(l *listener, http2 *http.Server) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return false
	}
	s.listeners = append(s.listeners, l)
	if http2 != nil {
		s.http2 = append(s.http2, http2)
	}
	return true
}

// SetReady says whether GET /ready answers 200, as it does after New. Requests are served in any
// case.
func (s *Server) SetReady(ready bool) {
	if ready {
		s.status.notReady.Store(nil)
		return
	}
	s.SetNotReady(errNotReady.message)
}

// SetNotReady makes GET /ready answer 503 with this reason, a sentence, until SetReady.
func (s *Server) SetNotReady(why string) { s.status.notReady.Store(&why) }

// connState counts the connections of fasthttp. A hijacked one is a stream and counted as such.
func (s *Server) connState(_ net.Conn, state fasthttp.ConnState) {
	switch state {
	case fasthttp.StateNew:
		s.limits.conns.Add(1)
	case fasthttp.StateHijacked, fasthttp.StateClosed:
		s.limits.conns.Add(-1)
	}
}

// quietLogger is the logger for fasthttp. It logs only the format of a message, since the arguments
// contain bytes of requests.
type quietLogger struct{ log *slog.Logger }

func (q quietLogger) Printf(format string, _ ...any) {
	q.log.Debug("fasthttp", "message", format)
}

// Shutdown closes the listeners and returns when no request is in progress. It does not end
// streams: since Attach they belong to the rooms. If ctx ends first, publishes that still wait are
// answered with an unknown outcome, and Shutdown returns ctx's error.
func (s *Server) Shutdown(ctx context.Context) error {
	s.SetReady(false)
	s.mu.Lock()
	s.closed = true
	listeners, http2 := s.listeners, s.http2
	s.listeners, s.http2 = nil, nil
	s.mu.Unlock()
	var errs []error
	for _, l := range listeners {
		errs = append(errs, l.Close())
	}
	// From now on every answer closes its connection, so that no request is cut off. Before
	// the listeners were closed, the clients would have connected again.
	s.shuttingDown.Store(true)
	defer endHTTP2(ctx, http2)()
	s.awaitConnsClosed(ctx)
	quiet, stop := s.untilIdle(ctx)
	defer stop()
	err := s.http.ShutdownWithContext(quiet)
	s.cancel(ErrServerClosed)
	if err != nil && context.Cause(quiet) != errIdle {
		errs = append(errs, fmt.Errorf("shut down http: %w", err))
	}
	return errors.Join(errs...)
}

// closeGrace is how long connections without a request stay open during a shutdown, because a
// request may already be on its way.
const closeGrace = time.Second

// awaitConnsClosed waits until all connections have been closed after an answer, but at most for
// closeGrace.
func (s *Server) awaitConnsClosed(ctx context.Context) {
	const interval = 10 * time.Millisecond
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for waited := time.Duration(0); waited < closeGrace && s.limits.conns.Load() > 0; waited += interval {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// endHTTP2 tells HTTP/2 clients to send no more requests on their connections. The function that it
// returns closes the connections; those with a request in progress get closeGrace.
func endHTTP2(ctx context.Context, servers []*http.Server) func() {
	ctx, cancel := context.WithCancel(ctx)
	var ending sync.WaitGroup
	for _, server := range servers {
		ending.Go(func() {
			if server.Shutdown(ctx) != nil {
				_ = server.Close()
			}
		})
	}
	return func() {
		late := time.AfterFunc(closeGrace, cancel)
		ending.Wait()
		late.Stop()
		cancel()
	}
}

// errIdle is the cause with which the context of untilIdle ends.
var errIdle = errors.New("no request is in progress")

// idleFor is how long no request must have been in progress before the shutdown ends. A request
// that is just arriving becomes visible in that time.
const idleFor = 250 * time.Millisecond

// untilIdle returns a context that ends when no request has been in progress for idleFor. fasthttp
// alone would wait for connections that have never sent a byte; browsers keep some of these.
func (s *Server) untilIdle(ctx context.Context) (context.Context, context.CancelFunc) {
	quiet, cancel := context.WithCancelCause(ctx)
	go func() {
		const interval = 10 * time.Millisecond
		tick := time.NewTicker(interval)
		defer tick.Stop()
		for still := time.Duration(0); still < idleFor; still += interval {
			select {
			case <-quiet.Done():
				return
			case <-tick.C:
			}
			if s.busy.Load() > 0 {
				still = 0
			}
		}
		cancel(errIdle)
	}()
	return quiet, func() { cancel(nil) }
}

// address returns the address where the server listens, for a message.
func (s *Server) address() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.listeners) == 0 {
		return "the address of --listen"
	}
	return s.listeners[0].Addr().String()
}
