package actors_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// TestSends sends events that are not kept to all streams, to one client and to nobody, and ends
// the streams of one client.
func TestSends(t *testing.T) {
	var s script
	b := open(t, memory(t, 10), with(kind(&s)))
	streams := map[string]*stream{}
	for _, client := range []string{"x", "y"} {
		req := sub("a")
		req.Client = client
		streams[client] = b.connect(req)
		streams[client].bookmark()
	}
	plain := sub("a")
	plain.Framing = actors.Plain
	streams["plain"] = b.connect(plain)
	wait.Until(t, "all are counted", func() bool {
		i, err := b.Info(ctx(t), test("a"))
		return err == nil && i.ConnectionCount == 3
	})
	s.do(b, "a", func(c *actors.Context) error {
		return errors.Join(c.Send("to-all", 1), c.SendTo("x", "to-x", 2), c.SendTo("nobody", "lost", 3),
			c.Send("", "unnamed"), c.Broadcast("", "kept"))
	})
	for client, want := range map[string][]string{
		"x":     {`broadcast "kept"`, "to-all 1", ` "unnamed"`, "to-x 2"},
		"y":     {`broadcast "kept"`, "to-all 1", ` "unnamed"`},
		"plain": {` "kept"`, ` "unnamed"`},
	} {
		var got []string
		for range want {
			e := streams[client].next()
			got = append(got, e.Name+" "+string(e.Data))
		}
		if at := slices.Index(got, "to-x 2"); at >= 0 { // it may arrive before or after the others
			got = append(slices.Delete(got, at, at+1), "to-x 2")
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s was sent %q, want %q", client, got, want)
		}
	}
	s.do(b, "a", func(c *actors.Context) error { return errors.Join(c.Kick("x"), c.Kick("nobody")) })
	for streams["x"].fill() {
	}
	s.do(b, "a", func(c *actors.Context) error { return c.Broadcast("", "more") })
	if e := streams["y"].next(); string(e.Data) != `"more"` {
		t.Errorf("y was sent %q %s", e.Name, e.Data)
	}
	if h, err := b.History(ctx(t), test("a")); err != nil || len(h) != 2 {
		t.Errorf("%d messages are kept, %v", len(h), err)
	}
}

// TestOutgoingBounds checks that invalid events, and too many of them, are refused.
func TestOutgoingBounds(t *testing.T) {
	var s script
	b := open(t, memory(t, 10), with(kind(&s)))
	large := make([]byte, actors.MaxBroadcast)
	for i := range large {
		large[i] = 'x'
	}
	s.do(b, "a", func(c *actors.Context) error {
		for name, err := range map[string][2]error{
			"reserved":       {c.Broadcast("gap", 1), actors.ErrBadEvent},
			"reserved aside": {c.Send("update", 1), actors.ErrBadEvent},
			"malformed":      {c.Broadcast("a b", 1), actors.ErrBadEvent},
			"newline":        {c.SendTo("x", "a\n", 1), actors.ErrBadEvent},
			"no JSON":        {c.Broadcast("", make(chan int)), actors.ErrBadData},
			"broken JSON":    {c.Broadcast("", json.RawMessage(`{`)), actors.ErrBadData},
			"two values":     {c.Broadcast("", json.RawMessage(`1 2`)), actors.ErrBadData},
			"no UTF-8":       {c.Broadcast("", json.RawMessage("\"\xff\"")), actors.ErrBadData},
			"too large":      {c.Broadcast("", string(large)), actors.ErrBadData},
			"largest":        {c.Broadcast("", string(large[2:])), nil},
			"text as bytes":  {c.Broadcast("", []byte("text")), actors.ErrBadData},
		} {
			if !errors.Is(err[0], err[1]) {
				t.Errorf("%s: %v, want %v", name, err[0], err[1])
			}
		}
		for i := 1; i < actors.MaxBroadcasts; i++ {
			if err := errors.Join(c.Broadcast("", i), c.Send("x", i), c.Kick("x")); err != nil {
				t.Errorf("message %d: %v", i, err)
			}
		}
		for name, err := range map[string]error{
			"Broadcast": c.Broadcast("", 1), "Send": errors.Join(c.Send("x", 1), c.Send("x", 1)), "Kick": errors.Join(c.Kick("x"), c.Kick("x")),
		} {
			if !errors.Is(err, actors.ErrTurnSize) {
				t.Errorf("one %s too many: %v", name, err)
			}
		}
		return nil
	})
	if i, err := b.Info(ctx(t), test("a")); err != nil || i.Seq != actors.MaxBroadcasts {
		t.Errorf("info %+v, %v", i, err)
	}
	s.on("/raw", func(c *actors.Context, _ http.ResponseWriter, _ *http.Request) error {
		return c.Broadcast("", []byte("{ \"a\" :\n\"<&>\" }"))
	})
	if _, err := b.ask("a", "/raw"); err != nil {
		t.Error(err)
	}
	h, err := b.History(ctx(t), test("a"))
	if err != nil || string(h[len(h)-1].Data) != `{"a":"<&>"}` {
		t.Errorf("last is %s, %v", h[len(h)-1].Data, err)
	}
}

// TestOneStream sends to each of several streams by its id, and ends one of them. They are at two
// nodes, and have no client id or the same one.
func TestOneStream(t *testing.T) {
	t.Parallel()
	var s script
	f := newKindCluster(t, kind(&s), "n1", "n2")
	b, room := f.nodes["n1"], f.roomOf("n1")
	names := map[string]*stream{} // by Subscriber.ID
	for _, at := range f.nodes {
		for _, client := range []string{"", "", "same", "same"} {
			req := sub(room)
			req.Client = client
			st := at.connect(req)
			st.bookmark()
			list, _, err := b.Subscribers(ctx(t), test(room))
			for len(list) <= len(names) && err == nil {
				list, _, err = b.Subscribers(ctx(t), test(room))
			}
			if err != nil {
				t.Fatal(err)
			}
			for _, l := range list {
				if names[l.ID] == nil {
					names[l.ID] = st
				}
			}
		}
	}
	s.do(b, room, func(c *actors.Context) error {
		var errs []error
		for id := range names {
			errs = append(errs, c.SendToStream(id, "whisper", id))
		}
		for bad, err := range map[string]error{
			"no client":          c.SendTo("", "x", 1),
			"a stream's id":      c.SendTo(c.Subscribers()[0].ID, "x", 1),
			"no client to kick":  c.Kick(""),
			"a stream to kick":   c.Kick(c.Subscribers()[0].ID),
			"no stream":          c.SendToStream("", "x", 1),
			"a client":           c.SendToStream("same", "x", 1),
			"no stream to kick":  c.KickStream(""),
			"nonsense to kick":   c.KickStream("n1:!"),
			"too long a number":  c.KickStream("n1:zzzzzzzzzzzzzz"),
			"a node to kick all": c.KickStream("n1:"),
		} {
			if !errors.Is(err, actors.ErrBadClient) {
				t.Errorf("%s: %v", bad, err)
			}
		}
		return errors.Join(append(errs, c.SendToStream("n1:7", "whisper", "nobody"))...)
	})
	for id, st := range names {
		if e := st.next(); e.Name != "whisper" || string(e.Data) != `"`+id+`"` {
			t.Errorf("the stream %s was sent %q %s", id, e.Name, e.Data)
		}
	}
	for id, st := range names {
		s.do(b, room, func(c *actors.Context) error { return c.KickStream(id) })
		for st.fill() {
		}
		delete(names, id)
		break
	}
	s.do(b, room, func(c *actors.Context) error { return c.Broadcast("", "all") })
	for id, st := range names {
		if e := st.next(); string(e.Data) != `"all"` {
			t.Errorf("the stream %s was sent %q %s", id, e.Name, e.Data)
		}
	}
}

// TestCodeMaySendRefusedAndErased checks that these two names, which clients can't use, stay open to
// the code of rooms.
func TestCodeMaySendRefusedAndErased(t *testing.T) {
	var s script
	s.do(open(t, memory(t, 10), with(kind(&s))), "a", func(c *actors.Context) error {
		if err := errors.Join(c.Broadcast("refused", 1), c.Broadcast("erased", 1)); err != nil {
			t.Errorf("got %v, want both events to be sent", err)
		}
		return nil
	})
}

// TestMaxMessageHoldsForCode checks that a room's code may send messages as large as clients may.
func TestMaxMessageHoldsForCode(t *testing.T) {
	var s script
	b := open(t, memory(t, 10), all(with(kind(&s)), func(c *actors.Config) { c.MaxMessage = actors.LargestMessage }))
	s.do(b, "a", func(c *actors.Context) error {
		largest := strings.Repeat("x", actors.LargestMessage-len(`""`))
		if fits, beyond := c.Broadcast("", largest), c.Broadcast("", largest+"x"); fits != nil || !errors.Is(beyond, actors.ErrBadData) {
			t.Errorf("got %v for the largest message and %v for one more byte, want nil and ErrBadData", fits, beyond)
		}
		return nil
	})
}
