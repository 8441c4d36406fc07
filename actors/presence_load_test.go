package actors_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/fanout"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

func TestPresenceEvents(t *testing.T) {
	t.Parallel()
	b := open(t, memory(t, 10), nil)
	quiet := b.connect(whose("anna", "quiet", "a")).greeted()
	w := b.watch(watching("w", "a"))
	w.sees("quiet", "w")
	if w.frames[0] != "list" {
		t.Errorf("the first is %s", w.frames[0])
	}
	for id, p := range w.here {
		since, err := time.Parse("2006-01-02T15:04:05.000Z", p.Since)
		if p.ID != id || p.Node != "n1" || err != nil || time.Since(since) > time.Minute || (p.Client == "quiet") != (p.User == "anna") {
			t.Errorf("told of %+v, %v", p, err)
		}
	}
	x := b.connect(whose("", "x", "a")).greeted()
	w.sees("quiet", "w", "x")
	second := b.watch(watching("second", "a"))
	second.sees("quiet", "second", "w", "x")
	w.sees("quiet", "second", "w", "x")
	x.conn.Close()
	w.sees("quiet", "second", "w")
	second.sees("quiet", "second", "w")
	second.conn.Close()
	w.sees("quiet", "w")
	w.counted(t, "list", 1)
	w.counted(t, "leave", 2)
	b.publish("a", 1)
	quiet.expect(1, 1) // and no other event before it
	if e := w.next(); numberOf(t, e) != 1 {
		t.Errorf("then %+v", e)
	}
}

// TestPresenceOfSeveralRooms opens one stream that is told who is on two rooms. The data of its
// events says which room it is.
func TestPresenceOfSeveralRooms(t *testing.T) {
	b := open(t, memory(t, 10), nil)
	b.connect(whose("", "x", "b")).greeted()
	s := b.connect(watching("w", "a", "b")).greeted()
	views := map[string]*presenceView{"a": {stream: s, room: "a"}, "b": {stream: s, room: "b"}}
	seen := map[string]string{}
	for seen["a"] != "[w]" || seen["b"] != "[w x]" {
		e := s.next()
		var tagged struct {
			Room string
			Data json.RawMessage
		}
		if err := json.Unmarshal(e.Data, &tagged); e.Name != "presence" || err != nil {
			t.Fatalf("%+v %s, %v", e, e.Data, err)
		}
		e.Data = tagged.Data
		c := views[tagged.Room]
		c.take(e)
		seen[tagged.Room] = fmt.Sprint(c.clients())
	}
}

// TestPlainFramingHasNoPresence checks that a stream with the framing Plain does not get the event
// "presence". Its client would mistake it for a message.
func TestPlainFramingHasNoPresence(t *testing.T) {
	b := open(t, memory(t, 10), nil)
	req := watching("plain", "a")
	req.Framing = actors.Plain
	s := b.connect(req)
	w := b.watch(watching("w", "a"))
	w.sees("plain", "w")
	b.publish("a", 1)
	if e := s.next(); e.Name != "" || numberOf(t, e) != 1 {
		t.Errorf("a plain reader gets %+v", e)
	}
}

// TestPresenceOfABurst opens many streams at the same time. One event must announce several of
// them.
func TestPresenceOfABurst(t *testing.T) {
	t.Parallel()
	b := open(t, memory(t, 10), nil)
	w := b.watch(watching("w", "a"))
	w.sees("w")
	want := []string{"w"}
	const many = 300
	for i := range many {
		want = append(want, fmt.Sprint("s", i))
	}
	var streams []*stream
	for _, client := range want[1:] {
		streams = append(streams, b.connect(whose("", client, "a")))
	}
	w.sees(want...)
	if n := len(w.frames); n > many/3 {
		t.Errorf("%d events of %d streams", n, many)
	}
	for _, s := range streams {
		s.conn.Close()
	}
	w.sees("w")
}

// TestPresenceAcrossSleepOfTheRoom opens and closes streams while the room sleeps. They must be
// announced, too.
func TestPresenceAcrossSleepOfTheRoom(t *testing.T) {
	t.Parallel()
	b := open(t, memory(t, 10), all(idle(5*time.Millisecond), func(c *actors.Config) { c.Linger = time.Millisecond }))
	w := b.watch(watching("w", "a"))
	w.sees("w")
	b.sleeps()
	x := b.connect(whose("", "x", "a"))
	w.sees("w", "x")
	b.sleeps()
	x.conn.Close()
	w.sees("w")
	b.sleeps()
	w.conn.Close()
	wait.Until(t, "the hub is gone", func() bool { return b.System.Stats().Outlets == 0 })
	again := b.watch(watching("again", "a"))
	again.sees("again")
}

// TestPresenceWhenAHubDetaches breaks the connection of another node for a moment, and later for
// good. Only then have the streams of that node ended.
func TestPresenceWhenAHubDetaches(t *testing.T) {
	t.Parallel()
	b := open(t, memory(t, 10), all(idle(5*time.Millisecond)))
	w := b.watch(watching("w", "a"))
	w.sees("w")
	far := &actors.Hub{Node: "far", Link: 7}
	far.Attach(b.System, key("a"), "x", "y")
	w.sees("w", "x", "y")
	far.Detach(b.System, key("a"))
	b.connect(whose("", "s", "a")).greeted()
	w.sees("s", "w", "x", "y") // those of the other node still count
	far.Attach(b.System, key("a"), "x", "y", "z")
	w.sees("s", "w", "x", "y", "z")
	far.Detach(b.System, key("a"))
	far.Attach(b.System, key("a"), "x")
	w.sees("s", "w", "x")
	w.counted(t, "leave", 1)
	began := time.Now()
	far.Detach(b.System, key("a"))
	w.sees("s", "w")
	if waited := time.Since(began); waited < 4*time.Second {
		t.Errorf("given up after %v", waited)
	}
	w.counted(t, "leave", 2)
	w.counted(t, "list", 1)
	b.sleeps() // the room waits for nothing any more
}

// TestPresenceOfVeryManyStreams opens more streams at once than one event can list.
func TestPresenceOfVeryManyStreams(t *testing.T) {
	b := open(t, memory(t, 10), nil)
	w := b.watch(watching("w", "a"))
	w.sees("w")
	clients := make([]string, 2500)
	for i := range clients {
		clients[i] = fmt.Sprint("c", i)
	}
	far := &actors.Hub{Node: "far", Link: 7}
	far.Attach(b.System, key("a"), clients...)
	for w.count != 2501 {
		w.take(w.next())
	}
	if !w.truncated || len(w.here) < 900 || len(w.here) > 1000 {
		t.Errorf("%d are listed of %d, truncated: %v", len(w.here), w.count, w.truncated)
	}
	list, total, err := b.Subscribers(ctx(t), key("a"))
	if err != nil || total != 2501 || len(list) != total {
		t.Errorf("%d of %d subscribers, %v", len(list), total, err)
	}
	late := b.watch(watching("late", "a"))
	late.take(late.next())
	if late.frames[0] != "list" || !late.truncated || len(late.here) > 1000 {
		t.Errorf("a late one is told of %d of %d, truncated: %v", len(late.here), late.count, late.truncated)
	}
	far.Detach(b.System, key("a"))
	far.Attach(b.System, key("a"), clients[:3]...)
	w.sees("c0", "c1", "c2", "late", "w")
	if w.truncated {
		t.Error("still truncated")
	}
}

// TestPresenceOfASlowStream lets a stream that does not read miss an event "presence". It must get
// a new list.
func TestPresenceOfASlowStream(t *testing.T) {
	t.Parallel()
	b := open(t, memory(t, 10), func(c *actors.Config) { c.Slow, c.QueueMessages = fanout.Gap, 16 })
	w := b.watch(watching("w", "a"))
	w.sees("w")
	body := fmt.Appendf(nil, `{"n":1,"pad":"%s"}`, strings.Repeat("x", 60_000))
	flood := func() {
		for range 200 {
			if _, err := b.Publish(ctx(t), actors.Publication{Room: key("a"), Body: body}); err != nil {
				t.Fatal(err)
			}
		}
	}
	flood() // more than fits into the buffers of the connection
	wait.Until(t, "it is parked", func() bool { return b.Parked() == 1 })
	b.connect(whose("", "x", "a"))
	wait.Until(t, "the other is there", func() bool { return len(b.clients(key("a"))) == 2 })
	flood()
	wait.Until(t, "it has skipped", func() bool { return b.Skipped(fanout.Gap) > 0 })
	w.sees("w", "x")
	w.counted(t, "list", 2)
}
