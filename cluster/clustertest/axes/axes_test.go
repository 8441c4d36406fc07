package axes_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cluster/clustertest/leaks"
)

func TestMain(m *testing.M) { leaks.Main(m) }

func TestNameOfTestWinsOverEnvironment(t *testing.T) {
	t.Setenv("TEST_CONNECTION", "tls")
	t.Setenv("TEST_NODES", "7")
	var got []string
	note := func(t *testing.T) { got = append(got, fmt.Sprint(axes.ConnectionOf(t), " ", axes.Nodes(t))) }
	note(t)
	axes.EachConnection(t, note)
	axes.EachClusterSize(t, note)
	if want := []string{"tls 7", "plain 7", "tls 7", "http2 7", "tls 3", "tls 5"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestClientUsesItsProtocol checks that a request arrives unchanged in the protocol of each kind of
// connection, and that the test can see whether an answer was cut off.
func TestClientUsesItsProtocol(t *testing.T) {
	axes.EachConnection(t, func(t *testing.T) {
		kind := axes.ConnectionOf(t)
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			fmt.Fprintf(w, "%s %t %s %s", r.Proto, r.TLS != nil, r.RequestURI, body)
			if w.(http.Flusher).Flush(); string(body) == "cut" {
				panic(http.ErrAbortHandler)
			}
		}))
		if server.TLS, server.EnableHTTP2 = axes.ServerTLS(), true; kind == axes.Plain {
			server.Start()
		} else {
			server.StartTLS()
		}
		defer server.Close()
		tcp, err := net.Dial("tcp", server.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		conn := kind.Client(tcp)
		defer conn.Close()
		answers := bufio.NewReader(conn)
		ask := func(body string) (string, error) {
			fmt.Fprintf(conn, "POST /a%%2Fb|c?d HTTP/1.1\r\nHost: x\r\nContent-Length: 3\r\n\r\n%s", body)
			answer, err := http.ReadResponse(answers, nil)
			if err != nil {
				t.Fatal(err)
			}
			text, err := io.ReadAll(answer.Body)
			return string(text), err
		}
		protocol := map[axes.Connection]string{axes.Plain: "HTTP/1.1 false", axes.TLS: "HTTP/1.1 true", axes.HTTP2: "HTTP/2.0 true"}[kind]
		if got, err := ask("all"); got != protocol+" /a%2Fb|c?d all" || err != nil {
			t.Errorf("got %q, %v, want the whole request in %s", got, err, protocol)
		}
		if got, err := ask("cut"); !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Errorf("got %q, %v, want an answer that breaks off", got, err)
		}
	})
}
