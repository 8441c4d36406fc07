package e2e_test

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// canary stands for any secret text.
const canary = "c4n4ry-5ecret"

// secretRequests are requests that contain the canary in all places. Most of them are invalid, because
// servers log errors most of all.
var secretRequests = []string{
	"GET /connect?room=CANARY&token=CANARY&client=CANARY HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer CANARY\r\n\r\n",
	"GET /connect?room=a&lastEventId=CANARY&CANARY=CANARY HTTP/1.1\r\nHost: x\r\nCookie: CANARY\r\n\r\n",
	"GET /connect?room=CANARY%00 HTTP/1.1\r\nHost: x\r\nLast-Event-ID: CANARY\r\n\r\n",
	"GET /connect?room=%zzCANARY HTTP/1.1\r\nHost: CANARY\r\n\r\n",
	"GET /CANARY HTTP/1.1\r\nHost: x\r\n\r\n",
	"GET /rooms/CANARY/history?CANARY HTTP/1.1\r\nHost: x\r\n\r\n",
	"CANARY /connect HTTP/1.1\r\nHost: x\r\n\r\n",
	"GET /connect?token=CANARY HTTP/CANARY\r\nHost: x\r\n\r\n",
	"GET /connect?token=CANARY HTTP/1.1\r\nHost: x\r\nX CANARY\r\n\r\n",
	"GET /connect?token=CANARY HTTP/1.1\r\nHost: x\r\nX: CANARY\r\n CANARY\r\n\r\n",
	"GET /connect?token=CANARY HTTP/1.1\r\nHost: x\r\nX: " + strings.Repeat("CANARY", 2000) + "\r\n\r\n",
	"POST /broadcast?room=CANARY&event=CANARY HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nIdempotency-Key: CANARY\r\nContent-Length: 24\r\n\r\n{\"data\":\"CANARY\"}",
	"POST /broadcast?room=a HTTP/1.1\r\nHost: x\r\nContent-Type: CANARY\r\nContent-Length: 24\r\n\r\n{\"data\":\"CANARY\"}",
	"POST /broadcast?room=a&event=CANARY! HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: 24\r\n\r\n{\"data\":\"CANARY\",CANARY",
	"POST /broadcast?room=a HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: CANARY\r\n\r\n{\"data\":\"CANARY\"}",
	"POST /broadcast?room=a HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\nCANARY\r\n{}\r\n0\r\n\r\n",
	"CANARY\r\n\r\n",
	"\x16\x03\x01CANARY CANARY",
}

// TestSecretsStayOut checks that logs and the admin address show nothing from bodies, queries and
// headers, even at the log level debug, and however the process ends.
func TestSecretsStayOut(t *testing.T) {
	t.Parallel()
	for _, format := range []string{"text", "json"} {
		for name, start := range map[string]func(*testing.T, ...string) *nodetest.Node{"plain": start, "TLS": startTLS} {
			t.Run(format+"/"+name, func(t *testing.T) {
				t.Parallel()
				s := start(t, "--log-level", "debug", "--log-format", format, "--slow", "gap", "--queue-messages", "1", "--idle", "50ms")
				for _, text := range secretRequests {
					send(t, s, strings.ReplaceAll(text, "CANARY", canary))
				}
				slow := s.OpenSlow("/connect?room=" + canary)
				for range 100 {
					s.Publish(canary, `{"data":"`+strings.Repeat(canary, 100)+`"}`)
				}
				slow.Close()
				checkAdminHidesCanary(t, s)
				s.Kill()
				killed := s.Process
				s.Run()
				s.Open("/connect?room="+canary, nodetest.LastEventID(canary)).Message()
				checkAdminHidesCanary(t, s)
				s.End()
				for _, p := range []*proctest.Process{killed, s.Process} {
					if said := p.Printed(); strings.Contains(said, canary) || !strings.Contains(said, "serving") {
						t.Errorf("the process wrote as follows, want it without %s:\n%s", canary, said)
					}
				}
			})
		}
	}
}

// send sends bytes to the server and reads a part of the answer. If the server uses TLS, send does
// the same without TLS, too.
func send(t *testing.T, s *nodetest.Node, text string) {
	t.Helper()
	dials := []dialer{s.Dial}
	if s.TLS != nil {
		dials = append(dials, tcp(s.Public))
	}
	for _, dial := range dials {
		conn, err := dial()
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.WriteString(conn, text)
		// Some of these requests open streams, and others are incomplete.
		_ = conn.SetReadDeadline(time.Now().Add(20 * time.Millisecond))
		_, _ = conn.Read(make([]byte, 4<<10))
		_ = conn.Close()
	}
}

// checkAdminHidesCanary checks that the admin address does not show the canary.
func checkAdminHidesCanary(t *testing.T, s *nodetest.Node) {
	t.Helper()
	for _, path := range []string{"/metrics", "/health", "/debug/pprof/cmdline", "/debug/pprof/goroutine?debug=2"} {
		if page := s.AdminPage(path); strings.Contains(page, canary) {
			t.Errorf("GET %s: got %s, want it without %s", path, page, canary)
		}
	}
}
