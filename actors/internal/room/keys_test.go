package room

import (
	"fmt"
	"testing"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

func TestKeysAreRemembered(t *testing.T) {
	k := newKeys(nil)
	now := int64(1_000_000)
	add := func(n int) error {
		e := &persistence.KeyEntry{Hash: hash(fmt.Sprint(n)), At: persistence.Position{Seq: uint64(n)}, Time: now}
		if err := k.assignSlot(e, byKey); err != nil {
			return err
		}
		k.add(e)
		return nil
	}
	for n := range maxKeys {
		if err := add(n); err != nil {
			t.Fatalf("key %d: %v", n, err)
		}
	}
	if err := add(maxKeys); err != rpc.ErrKeysExhausted {
		t.Fatalf("one key too many: %v", err)
	}
	if k.find(hash("0")) == nil {
		t.Error("a young key is forgotten")
	}
	now += keyAge.Milliseconds() + 1
	if err := add(maxKeys); err != nil {
		t.Fatalf("after the keys' life: %v", err)
	}
	if k.find(hash("0")) != nil || k.find(hash("1")) == nil {
		t.Error("not the oldest key was forgotten")
	}
	slots := map[uint32]bool{}
	for _, e := range k.lists[byKey] {
		slots[e.Slot] = true
	}
	if len(slots) != maxKeys || len(k.byHash) != maxKeys {
		t.Errorf("%d entries in %d slots", len(k.byHash), len(slots))
	}
}

// TestSourcesAreRemembered checks that a room remembers the newest place of each source, and the
// sources that were read last, and that this takes no space from keys.
func TestSourcesAreRemembered(t *testing.T) {
	k := newKeys(nil)
	now := int64(1_000_000)
	entry := func(source string, offset uint64) *persistence.KeyEntry {
		e, _ := new(room).publishEntry(&rpc.Publish{Source: source, Offset: offset, Key: "any"}, now)
		return e
	}
	add := func(source string, offset uint64) {
		t.Helper()
		e := entry(source, offset)
		if err := k.assignSlot(e, bySource); err != nil {
			t.Fatal(err)
		}
		k.add(e)
	}
	known := func(source string, offset uint64) bool {
		e := entry(source, offset)
		before := k.find(e.Hash)
		return before != nil && wasRead(before, e)
	}
	for offset := range uint64(2 * maxKeys) {
		add("a", offset)
		add("b", 2*offset)
	}
	for source, newest := range map[string]uint64{"a": 2*maxKeys - 1, "b": 4*maxKeys - 2} {
		for offset, want := range map[uint64]bool{0: true, newest - 1: true, newest: true, newest + 1: false} {
			if known(source, offset) != want {
				t.Errorf("%s at %d: known is %v", source, offset, !want)
			}
		}
	}
	if len(k.lists[bySource]) != 2 || len(k.lists[byKey])+len(k.lists[byRetry]) != 0 || k.exhausted(0, now) {
		t.Errorf("%d entries of 2 sources, %d others", len(k.lists[bySource]), len(k.lists[byKey])+len(k.lists[byRetry]))
	}
	now += keyAge.Milliseconds() + 1
	if known("a", 0) || !known("a", 2*maxKeys-minKeys) {
		t.Error("later what is far back is not new, or what is near is")
	}
	add("a", 7) // source a is read again
	for i := range maxSources - 1 {
		add(fmt.Sprint("c", i), 1)
	}
	if known("b", 0) || !known("a", 7) || known("a", 8) {
		t.Error("not the source of long ago was forgotten")
	}
	var stored []persistence.KeyEntry
	slots := map[uint32]bool{}
	for _, e := range k.lists[bySource] {
		stored, slots[e.Slot] = append(stored, *e), true
	}
	if len(slots) != maxSources || len(k.byHash) != maxSources {
		t.Errorf("%d entries in %d slots", len(k.byHash), len(slots))
	}
	if again := newKeys(stored); len(again.lists[bySource]) != maxSources || len(again.lists[byKey])+len(again.lists[byRetry]) != 0 {
		t.Errorf("read again: %d sources", len(again.lists[bySource]))
	}
}
