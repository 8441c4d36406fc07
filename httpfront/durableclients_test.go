package httpfront_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/httpfront"
)

const plainText = "text/plain"

// wantStatus sends a request to a durable stream, and checks the status of the answer.
func wantStatus(t *testing.T, status int, method, url, body string, header ...string) (*http.Response, string) {
	t.Helper()
	res, text := send(t, method, url, body, header...)
	if res.StatusCode != status {
		t.Fatalf("%s %s: %d %.200s, want %d", method, url, res.StatusCode, text, status)
	}
	return res, text
}

// TestLargeAppends checks that readers get an append of the largest size in one answer, also when it has
// moved to a part, and as one event.
func TestLargeAppends(t *testing.T) {
	t.Parallel()
	_, addr := start(t, realRooms{openSystem(t, durable.Kind())})
	url := urlOf(t, addr) + durableRoot + "large"
	first, second := `"`+strings.Repeat("a", 1<<20)+`"`, `"`+strings.Repeat("b", durable.MaxAppend-2)+`"`
	wantStatus(t, 201, "PUT", url, first, "Content-Type", "application/json")
	line := follow(t, url, "", "")
	for !strings.Contains(line(), "upToDate") {
	}
	producer := []string{"Content-Type", "application/json", "Producer-Id", "p", "Producer-Epoch", "0", "Producer-Seq", "0"}
	wantStatus(t, 400, "POST", url, second[1:], producer...)
	wantStatus(t, 200, "POST", url, second, producer...)
	wantStatus(t, 204, "POST", url, second, producer...)
	for line() != "data:["+second+"]" {
	}
	offset := durable.Start
	for _, want := range []string{first, second, ""} {
		res, got := wantStatus(t, 200, "GET", url+"?offset="+offset, "")
		if offset = res.Header.Get(durable.HeaderNext); got != "["+want+"]" {
			t.Errorf("got %d bytes, want %d", len(got), len(want)+2)
		}
	}
}

// TestEventsHaveWholeCharacters appends a text byte by byte. One reader follows from the beginning, and
// another one begins within a character.
func TestEventsHaveWholeCharacters(t *testing.T) {
	t.Parallel()
	_, addr := start(t, realRooms{openSystem(t, durable.Kind())})
	url := urlOf(t, addr) + durableRoot + "text"
	wantStatus(t, 201, "PUT", url, "", "Content-Type", plainText)
	open := func(offset string) io.ReadCloser {
		res, err := newClient(t).Get(url + "?live=sse&offset=" + offset)
		if err != nil {
			t.Fatal(err)
		}
		return res.Body
	}
	bodies := []io.ReadCloser{open(durable.Start)}
	const text = "🌸ü\r\n東"
	for i := range len(text) {
		if wantStatus(t, 204, "POST", url, text[i:i+1], "Content-Type", plainText); i == 1 {
			bodies = append(bodies, open(durable.Start))
		}
		if i == 2 {
			_ = open(durable.Now).Close()
		}
	}
	wantStatus(t, 204, "POST", url, "", durable.HeaderClosed, "true")
	for _, body := range bodies {
		all, err := io.ReadAll(body)
		_ = body.Close()
		got := ""
		for event := range strings.SplitSeq(string(all), "\n\n") {
			if _, data, ok := strings.Cut(event, "event: data\ndata:"); ok {
				got += strings.ToValidUTF8(strings.ReplaceAll(data, "\ndata:", "\n"), "?")
			}
		}
		if got != "🌸ü\n東" || err != nil {
			t.Errorf("got %q, error %v", got, err)
		}
	}
}

// TestEventsEndProperly checks the bodies that clients get at a limit and when the node stops. Those of the
// protocol fail if a body breaks off.
func TestEventsEndProperly(t *testing.T) {
	t.Parallel()
	system := openSystem(t, durable.Kind())
	_, addr := start(t, realRooms{system}, func(c *httpfront.Config) { c.MaxStreamsPerRoom = 1 })
	url := urlOf(t, addr) + durableRoot + "answer"
	wantStatus(t, 201, "PUT", url, "Once", "Content-Type", plainText)
	url += "?offset=-1&live=sse"
	res, err := newClient(t).Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	body := bufio.NewReader(res.Body)
	if _, err := body.ReadString('}'); err != nil {
		t.Fatal(err)
	}
	if res, text := send(t, "GET", url, ""); res.StatusCode != 429 && res.StatusCode != 503 {
		t.Errorf("beyond the limit: %d %s", res.StatusCode, text)
	}
	if _, text := wantStatus(t, 200, "GET", url, "", "Accept", "text/event-stream"); !strings.HasPrefix(text, "retry: ") {
		t.Errorf("an EventSource beyond the limit got %q", text)
	}
	system.Drain(t.Context(), time.Millisecond)
	if rest, err := io.ReadAll(body); err != nil {
		t.Errorf("after %q: %v", rest, err)
	}
}

// TestAppendsThatAreRefused has requests whose data must not be stored.
func TestAppendsThatAreRefused(t *testing.T) {
	t.Parallel()
	_, addr := start(t, realRooms{openSystem(t, durable.Kind())})
	url := urlOf(t, addr) + durableRoot + "turns"
	with := func(header ...string) []string { return append(header, "Content-Type", "application/json") }
	wantStatus(t, 412, "PUT", url, "", with("If-Match", "*")...)
	wantStatus(t, 201, "PUT", url, "\ufeff1", with()...)
	read, _ := wantStatus(t, 200, "GET", url, "")
	tag := read.Header.Get("ETag")
	wantStatus(t, 204, "POST", url, "2", with("If-Match", `"other", `+tag)...)
	wantStatus(t, 412, "POST", url, "3", with("If-Match", tag)...)
	wantStatus(t, 412, "DELETE", url, "", "If-Match", tag)
	wantStatus(t, 415, "POST", url, "4", with("Content-Encoding", "gzip")...)
	wantStatus(t, 400, "POST", url, "5", with("Stream-Seq", "z\xfc")...)
	for body, where := range map[string]string{`{"a":1,}`: "at byte 8", "\"Z\xfcrich\"": "byte 3 is not UTF-8"} {
		if _, text := wantStatus(t, 400, "POST", url, body, with()...); !strings.Contains(text, where) {
			t.Errorf("%q: %s, want %q", body, text, where)
		}
	}
	closer := func(id int) []string {
		return []string{durable.HeaderClosed, "true", "Producer-Id", fmt.Sprint(id), "Producer-Epoch", "0", "Producer-Seq", "0"}
	}
	wantStatus(t, 204, "POST", url, "", closer(1)...)
	wantStatus(t, 204, "POST", url, "", closer(1)...)
	wantStatus(t, 409, "POST", url, "", closer(2)...)
	if _, got := wantStatus(t, 200, "GET", url, ""); got != "[1,2]" {
		t.Errorf("the stream has %s", got)
	}
}

// TestReadersLearnTheEnding follows a stream whose writer is gone.
func TestReadersLearnTheEnding(t *testing.T) {
	t.Parallel()
	_, addr := start(t, realRooms{openSystem(t, durable.Kind())})
	url := urlOf(t, addr) + durableRoot + "answer"
	wantStatus(t, 201, "PUT", url, "Once", "Content-Type", plainText, "Parlor-Close-After", "1")
	if _, events := wantStatus(t, 200, "GET", url+"?offset=-1&live=sse", ""); !strings.Contains(events, `"streamClosed":true,"streamEnding":"abandoned"`) {
		t.Errorf("the events are %q", events)
	}
	if res, _ := wantStatus(t, 200, "GET", url, ""); res.Header.Get(durable.HeaderEnding) != "abandoned" {
		t.Errorf("the headers are %v", res.Header)
	}
}
