package actors_test

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/persistence"
)

// stalled is a sink that does not finish any delivery until goOn is called.
type stalled struct {
	*collector
	mu    sync.Mutex
	goes  bool     // guarded by mu
	given []func() // guarded by mu
}

// Deliver implements actors.Sink.
func (s *stalled) Deliver(room persistence.RoomKey, messages []persistence.Record, done func(error)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	deliver := func() { s.collector.Deliver(room, messages, done) }
	if s.goes {
		deliver()
		return
	}
	s.given = append(s.given, deliver)
}

func (s *stalled) goOn() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.goes = true
	for _, deliver := range s.given {
		deliver()
	}
	s.given = nil
}

// sinkBound is how many bytes may wait for the sink in these tests. greedyBody is the data of each
// message to a greedy room.
const sinkBound = 1 << 20

var greedyBody = fmt.Appendf(nil, `{"x":"%060000d"}`, 0)

// overfull is a node on which too many messages of greedy rooms wait.
type overfull struct {
	*testNode
	logged bytes.Buffer // used by the logger until the node is closed
}

func openOverfull(t *testing.T, sink actors.Sink) *overfull {
	t.Helper()
	c := new(overfull)
	c.testNode = open(t, memory(t, 10), func(cfg *actors.Config) {
		cfg.Sink, cfg.SinkBytes = sink, sinkBound
		cfg.Logger = slog.New(slog.NewTextHandler(&c.logged, nil))
	})
	return c
}

// send publishes a message, and checks that not much more than sinkBound waits: an eighth is
// tolerated.
func (c *overfull) send(room string, body []byte) {
	c.t.Helper()
	if _, err := c.Publish(ctx(c.t), actors.Publication{Room: key(room), Body: body}); err != nil {
		c.t.Fatal(err)
	}
	if s := c.Sinks()[0]; s.Bytes > sinkBound*9/8+int64(len(body)) {
		c.t.Fatalf("%+v", s)
	}
}

// TestSinkOverflowIsFair lets a few greedy rooms use up the limit, and then publishes one message
// to each of many others. Only the greedy rooms may lose messages: the oldest ones that the sink
// has not got yet.
func TestSinkOverflowIsFair(t *testing.T) {
	const greedy, many, others = 3, 20, 50
	fails, hangs := newCollector(), &stalled{collector: newCollector()}
	fails.setAway(true)
	for name, c := range map[string]struct {
		sink actors.Sink
		got  *collector
		goOn func()
	}{
		"fails": {fails, fails, func() { fails.setAway(false) }},
		"hangs": {hangs, hangs.collector, hangs.goOn},
	} {
		t.Run(name, func(t *testing.T) {
			b := openOverfull(t, c.sink)
			for range many {
				for g := range greedy {
					b.send(fmt.Sprint("greedy", g), greedyBody)
				}
			}
			for o := range others {
				b.send(fmt.Sprint("other", o), fmt.Appendf(nil, `{"n":1,"x":"%02000d"}`, 0))
			}
			wait.Until(t, "the bound is kept", func() bool { return b.Sinks()[0].Bytes <= sinkBound })
			c.goOn()
			wait.Until(t, "the rest is delivered", func() bool { return b.Sinks()[0].Waiting == 0 })
			for o := range others {
				c.got.expect(t, key(fmt.Sprint("other", o)), 1)
			}
			missing := 0
			for g := range greedy {
				got := c.got.of(key(fmt.Sprint("greedy", g)))
				missing += many - len(got)
				if len(got) < 3 || got[len(got)-1].Seq != many {
					t.Fatalf("of a greedy room %d messages came", len(got))
				}
				if first := got[1].Seq; name == "hangs" && (got[0].Seq != 1 || many-first != uint64(len(got)-2)) {
					t.Errorf("of a greedy room %d messages came, the second of them %d", len(got), first)
				}
			}
			if s := b.Sinks()[0]; s.Dropped != int64(missing) || missing == 0 {
				t.Errorf("%d messages are missing, %+v", missing, s)
			}
			b.close()
			if n := strings.Count(b.logged.String(), `msg="dropped records, because too many wait for their sink"`); n != 1 {
				t.Errorf("%d warnings, want one:\n%s", n, &b.logged)
			}
		})
	}
}

// stuck is a stalled sink that blocks one room at its second delivery, until leave is closed.
type stuck struct {
	stalled
	room    persistence.RoomKey
	made    int           // deliveries of this room; used only by its goroutine
	first   chan func()   // gets the first delivery
	entered chan struct{} // closed at the second delivery
	leave   chan struct{}
}

// Deliver implements actors.Sink.
func (s *stuck) Deliver(room persistence.RoomKey, messages []persistence.Record, done func(error)) {
	if room == s.room {
		switch s.made++; s.made {
		case 1:
			s.first <- func() { s.collector.Deliver(room, messages, done) }
			return
		case 2:
			close(s.entered)
			<-s.leave
		}
	}
	s.stalled.Deliver(room, messages, done)
}

// TestSinkOverflowOfSlowRoom checks the limit while the only greedy room can't drop messages,
// because it is blocked. Other rooms must then drop theirs.
func TestSinkOverflowOfSlowRoom(t *testing.T) {
	const many, others = 16, 20
	s := &stuck{
		stalled: stalled{collector: newCollector()}, room: key("greedy"),
		first: make(chan func(), 1), entered: make(chan struct{}), leave: make(chan struct{}),
	}
	b := openOverfull(t, s)
	leave := sync.OnceFunc(func() { close(s.leave) })
	defer leave()
	for range many {
		b.send("greedy", greedyBody)
	}
	(<-s.first)()
	<-s.entered
	for o := range others {
		b.send(fmt.Sprint("other", o), greedyBody)
	}
	info := b.Sinks()[0]
	if info.Bytes <= sinkBound || info.Dropped == 0 || info.Dropped+info.Waiting != many+others-1 {
		t.Errorf("while the room is slow: %+v", info)
	}
	leave()
	s.goOn()
	wait.Until(t, "the rest is delivered", func() bool { return b.Sinks()[0].Waiting == 0 })
	got := len(s.of(key("greedy")))
	for o := range others {
		got += len(s.of(key(fmt.Sprint("other", o))))
	}
	if info = b.Sinks()[0]; got+int(info.Dropped) != many+others || info.Bytes != 0 {
		t.Errorf("%d messages came, %+v", got, info)
	}
}
