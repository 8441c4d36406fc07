package deploy_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cluster/clustertest/ports"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// proxy starts a proxy at an address. Its file is adapted to three nodes, which may be the same
// one, and its read timeouts are shortened to silence seconds.
type proxy func(t *testing.T, listen string, nodes [3]string) *proctest.Process

// silence is the read timeout of the proxies in these tests, in seconds. The nodes have a heartbeat
// of one second.
const silence = 3

// testProxy runs all tests for a proxy.
func testProxy(t *testing.T, with setup, start proxy) {
	cluster := startNodes(t, with, "--heartbeat", "1s", "--update", "0s", "--history", "1000", "--drain", "1s")
	var nodes [3]string
	for i, n := range cluster.Nodes {
		nodes[i] = n.Address()
	}
	listen := ports.Local(ports.Take(t))
	service := start(t, listen, nodes)
	at := nodetest.At(t, "the proxy", listen)

	t.Run("at once", func(t *testing.T) { atOnce(t, at) })
	t.Run("silence", func(t *testing.T) { surviveSilence(t, at) })
	t.Run("tokens", func(t *testing.T) { hideTokens(t, at, service, start) })
	t.Run("a node dies", func(t *testing.T) { surviveDeath(t, at, cluster) })
	t.Run("unlike nodes", func(t *testing.T) { unlikeNodes(t, start) })
	t.Run("a client leaves", func(t *testing.T) { noticeLeaving(t, start) })
	t.Run("no node", func(t *testing.T) { comeLater(t, start) })
	t.Run("addresses", func(t *testing.T) { countAddresses(t, with, start) })
}

// lines opens a stream and returns a function that reads its next line.
func lines(t *testing.T, at *nodetest.Node, path string) (next func() string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	t.Cleanup(cancel)
	resp, leave := openStream(t, ctx, at.URL(path))
	t.Cleanup(leave)
	if kind := resp.Header.Get("Content-Type"); resp.StatusCode != http.StatusOK || !strings.HasPrefix(kind, "text/event-stream") {
		t.Fatalf("%s: %s, %s", path, resp.Status, kind)
	}
	scanner := bufio.NewScanner(resp.Body)
	return func() string {
		t.Helper()
		if !scanner.Scan() {
			t.Fatalf("%s ended: %v", path, scanner.Err())
		}
		return scanner.Text()
	}
}

// until reads lines until one has this prefix.
func until(next func() string, prefix string) {
	for !strings.HasPrefix(next(), prefix) {
	}
}

// publish publishes through the proxy, and repeats this with the same key until there is an answer.
func publish(t *testing.T, at *nodetest.Node, room string, n int) {
	t.Helper()
	wait.Eventually(t, "a publish is accepted", func() error {
		a, err := at.Ask(http.MethodPost, "/broadcast?room="+room, fmt.Sprintf("%s-%d", room, n), fmt.Sprintf(`{"n":%d}`, n))
		if err == nil && a.Status != http.StatusOK {
			err = fmt.Errorf("answered %v", a)
		}
		return err
	})
}

// atOnce checks that the proxy does not buffer: each event must arrive before the next one is
// published.
func atOnce(t *testing.T, at *nodetest.Node) {
	for _, route := range []string{"/connect", "/events"} {
		room := "once-" + route[1:]
		next := lines(t, at, route+"?room="+room)
		if line := next(); !strings.HasPrefix(line, "retry: ") {
			t.Errorf("%s begins with %q", route, line)
		}
		for n := range 5 {
			publish(t, at, room, n)
			until(next, fmt.Sprintf(`data: {"n":%d,`, n))
		}
	}
}

// surviveSilence keeps a stream open for twice the proxy's read timeout, with heartbeats only. Then
// a message must arrive.
func surviveSilence(t *testing.T, at *nodetest.Node) {
	next := lines(t, at, "/connect?room=quiet&replay=0")
	for range 2*silence + 1 {
		until(next, ":heartbeat")
	}
	publish(t, at, "quiet", 1)
	until(next, `data: {"n":1,`)
}

// hideTokens checks that the proxy's log does not contain a token from a URL, neither for
// successful nor for failed requests.
func hideTokens(t *testing.T, at *nodetest.Node, service *proctest.Process, start proxy) {
	nowhere := ports.Local(ports.Take(t))
	listen := ports.Local(ports.Take(t))
	alone := start(t, listen, [3]string{nowhere, nowhere, nowhere})
	for _, p := range []struct {
		at      *nodetest.Node
		service *proctest.Process
	}{{at, service}, {nodetest.At(t, "a proxy before nothing", listen), alone}} {
		const secret = "c4n4ry"
		for _, path := range []string{"/connect?room=%00&token=", "/rooms?after=a&token="} {
			if _, err := p.at.Ask(http.MethodGet, path+secret, "", ""); err != nil {
				t.Fatal(err)
			}
		}
		wait.Eventually(t, "the proxy has written of the requests", func() error {
			if said := p.service.Said(); !strings.Contains(said, "GET /connect") || !strings.Contains(said, "GET /rooms") {
				return fmt.Errorf("it wrote %s", said)
			}
			return nil
		})
		if said := p.service.Said(); strings.Contains(said, secret) {
			t.Errorf("%s wrote %s", p.at.Name, said)
		}
	}
}

// surviveDeath kills a node while there are streams through all nodes. Interrupted clients resume
// through the same proxy, and miss nothing.
func surviveDeath(t *testing.T, at *nodetest.Node, cluster *nodetest.Cluster) {
	const path = "/connect?room=death"
	const before, after = 5, 5
	var readers []*reader
	for range 9 {
		readers = append(readers, &reader{t: t, at: at, path: path, stream: at.Open(path)})
	}
	for n := range before {
		publish(t, at, "death", n)
	}
	for _, r := range readers {
		r.wait(before)
	}
	cluster.Nodes[1].Kill()
	for n := range after {
		publish(t, at, "death", before+n)
	}
	moved := 0
	for _, r := range readers {
		r.wait(before + after)
		moved += r.resumed
	}
	if moved == 0 {
		t.Error("no stream went through the node that died")
	}
}

// reader reads a room through a proxy, and reconnects when its stream ends.
type reader struct {
	t       *testing.T
	at      *nodetest.Node
	path    string
	stream  *nodetest.Stream
	earlier []sse.Event // of streams that ended
	resumed int
}

// wait waits until there is this number of messages. They must be the first ones, in order and
// without duplicates.
func (r *reader) wait(count int) {
	r.t.Helper()
	var all []sse.Event
	wait.Eventually(r.t, fmt.Sprintf("%d messages have come", count), func() error {
		ended := !r.stream.Open()
		all = slices.Concat(r.earlier, r.stream.Events("broadcast"))
		if len(all) >= count {
			return nil
		}
		if ended {
			r.earlier, r.resumed = all, r.resumed+1
			if len(all) == 0 { // it had seen nothing, and begins again
				r.stream = r.at.Open(r.path)
			} else {
				r.stream = r.at.Resume(r.path, all[len(all)-1].ID)
			}
		}
		return fmt.Errorf("%d came", len(all))
	})
	for n, e := range all {
		if want := fmt.Sprintf(`{"n":%d,`, n); !strings.HasPrefix(string(e.Data), want) {
			r.t.Errorf("message %d is %s", n, e.Data)
		}
	}
}

// unlikeNodes uses other servers behind the proxy. The first one returns the request, and then
// stops answering.
func unlikeNodes(t *testing.T, start proxy) {
	asked := make(chan http.Header, 100)
	silent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/ready" {
			return
		}
		asked <- r.Header
		w.Header().Set("Content-Type", "text/event-stream")
		w.WriteHeader(http.StatusOK)
		_ = http.NewResponseController(w).Flush() // the proxy may have gone
		<-r.Context().Done()
	}))
	t.Cleanup(silent.Close)
	addr := silent.Listener.Addr().String()
	listen := ports.Local(ports.Take(t))
	start(t, listen, [3]string{addr, addr, addr})

	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+listen+"/connect", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("X-Forwarded-For", "192.0.2.7")
	transport := new(http.Transport)
	t.Cleanup(transport.CloseIdleConnections)
	resp, err := transport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = resp.Body.Close() })
	got := <-asked
	if from := got.Values("X-Forwarded-For"); !slices.Equal(from, []string{"127.0.0.1"}) {
		t.Errorf("the node is told that the request is from %q", from)
	}
	if got.Get("X-Forwarded-Proto") != "http" {
		t.Errorf("the node is told %v", got)
	}
	// That the proxy does end what is silent makes the other test mean something.
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_, _ = resp.Body.Read(make([]byte, 1)) // either way of ending will do
	}()
	wait.Eventually(t, "the proxy ends a silent stream", func() error {
		select {
		case <-ended:
			return nil
		default:
			return fmt.Errorf("it is open")
		}
	})
}

// noticeLeaving closes a client's connection while there is no data on its stream. The node must
// notice this before the proxy's timeout ends an older silent stream.
func noticeLeaving(t *testing.T, start proxy) {
	ended := make(chan string, 2)
	silent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/ready" {
			return
		}
		w.Header().Set("Content-Type", "text/event-stream")
		w.WriteHeader(http.StatusOK)
		_ = http.NewResponseController(w).Flush() // the proxy may have gone
		<-r.Context().Done()
		ended <- r.URL.Query().Get("client")
	}))
	t.Cleanup(silent.Close)
	addr := silent.Listener.Addr().String()
	listen := ports.Local(ports.Take(t))
	start(t, listen, [3]string{addr, addr, addr})

	// An attempt for which the machine took longer than the proxy waits says nothing.
	wait.Eventually(t, "the node hears that a client has left", func() error {
		leaveOlder := openSilent(t, "http://"+listen+"/connect?client=older")
		openSilent(t, "http://"+listen+"/connect?client=newer")()
		first := <-ended
		leaveOlder()
		if <-ended; first != "newer" {
			return fmt.Errorf("the %s stream ended first", first)
		}
		return nil
	})
}

// comeLater uses a proxy without reachable nodes. A stream must get an empty response with status
// 200, because EventSource reconnects only then. Publishers must get an error.
func comeLater(t *testing.T, start proxy) {
	nowhere := ports.Local(ports.Take(t))
	listen := ports.Local(ports.Take(t))
	start(t, listen, [3]string{nowhere, nowhere, nowhere})
	at := nodetest.At(t, "a proxy before nothing", listen)
	for _, path := range []string{"/connect?room=a", "/events?room=a"} {
		resp, leave := openStream(t, t.Context(), at.URL(path))
		t.Cleanup(leave)
		body, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != http.StatusOK || !strings.HasPrefix(string(body), "retry: ") ||
			resp.Header.Get("Content-Type") != "text/event-stream" || resp.Header.Get("Access-Control-Allow-Origin") != "*" {
			t.Errorf("%s: %s, %v, %q, %v", path, resp.Status, resp.Header, body, err)
		}
	}
	if a, err := at.Ask(http.MethodPost, "/broadcast?room=a", "", `{"n":1}`); err != nil || a.Status < 500 {
		t.Errorf("a publish is answered %v, %v", a, err)
	}
}

// openSilent opens a stream, and returns a function that closes it.
func openSilent(t *testing.T, url string) (leave func()) {
	t.Helper()
	_, leave = openStream(t, t.Context(), url)
	return leave
}

// openStream requests a stream, and returns the response and a function that closes it.
func openStream(t *testing.T, ctx context.Context, url string) (resp *http.Response, leave func()) {
	t.Helper()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	transport := new(http.Transport)
	if resp, err = transport.RoundTrip(req); err != nil {
		t.Fatal(err)
	}
	return resp, func() { _ = resp.Body.Close(); transport.CloseIdleConnections() }
}
