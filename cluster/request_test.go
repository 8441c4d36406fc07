package cluster

import "testing"

// TestRequestWithoutBody checks that a missing body is not read as an empty value.
func TestRequestWithoutBody(t *testing.T) {
	opened := make(chan struct{})
	close(opened)
	needsBody := handler(opened, func(string, identity) (any, error) { return nil, nil })
	if _, err := needsBody(t.Context(), "n1", nil); err == nil {
		t.Error("a request without its identity is answered, want an error")
	}
	needsNone := handler(opened, func(string, noBody) (any, error) { return nil, nil })
	if _, err := needsNone(t.Context(), "n1", nil); err != nil {
		t.Errorf("a request that needs no body: %v, want an answer", err)
	}
}
