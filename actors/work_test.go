package actors_test

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// worker is a behaviour with work that has many steps, and that is resumed after the node was
// closed.
type worker struct {
	script
	steps int
	begun sync.Map      // names of work that was resumed
	stop  chan struct{} // the work waits after its first step until this is closed; may be nil
}

func (w *worker) answer(c *actors.Context) error {
	return c.Go("answer", func(work *actors.Work) error {
		for done := false; !done; {
			err := work.Do(func(c *actors.Context) error {
				var n int
				if _, err := c.Storage().GetJSON("n", &n); err != nil {
					return err
				}
				if done = n == w.steps; done {
					return nil
				}
				return errors.Join(c.Storage().PutJSON("n", n+1), c.Broadcast("token", n))
			})
			if err != nil {
				return err
			}
			if w.stop != nil {
				<-w.stop
				w.stop = nil
			}
		}
		return nil
	})
}

// ResumeWork implements actors.WorkResumer.
func (w *worker) ResumeWork(c *actors.Context, name string) error {
	w.begun.Store(name, true)
	return w.answer(c)
}

func keeps(history int) func(*actors.Config) { return func(c *actors.Config) { c.History = history } }

// tokens checks that the room has sent each token once and in order.
func tokens(t *testing.T, b *testNode, want int) {
	t.Helper()
	wait.Until(t, "all tokens are there", func() bool {
		h, err := b.History(ctx(t), test("a"))
		return err == nil && len(h) == want
	})
	h, _ := b.History(ctx(t), test("a"))
	for i, r := range h {
		if string(r.Data) != fmt.Sprint(i) {
			t.Errorf("message %d is %s", i, r.Data)
		}
	}
}

// TestWorkBesideTheRoom runs work that calls its room many times. Meanwhile the room must answer
// other calls, and later it must go to sleep.
func TestWorkBesideTheRoom(t *testing.T) {
	w := &worker{steps: 100, stop: make(chan struct{})}
	b := open(t, memory(t, 100), all(with(kind(w)), keeps(100), idle(10*time.Millisecond)))
	w.do(b, "a", w.answer)
	wait.Until(t, "the first token is there", func() bool {
		h, err := b.History(ctx(t), test("a"))
		return err == nil && len(h) == 1
	})
	w.do(b, "a", func(c *actors.Context) error {
		if err := w.answer(c); !errors.Is(err, actors.ErrWorkName) {
			return fmt.Errorf("work of the same name: %w", err)
		}
		return nil
	})
	close(w.stop)
	tokens(t, b, w.steps)
	b.sleeps()
	w.do(b, "a", func(c *actors.Context) error { // the name is free again
		return c.Go("answer", func(*actors.Work) error { return nil })
	})
	if _, again := w.begun.Load("answer"); again {
		t.Error("work that had ended was resumed")
	}
}

// TestWorkIsResumed closes a node in the middle of some work. The next node must continue it.
func TestWorkIsResumed(t *testing.T) {
	store := memory(t, 100)
	w := &worker{steps: 60, stop: make(chan struct{})}
	b := open(t, store, all(with(kind(w)), keeps(100)))
	w.do(b, "a", w.answer)
	wait.Until(t, "the first token is there", func() bool {
		h, err := b.History(ctx(t), test("a"))
		return err == nil && len(h) == 1
	})
	b.close()
	close(w.stop)
	next := &worker{steps: 60}
	b = open(t, store, all(with(kind(next)), keeps(100)))
	next.do(b, "a", func(*actors.Context) error { return nil }) // wakes the room
	tokens(t, b, next.steps)
	if _, resumed := next.begun.Load("answer"); !resumed {
		t.Error("the behaviour was not told of the work")
	}
}

// TestWorkFails lets a step return an error, and other work panic. The room must continue to work,
// and the step must have no effect.
func TestWorkFails(t *testing.T) {
	var s script
	b := open(t, memory(t, 10), with(kind(&s)))
	no, result := errors.New("no"), make(chan error, 1)
	s.do(b, "a", func(c *actors.Context) error {
		return errors.Join(c.Go("panics", func(*actors.Work) error { panic("no") }), c.Go("fails", func(w *actors.Work) error {
			result <- w.Do(func(c *actors.Context) error { return errors.Join(c.Broadcast("x", 1), no) })
			return nil
		}))
	})
	if err := <-result; !errors.Is(err, no) {
		t.Errorf("a step failed with %v, want what it returned", err)
	}
	wait.Until(t, "both names are free", func() bool {
		return s.turn(b, "a", func(c *actors.Context) error {
			idle := func(*actors.Work) error { return nil }
			return errors.Join(c.Go("panics", idle), c.Go("fails", idle))
		}) == nil
	})
	if h, err := b.History(ctx(t), test("a")); err != nil || len(h) != 0 {
		t.Errorf("history %v, %v", h, err)
	}
}

// TestWorkIsBounded starts more work than a room may have.
func TestWorkIsBounded(t *testing.T) {
	var s script
	b := open(t, memory(t, 10), with(kind(&s)))
	stop := make(chan struct{})
	defer close(stop)
	s.do(b, "a", func(c *actors.Context) error {
		for i := range actors.MaxWork {
			if err := c.Go(fmt.Sprint(i), func(*actors.Work) error { <-stop; return nil }); err != nil {
				return err
			}
		}
		if err := c.Go("one more", func(*actors.Work) error { return nil }); !errors.Is(err, actors.ErrWorkSize) {
			return fmt.Errorf("one more: %w", err)
		}
		return nil
	})
}
