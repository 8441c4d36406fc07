package durable_test

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors/durable"
)

// TestEndings closes streams in each way, also across a restart.
func TestEndings(t *testing.T) {
	t.Parallel()
	withMachine(t, func(t *testing.T, m *machine) {
		closeAs := func(status int, path, ending string) {
			t.Helper()
			m.want(status, "POST", path, nil, durable.HeaderClosed, "true", durable.HeaderEnding, ending)
		}
		m.want(http.StatusBadRequest, "PUT", "never", nil, "Parlor-Close-After", "0")
		for _, path := range []string{"done", "stopped", "failed", "abandoned"} {
			m.want(http.StatusCreated, "PUT", path, nil, "Content-Type", octets, "Parlor-Close-After", "60")
		}
		m.want(http.StatusConflict, "PUT", "done", nil, "Content-Type", octets, "Parlor-Close-After", "61")
		closeAs(http.StatusBadRequest, "done", "abandoned")
		for _, ending := range []string{"done", "stopped", "failed"} {
			closeAs(http.StatusNoContent, ending, ending)
			closeAs(http.StatusNoContent, ending, "failed") // the first ending counts
		}
		for range 3 {
			time.Sleep(50 * time.Second)
			m.add("abandoned", "still here", 1)
		}
		m.start(m.copyDisk())
		time.Sleep(2 * time.Minute)
		for path, want := range map[string]string{"done": "", "stopped": "stopped", "failed": "failed", "abandoned": "abandoned"} {
			p, err := durable.Read(context.Background(), m.Call, room(path), durable.Start)
			head := m.want(http.StatusOK, "HEAD", path, nil).Header.Get(durable.HeaderEnding)
			if err != nil || !p.Closed || p.Ending != want || head != want {
				t.Errorf("%s: %+v, and %q for HEAD; error %v", path, p, head, err)
			}
		}
		m.want(http.StatusConflict, "POST", "abandoned", []byte("too late"), "Content-Type", octets)
	})
}
