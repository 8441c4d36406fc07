package persistencetest

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/persistence"
)

func testLife(t *testing.T, s persistence.Store) {
	life := s.Life()
	if life.Epoch == 0 || len(life.Past) != 0 {
		t.Fatalf("first life is %+v, want an epoch and no past", life)
	}
}

func testEmptyRoom(t *testing.T, s persistence.Store) {
	commit(t, s, write(room("a"), epoch7, 1), write(room("abc"), epoch7, 1))
	st := load(t, s, room("ab"))
	if !reflect.DeepEqual(st, &persistence.State{}) {
		t.Fatalf("unknown room is %+v, want a zero state", st)
	}
}

func testHistory(t *testing.T, s persistence.Store) {
	key := room("a")
	for seq := uint64(1); seq <= 3*history+1; seq++ {
		commit(t, s, write(key, epoch7, seq))
		checkHistory(t, s, key, records(key, 7, max(history, seq)-history+1, seq))
	}
	checkHistory(t, s, room("b"), nil)
}

func testHistoryOfOneBatch(t *testing.T, s persistence.Store) {
	key := room("a")
	commit(t, s, writes(key, epoch7, 1, 4)...)
	checkHistory(t, s, key, records(key, 7, 1, 4))
	commit(t, s, writes(key, epoch7, 5, 100)...)
	checkHistory(t, s, key, records(key, 7, 91, 100))
}

// testLateStart continues a room after a gap, as a replica does that has caught up. The history
// must begin after the gap.
func testLateStart(t *testing.T, s persistence.Store) {
	key := room("a")
	commit(t, s, writes(key, epoch7, 1, 5)...)
	commit(t, s, writes(key, epoch7, 501, 503)...)
	checkHistory(t, s, key, records(key, 7, 501, 503))
	commit(t, s, writes(key, epoch7, 504, 520)...)
	checkHistory(t, s, key, records(key, 7, 511, 520))
}

func testLineage(t *testing.T, subject Subject) {
	s := subject.Open(t, 30)
	defer closeStore(t, s)
	key := room("a")
	var lineage persistence.Lineage
	var want []persistence.Record
	for seq := uint64(1); seq <= 2*persistence.MaxSpans; seq++ {
		epoch := 10 * seq
		lineage = lineage.Begin(epoch, seq)
		commit(t, s, write(key, lineage, seq))
		want = append(want, record(key, epoch, seq))
		st := load(t, s, key)
		if !slices.Equal(st.Lineage, lineage) {
			t.Fatalf("lineage is %v, want %v", st.Lineage, lineage)
		}
		// The history may have messages that are older than the lineage.
		checkHistory(t, s, key, want[max(0, len(want)-30):])
	}
}

func testKeys(t *testing.T, s persistence.Store) {
	key := room("a")
	entry := func(slot uint32, seq uint64) persistence.KeyEntry {
		return keyAt(slot, persistence.Position{Epoch: 7, Seq: seq})
	}
	entered := func(slot uint32, seq uint64) persistence.Write {
		return withKey(write(key, epoch7, seq), entry(slot, seq))
	}
	commit(t, s, entered(0, 1), write(key, epoch7, 2), entered(999, 3))
	checkKeys(t, s, key, entry(0, 1), entry(999, 3))
	commit(t, s, entered(0, 4))
	checkKeys(t, s, key, entry(0, 4), entry(999, 3))
	// One slot is used twice in a batch, and more messages follow than the history keeps.
	commit(t, s, entered(5, 5), entered(5, 6), entered(6, 7))
	commit(t, s, writes(key, epoch7, 8, 40)...)
	checkKeys(t, s, key, entry(0, 4), entry(5, 6), entry(6, 7), entry(999, 3))
	checkKeys(t, s, room("b"))
}

func testManyRooms(t *testing.T, s persistence.Store) {
	keys := []persistence.RoomKey{room("a"), room("b"), room("a.b"), {Kind: "rooma", Name: "a"}, {Kind: "roo", Name: "ma"}}
	for first := uint64(1); first < 30; first += 3 {
		var batch []persistence.Write
		for seq := first; seq < first+3; seq++ {
			for i, key := range keys {
				if seq <= uint64(6*(i+1)) { // some rooms get no more messages
					batch = append(batch, write(key, epoch7, seq))
				}
			}
		}
		commit(t, s, batch...)
	}
	for i, key := range keys {
		last := uint64(6 * (i + 1))
		checkHistory(t, s, key, records(key, 7, max(10, last)-9, last))
	}
}

func testInvalidRoom(t *testing.T, s persistence.Store) {
	for _, key := range []persistence.RoomKey{{}, {Kind: "room"}, {Name: "a"}, room("a\x00b")} {
		if _, err := s.Load(key); !errors.Is(err, persistence.ErrInvalid) {
			t.Errorf("load of %q: %v, want ErrInvalid", key, err)
		}
	}
}

// inOrder is a list of rooms, sorted by kind and name. They would have another order if they were
// sorted by a joined text, such as "kind/name".
var inOrder = []persistence.RoomKey{
	{Kind: "a", Name: "b"},
	{Kind: "a", Name: "z"},
	{Kind: "a!", Name: "a"},
	{Kind: "a-b", Name: "a"},
	{Kind: "ab", Name: "0"},
	{Kind: "ab", Name: "00"},
	{Kind: "ab", Name: "00:"},
	{Kind: "ab", Name: "01"},
	{Kind: "ab", Name: "\u00e9"},
	{Kind: "b", Name: "\x01"},
	{Kind: "b", Name: "a"},
	{Kind: "b", Name: "~"},
	{Kind: "\u00e9", Name: "a"},
}

type listed struct {
	key  persistence.RoomKey
	last persistence.Position
}

// list returns the rooms that Rooms yields, at most limit.
func list(t *testing.T, s persistence.Store, from persistence.RoomKey, limit int) []listed {
	t.Helper()
	var out []listed
	err := s.Rooms(from, func(key persistence.RoomKey, last persistence.Position) bool {
		out = append(out, listed{key, last})
		return len(out) < limit
	})
	if err != nil {
		t.Fatalf("rooms: %v", err)
	}
	return out
}

func testRooms(t *testing.T, s persistence.Store) {
	if got := list(t, s, persistence.RoomKey{}, 100); len(got) != 0 {
		t.Fatalf("an empty store lists %v", got)
	}
	var want []listed
	for i, key := range inOrder {
		last := uint64(1 + i%3)
		want = append(want, listed{key, persistence.Position{Epoch: 7, Seq: last}})
	}
	for _, i := range []int{5, 0, 12, 3, 9, 7, 1, 11, 2, 10, 4, 8, 6} {
		commit(t, s, writes(inOrder[i], epoch7, 1, want[i].last.Seq)...)
	}
	if got := list(t, s, persistence.RoomKey{}, 100); !slices.Equal(got, want) {
		t.Fatalf("rooms are %v, want %v", got, want)
	}
	for i, key := range inOrder {
		if got := list(t, s, key, 100); !slices.Equal(got, want[i:]) {
			t.Fatalf("rooms from %q are %v, want %v", key, got, want[i:])
		}
		// Begin with a name that comes directly after the room, and that no room has.
		after := persistence.RoomKey{Kind: key.Kind, Name: key.Name + "\x01"}
		if got := list(t, s, after, 100); !slices.Equal(got, want[i+1:]) {
			t.Fatalf("rooms from %q are %v, want %v", after, got, want[i+1:])
		}
	}
	if got := list(t, s, persistence.RoomKey{Kind: "b"}, 100); !slices.Equal(got, want[9:]) {
		t.Fatalf("rooms from kind b are %v, want %v", got, want[9:])
	}
}

func testRoomsPaged(t *testing.T, s persistence.Store) {
	const rooms = 95
	var batch []persistence.Write
	for i := range rooms {
		batch = append(batch, write(room(fmt.Sprintf("%03d", i)), epoch7, 1))
	}
	commit(t, s, batch...)
	var got []persistence.RoomKey
	from := persistence.RoomKey{}
	for {
		page := list(t, s, from, 11)
		for _, l := range page[:min(10, len(page))] {
			got = append(got, l.key)
		}
		if len(page) < 11 {
			break
		}
		from = page[10].key
	}
	for i, key := range got {
		if want := room(fmt.Sprintf("%03d", i)); key != want {
			t.Fatalf("room %d is %q, want %q", i, key, want)
		}
	}
	if len(got) != rooms {
		t.Fatalf("pages hold %d rooms, want %d", len(got), rooms)
	}
}

// testRoomsCallsStore loads and writes rooms while Rooms is running. Rooms must not show these
// writes.
func testRoomsCallsStore(t *testing.T, s persistence.Store) {
	commit(t, s, write(room("a"), epoch7, 1), write(room("b"), epoch7, 1))
	var got []listed
	err := s.Rooms(persistence.RoomKey{}, func(key persistence.RoomKey, last persistence.Position) bool {
		got = append(got, listed{key, last})
		checkHistory(t, s, key, records(key, 7, 1, 1))
		if key == room("a") {
			commit(t, s, write(room("aa"), epoch7, 1), write(room("c"), epoch7, 1))
		}
		return true
	})
	if err != nil {
		t.Fatalf("rooms: %v", err)
	}
	at := persistence.Position{Epoch: 7, Seq: 1}
	if want := []listed{{room("a"), at}, {room("b"), at}}; !slices.Equal(got, want) {
		t.Fatalf("the walk saw %v, want %v", got, want)
	}
}

// testHeads checks the list of heads, also in the way that stores without one of their own get it.
func testHeads(t *testing.T, s persistence.Store) {
	stores := newModelRoom(room("c")).turn(7, 0, put(item("1", 1)))
	commit(t, s, write(room("a"), epoch7, 1), write(room("b"), epoch7, 1), stores, fenceWrite(room("d"), 1))
	commit(t, s, write(room("b"), epoch7, 2))
	want := map[string]persistence.Head{"b": write(room("b"), epoch7, 2).Head, "c": stores.Head, "d": {}}
	for _, store := range []persistence.Store{s, struct{ persistence.Store }{s}} {
		got := map[string]persistence.Head{}
		err := persistence.Heads(store, room("b"), func(key persistence.RoomKey, h persistence.Head) bool {
			got[key.Name] = h
			return true
		})
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("heads of %T are %v, %v, want %v", store, got, err, want)
		}
	}
}

// testFloor checks that a store remembers the epoch of a deleted room, although it forgets the room.
func testFloor(t *testing.T, subject Subject) {
	s := subject.Open(t, history)
	key, floor := room("a"), s.Life().Epoch+1_000_000_000
	check := func() {
		t.Helper()
		if got := load(t, s, key).Floor; got != floor {
			t.Fatalf("floor is %d, want %d", got, floor)
		}
	}
	commit(t, s, write(key, epoch7, 1), persistence.Write{Room: key, Forget: true, Floor: floor}, forgetWrite(key))
	check()
	commit(t, s, persistence.Write{Room: key, Forget: true, Floor: floor - 1})
	check()
	if subject.Crash != nil {
		subject.Crash(t)
		s = subject.Open(t, history)
		check()
		if life := s.Life().Epoch; life <= floor+1 {
			t.Errorf("life after a crash is %d, but rooms may have used %d", life, floor+1)
		}
	}
	closeStore(t, s)
}
