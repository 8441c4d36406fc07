package durabletest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// wake is what a worker gets, from a webhook or for a claim.
type wake struct {
	Wake       string `json:"wake_id"`
	Generation int    `json:"generation"`
	Token      string `json:"token"`
	Callback   string `json:"callback_url"`
	Secret     string `json:"callback_token"`
	Streams    []struct {
		Path string `json:"path"`
		Tail string `json:"tail_offset"`
	} `json:"streams"`
}

// TestSubscriptionsOutliveCrashes kills each node once while workers have work of two subscriptions. One of
// the nodes owns the subscription, and one the stream. The workers can still report, and the next
// append wakes them again.
func TestSubscriptionsOutliveCrashes(t *testing.T) {
	t.Parallel()
	cluster := nodetest.StartCluster(t, parlor, axes.Nodes(t), "serve")
	c, ctx := newClient(cluster.Nodes...), t.Context()
	wakes := make(chan wake, 100)
	hook := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var w wake
		if err := json.NewDecoder(r.Body).Decode(&w); err != nil {
			t.Error(err)
		}
		wakes <- w
	}))
	t.Cleanup(hook.Close)
	for _, path := range []string{"wakes", "events/a"} {
		if err := c.create(ctx, path); err != nil {
			t.Fatal(err)
		}
	}
	const subscriptions = "/v1/stream/__ds/subscriptions/"
	c.get(t, http.MethodPut, subscriptions+"push", fmt.Sprintf(`{"type":"webhook","pattern":"events/*","webhook":{"url":%q},"lease_ttl_ms":600000}`, hook.URL))
	c.get(t, http.MethodPut, subscriptions+"pull", `{"type":"pull-wake","pattern":"events/*","wake_stream":"wakes","lease_ttl_ms":600000}`)
	for i, victim := range cluster.Nodes {
		_, err := c.ask(ctx, func(ctx context.Context, n *nodes.Client) (nodes.Answer, error) {
			return n.Append(ctx, nodes.Append{Path: "events/a", Type: "application/json", Producer: "test", Seq: i, Data: []byte(`{}`)})
		})
		if err != nil {
			t.Fatal(err)
		}
		pushed := <-wakes
		for pushed.Generation <= i { // one that was sent again after the last crash
			pushed = <-wakes
		}
		var claimed wake
		wait.Eventually(t, "there is something to claim", func() error {
			return c.next().Fetch(ctx, http.MethodPost, subscriptions+"pull/claim", "", `{"worker":"w"}`, &claimed)
		})
		victim.Kill()
		callback, err := url.Parse(pushed.Callback)
		if err != nil {
			t.Fatal(err)
		}
		c.report(t, callback.Path, pushed.Secret, pushed)
		c.report(t, subscriptions+"pull/ack", claimed.Token, claimed)
		for _, id := range []string{"push", "pull"} {
			if about, tail := c.get(t, http.MethodGet, subscriptions+id, ""), pushed.Streams[0].Tail; !strings.Contains(about, tail) {
				t.Errorf("after generations %d and %d, %s has not acknowledged %s: %s", pushed.Generation, claimed.Generation, id, tail, about)
			}
		}
		victim.Run()
		cluster.WaitStable()
	}
}

// get repeats a request until it is answered, and returns the body.
func (c *client) get(t *testing.T, method, path, body string) string {
	t.Helper()
	a, err := c.ask(t.Context(), func(ctx context.Context, n *nodes.Client) (nodes.Answer, error) {
		return n.Ask(ctx, method, path, "", body)
	})
	if err != nil || a.Status/100 != 2 {
		t.Fatalf("%s %s: %v, %v, want success", method, path, a, err)
	}
	return string(a.Body)
}

// report says that a worker has done everything, with the token of its wake.
func (c *client) report(t *testing.T, path, token string, w wake) {
	t.Helper()
	acks := []map[string]string{}
	for _, s := range w.Streams {
		acks = append(acks, map[string]string{"stream": s.Path, "offset": s.Tail})
	}
	body, err := json.Marshal(map[string]any{"wake_id": w.Wake, "generation": w.Generation, "acks": acks, "done": true})
	if err != nil {
		t.Fatal(err)
	}
	a, err := c.ask(t.Context(), func(ctx context.Context, n *nodes.Client) (nodes.Answer, error) {
		worker := *n
		worker.Token = token
		return worker.Ask(ctx, http.MethodPost, path, w.Wake, string(body))
	})
	if err != nil || string(a.Body) != `{"next_wake":false,"ok":true}`+"\n" {
		t.Errorf("POST %s: %v, %v, want ok without a next wake", path, a, err)
	}
}
