package pebblestore_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

const mib = 1 << 20

// fillKeys are the keys that fill stores.
var fillKeys = strings.Split("abcdefghijklmnop", "")

// fill stores 1 MiB.
func (r *tenant) fill() persistence.Write {
	var c persistence.Change
	for _, key := range fillKeys {
		c.Puts = append(c.Puts, persistence.Item{Key: key, Value: noise(mib / len(fillKeys))})
	}
	return r.change(c)
}

func (r *tenant) deleteAll() persistence.Write {
	return r.change(persistence.Change{Deletes: fillKeys})
}

// fillRooms writes rooms of 1 MiB each, and returns them.
func fillRooms(t *testing.T, s *pebblestore.Store, prefix string, n int) (rooms []*tenant) {
	t.Helper()
	for i := range n {
		r := newTenant(fmt.Sprintf("%s%03d", prefix, i))
		commit(t, s, r.fill())
		rooms = append(rooms, r)
	}
	return rooms
}

func tableBytes(t *testing.T, fs vfs.FS) (size int64) {
	t.Helper()
	names, err := fs.List(diskDir)
	must(t, err)
	for _, name := range names {
		if info, err := fs.Stat(fs.PathJoin(diskDir, name)); err == nil && strings.HasSuffix(name, ".sst") {
			size += info.Size()
		}
	}
	return size
}

// Space comes back without any budget, however the data was removed, and also after a crash.
func TestSpaceComesBack(t *testing.T) {
	skipIfHurried(t)
	t.Parallel()
	for how, remove := range map[string]func(*tenant) persistence.Write{
		"delete":       (*tenant).deleteAll,
		"clear":        func(r *tenant) persistence.Write { return r.change(persistence.Change{Clear: true}) },
		"forget":       (*tenant).forget,
		"forget+crash": (*tenant).forget,
	} {
		t.Run(how, func(t *testing.T) {
			d := newDisk(0, 1)
			d.store = openWithDelay(t, d.fs, time.Hour)
			rooms := fillRooms(t, d.store, "job", 6)
			must(t, d.store.Settle())
			d.store.SpendBudget()
			for _, r := range rooms {
				commit(t, d.store, remove(r))
			}
			if how == "forget+crash" {
				d.crash(t)
				d.store = openWithDelay(t, d.fs, time.Hour)
			}
			d.store.Tidy()
			if size := directorySize(t, d.fs); size > mib/16 {
				t.Errorf("the directory has %d bytes", size)
			}
		})
	}
}

// A store without budget rewrites only the tables from which much was removed, and nothing for
// little, or for data that never got to a table.
func TestReclaimIsInProportion(t *testing.T) {
	skipIfHurried(t)
	t.Parallel()
	fs := vfs.NewMem()
	cfg := pebblestore.WithSweepDelay(testConfig(t), time.Hour)
	cfg.FS, cfg.MemTableBytes = fs, 32*mib
	s := open(t, diskDir, cfg)
	defer func() { must(t, s.Close()) }()
	rooms := fillRooms(t, s, "job", 48)
	must(t, s.Settle())
	s.SpendBudget()
	rewritten := s.Rewritten()

	commit(t, s, rooms[0].forget(), rooms[1].forget())
	hot := newTenant("hot")
	for range 8 {
		commit(t, s, hot.fill())
		commit(t, s, hot.deleteAll())
	}
	s.Tidy()
	if n := s.Rewritten() - rewritten; n > 0 || !s.SweepOwed() {
		t.Fatalf("%d bytes were rewritten to free 2 MiB; a sweep is owed: %v", n, s.SweepOwed())
	}

	for _, r := range rooms[2:8] {
		commit(t, s, r.forget())
	}
	s.Tidy()
	wait.Until(t, "8 MiB are free", func() bool { return tableBytes(t, fs) < 41*mib })
	if !s.SweepOwed() {
		t.Error("the whole store was swept")
	}
}

// Rooms that come and go leave nothing behind, however many they are.
func TestForgottenRoomsLeaveNothing(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	s := openWithDelay(t, fs, time.Hour)
	churn := func(rooms int) int {
		for range rooms / 500 {
			var made, forgotten []persistence.Write
			for range 500 {
				r := newTenant(secret())
				w := r.say("hello")
				w.Fence = &persistence.Fence{Promised: 1}
				made, forgotten = append(made, w, r.put("k", noise(100))), append(forgotten, r.forget())
			}
			commit(t, s, made...)
			commit(t, s, forgotten...)
		}
		s.Tidy()
		return directorySize(t, fs)
	}
	rooms := 50_000
	if testing.Short() {
		rooms = repeats(4000, 500)
	}
	before, after := churn(repeats(2000, 500)), churn(rooms)
	t.Logf("%d bytes before, %d bytes after %d more rooms", before, after, rooms)
	if after-before > 2000 { // the manifest varies
		t.Errorf("the directory has grown from %d to %d bytes", before, after)
	}
}

// tightFS reports as much free space as the test says.
type tightFS struct {
	vfs.FS
	free *atomic.Uint64
}

func (f tightFS) GetDiskUsage(string) (vfs.DiskUsage, error) {
	return vfs.DiskUsage{TotalBytes: 320 * mib, AvailBytes: f.free.Load()}, nil
}

// A purge does not take the space that commits need.
func TestPurgeSparesSpace(t *testing.T) {
	t.Parallel()
	fs := tightFS{FS: vfs.NewMem(), free: new(atomic.Uint64)}
	fs.free.Store(100 * mib)
	s := openWithDelay(t, fs, time.Hour)
	rooms := fillRooms(t, s, "job", 2)
	must(t, s.Settle())
	commit(t, s, rooms[0].forget())
	fs.free.Store(9 * mib)
	if err := s.Purge(t.Context()); err == nil || !strings.Contains(err.Error(), "free some space") {
		t.Errorf("purge without space: %v", err)
	}
	if trouble := s.Trouble(); trouble.Why != "" || !s.SweepOwed() {
		t.Errorf("trouble %+v; a sweep is owed: %v", trouble, s.SweepOwed())
	}
	commit(t, s, rooms[1].say("still works"))
	fs.free.Store(100 * mib)
	must(t, s.Purge(t.Context()))
	if size := tableBytes(t, fs); size > mib+mib/8 {
		t.Errorf("tables of %d bytes are left", size)
	}
}

// Tables of which everything is deleted go even if there is no space to rewrite any.
func TestDeadTablesNeedNoSpace(t *testing.T) {
	skipIfHurried(t)
	t.Parallel()
	fs := tightFS{FS: vfs.NewMem(), free: new(atomic.Uint64)}
	fs.free.Store(100 * mib)
	s := openWithDelay(t, fs, time.Hour)
	rooms := fillRooms(t, s, "job", 28)
	must(t, s.Settle())
	kept := rooms[:2]
	for _, r := range rooms[2:] {
		commit(t, s, r.forget())
	}
	fs.free.Store(9 * mib)
	s.Tidy()
	wait.Until(t, "a table is gone", func() bool { return tableBytes(t, fs) < 22*mib })
	must(t, s.Close())
	s = openWithDelay(t, fs, time.Hour)
	for _, r := range kept {
		if st, err := s.Load(r.key); err != nil || st.Storage.Bytes() != r.storage.Bytes() {
			t.Errorf("room %s: %+v, %v", r.key, st, err)
		}
	}
}
