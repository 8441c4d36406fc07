package actors_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors"
)

// TestObjectID checks that these names have the same ids as in the original runtime.
func TestObjectID(t *testing.T) {
	for name, want := range map[string]string{
		"global":  "e3c8143f3ac0faae572caf73bd48521e452d4c0b058e355fdf2f60292e7668bb",
		"my-room": "d7ac1555b1cdc99482b4436068b4c3bb29edfc775ed382dd547dc365f02ca576",
		"g1":      "66ed1c544a7535fbc2f1d34278262735f924e571c9714ef090356fd69c42bf49",
		"raw":     "6050a64542f2743c21a205e3e8b297844055dffc30e97afcf09782d6d35e9293",
	} {
		room, err := actors.ParseRoom(name)
		if err != nil {
			t.Fatal(err)
		}
		if got := room.ObjectID(); got != want {
			t.Errorf("ObjectID(%s) = %s, want %s", name, got, want)
		}
	}
}

func TestParseRoom(t *testing.T) {
	for _, ok := range []string{"a", "global", "user:42@example.org", "A.b_c~d-e", strings.Repeat("x", actors.MaxNameLen)} {
		if _, err := actors.ParseRoom(ok); err != nil {
			t.Errorf("ParseRoom(%q): %v", ok, err)
		}
	}
	for _, bad := range []string{"", " ", "a b", "a/b", "../x", "é", "a\n", "a\x00", "a,b", "a=b", "%41", strings.Repeat("x", actors.MaxNameLen+1)} {
		if _, err := actors.ParseRoom(bad); !errors.Is(err, actors.ErrBadRoom) {
			t.Errorf("ParseRoom(%q): %v, want ErrBadRoom", bad, err)
		}
	}
}

func ExampleRoomFor() {
	fmt.Println(actors.RoomFor("lobby"))
	fmt.Println(actors.RoomFor("Team 7/Café"))
	// Output:
	// lobby
	// Team~207~2FCaf~C3~A9
}

func TestRoomFor(t *testing.T) {
	long := strings.Repeat("x", actors.MaxNameLen)
	texts := []string{
		"", "~", "a", "a b", "a~20b", "a~7E20b", "a+b", "a/b", "a~", "~a", "A", "é", "e\u0301", "\xff", "\x00", "~.", "null", "~6Eull", "None",
		"user:42@example.org", strings.Repeat("0", 64), strings.Repeat("F", 64), "👩‍👩‍👧", strings.Repeat("👩", 20), strings.Repeat("👩", 21),
		long, long + "x", long + "y", long + long, actors.RoomFor(long + "x"), actors.RoomFor(actors.RoomFor(long + "x")),
	}
	seen := make(map[string]string)
	for _, text := range texts {
		name := actors.RoomFor(text)
		if _, err := actors.ParseRoom(name); err != nil || name != actors.RoomFor(text) {
			t.Errorf("RoomFor(%q) = %s, %v", text, name, err)
		}
		if other, ok := seen[name]; ok {
			t.Errorf("%q and %q are both %s", text, other, name)
		}
		seen[name] = text
	}
	for _, same := range []string{"user:42@example.org", "A.b_c-d", long, "123"} {
		if got := actors.RoomFor(same); got != same {
			t.Errorf("RoomFor(%q) = %q", same, got)
		}
	}
}

// FuzzRoomFor checks that the text can be decoded from the name.
func FuzzRoomFor(f *testing.F) {
	f.Add("Team 7/Café")
	f.Add("a~20b")
	f.Fuzz(func(t *testing.T, text string) {
		name := actors.RoomFor(text)
		if _, err := actors.ParseRoom(name); err != nil {
			t.Fatalf("RoomFor(%q): %v", text, err)
		}
		if name == "~" || strings.Contains(name, "~.") {
			return // the text is empty, or was shortened
		}
		head, rest, _ := strings.Cut(name, "~")
		back := []byte(head)
		for part := range strings.SplitSeq(rest, "~") {
			var c byte
			if part != "" {
				if _, err := fmt.Sscanf(part[:2], "%X", &c); err != nil {
					t.Fatal(err)
				}
				back = append(append(back, c), part[2:]...)
			}
		}
		if string(back) != text {
			t.Errorf("%s is read as %q, want %q", name, back, text)
		}
	})
}
