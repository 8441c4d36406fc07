package replica

import (
	"sync/atomic"
	"testing"
	"time"
)

func TestBudget(t *testing.T) {
	var none *Budget
	none.Add(1 << 40)
	if none.IdleTimeout(time.Minute) != time.Minute || !none.Wait(nil, func() bool { return true }) {
		t.Error("without a budget there is a bound")
	}
	for _, c := range []struct {
		used       int64
		rest       time.Duration
		own, serve bool
	}{
		{0, time.Minute, true, true},
		{500, time.Minute, true, true},
		{575, 30 * time.Second, true, true},
		{700, 0, true, true},
		{750, 0, false, true},
		{999, 0, false, true},
		{1000, 0, false, false},
		{2000, 0, false, false},
	} {
		b := NewBudget(1000, nil)
		b.Add(c.used)
		if rest := b.IdleTimeout(time.Minute).Round(time.Second); rest != c.rest {
			t.Errorf("with %d used a room may rest for %v, want %v", c.used, rest, c.rest)
		}
		stopped := make(chan struct{})
		close(stopped) // so that Wait returns at once
		for _, own := range []bool{true, false} {
			want := c.serve
			if own {
				want = c.own
			}
			if got := b.Wait(stopped, func() bool { return own }); got != want {
				t.Errorf("with %d used a room is read: %v, want %v; owned here: %v", c.used, got, want, own)
			}
		}
	}
}

// TestBudgetWait checks that a room that waits for memory gets it when other rooms give memory
// back.
func TestBudgetWait(t *testing.T) {
	b := NewBudget(1000, nil)
	b.Add(999)
	var looks atomic.Int32
	got := b.Wait(nil, func() bool {
		if looks.Add(1) == 2 {
			b.Add(-899)
		}
		return true
	})
	if !got || b.Used() != 100 {
		t.Errorf("got memory: %v, with %d used", got, b.Used())
	}
}

// TestBudgetReserve checks that rooms which are read at the same time don't use more memory than there
// is, once it is known how large they are.
func TestBudgetReserve(t *testing.T) {
	b := NewBudget(1000, nil)
	if b.Moves() < 100 {
		t.Errorf("%d small rooms may be handed over at the same time", b.Moves())
	}
	b.Read(0, 100)
	reserved := 0
	for {
		if _, ok := b.Reserve(true); !ok {
			break
		}
		reserved++
	}
	if reserved != 8 { // three quarters are used then
		t.Errorf("%d rooms of 100 bytes are read at the same time, want 8", reserved)
	}
	if got := b.Moves(); got != 2 {
		t.Errorf("%d rooms of 100 bytes are handed over at the same time, want 2", got)
	}
}
