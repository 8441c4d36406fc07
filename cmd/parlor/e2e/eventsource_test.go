package e2e_test

import (
	"fmt"
	"io"
	"net"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// script prints what an EventSource receives, with one line for each event. The timer keeps Node.js
// running while the EventSource waits before it reconnects.
const script = `
const es = new EventSource(process.argv[1]);
es.onmessage = (e) => { if (e.data !== 'Connected to SSE stream') console.log('message', e.lastEventId, e.data); };
for (const name of ['broadcast', 'gap', 'reset'])
	es.addEventListener(name, (e) => console.log(name, e.lastEventId, e.data));
es.onopen = () => console.log('open');
setInterval(() => {}, 1000);
`

// TestEventSource checks with the EventSource of Node.js that a client reconnects by itself when
// the server restarts, and gets exactly the messages that it missed.
func TestEventSource(t *testing.T) {
	t.Parallel()
	if err := exec.Command("node", "--experimental-eventsource", "-e", "new EventSource('http://127.0.0.1:1').close()").Run(); err != nil {
		t.Skip("no EventSource to test with: install Node.js 20 or later")
	}
	s := start(t)
	r := newRelay(t)
	r.pointTo(s.Public)
	sent := s.PublishNumbers("a", 1, 2)
	var readers []*proctest.Process
	for _, path := range []string{"/connect?room=a", "/events?room=a"} {
		cmd := proctest.Command(t, "node", "--experimental-eventsource", "-e", script, "http://"+r.addr()+path)
		readers = append(readers, proctest.Start(t, cmd))
	}
	seen := func(lines int) {
		t.Helper()
		for _, p := range readers {
			wait.Until(t, fmt.Sprintf("%d lines from %q", lines, p.Cmd.Args), func() bool { return len(p.Stdout.Lines()) >= lines })
		}
	}
	seen(1 + 2)
	sent = append(sent, s.PublishNumbers("a", 3, 4)...)
	seen(1 + 4)
	for i, end := range []func(*nodetest.Node){(*nodetest.Node).Kill, (*nodetest.Node).End} {
		r.pointTo("")
		end(s)
		s.Run()
		sent = append(sent, s.PublishNumbers("a", 5+3*i, 6+3*i)...)
		r.pointTo(s.Public)
		seen(len(sent) + 2 + i)
		sent = append(sent, s.Publish("a", fmt.Sprintf(`{"n":%d}`, 7+3*i)))
		seen(len(sent) + 2 + i)
	}
	for i, name := range []string{"broadcast", "message"} {
		var want []string
		for n, m := range sent {
			if n == 0 || n == 4 || n == 7 {
				want = append(want, "open")
			}
			want = append(want, fmt.Sprintf("%s %s %s", name, m.ID, m.Data))
		}
		if got := readers[i].Stdout.Lines(); !slices.Equal(got, want) {
			t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
		}
	}
}

// relay is a proxy in front of a server that is sometimes down, like a load balancer. While there
// is no server, connections wait, because the EventSource of Node.js gives up if a connection is
// refused.
type relay struct {
	ln net.Listener
	mu sync.Mutex
	up *sync.Cond // uses mu
	to string     // guarded by mu; empty while there is no server
}

func newRelay(t *testing.T) *relay {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := &relay{ln: ln}
	r.up = sync.NewCond(&r.mu)
	t.Cleanup(func() { _ = ln.Close() })
	go func() {
		for {
			conn, err := ln.Accept()
			if err != nil {
				return
			}
			go r.carry(conn)
		}
	}()
	return r
}

func (r *relay) addr() string { return r.ln.Addr().String() }

// pointTo sets the server for new connections. An empty address means that there is none.
func (r *relay) pointTo(addr string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.to = addr
	r.up.Broadcast()
}

func (r *relay) carry(conn net.Conn) {
	defer conn.Close()
	r.mu.Lock()
	for r.to == "" {
		r.up.Wait()
	}
	addr := r.to
	r.mu.Unlock()
	server, err := tcp(addr)()
	if err != nil {
		return
	}
	defer server.Close()
	go func() {
		_, _ = io.Copy(server, conn)
		_ = server.Close()
	}()
	_, _ = io.Copy(conn, server)
}
