package httpfront_test

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/httpfront"
)

// keptStreams are rooms whose streams stay open until the test ends them.
type keptStreams struct {
	fakeRooms

	mu   sync.Mutex
	open []*fakeStream // guarded by mu
}

func (k *keptStreams) Subscribe(_ context.Context, r actors.SubscribeRequest) (httpfront.Stream, error) {
	s := &fakeStream{keep: true, body: "hello\n", closed: r.Closed}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.open = append(k.open, s)
	return s, nil
}

// end ends the oldest stream.
func (k *keptStreams) end(t *testing.T) {
	t.Helper()
	k.mu.Lock()
	s := k.open[0]
	k.open = k.open[1:]
	k.mu.Unlock()
	wait.Until(t, "attached", func() bool { return s.attached() != nil })
	s.end()
}

func (k *keptStreams) endAll(t *testing.T) {
	t.Helper()
	k.mu.Lock()
	n := len(k.open)
	k.mu.Unlock()
	for range n {
		k.end(t)
	}
}

// TestStreamsOfToken opens more streams than allowed for a token.
func TestStreamsOfToken(t *testing.T) {
	s := newSigner(t)
	rooms := &keptStreams{}
	_, addr := start(t, rooms, s.guard, func(c *httpfront.Config) {
		c.MaxStreamsPerToken, c.Anonymous = 2, httpfront.AnonymousSubscribe
	})
	ann, bob := bearerHeader(s.token(grants(everything()))), bearerHeader(s.token(claimSet{"sub": "bob", "parlor": everything()}))
	for i, tc := range []struct {
		header string
		want   bool
	}{{ann, true}, {ann, true}, {ann, false}, {bob, true}, {"", true}, {"", true}, {"", true}, {ann, false}} {
		if got := opens(t, addr, "/connect", tc.header); got != tc.want {
			t.Errorf("stream %d: opens %v, want %v", i, got, tc.want)
		}
	}
	rooms.end(t)
	if first, second := opens(t, addr, "/connect", ann), opens(t, addr, "/connect", ann); !first || second {
		t.Errorf("after one ended: %v, %v", first, second)
	}
	rooms.endAll(t)
}

// TestStreamsOfRoom opens more streams than allowed for a room, by name and by id, and counts them.
func TestStreamsOfRoom(t *testing.T) {
	rooms := &keptStreams{}
	reg := prometheus.NewRegistry()
	_, addr := start(t, rooms, func(c *httpfront.Config) { c.MaxStreamsPerRoom, c.Registry = 2, reg })
	for i, tc := range []struct {
		target string
		want   bool
	}{
		{"/connect?room=known", true}, {"/events?room=" + idOf("room", "known"), true}, {"/connect?room=known", false},
		{"/connect?room=known&kind=" + otherKind, true}, {"/connect?room=other", true},
		{"/connect?room=other&room=known", false}, {"/connect?room=other&room=more", true}, {"/connect?room=other", false},
	} {
		if got := opens(t, addr, tc.target, ""); got != tc.want {
			t.Errorf("stream %d: opens %v, want %v", i, got, tc.want)
		}
	}
	if r := roundTrip(t, addr, get("/connect?room=known", "Accept: application/json\r\n")); r.code(t) != "not_acceptable" {
		t.Errorf("one who wants no stream is answered %d %s", r.status, r.body)
	}
	rooms.end(t)
	if first, second := opens(t, addr, "/connect?room=known", ""), opens(t, addr, "/connect?room=known", ""); !first || second {
		t.Errorf("after one ended: %v, %v", first, second)
	}
	rooms.endAll(t)
	wait.Until(t, "all streams are released", func() bool { return strings.Contains(scrape(reg), "\nparlor_http_streams 0\n") })
	if got := scrape(reg); !strings.Contains(got, `parlor_http_refused_total{reason="too_many_streams_in_room"} 4`) {
		t.Errorf("not counted: %s", got)
	}
}

// TestRates publishes more than allowed for a token, an address and a room. The rate is so low that
// only the initial burst matters.
func TestRates(t *testing.T) {
	s := newSigner(t)
	ann, bob := bearerHeader(s.token(grants(everything()))), bearerHeader(s.token(claimSet{"sub": "bob", "parlor": everything()}))
	const slow = 0.001
	type step struct {
		raw  string
		want int
	}
	to := func(room, header string) string { return post("/broadcast?room="+room, header, "{}") }
	forwarded := func(from string) string { return "X-Forwarded-For: " + from + "\r\n" }
	for name, tc := range map[string]struct {
		tweak func(*httpfront.Config)
		steps []step
	}{
		"no bounds": {func(*httpfront.Config) {}, []step{{to("a", ann), 200}, {to("a", ann), 200}, {to("a", ann), 200}}},
		"token": {
			func(c *httpfront.Config) { c.PublishRate, c.PublishBurst = slow, 2 },
			[]step{
				{to("a", ann), 200}, {post("/rooms/b/fetch/x", ann, "{}"), 200}, {to("c", ann), 429}, {post("/rooms/b/fetch/x", ann, "{}"), 429},
				{post("/rooms", ann, ""), 429}, {to("a", bob), 200}, {to("a", ""), 200}, {to("a", ""), 200}, {to("a", ""), 429},
				{get("/rooms/a/fetch/x", ann), 200}, {get("/connect", ann), 200},
			},
		},
		"one at once": {func(c *httpfront.Config) { c.PublishRate = slow }, []step{{to("a", ann), 200}, {to("a", ann), 429}}},
		"address": {
			func(c *httpfront.Config) {
				c.PublishRate, c.PublishBurst, c.TrustedProxies = slow, 1, prefixes("127.0.0.0/8")
			},
			[]step{
				{to("a", forwarded("203.0.113.1")), 200}, {to("a", forwarded("203.0.113.2")), 200}, {to("a", forwarded("9.9.9.9, 203.0.113.1")), 429},
				{to("a", forwarded("2001:db8::1")), 200}, {to("a", forwarded("2001:db8::2")), 429}, {to("a", ann+forwarded("2001:db8::2")), 200},
			},
		},
		"room": {
			func(c *httpfront.Config) { c.RoomPublishRate = slow },
			[]step{
				{to("known", ann), 200}, {to("known", bob), 429}, {to(idOf("room", "known"), ann), 429},
				{post("/rooms/known/fetch/x", ann, "{}"), 429}, {to("known&kind="+otherKind, ann), 200}, {to("b", ann), 200},
			},
		},
		"refused for other reasons": {
			func(c *httpfront.Config) { c.PublishRate, c.PublishBurst = slow, 1 },
			[]step{{post("/broadcast?id=1", ann, "{}"), 400}, {to("a", bearerHeader("x.y.z")), 401}, {to("a", ann), 200}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, addr := start(t, &fakeRooms{}, s.guard, func(c *httpfront.Config) { c.Anonymous = httpfront.AnonymousAll }, tc.tweak)
			for i, step := range tc.steps {
				r := roundTrip(t, addr, step.raw)
				if r.status != step.want {
					t.Errorf("step %d: %d %s, want %d", i, r.status, r.body, step.want)
				}
				if r.status == 429 && (r.code(t) != "rate_limited" || r.header.Get("Retry-After") != "1000" && r.header.Get("Retry-After") != "999") {
					t.Errorf("step %d: %s, Retry-After %q", i, r.body, r.header.Get("Retry-After"))
				}
			}
		})
	}
}
