package e2e_test

import (
	"fmt"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestHistoryResized restarts a server with other history sizes, after a proper stop and after a
// kill. The history must contain the newest messages without holes. Clients that reconnect must
// learn how many messages they have missed.
func TestHistoryResized(t *testing.T) {
	t.Parallel()
	s := start(t, "--history", "20")
	var sent []nodetest.Receipt
	book := newLedger(t)
	for round, keeps := range []int{20, 5, 50, 1, 30, 3} {
		setFlag(s, "--history", fmt.Sprint(keeps))
		if round%2 == 0 {
			s.End()
		} else {
			s.Kill()
		}
		s.Run()
		for n := range 7 {
			r := s.Publish("a", fmt.Sprintf(`{"key":"%d-%d"}`, round, n))
			book.saw("answer", r.ID, r.Data)
			sent = append(sent, r)
		}
		history := s.History("a")
		// A larger history starts with what the smaller one contained.
		book.check(history, len(history))
		if len(history) > keeps || len(history) < min(keeps, 7) {
			t.Errorf("the history has %d messages, want at most %d, and the newest 7 of them", len(history), keeps)
		}
		checkResume(t, s, book, history)
		fresh := s.Open("/connect?room=a")
		fresh.WantHistory(history)
		if last := sent[len(sent)-1]; history[len(history)-1].ID != last.ID {
			t.Errorf("the history ends at %s, want %s", history[len(history)-1].ID, last.ID)
		}
	}
}
