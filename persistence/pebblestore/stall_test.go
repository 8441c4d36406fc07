package pebblestore_test

import (
	"errors"
	"path"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

// addLayers writes tables that lie on top of each other.
func addLayers(t *testing.T, s *pebblestore.Store, r *tenant, n int) {
	t.Helper()
	for range n {
		commit(t, s, r.put("k", noise(10)))
		must(t, s.Flush())
	}
}

// unmergingFS lets compactions fail while broken is true.
type unmergingFS struct {
	vfs.FS
	broken *atomic.Bool
}

func (f unmergingFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if category == "pebble-compaction" && f.broken.Load() {
		return nil, syscall.EIO
	}
	return f.FS.Create(name, category)
}

// stalledStore returns a store whose commits wait for compactions that fail.
func stalledStore(t *testing.T) (*pebblestore.Store, unmergingFS, *tenant) {
	t.Helper()
	fs := unmergingFS{FS: vfs.NewMem(), broken: new(atomic.Bool)}
	fs.broken.Store(true)
	s, r := openWithDelay(t, fs, time.Hour), newTenant("lobby")
	s.Hurry()
	addLayers(t, s, r, pebblestore.MaxBacklog+2)
	must(t, s.Close())
	s = openWithDelay(t, fs, time.Hour)
	if trouble := s.Trouble(); !trouble.Backlog || trouble.For < time.Minute {
		t.Fatalf("after a restart, the trouble is %+v; want a backlog that is not new", trouble)
	}
	return s, fs, r
}

func TestCommitsWaitForCompactions(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*pebblestore.Store, unmergingFS){
		"until they work":        func(_ *pebblestore.Store, fs unmergingFS) { fs.broken.Store(false) },
		"until the server stops": func(s *pebblestore.Store, _ unmergingFS) { s.Hurry() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, fs, r := stalledStore(t)
			committed, w := make(chan error, 1), r.put("k", nil)
			go func() { committed <- s.Commit([]persistence.Write{w}) }()
			wait.Until(t, "the trouble names the cause", func() bool { return errors.Is(s.Trouble().Err, syscall.EIO) })
			if st, err := s.Load(r.key); err != nil || st.Turn != r.head.Turn-1 || len(committed) > 0 {
				t.Errorf("while writes should wait, the room is %+v, %v", st, err)
			}
			end(s, fs)
			must(t, <-committed)
			wait.Until(t, "the trouble is over", func() bool { return fs.broken.Load() || s.Trouble().Why == "" })
		})
	}
}

func TestBacklogIsNoticedWhileRunning(t *testing.T) {
	t.Parallel()
	fs := unmergingFS{FS: vfs.NewMem(), broken: new(atomic.Bool)}
	fs.broken.Store(true)
	s, r := openWithDelay(t, fs, time.Hour), newTenant("lobby")
	for s.Layers() < pebblestore.MaxBacklog {
		addLayers(t, s, r, 1)
	}
	wait.Until(t, "writes wait", func() bool { return s.Trouble().Backlog })
}

func largestTable(t *testing.T, fs vfs.FS) (name string, text []byte) {
	t.Helper()
	for file, content := range directory(t, fs) {
		if path.Ext(file) == ".sst" && len(content) > len(text) {
			name, text = path.Join(diskDir, file), content
		}
	}
	return name, text
}

// A damaged table is reported until it is sound again, and stops neither writes nor Close nor Open.
func TestDamagedTable(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	s := openWithDelay(t, fs, time.Hour)
	rooms := fillRooms(t, s, "job", 1)
	must(t, s.Close())
	table, sound := largestTable(t, fs)
	damaged := []byte(string(sound))
	damaged[len(damaged)/2] ^= 16
	writeFile(t, fs, table, damaged)

	s = openWithDelay(t, fs, time.Hour)
	if st, err := s.Load(rooms[0].key); err != nil || !st.Torn {
		t.Fatalf("the damaged room is %+v, %v", st, err)
	}
	other := newTenant("lobby")
	for restarts := range 2 {
		if err := s.Damage(); !errors.Is(err, persistence.ErrCorrupt) || !strings.Contains(err.Error(), table) {
			t.Errorf("after %d restarts, the damage is %v", restarts, err)
		}
		addLayers(t, s, other, pebblestore.MaxBacklog)
		if trouble := s.Trouble(); trouble.Why != "" {
			t.Errorf("trouble: %+v", trouble)
		}
		must(t, s.Close())
		s = openWithDelay(t, fs, time.Hour)
	}
	if err := s.Purge(t.Context()); !errors.Is(err, persistence.ErrCorrupt) {
		t.Errorf("purge: %v", err)
	}
	must(t, s.Close())

	writeFile(t, fs, table, sound)
	must(t, openWithDelay(t, fs, time.Hour).Damage())
}

// Whatever is wrong with the files, Open says that the store is damaged.
func TestOpenNamesDamage(t *testing.T) {
	t.Parallel()
	remove := func(t *testing.T, fsys vfs.FS, name string) { must(t, fsys.Remove(name)) }
	cut := func(t *testing.T, fsys vfs.FS, name string) { writeFile(t, fsys, name, readFile(t, fsys, name)[:10]) }
	for name, tc := range map[string]struct {
		files  string
		damage func(*testing.T, vfs.FS, string)
	}{
		"missing table":    {".sst", remove},
		"short table":      {".sst", cut},
		"missing manifest": {"MANIFEST-", remove},
		"missing marker":   {"marker.manifest", remove},
	} {
		mem := vfs.NewMem()
		s := openWithDelay(t, mem, time.Hour)
		commit(t, s, newTenant("lobby").say("hello"))
		must(t, s.Close())
		for file := range directory(t, mem) {
			if strings.Contains(file, tc.files) && (tc.files != "MANIFEST-" || strings.HasPrefix(file, tc.files)) {
				tc.damage(t, mem, path.Join(diskDir, file))
			}
		}
		cfg := testConfig(t)
		cfg.FS = mem
		if _, err := pebblestore.Open(diskDir, cfg); !errors.Is(err, persistence.ErrCorrupt) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestPurgeFailsWithCompactions(t *testing.T) {
	t.Parallel()
	s, _, _ := stalledStore(t)
	if err := s.Purge(t.Context()); !errors.Is(err, syscall.EIO) {
		t.Errorf("purge: %v", err)
	}
}
