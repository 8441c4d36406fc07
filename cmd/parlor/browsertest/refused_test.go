package browsertest

import "testing"

// TestEventSourceRetriesFullServer opens a stream on a server that has reached its limit. The
// browser reconnects, because the status is not an error.
func TestEventSourceRetriesFullServer(t *testing.T) {
	t.Parallel()
	b := newBrowser(t)
	b.Open(elsewhere(t)) // a page of the server would use some of its connections
	s := startServer(t, "--max-connections", "2")
	s.PublishNumbers("a", 1, 1)
	other := s.Open("/connect?room=b")
	b.listen(s.URL("/connect?room=a"), "broadcast")
	b.Until(`window.states.includes("lost")`) // it would be "closed" if the browser had given up
	b.Until(`window.source.readyState === EventSource.CONNECTING`)
	other.Close()
	b.wantNumbers("broadcast", 1, 1)
	b.wantNoErrors("net::ERR_")
}

// TestEventSourceGivesUpInvalidRequest opens streams with invalid requests.
func TestEventSourceGivesUpInvalidRequest(t *testing.T) {
	t.Parallel()
	_, b := openConsole(t)
	b.listen("/connect?room=not%0Aa+name", "broadcast")
	if states := b.untilStates(1); states[0] != "closed" {
		t.Errorf("the stream of an invalid room was %q, want closed", states)
	}
	b.wantNoErrors("400")
}
