package main

import (
	"encoding/json"
	"errors"
	"net/http"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/actorstest"
)

var kind = actors.Kind{Name: "countdown", New: func() any { return &Countdown{} }}

// ask sends a request to the room, which must succeed.
func ask(t *testing.T, egg *actorstest.Room, method, target string) State {
	t.Helper()
	reply, err := egg.Call(method, target, "")
	var s State
	if err == nil {
		err = json.Unmarshal(reply.Body, &s)
	}
	if err != nil {
		t.Fatalf("%s %s: %s, %v", method, target, reply.Body, err)
	}
	return s
}

func TestStartAndCancel(t *testing.T) {
	egg := actorstest.Open(t, kind).Room("countdown", "egg")
	if s := ask(t, egg, http.MethodGet, "/"); s != (State{}) {
		t.Errorf("a room that is new has %+v", s)
	}
	if s := ask(t, egg, http.MethodPost, "/cancel"); s != (State{}) {
		t.Errorf("nothing was cancelled: %+v", s)
	}
	first := ask(t, egg, http.MethodPost, "/start?seconds=60.5")
	if left := time.Until(first.Deadline.Time); first.Remaining != 60.5 || left > 60500*time.Millisecond || left < 30*time.Second {
		t.Errorf("after the start: %+v, with %v to go", first, left)
	}
	later := ask(t, egg, http.MethodGet, "/")
	if later.Deadline != first.Deadline || later.Remaining > first.Remaining || later.Remaining <= 0 {
		t.Errorf("it runs: %+v, later %+v", first, later)
	}
	if s := ask(t, egg, http.MethodPost, "/start?seconds=600"); !s.Deadline.After(first.Deadline.Time) {
		t.Errorf("started again: %+v", s)
	}
	if s := ask(t, egg, http.MethodPost, "/cancel"); s != (State{}) {
		t.Errorf("cancelled: %+v", s)
	}
}

func TestRefusals(t *testing.T) {
	egg := actorstest.Open(t, kind).Room("countdown", "egg")
	for _, tc := range []struct {
		method, target, code string
		status               int
	}{
		{"POST", "/start", "invalid_seconds", 400},
		{"POST", "/start?seconds=", "invalid_seconds", 400},
		{"POST", "/start?seconds=0", "invalid_seconds", 400},
		{"POST", "/start?seconds=-1", "invalid_seconds", 400},
		{"POST", "/start?seconds=NaN", "invalid_seconds", 400},
		{"POST", "/start?seconds=Inf", "invalid_seconds", 400},
		{"POST", "/start?seconds=1e9", "invalid_seconds", 400},
		{"POST", "/start?seconds=soon", "invalid_seconds", 400},
		{"GET", "/start?seconds=1", "not_found", 404},
		{"POST", "/", "not_found", 404},
	} {
		_, err := egg.Call(tc.method, tc.target, "")
		var refusal *actors.Refusal
		if !errors.As(err, &refusal) || refusal.Status != tc.status || refusal.Code != tc.code {
			t.Errorf("%s %s: %v, want %d %s", tc.method, tc.target, err, tc.status, tc.code)
		}
	}
	if s := ask(t, egg, http.MethodGet, "/"); s != (State{}) {
		t.Errorf("what was refused has changed the room: %+v", s)
	}
}

// TestEnd lets two countdowns of an hour end. Each one must count once.
func TestEnd(t *testing.T) {
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		egg := n.Room("countdown", "egg")
		for n := 1; n <= 2; n++ {
			started := ask(t, egg, http.MethodPost, "/start?seconds=3600")
			time.Sleep(time.Hour - time.Second)
			if s := ask(t, egg, http.MethodGet, "/"); s.Fired != n-1 {
				t.Errorf("a second before the end: %+v", s)
			}
			time.Sleep(2 * time.Second)
			if s, want := ask(t, egg, http.MethodGet, "/"), (State{Fired: n, Last: started.Deadline}); s != want {
				t.Errorf("after the end: %+v, want %+v", s, want)
			}
		}
	}, kind)
}

// TestStateAsJSON checks that times have exactly three decimals, and that parsing returns the same
// state.
func TestStateAsJSON(t *testing.T) {
	at := func(ms int64) instant { return instant{time.UnixMilli(ms).UTC()} }
	for want, s := range map[string]State{
		`{"remaining":0,"fired":0}`:                                                                         {},
		`{"deadline":"2026-01-02T15:04:05.000Z","remaining":1.5,"fired":0}`:                                 {Deadline: at(1767366245000), Remaining: 1.5},
		`{"deadline":"2026-01-02T15:04:05.580Z","remaining":0,"fired":1,"last":"2026-01-02T15:04:05.500Z"}`: {Deadline: at(1767366245580), Fired: 1, Last: at(1767366245500)},
	} {
		got, err := json.Marshal(s)
		if err != nil || string(got) != want {
			t.Errorf("%s, %v, want %s", got, err, want)
		}
		var back State
		if err := json.Unmarshal(got, &back); err != nil || back != s {
			t.Errorf("%s is read as %+v, %v", got, back, err)
		}
	}
}
