package client_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parlor-sse/parlor/actors/client"
)

// scripted is an HTTP server that answers one request after the other with the next of its steps,
// and then repeats the last step. It runs in a bubble of synctest, whose time passes at once,
// over connections in memory.
type scripted struct {
	*client.Client
	steps []http.HandlerFunc

	mu       sync.Mutex
	requests []request // guarded by mu
}

// request is what the server got, and when.
type request struct {
	*http.Request
	body string
	at   time.Time
}

// inBubble runs a test with a server and a client of it.
func inBubble(t *testing.T, test func(t *testing.T, s *scripted), steps ...http.HandlerFunc) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		l := &listener{conns: make(chan net.Conn), closed: make(chan struct{})}
		s := &scripted{steps: steps}
		server := &http.Server{Handler: s}
		go func() { _ = server.Serve(l) }()
		s.Client = &client.Client{URL: "http://parlor", HTTP: client.NewHTTP(), Retry: func(error, time.Duration) error { return nil }}
		s.HTTP.Transport.(*http.Transport).DialContext = l.dial
		defer func() {
			s.HTTP.CloseIdleConnections()
			_ = server.Close()
		}()
		test(t, s)
	})
}

func (s *scripted) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	s.mu.Lock()
	s.requests = append(s.requests, request{r, string(body), time.Now()})
	step := s.steps[min(len(s.requests), len(s.steps))-1]
	s.mu.Unlock()
	step(w, r)
}

func (s *scripted) seen() []request {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requests
}

// listener accepts connections in memory.
type listener struct {
	conns  chan net.Conn
	closed chan struct{}
}

func (l *listener) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	here, there := net.Pipe()
	select {
	case l.conns <- there:
		return here, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error   { close(l.closed); return nil }
func (l *listener) Addr() net.Addr { return &net.TCPAddr{} }

// answering sends an answer with pairs of header names and values.
func answering(status int, body string, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		for i := 0; i < len(header); i += 2 {
			w.Header().Set(header[i], header[i+1])
		}
		w.WriteHeader(status)
		_, _ = fmt.Fprint(w, body)
	}
}

// streaming sends a stream and ends it.
func streaming(stream string) http.HandlerFunc {
	return answering(200, stream, "Content-Type", "text/event-stream")
}

// holding sends a stream and leaves it open until the client goes.
func holding(stream string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		streaming(stream)(w, r)
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}
}

// breaking sends a stream and breaks the connection.
func breaking(stream string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		streaming(stream)(w, r)
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	}
}
