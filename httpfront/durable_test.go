package httpfront_test

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/httpfront"
	"github.com/parlor-sse/parlor/httpfront/ticket"
)

// send sends a request to a durable stream and returns the answer, with its body read.
func send(t *testing.T, method, url, body string, header ...string) (*http.Response, string) {
	t.Helper()
	r, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	res, err := newClient(t).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer res.Body.Close()
	got, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res, string(got)
}

// TestDurableStream follows a stream as an EventSource does: it comes back with the last id, misses
// nothing, and stays away once the stream is closed.
func TestDurableStream(t *testing.T) {
	t.Parallel()
	_, addr := start(t, realRooms{openSystem(t, durable.Kind())})
	url := urlOf(t, addr) + "/v1/stream/chats/7%20a"
	plain := []string{"Content-Type", "text/plain"}
	if res, _ := send(t, "PUT", url, "one", plain...); res.StatusCode != http.StatusCreated || res.Header.Get("Location") != url {
		t.Fatalf("create: %d at %q", res.StatusCode, res.Header.Get("Location"))
	}
	last := ""
	for _, text := range []string{"one", "two\n three", "four"} {
		events := follow(t, url, last, "")
		if text != "one" {
			send(t, "POST", url, text, plain...)
		}
		var data []string
		for last = ""; len(data) == 0 || last == ""; {
			switch field, value, _ := strings.Cut(events(), ":"); field {
			case "data":
				if !strings.HasPrefix(value, "{") {
					data = append(data, strings.TrimPrefix(value, " "))
				}
			case "id":
				last = strings.TrimSpace(value)
				if len(data) == 0 {
					last = "" // that of the first event, which only says where the stream is
				}
			}
		}
		if got := strings.Join(data, "\n"); got != text {
			t.Errorf("the follower gets %q, want %q", got, text)
		}
	}
	if res, _ := send(t, "POST", url, "", "Stream-Closed", "true"); res.StatusCode != http.StatusNoContent {
		t.Errorf("close: %d", res.StatusCode)
	}
	if res, body := send(t, "GET", url+"?offset=-1&live=sse", "", "Last-Event-ID", last); res.StatusCode != http.StatusNoContent {
		t.Errorf("after the end an EventSource gets %d %s, and would come back again and again", res.StatusCode, body)
	}
	if _, body := send(t, "GET", url, ""); body != "onetwo\n threefour" {
		t.Errorf("the stream has %q", body)
	}
}

// TestDurableReadHeaders checks that data has an entity tag, and that a browser would not run it.
func TestDurableReadHeaders(t *testing.T) {
	t.Parallel()
	_, addr := start(t, realRooms{openSystem(t, durable.Kind())})
	url := urlOf(t, addr) + "/v1/stream/page"
	send(t, "PUT", url, "<p>Hello", "Content-Type", "text/html")
	for _, query := range []string{"?offset=-1", "?offset=-1&live=long-poll"} {
		res, _ := send(t, "GET", url+query, "")
		if got := res.Header.Get("Content-Security-Policy"); got != "sandbox" {
			t.Errorf("%s: the policy is %q, want sandbox", query, got)
		}
		if again, _ := send(t, "GET", url+query, "", "If-None-Match", res.Header.Get("ETag")); again.StatusCode != http.StatusNotModified {
			t.Errorf("%s with the tag %q: %d, want 304", query, res.Header.Get("ETag"), again.StatusCode)
		}
	}
}

// follow opens an event stream, with more parameters, and returns a function that reads its next line.
func follow(t *testing.T, url, last, more string) (line func() string) {
	t.Helper()
	r, err := http.NewRequest("GET", url+"?offset=-1&live=sse"+more, nil)
	if err != nil {
		t.Fatal(err)
	}
	if last != "" {
		r.Header.Set("Last-Event-ID", last)
	}
	res, err := newClient(t).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = res.Body.Close() })
	if res.StatusCode != http.StatusOK || !strings.HasPrefix(res.Header.Get("Content-Type"), "text/event-stream") {
		t.Fatalf("the event stream is answered with %d %q", res.StatusCode, res.Header.Get("Content-Type"))
	}
	if res.ProtoMajor == 1 && !res.Close {
		t.Error("the head does not say that the connection is closed after the stream, so that a client would use it again")
	}
	lines := bufio.NewReader(res.Body)
	return func() string {
		t.Helper()
		text, err := lines.ReadString('\n')
		if err != nil {
			t.Fatalf("the event stream ended: %v", err)
		}
		return strings.TrimSuffix(text, "\n")
	}
}

// TestDurableTicket reads a stream with the same ticket again and again, at another node than the one
// that issued it. The ticket is good for nothing else.
func TestDurableTicket(t *testing.T) {
	t.Parallel()
	s := newSigner(t)
	rooms := realRooms{openSystem(t, durable.Kind())}
	with := func(c *httpfront.Config) { c.Tickets = ticket.New(rooms.System) }
	_, here := start(t, rooms, s.guard, with, func(c *httpfront.Config) { c.DefaultKind = "room" })
	_, there := start(t, rooms, s.guard, with)
	token := func(ttl time.Duration) string {
		return bearerHeader(s.token(claimSet{"exp": time.Now().Add(ttl).Unix(), "parlor": claimSet{
			"kinds": []string{"room", durable.KindName}, "subscribe": []string{"jobs/*", "lobby"}, "publish": []string{"jobs/*"},
		}}))
	}
	mine := token(time.Hour)
	for _, path := range []string{"7", "8"} {
		if r := roundTrip(t, here, "PUT /v1/stream/jobs/"+path+" HTTP/1.1\r\nHost: x\r\n"+mine+"Content-Type: text/plain\r\nContent-Length: 4\r\n\r\ndata"); r.status != 201 {
			t.Fatalf("create: %d %s", r.status, r.body)
		}
	}
	issue := func(header string) string {
		t.Helper()
		var answer struct {
			Ticket    string
			ExpiresIn int
		}
		r := roundTrip(t, here, post("/ticket?stream=jobs/7", header, ""))
		if err := json.Unmarshal(r.body, &answer); err != nil || r.status != 200 || answer.ExpiresIn != 300 {
			t.Fatalf("ticket: %d %s", r.status, r.body)
		}
		return answer.Ticket
	}
	one := issue(mine)
	for range 3 {
		line := follow(t, urlOf(t, there)+"/v1/stream/jobs/7", "", "&ticket="+one)
		for line() != "data:data" {
		}
	}
	for name, tc := range map[string]struct {
		raw    string
		status int
		code   string
	}{
		"read":              {get("/v1/stream/jobs/7?ticket="+one, ""), 200, ""},
		"another stream":    {get("/v1/stream/jobs/8?ticket="+one, ""), 403, "forbidden"},
		"a room":            {get("/connect?room=lobby&ticket="+one, ""), 403, "forbidden"},
		"append":            {post("/v1/stream/jobs/7?ticket="+one, "", "more"), 401, "token_missing"},
		"unknown":           {get("/v1/stream/jobs/7?offset=-1&live=sse&ticket=abc", ""), 401, "ticket_invalid"},
		"without the right": {post("/ticket?stream=chats/7", mine, ""), 403, "forbidden"},
		"for a pattern":     {post("/ticket?stream=jobs/*", mine, ""), 400, "invalid_parameter"},
		"for an unset path": {post("/ticket?stream=undefined", mine, ""), 400, "invalid_parameter"},
		"for no path":       {post("/ticket?stream=", mine, ""), 400, "invalid_parameter"},
		"for a room, too":   {post("/ticket?stream=jobs/7&room=lobby", mine, ""), 400, "invalid_parameter"},
		"without a token":   {post("/ticket?stream=jobs/7", "", ""), 401, "token_missing"},
	} {
		if r := roundTrip(t, there, tc.raw); r.status != tc.status || tc.code != "" && r.code(t) != tc.code {
			t.Errorf("%s: %d %s, want %d %s", name, r.status, r.body, tc.status, tc.code)
		}
	}
	brief := get("/v1/stream/jobs/7?offset=-1&live=sse&ticket="+issue(token(2*time.Second)), "")
	if r := roundTrip(t, there, brief); r.status != 200 || !strings.Contains(string(r.body), "data:data") { // ends with the token
		t.Errorf("until the token expires: %d %s", r.status, r.body)
	}
	if r := roundTrip(t, there, brief); r.status != 401 || r.code(t) != "token_expired" {
		t.Errorf("after the token has expired: %d %s", r.status, r.body)
	}
}

// TestDurableLimits checks that the limits of rooms hold for streams, too.
func TestDurableLimits(t *testing.T) {
	rooms := realRooms{openSystem(t, durable.Kind())}
	limited := func(set func(*httpfront.Config)) string {
		_, addr := start(t, rooms, set)
		return addr
	}
	one, two := "/v1/stream/a", "/v1/stream/b"
	addr := limited(func(c *httpfront.Config) { c.RoomPublishRate = 0.001 })
	for i, step := range []struct {
		method, path string
		want         int
	}{{"PUT", one, 201}, {"PUT", two, 201}, {"POST", one, 429}, {"DELETE", two, 429}, {"GET", one, 200}} {
		if r := roundTrip(t, addr, step.method+" "+step.path+" HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 0\r\n\r\n"); r.status != step.want {
			t.Errorf("rate of a stream, step %d: %d %s, want %d", i, r.status, r.body, step.want)
		}
	}
	addr = limited(func(c *httpfront.Config) { c.PublishRate = 0.001 })
	for _, want := range []int{204, 429} {
		if r := roundTrip(t, addr, post(one, "", "1")); r.status != want {
			t.Errorf("rate of a sender: %d %s, want %d", r.status, r.body, want)
		}
	}
	const live, source = "?offset=-1&live=sse", "Accept: text/event-stream\r\n"
	addr = limited(func(c *httpfront.Config) { c.MaxStreamsPerRoom = 1 })
	follow(t, urlOf(t, addr)+one, "", "")
	if opens(t, addr, one+live, source) || !opens(t, addr, two+live, "") {
		t.Error("only one reader of each stream should be allowed")
	}
	addr = limited(func(c *httpfront.Config) {
		c.MaxStreamsPerIP, c.TrustedProxies = 1, []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
	})
	from := "X-Forwarded-For: 192.0.2.7\r\n"
	if !opens(t, addr, one+live, from) || opens(t, addr, two+live, from+source) || !opens(t, addr, two+live, "X-Forwarded-For: 192.0.2.8\r\n") {
		t.Error("only one reader of each address should be allowed")
	}
}

// TestDurableMetrics checks that a stream is counted where rooms are.
func TestDurableMetrics(t *testing.T) {
	registry := prometheus.NewRegistry()
	_, addr := start(t, realRooms{openSystem(t, durable.Kind())}, func(c *httpfront.Config) { c.Registry = registry })
	roundTrip(t, addr, post("/v1/stream/a", "", "refused"))
	roundTrip(t, addr, "PUT /v1/stream/a HTTP/1.1\r\nHost: x\r\nContent-Type: text/plain\r\nContent-Length: 3\r\n\r\none")
	line := follow(t, urlOf(t, addr)+"/v1/stream/a", "", "")
	for line() != "data:one" {
	}
	metrics := make(map[string]float64)
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.Metric {
			name := f.GetName()
			for _, label := range m.Label {
				if label.GetName() == "code" {
					name += " " + label.GetValue()
				}
			}
			metrics[name] = m.GetGauge().GetValue() + m.GetCounter().GetValue()
		}
	}
	for name, want := range map[string]float64{
		"parlor_durable_appends_total": 1, "parlor_durable_appended_bytes_total": 3, "parlor_durable_readers": 1,
		"parlor_http_streams": 1, "parlor_http_requests_total 404": 1, "parlor_http_requests_total 201": 1,
	} {
		if got, ok := metrics[name]; !ok || got != want {
			t.Errorf("%s is %v, want %v", name, got, want)
		}
	}
	if got := metrics["parlor_durable_read_bytes_total"]; got < 3 {
		t.Errorf("%v bytes were read", got)
	}
}

// TestDurableCORS checks what pages of other origins may send, and which headers they can read.
func TestDurableCORS(t *testing.T) {
	_, addr := start(t, realRooms{openSystem(t, durable.Kind())}, func(c *httpfront.Config) { c.Origins = []string{"https://a.example"} })
	const from = "Origin: https://a.example\r\n"
	r := roundTrip(t, addr, "OPTIONS /v1/stream/a HTTP/1.1\r\nHost: x\r\n"+from+"Access-Control-Request-Method: PUT\r\n"+
		"Access-Control-Request-Headers: if-none-match,producer-id,stream-closed\r\n\r\n")
	for _, method := range []string{"GET", "HEAD", "PUT", "POST", "DELETE"} {
		if !strings.Contains(r.header.Get("Access-Control-Allow-Methods"), method) {
			t.Errorf("%s is not allowed: %v", method, r.header)
		}
	}
	if got := r.header.Get("Access-Control-Allow-Headers"); !strings.HasSuffix(got, "if-none-match, producer-id, stream-closed") {
		t.Errorf("headers %q", got)
	}
	for i, raw := range []string{
		"PUT /v1/stream/a HTTP/1.1\r\nHost: x\r\n" + from + "Content-Type: application/json\r\nContent-Length: 0\r\n\r\n",
		post("/v1/stream/a", from+"Producer-Id: p\r\nProducer-Epoch: 0\r\nProducer-Seq: 0\r\n", "1"),
		post("/v1/stream/a", from+"Producer-Id: p\r\nProducer-Epoch: 0\r\nProducer-Seq: 5\r\n", "1"),
		get("/v1/stream/a?offset=-1", from),
		get("/v1/stream/a?offset=-1&live=long-poll", from),
		"HEAD /v1/stream/a HTTP/1.1\r\nHost: x\r\n" + from + "\r\n",
	} {
		r := roundTrip(t, addr, raw)
		exposed := strings.Split(r.header.Get("Access-Control-Expose-Headers"), ", ")
		seen := 0
		for name := range r.header {
			if strings.HasPrefix(name, "Stream-") || strings.HasPrefix(name, "Producer-") || name == "Etag" {
				seen++
				if !slices.ContainsFunc(exposed, func(h string) bool { return strings.EqualFold(h, name) }) {
					t.Errorf("request %d: a page can't read %s", i, name)
				}
			}
		}
		if seen == 0 {
			t.Errorf("request %d: %d %v", i, r.status, r.header)
		}
	}
}

// TestDurableFollowers opens event streams while others append. Each of them gets everything once,
// wherever it begins.
func TestDurableFollowers(t *testing.T) {
	t.Parallel()
	_, addr := start(t, realRooms{openSystem(t, durable.Kind())})
	url := urlOf(t, addr) + "/v1/stream/many"
	plain := []string{"Content-Type", "text/plain"}
	send(t, "PUT", url, "", plain...)
	var want strings.Builder
	got := make(chan string)
	const appends, followers = 200, 20
	for i := range appends {
		text := fmt.Sprintf("%04d.", i)
		res, _ := send(t, "POST", url, text, plain...)
		want.WriteString(text)
		if i%(appends/followers) > 0 {
			continue
		}
		offset, begin := "-1", 0
		if i%3 > 0 { // the producer knows this offset before the server's followers do
			offset, begin = res.Header.Get(durable.HeaderNext), want.Len()
		}
		go func() {
			res, err := newClient(t).Get(url + "?live=sse&offset=" + offset)
			if err != nil {
				got <- err.Error()
				return
			}
			defer res.Body.Close()
			body, err := io.ReadAll(res.Body)
			var data strings.Builder
			for line := range strings.Lines(string(body)) {
				if text, ok := strings.CutPrefix(line, "data:"); ok && !strings.HasPrefix(text, "{") {
					data.WriteString(strings.TrimSpace(text))
				}
			}
			got <- fmt.Sprint(begin, " ", data.String(), " ", err)
		}()
	}
	send(t, "POST", url, "", "Stream-Closed", "true")
	for range followers {
		text := <-got
		begin, err := strconv.Atoi(strings.Fields(text)[0])
		if err != nil || text != fmt.Sprint(begin, " ", want.String()[begin:], " ", nil) {
			t.Errorf("a follower from %d on got %s", begin, text)
		}
	}
}

// TestDurableRights checks that tokens grant streams by their paths, also those that a fork
// continues.
func TestDurableRights(t *testing.T) {
	t.Parallel()
	s := newSigner(t)
	_, addr := start(t, realRooms{openSystem(t, durable.Kind())}, s.guard)
	streams := urlOf(t, addr) + "/v1/stream/"
	token := func(publish string) string {
		return "Bearer " + s.token(claimSet{"exp": time.Now().Add(time.Hour).Unix(), "parlor": claimSet{
			"kinds": []string{durable.KindName}, "publish": []string{publish}, "subscribe": []string{"open/*"},
		}})
	}
	ann, bob := token("open/*"), token("secret/*")
	for _, tt := range []struct {
		method, path, token, from string
		want                      int
	}{
		{"PUT", "open/a", "", "", 401},
		{"PUT", "open/a", bob, "", 403},
		{"PUT", "open/a", ann, "", 201},
		{"POST", "open/a", bob, "", 403},
		{"GET", "open/a", bob, "", 200},
		{"PUT", "secret/a", bob, "", 201},
		{"GET", "secret/a", ann, "", 403},
		{"HEAD", "secret/a", ann, "", 403},
		{"DELETE", "secret/a", ann, "", 403},
		{"PUT", "open/b", ann, "/v1/stream/secret/a", 403},
		{"PUT", "open/b", ann, "/v1/stream/open/a", 201},
		{"DELETE", "open/b", ann, "", 204},
	} {
		header := []string{"Content-Type", "text/plain"}
		if tt.token != "" {
			header = append(header, "Authorization", tt.token)
		}
		if tt.from != "" {
			header = append(header, "Stream-Forked-From", tt.from)
		}
		body := ""
		if tt.method == "POST" {
			body = "x"
		}
		if res, got := send(t, tt.method, streams+tt.path, body, header...); res.StatusCode != tt.want {
			t.Errorf("%s is answered with %d %s, want %d", fmt.Sprint(tt.method, " ", tt.path, " from ", tt.from), res.StatusCode, got, tt.want)
		}
	}
}

// silentRooms never answer a call.
type silentRooms struct{ realRooms }

func (silentRooms) Call(context.Context, actors.Call) (actors.Reply, error) {
	return actors.Reply{}, actors.ErrUnknownOutcome
}

// TestDurableWithoutAnswer checks that only the outcome of a change is unknown, and never that of a read.
func TestDurableWithoutAnswer(t *testing.T) {
	t.Parallel()
	_, addr := start(t, silentRooms{realRooms{openSystem(t, durable.Kind())}})
	for method, want := range map[string]int{"GET": 503, "HEAD": 503, "POST": 504, "DELETE": 504} {
		if res, body := send(t, method, urlOf(t, addr)+"/v1/stream/a", ""); res.StatusCode != want {
			t.Errorf("%s: %d %s, want %d", method, res.StatusCode, body, want)
		}
	}
}

// TestDurableQuery checks that a misspelt parameter is refused, and one of somebody else is not.
func TestDurableQuery(t *testing.T) {
	t.Parallel()
	_, addr := start(t, realRooms{openSystem(t, durable.Kind())})
	url := urlOf(t, addr) + "/v1/stream/a"
	send(t, "PUT", url, "one", "Content-Type", "text/plain")
	for query, want := range map[string]int{
		"": 200, "?offset=-1": 200, "?offset=-1&channel=7&_=1": 200,
		"?ofset=now": 400, "?Offset=now": 400, "?offset=-1&Live=sse": 400, "?offset=-1&liv=sse": 400,
	} {
		if res, body := send(t, "GET", url+query, ""); res.StatusCode != want || want == 400 && !strings.Contains(body, "is unknown: write ") {
			t.Errorf("%s: %d %s, want %d", query, res.StatusCode, body, want)
		}
	}
}
