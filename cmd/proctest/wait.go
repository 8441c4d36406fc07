package proctest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// Patience is the timeout of every wait. It is long, so that tests do not fail on a busy machine.
const Patience = 90 * time.Second

// Patient returns a context that ends after Patience.
func Patient(t testing.TB) context.Context { return patient(t, Patience) }

func patient(t testing.TB, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeoutCause(context.Background(), limit, fmt.Errorf("not within %v", limit))
	t.Cleanup(cancel)
	return ctx
}

// Eventually waits until check returns nil. After Patience, the test ends with the last error.
func Eventually(t testing.TB, what string, check func() error) {
	t.Helper()
	Within(t, Patience, what, check)
}

// Until is Eventually for a condition without an error.
func Until(t testing.TB, what string, done func() bool) {
	t.Helper()
	Eventually(t, what, func() error {
		if !done() {
			return errors.New("it is not so")
		}
		return nil
	})
}

// Within is Eventually with another timeout.
func Within(t testing.TB, limit time.Duration, what string, check func() error) {
	t.Helper()
	if err := nodes.Eventually(patient(t, limit), what, check); err != nil {
		t.Fatal(err)
	}
}
