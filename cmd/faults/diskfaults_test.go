package main

import (
	"bytes"
	"math/bits"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// store creates a data directory and returns the content of its newest log.
func store(t *testing.T) (dir, log string, before []byte) {
	t.Helper()
	dir = t.TempDir()
	before = bytes.Repeat([]byte("0123456789"), 300)
	write := func(name string, content []byte, age time.Duration) string {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, content, 0o644); err != nil {
			t.Fatal(err)
		}
		then := time.Now().Add(-age)
		if err := os.Chtimes(path, then, then); err != nil {
			t.Fatal(err)
		}
		return path
	}
	write("000002.log", []byte("old"), time.Hour)
	log = write("000004.log", before, time.Minute)
	write("000006.log", nil, 0)
	write("000005.sst", []byte("table"), 0)
	write("raft/ring.json", []byte("{}"), 0)
	return dir, log, before
}

func TestDamage(t *testing.T) {
	for name, tc := range map[string]struct {
		do   func(*rand.Rand, string) (string, error)
		want func(before, after []byte) bool
	}{
		"a torn log lacks its end": {truncateLog, func(before, after []byte) bool {
			return len(after) < len(before) && bytes.HasPrefix(before, after)
		}},
		"a flipped log differs in one bit": {flipBit, func(before, after []byte) bool {
			flipped := 0
			for i := range after {
				flipped += bits.OnesCount8(after[i] ^ before[i])
			}
			return len(after) == len(before) && flipped == 1
		}},
	} {
		for seed := range uint64(20) {
			rng := rand.New(rand.NewPCG(seed, 0))
			dir, log, before := store(t)
			note, err := tc.do(rng, dir)
			after, err2 := os.ReadFile(log)
			if err != nil || err2 != nil || note == "" || !tc.want(before, after) {
				t.Errorf("%s: seed %d left %d of %d bytes, noted %q: %v", name, seed, len(after), len(before), note, err)
			}
			if _, err := tc.do(rng, t.TempDir()); err == nil {
				t.Errorf("%s: damaged a log that is not there", name)
			}
		}
	}
}

func TestFlipInTables(t *testing.T) {
	dir, log, before := store(t)
	if _, err := flipInTables(rand.New(rand.NewPCG(1, 0)), dir); err != nil {
		t.Fatal(err)
	}
	table, _ := os.ReadFile(filepath.Join(dir, "000005.sst"))
	if len(table) != len("table") || string(table) == "table" {
		t.Errorf("the table is %q", table)
	}
	if after, _ := os.ReadFile(log); !bytes.Equal(after, before) {
		t.Error("the log has changed")
	}
	if _, err := flipInTables(rand.New(rand.NewPCG(1, 0)), t.TempDir()); err == nil {
		t.Error("damaged a table that is not there")
	}
}
