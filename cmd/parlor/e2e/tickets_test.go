package e2e_test

import (
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// newTicket uses a token to request a ticket for a stream of a room.
func newTicket(s *nodetest.Node, room, token string) string {
	s.T.Helper()
	var got struct {
		Ticket    string `json:"ticket"`
		ExpiresIn int    `json:"expiresIn"`
	}
	s.WithToken(token).Post("/ticket?room="+room, "", &got)
	if got.Ticket == "" || got.ExpiresIn != 30 {
		s.T.Fatalf("ask %s for a ticket: got %+v, want one for 30 s", s.Name, got)
	}
	return got.Ticket
}

// wantUsedUp checks that a ticket is no longer valid.
func wantUsedUp(s *nodetest.Node, ticket string) {
	s.T.Helper()
	a := askRaw(s, request("/connect?room=a&ticket="+ticket))
	if a.Status != 401 || a.Code() != "ticket_invalid" {
		s.T.Errorf("use a ticket again at %s: got %d %s, want 401 ticket_invalid", s.Public, a.Status, a.Body)
	}
}

// TestTickets checks that tickets from one node can be used at another, and only once.
func TestTickets(t *testing.T) {
	t.Parallel()
	is := newIssuer(t)
	c := is.startCluster(axes.Nodes(t))
	ann := is.grant(rights{"subscribe": []string{"a"}}, claims{"sub": "ann"})
	for i := range 6 { // different nodes store the tickets
		at, next, last := c.Nodes[i%3], c.Nodes[(i+1)%3], c.Nodes[(i+2)%3]
		ticket := newTicket(at, "a", ann)
		st := next.Open("/connect?room=a&replay=0&ticket=" + ticket)
		skipTo(st, at.Publish("a", `{}`))
		for _, n := range []*nodetest.Node{last, next, at} {
			wantUsedUp(n, ticket)
		}
		// A ticket grants only what its token grants. An attempt that is refused uses it up, too.
		elsewhere := newTicket(at, "a", ann)
		if a := askRaw(last, request("/connect?room=b&ticket="+elsewhere)); a.Status != 403 || a.Code() != "forbidden" {
			t.Errorf("use a ticket in another room: got %d %s, want 403 forbidden", a.Status, a.Body)
		}
		wantUsedUp(next, elsewhere)
		st.Close()
	}
	for _, a := range []nodetest.Answer{
		askRaw(c.Nodes[0], posting("/ticket?room=b", "", nodetest.Bearer(ann))),
		askRaw(c.Nodes[0], posting("/broadcast?room=a&ticket="+newTicket(c.Nodes[1], "a", ann), "{}")),
		askRaw(c.Nodes[0], posting("/ticket?room=a&token="+ann, "")),
		askRaw(c.Nodes[0], posting("/ticket?room=a", "")),
	} {
		if a.Status != 401 && a.Status != 403 {
			t.Errorf("got %d %s, want 401 or 403", a.Status, a.Body)
		}
	}
}

// TestTicketsOutliveTheirNode kills the node that issued tickets, and checks that each of them can
// be used at other nodes, and only once. One for a durable stream can be used again and again.
func TestTicketsOutliveTheirNode(t *testing.T) {
	t.Parallel()
	is := newIssuer(t)
	c := is.startCluster(axes.Nodes(t))
	ann := is.grant(rights{"subscribe": []string{"a"}}, claims{"sub": "ann"})
	gone, left := c.Nodes[0], c.Nodes[1:]
	var used, fresh []string
	for i := range 24 {
		ticket := newTicket(gone, "a", ann)
		if fresh = append(fresh, ticket); i%3 == 0 {
			fresh = fresh[:len(fresh)-1]
			left[i%2].Open("/connect?room=a&ticket=" + ticket).Close()
			used = append(used, ticket)
		}
	}
	gone.Token = is.of("ada")
	create := strings.Replace(posting("/v1/stream/answers/1", "[1]", nodetest.Bearer(gone.Token)), "POST", "PUT", 1)
	if a := askRaw(gone, create); a.Status != 201 {
		t.Fatalf("create a durable stream: got %d %s, want 201", a.Status, a.Body)
	}
	var lasting struct{ Ticket string }
	gone.Post("/ticket?stream=answers/1", "", &lasting)
	gone.Kill()
	for i := range 4 {
		if a := askRaw(left[i%2], request("/v1/stream/answers/1?ticket="+lasting.Ticket)); a.Status != 200 || string(a.Body) != "[1]" {
			t.Errorf("read the durable stream, time %d: got %d %s, want 200 [1]", i+1, a.Status, a.Body)
		}
	}
	for i, ticket := range fresh {
		st := left[i%2].Open("/connect?room=a&replay=0&ticket=" + ticket)
		if e := st.Event(); string(e.Data) != nodetest.Greeting {
			t.Fatalf("the stream of ticket %d begins with %s %s, want the greeting", i, e.Name, e.Data)
		}
	}
	for i, ticket := range append(used, fresh...) {
		wantUsedUp(left[i%2], ticket)
	}
}
