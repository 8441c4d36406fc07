package httpfront_test

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/httpfront"
)

func TestHeadOfStream(t *testing.T) {
	rooms := &fakeRooms{}
	_, addr := start(t, rooms)
	for path, want := range map[string]int{"/connect?room=a": 200, "/events": 200, "/connect?room=a%00b": 400, "/connect?rooms=a": 400} {
		r := roundTrip(t, addr, "HEAD "+path+" HTTP/1.1\r\nHost: x\r\n\r\n")
		if r.status != want || r.closed || want == 200 && !strings.HasPrefix(r.header.Get("Content-Type"), "text/event-stream") {
			t.Errorf("%s: %d %v, closed %v", path, r.status, r.header, r.closed)
		}
	}
	if rooms.reached() > 0 {
		t.Error("a stream was opened")
	}
}

func TestLaterMinorVersion(t *testing.T) {
	_, addr := start(t, &fakeRooms{})
	if r := roundTrip(t, addr, "GET /health HTTP/1.2\r\nHost: x\r\n\r\n"); r.status != 200 {
		t.Errorf("%d %s", r.status, r.body)
	}
}

// TestExpect waits for the server's permission before it sends a body.
func TestExpect(t *testing.T) {
	axes.OnlyOver(t, axes.Plain, axes.TLS)
	_, addr := start(t, &fakeRooms{})
	const expect = "Host: x\r\nContent-Type: application/json\r\nExpect: 100-continue\r\nContent-Length: "
	for _, c := range []struct{ name, head, body, want string }{
		{"small", "POST /broadcast HTTP/1.1\r\n" + expect + "2\r\n\r\n", "{}", "HTTP/1.1 100 Continue\r\n"},
		{"too large", "POST /broadcast HTTP/1.1\r\n" + expect + "70000\r\n\r\n", "", "HTTP/1.1 413 "},
		{"large for a room's code", "POST /rooms/a/fetch HTTP/1.1\r\n" + expect + "70000\r\n\r\n", strings.Repeat("x", 70000), "HTTP/1.1 100 Continue\r\n"},
		{"HTTP/1.0", "POST /broadcast HTTP/1.0\r\n" + expect + "2\r\n\r\n", "{}", "HTTP/1.1 200 "},
	} {
		t.Run(c.name, func(t *testing.T) {
			conn := dial(t, addr)
			answer := bufio.NewReader(conn)
			sent := c.head
			if strings.Contains(c.head, "HTTP/1.0") { // whose clients don't wait
				sent += c.body
			}
			if _, err := io.WriteString(conn, sent); err != nil {
				t.Fatal(err)
			}
			line, err := answer.ReadString('\n')
			if err != nil || !strings.HasPrefix(line, c.want) {
				t.Fatalf("got %q, %v; want %q", line, err, c.want)
			}
			if !strings.Contains(c.want, "100") {
				rest, err := io.ReadAll(answer) // which ends: the connection is closed
				if err != nil || strings.Contains(c.want, "413") && !strings.Contains(string(rest), "larger than the 64 KiB") {
					t.Errorf("got %q, %v", rest, err)
				}
				return
			}
			_, _ = answer.ReadString('\n')
			if _, err := io.WriteString(conn, c.body); err != nil {
				t.Fatal(err)
			}
			if r := readReply(t, answer, "POST"); r.status != 200 {
				t.Errorf("after the body: %d %s", r.status, r.body)
			}
		})
	}
}

// TestManyRoomsComeBack reconnects a stream with the maximum number of rooms.
func TestManyRoomsComeBack(t *testing.T) {
	rooms := &fakeRooms{}
	_, addr := start(t, rooms)
	var query, id strings.Builder
	for i := range actors.MaxRoomsPerStream {
		query.WriteString("&room=" + strings.Repeat("n", 125) + itoa(100+i))
		id.WriteString("1767366245000-1234567,")
	}
	if r := roundTrip(t, addr, get("/connect?"+query.String()[1:], "Last-Event-ID: "+id.String()+"\r\nCookie: "+strings.Repeat("c", 4096)+"\r\n")); r.status != 200 {
		t.Fatalf("%d %s", r.status, r.body)
	}
	if got := rooms.lastSubscription(t); len(got.Rooms) != actors.MaxRoomsPerStream || got.LastEventID != id.String() {
		t.Errorf("%d rooms, id %q", len(got.Rooms), got.LastEventID)
	}
}

// TestTimeoutIncludesRoomCode checks that a request to a room's code gets the time limit of its kind,
// which is longer than that of other requests.
func TestTimeoutIncludesRoomCode(t *testing.T) {
	rooms := &timedRooms{fakeRooms: &fakeRooms{}}
	_, addr := start(t, rooms)
	for _, request := range []string{get("/rooms/a/fetch/?kind=counter", ""), post("/broadcast?room=a&kind=counter", "", `{"n":1}`)} {
		rooms.waited = 0
		if r := roundTrip(t, addr, request); r.status != 200 {
			t.Fatalf("%d %s", r.status, r.body)
		}
		if want := httpfront.Default().RoomTimeout + slowest; rooms.waited <= slowest || rooms.waited > want {
			t.Errorf("waits for %s, want about %s", rooms.waited, want)
		}
	}
}

func TestErrorsNameHeadersAndSizes(t *testing.T) {
	_, addr := start(t, &fakeRooms{})
	for raw, want := range map[string]string{
		"POST /broadcast HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}": "Content-Type: application/json",
		post("/broadcast", "", strings.Repeat(" ", 70000)):                   "64 KiB",
		post("/rooms/a/fetch", "", strings.Repeat(" ", actors.MaxBody+1)):    "1 MiB",
		get("/connect", "X: "+strings.Repeat("x", 33000)+"\r\n"):             "32 KiB",
		"PUBLISH /broadcast HTTP/1.1\r\nHost: x\r\n\r\n":                     "capital letters",
		post("/broadcast", "", `{"a":1,}`):                                   "line 1, column 8",
	} {
		if r := roundTrip(t, addr, raw); r.status < 400 || !strings.Contains(string(r.body), want) {
			t.Errorf("%.60q: %d %s, want %q", raw, r.status, r.body, want)
		}
	}
	cloudEvent := strings.Replace(post("/broadcast", "", "{}"), "application/json", "application/cloudevents+json; charset=utf-8", 1)
	if r := roundTrip(t, addr, cloudEvent); r.status != http.StatusOK {
		t.Errorf("%d %s", r.status, r.body)
	}
}
