package pebblestore_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/backup"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

// tenant writes the turns of one room.
type tenant struct {
	key     persistence.RoomKey
	head    persistence.Head
	storage *persistence.Storage
}

func newTenant(name string) *tenant {
	return &tenant{key: persistence.RoomKey{Kind: "room", Name: name}, storage: persistence.NewStorage(nil)}
}

func (r *tenant) turn(t persistence.Turn) persistence.Write {
	if t.Change != nil {
		r.storage.Apply(t.Change)
	}
	r.head = r.head.After(&t, r.storage)
	return persistence.Write{Room: r.key, Turn: &t, Head: r.head}
}

func (r *tenant) change(c persistence.Change) persistence.Write {
	return r.turn(persistence.Turn{Change: &c})
}

func (r *tenant) put(key string, value []byte) persistence.Write {
	return r.change(persistence.Change{Puts: []persistence.Item{{Key: key, Value: value}}})
}

func (r *tenant) say(text string) persistence.Write {
	at := persistence.Position{Epoch: 1, Seq: r.head.Last.Seq + 1}
	return r.turn(persistence.Turn{Records: []persistence.Record{{Position: at, Event: "message", Data: []byte(text)}}})
}

func (r *tenant) forget() persistence.Write { return persistence.Write{Room: r.key, Forget: true} }

// noise returns bytes that can't be compressed.
func noise(size int) []byte {
	b := make([]byte, size)
	var seed [32]byte
	copy(seed[:], fmt.Sprint(rand.Uint64()))
	_, _ = rand.NewChaCha8(seed).Read(b)
	return b
}

// secret returns a text that stays in one piece in a compressed table.
func secret() string { return fmt.Sprintf("%016x%016x", rand.Uint64(), rand.Uint64()) }

// holders returns the files that have one of the secrets. A key may share its beginning with the key
// before it, and any four bytes may be compressed away, so either end of a secret counts.
func holders(t *testing.T, fs vfs.FS, secrets ...string) (found []string) {
	t.Helper()
	for name, text := range directory(t, fs) {
		if slices.ContainsFunc(secrets, func(s string) bool {
			return bytes.Contains(text, []byte(s[3:16])) || bytes.Contains(text, []byte(s[19:]))
		}) {
			found = append(found, name)
		}
	}
	return found
}

// directory returns the files of a store that may be open.
func directory(t *testing.T, fs vfs.FS) map[string][]byte {
	t.Helper()
	names, err := fs.List(diskDir)
	must(t, err)
	all := make(map[string][]byte)
	for _, name := range names {
		if f, err := fs.Open(fs.PathJoin(diskDir, name)); err == nil { // it may be gone by now
			all[name], _ = io.ReadAll(f)
			must(t, f.Close())
		}
	}
	return all
}

func directorySize(t *testing.T, fs vfs.FS) (size int) {
	t.Helper()
	for _, text := range directory(t, fs) {
		size += len(text)
	}
	return size
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// openWithDelay opens a store that looks after removals after the delay. The end of the test closes
// it, unless it is closed already.
func openWithDelay(t *testing.T, fs vfs.FS, delay time.Duration) *pebblestore.Store {
	t.Helper()
	cfg := pebblestore.WithSweepDelay(testConfig(t), delay)
	cfg.FS = fs
	s := open(t, diskDir, cfg)
	t.Cleanup(func() {
		if err := s.Close(); err != nil && !errors.Is(err, persistence.ErrClosed) {
			t.Error(err)
		}
	})
	return s
}

// removal stores secrets in a room, and returns the write that removes them all.
type removal func(t *testing.T, s *pebblestore.Store) (remove persistence.Write, secrets []string)

var removals = map[string]removal{
	"delete": func(t *testing.T, s *pebblestore.Store) (persistence.Write, []string) {
		r, key, value := newTenant("ann"), secret(), secret()
		commit(t, s, r.put("kept", nil), r.put(key, []byte(value)))
		return r.change(persistence.Change{Deletes: []string{key}}), []string{key, value}
	},
	"clear": func(t *testing.T, s *pebblestore.Store) (persistence.Write, []string) {
		r, key, value := newTenant("ann"), secret(), secret()
		commit(t, s, r.put(key, []byte(value)))
		return r.change(persistence.Change{Clear: true}), []string{key, value}
	},
	"copy": func(t *testing.T, s *pebblestore.Store) (persistence.Write, []string) {
		r, first, journaled := newTenant("ann"), secret(), secret()
		commit(t, s, r.say(first))
		commit(t, s, r.say(journaled))
		return persistence.Write{Room: r.key, Copy: &persistence.Snapshot{}, Fence: &persistence.Fence{Promised: 2}}, []string{first, journaled}
	},
	"forget": func(t *testing.T, s *pebblestore.Store) (persistence.Write, []string) {
		// Its keys come last, so its name is a bound of tables, which the manifest has.
		name, value, message := secret(), secret(), secret()
		r := newTenant("z" + name)
		commit(t, s, r.say(message), r.put("k", []byte(value)))
		return r.forget(), []string{name, value, message}
	},
	"forget many values": func(t *testing.T, s *pebblestore.Store) (persistence.Write, []string) {
		name, value := secret(), secret()
		r, c := newTenant("z"+name), persistence.Change{}
		for i := range pebblestore.MaxDeletedItems + 1 {
			if c.Puts = append(c.Puts, persistence.Item{Key: fmt.Sprintf("%05d", i)}); len(c.Puts) == 128 {
				commit(t, s, r.change(c))
				c = persistence.Change{}
			}
		}
		commit(t, s, r.put("k", []byte(value)))
		return r.forget(), []string{name, value}
	},
}

// TestPurge removes secrets in every way and from every place, and looks for them in all files.
func TestPurge(t *testing.T) {
	t.Parallel()
	other := func(t *testing.T, s *pebblestore.Store) { commit(t, s, newTenant(secret()).put("k", noise(100))) }
	places := map[string]func(t *testing.T, s *pebblestore.Store, remove func()){
		"log": func(_ *testing.T, _ *pebblestore.Store, remove func()) { remove() },
		"reused log": func(t *testing.T, s *pebblestore.Store, remove func()) {
			must(t, s.Flush())
			must(t, s.Flush())
			remove()
		},
		"new table": func(t *testing.T, s *pebblestore.Store, remove func()) {
			remove()
			must(t, s.Flush())
		},
		"old table": func(t *testing.T, s *pebblestore.Store, remove func()) {
			must(t, s.Settle())
			remove()
		},
		"table kept for a reader": func(t *testing.T, s *pebblestore.Store, remove func()) {
			other(t, s)
			must(t, s.Rooms(persistence.RoomKey{}, func(persistence.RoomKey, persistence.Position) bool {
				remove()
				must(t, s.Settle())
				return false
			}))
		},
	}
	for how, fill := range removals {
		for where, place := range places {
			if hurried() && how != "forget" {
				continue
			}
			t.Run(how+"/"+where, func(t *testing.T) {
				t.Parallel()
				fs := vfs.NewMem()
				s := openWithDelay(t, fs, time.Hour)
				kept, value := newTenant("bob"), secret()
				commit(t, s, kept.put("k", []byte(value)))
				remove, secrets := fill(t, s)
				place(t, s, func() { commit(t, s, remove) })
				if len(holders(t, fs, secrets...)) == 0 || !s.SweepOwed() {
					t.Fatalf("before the purge, files have secrets: %q; a sweep is owed: %v", holders(t, fs, secrets...), s.SweepOwed())
				}
				must(t, s.Purge(t.Context()))
				if found := holders(t, fs, secrets...); len(found) > 0 || s.SweepOwed() {
					t.Errorf("after the purge, %q have secrets; a sweep is owed: %v", found, s.SweepOwed())
				}
				must(t, s.Close())
				st, err := openWithDelay(t, fs, time.Hour).Load(kept.key)
				must(t, err)
				if got, _ := st.Storage.Get("k"); string(got) != value {
					t.Errorf("another room has %q, want %q", got, value)
				}
			})
		}
	}
}

// A purge must end, and be complete, although others write, delete and read all the time.
func TestPurgeOfBusyStore(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	s := openWithDelay(t, fs, time.Millisecond)
	ctx, stop := context.WithCancel(t.Context())
	var busy sync.WaitGroup
	defer busy.Wait()
	defer stop()
	busy.Go(func() {
		for ctx.Err() == nil {
			r := newTenant(secret())
			err := s.Commit([]persistence.Write{r.put("k", noise(1000))})
			_, loadErr := s.Load(r.key)
			if err := errors.Join(err, loadErr, s.Commit([]persistence.Write{r.forget()})); err != nil {
				t.Error(err)
				return
			}
		}
	})
	for how, fill := range removals {
		if hurried() && how != "forget" {
			continue
		}
		remove, secrets := fill(t, s)
		must(t, s.Flush())
		commit(t, s, remove)
		must(t, s.Purge(t.Context()))
		if found := holders(t, fs, secrets...); len(found) > 0 {
			t.Errorf("%s: %q have secrets", how, found)
		}
	}
}

// A backup that began earlier still reads what was deleted, so a purge can't end before it.
func TestPurgeWaitsForBackup(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	s := openWithDelay(t, fs, time.Hour)
	remove, secrets := removals["forget"](t, s)
	r, w := io.Pipe()
	backedUp := make(chan error)
	go func() { backedUp <- s.WriteBackup(t.Context(), w, backup.NewHeader("v", "n")) }()
	_, err := r.Read(make([]byte, 1))
	must(t, err)
	commit(t, s, remove)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if err := s.Purge(ctx); !errors.Is(err, context.DeadlineExceeded) || !s.SweepOwed() {
		t.Errorf("purge during a backup: %v; a sweep is owed: %v", err, s.SweepOwed())
	}
	must(t, r.Close())
	<-backedUp
	must(t, s.Purge(t.Context()))
	if found := holders(t, fs, secrets...); len(found) > 0 {
		t.Errorf("%q have secrets", found)
	}
}

// An idle store sweeps by itself, also if it was stopped or has crashed since the removal.
func TestSweepByItself(t *testing.T) {
	t.Parallel()
	for _, between := range []string{"nothing", "stop", "crash"} {
		t.Run(between, func(t *testing.T) {
			t.Parallel()
			d, delay := newDisk(0, 1), time.Hour
			if between == "nothing" {
				delay = time.Millisecond
			}
			s := openWithDelay(t, d.fs, delay)
			remove, secrets := removals["forget"](t, s)
			must(t, s.Settle())
			commit(t, s, remove)
			switch d.store = s; between {
			case "stop":
				must(t, s.Close())
				s = openWithDelay(t, d.fs, time.Millisecond)
			case "crash":
				d.crash(t)
				s = openWithDelay(t, d.fs, time.Millisecond)
			}
			wait.Until(t, "the sweep", func() bool { return !s.SweepOwed() })
			if found := holders(t, d.fs, secrets...); len(found) > 0 {
				t.Errorf("%q have secrets", found)
			}
		})
	}
}

func TestMessagesOweNoSweep(t *testing.T) {
	t.Parallel()
	s, r := openWithDelay(t, vfs.NewMem(), time.Hour), newTenant("lobby")
	commit(t, s, persistence.Write{Room: r.key, Copy: &persistence.Snapshot{}, Fence: &persistence.Fence{Promised: 1}})
	for range 2 * persistence.DefaultHistory {
		commit(t, s, r.say("hello"))
	}
	commit(t, s, r.put("k", []byte("1")), r.put("k", []byte("2")))
	if s.SweepOwed() {
		t.Error("a sweep is owed, although nothing was removed")
	}
}

func TestSweepBudget(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	// sweeps returns how often a store that always owes a sweep makes one in a day.
	sweeps := func(bytes uint64) (n int) {
		start := time.Unix(1e9, 0)
		var notBefore time.Time
		for now := start; now.Sub(start) < 24*time.Hour; now = now.Add(10 * time.Second) {
			if !now.Before(notBefore) {
				notBefore = pebblestore.AfterSweep(notBefore, now, bytes)
				n++
			}
		}
		return n
	}
	for _, c := range []struct {
		bytes       uint64
		least, most int
	}{{4 * mib, 24 * 60, 2 * 24 * 60}, {100 * mib, 200, 210}, {1000 * mib, 22, 23}, {100_000 * mib, 2, 2}} {
		if n := sweeps(c.bytes); n < c.least || n > c.most {
			t.Errorf("%d MiB are swept %d times a day, want %d to %d", c.bytes/mib, n, c.least, c.most)
		}
	}
}
