package room

import (
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/actors/internal/delivery"
	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/rebalance"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replica"
)

var lobby = persistence.RoomKey{Kind: "k", Name: "lobby"}

// openRooms returns the rooms of a node without a cluster, with one kind.
func openRooms(t *testing.T, behaviour Behaviour, change func(*Config)) *Rooms {
	t.Helper()
	store := persistence.NewMemoryStore(persistence.MemoryConfig{History: 1000})
	committer, err := persistence.OpenCommitter(store, persistence.CommitterConfig{})
	if err != nil {
		t.Fatal(err)
	}
	actors := actor.NewActorSystem()
	counter := func() prometheus.Counter { return prometheus.NewCounter(prometheus.CounterOpts{Name: "n"}) }
	cfg := Config{
		Node:   "n1",
		Kinds:  map[string]*Kind{"k": {Name: "k", Limit: time.Minute, Storage: 1 << 20, Keep: hub.Keep{Messages: 1000}, New: func() Behaviour { return behaviour }}},
		Window: 1000, Mailbox: 1000, Idle: time.Minute,
		Limits: Limits{Message: 1 << 16, Events: 100, Calls: 100, CallChain: 10, Answer: 1 << 20, Header: 1 << 14, Remembered: 1 << 14, Held: 100, Subscribers: 100, Work: 16, Alarms: 100},
		Actors: actors.Root, Place: rebalance.NewPlacement("n1", cluster.Alone("n1")), Store: store, Committer: committer,
		Budget: replica.NewBudget(0, nil), Sinks: delivery.NewSinks(delivery.Config{}),
		SendToHubs: func(map[string]uint64, persistence.RoomKey, any) {}, Logger: slog.New(slog.DiscardHandler),
		Metrics: Metrics{
			Published: counter(), Activations: counter(), Passivations: counter(), Failures: counter(), Truncated: counter(),
			Alarms: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "alarms"}, []string{"outcome"}),
		},
	}
	if change != nil {
		change(&cfg)
	}
	rooms := New(cfg)
	t.Cleanup(func() {
		_ = committer.Close()
		rooms.Close()
		actors.Shutdown()
	})
	return rooms
}

// ask sends a request to the lobby and waits for the answer.
func ask(rooms *Rooms, m *rpc.Request) *rpc.Answer {
	answers := make(chan *rpc.Answer, 1)
	rooms.Request(lobby, m, func(a *rpc.Answer) { answers <- a })
	return <-answers
}

func publishing(n int) *rpc.Request {
	return &rpc.Request{Kind: &rpc.Request_Publish{Publish: &rpc.Publish{
		Event: "broadcast", Body: fmt.Appendf(nil, `{"n":%d}`, n), Stamped: true,
	}}}
}

// TestPanicEndsTheRoomOnly makes a room panic again and again while clients publish. Every message
// must be accepted, at the latest at the second try. The history must contain each one under its
// id, and no seq twice.
func TestPanicEndsTheRoomOnly(t *testing.T) {
	rooms := openRooms(t, Behaviour{}, nil)
	const publishers, each = 4, 100
	var mu sync.Mutex
	accepted := map[persistence.Position]string{}
	var work sync.WaitGroup
	for p := range publishers {
		work.Go(func() {
			for i := range each {
				n := p*each + i
				answer := ask(rooms, publishing(n))
				if answer.Code == rpc.Code_UNAVAILABLE { // it came just as the room ended
					answer = ask(rooms, publishing(n))
				}
				if err := answer.Err(); err != nil {
					t.Errorf("publish %d: %v", n, err)
					continue
				}
				mu.Lock()
				id := answer.GetReceipt().Id.Position()
				if other, twice := accepted[id]; twice {
					t.Errorf("id %v was given to %s and %d", id, other, n)
				}
				accepted[id] = fmt.Sprintf(`{"n":%d}`, n)
				mu.Unlock()
				if i%10 == 0 {
					// No hub sends this.
					rooms.send(lobby, message{what: hub.StreamChanges{Joins: []*hub.Listener{nil}}})
				}
			}
		})
	}
	work.Wait()
	history := rpc.Records(ask(rooms, &rpc.Request{Kind: &rpc.Request_History{History: &rpc.ReadHistory{}}}).GetHistory().GetRecords())
	if len(history) != publishers*each {
		t.Fatalf("%d messages", len(history))
	}
	for i, r := range history {
		if r.Seq != uint64(i+1) || accepted[r.Position] != string(r.Data) {
			t.Errorf("message %d is %v %s", i+1, r.Position, r.Data)
		}
	}
}

// slowToConfirm is an order that does not confirm at once that the node still owns the room.
type slowToConfirm struct {
	turnWriter
	room *room
	req  int
}

// openSlowly gives the next room such an order.
func openSlowly(rooms *Rooms) *slowToConfirm {
	o := new(slowToConfirm)
	rooms.open = func(r *room) turnWriter {
		o.turnWriter, o.room = rooms.openLocal(r), r
		return o
	}
	return o
}

func (o *slowToConfirm) confirm() bool {
	o.req++
	return false
}

// confirmAll confirms everything that the room has asked.
func (o *slowToConfirm) confirmAll() { o.room.post(func() { o.room.confirmed(o.req) }) }

// given is a sink that reports how many messages it gets.
type given chan int

// Deliver implements delivery.Sink.
func (g given) Deliver(_ persistence.RoomKey, records []persistence.Record, done func(error)) {
	g <- len(records)
	go done(nil)
}

// TestSinkAfterConfirmation commits messages after a call that only reads. The answer to that call
// has to wait until it is confirmed that the node still owns the room. The sink must not get the
// messages before that.
func TestSinkAfterConfirmation(t *testing.T) {
	sink := make(given, 10)
	rooms := openRooms(t, Behaviour{}, func(cfg *Config) {
		cfg.Sinks = delivery.NewSinks(delivery.Config{Messages: sink, MaxBytes: 1 << 20, Logger: cfg.Logger})
	})
	owner := openSlowly(rooms)
	answers := make(chan *rpc.Answer, 3)
	answer := func(a *rpc.Answer) { answers <- a }
	ask(rooms, publishing(1))
	if n := <-sink; n != 1 {
		t.Fatalf("%d messages delivered", n)
	}
	// The room exists, so this only reads.
	rooms.Request(lobby, &rpc.Request{Kind: &rpc.Request_Create{Create: &rpc.CreateRoom{}}}, answer)
	rooms.Request(lobby, publishing(2), answer)
	rooms.Request(lobby, publishing(3), answer)
	for committed := false; !committed; {
		state, err := rooms.cfg.Store.Load(lobby)
		if err != nil {
			t.Fatal(err)
		}
		committed = state.Last.Seq == 3
	}
	seen := make(chan int)
	owner.room.post(func() { seen <- len(sink) + len(answers) })
	if n := <-seen; n != 0 {
		t.Fatal("something left the room before it was confirmed")
	}
	owner.confirmAll()
	for range 3 {
		if err := (<-answers).Err(); err != nil {
			t.Error(err)
		}
	}
	if n := <-sink; n != 2 {
		t.Errorf("%d messages delivered, want 2", n)
	}
}

// TestRefusalAfterConfirmation checks that a refusal by the room's code waits until it is confirmed that
// the node still owns the room, and goes to the next owner if it does not.
func TestRefusalAfterConfirmation(t *testing.T) {
	full := &rpc.Refusal{Status: 409, Reason: "full"}
	rooms := openRooms(t, Behaviour{Publish: func(*Turn, *Message) error { return full }}, nil)
	owner := openSlowly(rooms)
	answers := make(chan *rpc.Answer, 1)
	refuse := func() {
		rooms.Request(lobby, publishing(1), func(a *rpc.Answer) { answers <- a })
		for waits := 0; waits == 0; {
			seen := make(chan int)
			owner.room.post(func() { seen <- len(owner.room.pending) })
			waits = <-seen
		}
		if len(answers) != 0 {
			t.Fatal("the refusal left the room before it was confirmed")
		}
	}
	ask(rooms, &rpc.Request{Kind: &rpc.Request_Describe{Describe: &rpc.DescribeRoom{}}}) // wakes the room
	refuse()
	owner.confirmAll()
	if a := <-answers; a.Code != rpc.Code_REFUSED || a.Refusal.GetReason() != "full" {
		t.Errorf("the answer is %v", a)
	}
	refuse()
	owner.room.post(func() { owner.room.closed(rpc.ErrNotOwner) })
	if a := <-answers; a.Code != rpc.Code_NOT_OWNER {
		t.Errorf("the answer of a node that no longer owns the room is %v", a)
	}
}

func TestHistoryIsNeverOverwritten(t *testing.T) {
	var h history
	var seen [][]persistence.Record
	seq := uint64(0)
	for n := range 50 {
		var batch []persistence.Record
		for range n%5 + 1 {
			seq++
			batch = append(batch, persistence.Record{Position: persistence.Position{Seq: seq}})
		}
		h.add(batch, 3, 3)
		newest := hub.Keep{Messages: 3}.Newest(h.records)
		seen = append(seen, newest)
		if len(newest) > 3 || newest[len(newest)-1].Seq != seq {
			t.Fatalf("history %v after %d", newest, seq)
		}
	}
	for _, records := range seen {
		for i := 1; i < len(records); i++ {
			if records[i].Seq != records[i-1].Seq+1 {
				t.Fatalf("a slice handed out earlier now reads %v", records)
			}
		}
	}
}

// TestAlarmRetries checks when an alarm is repeated that always fails, and that it is removed after
// the last retry.
func TestAlarmRetries(t *testing.T) {
	now := time.UnixMilli(1_000_000)
	a := Alarm{Alarm: persistence.Alarm{At: now.UnixMilli()}}
	for i, wait := range []time.Duration{2, 4, 8, 16, 32, 64} {
		a = a.retry(6, now)
		now = now.Add(wait * time.Second)
		if want := (persistence.Alarm{At: now.UnixMilli(), Retry: uint32(i + 1)}); a.Alarm != want {
			t.Errorf("after %d failures it is %+v, want %+v", i+1, a, want)
		}
	}
	if a = a.retry(6, now); a != (Alarm{}) {
		t.Errorf("after the last retry it is %+v", a)
	}
}
