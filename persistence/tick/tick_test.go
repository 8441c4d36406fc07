package tick_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parlor-sse/parlor/persistence/tick"
)

// TestLoopsWakeTogether wants loops that began at different times, one of them with a longer
// interval, to wake the process at the same six moments.
func TestLoopsWakeTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const short, long = 200 * time.Millisecond, 600 * time.Millisecond
		start := time.Now()
		var woke sync.Map
		var loops sync.WaitGroup
		for i, interval := range []time.Duration{short, short, long} {
			loops.Go(func() {
				time.Sleep(time.Duration(i) * 37 * time.Millisecond)
				for time.Since(start) < 2*long {
					woke.Store((<-tick.Next(interval)).Sub(start), true)
				}
			})
		}
		loops.Wait()
		moments := 0
		woke.Range(func(any, any) bool { moments++; return true })
		if moments != 6 {
			t.Errorf("the loops woke the process at %d moments, want 6", moments)
		}
	})
}

func TestTimeoutsAreSharedAndNeverEarly(t *testing.T) {
	for timeout, tolerance := range map[time.Duration]time.Duration{
		50 * time.Millisecond: 10 * time.Millisecond, 10 * time.Second: 100 * time.Millisecond,
	} {
		synctest.Test(t, func(t *testing.T) {
			timeouts := tick.NewTimeouts(t.Context(), timeout)
			contexts := map[context.Context]bool{}
			var requests sync.WaitGroup
			for range 100 {
				ctx, began := timeouts.Context(), time.Now()
				contexts[ctx] = true
				requests.Go(func() {
					<-ctx.Done()
					if took := time.Since(began); took < timeout || took > timeout+tolerance {
						t.Errorf("a timeout of %v ended after %v", timeout, took)
					}
				})
				time.Sleep(tolerance / 20)
			}
			if requests.Wait(); len(contexts) != 5 {
				t.Errorf("100 requests got %d contexts, want 5", len(contexts))
			}
		})
	}
}

func TestTimeoutsEndWithTheirParent(t *testing.T) {
	parent, cancel := context.WithCancel(t.Context())
	timeouts := tick.NewTimeouts(parent, time.Hour)
	before := timeouts.Context()
	if cancel(); before.Err() == nil || timeouts.Context().Err() == nil {
		t.Error("a context outlives its parent")
	}
}
