package e2e_test

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"net/http/httputil"
	"sync/atomic"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestClusterResumeElsewhere checks that a client can reconnect to another node, because ids mean
// the same at all nodes.
func TestClusterResumeElsewhere(t *testing.T) {
	t.Parallel()
	c := startCluster(t, axes.Nodes(t))
	for _, home := range c.Nodes {
		room := c.RoomOf(home)
		sent := c.Nodes[0].PublishNumbers(room, 1, 20)
		for i, n := range c.Nodes {
			st := n.Open("/connect?room=" + room + "&replay=0")
			st.Event()
			if e := st.Event(); e.Data != nil || e.ID != sent[len(sent)-1].ID {
				t.Fatalf("%s at %s begins at %q, want %s", room, n.Name, e.ID, sent[len(sent)-1].ID)
			}
			st.Close()
			next := c.Nodes[(i+1)%len(c.Nodes)]
			for _, at := range []int{0, 7, len(sent) - 1} {
				back := next.Open("/connect?room="+room, nodetest.LastEventID(sent[at].ID))
				back.Want(sent[at+1:]...)
				live := n.Publish(room, fmt.Sprintf(`{"n":%d}`, len(sent)+1))
				back.Want(live)
				sent = append(sent, live)
				back.Close()
			}
		}
	}
	tailEverywhere(c)
}

// tailEverywhere follows a durable stream with parlor tail, each of whose requests comes to the next
// node, as behind a load balancer.
func tailEverywhere(c *nodetest.Cluster) {
	c.T.Helper()
	var count atomic.Int64
	balancer := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "http", c.Nodes[int(count.Add(1))%len(c.Nodes)].Public
	}})
	defer balancer.Close()
	run := func(args ...string) {
		c.T.Helper()
		proctest.Run(c.T, binary, append(args, "--server", balancer.URL)...)
	}
	run("stream", "create", "answers/1", "--type", "text/plain")
	tail := parlor(c.T, "tail", "--stream", "answers/1", "--server", balancer.URL)
	for _, word := range []string{"one ", "two ", "three ", "four"} {
		run("stream", "append", "answers/1", word)
	}
	run("stream", "close", "answers/1")
	if code := tail.Wait().ExitCode(); code != 0 || tail.Stdout.String() != "one two three four" {
		c.T.Errorf("parlor tail ended with %d and wrote %q, want 0 and all four words", code, tail.Stdout.String())
	}
}

// TestClusterSubscribers checks that every node counts the streams of all nodes, and that messages for
// one client reach it at any node. When a node dies, its streams must no longer be counted.
func TestClusterSubscribers(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	owner := c.Owner("room", "a")
	front := c.Others(owner)[0]
	streams := make(map[*nodetest.Node][]*nodetest.Stream)
	for i, n := range c.Nodes {
		for k := range i + 2 {
			st := n.Open(fmt.Sprintf("/connect?room=a&client=c%d", k))
			st.Event()
			streams[n] = append(streams[n], st)
		}
	}
	counted := func(want int) {
		t.Helper()
		for _, n := range c.Serving() {
			n.WaitForStreams("a", want)
		}
		if r := c.Any().Publish("a", `{}`); r.Subscribers != want {
			t.Errorf("the receipt counts %d, want %d", r.Subscribers, want)
		}
	}
	counted(2 + 3 + 4)
	for _, n := range c.Nodes {
		for k, want := range []int{3, 3, 2, 1} {
			r, err := n.TryPublish(fmt.Sprintf("room=a&client=c%d&event=direct", k), "", fmt.Sprintf(`{"from":%q,"to":%d}`, n.Name, k))
			if err != nil || r.ID != "" || r.Subscribers != want {
				t.Errorf("%s to c%d: got %+v, %v, want it to reach %d without an id", n.Name, k, r, err, want)
			}
		}
	}
	for _, all := range streams {
		for k, st := range all {
			seen := make(map[string]bool)
			for len(seen) < len(c.Nodes) {
				e := st.Message()
				if e.Name != "direct" {
					continue
				}
				var direct struct {
					From string
					To   int
				}
				if err := json.Unmarshal(e.Data, &direct); err != nil {
					t.Fatal(err)
				}
				if e.ID != "" || direct.To != k || seen[direct.From] {
					t.Errorf("c%d got %q %s, want one direct of each node, without an id", k, e.ID, e.Data)
				}
				seen[direct.From] = true
			}
		}
	}
	gone := len(streams[front])
	front.Kill()
	counted(2 + 3 + 4 - gone)
	delete(streams, front)
	for n, all := range streams {
		for _, st := range all {
			st.Close()
			gone++
		}
		counted(2 + 3 + 4 - gone)
		t.Logf("%s is empty", n.Name)
	}
}

// TestClusterFront checks a node that only serves clients and owns no rooms.
func TestClusterFront(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4)
	front := c.Nodes[3]
	front.Flags = append(front.Flags, "--roles", "front")
	c.Run(c.Nodes...)
	ring := c.WaitStable()
	if roles := nodetest.Member(ring, front.Name).Roles; len(roles) != 1 || roles[0] != "front" {
		t.Errorf("%s has the roles %v, want front alone", front.Name, roles)
	}
	for i := range 50 {
		room := fmt.Sprintf("room%d", i)
		if owner := front.Info(room).Owner; owner == front.Name {
			t.Errorf("%s owns %s, want it to own nothing", owner, room)
		}
	}
	near, far := follow(c, front, "", "a"), follow(c, c.Nodes[0], "", "a")
	l := startLoad(c, "a", "load")
	l.waitForMore(t, 50)
	c.Owner("room", "a").Kill()
	l.waitForMore(t, 50)
	sent := l.end()
	last := map[string]string{"a": front.Publish("a", `{"key":"last"}`).ID}
	near.waitFor(last)
	far.waitFor(last)
	if near.streams != 1 {
		t.Errorf("the stream at the front came back %d times, want it to stay", near.streams-1)
	}
	t.Log(summarize(sent))
	checkDelivery(c, "a", sent, []*follower{near, far})
}
