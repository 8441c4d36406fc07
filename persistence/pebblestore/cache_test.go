package pebblestore

import (
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestBlocksAreCached reads from a table after the memtables have reached their full size.
func TestBlocksAreCached(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s, err := Open("data", Config{FS: vfs.NewMem(), CacheBytes: minMemTableBytes, MemTableBytes: minMemTableBytes})
	must(err)
	defer func() { must(s.Close()) }()
	key, value := []byte("test"), make([]byte, 16<<10)
	for range 4 * minMemTableBytes / len(value) {
		must(s.db.Set(key, value, pebble.NoSync))
	}
	must(s.db.Compact(t.Context(), []byte{0}, []byte{0xff}, false))
	before := s.db.Metrics().BlockCache.Misses
	const reads = 1000
	for range reads {
		_, err := get(s.db, key)
		must(err)
	}
	if misses := s.db.Metrics().BlockCache.Misses - before; misses >= reads {
		t.Errorf("%d reads of one key took %d blocks from the disk, want a few", reads, misses)
	}
}
