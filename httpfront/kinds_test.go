package httpfront_test

import (
	"context"
	"errors"
	"log/slog"
	"reflect"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/httpfront"
	"github.com/parlor-sse/parlor/persistence"
)

// TestRooms checks which room a request reaches, for each way to specify it.
func TestRooms(t *testing.T) {
	unnamed := persistence.NewObjectID(otherKind)
	rooms := &fakeRooms{}
	rooms.find = func(_ context.Context, kind, id string) (persistence.RoomKey, error) {
		for _, name := range []string{"known", unnamed} {
			if room := (persistence.RoomKey{Kind: kind, Name: name}); room.ObjectID() == id {
				return room, nil
			}
		}
		return persistence.RoomKey{}, actors.ErrNoObject
	}
	var reported persistence.RoomKey
	rooms.info = func(_ context.Context, k persistence.RoomKey) (actors.RoomInfo, error) {
		reported = k
		return actors.RoomInfo{}, nil
	}
	rooms.history = func(_ context.Context, k persistence.RoomKey) ([]persistence.Record, error) {
		reported = k
		return nil, nil
	}
	_, addr := start(t, rooms)
	for _, tc := range []struct {
		room, kind string
		want       persistence.RoomKey
	}{
		{"a", "", persistence.RoomKey{Kind: "room", Name: "a"}},
		{"a", "room", persistence.RoomKey{Kind: "room", Name: "a"}},
		{"a", "counter", persistence.RoomKey{Kind: "counter", Name: "a"}},
		{"a", "c%6Funter", persistence.RoomKey{Kind: "counter", Name: "a"}},
		{idOf("room", "known"), "", persistence.RoomKey{Kind: "room", Name: "known"}},
		{idOf("counter", "known"), "counter", persistence.RoomKey{Kind: "counter", Name: "known"}},
		{unnamed, "counter", persistence.RoomKey{Kind: "counter", Name: unnamed}},
		{strings.Repeat("a", 63), "", persistence.RoomKey{Kind: "room", Name: strings.Repeat("a", 63)}},
		{strings.Repeat("a", 65), "", persistence.RoomKey{Kind: "room", Name: strings.Repeat("a", 65)}},
		{strings.Repeat("g", 64), "", persistence.RoomKey{Kind: "room", Name: strings.Repeat("g", 64)}},
	} {
		reached := map[string]func() persistence.RoomKey{
			get("/connect?room="+tc.room+"&kind="+tc.kind, ""):            func() persistence.RoomKey { return rooms.lastSubscription(t).Rooms[0] },
			get("/events?room="+tc.room+"&kind="+tc.kind, ""):             func() persistence.RoomKey { return rooms.lastSubscription(t).Rooms[0] },
			post("/broadcast?room="+tc.room+"&kind="+tc.kind, "", "{}"):   func() persistence.RoomKey { return rooms.lastPublication(t).Room },
			get("/rooms/"+tc.room+"/fetch/?kind="+tc.kind, ""):            func() persistence.RoomKey { return rooms.lastCall(t).Room },
			get("/rooms/"+tc.room+"?kind="+tc.kind, ""):                   func() persistence.RoomKey { return reported },
			get("/rooms/"+tc.room+"/history?unknown=1&kind="+tc.kind, ""): func() persistence.RoomKey { return reported },
		}
		for raw, got := range reached {
			reported = persistence.RoomKey{}
			if r := roundTrip(t, addr, raw); r.status != 200 || got() != tc.want {
				t.Errorf("%s: %d, %v, want %v", clip(raw), r.status, got(), tc.want)
			}
		}
	}
}

func TestSeveralRoomsById(t *testing.T) {
	rooms := &fakeRooms{}
	_, addr := start(t, rooms)
	id := idOf("counter", "known")
	r := roundTrip(t, addr, get("/connect?kind=counter&room=a&room="+id, ""))
	want := []persistence.RoomKey{{Kind: "counter", Name: "a"}, {Kind: "counter", Name: "known"}}
	if got := rooms.lastSubscription(t).Rooms; r.status != 200 || !reflect.DeepEqual(got, want) {
		t.Errorf("%d, %v", r.status, got)
	}
	for _, twice := range []string{"room=known&room=" + id, "room=" + id + "&room=a&room=known"} {
		if r := roundTrip(t, addr, get("/connect?kind=counter&"+twice, "")); r.status != 400 || r.code(t) != "duplicate_room" {
			t.Errorf("%s: %d %s", clip(twice), r.status, r.body)
		}
	}
}

// TestFindFails checks requests with an object id that is unknown or can't be looked up. They must
// not have any effect.
func TestFindFails(t *testing.T) {
	id := idOf("room", "lost")
	requests := map[string]string{
		"connect": get("/connect?room="+id, ""), "broadcast": post("/broadcast?room="+id, "", "{}"),
		"info": get("/rooms/"+id, ""), "history": get("/rooms/"+id+"/history", ""), "fetch": get("/rooms/"+id+"/fetch", ""),
	}
	for _, tc := range []struct {
		err    error
		status int
		code   string
	}{
		{actors.ErrNoObject, 404, "unknown_object_id"},
		{actors.ErrUnavailable, 503, "unavailable"},
		{context.DeadlineExceeded, 503, "unavailable"},
		{errors.New("disk on fire"), 500, "internal"},
	} {
		rooms := &fakeRooms{find: func(context.Context, string, string) (persistence.RoomKey, error) {
			return persistence.RoomKey{}, tc.err
		}}
		_, addr := start(t, rooms)
		for name, raw := range requests {
			r := roundTrip(t, addr, raw)
			if name == "connect" && tc.status >= 500 {
				if r.status != 200 || !strings.HasPrefix(string(r.body), "retry: ") {
					t.Errorf("%v, connect: %d %s", tc.err, r.status, r.body)
				}
				continue
			}
			attempt := name == "broadcast" || name == "fetch"
			if r.status != tc.status || r.code(t) != tc.code {
				t.Errorf("%v, %s: %d %s", tc.err, name, r.status, r.body)
			}
			if got := strings.HasSuffix(string(r.body), stateMembers("not_accepted", true, false)); got != (attempt && tc.status == 503) {
				t.Errorf("%v, %s: %s", tc.err, name, r.body)
			}
		}
	}
}

func TestCreateFails(t *testing.T) {
	for _, err := range []error{actors.ErrUnavailable, context.DeadlineExceeded} {
		rooms := &fakeRooms{create: func(context.Context, string) (persistence.RoomKey, error) { return persistence.RoomKey{}, err }}
		_, addr := start(t, rooms)
		if r := roundTrip(t, addr, post("/rooms", "", "")); r.status != 503 || r.code(t) != "unavailable" || r.header.Get("Location") != "" {
			t.Errorf("%v: %d %v %s", err, r.status, r.header, r.body)
		}
	}
}

// TestDefaultKind requests rooms without a kind.
func TestDefaultKind(t *testing.T) {
	for _, c := range []struct{ set, query, want string }{
		{"", "", actors.DefaultKind}, {otherKind, "", otherKind}, {otherKind, "&kind=", otherKind},
		{otherKind, "&kind=" + actors.DefaultKind, actors.DefaultKind},
	} {
		rooms := &timedRooms{fakeRooms: &fakeRooms{}}
		log := &logBuffer{}
		_, addr := start(t, rooms, func(cfg *httpfront.Config) {
			cfg.DefaultKind, cfg.Logger = c.set, slog.New(slog.NewTextHandler(log, nil))
		})
		for _, raw := range []string{get("/connect?room=a"+c.query, ""), post("/broadcast?room=a"+c.query, "", "{}"), get("/rooms/a/fetch/?b=c"+c.query, "")} {
			if r := roundTrip(t, addr, raw); r.status != 200 {
				t.Fatalf("%d %s", r.status, r.body)
			}
		}
		for what, got := range map[string]string{
			"stream": rooms.lastSubscription(t).Rooms[0].Kind, "message": rooms.lastPublication(t).Room.Kind, "call": rooms.lastCall(t).Room.Kind,
		} {
			if got != c.want {
				t.Errorf("%q and %q: %s of kind %s, want %s", c.set, c.query, what, got, c.want)
			}
		}
		if reported := strings.Contains(log.String(), "without a kind"); reported != (c.set == "") {
			t.Errorf("%q and %q: logged %s", c.set, c.query, log)
		}
		if r := roundTrip(t, addr, get("/connect?kind=Counter", "")); !strings.Contains(string(r.body), "Kinds here: counter, room.") {
			t.Errorf("a kind that does not exist: %d %s", r.status, r.body)
		}
	}
}

// updatingRooms lack a kind that other nodes have.
type updatingRooms struct{ *fakeRooms }

func (updatingRooms) CheckKind(kind string) error {
	if kind == "new" {
		return &actors.MissingKindError{Kind: kind, Nodes: []string{"n3"}}
	}
	return actors.ErrNoKind
}

// TestKindThatOtherNodesKnow requests a kind that only other nodes have, and one that no node has.
func TestKindThatOtherNodesKnow(t *testing.T) {
	_, addr := start(t, updatingRooms{&fakeRooms{}})
	for _, path := range []string{"/connect?room=a&kind=", "/events?room=a&kind="} {
		if r := roundTrip(t, addr, get(path+"new", "")); r.status != 200 || !strings.HasPrefix(string(r.body), "retry: ") {
			t.Errorf("%snew: %d %s", path, r.status, r.body)
		}
		if r := roundTrip(t, addr, get(path+"old", "")); r.status != 404 {
			t.Errorf("%sold: %d %s", path, r.status, r.body)
		}
	}
	for _, raw := range []string{
		post("/broadcast?room=a&kind=new", "", "{}"), post("/rooms?kind=new", "", ""),
		get("/rooms/a?kind=new", ""), get("/rooms/a/fetch/?kind=new", ""),
	} {
		r := roundTrip(t, addr, raw)
		if r.status != 503 || r.code(t) != "kind_missing" || r.header.Get("Retry-After") == "" || !strings.Contains(string(r.body), " new ") {
			t.Errorf("%.40s: %d %v %s", raw, r.status, r.header, r.body)
		}
	}
}
