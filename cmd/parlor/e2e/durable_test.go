package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// breakingAnswers forwards requests to a server, and breaks the connection in the middle of every
// third answer.
func breakingAnswers(t *testing.T, s *nodetest.Node) (url string, broken *atomic.Int64) {
	t.Helper()
	var count atomic.Int64
	broken = new(atomic.Int64)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		req, err := http.NewRequestWithContext(r.Context(), r.Method, s.URL(r.URL.RequestURI()), r.Body)
		if err != nil {
			t.Error(err)
			return
		}
		req.Header = r.Header.Clone()
		req.ContentLength = r.ContentLength
		resp, err := s.HTTP.Do(req)
		if err != nil {
			panic(http.ErrAbortHandler) // the server is down
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		if err != nil {
			panic(http.ErrAbortHandler)
		}
		for name, values := range resp.Header {
			w.Header()[name] = values
		}
		if count.Add(1)%3 != 0 {
			w.WriteHeader(resp.StatusCode)
			_, _ = w.Write(body)
			return
		}
		broken.Add(1)
		if len(body) > 0 {
			w.Header().Set("Content-Length", strconv.Itoa(len(body)))
			w.WriteHeader(resp.StatusCode)
			_, _ = w.Write(body[:len(body)/2])
			_ = http.NewResponseController(w).Flush()
		}
		panic(http.ErrAbortHandler)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL, broken
}

// numbers returns the lines from one number to another.
func numbers(from, to int) string {
	var b strings.Builder
	for n := from; n <= to; n++ {
		fmt.Fprintf(&b, "%d\r\n", n)
	}
	return b.String()
}

// TestDurableStream appends to a stream and follows it with parlor tail, while connections break
// and the server is killed. The reader has to get every byte once.
func TestDurableStream(t *testing.T) {
	t.Parallel()
	s := start(t)
	url, broken := breakingAnswers(t, s)
	command := func(stdin string, args ...string) *proctest.Process {
		t.Helper()
		cmd := proctest.Command(t, binary, append(args, "--server", url)...)
		cmd.Stdin = strings.NewReader(stdin)
		return proctest.Start(t, cmd)
	}
	stream := func(stdin string, args ...string) *proctest.Process {
		t.Helper()
		return command(stdin, append([]string{"stream"}, args...)...)
	}

	stream("", "create", "jobs/ü 7", "--type", "text/plain", "--ttl", "1h").WantSuccess()
	reader := command("", "tail", "--stream", "jobs/ü 7")
	middle := strings.TrimSpace(stream(numbers(1, 100_000), "append", "jobs/ü 7", "--timeout", "1m").WantSuccess())
	s.Kill()
	s.Run()
	stream(numbers(100_001, 200_000), "append", "jobs/ü 7", "--timeout", "1m").WantSuccess()
	stream("", "append", "jobs/ü 7", "the end").WantSuccess()
	stream("", "close", "jobs/ü 7").WantSuccess()

	if want := numbers(1, 200_000) + "the end"; reader.Wait().ExitCode() != 0 || reader.Stdout.String() != want {
		t.Errorf("the reader ended with %d and %d bytes, want %d", reader.Cmd.ProcessState.ExitCode(), len(reader.Stdout.String()), len(want))
	}
	rest := parlor(t, "stream", "read", "jobs/ü 7", "--offset", middle, "--server", s.URL(""))
	rest.Wait()
	if want := numbers(100_001, 200_000) + "the end"; rest.Stdout.String() != want {
		t.Errorf("from the middle there are %d bytes, want %d", len(rest.Stdout.String()), len(want))
	}
	for range 3 { // one answer to delete breaks
		parlor(t, "stream", "create", "short", "--server", s.URL("")).WantSuccess()
		stream("", "delete", "short").WantSuccess()
	}
	if broken.Load() == 0 {
		t.Error("no answer was broken")
	}
}

// TestDurableMessages checks that parlor stream appends JSON values as messages, writes them one a
// line, and says why it fails.
func TestDurableMessages(t *testing.T) {
	t.Parallel()
	s := start(t)
	stream := func(stdin string, args ...string) (code int, stdout, stderr string) {
		t.Helper()
		cmd := proctest.Command(t, binary, append([]string{"stream"}, args...)...)
		cmd.Env = append(cmd.Env, "PARLOR_SERVER="+s.URL(""))
		cmd.Stdin = strings.NewReader(stdin)
		p := proctest.Start(t, cmd)
		code = p.Wait().ExitCode()
		return code, p.Stdout.String(), p.Stderr.String()
	}
	big := strings.Repeat("x", 900<<10)
	if code, _, said := stream(`1 "`+big+`" 2`, "append", "big"); code == 0 || !strings.Contains(said, "no stream") {
		t.Errorf("an append without a stream: %d, %s, want it to fail with \"no stream\"", code, said)
	}
	stream("", "create", "big", "--type", "application/json")
	stream(`1 "`+big+`" 2`, "append", "big")
	if _, got, said := stream("", "read", "big"); got != "1\n\""+big+"\"\n2\n" {
		t.Errorf("read a large message between two small ones: got %d bytes, want all three: %s", len(got), said)
	}
	for _, step := range []struct {
		stdin, args string
		code        int
		stdout      string // all of it, unless it is an offset
		stderr      string // a part of it
	}{
		{"", "read chat", 1, "", "There is no stream at this path"},
		{"", "create chat --type application/json", 0, "", ""},
		{"", "create chat --type application/json", 0, "", ""},
		{"", "create chat --type text/plain", 1, "", "another stream"},
		{"{\"a\": 1}\n[2, [3]] [] \"x\"", "append chat", 0, "", ""},
		{"", "append chat {}", 0, "", ""},
		{"{\"b\":1} {", "append chat", 1, "", "standard input: unexpected EOF; values appended before: 1"},
		{"", "append chat -", 0, "", "standard input is empty"},
		{"", "append chat {", 1, "", "invalid_json); the data was not appended"},
		{"", "read chat", 0, "{\"a\":1}\n2\n[3]\n\"x\"\n{}\n{\"b\":1}\n", "the stream is open"},
		{"", "close chat", 0, "", ""},
		{"", "append chat {}", 1, "", "(409 stream_closed); the data was not appended"},
		{"", "delete chat", 0, "", ""},
	} {
		code, stdout, stderr := stream(step.stdin, strings.Fields(step.args)...)
		if !strings.HasPrefix(step.args, "read") && code == 0 {
			stdout = strings.Trim(stdout, "0123456789_\n") // the offset of the end
		}
		if code != step.code || stdout != step.stdout || !strings.Contains(stderr, step.stderr) {
			t.Errorf("parlor stream %s: %d, %q, %q; want %+v", step.args, code, stdout, stderr, step)
		}
	}
}
