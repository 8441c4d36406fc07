package wait_test

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// recorder is a test that records its failure and goes on.
type recorder struct {
	*testing.T
	failure string
}

func (r *recorder) Fatal(args ...any) { r.failure = fmt.Sprint(args...) }

func TestFailureNamesTheStepAndWhatWasMissing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &recorder{T: t}
		wait.Eventually(r, "three members", func() error { return errors.New("there are two") })
		if want := "three members: there are two (not within 1m30s)"; r.failure != want {
			t.Errorf("got %q, want %q", r.failure, want)
		}
	})
}

func TestWaitEndsWithTheFirstSuccess(t *testing.T) {
	checks := 0
	wait.Until(t, "the third check", func() bool { checks++; return checks >= 3 })
	if checks != 3 {
		t.Errorf("got %d checks, want 3", checks)
	}
}
