package pebblestore_test

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"path"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

// fillForDamage writes damageRooms rooms with damageSeq turns each.
const (
	damageRooms = 5
	damageSeq   = 40
)

// fillForDamage fills a store, always with the same turns, one commit each. Turn number seq is a
// message, an item, an alarm at the time seq and a fence that promises the epoch seq. Then the
// store is closed cleanly, or the power is cut. fillForDamage returns the last life of the store.
func fillForDamage(t *testing.T, d *disk, clean bool) persistence.Life {
	t.Helper()
	const runs = 4
	for run := uint64(0); ; run++ {
		s := d.open(t, 10)
		for seq := run*damageSeq/runs + 1; seq <= (run+1)*damageSeq/runs; seq++ {
			for i := range damageRooms {
				w := damageWrite(i, seq)
				if err := s.Commit([]persistence.Write{w}); err != nil {
					t.Fatal(err)
				}
			}
		}
		if !clean && run == runs-1 {
			d.crash(t)
			return s.Life()
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		if run == runs-1 {
			return s.Life()
		}
	}
}

// damageWrite returns turn number seq of room i.
func damageWrite(i int, seq uint64) persistence.Write {
	w := testWrite(i, seq)
	w.Fence = &persistence.Fence{Promised: seq}
	at := persistence.Alarm{At: int64(seq)}
	w.Turn.Change = &persistence.Change{Puts: []persistence.Item{damageItem(i, seq)}, Alarm: &at}
	before := testHead(seq - 1)
	before.Uneven = true
	w.Head = before.After(w.Turn, damageStorage(i, seq))
	return w
}

// damageItem returns the item that turn number seq of room i stores. It replaces an older item.
func damageItem(i int, seq uint64) persistence.Item { return testItem(int(seq%7), int(seq)*100+i) }

// damageStorage returns what room i has stored after turn number seq.
func damageStorage(i int, seq uint64) *persistence.Storage {
	var items []persistence.Item
	for n := uint64(1); n <= seq; n++ {
		items = append(items, damageItem(i, n))
	}
	return persistence.NewStorage(items)
}

func readFile(t *testing.T, fs vfs.FS, name string) []byte {
	t.Helper()
	f, err := fs.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func writeFile(t *testing.T, fs vfs.FS, name string, b []byte) {
	t.Helper()
	f, err := fs.Create(name, vfs.WriteCategoryUnspecified)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if _, err := f.Write(b); err != nil {
		t.Fatal(err)
	}
	if err := f.Sync(); err != nil {
		t.Fatal(err)
	}
}

// files returns the paths of all files of the store that match and are not empty.
func files(t *testing.T, fs vfs.FS, match func(name string) bool) []string {
	t.Helper()
	names, err := fs.List(diskDir)
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(names)
	var out []string
	for _, name := range names {
		full := path.Join(diskDir, name)
		if match(name) && len(readFile(t, fs, full)) > 0 {
			out = append(out, full)
		}
	}
	return out
}

func isLog(name string) bool { return path.Ext(name) == ".log" }

// outcome is what happened to a damaged store.
type outcome struct {
	refused  bool // Open returned an error
	newLife  bool
	damaged  int // number of rooms for which Load reported damage
	lostAt   int // number of rooms whose newest messages are missing
	complete bool
}

// openDamaged opens a damaged store that fillForDamage has filled. It fails the test if the store
// returns anything that was not written.
func openDamaged(t *testing.T, fs *vfs.MemFS, before persistence.Life) outcome {
	t.Helper()
	cfg := testConfig(t)
	cfg.FS, cfg.History = fs, 10
	s, err := pebblestore.Open(diskDir, cfg)
	if err != nil {
		return outcome{refused: true}
	}
	defer s.Close()
	var o outcome
	o.newLife = s.Life().Epoch > before.Epoch
	alarms := make(map[persistence.RoomKey]int64)
	alarmErr := s.Alarms(math.MaxInt64, func(room persistence.RoomKey, at int64) bool {
		alarms[room] = at
		return true
	})
	for i := range damageRooms {
		st, err := s.Load(testRoom(i))
		if errors.Is(err, persistence.ErrCorrupt) {
			o.damaged++
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		checkState(t, i, st)
		if st.Fence.Promised != st.Last.Seq {
			t.Errorf("room %d ends at %v under a promise of %d", i, st.Last, st.Fence.Promised)
		}
		if alarmErr == nil && alarms[testRoom(i)] != st.Alarm.At {
			t.Errorf("room %d has the alarm %+v but Alarms shows %d", i, st.Alarm, alarms[testRoom(i)])
		}
		checkStored(t, i, st)
		if st.Damaged {
			o.damaged++
		}
		if st.Last.Seq < damageSeq {
			o.lostAt++
			checkLostIDs(t, s.Life(), st)
		}
	}
	o.complete = o.damaged == 0 && o.lostAt == 0
	return o
}

// checkStored fails unless room i has stored what its turns have stored. If the values are damaged,
// the room must have none, and Torn must be true.
func checkStored(t *testing.T, i int, st *persistence.State) {
	t.Helper()
	want := itemsOf(damageStorage(i, st.Turn))
	if st.Torn {
		want = itemsOf(nil)
	}
	if got := itemsOf(st.Storage); !maps.Equal(got, want) || st.Torn && (!st.Damaged || st.Storage != nil) {
		t.Errorf("room %d of %d turns stores %q, torn %v, want %q", i, st.Turn, got, st.Torn, want)
	}
}

// checkLostIDs adds the life of the store to the lineage of the room, as the next owner does. Then
// the lineage must not admit the ids that were lost on the disk.
func checkLostIDs(t *testing.T, life persistence.Life, st *persistence.State) {
	t.Helper()
	lineage := st.Lineage.Begin(life.Epoch, st.Last.Seq+1)
	for seq := st.Last.Seq + 1; seq <= damageSeq; seq++ {
		if lineage.Admits(persistence.Position{Epoch: testEpoch, Seq: seq}) {
			t.Fatalf("%d-%d was lost, but counts as a known id", testEpoch, seq)
		}
	}
}

// noticed reports whether the loss of messages was detected, if there was any.
func (o outcome) noticed() bool { return o.refused || o.complete || o.newLife || o.lostAt == 0 }

// TestTornLog cuts bytes off the end of the log after a crash. The store loses messages, and must
// have a new life.
func TestTornLog(t *testing.T) {
	d := newDisk(100, 1)
	life := fillForDamage(t, d, false)
	rng := rand.New(rand.NewPCG(3, 3))
	lost := 0
	for try := range repeats(25, 5) {
		fs := d.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: d.rng})
		logs := files(t, fs, isLog)
		name := logs[len(logs)-1]
		b := readFile(t, fs, name)
		cut := 1 + rng.IntN(4096)
		if try == 0 {
			cut = 1
		}
		writeFile(t, fs, name, b[:max(0, len(b)-cut)])
		o := openDamaged(t, fs, life)
		if !o.refused && !o.newLife {
			t.Errorf("a log cut by %d bytes is not detected: %+v", cut, o)
		}
		if o.lostAt > 0 {
			lost++
		}
	}
	if lost == 0 {
		t.Error("no cut lost anything: the test tests nothing")
	}
}

// TestFirstLogIsMarked flips bits in the middle of the log of a new store. Pebble detects such
// damage only in a log with sync marks, and then refuses to open the store. The very first log of a
// store has no such marks, so Open must begin another one.
func TestFirstLogIsMarked(t *testing.T) {
	d := newDisk(100, 1)
	s := d.open(t, 10)
	life := s.Life()
	w := testWrite(0, 1)
	w.Turn.Records[0].Data = make([]byte, 1000)
	// The log must be much larger than 32 KiB, because damage in its last 32 KiB is not detected.
	// After 256 KiB, Pebble would begin another log by itself.
	for range 150 {
		if err := s.Commit([]persistence.Write{w}); err != nil {
			t.Fatal(err)
		}
	}
	d.crash(t)
	rng := rand.New(rand.NewPCG(5, 5))
	const flips = 20
	refused := 0
	for range flips {
		fs := d.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: d.rng})
		logs := files(t, fs, isLog)
		name := logs[len(logs)-1]
		b := readFile(t, fs, name)
		b[len(b)/4+rng.IntN(len(b)/4)] ^= 1 << rng.IntN(8)
		writeFile(t, fs, name, b)
		cfg := testConfig(t)
		cfg.FS = fs
		s, err := pebblestore.Open(diskDir, cfg)
		switch {
		case errors.Is(err, persistence.ErrCorrupt):
			refused++
		case err != nil:
			t.Error(err)
		default:
			if s.Life().Epoch <= life.Epoch {
				t.Errorf("life is %+v, before the crash it was %+v", s.Life(), life)
			}
			if err := s.Close(); err != nil {
				t.Error(err)
			}
		}
	}
	if refused < flips*3/4 {
		t.Errorf("%d of %d flips were found: the log has no sync marks", refused, flips)
	}
}

// TestFlippedBits flips one bit in each file, after a crash and after a clean close. Lost messages
// must be detected, and the store must return nothing wrong.
func TestFlippedBits(t *testing.T) {
	t.Parallel()
	for _, clean := range []bool{false, true} {
		t.Run(fmt.Sprintf("clean=%v", clean), func(t *testing.T) {
			testDamage(t, clean, func(t *testing.T, fs vfs.FS, name string, rng *rand.Rand) string {
				b := readFile(t, fs, name)
				bit := rng.IntN(8 * len(b))
				b[bit/8] ^= 1 << (bit % 8)
				writeFile(t, fs, name, b)
				return fmt.Sprintf("bit %d of %s flipped", bit, name)
			})
		})
	}
}

// TestCutFiles cuts off the end of each file, after a crash and after a clean close.
func TestCutFiles(t *testing.T) {
	t.Parallel()
	for _, clean := range []bool{false, true} {
		t.Run(fmt.Sprintf("clean=%v", clean), func(t *testing.T) {
			testDamage(t, clean, func(t *testing.T, fs vfs.FS, name string, rng *rand.Rand) string {
				b := readFile(t, fs, name)
				keep := rng.IntN(len(b))
				writeFile(t, fs, name, b[:keep])
				return fmt.Sprintf("%s cut from %d bytes to %d", name, len(b), keep)
			})
		})
	}
}

// testDamage damages each file of a store, one at a time and several times.
func testDamage(t *testing.T, clean bool, damage func(*testing.T, vfs.FS, string, *rand.Rand) string) {
	d := newDisk(100, 1)
	life := fillForDamage(t, d, clean)
	rng := rand.New(rand.NewPCG(4, 4))
	var refused, newLife, complete, damaged int
	for _, name := range files(t, d.fs, func(name string) bool { return name != "LOCK" }) {
		for range repeats(8, 1) {
			fs := d.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: d.rng})
			what := damage(t, fs, name, rng)
			o := openDamaged(t, fs, life)
			if !o.noticed() {
				t.Errorf("%s: is not detected: %+v", what, o)
			}
			if !clean && !o.refused && !o.newLife {
				t.Errorf("%s: the crash was not detected: %+v", what, o)
			}
			switch {
			case o.refused:
				refused++
			case o.complete:
				complete++
			case o.damaged > 0:
				damaged++
			case o.newLife:
				newLife++
			}
		}
	}
	t.Logf("refused by Open %d, complete %d, reported by Load %d, reported by a new life %d", refused, complete, damaged, newLife)
}
