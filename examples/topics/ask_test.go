package main

import (
	"fmt"
	"net/http"
	"net/url"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

const adminPayload = `{"sub":"root","role":"admin"}`

// requestTo sends a request and returns the answer. An empty token or body is left out.
func requestTo(t *testing.T, n *nodetest.Node, method, path, token, body string) (nodetest.Answer, error) {
	t.Helper()
	header := make(http.Header)
	if token != "" {
		header.Set("x-auth-token", token)
	}
	if body != "" {
		header.Set("Content-Type", "application/json")
	}
	return n.Send(t.Context(), method, path, header, []byte(body))
}

// post sends a POST request that must succeed.
func post(t *testing.T, n *nodetest.Node, path, token, body string) string {
	t.Helper()
	a, err := requestTo(t, n, http.MethodPost, path, token, body)
	if err != nil || a.Status != http.StatusOK {
		t.Fatalf("POST %s %s at %s: %v, %v, want 200", path, body, n.Name, a, err)
	}
	return string(a.Body)
}

// connect opens a user's stream.
func connect(t *testing.T, n *nodetest.Node, user string) *nodetest.Recording {
	t.Helper()
	s := n.Record("/api/sse/stream?" + url.Values{tokenParam: {tokenOf(t, user)}}.Encode())
	s.Wait(1, "connected")
	return s
}

// subscribe subscribes a user to one topic.
func subscribe(t *testing.T, n *nodetest.Node, user, topic string) {
	t.Helper()
	post(t, n, "/api/sse/subscribe", tokenOf(t, user), `{"topics":["`+topic+`"]}`)
}

// create creates an event with this title.
func create(t *testing.T, n *nodetest.Node, title string) {
	t.Helper()
	post(t, n, "/api/events", tokenOf(t, "author"), `{"title":"`+title+`","date":"2026-12-01"}`)
}

// untilStats waits until a node returns these statistics.
func untilStats(t *testing.T, n *nodetest.Node, want string) {
	t.Helper()
	admin := sign(t, testSecret, adminPayload)
	wait.Eventually(t, "statistics at "+n.Name+" are "+want, func() error {
		a, err := requestTo(t, n, http.MethodGet, "/api/admin/stats", admin, "")
		if err != nil || a.Status != http.StatusOK || string(a.Body) != want {
			return fmt.Errorf("%v, %w", a, err)
		}
		return nil
	})
}
