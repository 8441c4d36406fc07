package actors_test

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/actorstest"
)

// board is a room whose messages can be erased.
type board struct{}

func (board) Fetch(ctx *actors.Context, _ http.ResponseWriter, r *http.Request) error {
	if id := r.URL.Query().Get("id"); id != "" {
		return ctx.Erase(id)
	}
	return ctx.EraseAll()
}

// said returns the messages that the room keeps, and checks that a new stream gets the same ones.
func said(t *testing.T, n *actorstest.Node, room *actorstest.Room) string {
	t.Helper()
	history, err := n.History(t.Context(), room.Key)
	if err != nil {
		t.Fatal(err)
	}
	var kept []string
	for _, r := range history {
		kept = append(kept, r.Event+" "+string(r.Data))
	}
	stream := room.Replay()
	for _, want := range kept {
		if got := stream.Next(); got != want {
			t.Errorf("a new stream was sent %q, want %q", got, want)
		}
	}
	stream.Close()
	return fmt.Sprint(kept)
}

// TestErase erases one message and then all. Nobody gets them any more, also after the room has
// moved or its node has crashed.
func TestErase(t *testing.T) {
	n := actorstest.Open(t, actors.Kind{Name: "board", New: func() any { return board{} }})
	room := n.Room("board", "a")
	var ids []string
	for i := range 3 {
		r, err := room.Publish("say", fmt.Sprintf(`{"timestamp":%d}`, i))
		if err != nil {
			t.Fatal(err)
		}
		ids = append(ids, r.ID.String())
	}
	stream := room.Connect("")
	room.Post("/?id="+ids[1], "")
	erased := fmt.Sprintf(`erased {"ids":[%q]}`, ids[1])
	if got := stream.Next(); got != erased {
		t.Errorf("the stream was sent %s", got)
	}
	if _, err := room.Call(http.MethodPost, "/?id=1-99", ""); !errors.Is(err, actors.ErrFailed) {
		t.Errorf("a message that never was: %v", err)
	}
	want := fmt.Sprintf(`[say {"timestamp":0} say {"timestamp":2} %s]`, erased)
	for _, change := range []struct {
		how string
		by  func()
	}{{"at once", func() {}}, {"after a move", room.Move}, {"after a crash", n.Crash}} {
		if change.by(); said(t, n, room) != want {
			t.Errorf("%s: %s, want %s", change.how, said(t, n, room), want)
		}
	}
	history, _ := n.History(t.Context(), room.Key)
	room.Post("/", "")
	want = fmt.Sprintf(`[erased {"through":%q}]`, history[len(history)-1].Position.String())
	if got := said(t, n, room); got != want {
		t.Errorf("all erased: %s, want %s", got, want)
	}
}

// TestHistoryBounds checks that messages leave the history when they are too old, or when it has
// too many bytes.
func TestHistoryBounds(t *testing.T) {
	actorstest.Run(t, func(t *testing.T, n *actorstest.Node) {
		old, large := n.Room("old", "a"), n.Room("large", "a")
		for i := range 5 {
			for _, room := range []*actorstest.Room{old, large} {
				if _, err := room.Publish("say", fmt.Sprintf(`{"timestamp":%d}`, i)); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Minute)
		}
		for _, c := range []struct {
			room *actorstest.Room
			want []int
		}{{old, []int{3, 4}}, {large, []int{2, 3, 4}}} {
			var want []string
			for _, i := range c.want {
				want = append(want, fmt.Sprintf(`say {"timestamp":%d}`, i))
			}
			if got := said(t, n, c.room); got != fmt.Sprint(want) {
				t.Errorf("%s: %s, want %s", c.room.Key.Kind, got, want)
			}
		}
	}, actors.Kind{Name: "old", New: func() any { return struct{}{} }, HistoryAge: 150 * time.Second},
		actors.Kind{Name: "large", New: func() any { return struct{}{} }, HistoryBytes: 3 * len(`{"timestamp":0}`)})
}

// TestCallsSeeMessagesThatAreNotCommitted holds the commit of two messages back. The next call has
// to count them: they are before its LastEventID, and EraseAll erases them.
func TestCallsSeeMessagesThatAreNotCommitted(t *testing.T) {
	var s script
	g := newGate()
	b := open(t, &faulty{Store: memory(t, 10), commit: g.pass}, with(kind(&s)))
	ids := make(chan string, 2)
	var calls sync.WaitGroup
	call := func(do func(*actors.Context) error) string {
		calls.Go(func() {
			s.do(b, "a", func(c *actors.Context) error {
				err := do(c)
				ids <- c.LastEventID()
				return err
			})
		})
		return <-ids
	}
	first := call(func(c *actors.Context) error { return errors.Join(c.Broadcast("say", 1), c.Broadcast("say", 2)) })
	second := call((*actors.Context).EraseAll)
	close(g.opened)
	calls.Wait()
	if !strings.HasSuffix(first, "-0") || !strings.HasSuffix(second, "-2") {
		t.Errorf("the calls began at %s and %s, want the seqs 0 and 2", first, second)
	}
	history, err := b.History(ctx(t), test("a"))
	if want := fmt.Sprintf(`{"through":%q}`, second); err != nil || len(history) != 1 || string(history[0].Data) != want {
		t.Errorf("the history is %+v, %v; want only %s", history, err, want)
	}
}
