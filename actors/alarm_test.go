package actors_test

import (
	"errors"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// sleeper is a behaviour that reports its alarms to a test.
type sleeper struct {
	*script
	fires chan firing
	alarm alarmer // called when an alarm fires; may be nil
}

// firing describes a call of Alarm.
type firing struct {
	actors.AlarmInfo
	room string
	at   time.Time
}

func newSleeper(alarm alarmer) *sleeper {
	return &sleeper{script: new(script), fires: make(chan firing, 1000), alarm: alarm}
}

// Alarm implements actors.Alarmer.
func (s *sleeper) Alarm(c *actors.Context, a actors.AlarmInfo) error {
	defer func() { s.fires <- firing{a, c.Name(), time.Now()} }()
	if s.alarm == nil {
		return nil
	}
	return s.alarm(c, a)
}

// nextAlarm waits for the next alarm.
func (s *sleeper) nextAlarm(t testing.TB) firing {
	t.Helper()
	select {
	case r := <-s.fires:
		return r
	case <-time.After(wait.Timeout):
		t.Fatal("no alarm fires")
		return firing{}
	}
}

// set sets the alarm of a room.
func (s *sleeper) set(b *testNode, room string, at time.Time) {
	b.t.Helper()
	s.do(b, room, func(c *actors.Context) error { return c.Storage().SetAlarm(at) })
}

// alarmOf returns the time for which the alarm of a room is set.
func (s *sleeper) alarmOf(b *testNode, room string) (at time.Time) {
	b.t.Helper()
	s.do(b, room, func(c *actors.Context) error {
		at, _ = c.Storage().GetAlarm()
		return nil
	})
	return at
}

func TestAlarm(t *testing.T) {
	s := newSleeper(func(c *actors.Context, _ actors.AlarmInfo) error {
		if at, ok := c.Storage().GetAlarm(); ok {
			t.Errorf("while it fires an alarm is set for %v", at)
		}
		return errors.Join(c.Storage().Put("fired", nil), c.Broadcast("fired", 1))
	})
	b := open(t, memory(t, 10), with(kind(s)))
	st := b.connect(sub("a")).greeted()
	at := time.Now().Add(60 * time.Millisecond)
	s.set(b, "a", at)
	if got := s.alarmOf(b, "a"); !got.Equal(at.Truncate(time.Millisecond)) {
		t.Errorf("set for %v, want %v", got, at)
	}
	r := s.nextAlarm(t)
	if r.at.Before(at.Truncate(time.Millisecond)) || !r.Scheduled.Equal(at.Truncate(time.Millisecond)) || r.RetryCount != 0 {
		t.Errorf("%+v of an alarm for %v", r, at)
	}
	if e := st.next(); e.Name != "fired" {
		t.Errorf("the stream was sent %q", e.Name)
	}
	s.do(b, "a", func(c *actors.Context) error { wants(t, c.Storage(), map[string]string{"fired": ""}); return nil })
	if got := s.alarmOf(b, "a"); !got.IsZero() {
		t.Errorf("afterwards one is set for %v", got)
	}
	for _, past := range []time.Time{time.Now(), time.Now().Add(-time.Hour), {}, time.Unix(0, 1)} {
		s.set(b, "a", past)
		if r := s.nextAlarm(t); r.Scheduled.After(time.Now()) {
			t.Errorf("%+v of an alarm for %v", r, past)
		}
	}
}

// TestAlarmIsReplaced moves some alarms and deletes others. When the last alarm has fired, the
// deleted ones must not have fired before.
func TestAlarmIsReplaced(t *testing.T) {
	t.Parallel()
	s := newSleeper(nil)
	b := open(t, memory(t, 10), with(kind(s)))
	now := time.Now()
	soon, later, last := now.Add(time.Second), now.Add(1100*time.Millisecond), now.Add(1200*time.Millisecond)
	for room, do := range map[string]func(*actors.Storage) error{
		"later":   func(st *actors.Storage) error { return errors.Join(st.SetAlarm(soon), st.SetAlarm(later)) },
		"sooner":  func(st *actors.Storage) error { return errors.Join(st.SetAlarm(now.Add(time.Hour)), st.SetAlarm(soon)) },
		"deleted": func(st *actors.Storage) error { return errors.Join(st.SetAlarm(soon), st.DeleteAlarm()) },
		"cleared": func(st *actors.Storage) error { return errors.Join(st.SetAlarm(soon), st.DeleteAll()) },
		"last":    func(st *actors.Storage) error { return st.SetAlarm(last) },
	} {
		s.do(b, room, func(c *actors.Context) error { return do(c.Storage()) })
	}
	for room, do := range map[string]func(*actors.Storage) error{
		"moved-later":   func(st *actors.Storage) error { return st.SetAlarm(later) },
		"then-deleted":  (*actors.Storage).DeleteAlarm,
		"then-cleared":  (*actors.Storage).DeleteAll,
		"then-rejected": func(st *actors.Storage) error { return undone(st, (*actors.Storage).DeleteAlarm) },
	} {
		s.set(b, room, soon)
		s.do(b, room, func(c *actors.Context) error { return do(c.Storage()) })
	}
	want := map[string]time.Time{"later": later, "sooner": soon, "moved-later": later, "then-rejected": soon, "last": last}
	for range want {
		r := s.nextAlarm(t)
		at, wanted := want[r.room]
		if !wanted || !r.Scheduled.Equal(at.Truncate(time.Millisecond)) {
			t.Errorf("%+v, want it at %v, %v", r, at, wanted)
		}
	}
	if len(s.fires) > 0 {
		t.Errorf("%+v fired besides", <-s.fires)
	}
}

// TestAlarmIsMovedWhileItIsDue lets an alarm become due during a call that moves it. It must not
// fire for the old time.
func TestAlarmIsMovedWhileItIsDue(t *testing.T) {
	s := newSleeper(nil)
	b := open(t, memory(t, 10), with(kind(s)))
	later := time.Now().Add(time.Hour)
	for delay := 20 * time.Millisecond; ; delay *= 2 {
		g, room, moved := newGate(), delay.String(), make(chan error, 1)
		soon := time.Now().Add(delay)
		s.set(b, room, soon)
		go func() {
			moved <- s.turn(b, room, func(c *actors.Context) error {
				_ = g.pass()
				return c.Storage().SetAlarm(later)
			})
		}()
		wait.Until(t, "the call is under way", func() bool { return g.waiting.Load() == 1 })
		early := time.Now().Before(soon)
		s.set(b, "other", soon.Add(time.Millisecond))
		for r := s.nextAlarm(t); r.room != "other"; r = s.nextAlarm(t) {
			if early {
				t.Errorf("%+v in the middle of a call", r)
			}
		}
		close(g.opened)
		if err := <-moved; err != nil {
			t.Fatal(err)
		}
		if got := s.alarmOf(b, room); !got.Equal(later.Truncate(time.Millisecond)) || len(s.fires) > 0 {
			t.Errorf("%d alarms fired, and one is set for %v, want %v", len(s.fires), got, later)
		}
		if early { // otherwise the machine was too slow, and the test tries again
			return
		}
	}
}

// TestAlarmSetsAnother checks alarms that set the next alarm when they fire.
func TestAlarmSetsAnother(t *testing.T) {
	t.Parallel()
	n := 0
	s := newSleeper(func(c *actors.Context, _ actors.AlarmInfo) error {
		if n++; n == 5 {
			return nil
		}
		return errors.Join(c.Storage().PutJSON("n", n), c.Storage().SetAlarm(time.Now().Add(time.Duration(n)*time.Millisecond)))
	})
	b := open(t, memory(t, 10), all(with(kind(s)), idle(time.Millisecond)))
	s.set(b, "a", time.Now())
	for range 5 {
		if r := s.nextAlarm(t); r.RetryCount != 0 {
			t.Errorf("%+v", r)
		}
	}
	s.do(b, "a", func(c *actors.Context) error { wants(t, c.Storage(), map[string]string{"n": "4"}); return nil })
}
