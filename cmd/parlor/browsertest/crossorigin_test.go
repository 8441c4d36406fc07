package browsertest

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// elsewhere serves an empty page with another origin and returns its URL.
func elsewhere(t *testing.T) string {
	t.Helper()
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		_, _ = w.Write([]byte(`<!doctype html><link rel="icon" href="data:,"><title>elsewhere</title>`))
	}))
	t.Cleanup(page.Close)
	return page.URL
}

// TestCrossOrigin uses the server from a page with another origin.
func TestCrossOrigin(t *testing.T) {
	t.Parallel()
	b := newBrowser(t)
	page := elsewhere(t)
	open := startServer(t)
	listed := startServer(t, "--cors-origin", page)
	closed := startServer(t, "--cors-origin", "https://example.com")
	b.Open(page)
	for _, s := range []*nodetest.Node{open, listed} {
		b.listen(s.URL("/connect?room=a"), "broadcast")
		b.untilStates(1)
		s.PublishNumbers("a", 1, 1)
		if got := b.post(s.URL("/broadcast?room=a")); !strings.Contains(got, `"success":true`) {
			t.Errorf("publishing from another origin: %s, want success", got)
		}
		b.wantNumbers("broadcast", 1, 2)
	}
	b.wantNoErrors()
	b.listen(closed.URL("/connect?room=a"), "broadcast")
	if states := b.untilStates(1); states[0] != "closed" {
		t.Errorf("the stream from an origin that is not listed was %q, want closed", states)
	}
	if got := b.post(closed.URL("/broadcast?room=a")); !strings.Contains(got, "Failed to fetch") {
		t.Errorf("publishing from an origin that is not listed: %s, want it to fail", got)
	}
	closed.WaitForStreams("a", 0)
}

// post publishes {"n":2} from the page, with a header that causes a preflight request. It returns
// the answer or the error.
func (b *browser) post(url string) string {
	b.t.Helper()
	var answer string
	b.Run(&answer, `
		const headers = { "Content-Type": "application/json", "Idempotency-Key": "k" };
		return fetch(arguments[0], { method: "POST", headers, body: '{"n":2}' }).then((r) => r.text(), String);`, url)
	return answer
}
