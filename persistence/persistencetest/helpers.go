package persistencetest

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/persistence"
)

func room(name string) persistence.RoomKey {
	return persistence.RoomKey{Kind: "room", Name: name}
}

// record returns a record whose data contains its room and its position.
func record(key persistence.RoomKey, epoch, seq uint64) persistence.Record {
	return persistence.Record{
		Position: persistence.Position{Epoch: epoch, Seq: seq},
		Time:     1_700_000_000_000 + int64(seq),
		Event:    "broadcast",
		Data:     fmt.Appendf(nil, `{"room":%q,"at":"%d-%d"}`, key, epoch, seq),
	}
}

// write returns the turn that consists of the message at seq, in a room in which every turn is one
// message.
func write(key persistence.RoomKey, lineage persistence.Lineage, seq uint64) persistence.Write {
	r := record(key, lineage.Current(), seq)
	return persistence.Write{
		Room: key,
		Turn: &persistence.Turn{Records: []persistence.Record{r}},
		Head: evenHead(lineage, r.Position),
	}
}

// evenHead returns the head of a room in which every turn is one message.
func evenHead(lineage persistence.Lineage, last persistence.Position) persistence.Head {
	return persistence.Head{Turn: last.Seq, Last: last, Lineage: lineage}
}

// withKey returns a snapshot of the write whose turn has the key entry.
func withKey(w persistence.Write, e persistence.KeyEntry) persistence.Write {
	turn := *w.Turn
	turn.Key = &e
	w.Turn = &turn
	return w
}

// writes returns one write for each seq from first to last.
func writes(key persistence.RoomKey, lineage persistence.Lineage, first, last uint64) []persistence.Write {
	var out []persistence.Write
	for seq := first; seq <= last; seq++ {
		out = append(out, write(key, lineage, seq))
	}
	return out
}

// records returns the records with one epoch from seq first to last.
func records(key persistence.RoomKey, epoch, first, last uint64) []persistence.Record {
	var out []persistence.Record
	for seq := first; seq <= last; seq++ {
		out = append(out, record(key, epoch, seq))
	}
	return out
}

var epoch7 = persistence.Lineage{{Epoch: 7, First: 1}}

func commit(t *testing.T, s persistence.Store, w ...persistence.Write) {
	t.Helper()
	if err := s.Commit(w); err != nil {
		t.Fatalf("commit: %v", err)
	}
}

func load(t *testing.T, s persistence.Store, key persistence.RoomKey) *persistence.State {
	t.Helper()
	st, err := s.Load(key)
	if err != nil {
		t.Fatalf("load: %v", err)
	}
	return st
}

func closeStore(t *testing.T, s persistence.Store) {
	t.Helper()
	if err := s.Close(); err != nil {
		t.Fatalf("close: %v", err)
	}
}

// checkHistory fails unless the history of the room is exactly want.
func checkHistory(t *testing.T, s persistence.Store, key persistence.RoomKey, want []persistence.Record) {
	t.Helper()
	st := load(t, s, key)
	if !slices.EqualFunc(st.History, want, equalRecords) {
		t.Fatalf("history of %q is %v, want %v", key, positions(st.History), positions(want))
	}
	if len(want) > 0 && st.Last != want[len(want)-1].Position {
		t.Fatalf("last of %q is %v, want %v", key, st.Last, want[len(want)-1].Position)
	}
	if st.Damaged {
		t.Fatalf("%q counts as damaged", key)
	}
}

// checkContiguous fails unless the history has no gaps and ends at Last.
func checkContiguous(t *testing.T, key persistence.RoomKey, st *persistence.State) {
	t.Helper()
	for i, r := range st.History {
		if want := st.Last.Seq - uint64(len(st.History)-1-i); r.Seq != want {
			t.Fatalf("history of %q up to %v has a hole: %v", key, st.Last, positions(st.History))
		}
		if !equalRecords(r, record(key, r.Epoch, r.Seq)) {
			t.Fatalf("record %v of %q is not what was written: %s", r.Position, key, r.Data)
		}
	}
}

func equalRecords(a, b persistence.Record) bool {
	return a.Position == b.Position && a.Time == b.Time && a.Event == b.Event && bytes.Equal(a.Data, b.Data)
}

func positions(rs []persistence.Record) []persistence.Position {
	var out []persistence.Position
	for _, r := range rs {
		out = append(out, r.Position)
	}
	return out
}

// sortedKeys returns the entries, sorted by slot.
func sortedKeys(keys []persistence.KeyEntry) []persistence.KeyEntry {
	keys = slices.Clone(keys)
	slices.SortFunc(keys, func(a, b persistence.KeyEntry) int { return cmp.Compare(a.Slot, b.Slot) })
	return keys
}

func equalKeys(a, b persistence.KeyEntry) bool { return reflect.DeepEqual(a, b) }

func checkKeys(t *testing.T, s persistence.Store, key persistence.RoomKey, want ...persistence.KeyEntry) {
	t.Helper()
	if got := sortedKeys(load(t, s, key).Keys); !slices.EqualFunc(got, want, equalKeys) {
		t.Fatalf("keys of %q are %v, want %v", key, got, want)
	}
}

// modelRoom is a room that behaves as the contract of persistence.Store requires. It also produces
// the next turns of the room.
type modelRoom struct {
	key     persistence.RoomKey
	head    persistence.Head
	history []persistence.Record // that of the last Copy, and all messages after it
	keys    map[uint32]persistence.KeyEntry
	stored  map[string][]byte
	fence   persistence.Fence
}

func newModelRoom(key persistence.RoomKey) *modelRoom {
	return &modelRoom{key: key, keys: map[uint32]persistence.KeyEntry{}, stored: map[string][]byte{}}
}

func (a *modelRoom) clone() *modelRoom {
	c := *a
	c.history, c.keys, c.stored = slices.Clone(a.history), maps.Clone(a.keys), maps.Clone(a.stored)
	return &c
}

// apply applies a write to the room.
func (a *modelRoom) apply(w persistence.Write) {
	switch {
	case w.Turn != nil:
		a.add(*w.Turn)
	case w.Forget:
		*a = *newModelRoom(a.key)
	case w.Copy != nil:
		*a = *newModelRoom(a.key)
		a.head, a.history = w.Copy.Head, slices.Clone(w.Copy.History)
		for _, e := range w.Copy.Keys {
			a.keys[e.Slot] = e
		}
		w.Copy.Storage.Ascend("", func(it persistence.Item) bool {
			a.stored[it.Key] = it.Value
			return true
		})
	}
	if w.Fence != nil {
		a.fence = *w.Fence
	}
}

// message returns a turn that consists of the next message, with the given epoch.
func (a *modelRoom) message(epoch uint64) persistence.Write {
	return a.add(persistence.Turn{Records: records(a.key, epoch, a.head.Last.Seq+1, a.head.Last.Seq+1)})
}

// turn returns the next turn. It has the given number of messages, all with the given epoch, and a
// change that consists of the edits.
func (a *modelRoom) turn(epoch uint64, messages int, edits ...edit) persistence.Write {
	t := persistence.Turn{Change: &persistence.Change{}}
	for _, edit := range edits {
		edit(t.Change)
	}
	t.Records = records(a.key, epoch, a.head.Last.Seq+1, a.head.Last.Seq+uint64(messages))
	return a.add(t)
}

// add applies the next turn to the room, and returns its write.
func (a *modelRoom) add(t persistence.Turn) persistence.Write {
	if c := t.Change; c != nil {
		if c.Clear {
			clear(a.stored)
		}
		for _, it := range c.Puts {
			a.stored[it.Key] = it.Value
		}
		for _, key := range c.Deletes {
			delete(a.stored, key)
		}
	}
	a.head = a.head.After(&t, a.storage())
	a.history = append(a.history, t.Records...)
	if e := t.Erase; e != nil {
		for i, r := range a.history {
			if r.Seq <= e.Through || slices.Contains(e.Seqs, r.Seq) {
				a.history[i].Event, a.history[i].Data = "", nil
			}
		}
		if e.Keys {
			clear(a.keys)
		}
	}
	if t.Key != nil {
		a.keys[t.Key.Slot] = *t.Key
	}
	return persistence.Write{Room: a.key, Turn: &t, Head: a.head}
}

// state returns the state that a store must have of the room if it keeps history messages.
func (a *modelRoom) state(history int) persistence.State {
	return persistence.State{
		Head: a.head, History: a.history[max(0, len(a.history)-history):],
		Keys: slices.Collect(maps.Values(a.keys)), Storage: a.storage(), Fence: a.fence,
	}
}

func (a *modelRoom) storage() *persistence.Storage {
	var items []persistence.Item
	for key, value := range a.stored {
		items = append(items, persistence.Item{Key: key, Value: value})
	}
	return persistence.NewStorage(items)
}

// edit adds something to a change.
type edit func(*persistence.Change)

func put(items ...persistence.Item) edit {
	return func(c *persistence.Change) { c.Puts = append(c.Puts, items...) }
}

func remove(keys ...string) edit {
	return func(c *persistence.Change) {
		for _, key := range keys {
			c.Deletes = append(c.Deletes, item(key, 0).Key)
		}
	}
}

func removeAll(c *persistence.Change) { c.Clear = true }

func alarmAt(at int64) edit {
	return func(c *persistence.Change) { c.Alarm = &persistence.Alarm{At: at} }
}

// item returns an item whose value contains its key and n. The key is never empty.
func item(key string, n int) persistence.Item {
	return persistence.Item{Key: "item" + key, Value: fmt.Appendf(nil, "value %d of %q", n, key)}
}

// withItems returns a snapshot that has the state of c after more turns. These have stored the items
// and set an alarm at the time at.
func withItems(c persistence.Snapshot, at int64, items ...persistence.Item) persistence.Snapshot {
	c.Storage = persistence.NewStorage(items)
	c.Turn += 3
	c.Uneven = true
	c.Alarm = persistence.Alarm{At: at, Retry: uint32(at)}
	c.Items, c.Bytes = uint64(c.Storage.Len()), uint64(c.Storage.Bytes())
	return c
}

// differStored returns a description of the difference between two storages, or "". A room that has
// stored nothing must have no storage.
func differStored(got, want *persistence.Storage) string {
	if got != nil && want.Len() == 0 {
		return fmt.Sprintf("it has a storage, of %d items", got.Len())
	}
	if got.Len() != want.Len() || got.Bytes() != want.Bytes() {
		return fmt.Sprintf("it stores %d items of %d bytes, want %d of %d", got.Len(), got.Bytes(), want.Len(), want.Bytes())
	}
	var diff string
	want.Ascend("", func(it persistence.Item) bool {
		if value, ok := got.Get(it.Key); !ok || !bytes.Equal(value, it.Value) {
			diff = fmt.Sprintf("under %.40q is %.40q, %v, want %.40q", it.Key, value, ok, it.Value)
		}
		return diff == ""
	})
	return diff
}
