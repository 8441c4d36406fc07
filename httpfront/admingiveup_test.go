package httpfront_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest"
	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/httpfront"
)

// TestGiveUpRoute gives up a node of a real cluster, which only a POST with all rights may do.
func TestGiveUpRoute(t *testing.T) {
	axes.OnlyOver(t, axes.Plain) // before the nodes write to the log
	t.Parallel()
	nodes := clustertest.New(t, nil, "n1", "n2", "n3")
	nodes.Start("n1", "n2", "n3")
	nodes.ReportDone("n1", "n2", "n3")
	nodes.Ring("n1", "n2", "n3")
	nodes.Kill("n3")
	nodes.Ring("n1", "n2")
	n1, s := nodes.Node(nodes.Leader()).Cluster, newSigner(t)
	nodes.Eventually("n3 is absent", func() bool { return len(n1.Absent()) == 1 })
	guarded, _ := start(t, &fakeRooms{}, s.guard, func(c *httpfront.Config) { c.Absent = n1 })
	alone, _ := start(t, &fakeRooms{})
	admin, operator := startAdmin(t, guarded, nil), s.token(grants(everything()))
	for _, c := range []struct {
		name, address, method, query, token, origin string
		status                                      int
		says                                        string
	}{
		{"nobody", admin, "POST", "node=n3", "", "", 401, "token"},
		{"a listener", admin, "GET", "node=n3", s.token(grants(claimSet{"subscribe": []string{"*"}})), "", 403, "Giving nodes up"},
		{"a web page", admin, "POST", "node=n3", operator, "https://example.com", 403, "Web pages"},
		{"no node", admin, "POST", "", operator, "", 400, "node=n4"},
		{"another parameter", admin, "POST", "node=n3&pretend=1", operator, "", 400, "parameter"},
		{"a running node", admin, "POST", "node=n3&node=n1", operator, "", 409, "is running"},
		{"an unknown node", admin, "POST", "node=n9", operator, "", 409, "does not miss"},
		{"no cluster", startAdmin(t, alone, nil), "POST", "node=n3", "", "", 409, "not part of a cluster"},
		{"a question", admin, "GET", "node=n3", operator, "", 200, `"nodes":["n3"],"rooms":0`},
		{"an operator", admin, "POST", "node=n3", operator, "", 200, `"nodes":["n3"]`},
	} {
		if len(n1.Absent()) != 1 {
			t.Fatalf("n3 was given up before the request of %s", c.name)
		}
		req, err := http.NewRequestWithContext(t.Context(), c.method, "http://"+c.address+"/members/give-up?"+c.query, nil)
		if err != nil {
			t.Fatal(err)
		}
		if c.token != "" {
			req.Header.Set("Authorization", "Bearer "+c.token)
		}
		if c.origin != "" {
			req.Header.Set("Origin", c.origin)
		}
		resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(req)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		if err != nil || resp.StatusCode != c.status || !strings.Contains(string(body), c.says) {
			t.Errorf("%s: %d %s, error %v; want %d with %q", c.name, resp.StatusCode, body, err, c.status, c.says)
		}
	}
	nodes.Eventually("n3 is forgotten", func() bool { return len(n1.Absent()) == 0 })
}
