package deploy_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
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
	cluster := startNodes(t, with, 3, "--heartbeat", "1s", "--update", "0s", "--history", "1000", "--drain", "1s")
	var nodes [3]string
	for i, n := range cluster.Nodes {
		nodes[i] = n.Public
	}
	listen := ports.Local(ports.Take(t))
	service := start(t, listen, nodes)
	at := func(t *testing.T) *nodetest.Node { return nodetest.At(t, "the proxy", listen) }

	t.Run("at once", func(t *testing.T) { atOnce(t, at(t)) })
	t.Run("silence", func(t *testing.T) { surviveSilence(t, at(t)) })
	t.Run("tokens", func(t *testing.T) { hideTokens(t, at(t), service, start) })
	t.Run("a node dies", func(t *testing.T) { surviveDeath(t, at(t), cluster) })
	t.Run("silent node", func(t *testing.T) { silentNode(t, start) })
	t.Run("a client leaves", func(t *testing.T) { noticeLeaving(t, start) })
	t.Run("no node", func(t *testing.T) { withoutNodes(t, start) })
	t.Run("addresses", func(t *testing.T) { countAddresses(t, with, start) })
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
		s := at.Open(route + "?room=" + room)
		if line := s.Line(); !strings.HasPrefix(line, "retry: ") {
			t.Errorf("%s begins with %q, want a retry", route, line)
		}
		for n := range 5 {
			publish(t, at, room, n)
			s.SkipToLine(fmt.Sprintf(`data: {"n":%d,`, n))
		}
	}
}

// surviveSilence keeps a stream open for twice the proxy's read timeout, with heartbeats only. Then
// a message must arrive.
func surviveSilence(t *testing.T, at *nodetest.Node) {
	s := at.Open("/connect?room=quiet&replay=0")
	for range 2*silence + 1 {
		s.SkipToLine(":heartbeat")
	}
	publish(t, at, "quiet", 1)
	s.SkipToLine(`data: {"n":1,`)
}

// hideTokens checks that the proxy's log does not contain a token from a URL, neither for
// successful nor for failed requests.
func hideTokens(t *testing.T, at *nodetest.Node, service *proctest.Process, start proxy) {
	unreachable, alone := startInFrontOf(t, start, ports.Local(ports.Take(t)))
	for _, p := range []struct {
		at      *nodetest.Node
		service *proctest.Process
	}{{at, service}, {unreachable, alone}} {
		const secret = "c4n4ry"
		for _, path := range []string{"/connect?room=%00&token=", "/rooms?after=a&token="} {
			if _, err := p.at.Ask(http.MethodGet, path+secret, "", ""); err != nil {
				t.Fatal(err)
			}
		}
		wait.Eventually(t, "the proxy has logged the requests", func() error {
			if said := p.service.Printed(); !strings.Contains(said, "GET /connect") || !strings.Contains(said, "GET /rooms") {
				return fmt.Errorf("it wrote %s", said)
			}
			return nil
		})
		if said := p.service.Printed(); strings.Contains(said, secret) {
			t.Errorf("%s wrote %s, want it without the token", p.at.Name, said)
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
		readers = append(readers, &reader{t: t, at: at, path: path, stream: at.Record(path)})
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
	stream  *nodetest.Recording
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
				r.stream = r.at.Record(r.path)
			} else {
				r.stream = r.at.Record(r.path, nodetest.LastEventID(all[len(all)-1].ID))
			}
		}
		return fmt.Errorf("%d came", len(all))
	})
	for n, e := range all {
		if want := fmt.Sprintf(`{"n":%d,`, n); !strings.HasPrefix(string(e.Data), want) {
			r.t.Errorf("message %d is %s, want the same number in it", n, e.Data)
		}
	}
}

// silentNode uses other servers behind the proxy. The first one returns the request, and then
// stops answering.
func silentNode(t *testing.T, start proxy) {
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
	at, _ := startInFrontOf(t, start, silent.Listener.Addr().String())

	s := at.Open("/connect", "X-Forwarded-For: 192.0.2.7")
	got := <-asked
	if from := got.Values("X-Forwarded-For"); !slices.Equal(from, []string{"127.0.0.1"}) {
		t.Errorf("the node got X-Forwarded-For %q, want 127.0.0.1", from)
	}
	if got.Get("X-Forwarded-Proto") != "http" {
		t.Errorf("the node got the headers %v, want X-Forwarded-Proto: http", got)
	}
	// If the proxy did not end a silent stream, surviveSilence would prove nothing.
	if _, err := s.TryEvent(); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("a silent stream stays open, want the proxy to end it")
	}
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
	at, _ := startInFrontOf(t, start, silent.Listener.Addr().String())

	// An attempt that took longer than the proxy's timeout proves nothing.
	wait.Eventually(t, "the node notices that a client has left", func() error {
		older := at.Open("/connect?client=older")
		at.Open("/connect?client=newer").Close()
		first := <-ended
		older.Close()
		if <-ended; first != "newer" {
			return fmt.Errorf("the %s stream ended first", first)
		}
		return nil
	})
}

// withoutNodes uses a proxy without reachable nodes. A stream must get an empty response with status
// 200, because EventSource reconnects only then. Publishers must get an error.
func withoutNodes(t *testing.T, start proxy) {
	at, _ := startInFrontOf(t, start, ports.Local(ports.Take(t)))
	for _, path := range []string{"/connect?room=a", "/events?room=a"} {
		a, err := at.Ask(http.MethodGet, path, "", "")
		if err != nil || a.Status != http.StatusOK || !strings.HasPrefix(string(a.Body), "retry: ") ||
			a.Header.Get("Content-Type") != "text/event-stream" || a.Header.Get("Access-Control-Allow-Origin") != "*" {
			t.Errorf("GET %s: got %v, %v, %v, want an event stream with a retry, for all origins", path, a, a.Header, err)
		}
	}
	if a, err := at.Ask(http.MethodPost, "/broadcast?room=a", "", `{"n":1}`); err != nil || a.Status < 500 {
		t.Errorf("a publish is answered %v, %v, want 500 or more", a, err)
	}
}

// startInFrontOf starts a proxy that has the same address for all three nodes.
func startInFrontOf(t *testing.T, start proxy, node string) (*nodetest.Node, *proctest.Process) {
	t.Helper()
	listen := ports.Local(ports.Take(t))
	return nodetest.At(t, "the proxy for "+node, listen), start(t, listen, [3]string{node, node, node})
}
