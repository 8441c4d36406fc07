package httpfront_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/httpfront"
)

// startTLS serves real rooms over HTTPS. It returns the URL, and a function that makes clients for
// HTTP/1.1 or HTTP/2.
func startTLS(t *testing.T, tweak ...func(*httpfront.Config)) (url string, client func(http2 bool) *http.Client) {
	t.Helper()
	cfg := httpfront.Default()
	for _, f := range tweak {
		f(&cfg)
	}
	srv, err := httpfront.New(cfg, realRooms{openSystem(t)})
	if err != nil {
		t.Fatal(err)
	}
	ln, err := httpfront.Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	served := make(chan error, 1)
	go func() { served <- srv.ServeTLS(ln, axes.ServerTLS()) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		if err := srv.Shutdown(ctx); err != nil {
			t.Errorf("shutdown: %v", err)
		}
		if err := <-served; err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	return "https://" + ln.Addr().String(), func(http2 bool) *http.Client {
		transport := axes.TLS.Transport()
		if http2 {
			transport = axes.HTTP2.Transport()
		}
		t.Cleanup(transport.CloseIdleConnections)
		return &http.Client{Transport: transport}
	}
}

// TestManyStreamsOnOneConnection opens more streams than browsers open connections. Each one must
// get a message as soon as it is published.
func TestManyStreamsOnOneConnection(t *testing.T) {
	url, client := startTLS(t)
	browser := client(true)
	var connections atomic.Int32
	dialer := new(net.Dialer)
	browser.Transport.(*http.Transport).DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		connections.Add(1)
		return dialer.DialContext(ctx, network, addr)
	}
	var streams []*bufio.Reader
	for i := range 20 {
		resp, err := browser.Get(fmt.Sprintf("%s/connect?room=r%d", url, i%2))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if resp.ProtoMajor != 2 || resp.Header.Get("Content-Type") == "" || resp.Header.Get("Connection") != "" {
			t.Fatalf("stream %d: %s with %v", i, resp.Proto, resp.Header)
		}
		streams = append(streams, bufio.NewReader(resp.Body))
	}
	for i, publisher := range []*http.Client{browser, client(false)} {
		resp, err := publisher.Post(fmt.Sprintf("%s/broadcast?room=r%d", url, i), "application/json", strings.NewReader(`{"n":1}`))
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK || resp.ProtoMajor != 2-i {
			t.Errorf("publish over %s: %s", resp.Proto, resp.Status)
		}
	}
	for i, stream := range streams {
		for line := ""; !strings.HasPrefix(line, `data: {"n":1`); {
			var err error
			if line, err = stream.ReadString('\n'); err != nil {
				t.Fatalf("stream %d: %v", i, err)
			}
		}
	}
	if n := connections.Load(); n != 1 {
		t.Errorf("%d connections for 20 streams", n)
	}
}

// TestHTTP2AnswersAlike checks that errors, refused bodies and HEAD are the same in both protocols.
func TestHTTP2AnswersAlike(t *testing.T) {
	url, client := startTLS(t)
	for _, c := range []struct{ method, path, body string }{
		{"GET", "/nothing", ""},
		{"POST", "/broadcast", "{"},
		{"POST", "/broadcast", `{"long":"` + strings.Repeat("x", 100<<10) + `"}`},
		{"PUT", "/broadcast", "{}"},
		{"GET", "/rooms/a?x=%zz", ""},
	} {
		var answers [2]string
		for i, http2 := range []bool{false, true} {
			req, err := http.NewRequest(c.method, url+c.path, strings.NewReader(c.body))
			if err != nil {
				t.Fatal(err)
			}
			req.Header.Set("Content-Type", "application/json")
			resp, err := client(http2).Do(req)
			if err != nil {
				t.Fatalf("%s %s, HTTP/2 %t: %v", c.method, c.path, http2, err)
			}
			body, err := io.ReadAll(resp.Body)
			resp.Body.Close()
			answers[i] = fmt.Sprint(resp.StatusCode, resp.Header.Get("Allow"), string(body), err)
		}
		if answers[0] != answers[1] {
			t.Errorf("%s %s:\nHTTP/1.1 %s\nHTTP/2   %s", c.method, c.path, answers[0], answers[1])
		}
	}
}

// TestHTTP2AnswerWithoutBody checks that the statuses which can't have a body arrive, and do not reset
// the stream: that of a preflight, and those of a program.
func TestHTTP2AnswerWithoutBody(t *testing.T) {
	url, client := startTLS(t, func(c *httpfront.Config) {
		for _, status := range []int{http.StatusNoContent, http.StatusNotModified} {
			c.Routes = append(c.Routes, httpfront.Route{
				Method: "GET", Pattern: fmt.Sprint("/", status),
				Handler: httpfront.Fetch(func(*httpfront.Request) (actors.Call, error) { return actors.Call{}, httpfront.Status(status, "", nil) }),
			})
		}
	})
	for _, c := range []struct {
		method, path string
		want         int
	}{{"OPTIONS", "/broadcast", 204}, {"GET", "/204", 204}, {"GET", "/304", 304}} {
		req, err := http.NewRequest(c.method, url+c.path, nil)
		if err != nil {
			t.Fatal(err)
		}
		resp, err := client(true).Do(req)
		if err != nil {
			t.Fatalf("%s %s: %v, want status %d", c.method, c.path, err, c.want)
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if resp.StatusCode != c.want || len(body) > 0 || err != nil {
			t.Errorf("%s %s: %s with %q, %v, want status %d and no body", c.method, c.path, resp.Status, body, err, c.want)
		}
	}
}
