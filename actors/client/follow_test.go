package client_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors/client"
)

// collect follows rooms up to the message with an id, and returns a line for each message or error.
func collect(ctx context.Context, c *client.Client, s client.Subscription, last string) (lines []string) {
	for m, err := range c.Subscribe(ctx, s) {
		line := fmt.Sprint(m.Room, " ", m.ID, " ", m.Event, " ", string(m.Data))
		if err != nil {
			line = err.Error()
		}
		if lines = append(lines, line); m.ID == last {
			break
		}
	}
	return lines
}

func wantLines(t *testing.T, got []string, want ...string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("got:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// TestFollowResumes breaks a stream in every way. Each connection begins after the last event, and
// not before the time that the server has named.
func TestFollowResumes(t *testing.T) {
	steps := []struct {
		answer      http.HandlerFunc
		last        string        // the Last-Event-ID that is sent
		least, most time.Duration // of the pause after it
	}{
		{answering(503, ""), "", 100 * time.Millisecond, 3 * time.Second}, // no time was named
		{streaming("retry: 1500\ndata: Connected to SSE stream\n\nid: 7-1\ndata: {}\n\nid: 7-2\ndata: {}\n\nid: 7-3\ndata: cut"), "", 1500 * time.Millisecond, 1500 * time.Millisecond},
		{breaking("id: 7-3\nevent: joined\ndata: {\"n\":3}\n\nid: 7-4\n\nid: 8-4"), "7-2", 1500 * time.Millisecond, 1500 * time.Millisecond},
		{answering(502, "<html>"), "7-4", 1500 * time.Millisecond, 3500 * time.Millisecond},
		{answering(429, "", "Retry-After", "40"), "7-4", 40 * time.Second, 40 * time.Second},
		{streaming("retry: 0\n\n"), "7-4", 100 * time.Millisecond, 8100 * time.Millisecond},
		{streaming("retry: 99999999999\nevent: replaced\ndata: {}\n\n"), "7-4", time.Hour, time.Hour},
		{holding("retry: 1000\n\n"), "7-4", 61 * time.Second, 63 * time.Second}, // silent for a minute
		{holding(""), "7-4", 121 * time.Second, 125 * time.Second},              // and then for two
		{holding("id: 8-5\ndata: {}\n\nid: 8-6\ndata: {}\n\n"), "7-4", 0, 0},    // read up to 8-5
	}
	var answers []http.HandlerFunc
	for _, s := range steps {
		answers = append(answers, s.answer)
	}
	inBubble(t, func(t *testing.T, s *scripted) {
		var reasons []string
		s.Retry = func(reason error, _ time.Duration) error {
			reasons = append(reasons, reason.Error())
			return nil
		}
		got := collect(t.Context(), s.Client, client.Subscription{Rooms: []string{"a"}}, "8-5")
		wantLines(t, got, "a 7-1 message {}", "a 7-2 message {}", `a 7-3 joined {"n":3}`, "a 8-5 message {}")
		requests := s.seen()
		if len(requests) != len(steps) {
			t.Fatalf("%d requests, want %d; reasons: %q", len(requests), len(steps), reasons)
		}
		for i, step := range steps {
			if last := requests[i].Header.Get("Last-Event-ID"); last != step.last {
				t.Errorf("request %d has the last event id %q, want %q", i, last, step.last)
			}
			if i+1 == len(steps) {
				break
			}
			if pause := requests[i+1].at.Sub(requests[i].at); pause < step.least || pause > step.most {
				t.Errorf("after request %d the client waited %v, want %v to %v", i, pause, step.least, step.most)
			}
		}
		for i, want := range map[int]string{0: "503", 1: "the server ended the stream", 2: "the stream broke", 6: "replaced", 7: "silent for 1m0s", 8: "silent for 2m0s"} {
			if !strings.Contains(reasons[i], want) {
				t.Errorf("reason %d is %q, want %q", i, reasons[i], want)
			}
		}
	}, answers...)
}

// TestFollowSlowProgram takes two minutes for a message, which must not count as silence of the server.
func TestFollowSlowProgram(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted) {
		n := 0
		for _, err := range s.Follow(t.Context(), "a") {
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(2 * time.Minute)
			if n++; n == 3 {
				break
			}
		}
		if len(s.seen()) != 1 {
			t.Errorf("%d connections, want 1", len(s.seen()))
		}
	}, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "text/event-stream")
		for n := range 3 { // one read each
			_, _ = fmt.Fprintf(w, "id: 7-%d\ndata: {}\n\n", n)
			_ = http.NewResponseController(w).Flush()
		}
		<-r.Context().Done()
	})
}

// TestFollowSeveralRooms cuts a stream between messages and the id that covers them. They come
// again, and the program gets them once.
func TestFollowSeveralRooms(t *testing.T) {
	tag := func(room, id string) string {
		return fmt.Sprintf("event: broadcast\ndata: {\"room\":%q,\"id\":%q,\"data\":{}}\n\n", room, id)
	}
	gap := "event: gap\ndata: {\"room\":\"b\",\"from\":\"3-10\",\"to\":\"3-11\",\"lost\":2,\"reason\":\"slow\"}\n\n"
	inBubble(t, func(t *testing.T, s *scripted) {
		got := collect(t.Context(), s.Client, client.Subscription{Rooms: []string{"a", "b"}}, "1-1")
		wantLines(t, got, "a 7-1 broadcast {}", "b 3-8 broadcast {}", "a 7-2 broadcast {}", `b  broadcast {"only":"you"}`,
			"b 3-9 broadcast {}", "2 messages of room b are missing (slow)", "b 3-12 broadcast {}",
			"messages of room a may be missing (history_lost)", "a 1-1 broadcast {}")
		if last := s.seen()[2].Header.Get("Last-Event-ID"); last != "mark-2" {
			t.Errorf("the last event id is %q", last)
		}
	},
		streaming("id: mark-1\n\n"+tag("a", "7-1")+tag("b", "3-8")+"id: mark-2\n\n"+
			"event: update\ndata: {\"room\":\"a\",\"data\":{\"connectionCount\":1}}\n\n"+
			tag("a", "7-2")+"event: broadcast\ndata: {\"room\":\"b\",\"data\":{\"only\":\"you\"}}\n\n"),
		streaming(tag("a", "7-2")+tag("b", "3-9")+gap+tag("b", "3-12")),
		streaming(tag("a", "7-2")+tag("b", "3-9")+gap+tag("b", "3-12")+"event: reset\ndata: {\"room\":\"a\",\"reason\":\"history_lost\"}\n\n"+tag("a", "1-1")),
	)
}

func TestFollowNotices(t *testing.T) {
	stream := "data: Connected to SSE stream\n\nid: 7-4\n\nevent: update\ndata: {\"connectionCount\":1}\n\nevent: presence\ndata: {\"count\":1}\n\n" +
		"event: heartbeat\ndata: {}\n\nevent: token-expiring\ndata: {}\n\nid: 7-5\nevent: broadcast\ndata: {}\n\n"
	inBubble(t, func(t *testing.T, s *scripted) {
		o := client.Subscription{Rooms: []string{"a"}, Kind: "counter", Parameters: url.Values{"presence": {"on"}}}
		wantLines(t, collect(t.Context(), s.Client, o, "7-5"), `a  presence {"count":1}`, "a 7-5 broadcast {}")
		if got := s.seen()[0].URL.RawQuery; got != "kind=counter&presence=on&room=a" {
			t.Errorf("the query is %s", got)
		}
		o.Notices = true
		wantLines(t, collect(t.Context(), s.Client, o, "7-5"), "a  connected ", "a 7-4  ", `a  update {"connectionCount":1}`, `a  presence {"count":1}`,
			"a  token-expiring {}", "a 7-5 broadcast {}")
	}, holding(stream))
}

// TestFollowEnds gives answers after which another attempt would not help.
func TestFollowEnds(t *testing.T) {
	for _, tc := range []struct {
		name   string
		answer http.HandlerFunc
		want   string
	}{
		{"refused", answering(400, `{"error":"invalid_kind","message":"A kind has letters."}`), "A kind has letters (400 invalid_kind)"},
		{"forbidden", answering(403, "no"), "the server answered 403 Forbidden: no"},
		{"no space", answering(507, `{"error":"disk_full","message":"The disk is full."}`), "The disk is full (507 disk_full)"},
		{"no content", answering(204, ""), "204"},
		{"a page", answering(200, "<html>", "Content-Type", "text/html"), `not an event stream but "text/html"`},
		{"a huge event", streaming("data: " + strings.Repeat("x", 2<<20)), "too long"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, s *scripted) {
				got := collect(t.Context(), s.Client, client.Subscription{Rooms: []string{"a"}}, "none")
				if len(got) != 1 || !strings.Contains(got[0], tc.want) || len(s.seen()) != 1 {
					t.Errorf("got %q after %d requests, want %q after one", got, len(s.seen()), tc.want)
				}
			}, tc.answer)
		})
	}
	for name, tc := range map[string]struct {
		url   string
		rooms []string
	}{"no room": {server, nil}, "no URL": {"", []string{"a"}}, "no scheme": {"localhost:8080", []string{"a"}}} {
		if got := collect(t.Context(), &client.Client{URL: tc.url}, client.Subscription{Rooms: tc.rooms}, "none"); len(got) != 1 {
			t.Errorf("%s: got %q, want one error", name, got)
		}
	}
}

// TestFollowGivesUp ends a sequence by its context and by Retry.
func TestFollowGivesUp(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		wantLines(t, collect(ctx, s.Client, client.Subscription{Rooms: []string{"a"}}, "none"))

		enough := errors.New("enough")
		s.Retry = func(error, time.Duration) error { return enough }
		wantLines(t, collect(t.Context(), s.Client, client.Subscription{Rooms: []string{"a"}}, "none"), "enough")
	}, holding(""), streaming(""))
}

// TestFollowServer has a real server end the stream while others publish.
func TestFollowServer(t *testing.T) {
	breaks := 0
	c := &client.Client{URL: server, Retry: func(error, time.Duration) error { breaks++; return nil }}
	room := "moving " + rand.Text()
	publish := func(n int) {
		if _, err := c.Publish(t.Context(), room, map[string]int{"n": n}); err != nil {
			t.Fatal(err)
		}
	}
	publish(0)
	n, later := 0, 0 // messages, and those after the break
	for m, err := range c.Subscribe(t.Context(), client.Subscription{Rooms: []string{room, "still"}, Parameters: url.Values{"client": {"c1"}}}) {
		if want := fmt.Sprintf(`{"n":%d,`, n); err != nil || !strings.HasPrefix(string(m.Data), want) {
			t.Fatalf("got %s %s, %v; want %s", m.ID, m.Data, err, want)
		}
		if breaks > 0 {
			later++
		}
		if later == 3 {
			break
		}
		if n++; n == 3 {
			req, err := http.NewRequestWithContext(t.Context(), http.MethodDelete, "/rooms/"+url.PathEscape(room)+"/subscribers/c1", nil)
			if err != nil {
				t.Fatal(err)
			}
			resp, err := c.Do(req)
			if err != nil {
				t.Fatal(err)
			}
			_ = resp.Body.Close()
		}
		publish(n)
	}
}

// TestFollowRefused follows a room whose code refuses every stream.
func TestFollowRefused(t *testing.T) {
	c := &client.Client{URL: server}
	got := collect(t.Context(), c, client.Subscription{Rooms: []string{"a"}, Kind: "closed"}, "none")
	wantLines(t, got, `a  refused {"room":"a","error":"closed","message":"The room is closed."}`, "The room is closed (closed)")
}

// TestFollowRoomText has messages of rooms that are named by a text, by a name with ~, and plainly.
func TestFollowRoomText(t *testing.T) {
	c := &client.Client{URL: server}
	rooms := []string{"Café 1/2", "Caf~C3~A9", "a~b", "plain"}
	for _, room := range rooms {
		if _, err := c.Publish(t.Context(), room, struct{}{}); err != nil {
			t.Fatal(err)
		}
	}
	var got []string
	for m, err := range c.Follow(t.Context(), rooms...) {
		if err != nil {
			t.Fatal(err)
		}
		if got = append(got, m.Room); len(got) == len(rooms) {
			break
		}
	}
	slices.Sort(got)
	slices.Sort(rooms)
	wantLines(t, got, rooms...)
}

// TestFollowPassesOnErased checks that a program learns of erased messages without asking for notices,
// although only the server can send this event.
func TestFollowPassesOnErased(t *testing.T) {
	inBubble(t, func(t *testing.T, s *scripted) {
		got := collect(t.Context(), s.Client, client.Subscription{Rooms: []string{"a"}}, "7-3")
		wantLines(t, got, `a 7-2 erased {"through":"7-1"}`, "a 7-3 message {}")
	}, holding("event: update\ndata: {}\n\nid: 7-2\nevent: erased\ndata: {\"through\":\"7-1\"}\n\nid: 7-3\ndata: {}\n\n"))
}
