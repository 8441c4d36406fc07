package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

// TestBackupOfStoppedServer makes a backup of a data directory, and restores it to another one.
func TestBackupOfStoppedServer(t *testing.T) {
	data, backups := fill(t, map[string]int{"a": 2, "b": 5}), t.TempDir()
	got := parlor(t, []string{"backup", "--data", data, backups})
	file := strings.TrimSpace(got.stdout)
	if got.code != cli.ExitOK || filepath.Dir(file) != backups || !strings.Contains(got.stderr, "The backup is complete: ") {
		t.Fatalf("backup: %+v", got)
	}
	to := filepath.Join(t.TempDir(), "new")
	if got := parlor(t, []string{"restore", "--data", to, file}); got.code != cli.ExitOK || !strings.Contains(got.stdout, "Restored 2 rooms to "+to) {
		t.Errorf("restore: %+v", got)
	}
	before, after := parlor(t, []string{"inspect", data, "--rooms"}), parlor(t, []string{"inspect", to, "--rooms"})
	rooms, _, _ := strings.Cut(before.stdout, "directory")
	if !strings.HasPrefix(after.stdout, rooms+"directory") || !strings.Contains(after.stdout, "after") {
		t.Errorf("restored %s, want the rooms of %s, and another life", after.stdout, before.stdout)
	}
	for _, args := range [][]string{
		{"restore", "--data", to, file},                       // has rooms
		{"backup", "--data", data, file},                      // is there
		{"backup", "--data", backups, backups},                // is no data directory
		{"backup", "--admin", "127.0.0.1:0,127.0.0.1:0", "-"}, // several files
		{"restore", "--data", t.TempDir(), filepath.Join(backups, "none.tar")},
	} {
		if got := parlor(t, args); got.code == cli.ExitOK || got.stderr == "" {
			t.Errorf("%q: %+v, want a refusal", args, got)
		}
	}
}

// TestRestoreOfDirectory restores from the copy of a data directory.
func TestRestoreOfDirectory(t *testing.T) {
	to := filepath.Join(t.TempDir(), "new")
	got := parlor(t, []string{"restore", "--data", to, fill(t, map[string]int{"a": 2})})
	if got.code != cli.ExitOK || !strings.Contains(got.stdout, "Restored 1 room to "+to) {
		t.Errorf("restore: %+v", got)
	}
}

// TestRestoreOfDamagedBackup checks that the error contains the position of the damage, and that no
// files are left.
func TestRestoreOfDamagedBackup(t *testing.T) {
	backup := parlor(t, []string{"backup", "--data", fill(t, map[string]int{"a": 2}), "-"})
	if backup.code != cli.ExitOK {
		t.Fatalf("backup: %+v", backup)
	}
	to := t.TempDir()
	for want, text := range map[string]string{
		"it was cut off, at byte 3000": backup.stdout[:3000],
		"which begins at byte":         strings.Replace(backup.stdout, "(\xb5\x2f\xfd", "(\xb5\x2f\xfc", 1), // of zstd
		"there is nothing in it":       "",
	} {
		got := parlorIn(t.Context(), text, []string{"restore", "--data", to, "-"})
		if got.code != cli.ExitFailure || !strings.Contains(got.stderr, want) {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
	if left, err := os.ReadDir(to); err != nil || len(left) > 0 {
		t.Errorf("left %v, error %v", left, err)
	}
}

// TestRecoverNeedsCluster checks that recover does not change a node that was never in a cluster.
func TestRecoverNeedsCluster(t *testing.T) {
	data := fill(t, map[string]int{"a": 2})
	got := parlor(t, []string{"recover", "--data", data, "--yes"})
	if got.code != cli.ExitUsage || !strings.Contains(got.stderr, "never part of a cluster") {
		t.Errorf("got %+v", got)
	}
	if got := parlor(t, []string{"inspect", data}); got.code != cli.ExitOK || !strings.Contains(got.stdout, "after 0 others") {
		t.Errorf("after the refusal: %+v, want the same life", got)
	}
}

// TestBackupOfDamagedStore checks that the sound rooms are saved, and that neither command reports success.
func TestBackupOfDamagedStore(t *testing.T) {
	rooms := make(map[string]int)
	for i := range 300 {
		rooms[fmt.Sprint("room", i)] = 3
	}
	data, file := fill(t, rooms), filepath.Join(t.TempDir(), "saved.tar")
	tables, _ := filepath.Glob(filepath.Join(data, "*.sst")) // the pattern is valid
	for _, path := range tables {
		if table, err := os.ReadFile(path); err == nil && len(table) > 10_000 {
			table[len(table)*4/5] ^= 1
			if err := os.WriteFile(path, table, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	got := parlor(t, []string{"backup", "--data", data, file})
	named := strings.Count(got.stderr, `room "room/room`)
	if got.code != cli.ExitFailure || named == 0 || named > 100 || !strings.Contains(got.stderr, "has the sound rooms") {
		t.Fatalf("backup names %d rooms: %+v", named, got)
	}
	for flag, code := range map[string]int{"--partial=false": cli.ExitFailure, "--partial": cli.ExitOK} {
		to := filepath.Join(t.TempDir(), "new")
		got := parlor(t, []string{"restore", flag, "--data", to, file})
		if got.code != code || strings.Count(got.stdout, `room "room/room`) != named {
			t.Errorf("restore %s: %+v", flag, got)
		}
		if got := parlor(t, []string{"inspect", to, "--rooms"}); strings.Count(got.stdout, "room\troom") < len(rooms)-named {
			t.Errorf("after restore %s: %+v", flag, got)
		}
	}
}
