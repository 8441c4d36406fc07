package persistencetest

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/persistence"
)

// modelSeeds is the number of seeds that testModel tries. The log of a failed test contains the
// seed.
const modelSeeds = 4

// testModel makes a few hundred random calls, and compares the store with a model.
func testModel(t *testing.T, subject Subject) {
	// All seeds use the same place, but each has its own rooms.
	for seed := range uint64(modelSeeds) {
		m := &model{
			rng:     rand.New(rand.NewPCG(seed, 1)),
			subject: subject,
			seed:    seed,
			history: 10,
			rooms:   make(map[persistence.RoomKey]*modelRoom),
			atLeast: make(map[persistence.RoomKey]int),
		}
		t.Logf("seed %d", seed)
		m.store = subject.Open(t, m.history)
		for range 80 {
			m.step(t)
		}
		closeStore(t, m.store)
		if !subject.Persistent {
			return
		}
	}
}

type model struct {
	rng     *rand.Rand
	subject Subject
	seed    uint64
	store   persistence.Store
	history int
	rooms   map[persistence.RoomKey]*modelRoom
	atLeast map[persistence.RoomKey]int // how many of the newest records the store must still have
	fences  uint64                      // number of writes so far
}

func (m *model) step(t *testing.T) {
	t.Helper()
	switch p := m.rng.IntN(100); {
	case p < 70:
		m.commit(t)
	case p < 88:
		m.check(t)
	case !m.subject.Persistent:
	case p < 94 || m.subject.Crash == nil:
		closeStore(t, m.store)
		m.reopen(t)
	default:
		m.subject.Crash(t)
		m.reopen(t)
	}
}

func (m *model) reopen(t *testing.T) {
	t.Helper()
	m.history = 1 + m.rng.IntN(20)
	m.store = m.subject.Open(t, m.history)
	m.check(t) // loads all rooms; otherwise the next writes may shorten their histories
}

// commit commits one batch of random writes to a few rooms.
func (m *model) commit(t *testing.T) {
	t.Helper()
	var batch []persistence.Write
	for range 1 + m.rng.IntN(12) {
		key := room(fmt.Sprintf("%d-%d", m.seed, m.rng.IntN(5)))
		r, ok := m.rooms[key]
		if !ok {
			r = newModelRoom(key)
			m.rooms[key] = r
		}
		w := m.write(key, r)
		r.apply(w)
		switch {
		case w.Turn != nil:
			m.atLeast[key] = min(m.atLeast[key]+len(w.Turn.Records), m.history)
		case w.Copy != nil || w.Forget:
			r.history = r.history[max(0, len(r.history)-m.history):]
			m.atLeast[key] = len(r.history)
		}
		batch = append(batch, w)
	}
	commit(t, m.store, batch...)
}

// write returns a random write to the room, in most cases a turn.
func (m *model) write(key persistence.RoomKey, r *modelRoom) persistence.Write {
	m.fences++
	switch p := m.rng.IntN(100); {
	case p < 8:
		return fenceWrite(key, m.fences)
	case p < 16:
		return snapshotWrite(key, m.fences, m.copy(key, r))
	case p < 18:
		return snapshotWrite(key, m.fences, persistence.Snapshot{})
	case p < 22:
		return forgetWrite(key)
	}
	w := m.turn(r.clone())
	if last := w.Head.Last.Seq; last > 0 && w.Head.Uneven && m.rng.IntN(4) == 0 {
		w.Turn.Erase = &persistence.Erasure{
			Through: last - min(last, m.rng.Uint64N(20)), Seqs: []uint64{last - min(last-1, m.rng.Uint64N(5))}, Keys: m.rng.IntN(2) == 0,
		}
	}
	if m.rng.IntN(3) == 0 {
		w = withKey(w, keyAt(m.slot(), w.Head.Last))
		w.Turn.Key.Turn = w.Head.Turn
		if m.rng.IntN(2) == 0 {
			w.Turn.Key.Answer = fmt.Appendf(nil, "answer %d", m.fences)
		}
	}
	if m.rng.IntN(5) == 0 {
		w.Fence = fenceWrite(key, m.fences).Fence
	}
	return w
}

// turn returns a random next turn of the room. Half of the turns are one message.
func (m *model) turn(a *modelRoom) persistence.Write {
	epoch := a.head.Lineage.Current()
	if n := len(a.head.Lineage); n == 0 || a.head.Lineage[n-1].First > a.head.Last.Seq+1 || m.rng.IntN(20) == 0 {
		epoch += 1 + m.rng.Uint64N(5)
	}
	if m.rng.IntN(2) == 0 {
		return a.message(epoch)
	}
	var edits []edit
	if m.rng.IntN(8) == 0 {
		edits = append(edits, removeAll)
	}
	for n := range 6 {
		switch name := fmt.Sprint(n); m.rng.IntN(4) {
		case 0:
			edits = append(edits, put(item(name, int(m.fences))))
		case 1:
			edits = append(edits, remove(name))
		}
	}
	if m.rng.IntN(3) == 0 {
		edits = append(edits, alarmAt(m.rng.Int64N(5)))
	}
	return a.turn(epoch, m.rng.IntN(4), edits...)
}

// slot returns a random slot, one of a few low and a few high numbers.
func (m *model) slot() uint32 { return m.rng.Uint32N(4) + m.rng.Uint32N(2)<<16 }

// copy returns a random snapshot. In most cases it is similar to the present state of the room,
// with the same lineage or another one.
func (m *model) copy(key persistence.RoomKey, r *modelRoom) persistence.Snapshot {
	lineage := r.head.Lineage
	last := 1 + m.rng.Uint64N(r.head.Last.Seq+10)
	if len(lineage) == 0 || m.rng.IntN(3) == 0 {
		lineage = persistence.Lineage{{Epoch: 2 + m.rng.Uint64N(9), First: 1 + m.rng.Uint64N(last+3)}}
	}
	if m.rng.IntN(2) == 0 {
		first := lineage[len(lineage)-1].First + m.rng.Uint64N(10)
		lineage = lineage.Begin(lineage.Current()+1+m.rng.Uint64N(3), first)
	}
	c := snapshotOf(key, lineage, last-min(m.rng.Uint64N(25), last-1), last)
	for slot := range uint32(4) {
		if m.rng.IntN(2) == 0 {
			c.Keys = append(c.Keys, keyAt(slot+m.rng.Uint32N(2)<<16, c.Last))
		}
	}
	if m.rng.IntN(2) == 0 {
		c = withItems(c, m.rng.Int64N(5), item("1", int(m.fences)), item("9", int(m.fences)))
	}
	return c
}

func (m *model) check(t *testing.T) {
	t.Helper()
	var want []roomAlarm
	for key, r := range m.rooms {
		// After a crash, messages that a smaller history has dropped may be there again.
		n := len(load(t, m.store, key).History)
		if least, most := min(m.history, m.atLeast[key]), min(m.history, len(r.history)); n < least || n > most {
			t.Fatalf("history of %q holds %d records, want %d to %d", key, n, least, most)
		}
		m.atLeast[key] = n
		checkState(t, m.store, key, r.state(n))
		checkFound(t, m.store, key, r.head.Turn > 0)
		want = append(want, roomAlarm{key, r.head.Alarm.At})
	}
	want = sortedAlarms(want...)
	// Ignore the alarms of rooms that belong to other seeds.
	got := alarms(t, m.store, math.MaxInt64, math.MaxInt)
	got = slices.DeleteFunc(got, func(c roomAlarm) bool { return m.rooms[c.room] == nil })
	if !slices.Equal(got, want) {
		t.Fatalf("alarms are %v, want %v", got, want)
	}
}
