package httpfront_test

import (
	"bufio"
	"context"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/httpfront"
	"github.com/parlor-sse/parlor/httpfront/ticket"
)

// realRooms lets a server use a real actors.System.
type realRooms struct{ *actors.System }

func (r realRooms) Subscribe(ctx context.Context, q actors.SubscribeRequest) (httpfront.Stream, error) {
	sub, err := r.System.Subscribe(ctx, q)
	if err != nil {
		return nil, err
	}
	return sub, nil
}

// listen opens a stream, and returns a function that reads it until a text appears, or until its
// end if the text is empty.
func listen(t *testing.T, addr, target string) (until func(text string) string) {
	t.Helper()
	conn := dial(t, addr)
	if _, err := io.WriteString(conn, get(target, "")); err != nil {
		t.Fatal(err)
	}
	stream := bufio.NewReader(conn)
	until = func(text string) string {
		t.Helper()
		var seen strings.Builder
		for {
			line, err := stream.ReadString('\n')
			seen.WriteString(line)
			switch {
			case err == io.EOF && text == "", err == nil && text != "" && strings.Contains(line, text):
				return seen.String()
			case err != nil:
				t.Fatalf("no %q, %v in %s", text, err, seen.String())
			}
		}
	}
	until("Connected to SSE stream")
	return until
}

// streamsOf returns the id of each user's stream from the list of subscribers.
func streamsOf(t *testing.T, r reply) map[string]string {
	t.Helper()
	var reported struct {
		Subscribers []struct{ ID, User string }
	}
	if err := json.Unmarshal(r.body, &reported); err != nil || r.status != 200 {
		t.Fatalf("subscribers: %d %s, %v", r.status, r.body, err)
	}
	ids := make(map[string]string)
	for _, s := range reported.Subscribers {
		ids[s.User] = s.ID
	}
	if len(ids) != len(reported.Subscribers) {
		return nil
	}
	return ids
}

// TestRealRooms does what a user does, with real rooms: it gets a ticket, opens a stream, receives
// a message, and lists the subscribers. At the end, another user closes the stream, or it expires.
func TestRealRooms(t *testing.T) {
	t.Parallel()
	s := newSigner(t)
	sys := openSystem(t)
	_, addr := start(t, realRooms{sys}, s.guard, func(c *httpfront.Config) {
		c.OnePerUser, c.Tickets = true, ticket.New(sys)
	})
	operator := bearerHeader(s.token(grants(everything())))
	of := func(user string, life time.Duration) claimSet {
		return claimSet{"sub": user, "exp": time.Now().Add(life).Unix(), "parlor": claimSet{"subscribe": []string{"mine"}}}
	}
	one := ticketOf(t, roundTrip(t, addr, post("/ticket?room=mine", bearerHeader(s.token(of("bob", time.Hour))), "")))
	bob := listen(t, addr, "/connect?room=mine&client=desk&ticket="+one)
	listen(t, addr, "/connect?room=mine&token="+s.token(of("eve", time.Hour)))

	if r := roundTrip(t, addr, post("/broadcast?room=mine&user=bob", operator, `{"for":"bob"}`)); r.status != 200 {
		t.Errorf("publish: %d %s", r.status, r.body)
	}
	bob(`"for":"bob"`)

	listening := func() map[string]string {
		return streamsOf(t, roundTrip(t, addr, get("/rooms/mine/subscribers", operator)))
	}
	var first map[string]string
	wait.Until(t, "bob and eve listen", func() bool {
		first = listening()
		return len(first) == 2 && first["bob"] != "" && first["eve"] != ""
	})

	again := listen(t, addr, "/connect?room=mine&client=desk&token="+s.token(of("bob", time.Hour)))
	if got := bob(""); !strings.Contains(got, "event: replaced\n") {
		t.Errorf("the stream that was replaced ended with %q", got)
	}
	wait.Until(t, "bob listens again", func() bool {
		now := listening()
		return len(now) == 2 && now["eve"] == first["eve"] && now["bob"] != "" && now["bob"] != first["bob"]
	})
	r := roundTrip(t, addr, "DELETE"+get("/rooms/mine/subscribers/desk", operator)[len("GET"):])
	if !strings.HasSuffix(string(r.body), `"disconnected":1}`) {
		t.Errorf("disconnect: %d %s", r.status, r.body)
	}
	again("")

	short := listen(t, addr, "/connect?room=mine&token="+s.token(of("joe", 2*time.Second)))
	short("event: token-expiring")
	short("event: token-expired")
	short("")
	if r := roundTrip(t, addr, get("/rooms/a?kind=parlor:ticket", operator)); r.status != 404 || r.code(t) != "unknown_kind" {
		t.Errorf("a room of tickets: %d %s", r.status, r.body)
	}
}
