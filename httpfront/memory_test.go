package httpfront_test

import (
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/httpfront"
	"github.com/parlor-sse/parlor/persistence/memory"
)

// TestShortOfMemory checks that large bodies are refused while memory is short, however they are
// sent, and that small ones are not.
func TestShortOfMemory(t *testing.T) {
	const limit = 1 << 40
	guard := memory.NewGuard(limit)
	guard.SetOutside(limit * 3 / 4)
	var running sync.WaitGroup
	running.Go(func() { guard.Run(t.Context()) })
	t.Cleanup(running.Wait)
	wait.Until(t, "the guard has measured", func() bool { runtime.GC(); return guard.Used() > memory.Short })
	_, addr := start(t, &fakeRooms{}, func(c *httpfront.Config) { c.Guard = guard })

	const head = "POST /broadcast HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\n"
	large := `{"text":"` + strings.Repeat("x", 0x2000-11) + `"}`
	for name, request := range map[string]string{
		"with a length": head + "Content-Length: 8192\r\n\r\n" + large,
		"in chunks":     head + "Transfer-Encoding: chunked\r\n\r\n2000\r\n" + large + "\r\n0\r\n\r\n",
		"with Expect":   head + "Content-Length: 8192\r\nExpect: 100-continue\r\n\r\n",
	} {
		if r := roundTrip(t, addr, request); r.status != 503 || r.code(t) != "overloaded" || !strings.Contains(string(r.body), `"not_accepted"`) {
			t.Errorf("%s: %d %s, want 503 overloaded, not accepted", name, r.status, r.body)
		}
	}
	if r := roundTrip(t, addr, head+"Content-Length: 2\r\n\r\n{}"); r.status != 200 {
		t.Errorf("a small body: %d %s, want 200", r.status, r.body)
	}
}
