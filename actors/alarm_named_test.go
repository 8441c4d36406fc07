package actors_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// TestAlarmsWithNames sets several alarms with names and one without, and opens the node again. The
// alarms must fire in the order of their times.
func TestAlarmsWithNames(t *testing.T) {
	store := memory(t, 10)
	s := newSleeper(nil)
	b := open(t, store, with(kind(s)))
	soon := time.Now().Add(100 * time.Millisecond)
	s.do(b, "a", func(c *actors.Context) error {
		st := c.Storage()
		return errors.Join(
			st.SetAlarm(soon.Add(50*time.Millisecond)),
			st.Schedule("first", soon, 0), st.Schedule("same", soon, 0), st.Schedule("never", soon, 0),
			st.Schedule("moved", time.Now(), 0), st.Schedule("moved", soon.Add(time.Millisecond), 0), st.Unschedule("never"),
			st.Schedule("late", soon.Add(time.Hour), 0),
		)
	})
	b.close()
	s = newSleeper(nil)
	b = open(t, store, with(kind(s)))
	var names []string
	for range 4 {
		names = append(names, s.nextAlarm(t).Name)
	}
	if want := []string{"first", "same", "moved", ""}; !slices.Equal(names, want) {
		t.Errorf("called %q, want %q", names, want)
	}
	s.do(b, "a", func(c *actors.Context) error {
		if left := slices.Collect(maps.Keys(c.Storage().Scheduled())); !slices.Equal(left, []string{"late"}) {
			return fmt.Errorf("%q are left", left)
		}
		if at, ok := c.Storage().GetAlarm(); ok {
			return fmt.Errorf("the alarm without a name is set for %v", at)
		}
		return c.Storage().DeleteAll()
	})
	wait.Until(t, "no alarm is left", func() bool {
		i, err := b.Info(ctx(t), test("a"))
		return err == nil && i.Alarm == "" && i.StoredItems == 0
	})
}

// TestRepeatingAlarm checks that a repeating alarm fires at its interval, and not at once for each
// time that it has missed.
func TestRepeatingAlarm(t *testing.T) {
	t.Parallel()
	s := newSleeper(nil)
	b := open(t, memory(t, 10), with(kind(s)))
	began := time.Now()
	s.do(b, "a", func(c *actors.Context) error {
		// The alarm has missed ten times already.
		return c.Storage().Schedule("tick", began.Add(-10*time.Second), time.Second)
	})
	for n := range 3 {
		if r := s.nextAlarm(t); r.Name != "tick" || time.Since(began) < time.Duration(n)*time.Second-time.Second {
			t.Errorf("call %d: %+v after %v", n+1, r, time.Since(began))
		}
	}
}

// TestAlarmsOutOfBounds checks that invalid alarms are refused.
func TestAlarmsOutOfBounds(t *testing.T) {
	t.Parallel()
	s := newSleeper(nil)
	b := open(t, memory(t, 10), with(kind(s)))
	later := time.Now().Add(time.Hour)
	s.do(b, "a", func(c *actors.Context) error {
		st := c.Storage()
		for i := range actors.MaxAlarms {
			if err := st.Schedule(fmt.Sprint(i), later, 0); err != nil {
				return err
			}
		}
		for what, got := range map[string]struct{ err, want error }{
			"one too many": {st.Schedule("x", later, 0), actors.ErrTurnSize},
			"no name":      {st.Schedule("", later, 0), actors.ErrBadAlarm},
			"too often":    {st.Schedule("0", later, time.Millisecond), actors.ErrBadAlarm},
			"replaced":     {st.Schedule("0", later, time.Minute), nil},
		} {
			if !errors.Is(got.err, got.want) {
				return fmt.Errorf("%s: %v, want %v", what, got.err, got.want)
			}
		}
		return nil
	})
}
