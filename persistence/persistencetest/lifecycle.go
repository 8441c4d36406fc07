package persistencetest

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/parlor-sse/parlor/persistence"
)

func testClose(t *testing.T, subject Subject) {
	s := subject.Open(t, history)
	commit(t, s, write(room("a"), epoch7, 1))
	closeStore(t, s)
	_, loadErr := s.Load(room("a"))
	_, _, findErr := s.Find("room", room("a").ObjectID())
	for call, err := range map[string]error{
		"Load":   loadErr,
		"Commit": s.Commit([]persistence.Write{write(room("a"), epoch7, 2)}),
		"Rooms":  s.Rooms(persistence.RoomKey{}, func(persistence.RoomKey, persistence.Position) bool { return true }),
		"Alarms": s.Alarms(1, func(persistence.RoomKey, int64) bool { return true }),
		"Find":   findErr,
		"Close":  s.Close(),
	} {
		if !errors.Is(err, persistence.ErrClosed) {
			t.Errorf("%s after Close: %v, want ErrClosed", call, err)
		}
	}
}

// testLoadDuringCommit loads rooms while they are written to. The history must have no gaps. It
// must have all messages that were committed before the Load, and none that were not yet passed to
// Commit.
func testLoadDuringCommit(t *testing.T, s persistence.Store) {
	const (
		rooms   = 3
		batches = 100
	)
	var submitted, committed atomic.Uint64
	done := make(chan struct{})
	var readers sync.WaitGroup
	for i := range rooms {
		readers.Go(func() {
			key := room(fmt.Sprint(i))
			for running := true; running; {
				select {
				case <-done:
					running = false
				default:
				}
				atLeast := committed.Load()
				st, err := s.Load(key)
				atMost := submitted.Load()
				if err != nil {
					t.Errorf("load: %v", err)
					return
				}
				if st.Last.Seq < atLeast || st.Last.Seq > atMost {
					t.Errorf("last is %v, want %d to %d", st.Last, atLeast, atMost)
					return
				}
				if want := min(10, int(st.Last.Seq)); len(st.History) != want || want > 0 && st.History[want-1].Position != st.Last {
					t.Errorf("history up to %v is %v", st.Last, positions(st.History))
					return
				}
			}
		})
	}
	for n := range uint64(batches) {
		first, last := 3*n+1, 3*n+3
		var batch []persistence.Write
		for i := range rooms {
			batch = append(batch, writes(room(fmt.Sprint(i)), epoch7, first, last)...)
		}
		submitted.Store(last)
		commit(t, s, batch...)
		committed.Store(last)
	}
	close(done)
	readers.Wait()
}

func testReopen(t *testing.T, subject Subject) {
	s := subject.Open(t, history)
	life := s.Life()
	lineage := epoch7.Begin(9, 4)
	e := persistence.KeyEntry{Slot: 3, Hash: [16]byte{1}, Body: [16]byte{2}, Turn: 5, At: persistence.Position{Epoch: 9, Seq: 5}, Time: 4}
	last := withKey(write(room("a"), lineage, 5), e)
	commit(t, s, writes(room("a"), epoch7, 1, 3)...)
	commit(t, s, write(room("a"), lineage, 4), last)
	commit(t, s, writes(room("b"), epoch7, 1, 33)...)
	c := newModelRoom(room("c"))
	commit(t, s, c.turn(7, 0, put(item("a", 1), item("b", 1)), alarmAt(5)), c.turn(7, 2, remove("a")))
	for range 3 {
		closeStore(t, s)
		s = subject.Open(t, history)
		if got := s.Life(); got.Epoch != life.Epoch || len(got.Past) != 0 {
			t.Fatalf("life after a clean close is %+v, want %+v", got, life)
		}
		checkHistory(t, s, room("a"), append(records(room("a"), 7, 1, 3), records(room("a"), 9, 4, 5)...))
		checkHistory(t, s, room("b"), records(room("b"), 7, 24, 33))
		checkKeys(t, s, room("a"), e)
		checkState(t, s, c.key, c.state(history))
		checkAlarms(t, s, roomAlarm{c.key, 5})
		checkFound(t, s, c.key, true)
		if got := load(t, s, room("a")).Lineage; !slices.Equal(got, lineage) {
			t.Fatalf("lineage is %v, want %v", got, lineage)
		}
	}
	closeStore(t, s)
}

func testHistoryChange(t *testing.T, subject Subject) {
	key, other := room("a"), room("b")
	s := subject.Open(t, history)
	commit(t, s, writes(key, epoch7, 1, 25)...)
	commit(t, s, writes(other, epoch7, 1, 7)...)
	closeStore(t, s)

	s = subject.Open(t, 17)
	checkHistory(t, s, key, records(key, 7, 16, 25))
	commit(t, s, writes(key, epoch7, 26, 28)...)
	checkHistory(t, s, key, records(key, 7, 16, 28))
	commit(t, s, writes(key, epoch7, 29, 60)...)
	checkHistory(t, s, key, records(key, 7, 44, 60))
	closeStore(t, s)

	s = subject.Open(t, 4)
	checkHistory(t, s, key, records(key, 7, 57, 60))
	checkHistory(t, s, other, records(other, 7, 4, 7)) // two changes of the size at once
	commit(t, s, write(key, epoch7, 61))
	checkHistory(t, s, key, records(key, 7, 58, 61))
	closeStore(t, s)

	// Messages that a smaller history has dropped do not come back.
	s = subject.Open(t, history)
	checkHistory(t, s, key, records(key, 7, 58, 61))
	checkHistory(t, s, other, records(other, 7, 4, 7))
	commit(t, s, writes(key, epoch7, 62, 80)...)
	checkHistory(t, s, key, records(key, 7, 71, 80))
	closeStore(t, s)
}

// testHistoryChangeUnloaded changes the size of the history, and then writes to a room before it is
// loaded. The history may be shorter than its size, but must be correct.
func testHistoryChangeUnloaded(t *testing.T, subject Subject) {
	key := room("a")
	s := subject.Open(t, history)
	commit(t, s, writes(key, epoch7, 1, 25)...)
	closeStore(t, s)
	seq := uint64(25)
	for _, history := range []int{17, 3, 100, 10, 7} {
		s = subject.Open(t, history)
		for range 5 {
			commit(t, s, writes(key, epoch7, seq+1, seq+2)...)
			seq += 2
		}
		st := load(t, s, key)
		if st.Last.Seq != seq || len(st.History) == 0 || len(st.History) > history || st.Damaged {
			t.Fatalf("history of %d up to %d is %v", history, seq, positions(st.History))
		}
		checkContiguous(t, key, st)
		commit(t, s, writes(key, epoch7, seq+1, seq+200)...)
		seq += 200
		checkHistory(t, s, key, records(key, 7, seq-uint64(history)+1, seq))
		closeStore(t, s)
	}
}

// testReopenSnapshots opens a store several times, with histories of different sizes. Snapshots,
// fences and removed rooms must be as they were when the store was closed.
func testReopenSnapshots(t *testing.T, subject Subject) {
	s := subject.Open(t, history)
	for name, c := range snapshots(room("x")) {
		c = snapshots(room(name))[name]
		commit(t, s, writes(room(name), epoch7, 1, 30)...)
		commit(t, s, snapshotWrite(room(name), 1, c))
	}
	commit(t, s, fenceWrite(room("fence"), 2))
	commit(t, s, writes(room("gone"), epoch7, 1, 30)...)
	commit(t, s, fenceWrite(room("gone"), 3))
	commit(t, s, forgetWrite(room("gone")))
	kept := 10
	for _, history := range []int{10, 25, 4, 10} {
		closeStore(t, s)
		s = subject.Open(t, history)
		kept = min(kept, history)
		for name := range snapshots(room("x")) {
			checkState(t, s, room(name), stateOf(1, snapshots(room(name))[name], kept))
		}
		checkState(t, s, room("fence"), persistence.State{Fence: fenceAt(2)})
		checkState(t, s, room("gone"), persistence.State{})
	}
	// A snapshot also removes messages that were stored for a history of another size.
	key := room("more than is kept")
	closeStore(t, s)
	s = subject.Open(t, 17)
	commit(t, s, snapshotWrite(key, 4, snapshots(key)["a short history"]))
	checkState(t, s, key, stateOf(4, snapshots(key)["a short history"], 17))
	commit(t, s, forgetWrite(key))
	checkState(t, s, key, persistence.State{})
	closeStore(t, s)
}
