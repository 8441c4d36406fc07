package e2e_test

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// until reads until a bookmark shows that the stream has received the newest message of every room.
func (c *roomOrders) until(st *nodetest.Stream, newest map[string]nodetest.Receipt) {
	st.T.Helper()
	for deadline := time.Now().Add(wait.Timeout); ; {
		e, err := st.Next(deadline)
		if err == nil {
			err = c.take(e)
		}
		if err != nil {
			st.T.Fatal(err)
		}
		there := e.Data == nil
		for room, r := range newest {
			there = there && c.of[room].Last.String() == r.ID
		}
		if there {
			return
		}
	}
}

// TestManyRooms follows three rooms on one stream, while the server is killed and later stopped.
// The client reconnects with the single id that an EventSource stores, and must miss nothing.
func TestManyRooms(t *testing.T) {
	t.Parallel()
	s := start(t)
	newest := make(map[string]nodetest.Receipt)
	sent := make(map[string]string)
	publish := func(room string, count int) {
		for range count {
			r := s.Publish(room, `{"to":"`+room+`"}`)
			newest[room], sent[room+r.ID] = r, string(r.Data)
		}
	}
	publish("a", 3)
	c := newRoomOrders("c", "a", "b")
	st := s.Open(c.path())
	c.until(st, newest)
	for range 3 {
		publish("a", 2)
		publish("b", 3)
		publish("c", 1)
	}
	c.until(st, newest)
	for _, end := range []func(*nodetest.Node){(*nodetest.Node).Kill, (*nodetest.Node).End} {
		id := st.Parser.LastEventID()
		end(s)
		s.Run()
		publish("a", 2)
		publish("c", 10)
		st = s.Open(c.path(), nodetest.LastEventID(id))
		c.until(st, newest)
		publish("b", 1)
		c.until(st, newest)
	}
	for room, of := range c.of {
		if of.Gaps > 0 {
			t.Errorf("room %s: %d gaps, want none", room, of.Gaps)
		}
	}
	if !maps.Equal(c.data, sent) {
		t.Errorf("got the messages %v\nwant %v", c.data, sent)
	}
	id := st.Parser.LastEventID()
	publish("c", 12)
	publish("a", 1)
	st = s.Open(c.path(), nodetest.LastEventID(id))
	c.until(st, newest)
	if c.of["c"].Lost != 2 || c.of["a"].Gaps+c.of["b"].Gaps > 0 {
		t.Errorf("after 12 messages in room c: %+v %+v %+v, want 2 lost of c alone", *c.of["a"], *c.of["b"], *c.of["c"])
	}
}

// TestSlowReaderOfManyRooms checks that a reader which is too slow gets a gap for each room, and
// that it can reconnect with a bookmark.
func TestSlowReaderOfManyRooms(t *testing.T) {
	t.Parallel()
	s := start(t, append(smallQueue, "--slow", "gap")...)
	c, all := newRoomOrders("b", "a"), newRoomOrders("b", "a")
	slow := s.OpenSlow(c.path())
	good := s.Open(c.path())
	body := `{"pad":"` + strings.Repeat("x", 1000) + `"}`
	newest := make(map[string]nodetest.Receipt)
	for range 16 {
		for range 24 {
			newest["a"] = s.Publish("a", body)
			newest["b"] = s.Publish("b", body)
		}
		all.until(good, newest)
	}
	c.until(slow, newest)
	for _, room := range c.rooms {
		if of := c.of[room]; of.Gaps == 0 || all.of[room].Gaps > 0 {
			t.Errorf("room %s: %+v, and of the reader that kept up %+v, want gaps of the first alone", room, of, all.of[room])
		}
	}
	id := slow.Parser.LastEventID()
	slow.Close()
	newest["b"] = s.Publish("b", body)
	gaps := c.of["a"].Gaps + c.of["b"].Gaps
	c.until(s.Open(c.path(), nodetest.LastEventID(id)), newest)
	if c.of["a"].Gaps+c.of["b"].Gaps != gaps {
		t.Error("resume at once: got a gap, want none")
	}
}
