package main

import (
	"encoding/json"
	"net/url"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// listener is a client of a stream. Only the test's goroutine may use it.
type listener struct{ *nodetest.Stream }

// receivedNumber is a number that a client has got.
type receivedNumber struct {
	number
	data string
}

// listen opens a stream and reads its first event.
func listen(t *testing.T, n *nodetest.Node, id string) *listener {
	t.Helper()
	l := &listener{n.Open("/sse/" + url.PathEscape(id))}
	var first struct{ Type, StreamID, Timestamp string }
	if data := l.event(); json.Unmarshal([]byte(data), &first) != nil || first.Type != "connected" || first.StreamID != id {
		t.Fatalf("stream %q begins with %s, want the type connected and its id", id, data)
	}
	return l
}

// event returns the data of the next event.
func (l *listener) event() string {
	l.T.Helper()
	e := l.Event()
	if e.Name != "" || e.ID != "" || e.Data == nil {
		l.T.Fatalf("an event has the name %q and the id %q: %s, want only data", e.Name, e.ID, e.Data)
	}
	return string(e.Data)
}

// next returns the next number.
func (l *listener) next() receivedNumber {
	l.T.Helper()
	s := receivedNumber{data: l.event()}
	if err := json.Unmarshal([]byte(s.data), &s.number); err != nil || s.Number < minNumber || s.Number > maxNumber {
		l.T.Fatalf("not a number from %d to %d: %s, %v", minNumber, maxNumber, s.data, err)
	}
	return s
}

// from returns the next number that is not older than the timestamp.
func (l *listener) from(timestamp string) receivedNumber {
	l.T.Helper()
	for {
		// All timestamps have the same format, so they can be compared as text.
		if s := l.next(); s.Timestamp >= timestamp {
			return s
		}
	}
}

// wantSameNumbers checks that all clients get the same numbers, starting with the first number of
// the last client.
func wantSameNumbers(t *testing.T, count int, all ...*listener) {
	t.Helper()
	last := all[len(all)-1]
	for range count {
		want := last.next()
		for i, l := range all[:len(all)-1] {
			if got := l.from(want.Timestamp); got != want {
				t.Fatalf("listener %d gets %s, another one %s", i, got.data, want.data)
			}
		}
	}
}
