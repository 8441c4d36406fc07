// Package wait is for Parlor's own use: it waits for conditions that no event reports. The tests of
// all packages use it, and so do the tools that start nodes. A wait that fails names its step and says
// what was missing.
package wait

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Timeout ends every wait of a test. It is long, so that tests do not fail on a busy machine.
const Timeout = 90 * time.Second

// The pause between two checks grows, so that a long wait leaves the CPU to what it waits for.
const (
	firstPause   = time.Millisecond
	longestPause = 20 * time.Millisecond
)

// Test is the part of testing.TB that this package needs.
type Test interface {
	Helper()
	Fatal(args ...any)
	Cleanup(func())
}

// Poll calls check until it returns nil. If ctx ends first, the error has the name of the step and
// the last error of check.
func Poll(ctx context.Context, step string, check func() error) error {
	var missing error
	for pause := firstPause; ; pause = min(pause+pause/8, longestPause) {
		err := check()
		if err == nil {
			return nil
		}
		if missing == nil || ctx.Err() == nil { // later errors may only report the end of ctx
			missing = err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s: %w (%w)", step, missing, context.Cause(ctx))
		case <-time.After(pause):
		}
	}
}

// Eventually waits until check returns nil. After Timeout, the test ends with the last error.
func Eventually(t Test, step string, check func() error) {
	t.Helper()
	Within(t, Timeout, step, check)
}

// Until is Eventually for a condition that is true or false.
func Until(t Test, step string, done func() bool) {
	t.Helper()
	Eventually(t, step, func() error {
		if !done() {
			return errors.New("the condition is false")
		}
		return nil
	})
}

// Within is Eventually with another timeout.
func Within(t Test, timeout time.Duration, step string, check func() error) {
	t.Helper()
	ctx, cancel := after(timeout)
	defer cancel()
	if err := Poll(ctx, step, check); err != nil {
		t.Fatal(err)
	}
}

// Context returns a context that ends after Timeout. It also works while the test cleans up.
func Context(t Test) context.Context {
	ctx, cancel := after(Timeout)
	t.Cleanup(cancel)
	return ctx
}

func after(timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(context.Background(), timeout, fmt.Errorf("not within %v", timeout))
}
