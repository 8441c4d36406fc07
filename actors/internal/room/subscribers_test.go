package room

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors/internal/hub"
)

// TestToldItems checks that items for streams that were announced are decoded as they were encoded.
func TestToldItems(t *testing.T) {
	for _, want := range []Subscriber{
		{Person: hub.Person{Node: "n1", Listener: hub.Listener{ID: 1, Since: 1_700_000_000_123}}},
		{Person: hub.Person{Node: "n1", Listener: hub.Listener{ID: 1 << 63, Client: "phone", Since: 1}}},
		{Person: hub.Person{Node: "n1", Listener: hub.Listener{ID: 2, User: "anna", Since: 1}}, Data: []byte(`{"a":1}`)},
		{Person: hub.Person{Node: "n1", Listener: hub.Listener{ID: 3, Client: "phone", Since: 1}}, Data: []byte("1")},
		{Person: hub.Person{Node: "n1", Listener: hub.Listener{ID: 3, Client: "phone", User: strings.Repeat("u", 255), Since: 1}}},
	} {
		it := want.item()
		got, ok := decodeAnnounced(strings.TrimPrefix(it.Key, announcedPrefix), it.Value)
		if !ok || !reflect.DeepEqual(*got, want) {
			t.Errorf("wrote %+v and read %+v, %v", want, got, ok)
		}
	}
}

// TestToldBefore decodes an item from before streams had users, and invalid ones.
func TestToldBefore(t *testing.T) {
	const key = "n1\x00" + "\x00\x00\x00\x00\x00\x00\x00\x05"
	got, ok := decodeAnnounced(key, []byte("\x00\x00\x01\x8b\xcf\xe5\x68\x7bphone"))
	if want := (hub.Listener{ID: 5, Client: "phone", Since: 1_700_000_000_123}); !ok || got.Node != "n1" || got.Listener != want {
		t.Errorf("read %+v, %v", got, ok)
	}
	for _, value := range []string{"", "\x00\x00\x01", "\x80\x00\x01\x8b\xcf\xe5\x68\x7b", "\x80\x00\x01\x8b\xcf\xe5\x68\x7b\x05anna"} {
		if s, ok := decodeAnnounced(key, []byte(value)); ok {
			t.Errorf("%q is %+v", value, s)
		}
	}
}

// TestOlderThan looks for the newest stream of a user who has streams at several nodes.
func TestOlderThan(t *testing.T) {
	at := func(ls ...hub.Listener) map[uint64]*hub.Listener {
		m := map[uint64]*hub.Listener{}
		for _, l := range ls {
			m[l.ID] = &l
		}
		return m
	}
	for name, c := range map[string]struct {
		all   map[string]map[uint64]*hub.Listener
		front string
		id    uint64
		older map[string][]uint64
	}{
		"nobody":         {},
		"one":            {all: map[string]map[uint64]*hub.Listener{"a": at(hub.Listener{ID: 1})}, front: "a", id: 1},
		"by time":        {all: map[string]map[uint64]*hub.Listener{"a": at(hub.Listener{ID: 9, Since: 1}, hub.Listener{ID: 1, Since: 2})}, front: "a", id: 1, older: map[string][]uint64{"a": {9}}},
		"by id":          {all: map[string]map[uint64]*hub.Listener{"a": at(hub.Listener{ID: 1, Since: 1}, hub.Listener{ID: 2, Since: 1})}, front: "a", id: 2, older: map[string][]uint64{"a": {1}}},
		"by front":       {all: map[string]map[uint64]*hub.Listener{"a": at(hub.Listener{ID: 1}), "b": at(hub.Listener{ID: 1})}, front: "b", id: 1, older: map[string][]uint64{"a": {1}}},
		"at both fronts": {all: map[string]map[uint64]*hub.Listener{"a": at(hub.Listener{ID: 1}, hub.Listener{ID: 4}), "b": at(hub.Listener{ID: 2}, hub.Listener{ID: 3})}, front: "a", id: 4, older: map[string][]uint64{"a": {1}, "b": {2, 3}}},
	} {
		t.Run(name, func(t *testing.T) {
			newest := newestOf(c.all)
			if newest.Node != c.front || newest.ID != c.id {
				t.Errorf("the newest is %+v", newest)
			}
			older := olderThan(newest, c.all)
			if len(older) != len(c.older) {
				t.Errorf("older are %v", older)
			}
			for front, ids := range older {
				slices.Sort(ids)
				if !slices.Equal(ids, c.older[front]) {
					t.Errorf("older at %s are %v", front, ids)
				}
			}
		})
	}
}

// TestSomePeople checks that the list ends at both limits: the number of people, and the size of
// their texts.
func TestSomePeople(t *testing.T) {
	fronts := map[string]map[uint64]*hub.Listener{"a": {}, "b": {}}
	for i := range uint64(50) {
		fronts["a"][i] = &hub.Listener{ID: i, Since: int64(50 - i)}
		fronts["b"][i] = &hub.Listener{ID: i, Since: int64(i), User: "user"}
	}
	for name, c := range map[string]struct {
		limit, text int
		want        int // at most
		all         bool
	}{
		"all":       {limit: 100, text: 1000, want: 100, all: true},
		"by number": {limit: 99, text: 1000, want: 99},
		"by size":   {limit: 100, text: 299, want: 99},
		"none":      {limit: 100, text: 0, want: 0},
	} {
		t.Run(name, func(t *testing.T) {
			people, all := somePeople(fronts, c.limit, c.text)
			text := 0
			for i := range people {
				text += len(people[i].Node) + len(people[i].User)
			}
			if len(people) > c.want || len(people) < c.want-4 || all != c.all || text > c.text {
				t.Errorf("%d people of %d bytes, all: %v", len(people), text, all)
			}
			if !slices.IsSortedFunc(people, hub.ComparePeople) {
				t.Errorf("out of order: %+v", people)
			}
		})
	}
}
