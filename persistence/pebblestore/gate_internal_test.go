package pebblestore

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/parlor-sse/parlor/persistence"
)

// TestGateClose checks that close waits for all running calls, and that later calls are refused.
func TestGateClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGate()
		for range 2 {
			if err := g.enter(); err != nil {
				t.Fatal(err)
			}
		}
		closed := false
		go func() {
			if err := g.close(); err != nil {
				t.Error(err)
			}
			closed = true
		}()
		synctest.Wait()
		if err := g.enter(); !errors.Is(err, persistence.ErrClosed) {
			t.Errorf("enter: %v, want ErrClosed", err)
		}
		if err := g.close(); !errors.Is(err, persistence.ErrClosed) {
			t.Errorf("second close: %v, want ErrClosed", err)
		}
		g.leave()
		synctest.Wait()
		if closed {
			t.Error("close did not wait for the second call")
		}
		g.leave()
		synctest.Wait()
		if !closed {
			t.Error("close still waits")
		}
	})
}
