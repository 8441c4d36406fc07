package actors_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// TestAlarmSurvivesItsOwner kills the owner of rooms before their alarms are due. The alarms fire
// at other nodes, although nobody calls the rooms.
func TestAlarmSurvivesItsOwner(t *testing.T) {
	t.Parallel()
	s := newSleeper(nil)
	f := newKindCluster(t, kind(s), "n1", "n2", "n3")
	const rooms = 5
	names := f.rooms("n2", rooms)
	for wait := 500 * time.Millisecond; ; wait *= 2 {
		for _, room := range names {
			s.set(f.nodes["n1"], room, time.Now().Add(wait))
		}
		f.kill("n2")
		early := len(s.fires) == 0
		want := map[string]bool{}
		for _, room := range names {
			want[room] = true
		}
		for range rooms {
			r := s.nextAlarm(t)
			if !want[r.room] || r.RetryCount != 0 {
				t.Errorf("%+v, want one of %v", r, want)
			}
			delete(want, r.room)
		}
		if early { // otherwise the machine was too slow, and the test tries again
			return
		}
		f.start("n2")
		f.Ring("n1", "n2", "n3")
	}
}

// TestAlarmUnderWayWhenItsOwnerDies kills the owner of a room while its Alarm is running. What this
// call did has no effect, and another node repeats it.
func TestAlarmUnderWayWhenItsOwnerDies(t *testing.T) {
	t.Parallel()
	begun, release := make(chan struct{}), make(chan struct{})
	var calls atomic.Int32
	s := newSleeper(func(c *actors.Context, _ actors.AlarmInfo) error {
		fires := 0
		if _, err := c.Storage().GetJSON("fires", &fires); err != nil {
			return err
		}
		if err := c.Storage().PutJSON("fires", fires+1); err != nil {
			return err
		}
		if calls.Add(1) == 1 {
			close(begun)
			<-release
		}
		return nil
	})
	f := newKindCluster(t, kind(s), anyNodes(t)...)
	room := f.roomOf("n2")
	s.set(f.nodes["n1"], room, time.Now())
	<-begun
	f.kill("n2")
	close(release)
	for range 2 {
		s.nextAlarm(t)
	}
	s.do(f.nodes["n1"], room, func(c *actors.Context) error {
		fires := 0
		if _, err := c.Storage().GetJSON("fires", &fires); err != nil {
			return err
		}
		if at, set := c.Storage().GetAlarm(); fires != 1 || set {
			t.Errorf("fired %d times as the room knows, and is set for %v (%t)", fires, at, set)
		}
		return nil
	})
}
