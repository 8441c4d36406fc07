package webhook_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/webhook"
	"github.com/parlor-sse/parlor/persistence"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var key = []byte(strings.Repeat("k", webhook.MinKey))

// endpoint is a receiver of webhooks that checks their signatures.
type endpoint struct {
	*httptest.Server
	t *testing.T

	mu     sync.Mutex
	status int      // guarded by mu; for the next answers
	asked  int      // guarded by mu
	ids    []string // guarded by mu; ids and types of the events that were answered with 200
}

func newEndpoint(t *testing.T) *endpoint {
	e := &endpoint{t: t, status: http.StatusOK}
	e.Server = httptest.NewServer(http.HandlerFunc(e.serve))
	t.Cleanup(e.Close)
	return e
}

func (e *endpoint) serve(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	at, _ := strconv.ParseInt(r.Header.Get(webhook.HeaderTimestamp), 10, 64)
	if err != nil || r.Header.Get(webhook.HeaderSignature) != webhook.Sign(key, at, body) || time.Since(time.Unix(at, 0)) > time.Minute {
		e.t.Errorf("%v, signature %q of %s", err, r.Header.Get(webhook.HeaderSignature), body)
	}
	var got struct {
		Events []struct {
			ID string
			actors.HookEvent
		}
	}
	if err := json.Unmarshal(body, &got); err != nil {
		e.t.Errorf("%s: %v", body, err)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.asked++
	if e.status == http.StatusOK {
		for _, ev := range got.Events {
			e.ids = append(e.ids, ev.ID+" "+ev.Type)
		}
	}
	if e.status == http.StatusFound {
		w.Header().Set("Location", "/elsewhere")
	}
	w.WriteHeader(e.status)
}

func (e *endpoint) answer(status int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.status = status
}

func open(t *testing.T, cfg webhook.Config) *webhook.Sink {
	t.Helper()
	s, err := webhook.Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

var room = persistence.RoomKey{Kind: persistence.DefaultKind, Name: "a"}

func events(types ...string) (all []persistence.Record) {
	for i, typ := range types {
		all = append(all, persistence.Record{
			Position: persistence.Position{Epoch: 1, Seq: uint64(i + 1)}, Event: typ, Data: []byte(`{"type":"` + typ + `"}`),
		})
	}
	return all
}

func deliver(s *webhook.Sink, what []persistence.Record) error {
	done := make(chan error, 1)
	s.Deliver(room, what, func(err error) { done <- err })
	return <-done
}

// TestDeliver checks that only an answer with status 2xx counts as a success.
func TestDeliver(t *testing.T) {
	e := newEndpoint(t)
	s := open(t, webhook.Config{URL: e.URL, Keys: [][]byte{key}})
	for _, status := range []int{500, 404, 302, 200} {
		e.answer(status)
		if err := deliver(s, events("occupied", "vacated")); (err == nil) != (status == 200) {
			t.Errorf("answered %d: %v", status, err)
		}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	want := room.ObjectID() + "-1-1 occupied," + room.ObjectID() + "-1-2 vacated"
	if got := strings.Join(e.ids, ","); e.asked != 4 || got != want {
		t.Errorf("asked %d times, reported %q, want %q", e.asked, got, want)
	}
}

// TestReceiverAsksForPause checks that a receiver gets no requests during a pause that it has asked
// for, nor after a 410. After a 410, the events are refused and not sent again.
func TestReceiverAsksForPause(t *testing.T) {
	for name, c := range map[string]struct {
		status      int
		after       string
		least, most time.Duration // limits for the pause; 0 for no pause
		refused     bool
	}{
		"seconds":  {503, "120", 100 * time.Second, 120 * time.Second, false},
		"a date":   {429, time.Now().Add(time.Hour).UTC().Format(http.TimeFormat), 50 * time.Minute, time.Hour, false},
		"a year":   {503, "31536000", 23 * time.Hour, 24 * time.Hour, false},
		"nonsense": {503, "soon", 0, 0, false},
		"the past": {503, "Thu, 01 Jan 1970 00:00:00 GMT", 0, 0, false},
		"gone":     {410, "", 0, 0, true},
	} {
		asked := atomic.Int32{}
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			asked.Add(1)
			w.Header().Set("Retry-After", c.after)
			w.WriteHeader(c.status)
		}))
		s := open(t, webhook.Config{URL: server.URL, Keys: [][]byte{key}})
		for try := range 2 {
			err := deliver(s, events("occupied"))
			pause, paused := errors.AsType[*actors.SinkPause](err)
			if errors.Is(err, actors.ErrSinkRefused) != c.refused || paused != (c.most > 0) || paused && (pause.For < c.least || pause.For > c.most) {
				t.Errorf("%s, delivery %d: %#v", name, try, err)
			}
		}
		if want := map[bool]int32{true: 1, false: 2}[c.refused || c.most > 0]; asked.Load() != want {
			t.Errorf("%s: %d requests, want %d", name, asked.Load(), want)
		}
		server.Close()
	}
}

// TestStandardSignature verifies requests as the specification of Standard Webhooks says: signed
// with the old key, with both keys, and with the new key.
func TestStandardSignature(t *testing.T) {
	bare := []byte("0123456789 0123456789 0123456789")
	old, fresh := "whsec_"+base64.StdEncoding.EncodeToString(bare), string(key)
	headers := make(chan http.Header, 1)
	bodies := make(chan string, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		headers <- r.Header
		bodies <- string(body)
	}))
	t.Cleanup(server.Close)
	s := open(t, webhook.Config{URL: server.URL, Keys: [][]byte{[]byte(old)}})
	ids := make(map[string]bool)
	for _, c := range []struct {
		keys       []string
		old, fresh bool
	}{
		{[]string{old}, true, false}, {[]string{old, fresh}, true, true}, {[]string{fresh}, false, true},
	} {
		var keys [][]byte
		for _, key := range c.keys {
			keys = append(keys, []byte(key))
		}
		if err := s.SetKeys(keys); err != nil {
			t.Fatal(err)
		}
		if err := deliver(s, events("occupied")); err != nil {
			t.Fatal(err)
		}
		h, body := <-headers, <-bodies
		ids[h.Get("webhook-id")] = true
		verifies := func(key []byte) bool {
			mac := hmac.New(sha256.New, key)
			fmt.Fprintf(mac, "%s.%s.%s", h.Get("webhook-id"), h.Get("webhook-timestamp"), body)
			return slices.Contains(strings.Fields(h.Get("webhook-signature")), "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
		}
		if verifies(bare) != c.old || verifies([]byte(fresh)) != c.fresh {
			t.Errorf("%d keys: %v", len(keys), h)
		}
	}
	if len(ids) != 1 || ids[""] {
		t.Errorf("one event has the ids %v", ids)
	}
}

// TestNoEndpoint checks that the error contains no part of the URL if nobody listens there.
func TestNoEndpoint(t *testing.T) {
	e := newEndpoint(t)
	e.Close()
	s := open(t, webhook.Config{URL: e.URL + "/?secret=hunter2", Keys: [][]byte{key}})
	if err := deliver(s, events("occupied")); err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("got %v", err)
	}
}

// TestClose checks that Close cancels the deliveries that are in progress or wait, and that later
// ones fail.
func TestClose(t *testing.T) {
	arrived := make(chan struct{}, 100)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		arrived <- struct{}{}
		<-r.Context().Done()
	}))
	t.Cleanup(server.Close)
	s := open(t, webhook.Config{URL: server.URL, Keys: [][]byte{key}})
	const n = 40
	results := make(chan error, n)
	for range n {
		s.Deliver(room, events("occupied"), func(err error) { results <- err })
	}
	<-arrived
	s.Close()
	for range n {
		if err := <-results; err == nil {
			t.Error("delivered to an endpoint that never answered")
		}
	}
	if err := deliver(s, events("occupied")); err == nil {
		t.Error("delivered after Close")
	}
}

// TestBusy starts more deliveries than may wait for an endpoint that does not answer. Those beyond
// the limit get ErrSinkBusy.
func TestBusy(t *testing.T) {
	answer := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-answer }))
	t.Cleanup(server.Close)
	s := open(t, webhook.Config{URL: server.URL, Key: key})
	const n = 2000
	results := make(chan error, n)
	for range n {
		s.Deliver(room, events("occupied"), func(err error) { results <- err })
	}
	if err := <-results; !errors.Is(err, actors.ErrSinkBusy) {
		t.Errorf("got %v", err)
	}
	close(answer)
	for range n - 1 {
		if err := <-results; err != nil && !errors.Is(err, actors.ErrSinkBusy) {
			t.Errorf("got %v", err)
		}
	}
}

func TestValidate(t *testing.T) {
	for name, cfg := range map[string]webhook.Config{
		"no URL":    {Keys: [][]byte{key}},
		"other URL": {URL: "ftp://example.com", Keys: [][]byte{key}},
		"short key": {URL: "http://example.com", Keys: [][]byte{key, key[1:]}},
		"no key":    {URL: "http://example.com"},
		"timeout":   {URL: "http://example.com", Keys: [][]byte{key}, Timeout: -1},
	} {
		if s, err := webhook.Open(cfg); err == nil {
			s.Close()
			t.Errorf("%s: no error", name)
		}
	}
}

// TestClientAddresses checks that a client connects to no address that it is not allowed, whatever name stands
// for it, and that it does not follow redirects.
func TestClientAddresses(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		http.Redirect(w, r, "/again", http.StatusFound)
	}))
	t.Cleanup(server.Close)
	_, port, err := net.SplitHostPort(server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	for _, host := range []string{"127.0.0.1", "localhost"} {
		target := "http://" + net.JoinHostPort(host, port)
		_, err := webhook.NewClient(func(a netip.Addr) bool { return !a.IsLoopback() }).Get(target)
		if !errors.Is(err, webhook.ErrAddress) || requests.Load() != 0 {
			t.Errorf("%s: %v, after %d requests", host, err, requests.Load())
		}
	}
	res, err := webhook.NewClient(netip.Addr.IsLoopback).Get(server.URL)
	if err != nil || res.StatusCode != http.StatusFound || requests.Load() != 1 {
		t.Fatalf("%v, %v, after %d requests", res, err, requests.Load())
	}
	_ = res.Body.Close()
}
