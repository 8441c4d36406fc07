package httpfront_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/httpfront"
)

func TestMain(m *testing.M) {
	// fasthttp's cleaner of idle workers sees only after its nap that the server
	// has stopped, and its clock for the header Date goes on with the process.
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.(*workerPool).Start.func2"),
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"))
}

// timeout limits each wait of a test. Only failing tests reach it.
const timeout = wait.Timeout

// start serves rooms on loopback until the end of the test, and returns the address.
func start(t testing.TB, rooms httpfront.Rooms, tweak ...func(*httpfront.Config)) (*httpfront.Server, string) {
	t.Helper()
	cfg := httpfront.Default()
	cfg.Version, cfg.Node = "1.2.3", "test-node"
	for _, f := range tweak {
		f(&cfg)
	}
	srv, err := httpfront.New(cfg, rooms)
	if err != nil {
		t.Fatal(err)
	}
	ln, err := httpfront.Listen(context.Background(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	serve(t, srv, ln)
	return srv, ln.Addr().String()
}

// serve runs srv on ln until the end of the test, for the test's kind of connection.
func serve(t testing.TB, srv *httpfront.Server, ln net.Listener) {
	t.Helper()
	done := make(chan error, 1)
	if axes.ConnectionOf(t) == axes.Plain {
		go func() { done <- srv.Serve(ln) }()
	} else {
		go func() { done <- srv.ServeTLS(ln, axes.ServerTLS()) }()
	}
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		if err := srv.Shutdown(ctx); err != nil {
			t.Errorf("shutdown: %v", err)
		}
		if err := <-done; err != nil {
			t.Errorf("serve: %v", err)
		}
	})
}

// urlOf returns the URL of the server at addr, without a path.
func urlOf(t testing.TB, addr string) string { return axes.ConnectionOf(t).Scheme() + "://" + addr }

// newClient returns a client for the test's kind of connection.
func newClient(t testing.TB) *http.Client {
	client := &http.Client{Transport: axes.ConnectionOf(t).Transport()}
	t.Cleanup(client.CloseIdleConnections)
	return client
}

// dial connects to addr. On every kind of connection, the test reads and writes the text of HTTP/1.1.
// The connection is closed at the end of the test.
func dial(t testing.TB, addr string) net.Conn {
	t.Helper()
	return dialOver(t, axes.ConnectionOf(t), addr)
}

func dialOver(t testing.TB, kind axes.Connection, addr string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	conn = kind.Client(conn)
	t.Cleanup(func() { _ = conn.Close() })
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		t.Fatal(err)
	}
	return conn
}

// reply is the answer to a request.
type reply struct {
	status int
	header http.Header
	body   []byte
	broken bool // the body is a stream without its last chunk

	// After the answer, the server has closed the connection or kept it. With HTTP/2, a server has no
	// reason to close a connection after a request, so kept is never set.
	closed, kept bool
}

// roundTrip sends raw bytes on a new connection and reads one answer. If the server keeps the
// connection open, it must also answer a second request.
func roundTrip(t testing.TB, addr, raw string) reply {
	t.Helper()
	kind := axes.ConnectionOf(t).For(raw)
	conn := dialOver(t, kind, addr)
	defer conn.Close()
	go func() { _, _ = io.WriteString(conn, raw) }()
	br := bufio.NewReader(conn)
	method, _, _ := strings.Cut(raw, " ")
	r := readReply(t, br, method)
	if kind == axes.HTTP2 {
		r.closed = !r.broken && isClosed(conn, br)
	} else {
		r.closed = isClosed(conn, br)
		r.kept = !r.closed
	}
	return r
}

func readReply(t testing.TB, br *bufio.Reader, method string) reply {
	t.Helper()
	resp, err := http.ReadResponse(br, &http.Request{Method: method})
	if err != nil {
		t.Fatalf("read answer: %v", err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	broken := errors.Is(err, io.ErrUnexpectedEOF) && strings.HasPrefix(resp.Header.Get("Content-Type"), "text/event-stream")
	if err != nil && !broken {
		t.Fatalf("read body: %v", err)
	}
	return reply{status: resp.StatusCode, header: resp.Header, body: body, broken: broken}
}

// opens reports whether a stream really opens. Otherwise the client is asked to reconnect.
func opens(t testing.TB, addr, target, header string) bool {
	t.Helper()
	conn := dial(t, addr)
	if _, err := io.WriteString(conn, get(target, header)); err != nil {
		t.Fatal(err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s: %v, %v", target, resp, err)
	}
	line, err := bufio.NewReader(resp.Body).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	return !strings.HasPrefix(line, "retry: ")
}

// isClosed reports whether the server has closed the connection. Otherwise it must answer another
// request.
func isClosed(conn net.Conn, br *bufio.Reader) bool {
	_, _ = io.WriteString(conn, "GET /health HTTP/1.1\r\nHost: x\r\n\r\n")
	resp, err := http.ReadResponse(br, nil)
	if err != nil {
		return true
	}
	_, _ = io.Copy(io.Discard, resp.Body)
	return false
}

// code returns the error code of a JSON answer, or "" after a success.
func (r reply) code(t testing.TB) string {
	t.Helper()
	var v struct {
		Success bool   `json:"success"`
		Error   string `json:"error"`
		Message string `json:"message"`
	}
	if len(r.body) == 0 || r.header.Get("Content-Type") != "application/json" {
		return ""
	}
	if err := json.Unmarshal(r.body, &v); err != nil {
		t.Fatalf("answer is not JSON: %v: %q", err, r.body)
	}
	if v.Error != "" && (v.Success || v.Message == "" || !strings.HasSuffix(v.Message, ".")) {
		t.Errorf("error answer lacks something: %s", r.body)
	}
	return v.Error
}

// post returns a request to publish.
func post(target, headers, body string) string {
	return "POST " + target + " HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n" + headers +
		"Content-Length: " + itoa(len(body)) + "\r\n\r\n" + body
}

// get returns a request without a body.
func get(target, headers string) string {
	return "GET " + target + " HTTP/1.1\r\nHost: x\r\n" + headers + "\r\n"
}

func itoa(n int) string {
	b, _ := json.Marshal(n)
	return string(b)
}
