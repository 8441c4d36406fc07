package e2e_test

import (
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestStreamBegins checks the head and the first events of a stream byte for byte.
func TestStreamBegins(t *testing.T) {
	t.Parallel()
	s := start(t)
	const head = "HTTP/1.1 200 OK|Content-Type: text/event-stream;charset=utf-8|" +
		"Cache-Control: no-cache, no-transform, no-store, private|" +
		"Connection: keep-alive|X-Accel-Buffering: no|Access-Control-Allow-Origin: *|Keep-Alive: timeout=0|Transfer-Encoding: chunked"
	for _, tc := range []struct{ target, begins string }{
		{"/connect?room=my-room", `^retry: (\d{4})\ndata: Connected to SSE stream\n\nid: \d{13,}-0\n\n$`},
		{"/connect", `^retry: (\d{4})\ndata: Connected to SSE stream\n\nid: \d{13,}-0\n\n$`},
		{"/events", `^retry: (\d{4})\n:Connected to SSE stream\nid: \d{13,}-0\n\n$`},
	} {
		st := s.Open(tc.target)
		if got := strings.Join(st.Head, "|"); got != head {
			t.Errorf("%s: head %s\nwant %s", tc.target, got, head)
		}
		for st.Event().ID == "" { // until the bookmark
			continue
		}
		begins := regexp.MustCompile(tc.begins).FindStringSubmatch(st.Raw())
		if begins == nil {
			t.Fatalf("%s begins with %q, want %s", tc.target, st.Raw(), tc.begins)
		}
		if retry, _ := strconv.Atoi(begins[1]); retry < 1000 || retry > 5000 {
			t.Errorf("%s: retry %d, want 1000 to 5000", tc.target, retry)
		}
	}
}

// globalID is the object id that the worker's development server gives the room
// "global".
const globalID = "e3c8143f3ac0faae572caf73bd48521e452d4c0b058e355fdf2f60292e7668bb"

type updateData struct {
	Timestamp       string `json:"timestamp"`
	ConnectionCount int    `json:"connectionCount"`
	DurableObjectID string `json:"durableObjectId"`
}

// TestUpdates checks that an update comes every three seconds with the right count. On /events
// there must be none, because clients there treat every message as a broadcast.
func TestUpdates(t *testing.T) {
	t.Parallel()
	s := start(t)
	first, second, plain := s.Open("/connect"), s.Open("/connect?room=global"), s.Open("/events?room=global")
	other := s.Open("/connect?room=other")
	opened := time.Now()
	form := regexp.MustCompile(`^\{"timestamp":"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z","connectionCount":\d+,"durableObjectId":"[0-9a-f]{64}"\}$`)
	check := func(st *nodetest.Stream, connections int) time.Time {
		t.Helper()
		e := st.Update()
		var u updateData
		if err := json.Unmarshal(e.Data, &u); err != nil || !form.Match(e.Data) || e.ID != "" {
			t.Fatalf("update %q %s, %v, want %v without an id", e.ID, e.Data, err, form)
		}
		if u.ConnectionCount != connections {
			t.Errorf("connectionCount %d, want %d", u.ConnectionCount, connections)
		}
		at, err := time.Parse(time.RFC3339, u.Timestamp)
		if err != nil {
			t.Error(err)
		}
		if st != other && u.DurableObjectID != globalID {
			t.Errorf("object id %s, want %s", u.DurableObjectID, globalID)
		}
		return at
	}
	at := check(first, 3)
	check(second, 3)
	check(other, 1)
	second.Close()
	again := check(first, 2)
	if pause := again.Sub(at); pause < 2900*time.Millisecond {
		t.Errorf("updates came %v apart, want 3 s", pause)
	}
	t.Logf("first update seen after %v, the second %v later", time.Since(opened)-again.Sub(at), again.Sub(at))
	r := s.Publish("global", `{"n":1}`)
	if e := plain.Message(); string(e.Data) != string(r.Data) || e.ID != r.ID || e.Name != "" {
		t.Errorf("/events sent %q %s %s, want %s %s without a name", e.Name, e.ID, e.Data, r.ID, r.Data)
	}
}

// TestReplay checks that a client without an id gets the last ten messages, or fewer if it asks for
// fewer, in the format of each route.
func TestReplay(t *testing.T) {
	t.Parallel()
	s := start(t)
	sent := s.PublishNumbers("a", 1, 13)
	for target, want := range map[string][]nodetest.Receipt{
		"/connect?room=a":          sent[3:],
		"/connect?room=a&replay=4": sent[9:],
		"/connect?room=a&replay=0": nil,
		"/events?room=a":           sent[3:],
	} {
		st := s.Open(target)
		for _, r := range want {
			e := st.Message()
			if strings.HasPrefix(target, "/events") && e.Name == "" {
				e.Name = "broadcast"
			}
			wantMessage(t, e, r)
		}
		if want == nil {
			if st.Event(); st.Event().ID != sent[12].ID {
				t.Errorf("%s begins with %q, want a bookmark at the newest message", target, st.Raw())
			}
		}
	}
	live := s.Open("/connect?room=a&replay=0")
	live.Event()
	live.Want(s.Publish("a", `{"n":14}`))
}
