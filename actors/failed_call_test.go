package actors_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// purse has a number of coins in its storage and in a field. Another field counts the requests.
type purse struct {
	starts *atomic.Int32
	coins  int
	asked  int
	waits  http.ResponseWriter
}

// Start implements actors.Starter.
func (p *purse) Start(c *actors.Context) error {
	p.starts.Add(1)
	_, err := c.Storage().GetJSON("coins", &p.coins)
	return err
}

// Fetch implements actors.Fetcher.
func (p *purse) Fetch(c *actors.Context, w http.ResponseWriter, r *http.Request) error {
	p.asked++
	refusal := actors.Refuse(http.StatusConflict, "no", "No.")
	switch r.URL.Path {
	case "/refuse":
		return refusal
	case "/wait":
		p.waits = w
		return c.Hold(w)
	case "/release":
		fmt.Fprint(p.waits, p.coins)
		return c.Answer(p.waits)
	}
	p.coins++
	if r.URL.Path == "/break" {
		return errors.New("broken")
	}
	if err := c.Storage().PutJSON("coins", p.coins); err != nil {
		return err
	}
	switch r.URL.Path {
	case "/store-refuse":
		return refusal
	case "/too-much":
		_, err := w.Write(make([]byte, actors.MaxAnswer+1))
		if !errors.Is(err, actors.ErrAnswerSize) {
			return fmt.Errorf("writing too much: %w", err)
		}
		return nil
	}
	_, err := fmt.Fprint(w, p.coins, " ", p.asked)
	return err
}

// TestFailedCallLeavesNoFields lets calls fail after they have changed fields. The next call must
// find the fields as they are stored. Only after a refusal that has stored nothing does the
// behaviour stay.
func TestFailedCallLeavesNoFields(t *testing.T) {
	var starts atomic.Int32
	b := open(t, memory(t, 10), with(actors.Kind{Name: testKind, New: func() any { return &purse{starts: &starts} }}))
	asked, coins := 0, 0
	for _, tt := range []struct {
		path string
		err  error
		new  bool // the next call gets a new behaviour
	}{
		{"/", nil, false},
		{"/refuse", actors.Refuse(http.StatusConflict, "no", "No."), false},
		{"/store-refuse", actors.Refuse(http.StatusConflict, "no", "No."), true},
		{"/break", actors.ErrFailed, true},
		{"/too-much", actors.ErrAnswerSize, true},
	} {
		before := starts.Load()
		_, err := b.ask("a", tt.path)
		if (err != nil || tt.err != nil) && !sameError(err, tt.err) {
			t.Errorf("%s: %v, want %v", tt.path, err, tt.err)
		}
		if asked++; tt.new {
			asked = 0
		}
		if err == nil {
			coins++
		}
		asked, coins = asked+1, coins+1
		r, err := b.ask("a", "/")
		if want := fmt.Sprint(coins, " ", asked); err != nil || string(r.Body) != want {
			t.Errorf("after %s: %s, %v, want %s", tt.path, r.Body, err, want)
		}
		if again := starts.Load() != before; tt.path != "/" && again != tt.new {
			t.Errorf("after %s the behaviour was made anew: %v", tt.path, again)
		}
	}
}

// TestFailedCallLeavesOthersAlone lets a call fail while an answer is held back. The next value
// must get that request, and give the answer without what the failed call did.
func TestFailedCallLeavesOthersAlone(t *testing.T) {
	var starts atomic.Int32
	b := open(t, memory(t, 10), with(actors.Kind{Name: testKind, New: func() any { return &purse{starts: &starts} }}))
	var waiting sync.WaitGroup
	waiting.Go(func() {
		if r, err := b.ask("a", "/wait"); err != nil || string(r.Body) != "0" {
			t.Errorf("held back, then answered %s, %v", r.Body, err)
		}
	})
	wait.Until(t, "the request is held back", func() bool { return starts.Load() == 1 })
	if _, err := b.ask("a", "/store-refuse"); !sameError(err, actors.Refuse(http.StatusConflict, "no", "No.")) {
		t.Error(err)
	}
	if _, err := b.ask("a", "/release"); err != nil {
		t.Error(err)
	}
	waiting.Wait()
	wait.Until(t, "the behaviour is made anew", func() bool {
		_, err := b.ask("a", "/refuse")
		return sameError(err, actors.Refuse(http.StatusConflict, "no", "No.")) && starts.Load() == 2
	})
	if r, err := b.ask("a", "/"); err != nil || !strings.HasPrefix(string(r.Body), "1 ") {
		t.Errorf("afterwards: %s, %v", r.Body, err)
	}
}

// TestStorageFromManyGoroutines uses the storage in many goroutines of a call, and in one that
// continues after the call.
func TestStorageFromManyGoroutines(t *testing.T) {
	var s script
	var log lines
	b := open(t, memory(t, 10), all(with(kind(&s)), func(c *actors.Config) { c.Logger = log.logger() }))
	const writers, each = 50, 20
	returned, late := make(chan struct{}), make(chan error)
	s.do(b, "a", func(c *actors.Context) error {
		var work sync.WaitGroup
		for n := range writers {
			work.Go(func() {
				for i := range each {
					key := fmt.Sprint(n, ".", i)
					if err := errors.Join(c.Storage().Put(key, []byte(key)), c.Send("x", i)); err != nil && !errors.Is(err, actors.ErrTurnSize) {
						t.Error(err)
					}
					if v, ok := c.Storage().Get(key); !ok || string(v) != key {
						t.Errorf("%q is stored under %s", v, key)
					}
				}
			})
		}
		work.Wait()
		go func() {
			<-returned
			for range 10 {
				_ = c.Storage().Put("late", nil)
			}
			late <- c.Broadcast("", "late")
		}()
		return nil
	})
	close(returned)
	if err := <-late; !errors.Is(err, actors.ErrTurnOver) {
		t.Errorf("storing after the call: %v", err)
	}
	if got := log.with("had returned"); len(got) != 1 || !strings.Contains(got[0], "failed_call_test.go:") {
		t.Errorf("the log has %q", got)
	}
	s.do(b, "a", func(c *actors.Context) error {
		if items, err := c.Storage().List(actors.ListOptions{}); err != nil || len(items) != writers*each {
			t.Errorf("%d items are stored, %v", len(items), err)
		}
		return nil
	})
}

// TestTransactionTakesBackWhatItSent sends before, in and after a transaction that fails. Only what
// was sent in it is undone.
func TestTransactionTakesBackWhatItSent(t *testing.T) {
	s := newTraces()
	b := open(t, memory(t, 10), with(kind(s)))
	st := b.connect(sub("a")).greeted()
	s.do(b, "a", func(c *actors.Context) error {
		no := errors.New("no")
		first := c.Broadcast("", "before")
		if err := c.Storage().Transaction(func(*actors.Storage) error { return errors.Join(everything(c), no) }); !errors.Is(err, no) {
			t.Errorf("the transaction returned %v", err)
		}
		return errors.Join(first, c.Broadcast("", "after"))
	})
	for _, want := range []string{`"before"`, `"after"`} {
		if e := st.next(); string(e.Data) != want {
			t.Errorf("the stream was sent %q %s, want %s", e.Name, e.Data, want)
		}
	}
	if n := s.seen.Load(); n != 0 {
		t.Errorf("%d alarms and calls came of it", n)
	}
}

// TestPanicIsReadable checks that the log has one line for each function of a panic.
func TestPanicIsReadable(t *testing.T) {
	var s script
	var log lines
	b := open(t, memory(t, 10), all(with(kind(&s)), func(c *actors.Config) { c.Logger = log.logger() }))
	var m map[string]int
	if err := s.turn(b, "a", func(*actors.Context) error { m["x"]++; return nil }); !errors.Is(err, actors.ErrFailed) {
		t.Error(err)
	}
	if got := log.with("assignment to entry in nil map"); len(got) != 1 || strings.Contains(got[0], `\n`) {
		t.Errorf("the log says %q", got)
	}
	at := log.with(" at ")
	if len(at) < 2 || !strings.Contains(at[0], "TestPanicIsReadable") || !strings.Contains(at[0], "failed_call_test.go:") ||
		!strings.Contains(at[len(at)-1], "script).Fetch") {
		t.Errorf("the log says where it was by %q", at)
	}
}

// BenchmarkFailedCall measures refusals, before and after the call has stored something.
func BenchmarkFailedCall(b *testing.B) {
	var starts atomic.Int32
	for _, path := range []string{"/refuse", "/store-refuse"} {
		b.Run(path[1:], func(b *testing.B) {
			sys := open(b, memory(b, 10), with(actors.Kind{Name: testKind, New: func() any { return &purse{starts: &starts} }}))
			for b.Loop() {
				if _, err := sys.ask("a", path); err == nil {
					b.Fatal("not refused")
				}
			}
		})
	}
}
