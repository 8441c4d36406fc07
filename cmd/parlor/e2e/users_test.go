package e2e_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// wantReplaced checks that a stream has ended because its user opened another one.
func wantReplaced(st *nodetest.Stream, user string) {
	st.T.Helper()
	all := st.Rest()
	if len(all) == 0 || all[len(all)-1].Name != "replaced" || !st.Complete {
		st.T.Fatalf("the stream of %s ended with %+v, complete %v, want replaced, and a complete body", user, all, st.Complete)
	}
	var said struct{ User, By string }
	if err := json.Unmarshal(all[len(all)-1].Data, &said); err != nil || said.User != user || said.By == "" {
		st.T.Errorf("replaced says %s, %v, want user %s and by whom", all[len(all)-1].Data, err, user)
	}
	if retry, _ := st.Parser.Retry(); retry < time.Hour {
		st.T.Errorf("replaced, to come back after %v, want an hour or more", retry)
	}
}

// skipTo checks that a message arrives. Older messages may come before it, because even a stream
// without replay may start with messages that its node did not have yet.
func skipTo(st *nodetest.Stream, r nodetest.Receipt) {
	st.T.Helper()
	for {
		e := st.Message()
		if e.ID == r.ID {
			return
		}
		if e.ID == "" || position(st.T, e.ID).Seq > position(st.T, r.ID).Seq {
			st.T.Fatalf("got %s %s %s, want %s", e.ID, e.Name, e.Data, r.ID)
		}
	}
}

// TestOneStreamPerUser opens streams of the same users at one node after the other, while other
// nodes are killed. Only the newest stream of each user may stay open.
func TestOneStreamPerUser(t *testing.T) {
	t.Parallel()
	is := newIssuer(t)
	c := is.startCluster(axes.Nodes(t), "--one-stream-per-user")
	room := c.RoomOf(c.Nodes[1])
	path := "/connect?replay=0&room=" + room
	var users []string // different nodes store their newest streams
	for i := range 6 {
		users = append(users, fmt.Sprint("user", i))
	}
	newest := make(map[string]*nodetest.Stream)
	moveTo := func(n *nodetest.Node) {
		t.Helper()
		for _, user := range users {
			st := n.Open(path, nodetest.Bearer(is.of(user)))
			if before := newest[user]; before != nil {
				wantReplaced(before, user)
			}
			newest[user] = st
		}
	}
	publishToAll := func() {
		t.Helper()
		r := c.Any().Publish(room, `{}`)
		for _, st := range newest {
			skipTo(st, r)
		}
	}
	nobody := c.Nodes[0].Open(path, nodetest.Bearer(is.of("")))
	moveTo(c.Nodes[0])
	moveTo(c.Nodes[1])
	moveTo(c.Nodes[1])
	publishToAll()
	nobody.Message()
	for _, victim := range c.Others(c.Nodes[1]) {
		victim.Kill()
		publishToAll()
		victim.Run()
		c.WaitStable()
		publishToAll()
	}
	moveTo(c.Nodes[2])
	publishToAll()
	c.Nodes[1].Kill()
	moveTo(c.Nodes[0])
	publishToAll()
}

// TestUserConnectsConcurrently opens streams of one user at all nodes at the same time, and checks that only
// one of them stays open.
func TestUserConnectsConcurrently(t *testing.T) {
	t.Parallel()
	is := newIssuer(t)
	c := is.startCluster(axes.Nodes(t), "--one-stream-per-user")
	for i := range 6 {
		user := fmt.Sprint("user", i) // also the name of the room
		path, token := "/connect?room="+user, is.of(user)
		ended := make(chan string, len(c.Nodes)) // the name of each stream's first message
		for _, n := range c.Nodes {
			go func() { ended <- firstMessage(n, path, nodetest.Bearer(token)) }()
		}
		for range len(c.Nodes) - 1 {
			if last := <-ended; last != "replaced" {
				t.Fatalf("a stream of %s ended with %s, want replaced", user, last)
			}
		}
		c.Nodes[i%3].Publish(user, `{}`)
		if last := <-ended; last != "broadcast" {
			t.Fatalf("the stream of %s that is left got %s, want broadcast", user, last)
		}
	}
}

// firstMessage opens a stream and returns the name of its first message, or the text of the error.
// It may be called from any goroutine.
func firstMessage(n *nodetest.Node, target, header string) string {
	st, err := n.TryOpen(target, header)
	if err != nil {
		return err.Error()
	}
	defer st.Close()
	e, err := st.TryMessage()
	if err != nil {
		return err.Error()
	}
	return e.Name
}

// TestPublishToUser checks that a message for a user reaches all streams of that user at all nodes.
// Nobody else may get it, and it must not be in the history.
func TestPublishToUser(t *testing.T) {
	t.Parallel()
	is := newIssuer(t)
	c := is.startCluster(axes.Nodes(t))
	for _, owner := range c.Nodes {
		room := c.RoomOf(owner)
		path := "/connect?replay=0&room=" + room
		var anns, others []*nodetest.Stream
		for _, n := range c.Nodes[:2] {
			anns = append(anns, n.Open(path, nodetest.Bearer(is.of("ann"))), n.Open(path+"&token="+is.of("ann")))
			others = append(others, n.Open(path, nodetest.Bearer(is.of("bob"))), n.Open(path+"&client=ann", nodetest.Bearer(is.of(""))))
		}
		from := c.Nodes[2]
		from.WaitForStreams(room, len(anns)+len(others))
		r, err := from.TryPublish("room="+room+"&user=ann", "", `{"for":"ann"}`)
		if err != nil || r.ID != "" {
			t.Errorf("publish to ann: got %+v, %v, want no id", r, err)
		}
		all := from.Publish(room, `{"for":"all"}`)
		for _, st := range anns {
			if e := st.Message(); e.ID != "" || !strings.Contains(string(e.Data), `"for":"ann"`) {
				t.Errorf("ann got %s %s, want what is for ann, without an id", e.ID, e.Data)
			}
		}
		for _, st := range append(anns, others...) {
			st.Want(all)
			st.Close()
		}
		if kept := from.History(room); len(kept) != 1 || kept[0].ID != all.ID {
			t.Errorf("the room keeps %+v, want %s alone", kept, all.ID)
		}
	}
}
