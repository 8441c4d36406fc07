package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors/client"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

// attempt is a POST /broadcast that the server has received.
type attempt struct {
	room, kind, event, client, user, key, contentType, body string
}

// broadcastServer answers each POST /broadcast with the next step, and repeats the last one. It
// records the requests.
type broadcastServer struct {
	*httptest.Server
	mu       sync.Mutex
	steps    []http.HandlerFunc
	attempts []attempt
}

func newBroadcastServer(t *testing.T, steps ...http.HandlerFunc) *broadcastServer {
	t.Helper()
	s := &broadcastServer{steps: steps}
	s.Server = httptest.NewServer(s)
	t.Cleanup(s.Close)
	return s
}

func (s *broadcastServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	q := r.URL.Query()
	s.mu.Lock()
	s.attempts = append(s.attempts, attempt{
		q.Get("room"), q.Get("kind"), q.Get("event"), q.Get("client"), q.Get("user"),
		r.Header.Get("Idempotency-Key"), r.Header.Get("Content-Type"), string(body),
	})
	step := s.steps[0]
	if len(s.steps) > 1 {
		s.steps = s.steps[1:]
	}
	s.mu.Unlock()
	if r.Method != http.MethodPost || r.URL.Path != "/broadcast" {
		step = refusing(http.StatusNotFound, "not_found", "There is nothing at this path.", "")
	}
	step(w, r)
}

func (s *broadcastServer) seen() []attempt {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.attempts
}

func accepting(id string, duplicate bool) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"success":true, "id":%q, "duplicate":%v}`, id, duplicate)
	}
}

func refusing(status int, code, message, outcome string, header ...string) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		for i := 0; i < len(header); i += 2 {
			w.Header().Set(header[i], header[i+1])
		}
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(map[string]any{"success": false, "error": code, "message": message, "outcome": outcome})
	}
}

// cutting closes the connection without an answer.
func cutting(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }

func TestPublishMessages(t *testing.T) {
	for _, tc := range []struct {
		name   string
		args   []string
		stdin  string
		bodies []string
	}{
		{"text", []string{"lobby", "Hello <b>"}, "", []string{`{"message":"Hello <b>"}`}},
		{"object", []string{"lobby", ` {"b":1, "a":2} `}, "", []string{`{"b":1, "a":2}`}},
		{"other JSON is text", []string{"lobby", "[1]"}, "", []string{`{"message":"[1]"}`}},
		{"empty text", []string{"lobby", ""}, "", []string{`{"message":""}`}},
		{"a text of lines", []string{"lobby", "  a\n  b\n"}, "", []string{`{"message":"  a\n  b\n"}`}},
		{"an object of lines", []string{"lobby", "{\n \"a\": 1\n}\n"}, "", []string{`{"a":1}`}},
		{"text like JSON", []string{"--text", "lobby", "{name} joined"}, "", []string{`{"message":"{name} joined"}`}},
		{"text and JSON", []string{"lobby"}, "one\n\n{\"n\":2}\r\nthree", []string{`{"message":"one"}`, `{"n":2}`, `{"message":"three"}`}},
		{"lines by -", []string{"lobby", "-"}, "one\n", []string{`{"message":"one"}`}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := newBroadcastServer(t, accepting("7-42", false))
			got := parlorIn(t.Context(), tc.stdin, append([]string{"publish"}, tc.args...), "PARLOR_SERVER="+s.URL+"/")
			if want := strings.Repeat("7-42\n", len(tc.bodies)); got.code != cli.ExitOK || got.stdout != want {
				t.Errorf("got %+v", got)
			}
			if mixed := tc.name == "text and JSON"; mixed != strings.Contains(got.stderr, "of 3 messages, 2 were not JSON objects and were sent as text") || !mixed && got.stderr != "" {
				t.Errorf("said %q", got.stderr)
			}
			keys := make(map[string]bool)
			for i, a := range s.seen() {
				if i >= len(tc.bodies) || a.body != tc.bodies[i] || a.room != "lobby" || a.contentType != "application/json" {
					t.Errorf("message %d was sent as %+v", i, a)
				}
				if len(a.key) < 16 || keys[a.key] {
					t.Errorf("key %q is not a fresh one", a.key)
				}
				keys[a.key] = true
			}
			if len(keys) != len(tc.bodies) {
				t.Errorf("%d messages were sent, want %d", len(keys), len(tc.bodies))
			}
		})
	}
}

// TestPublishSendsNothing publishes a valid message and then an invalid one. Neither must be sent.
func TestPublishSendsNothing(t *testing.T) {
	s := newBroadcastServer(t, accepting("7-42", false))
	for name, tc := range map[string]struct {
		args, stdin string
		code        int
		want        string // a part of what is said
	}{
		"half an object as MESSAGE": {`{"a":`, "", cli.ExitUsage, "MESSAGE: line 1, character 1: the value that begins here has no end"},
		"two objects as MESSAGE":    {`{}{}`, "", cli.ExitUsage, "more than one JSON object"},
		"Latin-1 as MESSAGE":        {"caf\xe9", "", cli.ExitUsage, "not UTF-8"},
		"text for --json-lines":     {"--json-lines", "{}\nHello\n", cli.ExitFailure, "line 2 is not a JSON object"},
		"a wrong second line":       {"-", "Hello\n{\"a\":1,}\n", cli.ExitFailure, "line 2, character 8: "},
		"nothing":                   {"-", "\n \n", cli.ExitOK, "standard input has no message"},
	} {
		got := parlorIn(t.Context(), tc.stdin, []string{"publish", "r", tc.args}, "PARLOR_SERVER="+s.URL)
		if got.code != tc.code || !strings.Contains(got.stderr, tc.want) || got.stdout != "" || len(s.seen()) > 0 {
			t.Errorf("%s: %+v, sent %+v", name, got, s.seen())
		}
	}
}

// TestPublishChecksFiles publishes a file with a mistake near its end, and a file that starts in
// the middle of a message.
func TestPublishChecksFiles(t *testing.T) {
	s := newBroadcastServer(t, accepting("7-42", false))
	path := filepath.Join(t.TempDir(), "input")
	publish := func(text string, from int64) result {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if _, err := f.Seek(from, io.SeekStart); err != nil {
			t.Fatal(err)
		}
		var stdout, stderr strings.Builder
		code := run(t.Context(), []string{"publish", "--server", s.URL, "r"}, process{stdin: f, stdout: &stdout, stderr: &stderr})
		return result{code, stdout.String(), stderr.String()}
	}
	many := strings.Repeat(strings.Repeat("x", 1000)+"\n", 2*maxMessage/1000)
	if got := publish(many+"{", 0); got.code != cli.ExitFailure || !strings.Contains(got.stderr, "nothing was sent") || len(s.seen()) > 0 {
		t.Errorf("a wrong last line: %+v, %d sent", got, len(s.seen()))
	}
	if got := publish("one\ntwo\n", 4); got.code != cli.ExitOK || len(s.seen()) != 1 || s.seen()[0].body != `{"message":"two"}` {
		t.Errorf("from the second line on: %+v, sent %+v", got, s.seen())
	}
}

func TestPublishFlags(t *testing.T) {
	s := newBroadcastServer(t, accepting("", false))
	got := parlor(t, []string{"publish", "--server", s.URL, "a b&c", "hi", "--kind", "counter", "--event", "joined", "--client", "c1", "--user", "ann", "--key", "k1"})
	if got.code != cli.ExitOK || got.stdout != "-\n" {
		t.Errorf("got %+v", got)
	}
	got = parlorIn(t.Context(), "x\n\ny\n", []string{"publish", "--server", s.URL, "--key", "k", "r", "--json"})
	if answer := "{\"success\":true,\"id\":\"\",\"duplicate\":false}\n"; got.code != cli.ExitOK || got.stdout != answer+answer {
		t.Errorf("got %+v", got)
	}
	want := []attempt{
		{"a b&c", "counter", "joined", "c1", "ann", "k1", "application/json", `{"message":"hi"}`},
		{"r", "", "", "", "", "k-1", "application/json", `{"message":"x"}`},
		{"r", "", "", "", "", "k-3", "application/json", `{"message":"y"}`},
	}
	if fmt.Sprint(s.seen()) != fmt.Sprint(want) {
		t.Errorf("got %+v\nwant %+v", s.seen(), want)
	}
	for _, bad := range []string{"a b", "ü", strings.Repeat("k", 256)} {
		if got := parlor(t, []string{"publish", "--key", bad, "r", "x"}); got.code != cli.ExitUsage || !strings.Contains(got.stderr, "--key must") {
			t.Errorf("key %q: %+v", bad, got)
		}
	}
}

// publishOnce publishes, and returns how often the publisher tried again.
func publishOnce(ctx context.Context, t *testing.T, server string, timeout time.Duration) (got result, again int, err error) {
	t.Helper()
	c, err := newClient(server)
	if err != nil {
		t.Fatal(err)
	}
	defer c.HTTP.CloseIdleConnections()
	var out, notes bytes.Buffer
	p := &publisher{client: c, options: publishOptions{Publication: client.Publication{Room: "r"}, timeout: timeout}, out: &out, notes: &notes}
	err = p.publish(ctx, []byte(`{}`), "")
	return result{stdout: out.String(), stderr: notes.String()}, strings.Count(notes.String(), "trying again"), err
}

func TestPublishRetries(t *testing.T) {
	s := newBroadcastServer(t,
		refusing(503, "unavailable", "The room can't be reached at the moment.", "not_accepted", "Retry-After", "1"),
		cutting,
		refusing(504, "outcome_unknown", "No word came back in time.", "unknown"),
		func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "bad gateway", http.StatusBadGateway) },
		refusing(429, "too_many", "Too many.", ""),
		accepting("7-42", true),
	)
	got, _, err := publishOnce(t.Context(), t, s.URL, time.Hour)
	if err != nil || got.stdout != "7-42\n" {
		t.Fatalf("got %+v, %v", got, err)
	}
	if strings.Count(got.stderr, "\n") != 2 || !strings.Contains(got.stderr, "trying again") || !strings.Contains(got.stderr, "published before") {
		t.Errorf("notes are %q", got.stderr)
	}
	attempts := s.seen()
	for _, a := range attempts {
		if a.key == "" || a.key != attempts[0].key {
			t.Errorf("the keys of one message differ: %+v", attempts)
		}
	}
}

func TestPublishRefusals(t *testing.T) {
	for _, tc := range []struct {
		name string
		step http.HandlerFunc
		want []string // parts of the error
	}{
		{"bad room", refusing(400, "invalid_room", "A room name is 1 to 128 characters.", ""), []string{"A room name is 1 to 128 characters (400 invalid_room)"}},
		{"conflict", refusing(409, "idempotency_conflict", "The key was used.", ""), []string{"409"}},
		{"internal", refusing(500, "internal", "The server failed to answer.", "unknown"), []string{"500"}},
		{"not Parlor", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "\x1b[31mgo away", http.StatusForbidden) }, []string{"403 Forbidden", `\u001b[31mgo away`}},
		{"kept waiting", refusing(503, "full", "Full.", "not_accepted", "Retry-After", "7200"), []string{"Full (503 full)", "not published"}},
		{"kept waiting, unknown", refusing(504, "outcome_unknown", "Unknown.", "unknown", "Retry-After", "7200"), []string{"not known whether"}},
		{"not JSON", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<html>") }, []string{"answer of POST /broadcast"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := newBroadcastServer(t, tc.step)
			_, again, err := publishOnce(t.Context(), t, s.URL, time.Hour)
			if err == nil || again > 0 {
				t.Fatalf("error %v, tried again: %d", err, again)
			}
			for _, want := range tc.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("error %q does not say %q", err, want)
				}
			}
		})
	}
}

func TestPublishStopsAtRefusal(t *testing.T) {
	s := newBroadcastServer(t, accepting("1-1", false), refusing(413, "body_too_large", "Too large.", ""))
	got := parlorIn(t.Context(), "a\nb\nc\n", []string{"publish", "--server", s.URL, "r"})
	if got.code != cli.ExitFailure || got.stdout != "1-1\n" || !strings.Contains(got.stderr, "line 2: Too large (413 body_too_large)") {
		t.Errorf("got %+v", got)
	}
	if n := len(s.seen()); n != 2 {
		t.Errorf("%d attempts", n)
	}
}

func TestPublishGivesUp(t *testing.T) {
	t.Run("nobody listens", func(t *testing.T) {
		s := httptest.NewServer(http.NotFoundHandler())
		s.Close()
		_, again, err := publishOnce(t.Context(), t, s.URL, 300*time.Millisecond)
		if err == nil || !strings.Contains(err.Error(), "parlor serve starts one; the message was not published") {
			t.Errorf("tried again: %d; %v", again, err)
		}
	})
	t.Run("no answer", func(t *testing.T) {
		s := newBroadcastServer(t, func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		_, _, err := publishOnce(t.Context(), t, s.URL, 100*time.Millisecond)
		if err == nil || !strings.Contains(err.Error(), "no answer in time; it is not known whether") {
			t.Errorf("got %v", err)
		}
	})
	t.Run("interrupted", func(t *testing.T) {
		ctx, cancel := context.WithCancelCause(t.Context())
		s := newBroadcastServer(t, func(_ http.ResponseWriter, r *http.Request) {
			cancel(errors.New("enough"))
			<-r.Context().Done()
		})
		_, _, err := publishOnce(ctx, t, s.URL, time.Hour)
		if err == nil || !strings.Contains(err.Error(), "interrupted") {
			t.Errorf("got %v", err)
		}
	})
}
