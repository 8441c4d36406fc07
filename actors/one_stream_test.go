package actors_test

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// only returns a request for a stream that has to be the only one of its user.
func only(user, client, room string) actors.SubscribeRequest {
	req := whose(user, client, room)
	req.Only = true
	return req
}

// replaced checks that the stream ends because another one has replaced it, and returns the id of
// that one.
func (s *stream) replaced(user string) string {
	s.t.Helper()
	e := s.next()
	for e.Name == "update" {
		e = s.next()
	}
	var said struct{ User, By string }
	if err := json.Unmarshal(e.Data, &said); e.Name != "replaced" || err != nil || said.User != user {
		s.t.Fatalf("event %q %s, %v", e.Name, e.Data, err)
	}
	if retry, _ := s.p.Retry(); retry != time.Hour {
		s.t.Errorf("to come back after %v", retry)
	}
	if len(s.queue) > 0 || s.fill() {
		s.t.Error("the stream goes on")
	}
	return said.By
}

func TestOneStreamAUser(t *testing.T) {
	b := open(t, memory(t, 10), nil)
	// This stream may stay, because it was opened without Only.
	several := b.connect(whose("anna", "several", "b")).greeted()
	bert := b.connect(only("bert", "", "a")).greeted()
	last := b.connect(only("anna", "first", "a")).greeted()
	for i := range 3 {
		next := b.connect(only("anna", fmt.Sprint(i), "b")).greeted()
		by := last.replaced("anna")
		wait.Until(t, "the stream that took its place is there", func() bool {
			list, _, err := b.Subscribers(ctx(t), key("b"))
			return err == nil && len(list) > 0 && list[len(list)-1].ID == by
		})
		last = next
	}
	b.publish("a", 1)
	b.publish("b", 1)
	for _, s := range []*stream{bert, several, last} {
		s.expect(1, 1)
	}
	if rooms, _ := b.Rooms("", 10); len(rooms) != 2 {
		t.Errorf("rooms %+v, want a and b", rooms)
	}
	wait.Until(t, "the ended ones are gone", func() bool { return b.System.Stats().Streams == 3 })
}

// userOf returns a user whose own room belongs to the node.
func (f *testCluster) userOf(owner string) string {
	ring := f.Node(owner).View().Ring()
	for i := 0; ; i++ {
		user := fmt.Sprint("user-", i)
		sum := sha256.Sum256([]byte(user))
		if ring.Owner("parlor.user", hex.EncodeToString(sum[:16])).Name == owner {
			return user
		}
	}
}

// TestOneStreamAUserInACluster opens streams of a user at several nodes, while the room of the user
// moves.
func TestOneStreamAUserInACluster(t *testing.T) {
	t.Parallel()
	f := newCluster(t, anyNodes(t)...)
	n1, n3 := f.nodes["n1"], f.nodes["n3"]
	user := f.userOf("n2")
	room := f.roomOf("n1")
	first := n1.connect(only(user, "", room)).greeted()
	second := n3.connect(only(user, "", room)).greeted()
	first.replaced(user)
	f.nodes["n2"].BreakStreams() // the nodes connect again, and report their streams
	third := n3.connect(only(user, "", room)).greeted()
	second.replaced(user)
	f.kill("n2")
	fourth := n1.connect(only(user, "", room)).greeted()
	third.replaced(user)
	n3.publish(room, 1)
	fourth.messages(1, 1)
}
