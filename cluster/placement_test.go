package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"github.com/parlor-sse/parlor/cluster/agree"
)

// zonedRing has one node for each zone, named by its index. Those in vacant are away.
func zonedRing(t *testing.T, replicas int, zones []string, vacant ...int) *Ring {
	r := agree.Ring{Version: 1}
	for i, zone := range zones {
		if name := fmt.Sprint("n", i); slices.Contains(vacant, i) {
			r.Vacant = append(r.Vacant, agree.Seat{Name: name, Zone: zone})
		} else {
			r.Members = append(r.Members, agree.Member{Name: name, Zone: zone, Room: true})
		}
	}
	ring, err := ringOf(r, replicas)
	if err != nil {
		t.Fatal(err)
	}
	return ring
}

func setNames(r *Ring, kind, name string) (names []string) {
	for _, m := range r.ReplicaSet(nil, kind, name, r.replicas) {
		names = append(names, m.Name)
	}
	return names
}

// TestPlacementWithoutZones checks that rooms stay where earlier releases have put them.
func TestPlacementWithoutZones(t *testing.T) {
	for _, zones := range [][]string{make([]string, 7), {"a", "a", "a", "a", "a", "a", "a"}} {
		r := zonedRing(t, 3, zones)
		sampleRooms(func(kind, name string) {
			want := []string{"n0", "n1", "n2", "n3", "n4", "n5", "n6"}
			room := hashRoom(kind, name)
			slices.SortFunc(want, func(a, b string) int { return cmp.Compare(score(room, hashName(b)), score(room, hashName(a))) })
			if got := setNames(r, kind, name); !slices.Equal(got, want[:3]) {
				t.Fatalf("zones %q: room %s is at %v, want %v", zones, name, got, want[:3])
			}
		})
	}
}

func TestReplicasAreSpreadOverZones(t *testing.T) {
	for replicas, most := range map[int]int{2: 1, 3: 1, 5: 2} {
		r := zonedRing(t, replicas, []string{"a", "a", "a", "a", "b", "b", "c"})
		sampleRooms(func(kind, name string) {
			set, inZone := r.ReplicaSet(nil, kind, name, replicas), map[string]int{}
			for _, m := range set {
				if inZone[m.Zone]++; inZone[m.Zone] > most || len(set) != replicas {
					t.Fatalf("%d replicas: room %s is at %v", replicas, name, setNames(r, kind, name))
				}
			}
		})
	}
}

// TestVacantSeats checks that no room needs a copy while one of its replicas is away, and that two
// replicas remain when more are away.
func TestVacantSeats(t *testing.T) {
	for _, zones := range [][]string{make([]string, 6), {"a", "a", "b", "b", "c", "c"}} {
		all, short := zonedRing(t, 3, zones), zonedRing(t, 3, zones, 0, 2, 4)
		sampleRooms(func(kind, name string) {
			stay := slices.DeleteFunc(setNames(all, kind, name), func(n string) bool { return short.Member(n) == nil })
			got := setNames(short, kind, name)
			if len(got) != max(len(stay), 2) || !slices.Equal(got[:len(stay)], stay) || short.Owner(kind, name).Name != got[0] {
				t.Fatalf("zones %q: room %s moves from %v to %v", zones, name, setNames(all, kind, name), got)
			}
		})
	}
}

func TestShortOfSpace(t *testing.T) {
	const gib = 1 << 30
	four, three := make([]string, 4), make([]string, 3)
	for name, c := range map[string]struct {
		change plannedChange
		used   uint64 // of 100 GiB
		short  int
	}{
		"half full":              {plannedChange{zonedRing(t, 3, four, 3), zonedRing(t, 3, three)}, 50, 0},
		"nearly full":            {plannedChange{zonedRing(t, 3, four, 3), zonedRing(t, 3, three)}, 85, 3},
		"nothing to copy":        {plannedChange{zonedRing(t, 3, three, 2), zonedRing(t, 3, three[:2])}, 100, 0},
		"three times as much":    {plannedChange{zonedRing(t, 1, three), zonedRing(t, 3, three)}, 30, 3},
		"fewer replicas if full": {plannedChange{zonedRing(t, 3, three), zonedRing(t, 2, three)}, 100, 0},
	} {
		spaces := map[string]Space{}
		for _, m := range c.change.from.Members() {
			spaces[m.Name] = Space{Used: c.used * gib, Free: (100 - c.used) * gib, Total: 100 * gib}
		}
		if got := c.change.shortOfSpace(spaces); len(got) != c.short {
			t.Errorf("%s: %v are short of space, want %d", name, got, c.short)
		}
	}
}
