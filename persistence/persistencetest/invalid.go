package persistencetest

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/persistence"
)

// testInvalidWrite commits batches with one invalid write. Nothing of such a batch may be written.
func testInvalidWrite(t *testing.T, s persistence.Store) {
	good := write(room("good"), epoch7, 1)
	for name, change := range map[string]func(*persistence.Write){
		"no name":         func(w *persistence.Write) { w.Room.Name = "" },
		"no kind":         func(w *persistence.Write) { w.Room.Kind = "" },
		"NUL in the name": func(w *persistence.Write) { w.Room.Name = "a\x00b" },
		"NUL in the kind": func(w *persistence.Write) { w.Room.Kind = "a\x00b" },
		"long name":       func(w *persistence.Write) { w.Room.Name = strings.Repeat("n", persistence.MaxNameBytes+1) },
		"long event":      func(w *persistence.Write) { w.Turn.Records[0].Event = strings.Repeat("e", persistence.MaxEventBytes+1) },
		"large data":      func(w *persistence.Write) { w.Turn.Records[0].Data = make([]byte, persistence.MaxDataBytes+1) },
		"no seq":          func(w *persistence.Write) { w.Turn.Records[0].Seq = 0 },
		"no lineage":      func(w *persistence.Write) { w.Head.Lineage = nil },
		"another epoch":   func(w *persistence.Write) { w.Turn.Records[0].Epoch = 8 },
		"unsorted lineage": func(w *persistence.Write) {
			w.Head.Lineage = persistence.Lineage{{Epoch: 7, First: 1}, {Epoch: 6, First: 2}}
		},
		"no head":                  func(w *persistence.Write) { w.Head = persistence.Head{} },
		"the turn before":          func(w *persistence.Write) { w.Head.Turn-- },
		"the message after":        func(w *persistence.Write) { w.Head.Last.Seq++; w.Head.Turn++ },
		"more turns than messages": func(w *persistence.Write) { w.Head.Turn++ },
		"no message as one":        func(w *persistence.Write) { w.Turn.Records = nil },
		"a change as a message":    func(w *persistence.Write) { w.Turn.Change = &persistence.Change{} },
		"an item without Uneven":   func(w *persistence.Write) { w.Head.Items, w.Head.Bytes = 1, 5 },
		"an alarm without Uneven":  func(w *persistence.Write) { w.Head.Alarm.At = 5 },
		"a key of a later turn":    func(w *persistence.Write) { w.Turn.Key = &persistence.KeyEntry{Turn: 2} },
		"a key of no turn":         func(w *persistence.Write) { w.Turn.Key = &persistence.KeyEntry{At: w.Head.Last} },
		"a key of a later message": func(w *persistence.Write) {
			w.Turn.Key = &persistence.KeyEntry{Turn: 1, At: persistence.Position{Epoch: 7, Seq: 2}}
		},
		"a key of a long answer": func(w *persistence.Write) {
			w.Turn.Key = &persistence.KeyEntry{Turn: 1, Answer: make([]byte, persistence.MaxAnswerBytes+1)}
		},
	} {
		bad := write(room("bad"), epoch7, 1)
		change(&bad)
		if err := s.Commit([]persistence.Write{good, bad}); !errors.Is(err, persistence.ErrInvalid) {
			t.Errorf("%s: commit: %v, want ErrInvalid", name, err)
		}
	}
	if st := load(t, s, room("good")); st.Last.Seq != 0 {
		t.Fatalf("a part of a refused batch was written: %v", st.Last)
	}
	commit(t, s, good)
	checkHistory(t, s, room("good"), records(room("good"), 7, 1, 1))
}

// testInvalidTurn checks that invalid turns are refused.
func testInvalidTurn(t *testing.T, s persistence.Store) {
	key := room("bad")
	commit(t, s, newModelRoom(key).turn(7, 1, put(item("a", 1))))
	before := *load(t, s, key)
	large := persistence.Item{Key: "large", Value: make([]byte, persistence.MaxValueBytes)}
	for name, edits := range map[string][]edit{
		"a nameless item":          {put(persistence.Item{})},
		"a long key":               {put(persistence.Item{Key: strings.Repeat("k", persistence.MaxKeyBytes+1)})},
		"a large value":            {put(persistence.Item{Key: "k", Value: append(large.Value, 0)})},
		"an item twice":            {put(item("a", 1), item("a", 2))},
		"items not sorted":         {put(item("b", 1), item("a", 1))},
		"a nameless removal":       {func(c *persistence.Change) { c.Deletes = []string{""} }},
		"a long removal":           {func(c *persistence.Change) { c.Deletes = []string{strings.Repeat("k", persistence.MaxKeyBytes+1)} }},
		"a removal twice":          {remove("a", "a")},
		"removals not sorted":      {remove("b", "a")},
		"an item put and deleted":  {put(item("a", 1), item("c", 1), item("d", 1)), remove("b", "c")},
		"a negative alarm":         {alarmAt(-1)},
		"retries without an alarm": {func(c *persistence.Change) { c.Alarm = &persistence.Alarm{Retry: 1} }},
		"too much": {func(c *persistence.Change) {
			for n := range persistence.MaxChangeBytes / persistence.MaxValueBytes {
				c.Puts = append(c.Puts, persistence.Item{Key: string(rune('a' + n)), Value: large.Value})
			}
		}},
	} {
		a := newModelRoom(key)
		a.head = before.Head
		// The head must fit the turn, so that only the edits make the write invalid.
		w := a.turn(7, 1)
		for _, edit := range edits {
			edit(w.Turn.Change)
		}
		if c := w.Turn.Change; c.Alarm != nil {
			w.Head.Alarm = *c.Alarm
		}
		checkRefused(t, s, name, w)
	}
	a := newModelRoom(key)
	a.head = before.Head
	alarm := a.turn(7, 0, alarmAt(5))
	alarm.Head.Alarm.At++
	checkRefused(t, s, "an alarm that differs from the head", alarm)
	a.head = before.Head
	checkRefused(t, s, "more messages than one turn holds", a.turn(7, persistence.MaxTurnRecords+1))
	a.head = before.Head
	hole := a.turn(7, 3)
	hole.Turn.Records = slices.Delete(hole.Turn.Records, 1, 2)
	checkRefused(t, s, "a hole", hole)
	a.head = before.Head
	owners := a.turn(7, 2)
	owners.Turn.Records[0].Epoch = 6
	checkRefused(t, s, "messages of two epochs", owners)
	checkState(t, s, key, before)
}

// checkRefused fails unless Commit returns ErrInvalid for the write.
func checkRefused(t *testing.T, s persistence.Store, what string, w persistence.Write) {
	t.Helper()
	if err := s.Commit([]persistence.Write{fenceWrite(w.Room, 1), w}); !errors.Is(err, persistence.ErrInvalid) {
		t.Errorf("%s: commit: %v, want ErrInvalid", what, err)
	}
}

// testInvalidKinds checks that a write is refused if it is not exactly one of the allowed kinds, or
// if its snapshot is invalid.
func testInvalidKinds(t *testing.T, s persistence.Store) {
	key := room("bad")
	changed := func(change func(*persistence.Snapshot)) persistence.Write {
		c := snapshots(key)["lower than before"]
		change(&c)
		return snapshotWrite(key, 1, c)
	}
	message := write(key, epoch7, 1)
	broken := fenceAt(1)
	broken.Accepted = broken.Promised + 1
	for name, bad := range map[string]persistence.Write{
		"nothing":                    {Room: key},
		"a head alone":               {Room: key, Head: evenHead(epoch7, persistence.Position{Epoch: 7, Seq: 1})},
		"a broken fence":             {Room: key, Fence: &broken},
		"a snapshot without a fence": {Room: key, Copy: &persistence.Snapshot{}},
		"a snapshot with a turn":     {Room: key, Copy: &persistence.Snapshot{}, Fence: &persistence.Fence{}, Turn: message.Turn, Head: message.Head},
		"a snapshot to be forgotten": {Room: key, Copy: &persistence.Snapshot{}, Fence: &persistence.Fence{}, Forget: true},
		"a removal with a fence":     {Room: key, Fence: &persistence.Fence{}, Forget: true},
		"a removal with a turn":      {Room: key, Forget: true, Turn: message.Turn, Head: message.Head},
		"a snapshot of keys":         changed(func(c *persistence.Snapshot) { *c = persistence.Snapshot{Keys: c.Keys} }),
		"a snapshot of an epoch": changed(func(c *persistence.Snapshot) {
			*c = persistence.Snapshot{Head: persistence.Head{Last: persistence.Position{Epoch: 1}}}
		}),
		"a snapshot of no turn":       changed(func(c *persistence.Snapshot) { c.Turn = 0 }),
		"a snapshot of an odd turn":   changed(func(c *persistence.Snapshot) { c.Turn++ }),
		"a snapshot without lineage":  changed(func(c *persistence.Snapshot) { c.Lineage = nil }),
		"a snapshot without records":  changed(func(c *persistence.Snapshot) { c.History = nil }),
		"a snapshot with a hole":      changed(func(c *persistence.Snapshot) { c.History = slices.Delete(slices.Clone(c.History), 4, 5) }),
		"a snapshot cut at its end":   changed(func(c *persistence.Snapshot) { c.History = c.History[:5] }),
		"a snapshot past its end":     changed(func(c *persistence.Snapshot) { c.Last.Seq-- }),
		"a snapshot of another epoch": changed(func(c *persistence.Snapshot) { c.Lineage = persistence.Lineage{{Epoch: 5, First: 1}} }),
		"a snapshot of falling epochs": snapshotWrite(key, 1, persistence.Snapshot{
			Head:    evenHead(persistence.Lineage{{Epoch: 9, First: 50}}, persistence.Position{Epoch: 7, Seq: 5}),
			History: []persistence.Record{record(key, 8, 4), record(key, 7, 5)},
		}),
		"a snapshot with two keys in a slot": changed(func(c *persistence.Snapshot) { c.Keys = append(slices.Clone(c.Keys), c.Keys[0]) }),
		"a snapshot with a key of a later message": changed(func(c *persistence.Snapshot) {
			c.Keys = []persistence.KeyEntry{keyAt(1, persistence.Position{Epoch: 6, Seq: 13})}
		}),
		"a snapshot with a key of a later turn": changed(func(c *persistence.Snapshot) {
			c.Keys = slices.Clone(c.Keys)
			c.Keys[0].Turn++
		}),
		"a snapshot with an alarm of no turn":       snapshotWrite(key, 1, persistence.Snapshot{Head: persistence.Head{Alarm: persistence.Alarm{At: 1}}}),
		"a snapshot with items of no turn":          snapshotWrite(key, 1, persistence.Snapshot{Storage: persistence.NewStorage([]persistence.Item{item("a", 1)})}),
		"a snapshot with items that its head lacks": changed(func(c *persistence.Snapshot) { c.Storage = persistence.NewStorage([]persistence.Item{item("a", 1)}) }),
		"a snapshot with items missing":             changed(func(c *persistence.Snapshot) { c.Uneven, c.Items, c.Bytes = true, 1, 5 }),
		"a snapshot with a large item": snapshotWrite(key, 1, withItems(persistence.Snapshot{}, 0, persistence.Item{
			Key: "a", Value: make([]byte, persistence.MaxValueBytes+1),
		})),
		"a snapshot with a nameless item": snapshotWrite(key, 1, withItems(persistence.Snapshot{}, 0, persistence.Item{Value: []byte("v")})),
	} {
		checkRefused(t, s, name, bad)
	}
	checkState(t, s, key, persistence.State{})
}
