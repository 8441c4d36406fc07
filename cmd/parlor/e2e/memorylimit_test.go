package e2e_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestMemoryLimit fills rooms that can't sleep, because somebody listens. The node has to refuse
// messages before its memory is used up, and to accept them again when the listeners have left.
func TestMemoryLimit(t *testing.T) {
	t.Parallel()
	const limit, rooms, size = 96 << 20, 4, 60_000
	s := newNode(t, "--history", "1000")
	s.Wrap = func(args []string) []string {
		return append([]string{"env", fmt.Sprint("GOMEMLIMIT=", limit)}, args...)
	}
	s.Run()
	var streams []*nodetest.Stream
	for i := range rooms {
		streams = append(streams, s.Open(fmt.Sprint("/connect?room=r", i)))
	}
	body := fmt.Sprintf(`{"text":%q}`, strings.Repeat("x", size))
	var err error
	for sent := 0; err == nil && sent*size < limit; sent++ {
		if _, err = s.TryPublish(fmt.Sprint("room=r", sent%rooms), "", body); err == nil {
			streams[sent%rooms].Message()
		}
	}
	if no, ok := errors.AsType[*nodetest.Refusal](err); !ok || no.Status != http.StatusServiceUnavailable {
		t.Fatalf("publish more than fits into memory: %v, want 503", err)
	}
	if used, refused := s.Metric("parlor_memory_used_ratio"), s.Metric("parlor_memory_refused_total"); used > 1 || refused == 0 {
		t.Errorf("%.2f of the memory is in use, with %v refusals; want at most all of it, and a refusal", used, refused)
	}
	for _, st := range streams {
		st.Close()
	}
	wait.Eventually(t, "a new room accepts a large message", func() error {
		_, err := s.TryPublish("room=new", "", body)
		return err
	})
}
