package e2e_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// dialer opens a connection to a server.
type dialer func() (net.Conn, error)

// tcp connects over plain TCP.
func tcp(addr string) dialer {
	return func() (net.Conn, error) { return net.DialTimeout("tcp", addr, wait.Timeout) }
}

// request returns the text of a GET request. Each of the headers is a whole line.
func request(target string, headers ...string) string {
	return nodes.Request(http.MethodGet, target, "parlor.test", headers...)
}

// posting returns the text of a POST request with a JSON body.
func posting(target, body string, headers ...string) string {
	lines := append([]string{"POST " + target + " HTTP/1.1", "Host: parlor.test", "Content-Type: application/json",
		fmt.Sprintf("Content-Length: %d", len(body))}, headers...)
	return strings.Join(lines, "\r\n") + "\r\n\r\n" + body
}

// askRaw sends a request on a new connection and returns the answer, which must not be a stream.
func askRaw(s *nodetest.Node, raw string) nodetest.Answer {
	s.T.Helper()
	conn, err := s.Dial()
	if err != nil {
		s.T.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(wait.Timeout))
	if _, err := io.WriteString(conn, raw); err != nil {
		s.T.Fatal(err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		s.T.Fatalf("no answer to %.80q: %v", raw, err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		s.T.Fatalf("answer to %.80q: %v", raw, err)
	}
	return nodetest.Answer{Status: resp.StatusCode, Header: resp.Header, Body: body}
}
