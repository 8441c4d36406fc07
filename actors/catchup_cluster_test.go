package actors_test

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

// TestRestartedNodeCopiesWhatChanged kills a node, whose disk then lacks its last writes, and kills
// it again while it catches up. It must copy each room that has changed, and no other room.
func TestRestartedNodeCopiesWhatChanged(t *testing.T) {
	// It runs alone, because its load would starve the clusters of other tests in this process.
	const rooms = 200
	f := newKindCluster(t, kind(counter{}), "n1", "n2", "n3")
	change := func(from, to int) {
		t.Helper()
		var work sync.WaitGroup
		for i := from; i < to; i++ {
			work.Go(func() {
				_, err := f.nodes["n1"].insist(post(fmt.Sprint(i), "/"))
				p := actors.Publication{Room: key(fmt.Sprint(i)), Body: []byte(`{"n":1}`), Key: fmt.Sprint(from, to)}
				if _, also := f.nodes["n2"].insistOn(p); err != nil || also != nil {
					t.Errorf("room %d: %v, %v", i, err, also)
				}
			})
		}
		work.Wait()
	}
	stop := func() {
		f.kill("n3")
		f.Ring("n1", "n2")
	}
	change(0, rooms)
	stop()
	disk := newDisk(t, nil)
	f.stores["n3"] = disk
	f.start("n3")
	f.Ring("n1", "n2", "n3")
	f.Eventually("n3 has all rooms", func() bool { return equalRooms(t, disk, f.stores["n1"], rooms) })

	before := newDisk(t, disk)
	change(0, 10)
	stop()
	change(10, 20)
	f.stores["n3"] = before
	f.start("n3")
	f.Eventually("n3 copies rooms", func() bool { return before.count() > 0 })
	stop()
	change(20, 30)
	f.start("n3")
	f.Ring("n1", "n2", "n3")
	f.Eventually("n3 has all changes", func() bool { return equalRooms(t, before, f.stores["n1"], rooms) })
	for i := 30; i < rooms; i++ {
		if before.hasCopied(test(fmt.Sprint(i))) || before.hasCopied(key(fmt.Sprint(i))) {
			t.Errorf("room %d was copied, and had not changed", i)
		}
	}
}

// equalRooms reports whether two stores have the same contents of the first n rooms of both kinds.
func equalRooms(t *testing.T, a, b persistence.Store, n int) bool {
	t.Helper()
	for i := range n {
		for _, room := range []persistence.RoomKey{test(fmt.Sprint(i)), key(fmt.Sprint(i))} {
			if contents(t, a, room) != contents(t, b, room) {
				return false
			}
		}
	}
	return true
}

// recordingDisk is a store on disk that remembers which rooms its node has copied as a learner.
type recordingDisk struct {
	persistence.Store

	mu    sync.Mutex
	rooms map[persistence.RoomKey]bool // guarded by mu
}

// newDisk returns a store with what is in the other one, as after a crash that lost everything
// later.
func newDisk(t *testing.T, other persistence.Store) *recordingDisk {
	t.Helper()
	s, err := pebblestore.Open(t.TempDir(), pebblestore.Config{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	if other != nil {
		err = other.Rooms(persistence.RoomKey{}, func(room persistence.RoomKey, _ persistence.Position) bool {
			has, err := other.Load(room)
			if err == nil {
				all := persistence.Snapshot{Head: has.Head, History: has.History, Keys: has.Keys, Storage: has.Storage}
				err = s.Commit([]persistence.Write{{Room: room, Copy: &all, Fence: &has.Fence}})
			}
			if err != nil {
				t.Error(err)
			}
			return err == nil
		})
	}
	if err != nil {
		t.Fatal(err)
	}
	return &recordingDisk{Store: s, rooms: make(map[persistence.RoomKey]bool)}
}

// Commit implements persistence.Store. Later, the owner of a room may also replace a replica, if the
// node was too busy to follow. Then the fence names the owner's process.
func (d *recordingDisk) Commit(writes []persistence.Write) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	for i := range writes {
		if writes[i].Copy != nil && writes[i].Fence.Holder == 0 {
			d.rooms[writes[i].Room] = true
		}
	}
	return d.Store.Commit(writes)
}

func (d *recordingDisk) count() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.rooms)
}

func (d *recordingDisk) hasCopied(room persistence.RoomKey) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.rooms[room]
}

// contents describes what a store has of a room, except its fence.
func contents(t *testing.T, s persistence.Store, room persistence.RoomKey) string {
	t.Helper()
	has, err := s.Load(room)
	if err != nil {
		t.Fatal(err)
	}
	slices.SortFunc(has.Keys, func(a, b persistence.KeyEntry) int { return cmp.Compare(a.Slot, b.Slot) })
	all := fmt.Sprintf("%+v, keys %v, damaged %v", has.Head, has.Keys, has.Damaged)
	for _, r := range has.History {
		all += fmt.Sprintf("\n%v %d %s %s", r.Position, r.Time, r.Event, r.Data)
	}
	has.Storage.Ascend("", func(it persistence.Item) bool {
		all += fmt.Sprintf("\n%q: %q", it.Key, it.Value)
		return true
	})
	return all
}
