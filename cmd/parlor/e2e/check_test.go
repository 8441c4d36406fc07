package e2e_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"testing"

	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
	"github.com/parlor-sse/parlor/persistence"
)

// position parses an id.
func position(t *testing.T, id string) persistence.Position {
	t.Helper()
	p, err := persistence.ParsePosition(id)
	if err != nil {
		t.Fatalf("id %q: %v", id, err)
	}
	return p
}

// jsonHas reports whether a JSON object has this text as the value of the key.
func jsonHas(t *testing.T, data []byte, key, value string) bool {
	t.Helper()
	var object map[string]any
	if err := json.Unmarshal(data, &object); err != nil {
		t.Fatalf("%s: %v", data, err)
	}
	return object[key] == value
}

// wantMessage checks that an event is the message of a receipt.
func wantMessage(t *testing.T, e sse.Event, r nodetest.Receipt) {
	t.Helper()
	if e.ID != r.ID || e.Name != "broadcast" || !bytes.Equal(e.Data, r.Data) {
		t.Fatalf("the stream has %s %s %s, want %s broadcast %s", e.ID, e.Name, e.Data, r.ID, r.Data)
	}
}

// notReady reports whether a node tells load balancers to use other nodes.
func notReady(n *nodetest.Node) bool {
	a, _ := n.Ask(http.MethodGet, "/ready", "", "")
	return a.Status == http.StatusServiceUnavailable
}
