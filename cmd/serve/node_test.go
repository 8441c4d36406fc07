package serve

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// running is a program in this process. It is stopped at the end of the test.
type running struct {
	t      *testing.T
	node   *Node
	cancel context.CancelFunc
	ended  chan struct{} // closed after result is set
	result result
}

// start runs a program on free ports and waits until it calls Started. It adds the arguments to
// those that all tests need.
func start(t *testing.T, p Program, args ...string) *running {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	r := &running{t: t, cancel: cancel, ended: make(chan struct{})}
	started, own := make(chan *Node, 1), p.Started
	p.Started = func(ctx context.Context, n *Node) error {
		started <- n
		if own == nil {
			return nil
		}
		return own(ctx, n)
	}
	p.Environ = onlyEnv(p.Environ)
	args = append([]string{"--listen", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--data", t.TempDir(), "--node", "n1"}, args...)
	go func() {
		defer close(r.ended)
		r.result = run(ctx, p, args...)
	}()
	t.Cleanup(func() { cancel(); <-r.ended })
	select {
	case r.node = <-started:
	case <-r.ended:
		t.Fatalf("ended before it began: %+v", r.result)
	case <-time.After(wait.Timeout):
		t.Fatal("not started")
	}
	return r
}

// wait waits until the program ends by itself, and returns its result.
func (r *running) wait() result {
	r.t.Helper()
	select {
	case <-r.ended:
	case <-time.After(wait.Timeout):
		r.t.Fatal("not ended")
	}
	return r.result
}

// stop stops the program like a first signal.
func (r *running) stop() result {
	r.t.Helper()
	r.cancel()
	return r.wait()
}

// do sends a request and returns the status and the body.
func (r *running) do(method, addr, route, body string) (int, string) {
	r.t.Helper()
	req, err := http.NewRequestWithContext(r.t.Context(), method, "http://"+addr+route, strings.NewReader(body))
	if err != nil {
		r.t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/json")
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: wait.Timeout}
	resp, err := client.Do(req)
	if err != nil {
		r.t.Fatal(err)
	}
	defer resp.Body.Close()
	content, err := io.ReadAll(resp.Body)
	if err != nil {
		r.t.Fatal(err)
	}
	return resp.StatusCode, string(content)
}
