package httpfront_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors/durable"
)

// TestDurableTags checks that a tag confirms only the answer that had it.
func TestDurableTags(t *testing.T) {
	t.Parallel()
	_, addr := start(t, realRooms{openSystem(t, durable.Kind())})
	url := urlOf(t, addr) + durableRoot
	add := func(method, path, body string, header ...string) {
		t.Helper()
		if res, text := send(t, method, url+path, body, append(header, "Content-Type", "text/plain")...); res.StatusCode >= 300 {
			t.Fatalf("%s %s: %d %s", method, path, res.StatusCode, text)
		}
	}
	changes := func(path string, change func()) {
		t.Helper()
		first, _ := send(t, "GET", url+path, "")
		tag := first.Header.Get("ETag")
		if res, _ := send(t, "GET", url+path, "", "If-None-Match", tag); res.StatusCode != http.StatusNotModified {
			t.Errorf("%s before the change: %d", path, res.StatusCode)
		}
		change()
		if res, _ := send(t, "GET", url+path, "", "If-None-Match", tag); res.StatusCode != http.StatusOK {
			t.Errorf("%s after the change: %d", path, res.StatusCode)
		}
	}
	add("PUT", "large", strings.Repeat("x", 600_000))
	changes("large", func() { add("POST", "large", "more, but not in the first answer") })

	add("PUT", "question", "Ready? ")
	add("PUT", "answer", "yes", "Stream-Forked-From", durableRoot+"question")
	old, _ := send(t, "HEAD", url+"answer", "")
	changes("answer", func() {
		add("DELETE", "answer", "")
		add("PUT", "answer", "no.", "Stream-Forked-From", durableRoot+"question")
	})
	if res, text := send(t, "GET", url+"answer?offset="+old.Header.Get(durable.HeaderNext), ""); res.StatusCode != http.StatusGone {
		t.Errorf("an offset of the deleted fork: %d %s", res.StatusCode, text)
	}
}

// TestDurableLostOffset checks that every kind of read says where the stream goes on.
func TestDurableLostOffset(t *testing.T) {
	t.Parallel()
	_, addr := start(t, realRooms{openSystem(t, durable.Kind())})
	url := urlOf(t, addr) + durableRoot + "short"
	created, _ := send(t, "PUT", url, "1", "Content-Type", "text/plain")
	end := created.Header.Get(durable.HeaderNext)
	for _, live := range []string{"", "&live=long-poll", "&live=sse"} {
		res, text := send(t, "GET", url+"?offset="+strings.TrimSuffix(end, "1")+"9"+live, "")
		if res.StatusCode != http.StatusGone || res.Header.Get(durable.HeaderNext) != end || !strings.Contains(text, `"offset_lost"`) {
			t.Errorf("%q: %d %s, with %v", live, res.StatusCode, text, res.Header)
		}
	}
}

const durableRoot = "/v1/stream/"
