package main

import (
	"io"
	"testing"

	"github.com/parlor-sse/parlor/actors/client"
)

// Messages that the room has erased are not missing, but all others are.
func TestTailKnowsErased(t *testing.T) {
	const history = `{"messages":[{"event":"broadcast","data":{"ids":7}},{"event":"erased","data":{"through":"1-2"}},{"event":"erased","data":{"ids":["1-3","1-5"]}}]}`
	c, err := newClient(adminAnswering(t, history))
	if err != nil {
		t.Fatal(err)
	}
	defer c.HTTP.CloseIdleConnections()
	for next, problems := range map[string]int{"1-3": 0, "1-4": 0, "1-5": 1, "1-6": 1} {
		tl := &tailer{client: c, options: oneRoom(), out: io.Discard, notes: io.Discard, order: tailOrder{}}
		for _, id := range []string{"1-1", next} {
			if err := tl.event(client.Message{Room: "a", ID: id, Event: "broadcast", Data: []byte("{}")}); err != nil {
				t.Fatal(err)
			}
		}
		if tl.problems != problems {
			t.Errorf("%s after 1-1: %d problems, want %d", next, tl.problems, problems)
		}
	}
}
