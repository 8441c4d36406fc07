package memory

import (
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestReservationsExpire(t *testing.T) {
	g := NewGuard(1000)
	g.record(600)
	if !g.TryReserve(150, Short) || g.TryReserve(1, Short) || !g.TryReserve(1, Exhausted) {
		t.Error("with 75 % used or reserved, want space below Exhausted and none below Short")
	}
	if g.record(600); g.TryReserve(1, Short) {
		t.Error("the reservation has expired at the first measurement, want the second")
	}
	if g.record(600); !g.TryReserve(1, Short) {
		t.Error("the reservation has outlasted two measurements")
	}
}

func TestReserveRefuses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, began := NewGuard(1000), time.Now()
		g.SetOutside(200)
		if g.record(600); g.Reserve(1, Short) || time.Since(began) != 0 {
			t.Error("with 80 % in use, want a refusal at once")
		}
		if g.TryReserve(100, Exhausted); g.Reserve(1, Exhausted) || time.Since(began) != reserveTimeout {
			t.Error("without measurements, want a refusal after the timeout")
		}
		if g.Refused() != 2 {
			t.Errorf("%d refusals were counted, want 2", g.Refused())
		}
	})
}

// TestGuardFollowsTheHeap fills the real heap until the guard refuses, and then lets go of it. The
// guard has to notice that, although nothing else starts a collection.
func TestGuardFollowsTheHeap(t *testing.T) {
	const limit, part = 64 << 20, 1 << 20
	g := NewGuard(limit)
	var running sync.WaitGroup
	running.Go(func() { g.Run(t.Context()) })
	t.Cleanup(running.Wait)
	var held [][]byte
	for g.Used() <= Short && len(held) < limit/part {
		if g.Reserve(part, Short) {
			held = append(held, make([]byte, part))
		}
	}
	if share := Level(len(held)*part) / limit; share < 0.4 || share > Full {
		t.Errorf("the guard has allowed %.2f of the limit, want nearly %.2f", share, Short)
	}
	runtime.KeepAlive(held)
	for measured := g.Measured(); g.Used() > Short; measured = g.Measured() {
		<-measured
	}
}

func TestNilHasNoLimit(t *testing.T) {
	var g *Guard
	g.SetOutside(1 << 40)
	if !g.Reserve(1<<30, Short) || !g.Below(Short) || g.Refused() != 0 {
		t.Error("a nil guard has refused")
	}
}
