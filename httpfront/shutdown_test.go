package httpfront_test

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/httpfront"
)

// TestShutdownAtOnce shuts servers down while they begin to serve. Each of them must end.
func TestShutdownAtOnce(t *testing.T) {
	axes.EachConnection(t, func(t *testing.T) {
		for i := range 40 {
			t.Run(itoa(i), func(t *testing.T) {
				t.Parallel()
				start(t, &fakeRooms{})
				for range i % 4 {
					runtime.Gosched()
				}
			})
		}
	})
}

// TestIdleConnectionsDoNotDelayShutdown checks that a server ends although clients keep connections
// open, as browsers and load balancers do. No timeout would close these connections for an hour.
func TestIdleConnectionsDoNotDelayShutdown(t *testing.T) {
	t.Parallel()
	axes.OnlyOver(t, axes.Plain, axes.TLS)
	srv, addr := start(t, &fakeRooms{}, func(c *httpfront.Config) { c.HeadTimeout, c.IdleTimeout = time.Hour, time.Hour })
	silent, used := dial(t, addr), dial(t, addr)
	if _, err := io.WriteString(used, get("/health", "")); err != nil {
		t.Fatal(err)
	}
	readReply(t, bufio.NewReader(used), "GET") // connections are accepted in order, so both are there now
	if err := srv.Shutdown(wait.Context(t)); err != nil {
		t.Errorf("shutdown: %v", err)
	}
	_ = silent.Close()
}

// TestShutdownInterruptsNoRequest stops the server while clients publish on open connections as fast as they
// can. The only allowed failure is that the server accepts no new connections.
func TestShutdownInterruptsNoRequest(t *testing.T) {
	axes.OnlyOver(t, axes.Plain, axes.TLS)
	srv, addr := start(t, &fakeRooms{})
	var clients sync.WaitGroup
	begun := make(chan struct{}, 8)
	for range cap(begun) {
		clients.Go(func() {
			client := newClient(t)
			for n := 0; ; n++ {
				// Not to be sent again by the client itself.
				body := struct{ *bytes.Reader }{bytes.NewReader([]byte(`{}`))}
				resp, err := client.Post(urlOf(t, addr)+"/broadcast?room=a", "application/json", body)
				var refused *net.OpError
				if errors.As(err, &refused) && refused.Op == "dial" {
					return
				}
				if err != nil {
					t.Errorf("publish %d: %v", n, err)
					return
				}
				_, _ = io.Copy(io.Discard, resp.Body) // else the connection is not used again
				resp.Body.Close()
				if resp.StatusCode != http.StatusOK {
					t.Errorf("publish %d: %s", n, resp.Status)
				}
				if n == 0 {
					begun <- struct{}{}
				}
			}
		})
	}
	for range cap(begun) {
		<-begun
	}
	if err := srv.Shutdown(context.Background()); err != nil {
		t.Error(err)
	}
	clients.Wait()
}
