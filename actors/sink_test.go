package actors_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/persistence"
)

// collector is a sink that keeps what it gets. While it is away, deliveries fail.
type collector struct {
	mu   sync.Mutex
	away bool                                         // guarded by mu
	got  map[persistence.RoomKey][]persistence.Record // guarded by mu
	seen map[persistence.RoomKey]map[persistence.Position]bool
	made int // guarded by mu; the number of deliveries
}

func newCollector() *collector {
	return &collector{
		got:  make(map[persistence.RoomKey][]persistence.Record),
		seen: make(map[persistence.RoomKey]map[persistence.Position]bool),
	}
}

// Deliver implements actors.Sink.
func (c *collector) Deliver(room persistence.RoomKey, messages []persistence.Record, done func(error)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.made++
	if c.away {
		go done(errors.New("away"))
		return
	}
	if c.seen[room] == nil {
		c.seen[room] = make(map[persistence.Position]bool)
	}
	for _, rec := range messages {
		if !c.seen[room][rec.Position] { // copies are allowed
			c.seen[room][rec.Position] = true
			c.got[room] = append(c.got[room], rec)
		}
	}
	go done(nil)
}

func (c *collector) setAway(away bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.away = away
}

func (c *collector) deliveries() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.made
}

func (c *collector) of(room persistence.RoomKey) []persistence.Record {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.got[room]
}

// expect waits until the sink has the messages 1 to n of a room, and checks their order.
func (c *collector) expect(t *testing.T, room persistence.RoomKey, n int) {
	t.Helper()
	wait.Until(t, fmt.Sprintf("%s has %d messages delivered", room.Name, n), func() bool { return len(c.of(room)) >= n })
	for i, rec := range c.of(room) {
		var body struct{ N int }
		if err := json.Unmarshal(rec.Data, &body); err != nil || rec.Seq != uint64(i+1) || body.N != i+1 {
			t.Fatalf("%s: delivered at place %d: %v %s, %v", room.Name, i+1, rec.Position, rec.Data, err)
		}
	}
}

func sinking(c *collector) func(*actors.Config) {
	return func(cfg *actors.Config) { cfg.Sink = c }
}

// TestSinkGetsEverything delivers many messages to a sink that works.
func TestSinkGetsEverything(t *testing.T) {
	c := newCollector()
	b := open(t, memory(t, 10), sinking(c))
	for n := 1; n <= 100; n++ {
		b.publish("a", n)
		b.publish("b", n)
	}
	c.expect(t, key("a"), 100)
	c.expect(t, key("b"), 100)
}

// TestSinkIsAway publishes more messages than the history keeps while the sink is away. Publishing
// must work as usual, and later no message may be missing.
func TestSinkIsAway(t *testing.T) {
	c := newCollector()
	c.setAway(true)
	b := open(t, memory(t, 10), sinking(c))
	for n := 1; n <= 50; n++ {
		b.publish("a", n)
	}
	if s := b.Sinks(); len(s) != 1 || s[0].Waiting != 50 || s[0].Failing != 1 {
		t.Errorf("%+v", s)
	}
	if i, err := b.Info(ctx(t), key("a")); err != nil || i.StoredItems != 0 || i.Alarm != "" {
		t.Errorf("what waits for the sink shows: %+v, %v", i, err)
	}
	c.setAway(false)
	c.expect(t, key("a"), 50)
	wait.Until(t, "nothing waits", func() bool { s := b.Sinks(); return s[0].Waiting == 0 && s[0].Bytes == 0 && s[0].Failing == 0 })
}

// TestSinkOutlastsTheNode closes a node while the sink is away. When the node is opened again, it
// must deliver the messages, although nobody uses the room.
func TestSinkOutlastsTheNode(t *testing.T) {
	t.Parallel()
	store, c := memory(t, 10), newCollector()
	c.setAway(true)
	b := open(t, store, sinking(c))
	for n := 1; n <= 37; n++ {
		b.publish("a", n)
	}
	b.close()
	c.setAway(false)
	open(t, store, sinking(c))
	c.expect(t, key("a"), 37) // the node checks the room by itself, some time later
}

// TestSinkLeavesNoTrace lets a room fall asleep after its messages were delivered. Nothing may be
// stored for the sink any more, and no message may be delivered again when the room wakes.
func TestSinkLeavesNoTrace(t *testing.T) {
	store, c := memory(t, 10), newCollector()
	b := open(t, store, all(sinking(c), func(cfg *actors.Config) { cfg.Idle = 20 * time.Millisecond }))
	for n := 1; n <= 30; n++ {
		b.publish("a", n)
	}
	c.expect(t, key("a"), 30)
	wait.Until(t, "the room sleeps", func() bool { return b.Stats().Rooms == 0 })
	state, err := store.Load(key("a"))
	if err != nil || state.Items != 0 || state.Alarm != (persistence.Alarm{}) {
		t.Errorf("stored: %d items, alarm %v, %v", state.Items, state.Alarm, err)
	}
	before := c.deliveries()
	b.publish("a", 31)
	c.expect(t, key("a"), 31)
	if n := c.deliveries() - before; n != 1 {
		t.Errorf("%d deliveries of one message", n)
	}
}

// TestSinkOverflow checks that the oldest messages are dropped, and counted, when too many wait.
func TestSinkOverflow(t *testing.T) {
	c := newCollector()
	c.setAway(true)
	b := open(t, memory(t, 10), all(sinking(c), func(cfg *actors.Config) { cfg.SinkBytes = 1 << 20 }))
	body := fmt.Appendf(nil, `{"x":"%060000d"}`, 0)
	const n = 50
	for range n {
		if _, err := b.Publish(ctx(t), actors.Publication{Room: key("a"), Body: body}); err != nil {
			t.Fatal(err)
		}
	}
	s := b.Sinks()[0]
	if s.Bytes > 1<<20 || s.Dropped == 0 || s.Dropped+s.Waiting != n {
		t.Errorf("%+v", s)
	}
	c.setAway(false)
	wait.Until(t, "the rest is delivered", func() bool { return b.Sinks()[0].Waiting == 0 })
	got := c.of(key("a"))
	if newest := got[len(got)-1]; newest.Seq != n || int64(len(got))+s.Dropped != n {
		t.Errorf("delivered %d up to %d, dropped %d", len(got), newest.Seq, s.Dropped)
	}
}

// TestSinkBesideAlarm sets alarms in a room whose messages wait for a sink. Both must work, also
// after the node was opened again.
func TestSinkBesideAlarm(t *testing.T) {
	store, c := memory(t, 10), newCollector()
	c.setAway(true)
	fires := make(chan time.Time, 10)
	var s script
	k := kind(&s)
	firing := func(cfg *actors.Config) {
		k.New = func() any { return &alarmCounter{script: &s, fires: fires} }
		cfg.Kinds = []actors.Kind{k}
	}
	b := open(t, store, all(sinking(c), firing))
	far := time.Now().Add(time.Hour).Truncate(time.Millisecond)
	s.do(b, "a", func(ctx *actors.Context) error {
		for n := 1; n <= 20; n++ {
			if err := ctx.Broadcast("", map[string]int{"n": n}); err != nil {
				return err
			}
		}
		return ctx.Storage().SetAlarm(far)
	})
	if i, err := b.Info(ctx(t), test("a")); err != nil || i.Alarm != actors.Timestamp(far) {
		t.Errorf("alarm %q, %v, want %s", i.Alarm, err, actors.Timestamp(far))
	}
	b.close()
	b = open(t, store, all(sinking(c), firing))
	if i, err := b.Info(ctx(t), test("a")); err != nil || i.Alarm != actors.Timestamp(far) {
		t.Errorf("in the next life: alarm %q, %v, want %s", i.Alarm, err, actors.Timestamp(far))
	}
	s.do(b, "a", func(ctx *actors.Context) error { return ctx.Storage().SetAlarm(time.Now().Add(50 * time.Millisecond)) })
	<-fires
	wait.Until(t, "the alarm is gone", func() bool {
		i, err := b.Info(ctx(t), test("a"))
		return err == nil && i.Alarm == ""
	})
	s.do(b, "a", func(ctx *actors.Context) error { return ctx.Storage().DeleteAll() })
	c.setAway(false)
	c.expect(t, test("a"), 20)
}

// alarmCounter is a script that reports its alarms.
type alarmCounter struct {
	*script
	fires chan time.Time
}

// Alarm implements actors.Alarmer.
func (r *alarmCounter) Alarm(*actors.Context, actors.AlarmInfo) error {
	r.fires <- time.Now()
	return nil
}

// TestSinkOverOwners kills two owners of a room, one after the other, while the sink is away. Later
// no message may be missing, although nobody uses the room.
func TestSinkOverOwners(t *testing.T) {
	t.Parallel()
	c := newCollector()
	c.setAway(true)
	f := newClusterOf(t, sinking(c), "n1", "n2", "n3", "n4", "n5")
	room := f.roomOf("n2")
	publish := func(first, last int) {
		for n := first; n <= last; n++ {
			if _, err := definitely(func() (actors.Receipt, error) {
				return f.any().Publish(ctx(t), actors.Publication{
					Room: key(room), Body: fmt.Appendf(nil, `{"n":%d}`, n), Key: fmt.Sprint(n),
				})
			}); err != nil {
				t.Fatalf("message %d: %v", n, err)
			}
		}
	}
	publish(1, 30)
	f.kill("n2")
	publish(31, 60)
	info, err := f.any().Info(ctx(t), key(room))
	if err != nil {
		t.Fatal(err)
	}
	f.kill(info.Owner)
	c.setAway(false)
	c.expect(t, key(room), 60)
}

// any returns one of the running nodes.
func (f *testCluster) any() *testNode {
	f.t.Helper()
	for _, b := range f.nodes {
		return b
	}
	f.t.Fatal("no node runs")
	return nil
}

// TestHooks opens and closes streams at several nodes, and kills the owner of the room in between.
// There must be one event for each stream that opens or ends, and one each for the first and the
// last.
func TestHooks(t *testing.T) {
	t.Parallel()
	c := newCollector()
	f := newClusterOf(t, func(cfg *actors.Config) { cfg.Hooks, cfg.HookJoins = c, true }, anyNodes(t)...)
	room := f.roomOf("n2")
	var streams []*stream
	for _, name := range []string{"n1", "n3"} {
		for range 3 {
			streams = append(streams, f.nodes[name].connect(on(room)).greeted())
		}
	}
	hooks := func(event string) int {
		n := 0
		for _, rec := range c.of(key(room)) {
			var e actors.HookEvent
			if err := json.Unmarshal(rec.Data, &e); err != nil || e.Type != rec.Event || e.Room != room || e.DurableObjectID != key(room).ObjectID() {
				t.Fatalf("hook %s %s, %v", rec.Event, rec.Data, err)
			}
			if (e.Subscriber != nil) != (e.Type == actors.HookJoin || e.Type == actors.HookLeave) {
				t.Fatalf("hook %s", rec.Data)
			}
			if rec.Event == event {
				n++
			}
		}
		return n
	}
	wait.Until(t, "all are announced", func() bool { return hooks(actors.HookJoin) == 6 && hooks(actors.HookOccupied) == 1 })
	f.kill("n2")
	f.any().publish(room, 1)
	for _, s := range streams {
		s.conn.Close()
	}
	wait.Until(t, "all have left", func() bool { return hooks(actors.HookLeave) == 6 && hooks(actors.HookVacated) == 1 })
	if n := len(c.of(key(room))); n != 14 {
		t.Errorf("%d hooks told, want 14", n)
	}
}

// TestHooksWait closes a node while the sink for hooks is away. When the node is opened again, it
// must deliver the event that waits, and another one because the stream has ended.
func TestHooksWait(t *testing.T) {
	t.Parallel()
	c := newCollector()
	c.setAway(true)
	store := memory(t, 10)
	hooking := func(cfg *actors.Config) { cfg.Hooks = c }
	b := open(t, store, hooking)
	b.connect(on("a")).greeted()
	wait.Until(t, "it is told", func() bool { return b.Sinks()[0].Failing == 1 })
	b.close()
	c.setAway(false)
	open(t, store, hooking).publish("a", 1)
	wait.Until(t, "both hooks are delivered", func() bool { return len(c.of(key("a"))) == 2 })
	got := c.of(key("a"))
	if got[0].Event != actors.HookOccupied || got[1].Event != actors.HookVacated {
		t.Errorf("got %s, then %s", got[0].Event, got[1].Event)
	}
}

// TestRoomSleepsBetweenTries lets a sink ask for a pause of an hour. The room must go to sleep,
// with an alarm for the end of the hour. If it wakes earlier, it must deliver nothing.
func TestRoomSleepsBetweenTries(t *testing.T) {
	store, c := memory(t, 10), newCollector()
	pausing := func(cfg *actors.Config) { cfg.Hooks, cfg.Idle = pauser{}, 20*time.Millisecond }
	b := open(t, store, pausing)
	b.connect(on("a")).greeted()
	wait.Until(t, "the room sleeps", func() bool { return b.Stats().Rooms == 0 })
	state, err := store.Load(key("a"))
	if ahead := time.Until(time.UnixMilli(state.Alarm.At)); err != nil || ahead < 50*time.Minute || ahead > 2*time.Hour {
		t.Errorf("the alarm is in %s, %v", ahead, err)
	}
	b.close()
	b = open(t, store, func(cfg *actors.Config) { cfg.Hooks = c })
	b.publish("a", 1)
	if n := b.Sinks()[0].Waiting; n == 0 || c.deliveries() != 0 {
		t.Errorf("%d events wait, %d deliveries were made before the time", n, c.deliveries())
	}
}

// pauser is a sink that asks for a pause of an hour.
type pauser struct{}

// Deliver implements actors.Sink.
func (pauser) Deliver(_ persistence.RoomKey, _ []persistence.Record, done func(error)) {
	go done(&actors.SinkPause{For: time.Hour, Err: errors.New("later")})
}
