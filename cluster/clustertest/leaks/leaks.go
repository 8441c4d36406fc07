// Package leaks is for Parlor's own use: it finds goroutines that a package's tests have left behind.
package leaks

import (
	"fmt"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"
)

// timeout is how long goroutines may take to end after the last test. Those of memberlist may need
// a few seconds to finish a probe.
const timeout = 15 * time.Second

// Main is for TestMain. It runs the tests and ends the process. It reports an error if a test has
// failed, or if there are goroutines left that the options do not exclude.
func Main(m *testing.M, options ...goleak.Option) {
	code := m.Run()
	if code == 0 {
		code = findLeaks(options)
	}
	os.Exit(code)
}

func findLeaks(options []goleak.Option) int {
	deadline := time.Now().Add(timeout)
	for {
		err := goleak.Find(options...)
		switch {
		case err == nil:
			return 0
		case time.Now().After(deadline):
			fmt.Fprintln(os.Stderr, "goroutines were left behind:", err)
			return 1
		}
	}
}
