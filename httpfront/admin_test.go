package httpfront_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/httpfront"
	"github.com/parlor-sse/parlor/persistence"
)

// startAdmin serves the admin address of srv until the end of the test.
func startAdmin(t *testing.T, srv *httpfront.Server, g prometheus.Gatherer) string {
	t.Helper()
	axes.OnlyOver(t, axes.Plain)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	admin := httpfront.NewAdmin(srv, g)
	done := make(chan error, 1)
	go func() { done <- admin.Serve(ln) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), timeout)
		defer cancel()
		if err := admin.Shutdown(ctx); err != nil {
			t.Errorf("shutdown: %v", err)
		}
		if err := <-done; err != nil {
			t.Errorf("serve: %v", err)
		}
	})
	return ln.Addr().String()
}

func TestAdmin(t *testing.T) {
	reg := prometheus.NewRegistry()
	srv, public := start(t, &fakeRooms{}, func(c *httpfront.Config) { c.Registry = reg })
	addr := startAdmin(t, srv, reg)
	roundTrip(t, public, get("/health", ""))
	for target, want := range map[string]string{
		"/health":             `"node":"test-node"`,
		"/ready":              `{"status":"ready"}`,
		"/metrics":            `parlor_http_requests_total{code="200",route="/health"}`,
		"/debug/pprof/":       "goroutine",
		"/debug/pprof/heap":   "",
		"/debug/pprof/symbol": "num_symbols",
	} {
		r := roundTrip(t, addr, get(target, ""))
		if r.status != 200 || !strings.Contains(string(r.body), want) {
			t.Errorf("%s: %d %s", target, r.status, r.body)
		}
		if r.header.Get("Access-Control-Allow-Origin") != "" {
			t.Errorf("%s: CORS on the admin address", target)
		}
	}
	srv.SetReady(false)
	if r := roundTrip(t, addr, get("/ready", "")); r.status != 503 || r.code(t) != "not_ready" {
		t.Errorf("not ready: %d %s", r.status, r.body)
	}
	for target, want := range map[string]int{"/": 404, "/connect": 404, "/broadcast": 404, "/nope": 404} {
		if r := roundTrip(t, addr, get(target, "")); r.status != want {
			t.Errorf("%s: %d", target, r.status)
		}
	}
	if r := roundTrip(t, addr, get("/connect?room=a", "")); !strings.Contains(string(r.body), "Everything else is at "+public) {
		t.Errorf("a stream at the admin address: %s", r.body)
	}
	if r := roundTrip(t, public, get("/metrics", "")); r.status != 404 || !strings.Contains(string(r.body), "admin address") {
		t.Errorf("metrics on the public address: %d %s", r.status, r.body)
	}
	if r := roundTrip(t, addr, get("/debug/pprof/profile?second=1", "")); r.status != 400 || !strings.Contains(string(r.body), "write seconds") {
		t.Errorf("a misspelt parameter: %d %s", r.status, r.body)
	}
	if r := roundTrip(t, addr, post("/health", "", "")); r.status != 405 {
		t.Errorf("POST /health: %d %s", r.status, r.body)
	}
}

// TestAdminShowsPrivateRooms checks that operators see rooms that clients can't reach.
func TestAdminShowsPrivateRooms(t *testing.T) {
	rooms := &fakeRooms{info: func(_ context.Context, k persistence.RoomKey) (actors.RoomInfo, error) {
		return actors.RoomInfo{Room: k.Name, Kind: k.Kind}, nil
	}}
	srv, public := start(t, rooms)
	addr := startAdmin(t, srv, nil)
	const path = "/rooms/a?kind=" + privateKind
	if r := roundTrip(t, public, get(path, "")); r.status != 404 {
		t.Errorf("clients: %d %s", r.status, r.body)
	}
	if r := roundTrip(t, addr, get(path, "")); r.status != 200 || !strings.Contains(string(r.body), `"kind":"`+privateKind+`"`) {
		t.Errorf("operators: %d %s", r.status, r.body)
	}
	if r := roundTrip(t, addr, get("/rooms/a?kind=none", "")); r.status != 404 || r.code(t) != "unknown_kind" {
		t.Errorf("no such kind: %d %s", r.status, r.body)
	}
}

// TestAdminRepeatsNothing requests unusual spellings of paths. No answer may repeat them.
func TestAdminRepeatsNothing(t *testing.T) {
	srv, _ := start(t, &fakeRooms{})
	addr := startAdmin(t, srv, nil)
	for path, want := range map[string]int{
		"//": 404, "/debug/../health": 404, "/debug//pprof/": 404, "/./ready": 404, "/health/": 404,
		"/debug/pprof": http.StatusPermanentRedirect,
	} {
		r := roundTrip(t, addr, get(path+"?token=secret", ""))
		if said := fmt.Sprint(r.header) + string(r.body); r.status != want || strings.Contains(said, "secret") {
			t.Errorf("%s: %d %s", path, r.status, said)
		}
	}
}

func TestAdminHosts(t *testing.T) {
	srv, _ := start(t, &fakeRooms{}, func(c *httpfront.Config) { c.Hosts = []string{"parlor.example"} })
	addr := startAdmin(t, srv, nil)
	for host, want := range map[string]int{
		"parlor.example": 200, "parlor.example:8081": 200, "localhost": 200, "localhost:8081": 200, "10.0.0.1": 200, "10.0.0.1:8081": 200, "[::1]:8081": 200, "[::1]": 200,
		"evil.example": 421, "127.0.0.1.evil.example": 421, "localhost.evil:8081": 421,
	} {
		req, err := http.NewRequest(http.MethodGet, "http://"+addr+"/debug/pprof/cmdline", nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Host, req.Close = host, true
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, resp.Body)
		_ = resp.Body.Close()
		if resp.StatusCode != want {
			t.Errorf("%s: %d, want %d", host, resp.StatusCode, want)
		}
	}
}
