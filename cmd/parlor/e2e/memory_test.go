package e2e_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestKillWithoutFsync kills a server that does not wait for the disk. It may lose messages, but
// not silently. Every answer must name this durability, an id must never stand for two messages,
// and a client that reconnects with the id of a lost message must get a reset.
func TestKillWithoutFsync(t *testing.T) {
	t.Parallel()
	s := start(t, "--durability", "memory", "--history", "1000")
	book := newLedger(t)
	lost := 0
	for round := range 3 {
		sent := publishUntilDown(s, "a", fmt.Sprintf("round%d", round), 40, func() { _ = s.Cmd.Process.Kill() })
		s.Wait()
		s.Run()
		history := s.History("a")
		there := make(map[string]int)
		for i, m := range history {
			there[m.ID] = i
			book.saw("history", m.ID, m.Data)
		}
		for _, p := range sent {
			if p.answer.ID == "" {
				continue
			}
			book.answered(p)
			if p.answer.Durability != "memory" {
				t.Fatalf("the answer says %q, want durability memory", p.answer.Durability)
			}
			st := s.Open("/connect?room=a", nodetest.LastEventID(p.answer.ID))
			if i, ok := there[p.answer.ID]; ok {
				st.WantHistory(history[i+1:])
			} else {
				lost++
				if e := st.Message(); e.Name != "reset" || !jsonHas(t, e.Data, "reason", "history_lost") {
					t.Errorf("resume with %s, which is lost: got %s %s, want a reset", p.answer.ID, e.Name, e.Data)
				}
				st.WantHistory(history)
			}
			st.Close()
		}
		next := s.Publish("a", fmt.Sprintf(`{"key":"after%d"}`, round))
		book.saw("answer", next.ID, next.Data)
		if at := position(t, next.ID); at.Seq != uint64(len(history)+1) {
			t.Errorf("the next id is %s, want seq %d", next.ID, len(history)+1)
		}
	}
	t.Logf("%d of %d answered messages were lost", lost, len(book.byID))
}

// TestLostDirectory checks that clients get a reset if the server has lost its data.
func TestLostDirectory(t *testing.T) {
	t.Parallel()
	s := start(t)
	old := s.PublishNumbers("a", 1, 3)
	s.End()
	if err := os.RemoveAll(s.Data); err != nil {
		t.Fatal(err)
	}
	s.Run()
	fresh := s.PublishNumbers("a", 1, 3)
	for i := range old {
		if old[i].ID == fresh[i].ID {
			t.Errorf("%s stands for two messages, want another id", old[i].ID)
		}
	}
	st := s.Open("/connect?room=a", nodetest.LastEventID(old[2].ID))
	if e := st.Message(); e.Name != "reset" || !jsonHas(t, e.Data, "id", fresh[2].ID) {
		t.Errorf("resume with a lost id: got %s %s, want a reset", e.Name, e.Data)
	}
	st.Want(fresh...)
}
