package persistencetest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/persistence"
)

// testStorage changes the stored values of a room, turn by turn. Other rooms have names with the
// same beginning, and must not change.
func testStorage(t *testing.T, s persistence.Store) {
	a := newModelRoom(room("a"))
	var others []*modelRoom
	for _, name := range []string{"", "a", "a\x01", "b"} {
		others = append(others, newModelRoom(room("a"+name)), newModelRoom(persistence.RoomKey{Kind: "room" + name + "x", Name: "a"}))
	}
	others = slices.DeleteFunc(others, func(o *modelRoom) bool { return o.key == a.key })
	for _, o := range others {
		commit(t, s, o.turn(7, 0, put(item("a", 1), item("b", 2))))
	}
	odd := []persistence.Item{ // sorted by key
		{Key: "\x00", Value: []byte{0}},
		{Key: "\x00\x00", Value: []byte{}},
		{Key: "\x01", Value: []byte("\x00\xff")},
		{Key: strings.Repeat("k", persistence.MaxKeyBytes), Value: bytes.Repeat([]byte("v"), persistence.MaxValueBytes)},
		{Key: "\xff\xff", Value: []byte("last")},
	}
	for name, edits := range map[string][]edit{
		"nothing":       {},
		"put":           {put(item("a", 1), item("b", 1))},
		"put again":     {put(item("b", 2), item("c", 1))},
		"remove":        {remove("a")},
		"remove absent": {remove("a", "x")},
		"both":          {put(item("a", 3)), remove("c")},
		"odd keys":      {put(odd...)},
		"clear":         {removeAll},
		"clear and put": {removeAll, put(item("d", 1))},
		"clear it too":  {removeAll, remove("d"), put(item("c", 4))},
	} {
		commit(t, s, a.turn(7, len(name)%2, edits...))
		checkState(t, s, a.key, a.state(history))
		commit(t, s, a.message(7))
		checkState(t, s, a.key, a.state(history))
		commit(t, s, a.turn(7, 0, put(slices.Concat(odd[:2], []persistence.Item{item("c", 9), item("d", 9)})...)))
		checkState(t, s, a.key, a.state(history))
	}
	for _, o := range others {
		checkState(t, s, o.key, o.state(history))
	}
}

// testStorageOfOneBatch commits all kinds of changes to one room in one batch, in every possible
// order. The room has stored values before.
func testStorageOfOneBatch(t *testing.T, s persistence.Store) {
	a := newModelRoom(room("a"))
	changes := [][]edit{
		{put(item("a", 1), item("b", 1))},
		{put(item("b", 2), item("c", 2)), remove("a")},
		{removeAll},
		{removeAll, put(item("c", 4), item("d", 4))},
		{remove("b", "d")},
	}
	permute(len(changes), func(order []int) {
		commit(t, s, a.turn(7, 0, removeAll, put(item("", 0), item("a", 0), item("d", 0))))
		var batch []persistence.Write
		for _, i := range order {
			batch = append(batch, a.turn(7, i%2, changes[i]...))
		}
		commit(t, s, batch...)
		checkState(t, s, a.key, a.state(history))
	})
}

// testStorageOfManyItems stores so many items that a store may remove them in another way than a
// few, and may write them to several files.
func testStorageOfManyItems(t *testing.T, s persistence.Store) {
	const many, size = 5000, 60
	a, b := newModelRoom(room("a")), newModelRoom(room("b"))
	items := func(round int) []persistence.Item {
		var out []persistence.Item
		for n := range many {
			out = append(out, persistence.Item{
				Key: fmt.Sprintf("%d %05d", round%2, n), Value: fmt.Appendf(nil, "%0*d", size, round),
			})
		}
		return out
	}
	commit(t, s, b.turn(7, 0, put(items(0)...)))
	for round, w := range []func(int) persistence.Write{
		func(n int) persistence.Write { return a.turn(7, 1, put(items(n)...)) },
		func(n int) persistence.Write { return a.turn(7, 1, put(items(n)...)) },
		func(n int) persistence.Write { return a.turn(7, 1, removeAll, put(items(n)...)) },
		func(n int) persistence.Write { return a.turn(7, 1, put(items(n)...), removeAll) },
		func(n int) persistence.Write {
			return snapshotWrite(a.key, 1, withItems(persistence.Snapshot{}, 1, items(n)...))
		},
		func(n int) persistence.Write {
			return snapshotWrite(a.key, 2, withItems(persistence.Snapshot{}, 1, items(n)...))
		},
		func(int) persistence.Write {
			return snapshotWrite(a.key, 3, withItems(persistence.Snapshot{}, 1, item("a", 1)))
		},
		func(n int) persistence.Write { return a.turn(7, 0, put(items(n)...)) },
		func(int) persistence.Write { return forgetWrite(a.key) },
		func(n int) persistence.Write { return a.turn(7, 0, put(items(n)...)) },
		func(int) persistence.Write { return a.turn(7, 0, removeAll) },
	} {
		next := w(round)
		if next.Turn == nil {
			a.apply(next)
		}
		commit(t, s, next)
		checkState(t, s, a.key, a.state(history))
	}
	checkState(t, s, b.key, b.state(history))
}

// testStorageIsTheCallers changes storages that were passed to the store or returned by it. This
// must not change what the store has.
func testStorageIsTheCallers(t *testing.T, s persistence.Store) {
	key := room("a")
	c := withItems(persistence.Snapshot{}, 1, item("a", 1), item("b", 1))
	commit(t, s, snapshotWrite(key, 1, c))
	want := stateOf(1, c, 10)
	for range 2 {
		got := load(t, s, key)
		got.Storage.Apply(&persistence.Change{Clear: true, Puts: []persistence.Item{item("x", 1)}})
		checkState(t, s, key, want)
	}
	a := newModelRoom(key)
	a.apply(snapshotWrite(key, 1, c))
	commit(t, s, a.turn(7, 0, put(item("c", 1)), remove("a")))
	checkState(t, s, key, a.state(history))
	if c.Storage.Len() != 2 {
		t.Errorf("the snapshot's storage holds %d items", c.Storage.Len())
	}
}

// turnsOfAllSizes returns turns with no message, one or several, under rising epochs. Some of them
// have an idempotency key with an answer.
func turnsOfAllSizes(a *modelRoom) []persistence.Write {
	var out []persistence.Write
	epoch := uint64(7)
	for n, messages := range []int{0, 0, 1, 2, 0, 3, 1, 9, 0, 10, 11, 1, 25, 0, 1} {
		first := persistence.Position{Epoch: epoch, Seq: a.head.Last.Seq + 1}
		t := persistence.Turn{Records: records(a.key, epoch, first.Seq, a.head.Last.Seq+uint64(messages))}
		if n%2 == 0 {
			t.Key = &persistence.KeyEntry{
				Slot: uint32(n % 4), Hash: [16]byte{byte(n)}, Turn: a.head.Turn + 1, Time: int64(n),
				Answer: bytes.Repeat([]byte{'a'}, 1+n*persistence.MaxAnswerBytes/14-n),
			}
			if messages > 0 {
				t.Key.At = first
			}
		}
		out = append(out, a.add(t))
		if n%5 == 4 {
			epoch++
		}
	}
	return out
}

// testTurns commits turns one by one.
func testTurns(t *testing.T, s persistence.Store) {
	check := newModelRoom(room("a"))
	for _, w := range turnsOfAllSizes(newModelRoom(check.key)) {
		check.add(*w.Turn)
		commit(t, s, w)
		checkState(t, s, check.key, check.state(history))
		if got := list(t, s, persistence.RoomKey{}, 2); len(got) != 1 || got[0] != (listed{check.key, check.head.Last}) {
			t.Fatalf("rooms are %v, want %q at %v", got, check.key, check.head.Last)
		}
	}
}

// testTurnsOfOneBatch commits the same turns in batches, together with turns of another room.
func testTurnsOfOneBatch(t *testing.T, s persistence.Store) {
	for _, size := range []int{2, 3, 4, 15} {
		check, other := newModelRoom(room("a")), newModelRoom(room("b"))
		commit(t, s, forgetWrite(check.key), forgetWrite(other.key))
		for turns := range slices.Chunk(turnsOfAllSizes(newModelRoom(check.key)), size) {
			var batch []persistence.Write
			for _, w := range turns {
				check.add(*w.Turn)
				batch = append(batch, w, other.turn(7, len(w.Turn.Records)%3))
			}
			commit(t, s, batch...)
			checkState(t, s, check.key, check.state(history))
			checkState(t, s, other.key, other.state(history))
		}
	}
}
