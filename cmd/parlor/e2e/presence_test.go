package e2e_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// presenceList is the list of a room's subscribers, according to a stream with presence=on.
type presenceList struct {
	st     *nodetest.Stream
	people map[string]actors.Subscriber // by stream id; nil before the first list
	kinds  map[string]int               // number of presence events by type
}

func watchPresence(n *nodetest.Node, room, client, token string) *presenceList {
	n.T.Helper()
	st := n.Open("/connect?presence=on&room="+room+"&client="+client, nodetest.Bearer(token))
	return &presenceList{st: st, kinds: make(map[string]int)}
}

// take applies a presence event to the list.
func (a *presenceList) take(data []byte, room string) error {
	var news struct {
		Type        string
		Room        string
		Subscriber  *actors.Subscriber
		Subscribers []actors.Subscriber
		Count       int
		Truncated   bool
	}
	if err := json.Unmarshal(data, &news); err != nil {
		return err
	}
	if news.Subscriber != nil {
		news.Subscribers = append(news.Subscribers, *news.Subscriber)
	}
	a.kinds[news.Type]++
	if news.Type == "list" {
		a.people = make(map[string]actors.Subscriber)
	}
	for _, who := range news.Subscribers {
		switch _, known := a.people[who.ID]; {
		case news.Type == "leave" && known:
			delete(a.people, who.ID)
		case news.Type != "leave" && !known && a.people != nil:
			a.people[who.ID] = who
		default:
			return fmt.Errorf("event %s does not fit the list %v", data, a.people)
		}
	}
	if news.Room != room || news.Truncated || news.Count != len(a.people) {
		return fmt.Errorf("after event %s the list is %v, want its room and count to match", data, a.people)
	}
	return nil
}

// until reads until exactly these clients are on the list.
func (a *presenceList) until(room string, clients ...string) {
	a.st.T.Helper()
	slices.Sort(clients)
	for deadline := time.Now().Add(wait.Timeout); !slices.Equal(clientsOf(slices.Collect(maps.Values(a.people))), clients); {
		e, err := a.st.Next(deadline)
		if err == nil && e.Name == "presence" {
			err = a.take(e.Data, room)
		}
		if err != nil {
			a.st.T.Fatalf("follow the presence in %s: want %v, got %v: %v", room, clients, a.people, err)
		}
	}
}

func clientsOf(all []actors.Subscriber) []string {
	var names []string
	for _, who := range all {
		names = append(names, who.Client)
	}
	slices.Sort(names)
	return names
}

// subscribers requests the list of a room's subscribers.
func subscribers(s *nodetest.Node, room string) []actors.Subscriber {
	s.T.Helper()
	var got struct {
		Count       int
		Subscribers []actors.Subscriber
		Truncated   bool
	}
	s.GetWithRetry("/rooms/"+room+"/subscribers", &got)
	if got.Count != len(got.Subscribers) || got.Truncated {
		s.T.Errorf("subscribers of %s at %s: got %+v, want as many as it counts", room, s.Public, got)
	}
	return got.Subscribers
}

// disconnect ends the streams of a client in a room, and returns their number.
func disconnect(s *nodetest.Node, room, client string) int {
	s.T.Helper()
	var got struct{ Disconnected int }
	if err := s.Fetch(s.T.Context(), http.MethodDelete, "/rooms/"+room+"/subscribers/"+client, "", "", &got); err != nil {
		s.T.Fatalf("disconnect %s: %v", client, err)
	}
	return got.Disconnected
}

// TestPresence watches two rooms. The second one is owned by the node that is killed.
func TestPresence(t *testing.T) {
	t.Parallel()
	is := newIssuer(t)
	c := is.startCluster(axes.Nodes(t))
	for _, owner := range c.Nodes[1:] {
		watchRoom(is, c, c.RoomOf(owner))
	}
}

// watchRoom checks that presence events report all changes: clients join, leave, are disconnected,
// and lose their node.
func watchRoom(is *issuer, c *nodetest.Cluster, room string) {
	t := c.T
	t.Helper()
	n1, n2, n3 := c.Nodes[0], c.Nodes[1], c.Nodes[2]
	token := is.grant(rights{"subscribe": []string{room}, "presence": true}, claims{"sub": "ann"})
	join := func(n *nodetest.Node, client string) *nodetest.Stream {
		t.Helper()
		return n.Open("/connect?replay=0&room="+room+"&client="+client, nodetest.Bearer(token))
	}
	early := join(n3, "early")
	w := watchPresence(n1, room, "watcher", token)
	w.until(room, "early", "watcher")
	left, out := join(n2, "left"), join(n2, "out")
	w.until(room, "early", "left", "out", "watcher")
	for _, n := range c.Nodes {
		if got := clientsOf(subscribers(n, room)); !slices.Equal(got, []string{"early", "left", "out", "watcher"}) {
			t.Errorf("%s says that %v listen to %s, want early, left, out and watcher", n.Name, got, room)
		}
	}
	left.Close()
	w.until(room, "early", "out", "watcher")
	if n := disconnect(n3, room, "out"); n != 1 {
		t.Errorf("disconnect out: %d streams ended, want 1", n)
	}
	if out.Rest(); !out.Complete {
		t.Error("a stream that was ended by request was broken off, want a complete body")
	}
	w.until(room, "early", "watcher")
	if n := disconnect(n3, room, "out"); n != 0 {
		t.Errorf("disconnect out again: %d streams ended, want 0", n)
	}
	if w.kinds["join"] == 0 || w.kinds["leave"] == 0 {
		t.Errorf("the watcher got %v, want join and leave", w.kinds)
	}

	join(n3, "late")
	w.until(room, "early", "late", "watcher")
	n3.Kill()
	begin := time.Now()
	w.until(room, "watcher")
	t.Logf("the clients of %s were reported as gone after %v", n3.Name, time.Since(begin))
	_, _ = early.TryEvent() // the stream has ended
	stays := join(n2, "stays")
	w.until(room, "stays", "watcher")
	for _, n := range c.Serving() {
		wait.Eventually(c.T, n.Name+" says who listens", func() error {
			if got := clientsOf(subscribers(n, room)); !slices.Equal(got, []string{"stays", "watcher"}) {
				return fmt.Errorf("got %v, want stays and watcher", got)
			}
			return nil
		})
	}
	for _, who := range w.people {
		if who.User != "ann" || who.Node != map[string]string{"stays": "n2", "watcher": "n1"}[who.Client] || who.Since.IsZero() {
			t.Errorf("got %+v, want user ann at the node of the stream", who)
		}
	}
	stays.Close()
	w.st.Close()
	n3.Run()
	c.WaitStable()
}
