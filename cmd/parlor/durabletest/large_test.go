package durabletest

import (
	"bytes"
	"net/http"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestTooLargeAppend sends appends that are refused before they have arrived. A client that sends its
// whole request before it reads must get the answer too.
func TestTooLargeAppend(t *testing.T) {
	t.Parallel()
	n := nodetest.Start(t, parlor, "serve")
	if a, err := n.CreateDurable(wait.Context(t), "large", "application/octet-stream"); err != nil || a.Status != http.StatusCreated {
		t.Fatalf("create: %v %v, want 201", a, err)
	}
	large := nodes.Append{Path: "large", Type: "application/octet-stream", Producer: "p", Data: bytes.Repeat([]byte("x"), 10<<20)}
	for i := range 20 {
		a, err := n.Append(wait.Context(t), large)
		if err != nil {
			t.Fatalf("append %d: %v", i, err)
		}
		if a.Status != http.StatusRequestEntityTooLarge {
			t.Errorf("append %d: %v, want 413", i, a)
		}
	}
}
