package actorstest_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/actorstest"
)

// clock is a room that counts its calls and sends an event every day.
type clock struct{ calls int }

func (c *clock) Start(ctx *actors.Context) error {
	if len(ctx.Storage().Scheduled()) > 0 {
		return nil
	}
	return ctx.Storage().Schedule("day", time.Now().Add(24*time.Hour), 24*time.Hour)
}

func (c *clock) Alarm(ctx *actors.Context, a actors.AlarmInfo) error {
	var days int
	if _, err := ctx.Storage().GetJSON("days", &days); err != nil {
		return err
	}
	if err := ctx.Storage().PutJSON("days", days+1); err != nil {
		return err
	}
	return ctx.Broadcast("day", days+1)
}

func (c *clock) Fetch(ctx *actors.Context, w http.ResponseWriter, r *http.Request) error {
	if r.Method != http.MethodPost {
		return actors.Refuse(http.StatusMethodNotAllowed, "post", "Use POST.")
	}
	c.calls++
	return json.NewEncoder(w).Encode(c.calls)
}

var kind = actors.Kind{Name: "clock", New: func() any { return new(clock) }}

// TestRoom checks everything that a test can do with a room, with simulated time.
func TestRoom(t *testing.T) {
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		room := n.Room("clock", "a")
		stream := room.Connect("anna")
		same := func(what, got, want string) {
			t.Helper()
			if got != want {
				t.Errorf("%s: %q, want %q", what, got, want)
			}
		}
		same("first call", room.Post("/", ""), "1")
		same("second call", room.Post("/", ""), "2")
		same("refusal", room.Get("/"), "post")
		same("first event", stream.Next(), "day 1")
		time.Sleep(48 * time.Hour)
		same("second event", stream.Next(), "day 2")
		same("third event", stream.Next(), "day 3")
		same("storage", fmt.Sprint(room.Stored()), "map[days:3]")
		same("call after it has slept", room.Post("/", ""), "1")
		room.Post("/", "")
		room.Move()
		same("call after a move", room.Post("/", ""), "1")
		if _, err := room.Publish("hello", `{"timestamp":"now"}`); err != nil {
			t.Error(err)
		}
		same("event after a move", stream.Next(), `hello {"timestamp":"now"}`)
		n.Crash()
		same("end of the stream", stream.Next(), "")
		same("storage after a crash", fmt.Sprint(room.Stored()), "map[days:3]")
		stream = room.Connect("")
		same("event after a crash", stream.Next(), "day 4")
	}, kind)
}

// TestOpen checks that rooms also run in real time.
func TestOpen(t *testing.T) {
	room := actorstest.Open(t, kind).Room("clock", "a")
	stream := room.Connect("")
	room.Post("/", "")
	room.Move()
	if got := room.Post("/", ""); got != "1" {
		t.Errorf("after a move: %s", got)
	}
	if _, err := room.Publish("hello", `{"timestamp":"now"}`); err != nil {
		t.Error(err)
	}
	if got := stream.Next(); got != `hello {"timestamp":"now"}` {
		t.Errorf("the stream was sent %s", got)
	}
	stream.Close()
}
