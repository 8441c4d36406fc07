package persistencetest

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/persistence"
)

type roomAlarm struct {
	room persistence.RoomKey
	at   int64
}

// sortedAlarms returns the alarms of rooms of one kind as a store yields them. It leaves out those
// with the time 0.
func sortedAlarms(all ...roomAlarm) []roomAlarm {
	slices.SortFunc(all, func(a, b roomAlarm) int {
		return cmp.Or(cmp.Compare(a.at, b.at), strings.Compare(a.room.Name, b.room.Name))
	})
	return slices.DeleteFunc(all, func(a roomAlarm) bool { return a.at == 0 })
}

// alarms returns the alarms that Alarms yields for until, at most limit.
func alarms(t *testing.T, s persistence.Store, until int64, limit int) []roomAlarm {
	t.Helper()
	var out []roomAlarm
	err := s.Alarms(until, func(key persistence.RoomKey, at int64) bool {
		out = append(out, roomAlarm{key, at})
		return len(out) < limit
	})
	if err != nil {
		t.Fatalf("alarms: %v", err)
	}
	return out
}

// checkAlarms fails unless the store has exactly these alarms, in this order. It also checks that
// Alarms does not yield an alarm before its time.
func checkAlarms(t *testing.T, s persistence.Store, want ...roomAlarm) {
	t.Helper()
	for i, w := range want {
		due := slices.IndexFunc(want, func(o roomAlarm) bool { return o.at >= w.at })
		if got := alarms(t, s, w.at-1, len(want)+1); !slices.Equal(got, want[:due]) {
			t.Fatalf("due before %d are %v, want %v", w.at, got, want[:due])
		}
		if got := alarms(t, s, w.at, i+1); !slices.Equal(got, want[:i+1]) {
			t.Fatalf("the first %d due at %d are %v, want %v", i+1, w.at, got, want[:i+1])
		}
	}
	if got := alarms(t, s, math.MaxInt64, len(want)+1); !slices.Equal(got, want) {
		t.Fatalf("alarms are %v, want %v", got, want)
	}
	if got := alarms(t, s, -1, 1); len(got) > 0 {
		t.Fatalf("alarms before the time 0 are %v, want none", got)
	}
}

// testAlarms sets, moves and removes alarms in all possible ways.
func testAlarms(t *testing.T, s persistence.Store) {
	a, b := newModelRoom(room("a")), newModelRoom(persistence.RoomKey{Kind: "kind", Name: "z"})
	c := newModelRoom(room("c"))
	checkAlarms(t, s)
	commit(t, s, a.turn(7, 0, alarmAt(50)))
	checkAlarms(t, s, roomAlarm{a.key, 50})
	// Rooms with the same time are sorted by kind and name, regardless of the order of the writes.
	commit(t, s, c.turn(7, 2, alarmAt(50), put(item("a", 1))), b.turn(7, 1, alarmAt(50)))
	checkAlarms(t, s, roomAlarm{b.key, 50}, roomAlarm{a.key, 50}, roomAlarm{c.key, 50})
	checkState(t, s, c.key, c.state(history))
	// Writes without an alarm don't change the alarm.
	commit(t, s, c.message(7), c.turn(7, 0, put(item("b", 1))), fenceWrite(a.key, 1))
	checkAlarms(t, s, roomAlarm{b.key, 50}, roomAlarm{a.key, 50}, roomAlarm{c.key, 50})
	// Times are sorted as numbers, not as texts. The largest possible time works, too.
	commit(t, s, a.turn(7, 0, alarmAt(256)), c.turn(7, 0, alarmAt(math.MaxInt64)))
	checkAlarms(t, s, roomAlarm{b.key, 50}, roomAlarm{a.key, 256}, roomAlarm{c.key, math.MaxInt64})
	// One alarm is moved twice in one batch. Another one is set to the same time again.
	commit(t, s, b.turn(7, 0, alarmAt(7)), b.turn(7, 1, alarmAt(300)), b.message(7), a.turn(7, 0, alarmAt(256)))
	checkAlarms(t, s, roomAlarm{a.key, 256}, roomAlarm{b.key, 300}, roomAlarm{c.key, math.MaxInt64})
	// Only the number of retries changes, and the time stays the same.
	commit(t, s, a.turn(7, 0, func(c *persistence.Change) { c.Alarm = &persistence.Alarm{At: 256, Retry: 3} }))
	checkState(t, s, b.key, b.state(history))
	if got := load(t, s, a.key).Alarm; got != (persistence.Alarm{At: 256, Retry: 3}) {
		t.Fatalf("alarm is %+v", got)
	}
	checkAlarms(t, s, roomAlarm{a.key, 256}, roomAlarm{b.key, 300}, roomAlarm{c.key, math.MaxInt64})
	// Alarms are removed, removed again, and removed and set in one batch.
	commit(t, s, c.turn(7, 0, alarmAt(0)), a.turn(7, 0, alarmAt(0)), a.turn(7, 0, alarmAt(1)))
	checkAlarms(t, s, roomAlarm{a.key, 1}, roomAlarm{b.key, 300})
	commit(t, s, c.turn(7, 0, alarmAt(0)), b.turn(7, 0, alarmAt(2)), b.turn(7, 0, alarmAt(0)))
	checkAlarms(t, s, roomAlarm{a.key, 1})
	checkState(t, s, b.key, b.state(history))
}

// testAlarmsOfSnapshots checks that a Copy or a Forget sets, moves or removes the alarm of a room.
func testAlarmsOfSnapshots(t *testing.T, s persistence.Store) {
	key, other := room("a"), newModelRoom(room("b"))
	commit(t, s, other.turn(7, 0, alarmAt(45)))
	always := roomAlarm{other.key, 45}
	items := snapshots(key)["other items"]
	for name, test := range map[string]struct {
		writes []persistence.Write
		want   int64 // time of the alarm; 0 for none
	}{
		"set":                {[]persistence.Write{snapshotWrite(key, 1, items)}, 40},
		"moved":              {[]persistence.Write{snapshotWrite(key, 1, items), snapshotWrite(key, 2, snapshots(key)["items alone"])}, 3},
		"kept":               {[]persistence.Write{snapshotWrite(key, 1, items), snapshotWrite(key, 2, items)}, 40},
		"removed by another": {[]persistence.Write{snapshotWrite(key, 1, items), snapshotWrite(key, 2, snapshots(key)["a short history"])}, 0},
		"removed by nothing": {[]persistence.Write{snapshotWrite(key, 1, items), snapshotWrite(key, 2, persistence.Snapshot{})}, 0},
		"ended":              {[]persistence.Write{snapshotWrite(key, 1, items), forgetWrite(key)}, 0},
		"ended and set":      {[]persistence.Write{snapshotWrite(key, 1, items), forgetWrite(key), newModelRoom(key).turn(7, 0, alarmAt(60))}, 60},
	} {
		want := sortedAlarms(always, roomAlarm{key, test.want})
		for _, w := range test.writes {
			commit(t, s, w)
		}
		t.Log(name)
		checkAlarms(t, s, want...)
		commit(t, s, forgetWrite(key))
		checkAlarms(t, s, always)
		commit(t, s, test.writes...) // in one batch
		checkAlarms(t, s, want...)
		commit(t, s, forgetWrite(key))
	}
}

// testAlarmsCallStore loads and writes rooms while Alarms is running. Alarms must not show these
// writes.
func testAlarmsCallStore(t *testing.T, s persistence.Store) {
	a, b, c := newModelRoom(room("a")), newModelRoom(room("b")), newModelRoom(room("c"))
	commit(t, s, a.turn(7, 1, alarmAt(1)), b.turn(7, 1, alarmAt(2)))
	var got []roomAlarm
	err := s.Alarms(10, func(key persistence.RoomKey, at int64) bool {
		got = append(got, roomAlarm{key, at})
		if key == a.key {
			commit(t, s, a.turn(7, 0, alarmAt(3)), b.turn(7, 0, alarmAt(0)), c.turn(7, 0, alarmAt(2)))
			checkState(t, s, b.key, b.state(history))
		}
		return true
	})
	if err != nil {
		t.Fatalf("alarms: %v", err)
	}
	if want := []roomAlarm{{a.key, 1}, {b.key, 2}}; !slices.Equal(got, want) {
		t.Fatalf("the walk saw %v, want %v", got, want)
	}
	checkAlarms(t, s, roomAlarm{c.key, 2}, roomAlarm{a.key, 3})
}

// checkFound fails unless Find finds the room by its object id, or doesn't find it if want is
// false.
func checkFound(t *testing.T, s persistence.Store, key persistence.RoomKey, want bool) {
	t.Helper()
	got, ok, err := s.Find(key.Kind, key.ObjectID())
	if err != nil {
		t.Fatalf("find %q: %v", key, err)
	}
	if ok != want || ok && got != key || !ok && got != (persistence.RoomKey{}) {
		t.Fatalf("found %q, %v, want %q, %v", got, ok, key, want)
	}
}

// testFind searches for rooms by their object ids, while the rooms are created and removed.
func testFind(t *testing.T, s persistence.Store) {
	nameless := persistence.RoomKey{Kind: "kind", Name: persistence.NewObjectID("kind")}
	for _, key := range []persistence.RoomKey{room("a"), {Kind: "kind", Name: "a"}, nameless} {
		for _, test := range []struct {
			what  string
			write persistence.Write
			want  bool
		}{
			{"nothing", forgetWrite(key), false},
			{"a fence", fenceWrite(key, 1), false},
			{"an empty snapshot", snapshotWrite(key, 2, persistence.Snapshot{}), false},
			{"a message", write(key, epoch7, 1), true},
			{"another", write(key, epoch7, 2), true},
			{"a fence besides", fenceWrite(key, 3), true},
			{"a snapshot", snapshotWrite(key, 4, snapshots(key)["more than is kept"]), true},
			{"a snapshot without messages", snapshotWrite(key, 5, snapshots(key)["an alarm alone"]), true},
			{"an empty snapshot instead", snapshotWrite(key, 6, persistence.Snapshot{}), false},
			{"a turn without a message", newModelRoom(key).turn(7, 0), true},
			{"a removal", forgetWrite(key), false},
			{"a snapshot after a removal", snapshotWrite(key, 7, snapshots(key)["items alone"]), true},
		} {
			t.Log(test.what)
			commit(t, s, test.write)
			checkFound(t, s, key, test.want)
		}
		commit(t, s, forgetWrite(key), write(key, epoch7, 1)) // in one batch
		checkFound(t, s, key, true)
	}
	// Find finds nothing for an id of another kind, an id without a room, or a text that is no id.
	a := room("a").ObjectID()
	for _, test := range []struct{ kind, id string }{
		{"kind", a}, {"other", a}, {"", a}, {"room\x00", a}, {"room", ""}, {"room", "a"}, {"room", a[:63]}, {"room", a + "0"},
		{"room", room("b").ObjectID()}, {"kind", persistence.NewObjectID("kind")},
	} {
		if got, ok, err := s.Find(test.kind, test.id); ok || err != nil {
			t.Errorf("%q of kind %q: found %q, %v, %v", test.id, test.kind, got, ok, err)
		}
	}
	// Find has not created any rooms.
	if got := list(t, s, persistence.RoomKey{}, 10); len(got) != 3 {
		t.Errorf("rooms are %v", got)
	}
}
