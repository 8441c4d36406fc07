package main

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/persistence/backup"
)

// A search that finds nothing passes, so these tests show that it can find something.
func TestSearches(t *testing.T) {
	const data = `{"mark":"mark:room1:7;"} mark:stream2:12; mark:incomplete:`
	want := []string{"mark:room1:7;", "mark:stream2:12;"}

	dir := t.TempDir()
	if err := errors.Join(os.Mkdir(filepath.Join(dir, "raft"), 0o755), os.WriteFile(filepath.Join(dir, "raft", "log"), []byte(data), 0o644)); err != nil {
		t.Fatal(err)
	}
	if got, err := marksInFiles(dir); err != nil || !slices.Equal(got, want) {
		t.Errorf("the files have %q, %v, want %q", got, err, want)
	}

	file, err := os.Create(filepath.Join(dir, "backup.tar"))
	if err != nil {
		t.Fatal(err)
	}
	w, err := backup.NewWriter(file, backup.NewHeader("test", "n1"))
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(w.Put([]byte("key"), []byte(data)), w.Close(), file.Close()); err != nil {
		t.Fatal(err)
	}
	if got, err := marksInBackup(file.Name()); err != nil || !slices.Equal(got, want) {
		t.Errorf("the backup has %q, %v, want %q", got, err, want)
	}
	if err := os.Truncate(file.Name(), 1200); err != nil {
		t.Fatal(err)
	}
	if _, err := marksInBackup(file.Name()); err == nil {
		t.Error("an incomplete backup counts as searched")
	}
}
