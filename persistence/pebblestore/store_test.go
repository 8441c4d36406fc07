package pebblestore_test

import (
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.uber.org/goleak"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
	"github.com/parlor-sse/parlor/persistence/persistencetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// hurried reports whether tests should repeat less. With the race detector, Pebble checks so many
// invariants that it is about thirty times slower.
func hurried() bool { return raceDetector && testing.Short() }

// repeats returns few if the tests are hurried, and otherwise all.
func repeats[T any](all, few T) T {
	if hurried() {
		return few
	}
	return all
}

// skipIfHurried skips a test that needs much data, and has no concurrency that others lack.
func skipIfHurried(t *testing.T) {
	t.Helper()
	if hurried() {
		t.Skip("left to make test-all and make test: it takes too long with the race detector")
	}
}

// testConfig returns a configuration that needs little memory and logs nothing.
func testConfig(t testing.TB) pebblestore.Config {
	return pebblestore.Config{
		Sync:          true,
		CacheBytes:    1 << 20,
		MemTableBytes: 1 << 20,
		Logger:        slog.New(slog.NewTextHandler(io.Discard, nil)),
		Fatal:         func(err error) { t.Errorf("fatal: %v", err) },
	}
}

func open(t testing.TB, dir string, cfg pebblestore.Config) *pebblestore.Store {
	t.Helper()
	s, err := pebblestore.Open(dir, cfg)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// disk is a file system in memory that can simulate power cuts.
type disk struct {
	fs       *vfs.MemFS
	unsynced int // percentage of data without an fsync that survives a crash
	rng      *rand.Rand
	store    *pebblestore.Store
}

const diskDir = "/var/lib/parlor"

func newDisk(unsynced int, seed uint64) *disk {
	return &disk{fs: vfs.NewCrashableMem(), unsynced: unsynced, rng: rand.New(rand.NewPCG(seed, 2))}
}

func (d *disk) open(t testing.TB, history int) *pebblestore.Store {
	t.Helper()
	cfg := testConfig(t)
	cfg.FS, cfg.History = d.fs, history
	d.store = open(t, diskDir, cfg)
	return d.store
}

// crash simulates a power cut: it replaces the file system by one that has only what survives. The
// open store still uses the old file system, and is closed.
func (d *disk) crash(t testing.TB) {
	t.Helper()
	d.fs = d.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: d.unsynced, RNG: d.rng})
	if err := d.store.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestStoreInMemory(t *testing.T) {
	t.Parallel()
	for _, unsynced := range repeats([]int{0, 50, 100}, []int{0}) {
		t.Run(fmt.Sprintf("unsynced=%d", unsynced), func(t *testing.T) {
			persistencetest.Run(t, func(t *testing.T) persistencetest.Subject {
				d := newDisk(unsynced, 1)
				return persistencetest.Subject{
					Open:       func(t *testing.T, history int) persistence.Store { return d.open(t, history) },
					Persistent: true,
					Crash:      func(t *testing.T) { d.crash(t) },
				}
			})
		})
	}
}

func TestStoreOnDisk(t *testing.T) {
	skipIfHurried(t)
	t.Parallel()
	for _, sync := range []bool{true, false} {
		t.Run(fmt.Sprintf("sync=%v", sync), func(t *testing.T) {
			persistencetest.Run(t, func(t *testing.T) persistencetest.Subject {
				dir := filepath.Join(t.TempDir(), "data")
				return persistencetest.Subject{
					Open: func(t *testing.T, history int) persistence.Store {
						cfg := testConfig(t)
						cfg.Sync, cfg.History = sync, history
						return open(t, dir, cfg)
					},
					Persistent: true,
				}
			})
		})
	}
}
