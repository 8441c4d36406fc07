package e2e_test

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// answer is the answer to a request.
type answer struct {
	status int
	header http.Header
	body   []byte
}

// code returns the error code of the answer, or "".
func (a answer) code() string {
	var r refusal
	_ = json.Unmarshal(a.body, &r) // only JSON has a code
	return r.Code
}

// ask sends a request on a new connection and returns the answer, which must not be a stream.
func (s *server) ask(raw string) answer {
	s.t.Helper()
	conn, err := s.dial()()
	if err != nil {
		s.t.Fatal(err)
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(wait.Timeout))
	if _, err := io.WriteString(conn, raw); err != nil {
		s.t.Fatal(err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		s.t.Fatalf("no answer to %.80q: %v", raw, err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		s.t.Fatalf("answer to %.80q: %v", raw, err)
	}
	return answer{resp.StatusCode, resp.Header, body}
}

// posting returns the text of a POST request with a JSON body.
func posting(target, body string, headers ...string) string {
	lines := append([]string{"POST " + target + " HTTP/1.1", "Host: parlor.test", "Content-Type: application/json",
		fmt.Sprintf("Content-Length: %d", len(body))}, headers...)
	return strings.Join(lines, "\r\n") + "\r\n\r\n" + body
}

// TestTokensOfTheProgram creates a secret and tokens with parlor token, and checks that the server
// accepts them.
func TestTokensOfTheProgram(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "tokens.key")
	run := func(args ...string) string {
		p := parlor(t, append([]string{"token"}, args...)...)
		if state := p.Wait(); state.ExitCode() != 0 {
			t.Fatalf("parlor token %q ended with %v, want 0", args, state)
		}
		return strings.TrimSpace(p.Stdout.String())
	}
	run("secret", "--out", file)
	listener := run("--key-file", file, "--sub", "ann", "--subscribe", "news-*,lobby")
	sender := run("--key-file", file, "--publish", "news-*")
	s := start(t, "--jwt-key-file", file)
	st := s.open("/connect?room=news-1", bearing(listener))
	s.token = sender
	s.publish("news-1", `{"n":1}`).want(t, st.message())
	var refused *refusal
	if _, err := s.post("room=lobby", "", "{}"); !errors.As(err, &refused) || refused.status != 403 || refused.Outcome != "" {
		t.Errorf("publish elsewhere: got %v, want 403", err)
	}
	if said := run("explain", "--key-file", file, listener); !strings.Contains(said, "ann") || !strings.Contains(said, "news-*") {
		t.Errorf("explained as follows, want ann and news-*:\n%s", said)
	}
	secret, err := os.ReadFile(file)
	if err != nil || strings.Contains(s.Stderr.String(), strings.TrimSpace(string(secret))) {
		t.Errorf("the secret is in the log, or gone: %v", err)
	}
}
