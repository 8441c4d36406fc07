package room

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
)

// TestDispatcherIsBounded schedules more mailboxes than there may be workers. All of them must run,
// and no worker may be left in the end.
func TestDispatcherIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDispatcher()
		for _, round := range []string{"new", "with idle workers", "closed"} {
			if round == "closed" {
				d.close()
			}
			var begun atomic.Int32
			proceed := make(chan struct{})
			for range 3 * maxWorkers {
				d.Schedule(func() {
					begun.Add(1)
					<-proceed
				})
			}
			synctest.Wait()
			atOnce := begun.Load()
			close(proceed)
			if synctest.Wait(); atOnce != maxWorkers || begun.Load() != 3*maxWorkers {
				t.Errorf("%s: %d ran at once and %d in all, want %d and %d", round, atOnce, begun.Load(), maxWorkers, 3*maxWorkers)
			}
		}
	})
}
