package sseclients

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// kilobyte is padding for large events.
var kilobyte = strings.Repeat("x", 1000)

// TestSlowClientIsDisconnected has three clients, one of which does not read. The other two get all events,
// before and after its stream is closed.
func TestSlowClientIsDisconnected(t *testing.T) {
	fronts(t, func(c *Config) { c.QueueEvents = 16 }, func(t *testing.T, f *front) {
		slow := f.connect("clientId=slow")
		_ = slow.conn.SetReadBuffer(4 << 10)
		good := []*peer{f.connect("clientId=a"), f.connect("clientId=b")}
		id, meanwhile := 0, 0
		deliver := func() {
			id++
			if _, err := f.Broadcast("e", kilobyte); err != nil {
				t.Fatalf("broadcast %d: %v", id, err)
			}
			for _, p := range good {
				p.expectEvent(id, strconv.Quote(kilobyte))
			}
		}
		wait.Until(t, "the slow client is disconnected", func() bool {
			deliver()
			meanwhile++
			ended := f.Stats().Ended
			return ended["slow"]+ended["overrun"] == 1
		})
		if meanwhile <= 16 {
			t.Errorf("cut after %d events", meanwhile)
		}
		deliver()
		if f.Len() != 2 {
			t.Errorf("%d clients", f.Len())
		}
	})
}

// TestSenderTooFast sends faster than a client reads. The sender gets errors, and all other events
// arrive.
func TestSenderTooFast(t *testing.T) {
	for name, send := range map[string]func(*front, any) error{
		"to one": func(f *front, data any) error { return f.SendEvent("a", "e", data) },
		"to all": func(f *front, data any) error { _, err := f.Broadcast("e", data); return err },
	} {
		t.Run(name, func(t *testing.T) {
			fronts(t, func(c *Config) { c.QueueEvents = 16 }, func(t *testing.T, f *front) {
				detachedOnly(t) // for portable streams, the engine does not report the backlog
				p := f.connect("clientId=a")
				accepted := 0
				for err := error(nil); err == nil; {
					if err = send(f, kilobyte); err == nil {
						accepted++
					} else if !errors.Is(err, ErrOverloaded) {
						t.Fatalf("after %d events: %v, %+v", accepted, err, f.Stats())
					}
				}
				for id := range accepted {
					p.expectEvent(id+1, strconv.Quote(kilobyte))
				}
				wait.Until(t, "there is room again", func() bool { return send(f, 1) == nil })
				p.expectEvent(accepted+1, "1")
				if s := f.Stats(); s.Overloaded == 0 || s.Events != uint64(accepted)+1 {
					t.Errorf("%+v after %d events", s, accepted+1)
				}
			})
		})
	}
}
