package kafka

import (
	"bytes"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// TestOutage checks that attempts that fail and succeed by turns are one outage. It is over when
// nothing has failed for a while.
func TestOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		o := outage{log: slog.New(slog.NewTextHandler(&log, nil)), what: "trouble"}
		says := func(what string, begun, over int) {
			t.Helper()
			if strings.Count(log.String(), "outage: trouble") != begun || strings.Count(log.String(), "outage over: trouble") != over {
				t.Errorf("%s:\n%s", what, log.String())
			}
		}
		o.record(nil)
		says("nothing failed", 0, 0)
		for range 50 {
			o.record(errors.New("boom"))
			o.record(nil)
			time.Sleep(recoveryTime / 2)
		}
		o.record(nil)
		says("some fail", 1, 0)
		time.Sleep(recoveryTime / 2)
		o.record(nil)
		o.record(nil)
		says("none fails any more", 1, 1)
		o.record(errors.New("boom"))
		says("another one", 2, 1)
	})
}
