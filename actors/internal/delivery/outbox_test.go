package delivery

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/persistence"
)

// nullSink is a sink that does nothing. The tests take records from the queues themselves.
type nullSink struct{ name string }

// Deliver implements Sink.
func (*nullSink) Deliver(persistence.RoomKey, []persistence.Record, func(error)) {}

func openSinks() *Sinks {
	return NewSinks(Config{
		Messages: &nullSink{"messages"}, Events: &nullSink{"events"}, MaxBytes: 1 << 40,
		Pause: func(error) time.Duration { return 0 }, Logger: slog.New(slog.DiscardHandler),
	})
}

// model is a room's outbox, with a store that keeps what is committed, and sinks that record what
// they get.
type model struct {
	t       *testing.T
	rand    *rand.Rand
	history int

	stored    persistence.Snapshot // what is committed
	sinks     *Sinks
	outbox    *Outbox
	alarm     persistence.Alarm
	user      int // items of the behaviour
	now       int64
	got       []uint64 // seqs that the sink of messages got
	gotEvents []int    // events that the sink of events got
	made      int      // events so far
	events    []int    // those of committed turns
	pending   []pendingTurn
	sent      [2][]persistence.Record // by queue: records that are being delivered

	limit   int             // bytes that may wait in the queue of messages; 0 for no limit
	dropped map[uint64]bool // messages that were dropped; they may arrive late, or never
}

// pendingTurn is a turn that is not committed yet.
type pendingTurn struct {
	turn   persistence.Turn
	alarm  persistence.Alarm
	items  int   // stored after it
	events []int // of the turn
}

// load starts again from what is committed, as after a crash.
func (m *model) load() {
	m.pending, m.sent = nil, [2][]persistence.Record{}
	maps.DeleteFunc(m.dropped, func(seq uint64, _ bool) bool { return seq > m.stored.Last.Seq })
	if m.outbox != nil {
		m.outbox.Close()
	}
	o, storage := m.sinks.Open(Room{Key: persistence.RoomKey{Name: "a"}, History: m.history, Do: func(func()) {}}, &m.stored)
	m.outbox, m.alarm, m.user = o, o.Alarm(), storage.Len()
	storage.Ascend("", func(it persistence.Item) bool {
		if it.Key < afterItems {
			m.t.Fatalf("the behaviour sees item %q", it.Key)
		}
		return true
	})
	items, bytes := o.Stored()
	if items = int(m.stored.Items) - items; items != storage.Len() {
		m.t.Fatalf("%d items are the behaviour's, of which there are %d", items, storage.Len())
	}
	if bytes = int(m.stored.Bytes) - bytes; bytes != storage.Bytes() {
		m.t.Fatalf("%d bytes are the behaviour's, of which there are %d", bytes, storage.Bytes())
	}
}

// head returns the number and the seq of the newest turn, committed or not.
func (m *model) head() (turn, seq uint64) {
	turn, seq = m.stored.Turn, m.stored.Last.Seq
	for _, p := range m.pending {
		turn++
		seq += uint64(len(p.turn.Records))
	}
	return turn, seq
}

// act makes a turn of the room.
func (m *model) act(messages, events int, change *persistence.Change, last bool) {
	turn, seq := m.head()
	t := Turn{Number: turn + 1, Epoch: 1, Now: m.now, Change: change, Last: last}
	for range messages {
		seq++
		t.Messages = append(t.Messages, persistence.Record{
			Position: persistence.Position{Epoch: 1, Seq: seq}, Time: m.now, Event: "e", Data: fmt.Appendf(nil, `{"n":%d}`, seq),
		})
	}
	var made []int
	for range events {
		m.made++
		made = append(made, m.made)
		t.Events = append(t.Events, Event{Name: fmt.Sprint(m.made), Data: []byte("{}")})
	}
	if change != nil && change.Alarm != nil {
		m.alarm = *change.Alarm
	}
	t.Alarm = m.alarm
	p := m.outbox.Plan(&t)
	m.outbox.Accept(&p)
	m.pending = append(m.pending, pendingTurn{persistence.Turn{Records: t.Messages, Change: p.Change}, m.alarm, m.user + p.Items, made})
	m.shrink()
	if m.outbox.hasRecords() && m.outbox.Wake() <= m.now {
		m.t.Fatal("records are left, but the room has no time to wake")
	}
}

// shrink drops messages if too many wait.
func (m *model) shrink() {
	q := m.outbox.queues[0]
	if m.limit == 0 || q.bytes <= m.limit {
		return
	}
	before := slices.Clone(q.records)
	n := q.shrink(m.limit)
	for _, r := range before[q.sent : q.sent+n] {
		m.dropped[r.Seq] = true
	}
	bytes := 0
	for i := range q.records {
		bytes += sizeOf(&q.records[i])
	}
	if len(q.records) != len(before)-n || bytes != q.bytes || q.stored > len(q.records) {
		m.t.Fatalf("%d of %d dropped: %d left, %d of them stored, %d bytes, counted %d", n, len(before), len(q.records), q.stored, bytes, q.bytes)
	}
}

// commit commits the oldest n turns that are not committed.
func (m *model) commit(n int) {
	for _, p := range m.pending[:n] {
		if p.turn.Change != nil {
			m.stored.Storage = m.stored.Storage.Clone()
			m.stored.Storage.Apply(p.turn.Change)
		}
		m.stored.Head = m.stored.After(&p.turn, m.stored.Storage)
		m.stored.History = append(slices.Clone(m.stored.History), p.turn.Records...)
		if n := len(m.stored.History) - m.history; n > 0 {
			m.stored.History = m.stored.History[n:]
		}
		m.events = append(m.events, p.events...)
		if p.alarm.At != 0 && m.stored.Alarm.At > p.alarm.At {
			m.t.Fatalf("stored alarm %v is after the behaviour's %v", m.stored.Alarm, p.alarm)
		}
		if m.stored.Items != uint64(p.items) {
			m.t.Fatalf("%d items stored, %d counted", m.stored.Items, p.items)
		}
	}
	m.pending = m.pending[n:]
	m.outbox.queues[0].committed = m.stored.Last.Seq
	m.outbox.queues[1].committed = (m.stored.Turn+1)<<eventShift - 1
}

// deliver passes records to the sinks. The next call handles the result: the delivery succeeds with
// the probability chance.
func (m *model) deliver(chance float64) {
	for i, q := range m.outbox.queues {
		records := m.sent[i]
		if records == nil {
			m.sent[i] = q.take()
			continue
		}
		err := errors.New("lost")
		// A failed delivery may have sent some.
		for _, r := range records[:m.rand.IntN(len(records)+1)] {
			m.record(i, r)
		}
		if m.rand.Float64() < chance {
			err = nil
			for _, r := range records {
				m.record(i, r)
			}
		}
		q.finish(err, m.now)
		m.sent[i] = nil
	}
}

func (m *model) record(queue int, r persistence.Record) {
	if queue == 0 {
		if want := fmt.Sprintf(`{"n":%d}`, r.Seq); string(r.Data) != want || r.Event != "e" || r.Epoch != 1 {
			m.t.Fatalf("delivered %v %q %s", r.Position, r.Event, r.Data)
		}
		m.got = append(m.got, r.Seq)
		return
	}
	n, err := strconv.Atoi(r.Event)
	if err != nil {
		m.t.Fatal(err)
	}
	m.gotEvents = append(m.gotEvents, n)
}

// check checks that everything that is committed was delivered, except for what was dropped, and
// that first deliveries came in order.
func (m *model) check() {
	next := uint64(1)
	for _, seq := range m.got {
		for m.dropped[next] && next < seq {
			next++
		}
		switch {
		case seq == next:
			next++
		case seq > next:
			m.t.Fatalf("message %d was delivered before %d", seq, next)
		}
	}
	for m.dropped[next] {
		next++
	}
	if next != m.stored.Last.Seq+1 {
		m.t.Fatalf("messages to %d delivered, of %d", next-1, m.stored.Last.Seq)
	}
	var gotEvents []int
	for _, n := range m.gotEvents {
		if !slices.Contains(gotEvents, n) {
			gotEvents = append(gotEvents, n)
		}
	}
	if !slices.Equal(gotEvents, m.events) {
		m.t.Fatalf("events %v, want %v", gotEvents, m.events)
	}
}

// TestOutboxModel makes a room publish, crash, and deliver to sinks that fail, in random order.
// Every committed message has to be delivered, with first deliveries in order, and in the end nothing
// may be left in storage. In every second run, too many messages wait, and some are dropped.
func TestOutboxModel(t *testing.T) {
	for seed := range uint64(400) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 1))
			m := &model{t: t, rand: r, history: 1 + r.IntN(5), now: 1000, dropped: make(map[uint64]bool)}
			if m.sinks = openSinks(); seed%2 == 1 {
				m.limit = 200 + r.IntN(1000)
			}
			m.stored.Storage = persistence.NewStorage(nil)
			m.load()
			chance := r.Float64()
			for range 200 {
				m.now += r.Int64N(4000)
				m.step(chance)
			}
			m.load()
			for range 100 {
				m.deliver(1)
				m.act(0, 0, nil, true)
				m.commit(len(m.pending))
			}
			m.check()
			if !m.outbox.IsClean() || m.stored.Alarm != m.alarm || int(m.stored.Items) != m.user {
				t.Errorf("left: %d items, of the behaviour %d; alarm %v, of the behaviour %v", m.stored.Items, m.user, m.stored.Alarm, m.alarm)
			}
			m.outbox.Close()
			for _, info := range m.sinks.Info() {
				if info.Waiting != 0 || info.Bytes != 0 || info.Failing != 0 {
					t.Errorf("counted after the end: %+v", info)
				}
			}
		})
	}
}

func (m *model) step(chance float64) {
	switch r := m.rand; r.IntN(11) {
	case 0, 1, 2:
		m.act(r.IntN(4), 0, nil, false)
	case 3:
		m.act(0, r.IntN(3), nil, false)
	case 4: // the behaviour stores something, or sets its alarm
		c := &persistence.Change{Puts: []persistence.Item{{Key: "u" + fmt.Sprint(m.made, r.Uint32()), Value: []byte("x")}}}
		m.user++
		if r.IntN(2) == 0 {
			c.Alarm = &persistence.Alarm{At: m.now + r.Int64N(60_000) + 1}
		}
		m.act(r.IntN(2), 0, c, false)
	case 5: // the behaviour removes everything
		m.user = 0
		m.act(r.IntN(2), 0, &persistence.Change{Clear: true, Alarm: new(persistence.Alarm)}, false)
	case 6, 7:
		m.commit(r.IntN(len(m.pending) + 1))
	case 8, 9:
		m.deliver(chance)
	case 10:
		if r.IntN(4) == 0 {
			m.load()
		}
	}
}
