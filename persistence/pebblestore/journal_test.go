package pebblestore_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/backup"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

func commit(t *testing.T, s persistence.Store, writes ...persistence.Write) {
	t.Helper()
	if err := s.Commit(writes); err != nil {
		t.Fatal(err)
	}
}

// journaled returns an open store in which room 0 has five messages. The last four are in the journal.
func journaled(t *testing.T) (*disk, *pebblestore.Store) {
	d := newDisk(0, 1)
	s := d.open(t, 10)
	for seq := range uint64(5) {
		commit(t, s, keyedWrite(0, seq+1, uint32(seq)))
	}
	if entries, _, _ := s.Journal(); entries != 4 {
		t.Fatalf("the journal has %d entries, want 4", entries)
	}
	return d, s
}

// TestJournalAgreesWithMemoryStore commits the same random writes to both stores. Most of them fit the
// journal, and the others have to replace what the journal has. The power is cut now and then.
func TestJournalAgreesWithMemoryStore(t *testing.T) {
	t.Parallel()
	const rooms = 6
	for seed := range uint64(repeats(6, 1)) {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 3))
			d := newDisk(int(seed%3*50), seed)
			s, want := d.open(t, 10), persistence.NewMemoryStore(persistence.MemoryConfig{History: 10})
			defer func() { s.Close() }()
			compare := func(what string, load func(persistence.RoomKey) (*persistence.State, error), i int) {
				got, err := load(testRoom(i))
				if wanted, _ := want.Load(testRoom(i)); err != nil || !sameRoom(got, wanted) {
					t.Errorf("room %d %s is %+v, %v, want %+v", i, what, got, err, wanted)
				}
			}
			seqs := make([]uint64, rooms)
			for step := 0; step < 400 && !t.Failed(); step++ {
				var writes []persistence.Write
				for range 1 + rng.IntN(8) {
					i := rng.IntN(rooms)
					writes = append(writes, randomWrite(rng, i, &seqs[i]))
				}
				commit(t, s, writes...)
				commit(t, want, writes...)
				switch rng.IntN(40) {
				case 0, 1:
					compare("in the open store", s.Load, rng.IntN(rooms))
				case 2:
					d.crash(t)
					in := inspect(t, d)
					var readers sync.WaitGroup
					for i := range rooms {
						readers.Go(func() { compare("in an inspection", in.Load, i) })
					}
					readers.Wait()
					in.Close()
					s = d.open(t, 10)
					for i := range rooms {
						compare("after a power cut", s.Load, i)
					}
				}
			}
		})
	}
}

// randomWrite returns the next write to room i, whose newest message has the seq.
func randomWrite(rng *rand.Rand, i int, seq *uint64) persistence.Write {
	fence := &persistence.Fence{Promised: 1 + rng.Uint64N(1000)}
	kind := rng.IntN(100)
	switch kind {
	case 0:
		*seq = 0
		return persistence.Write{Room: testRoom(i), Forget: true}
	case 1:
		*seq = 1 + rng.Uint64N(*seq+1)
		copied := &persistence.Snapshot{Head: testHead(*seq), History: []persistence.Record{testRecord(i, *seq)}}
		return persistence.Write{Room: testRoom(i), Fence: fence, Copy: copied}
	case 2:
		return persistence.Write{Room: testRoom(i), Fence: fence}
	}
	*seq++
	w := keyedWrite(i, *seq, rng.Uint32N(20))
	switch kind {
	case 3:
		w.Turn.Records[0].Data = bytes.Repeat([]byte("x"), pebblestore.MaxJournaledData+1)
	case 4:
		w.Fence = fence
	case 5:
		w.Turn.Key = nil
	}
	return w
}

func sameRoom(a, b *persistence.State) bool {
	plain := func(s *persistence.State) string {
		slices.SortFunc(s.Keys, func(a, b persistence.KeyEntry) int { return int(a.Slot) - int(b.Slot) })
		text := fmt.Sprint(s.Head, s.Keys, s.Fence, s.Damaged)
		for _, r := range s.History {
			text += fmt.Sprint(r.Position, r.Time, r.Event, string(r.Data))
		}
		return text
	}
	return plain(a) == plain(b)
}

func TestJournalIsLimited(t *testing.T) {
	for name, rooms := range map[string]int{"in bytes": 10, "in rooms": 2 * pebblestore.MaxJournalRooms} {
		t.Run(name, func(t *testing.T) {
			s := newDisk(0, 1).open(t, 10)
			defer s.Close()
			const batch = 10
			turns := 8000
			if rooms > batch {
				turns = repeats(turns, 2*rooms)
			}
			checkpoints, before := 0, 0
			for n := 0; n < turns; n += batch {
				var writes []persistence.Write
				for k := n; k < n+batch; k++ {
					writes = append(writes, testWrite(k%rooms, uint64(k/rooms+1)))
				}
				commit(t, s, writes...)
				entries, size, held := s.Journal()
				if size > pebblestore.MaxJournalBytes+batch*500 || held > pebblestore.MaxJournalRooms+batch {
					t.Fatalf("the journal has %d bytes of %d rooms, want at most one commit more than its limits", size, held)
				}
				if entries <= before && before > 0 {
					checkpoints++
				}
				before = entries
			}
			if checkpoints == 0 {
				t.Error("there was no checkpoint, want one when the journal is full")
			}
			for i := range rooms {
				if st := checkRoom(t, s, i); st.Last.Seq != uint64(turns/rooms) {
					t.Errorf("room %d ends at %v, want seq %d", i, st.Last, turns/rooms)
				}
			}
		})
	}
}

// TestJournalKeepsOnlyWhatItsEntriesHave commits more messages than the history has. The entry leaves
// out the older ones, so they would use memory without counting for the size of the journal.
func TestJournalKeepsOnlyWhatItsEntriesHave(t *testing.T) {
	_, s := journaled(t)
	defer s.Close()
	var writes []persistence.Write
	for seq := uint64(6); seq <= 1000; seq++ {
		writes = append(writes, testWrite(0, seq))
	}
	commit(t, s, writes...)
	if got, want := s.JournaledMessages(testRoom(0)), 4+10; got != want {
		t.Errorf("the journal has %d messages in memory, want %d", got, want)
	}
	if st := checkRoom(t, s, 0); st.Last.Seq != 1000 {
		t.Errorf("the room ends at %v, want seq 1000", st.Last)
	}
}

// TestOnlyAJournalRaisesTheFormat checks that a release without a journal refuses exactly the stores
// that it would read wrongly.
func TestOnlyAJournalRaisesTheFormat(t *testing.T) {
	format := func(d *disk) int {
		in := inspect(t, &disk{fs: d.fs.CrashClone(vfs.CrashCloneCfg{})})
		defer in.Close()
		return in.Format()
	}
	d, _ := journaled(t)
	var got []int
	d.crash(t)
	got = append(got, format(d))
	s := d.open(t, 10)
	got = append(got, format(d))
	commit(t, s, testWrite(0, 6))
	got = append(got, format(d))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if got, want := append(got, format(d)), []int{4, 3, 4, 3}; !slices.Equal(got, want) {
		t.Errorf("formats after a crash, Open, a message and Close are %v, want %v", got, want)
	}
}

// TestBackupHasTheJournal compares backups of an open store and of one that crashed with the backup
// of a store that was closed cleanly.
func TestBackupHasTheJournal(t *testing.T) {
	read := func(from interface {
		WriteBackup(context.Context, io.Writer, backup.Header) error
		Close() error
	}) map[string]string {
		var archive bytes.Buffer
		if err := errors.Join(from.WriteBackup(t.Context(), &archive, backup.Header{}), from.Close()); err != nil {
			t.Fatal(err)
		}
		r, err := backup.NewReader(&archive)
		if err != nil {
			t.Fatal(err)
		}
		all := map[string]string{"format": strconv.Itoa(r.Header().Store.Format)}
		for {
			key, value, err := r.Next()
			if errors.Is(err, io.EOF) {
				return all
			} else if err != nil {
				t.Fatal(err)
			}
			all[string(key)] = string(value)
		}
	}
	closed, s := journaled(t)
	s.Close()
	want := read(inspect(t, closed))
	crashed, _ := journaled(t)
	crashed.crash(t)
	_, running := journaled(t)
	for name, got := range map[string]map[string]string{"crashed": read(inspect(t, crashed)), "running": read(running)} {
		if !reflect.DeepEqual(got, want) {
			t.Errorf("the backup of a %s store has %q, want %q", name, got, want)
		}
	}
}

func TestDamagedJournal(t *testing.T) {
	entry := pebblestore.AppendJournalEntry(nil, 1)
	for name, damage := range map[string]func(*pebble.DB) error{
		"a missing entry": func(db *pebble.DB) error { return db.Delete(entry, nil) },
		"an empty entry":  func(db *pebble.DB) error { return db.Set(entry, nil, nil) },
		"no batch":        func(db *pebble.DB) error { return db.Set(entry, bytes.Repeat([]byte{0xfe}, 40), nil) },
	} {
		t.Run(name, func(t *testing.T) {
			d, _ := journaled(t)
			d.crash(t)
			raw(t, d.fs, damage)
			cfg := testConfig(t)
			cfg.FS = d.fs
			if _, err := pebblestore.Open(diskDir, cfg); !errors.Is(err, persistence.ErrCorrupt) {
				t.Errorf("Open: %v, want ErrCorrupt", err)
			}
			if _, err := pebblestore.OpenReadOnly(diskDir, cfg); !errors.Is(err, persistence.ErrCorrupt) {
				t.Errorf("OpenReadOnly: %v, want ErrCorrupt", err)
			}
		})
	}
}
