package client_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
)

// fakeNode is a server that accepts messages. But first it answers one request with each of the
// failures.
type fakeNode struct {
	mu       sync.Mutex
	seq      int                         // guarded by mu
	keys     map[string]int              // guarded by mu; seq by Idempotency-Key
	seen     map[string]int              // guarded by mu; number of attempts by UUID
	failures []func(http.ResponseWriter) // guarded by mu
}

func newFakeNode(failures ...func(http.ResponseWriter)) *fakeNode {
	return &fakeNode{keys: make(map[string]int), seen: make(map[string]int), failures: failures}
}

// ServeHTTP implements http.Handler for POST /broadcast.
func (b *fakeNode) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var m struct{ UUID string }
	body, _ := io.ReadAll(r.Body)
	if err := json.Unmarshal(body, &m); err != nil || r.URL.Path != "/broadcast" || r.URL.Query().Get("room") != "a" {
		http.Error(w, "bad", http.StatusBadRequest)
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.seen[m.UUID]++
	if len(b.failures) > 0 {
		fail := b.failures[0]
		b.failures = b.failures[1:]
		fail(w)
		return
	}
	key := r.Header.Get("Idempotency-Key")
	if key != "" && key != m.UUID {
		http.Error(w, "key", http.StatusConflict)
		return
	}
	seq, known := b.keys[key]
	if key == "" || !known {
		b.seq++
		seq, known = b.seq, false
		b.keys[key] = seq
	}
	fmt.Fprintf(w, `{"id":"7-%d","duplicate":%v,"replicas":"3/3"}`, seq, known)
}

func answer(status int, body string) func(http.ResponseWriter) {
	return func(w http.ResponseWriter) {
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

// hangUp closes the connection without an answer.
func hangUp(http.ResponseWriter) { panic(http.ErrAbortHandler) }

// publish publishes one message with Probe, and returns the attempts.
func publish(t *testing.T, failures ...func(http.ResponseWriter)) []history.Publish {
	t.Helper()
	server := httptest.NewServer(newFakeNode(failures...))
	defer server.Close()
	c, read := newCluster(t, server)
	p := c.StartPublishers([]string{"a"}, 0.001, 0)
	p.Probe()
	p.Stop()
	return read().Publishes
}

func TestAttempts(t *testing.T) {
	const ok, refused, unknown = history.OK, history.Refused, history.Unknown
	tests := []struct {
		name     string
		failures []func(http.ResponseWriter)
		want     []history.Outcome
	}{
		{"taken", nil, []history.Outcome{ok}},
		{"not now", []func(http.ResponseWriter){answer(503, `{"outcome":"not_accepted","error":"unavailable"}`)}, []history.Outcome{refused, ok}},
		{"503 that says nothing", []func(http.ResponseWriter){answer(503, `{}`)}, []history.Outcome{unknown, ok}},
		{"no answer in time", []func(http.ResponseWriter){answer(504, `{"outcome":"unknown"}`)}, []history.Outcome{unknown, ok}},
		{"hung up", []func(http.ResponseWriter){hangUp, hangUp}, []history.Outcome{unknown, unknown, ok}},
		{"too many", []func(http.ResponseWriter){answer(429, `{}`)}, []history.Outcome{refused, ok}},
		{"never", []func(http.ResponseWriter){answer(409, `{"error":"idempotency_conflict"}`)}, []history.Outcome{refused}},
		{"no JSON", []func(http.ResponseWriter){answer(200, `hello`)}, []history.Outcome{unknown, ok}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			attempts := publish(t, test.failures...)
			var got []history.Outcome
			for i, a := range attempts {
				got = append(got, a.Outcome)
				if a.UUID != attempts[0].UUID || !a.Keyed || a.Return < a.Call || i > 0 && a.Call < attempts[i-1].Return {
					t.Errorf("attempt %d: %+v", i, a)
				}
			}
			if fmt.Sprint(got) != fmt.Sprint(test.want) {
				t.Errorf("got %v, want %v", got, test.want)
			}
		})
	}
}

// TestNeverTwice checks that a message is retried after an unknown outcome only if it has a key.
func TestNeverTwice(t *testing.T) {
	var failures []func(http.ResponseWriter)
	for range 20 {
		failures = append(failures, hangUp)
	}
	b := newFakeNode(failures...)
	server := httptest.NewServer(b)
	defer server.Close()
	c, read := newCluster(t, server)
	p := c.StartPublishers([]string{"a"}, 500, 0.5)
	wait.Until(t, "thirty messages", func() bool { return p.Newest()["a"] >= 30 })
	p.Stop()
	keyed := make(map[string]bool)
	for _, a := range read().Publishes {
		keyed[a.UUID] = a.Keyed
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	again := 0
	for uuid, n := range b.seen {
		if n > 1 && !keyed[uuid] {
			t.Errorf("%s was sent %d times without a key", uuid, n)
		}
		again += n - 1
	}
	if again == 0 {
		t.Error("nothing was sent again")
	}
}
