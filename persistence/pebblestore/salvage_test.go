package pebblestore_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/backup"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

// manyRooms returns writes for rooms that fill some dozens of blocks with each kind of key.
func manyRooms() (writes []persistence.Write) {
	random := rand.NewChaCha8([32]byte{})
	for i := range 300 {
		w := written(fmt.Sprintf("room-%03d", i), 7, 1, 5)
		value := make([]byte, 100)
		_, _ = random.Read(value) // never fails
		w.Copy.Storage = persistence.NewStorage([]persistence.Item{{Key: "a", Value: value[:50]}, {Key: "b", Value: value[50:]}})
		w.Copy.Items, w.Copy.Bytes = 2, uint64(w.Copy.Storage.Bytes())
		writes = append(writes, w)
	}
	return writes
}

// salvaged returns a backup of a directory that may be damaged.
func salvaged(t *testing.T, dir string) *bytes.Buffer {
	t.Helper()
	cfg := testConfig(t)
	cfg.Logger = slog.New(slog.DiscardHandler)
	in, err := pebblestore.OpenForBackup(dir, cfg)
	if err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	if err := errors.Join(in.WriteBackup(t.Context(), &b, backup.Header{}), in.Close()); err != nil {
		t.Fatal(err)
	}
	return &b
}

// unpacked returns all values of a backup, and what it lacks.
func unpacked(t *testing.T, b *bytes.Buffer) (values []byte, lacks backup.Damage) {
	t.Helper()
	r, err := backup.NewReader(bytes.NewReader(b.Bytes()))
	for err == nil {
		var value []byte
		_, value, err = r.Next()
		values = append(values, value...)
	}
	if !errors.Is(err, io.EOF) {
		t.Fatal(err)
	}
	return values, r.Damage()
}

// largest returns the path of the largest file with an extension, and its content.
func largest(t *testing.T, dir, extension string) (path string, content []byte) {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(dir, "*"+extension)) // the pattern is valid
	for _, p := range paths {
		if c, err := os.ReadFile(p); err == nil && len(c) > len(content) {
			path, content = p, c
		}
	}
	if path == "" {
		t.Fatalf("there is no %s file", extension)
	}
	return path, content
}

// wrongRooms returns the rooms that the draft does not have as they were written.
func wrongRooms(d *pebblestore.Draft, writes []persistence.Write) (wrong []persistence.RoomKey) {
	in := d.Inspection()
	for _, w := range writes {
		s, err := in.Load(w.Room)
		if err != nil || !reflect.DeepEqual(s.History, w.Copy.History) || s.Storage.Bytes() != w.Copy.Storage.Bytes() {
			wrong = append(wrong, w.Room)
		}
	}
	return wrong
}

// TestBackupOfDamagedTable flips bits all over a table, two at a time. The backup names exactly the rooms
// that it lacks, and has most of the others. The backup of another node fills them in.
func TestBackupOfDamagedTable(t *testing.T) {
	skipIfHurried(t)
	t.Parallel()
	dir, writes := t.TempDir(), manyRooms()
	s := filled(t, dir, writes...)
	whole := backedUp(t, s).Bytes()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	path, table := largest(t, dir, ".sst")
	const steps = 7
	named := 0
	for i := range steps {
		damaged := slices.Clone(table)
		for _, at := range []int{i, steps + (i*3)%steps} {
			damaged[len(table)*at/(2*steps+1)+100] ^= 4
		}
		if err := os.WriteFile(path, damaged, 0o600); err != nil {
			t.Fatal(err)
		}
		b := salvaged(t, dir)
		_, lacks := unpacked(t, b)
		d := restored(t, t.TempDir(), b)
		wrong := wrongRooms(d, writes)
		if lacks.IsZero() || len(wrong) > len(writes)/2 || !slices.Equal(wrong, lacks.Rooms) || !slices.Equal(wrong, d.Damaged()) {
			t.Errorf("step %d: %d rooms are wrong; the backup names %d, and the restore %d: %q", i, len(wrong), len(lacks.Rooms), len(d.Damaged()), lacks.Remarks)
		}
		named += len(lacks.Rooms)
		other := restored(t, t.TempDir(), bytes.NewBuffer(whole))
		if _, err := d.Merge(t.Context(), other.Inspection()); err != nil || len(wrongRooms(d, writes))+len(d.Damaged()) > 0 {
			t.Errorf("step %d: after a merge, %v are wrong, and %v are named; error %v", i, wrongRooms(d, writes), d.Damaged(), err)
		}
		if err := errors.Join(d.Discard(), other.Discard()); err != nil {
			t.Fatal(err)
		}
	}
	if named == 0 {
		t.Error("no room was damaged")
	}
}

// TestBackupWithoutTable removes the table that has the newest rooms.
func TestBackupWithoutTable(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := filled(t, dir, manyRooms()...).Close(); err != nil {
		t.Fatal(err)
	}
	path, _ := largest(t, dir, ".sst")
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if _, lacks := unpacked(t, salvaged(t, dir)); !lacks.Unknown {
		t.Errorf("the backup lacks %+v, want it to say that rooms are missing", lacks)
	}
}

// TestBackupOfDamagedLog checks that the backup has what was written before the damage.
func TestBackupOfDamagedLog(t *testing.T) {
	t.Parallel()
	dir, crashed, writes := t.TempDir(), t.TempDir(), manyRooms()
	cfg := testConfig(t)
	cfg.Sync = true
	s := open(t, dir, cfg)
	defer s.Close()
	for some := range slices.Chunk(writes, 20) {
		if err := s.Commit(some); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.CopyFS(crashed, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	path, log := largest(t, crashed, ".log")
	log[bytes.Index(log, []byte("room-150"))] ^= 1
	if err := os.WriteFile(path, log, 0o600); err != nil {
		t.Fatal(err)
	}
	b := salvaged(t, crashed)
	_, lacks := unpacked(t, b)
	d := restored(t, t.TempDir(), b)
	defer d.Discard()
	if wrong := wrongRooms(d, writes); !lacks.Unknown || len(wrong) != 160 || wrong[0].Name != "room-140" {
		t.Errorf("%d rooms are wrong, want those from room-140 on; the backup lacks %+v", len(wrong), lacks)
	}
}

// TestBackupLeavesOutErased uses a room as earlier releases left it: an item says that messages are erased,
// and their text is still stored.
func TestBackupLeavesOutErased(t *testing.T) {
	t.Parallel()
	w := written("chat", 7, 1, 5)
	w.Copy.Storage = persistence.NewStorage([]persistence.Item{
		{Key: "qall", Value: []byte{0, 0, 0, 0, 0, 0, 0, 2}}, {Key: "q\x00\x00\x00\x00\x00\x00\x00\x04"},
	})
	w.Copy.Items, w.Copy.Bytes = 2, uint64(w.Copy.Storage.Bytes())
	s := filled(t, t.TempDir(), w)
	defer s.Close()
	values, _ := unpacked(t, backedUp(t, s))
	for n, want := range map[int]bool{1: false, 2: false, 3: true, 4: false, 5: true} {
		if bytes.Contains(values, fmt.Appendf(nil, `"n":%d`, n)) != want {
			t.Errorf("message %d is in the backup: %v", n, !want)
		}
	}
}
