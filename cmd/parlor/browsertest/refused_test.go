package browsertest

import "testing"

// TestEventSourceTurnedAwayForNow opens a stream on a server that has reached its limit. The
// browser reconnects, because the status is not an error.
func TestEventSourceTurnedAwayForNow(t *testing.T) {
	t.Parallel()
	b := newBrowser(t)
	b.Open(elsewhere(t)) // a page of the server would use some of its connections
	s := startServer(t, "--max-connections", "2")
	s.PublishNumbers("a", 1, 1)
	other := s.Open("/connect?room=b")
	b.listen(s.URL("/connect?room=a"), "broadcast")
	b.Until(`window.turns.includes("lost")`) // it would be "closed" if the browser had given up
	b.Until(`window.source.readyState === EventSource.CONNECTING`)
	other.Close()
	b.wantNumbers("broadcast", 1, 1)
	b.calm("net::ERR_")
}

// TestEventSourceTurnedAwayForGood opens streams with invalid requests.
func TestEventSourceTurnedAwayForGood(t *testing.T) {
	t.Parallel()
	_, b := openConsole(t)
	b.listen("/connect?room=not%0Aa+name", "broadcast")
	if turns := b.untilTurns(1); turns[0] != "closed" {
		t.Errorf("turned away for good: %q", turns)
	}
	b.calm("400")
}
