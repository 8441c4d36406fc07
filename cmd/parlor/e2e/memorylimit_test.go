package e2e_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// TestMemoryLimit fills rooms that can't sleep, because somebody listens. The node has to refuse
// messages before its memory is used up, and to accept them again when the listeners have left.
func TestMemoryLimit(t *testing.T) {
	t.Parallel()
	const limit, rooms, size = 96 << 20, 4, 60_000
	s := launch(t, server{data: t.TempDir(), flags: []string{"--history", "1000"}, memory: limit})
	var streams []*stream
	for i := range rooms {
		streams = append(streams, s.open(fmt.Sprint("/connect?room=r", i)))
	}
	body := fmt.Sprintf(`{"text":%q}`, strings.Repeat("x", size))
	var err error
	for sent := 0; err == nil && sent*size < limit; sent++ {
		if _, err = s.post(fmt.Sprint("room=r", sent%rooms), "", body); err == nil {
			streams[sent%rooms].message()
		}
	}
	if no, ok := errors.AsType[*refusal](err); !ok || no.status != http.StatusServiceUnavailable {
		t.Fatalf("publish more than fits into memory: %v, want 503", err)
	}
	if used, refused := s.metric("parlor_memory_used_ratio"), s.metric("parlor_memory_refused_total"); used > 1 || refused == 0 {
		t.Errorf("%.2f of the memory is in use, with %v refusals; want at most all of it, and a refusal", used, refused)
	}
	for _, st := range streams {
		st.close()
	}
	wait.Eventually(t, "a new room accepts a large message", func() error {
		_, err := s.post("room=new", "", body)
		return err
	})
}
