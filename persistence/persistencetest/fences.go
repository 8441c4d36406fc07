package persistencetest

import (
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/persistence"
)

// testFence writes messages and fences, together and alone. A message must not change the fence,
// and a fence must not change the messages.
func testFence(t *testing.T, s persistence.Store) {
	key := room("a")
	var want persistence.State
	add := func(fence bool, seq uint64) persistence.Write {
		w := write(key, epoch7, seq)
		if fence {
			want.Fence = fenceAt(seq)
			w.Fence = fenceWrite(key, seq).Fence
		}
		want.Head = w.Head
		want.History = records(key, 7, max(10, seq)-9, seq)
		return w
	}
	commit(t, s, add(false, 1))
	checkState(t, s, key, want)
	for seq := uint64(2); seq < 24; seq++ {
		commit(t, s, add(seq%3 == 0, seq))
		checkState(t, s, key, want)
		if seq%4 == 0 {
			commit(t, s, fenceWrite(key, 100+seq))
			want.Fence = fenceAt(100 + seq)
			checkState(t, s, key, want)
		}
	}
	// The store replaces a fence even if the new one has promised less. Callers decide whether that
	// is allowed.
	commit(t, s, fenceWrite(key, 1))
	want.Fence = fenceAt(1)
	checkState(t, s, key, want)
	commit(t, s, persistence.Write{Room: key, Fence: &persistence.Fence{}})
	want.Fence = persistence.Fence{}
	checkState(t, s, key, want)
}

// testFenceAlone checks rooms that have only a fence.
func testFenceAlone(t *testing.T, s persistence.Store) {
	a, b := room("a"), room("ab")
	commit(t, s, fenceWrite(a, 1), fenceWrite(b, 2), fenceWrite(a, 3))
	checkState(t, s, a, persistence.State{Fence: fenceAt(3)})
	checkState(t, s, b, persistence.State{Fence: fenceAt(2)})
	checkState(t, s, room("abc"), persistence.State{})
	// After an empty snapshot, the room has only a fence, too.
	commit(t, s, snapshotWrite(b, 4, snapshots(b)["more than is kept"]))
	commit(t, s, snapshotWrite(b, 5, persistence.Snapshot{}))
	checkState(t, s, b, persistence.State{Fence: fenceAt(5)})
	// The first message does not change the fence.
	commit(t, s, write(a, epoch7, 1))
	checkState(t, s, a, persistence.State{
		Head: evenHead(epoch7, persistence.Position{Epoch: 7, Seq: 1}), History: records(a, 7, 1, 1), Fence: fenceAt(3),
	})
}

// testMixedBatch commits all kinds of writes to one room in one batch, in every possible order.
// Between them are writes to another room.
func testMixedBatch(t *testing.T, s persistence.Store) {
	key, other := room("a"), room("b")
	kinds := []func(r *modelRoom, n uint64) []persistence.Write{
		func(_ *modelRoom, n uint64) []persistence.Write { return []persistence.Write{fenceWrite(key, n)} },
		func(_ *modelRoom, n uint64) []persistence.Write {
			return []persistence.Write{snapshotWrite(key, n, snapshots(key)["lower than before"])}
		},
		func(_ *modelRoom, n uint64) []persistence.Write {
			return []persistence.Write{snapshotWrite(key, n, snapshots(key)["into its spans"])}
		},
		func(*modelRoom, uint64) []persistence.Write { return []persistence.Write{forgetWrite(key)} },
		func(r *modelRoom, _ uint64) []persistence.Write {
			a := r.clone()
			epoch := a.head.Lineage.Current() + 2
			first, second := a.message(epoch), a.turn(epoch, 2, put(item("a", 1)), alarmAt(9))
			return []persistence.Write{first, withKey(second, keyAt(1<<16, first.Head.Last)), a.message(epoch)}
		},
	}
	n, seq := uint64(0), uint64(0)
	permute(len(kinds), func(order []int) {
		want := newModelRoom(key)
		commit(t, s, forgetWrite(key))
		var before []persistence.Write
		for range 15 {
			before = append(before, want.message(7))
		}
		commit(t, s, before...)
		var batch []persistence.Write
		for _, kind := range order {
			n++
			seq++
			for _, w := range kinds[kind](want, n) {
				want.apply(w)
				batch = append(batch, w)
			}
			batch = append(batch, write(other, epoch7, seq))
		}
		commit(t, s, batch...)
		checkState(t, s, key, want.state(history))
		checkHistory(t, s, other, records(other, 7, max(history, seq)-history+1, seq))
	})
}

// permute calls visit with every order of the numbers from 0 to n-1.
func permute(n int, visit func([]int)) {
	var order []int
	var step func()
	step = func() {
		if len(order) == n {
			visit(order)
			return
		}
		for i := range n {
			if !slices.Contains(order, i) {
				order = append(order, i)
				step()
				order = order[:len(order)-1]
			}
		}
	}
	step()
}

// testRoomsWithFences lists rooms that have messages, fences, or both.
func testRoomsWithFences(t *testing.T, s persistence.Store) {
	for start := range 3 {
		var want []listed
		for i, key := range inOrder {
			commit(t, s, forgetWrite(key))
			var last persistence.Position
			kind := (start + i) % 3
			if kind != 0 {
				commit(t, s, writes(key, epoch7, 1, uint64(i+1))...)
				last = persistence.Position{Epoch: 7, Seq: uint64(i + 1)}
			}
			if kind != 1 {
				commit(t, s, fenceWrite(key, uint64(i)))
			}
			want = append(want, listed{key, last})
		}
		for i, key := range inOrder {
			if got := list(t, s, key, 100); !slices.Equal(got, want[i:]) {
				t.Fatalf("rooms from %q are %v, want %v", key, got, want[i:])
			}
			if got := list(t, s, key, 2); !slices.Equal(got, want[i:min(i+2, len(want))]) {
				t.Fatalf("two rooms from %q are %v", key, got)
			}
		}
	}
}
