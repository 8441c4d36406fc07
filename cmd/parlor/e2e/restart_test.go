package e2e_test

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestCleanRestart checks that a server which is asked to stop ends with exit code 0 and loses
// nothing, and that the next process continues with the same epoch.
func TestCleanRestart(t *testing.T) {
	t.Parallel()
	s := start(t)
	first, err := s.TryPublish("room=a", "the-key", `{"n":0}`)
	if err != nil {
		t.Fatal(err)
	}
	sent := append([]nodetest.Receipt{first}, s.PublishNumbers("a", 1, 14)...)
	st := s.Open("/connect?room=a")
	st.Want(sent[5:]...)
	s.End()
	if rest := st.Rest(); len(rest) != 0 || st.Complete {
		t.Errorf("the stream ended with %v, complete %v, want nothing, and to be broken off", rest, st.Complete)
	}
	st.WantRetry()

	s.Run()
	epoch := position(t, first.ID).Epoch
	if info := s.Info("a"); info.Epoch != epoch || info.Seq != 15 {
		t.Errorf("after the restart the room is %+v, want seq 15 and epoch %d", info, epoch)
	}
	back := s.Open("/connect?room=a", nodetest.LastEventID(sent[11].ID))
	back.Want(sent[12:]...)
	live := s.Open("/connect?room=a", nodetest.LastEventID(sent[14].ID))
	again, err := s.TryPublish("room=a", "the-key", `{"n":0}`)
	if err != nil || !again.Duplicate || again.ID != first.ID || string(again.Data) != string(first.Data) {
		t.Errorf("publish the first again: got %+v, %v, want a duplicate of %s", again, err, first.ID)
	}
	next := s.Publish("a", `{"n":15}`)
	if got := position(t, next.ID); got.Epoch != epoch || got.Seq != 16 {
		t.Errorf("the next id is %s, want the one after %s", next.ID, sent[14].ID)
	}
	back.Want(next)
	live.Want(next)
}

// TestStopUnderLoad stops a server while messages are published. Each message must be accepted, or
// refused for certain, or it must be possible to send it again.
func TestStopUnderLoad(t *testing.T) {
	t.Parallel()
	s := start(t, "--history", "1000")
	book := newLedger(t)
	epoch := s.Info("a").Epoch
	for round, sig := range []os.Signal{syscall.SIGTERM, syscall.SIGINT, syscall.SIGTERM} {
		sent := publishUntilDown(s, "a", fmt.Sprintf("round%d", round), 50, func() { _ = s.Cmd.Process.Signal(sig) })
		s.WantSuccess()
		s.Run()
		if now := s.Info("a").Epoch; now != epoch {
			t.Errorf("epoch %d after an orderly end, want %d as before", now, epoch)
		}
		history := s.History("a")
		var open []publication
		var refused []string
		for _, p := range sent {
			switch {
			case p.refused != nil:
				if p.refused.Outcome != "not_accepted" {
					t.Errorf("publish %s: got %v, want not_accepted", p.key, p.refused)
				}
				refused = append(refused, p.key)
				continue
			case p.answer.ID != "":
				book.answered(p)
			}
			open = append(open, p)
		}
		book.check(history, 1000)
		for _, m := range history {
			for _, key := range refused {
				if jsonHas(t, m.Data, "key", key) {
					t.Errorf("%s was refused and is kept as %s, want it nowhere", key, m.ID)
				}
			}
		}
		retry(t, s, book, open, history)
		book.check(s.History("a"), 1000)
	}
}

// TestLogReaderIsGone stops a server after the reader of its log has ended. This happens when
// Ctrl-C ends a whole pipeline: "parlor serve 2>&1 | tee parlor.log". The server must still end
// properly.
func TestLogReaderIsGone(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "log")
	if err := syscall.Mkfifo(log, 0o600); err != nil {
		t.Fatal(err)
	}
	read, err := os.OpenFile(log, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	s := newNode(t)
	s.Log = log
	s.Run()
	st := s.Open("/connect?room=a")
	sent := s.Publish("a", `{}`)
	st.Want(sent)
	_ = read.Close()
	s.Process.End(os.Interrupt)
	st.Rest()
}

// TestRestartWithEmptyRoom restarts the server while a room has no messages. A client that reconnects
// must get a bookmark, which says that it has missed nothing.
func TestRestartWithEmptyRoom(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*nodetest.Node){"kill": (*nodetest.Node).Kill, "stop": (*nodetest.Node).End} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := start(t)
			st := s.Open("/connect?room=a")
			st.Event()
			id := st.Event().ID
			end(s)
			s.Run()
			st = s.Open("/connect?room=a", nodetest.LastEventID(id))
			st.Event()
			if e := st.Event(); e.Data != nil {
				t.Fatalf("resume with %s: got %s %s, want a bookmark", id, e.Name, e.Data)
			}
			r := s.Publish("a", `{}`)
			st.Want(r)
			s.Open("/connect?room=a", nodetest.LastEventID(id)).Want(r)
		})
	}
}
