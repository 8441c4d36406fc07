package e2e_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// publication is a message that was sent, with its result.
type publication struct {
	key, body string
	answer    nodetest.Receipt // without an ID if there was no answer, or a refusal
	refused   *nodetest.Refusal
	failed    []string // earlier answers with a status other than 200
	cuts      int      // number of attempts without an answer
}

// publishUntilDown publishes from several goroutines. When it has received that many answers, it calls end.
// Each goroutine continues until a message gets no answer. Then publishUntilDown returns everything that was
// sent.
func publishUntilDown(s *nodetest.Node, room, name string, answers int64, end func()) []publication {
	var (
		workers sync.WaitGroup
		mu      sync.Mutex
		sent    []publication // guarded by mu
		count   atomic.Int64
		latest  = time.Now().Add(wait.Timeout)
	)
	for w := range 4 {
		workers.Go(func() {
			for i := 0; time.Now().Before(latest); i++ {
				key := fmt.Sprintf("%s-%d-%d", name, w, i)
				pad := strings.Repeat("x", rand.IntN(300))
				p := publication{key: key, body: fmt.Sprintf(`{"key":%q,"pad":%q}`, key, pad)}
				var err error
				p.answer, err = s.TryPublish("room="+room, key, p.body)
				answered := err == nil || errors.As(err, &p.refused)
				mu.Lock()
				sent = append(sent, p)
				mu.Unlock()
				if !answered {
					return
				}
				if count.Add(1) == answers {
					end()
				}
			}
		})
	}
	workers.Wait()
	return sent
}

// ledger contains everything that is known about the messages of a room. When an id was seen once,
// it must always stand for the same bytes.
type ledger struct {
	t      *testing.T
	byID   map[string][]byte
	keys   map[string]string // the id for each key that was answered
	newest uint64            // the greatest seq seen
}

func newLedger(t *testing.T) *ledger {
	return &ledger{t: t, byID: make(map[string][]byte), keys: make(map[string]string)}
}

// saw adds a message from an answer, a stream or a history.
func (l *ledger) saw(where, id string, data []byte) {
	l.t.Helper()
	at := position(l.t, id)
	if known, ok := l.byID[id]; ok && !bytes.Equal(known, data) {
		l.t.Errorf("%s: %s is %s, want %s as before", where, id, data, known)
	}
	l.byID[id] = data
	l.newest = max(l.newest, at.Seq)
}

// answered adds the answer to a publication. The same key must always get the same id.
func (l *ledger) answered(p publication) {
	l.t.Helper()
	l.saw("answer", p.answer.ID, p.answer.Data)
	if id, ok := l.keys[p.key]; ok && id != p.answer.ID {
		l.t.Errorf("key %s got %s, want %s as before", p.key, p.answer.ID, id)
	}
	l.keys[p.key] = p.answer.ID
}

// check compares the ledger with a history that keeps that many messages. The history must end at
// the newest known message or later. Its seqs must have no hole, and its epochs must not decrease.
// It must contain all known messages in its range, and no key twice.
func (l *ledger) check(history []nodetest.Message, keeps int) {
	l.t.Helper()
	if len(history) == 0 {
		if l.newest > 0 {
			l.t.Errorf("the history is empty, but seq %d was seen", l.newest)
		}
		return
	}
	first, last := position(l.t, history[0].ID), position(l.t, history[len(history)-1].ID)
	if last.Seq < l.newest {
		l.t.Errorf("the history ends at %v, but seq %d was seen", last, l.newest)
	}
	if want := min(uint64(keeps), last.Seq); uint64(len(history)) != want {
		l.t.Errorf("the history has %d messages, want %d", len(history), want)
	}
	byKey := make(map[string]string)
	inHistory := make(map[string]bool)
	for i, m := range history {
		at := position(l.t, m.ID)
		if at.Seq != first.Seq+uint64(i) || i > 0 && at.Epoch < position(l.t, history[i-1].ID).Epoch {
			l.t.Errorf("message %d of the history is %s, want them without a hole from %v", i, m.ID, first)
		}
		l.saw("history", m.ID, m.Data)
		inHistory[m.ID] = true
		key := keyOf(l.t, m)
		if other, twice := byKey[key]; twice {
			l.t.Errorf("key %s is both %s and %s, want it once", key, other, m.ID)
		}
		byKey[key] = m.ID
	}
	for id, data := range l.byID {
		if at := position(l.t, id); at.Seq >= first.Seq && !inHistory[id] {
			l.t.Errorf("the history lacks %s, want it as it was seen: %s", id, data)
		}
	}
}

// keyOf returns the key in the data of a message.
func keyOf(t *testing.T, m nodetest.Message) string {
	t.Helper()
	var body struct{ Key string }
	if err := json.Unmarshal(m.Data, &body); err != nil {
		t.Fatalf("%s: %v", m.Data, err)
	}
	return body.Key
}

// checkResume checks how clients reconnect. With an id in the history, a client must get exactly
// the messages after it. With an older id, it must learn how many messages are lost. With an id
// that never existed, it must get a reset.
func checkResume(t *testing.T, s *nodetest.Node, book *ledger, history []nodetest.Message) {
	t.Helper()
	for back := range min(len(history), 11) {
		at := len(history) - 1 - back
		resume(t, s, history[at].ID, history[at+1:])
	}
	oldest := position(t, history[0].ID)
	for id := range book.byID {
		at := position(t, id)
		if at.Seq+1 >= oldest.Seq {
			continue
		}
		st := s.Open("/connect?room=a", nodetest.LastEventID(id))
		gap := st.WantGap("trimmed")
		from, to := position(t, gap.From), position(t, gap.To)
		if from.Seq != at.Seq+1 || to.Seq != oldest.Seq-1 || book.byID[gap.From] == nil || book.byID[gap.To] == nil {
			t.Errorf("resume at %s: got gap %+v, want exactly the messages before %v", id, gap, oldest)
		}
		st.WantHistory(history)
		st.Close()
		break // one is enough, and a map's first key is random
	}
	st := s.Open("/connect?room=a", nodetest.LastEventID("7-1"))
	if e := st.Message(); e.Name != "reset" {
		t.Errorf("resume with an id that never was: got %s %s, want a reset", e.Name, e.Data)
	}
	st.WantHistory(history)
	st.Close()
}

// resume checks that a client which reconnects with that id gets exactly these messages.
func resume(t *testing.T, s *nodetest.Node, id string, want []nodetest.Message) {
	t.Helper()
	st := s.Open("/connect?room=a", nodetest.LastEventID(id))
	defer st.Close()
	st.WantHistory(want)
	if len(want) > 0 {
		return
	}
	// No message is missing, so a bookmark must follow.
	if e := st.Event(); string(e.Data) != nodetest.Greeting {
		t.Errorf("resume at %s: got %s %s, want the greeting", id, e.Name, e.Data)
	}
	if e := st.Event(); e.Data != nil || e.ID != id {
		t.Errorf("resume at %s: got %s %s %s, want a bookmark with the same id", id, e.ID, e.Name, e.Data)
	}
}

// retry publishes all messages again. Each must exist only once and keep its first id.
func retry(t *testing.T, s *nodetest.Node, book *ledger, sent []publication, history []nodetest.Message) {
	t.Helper()
	before := make(map[string]string)
	for _, m := range history {
		var body struct{ Key string }
		if err := json.Unmarshal(m.Data, &body); err != nil {
			t.Fatal(err)
		}
		before[body.Key] = m.ID
	}
	oldest := position(t, history[0].ID)
	for _, p := range sent {
		first := p.answer
		again, err := s.TryPublish("room=a", p.key, p.body)
		if err != nil {
			t.Fatalf("retry of %s: %v", p.key, err)
		}
		id, there := before[p.key]
		switch {
		case first.ID != "" && !again.Duplicate:
			t.Errorf("%s again: got %s as new, want a duplicate of %s", p.key, again.ID, first.ID)
		case there && (!again.Duplicate || again.ID != id):
			t.Errorf("%s again: got %s, duplicate %v, want a duplicate of %s", p.key, again.ID, again.Duplicate, id)
		case !there && again.Duplicate && position(t, again.ID).Seq >= oldest.Seq:
			t.Errorf("%s is not in the history, its retry counts as a duplicate of %s", p.key, again.ID)
		}
		p.answer = again
		book.answered(p)
	}
}
