package actorstest_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/actorstest"
	"github.com/parlor-sse/parlor/persistence"
)

// note keeps a text. Its Start stores something, so a room that starts without need is not forgotten.
type note struct{ reads int }

func (*note) Start(ctx *actors.Context) error {
	if err := ctx.Delete(); !errors.Is(err, actors.ErrDeleteTooEarly) {
		return fmt.Errorf("Delete in Start: %w", err)
	}
	if _, started := ctx.Storage().Get("started"); started {
		return nil
	}
	return ctx.Storage().Put("started", nil)
}

func (*note) Alarm(ctx *actors.Context, _ actors.AlarmInfo) error { return ctx.Broadcast("rang", 1) }

func (n *note) Fetch(ctx *actors.Context, w http.ResponseWriter, r *http.Request) error {
	body, _ := io.ReadAll(r.Body)
	switch r.URL.Path {
	case "/write":
		return errors.Join(ctx.Storage().Put("text", body), ctx.Broadcast("text", string(body)))
	case "/remind":
		return ctx.Storage().SetAlarm(time.Now().Add(5 * time.Hour))
	case "/burn":
		tell, _ := http.NewRequest(http.MethodPost, "/write", strings.NewReader(ctx.Name()+" has burnt"))
		fmt.Fprint(w, "ashes")
		return errors.Join(ctx.Delete(), ctx.Broadcast("bye", 1), ctx.Storage().Put("late", nil), ctx.Room("note", "log").Fetch(tell, nil))
	case "/burn-and-fail":
		return errors.Join(ctx.Delete(), errors.New("no matches"))
	}
	n.reads++
	text, _ := ctx.Storage().Get("text")
	fmt.Fprintf(w, "%q %d", text, n.reads)
	return nil
}

func notes(lifetime time.Duration) actors.Kind {
	return actors.Kind{Name: "note", Lifetime: lifetime, New: func() any { return new(note) }}
}

func publish(t *testing.T, r *actorstest.Room) persistence.Position {
	t.Helper()
	receipt, err := r.Publish("", `{"timestamp":1}`)
	if err != nil {
		t.Fatal(err)
	}
	return receipt.ID
}

func expect[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s: got %v, want %v", what, got, want)
	}
}

// expectForgotten checks that the name belongs to a new room, which has none of the old one's ids.
func expectForgotten(t *testing.T, r *actorstest.Room, old persistence.Position) {
	t.Helper()
	if id := publish(t, r); id.Seq != 1 || id.Epoch <= old.Epoch {
		t.Fatalf("the next message of %v is %v, after %v", r.Key, id, old)
	}
}

func TestDelete(t *testing.T) {
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		r := n.Room("note", "a")
		r.Post("/write", "secret")
		r.Post("/remind", "")
		expect(t, "before", r.Get("/"), `"secret" 1`)
		last, s := publish(t, r), r.Connect("")
		expect(t, "Delete", n.Delete(t.Context(), r.Key), nil)
		notice := fmt.Sprintf(`erased {"deleted":true,"through":"%v"}`, last)
		expect(t, "the listener's event", s.Next(), notice)
		replay := r.Replay()
		expect(t, "the history", replay.Next(), notice)
		expect(t, "values and fields", r.Get("/"), `"" 1`)

		time.Sleep(6 * time.Hour)
		expect(t, "the next seq while somebody listens", publish(t, r).Seq, last.Seq+2)
		expect(t, "the next event, which is not that of the alarm", s.Next(), `broadcast {"timestamp":1}`)
		s.Close()
		replay.Close()
		time.Sleep(time.Second)
		expect(t, "Delete", n.Delete(t.Context(), r.Key), nil)
		time.Sleep(time.Minute)
		expectForgotten(t, r, last)
	}, notes(0))
}

func TestDeletedRoomIsForgottenAfterACrash(t *testing.T) {
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		r := n.Room(actors.DefaultKind, "a")
		last := publish(t, r)
		expect(t, "Delete", n.Delete(t.Context(), r.Key), nil)
		n.Crash()
		left, err := n.AwaitDeletions(t.Context())
		expect(t, "rooms left", fmt.Sprint(left, err), "0 <nil>")
		expectForgotten(t, r, last)
	})
}

func TestRoomDeletesItself(t *testing.T) {
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		r := n.Room("note", "a")
		r.Post("/write", "secret")
		_, err := r.Call(http.MethodPost, "/burn-and-fail", "")
		expect(t, "a call that fails", err, actors.ErrFailed)
		expect(t, "after it", r.Get("/"), `"secret" 1`)

		s := r.Connect("")
		expect(t, "the answer", r.Post("/burn", ""), "ashes")
		expect(t, "the call's own message", s.Next(), "bye 1")
		expect(t, "the notice", strings.HasPrefix(s.Next(), `erased {"deleted":true`), true)
		synctest.Wait()
		expect(t, "the call to another room", n.Room("note", "log").Stored()["text"], "a has burnt")
		expect(t, "what the room has after a new start", fmt.Sprint(r.Stored()), "map[started:]")
	}, notes(0))
}

func TestLifetime(t *testing.T) {
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		rooms := map[string]*actorstest.Room{}
		for _, name := range []string{"unused", "looked at", "read", "listened to", "with an alarm"} {
			rooms[name] = n.Room("note", strings.ReplaceAll(name, " ", "-"))
			rooms[name].Post("/write", "text")
		}
		check := func(when string, deleted ...string) {
			t.Helper()
			for name, r := range rooms {
				_, has := r.Stored()["text"]
				expect(t, "the room "+name+" is there "+when, has, !strings.Contains(strings.Join(deleted, ","), name))
			}
		}
		last := publish(t, rooms["unused"])
		s := rooms["listened to"].Connect("")
		rooms["with an alarm"].Post("/remind", "")
		time.Sleep(59 * time.Minute)
		check("within its lifetime")
		rooms["read"].Get("/")
		_, _ = n.Info(t.Context(), rooms["looked at"].Key)
		time.Sleep(13 * time.Minute)
		check("after 72 minutes", "unused", "looked at")
		time.Sleep(2 * time.Hour)
		check("after three hours", "unused", "looked at", "read")
		expectForgotten(t, rooms["unused"], last)

		s.Close()
		n.Crash()
		time.Sleep(59 * time.Minute)
		check("after four hours", "unused", "looked at", "read")
		time.Sleep(2*time.Hour + 10*time.Minute)
		check("at last", "unused", "looked at", "read", "listened to", "with an alarm")
	}, notes(time.Hour))
}
