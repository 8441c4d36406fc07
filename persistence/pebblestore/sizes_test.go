package pebblestore_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/pebblestore"
)

func TestSizes(t *testing.T) {
	t.Parallel()
	s := openWithDelay(t, vfs.NewMem(), time.Hour)
	for _, room := range []string{"a/ann", "a/bob", "a/box", "a/cy", "ab/al", "b/bo", "c/zoe"} {
		r := newTenant("")
		r.key.Kind, r.key.Name, _ = strings.Cut(room, "/")
		for range 3 {
			commit(t, s, r.say(strings.Repeat("x", 1000))) // the last two are in the journal
		}
		if room == "a/bob" {
			commit(t, s, r.put("big", noise(50_000)), r.put("state", []byte("open")))
		}
	}
	commit(t, s, persistence.Write{Room: persistence.RoomKey{Kind: "a", Name: "bored"}, Fence: &persistence.Fence{Promised: 1}})

	sizes := func(q pebblestore.SizeQuery) (names []string, all []pebblestore.RoomSize) {
		must(t, s.Sizes(q, func(size pebblestore.RoomSize) bool {
			names, all = append(names, size.Room.String()), append(all, size)
			return true
		}))
		return names, all
	}
	names, all := sizes(pebblestore.SizeQuery{Prefix: "bo", Item: "state"})
	if want := []string{"a/bob", "a/box", "b/bo"}; !slices.Equal(names, want) {
		t.Fatalf("rooms %q, want %q", names, want)
	}
	if bob := all[0]; bob.Messages != 3 || bob.Values != 2 || bob.Turn != 5 || bob.Bytes/1000 != 53 || string(bob.Item) != "open" || bob.Damaged {
		t.Errorf("bob: %+v", bob)
	}
	if box := all[1]; box.Messages != 3 || box.Bytes/1000 != 3 || box.Item != nil {
		t.Errorf("box: %+v", box)
	}
	names, _ = sizes(pebblestore.SizeQuery{From: persistence.RoomKey{Kind: "a", Name: "cy"}})
	if want := []string{"a/cy", "ab/al", "b/bo", "c/zoe"}; !slices.Equal(names, want) {
		t.Errorf("rooms %q, want %q", names, want)
	}
}
