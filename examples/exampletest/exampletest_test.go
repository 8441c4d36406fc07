package exampletest

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
)

// tally counts the messages of its room.
type tally struct{ messages int }

func (c *tally) Publish(*actors.Context, *actors.Message) error {
	c.messages++
	return nil
}

func (c *tally) Fetch(_ *actors.Context, w http.ResponseWriter, r *http.Request) error {
	_, err := fmt.Fprint(w, r.Method, " ", r.URL, " ", c.messages)
	return err
}

func TestRooms(t *testing.T) {
	rooms := OpenRooms(t, actors.Kind{Name: "tally", New: func() any { return new(tally) }})
	for i := range uint64(12) {
		if r, err := rooms.Publish("a", "vote", `{}`); err != nil || r.ID.Seq != i+1 {
			t.Fatalf("publish: got %+v, %v, want message %d", r, err, i+1)
		}
	}
	for room, want := range map[string]string{"a": "GET /count?x=1 12", "b": "GET /count?x=1 0"} {
		if reply, err := rooms.Call(room, http.MethodGet, "/count?x=1"); err != nil || string(reply.Body) != want {
			t.Errorf("call %s: got %s, %v, want %s", room, reply.Body, err, want)
		}
	}
	if kept, err := rooms.System.History(t.Context(), persistence.RoomKey{Kind: "tally", Name: "a"}); err != nil || len(kept) != 10 {
		t.Errorf("the room keeps %d messages, %v, want 10", len(kept), err)
	}
}
