package delivery

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/persistence"
)

// numbered returns records with the seqs from one number to another, both included.
func numbered(from, to uint64) (all []persistence.Record) {
	for seq := from; seq <= to; seq++ {
		all = append(all, persistence.Record{Position: persistence.Position{Epoch: 1, Seq: seq}, Data: []byte("{}")})
	}
	return all
}

// TestFullQueueIsCheap adds messages to a full queue during a delivery, as happens all the time
// while a sink is down. The cost must not grow with the number of messages that wait, and the
// messages in the delivery must not change.
func TestFullQueueIsCheap(t *testing.T) {
	const n = 20_000
	q := &queue{prefix: messagePrefix, kept: 1 << 20}
	q.add(numbered(1, n), 0)
	q.committed = n
	records := q.take()
	own := slices.Clone(records)
	limit, seq := q.bytes, uint64(n)
	more := numbered(1, 1)
	if allocs := testing.AllocsPerRun(1000, func() {
		seq++
		more[0].Seq = seq
		if len(q.leaving(more, false)) != 0 {
			t.Fatal("something is to be stored that the history keeps")
		}
		q.add(more, 0)
		if q.shrink(limit) != 1 {
			t.Fatal("nothing was dropped")
		}
	}); allocs >= 1 {
		t.Errorf("%v allocations for each message that takes another one's place", allocs)
	}
	if !slices.EqualFunc(records, own, func(a, b persistence.Record) bool { return a.Position == b.Position }) {
		t.Error("messages that are being delivered were moved")
	}
	q.finish(nil, 0)
	if len(q.records) != n-len(own) || q.records[0].Seq != seq-uint64(len(q.records))+1 || q.done != q.records[0].Seq-1 {
		t.Errorf("%d messages from %d are left, done is %d", len(q.records), q.records[0].Seq, q.done)
	}
}

// TestBusySink checks that nothing is dropped because a sink is busy, however often that happens.
func TestBusySink(t *testing.T) {
	q := &queue{prefix: eventPrefix, maxAge: 1, committed: 1}
	q.add(numbered(1, 1), 0)
	busy := fmt.Errorf("later: %w", ErrBusy)
	for n := 1; n <= 40; n++ {
		if q.take() == nil {
			t.Fatal("nothing to deliver")
		}
		if delivered, dropped := q.finish(busy, 1000); delivered+dropped+q.failures != 0 {
			t.Fatalf("busy %d times: delivered %d, dropped %d, failed %d", n, delivered, dropped, q.failures)
		}
		if pause := q.pause(0, 1000); pause < firstRetry/2 || pause > lastRetry {
			t.Fatalf("busy %d times: again after %s", n, pause)
		}
	}
}

// TestEventsAreTriedForDays uses a sink that fails until an event is too old. The delivery has to
// stay the same while more events come. The pauses have to grow, and must not be shorter than the
// sink asks for.
func TestEventsAreTriedForDays(t *testing.T) {
	q := &queue{prefix: eventPrefix, maxAge: maxEventAge.Milliseconds(), committed: 9}
	q.add(numbered(1, 2), 0)
	broken, now, tries := errors.New("broken"), int64(0), 0
	for ; ; tries++ {
		if records := q.take(); len(records) != 2 {
			t.Fatalf("after %d tries %d events are delivered, not the first 2", tries, len(records))
		}
		if tries == 0 {
			q.add(numbered(3, 3), 0)
			q.records[2].Time = maxEventAge.Milliseconds()
		}
		if _, dropped := q.finish(broken, now); dropped > 0 {
			break
		}
		pause := q.pause(0, now)
		if pause < firstEventRetry || pause > lastEventRetry*5/4 {
			t.Fatalf("after %d tries again after %s", tries, pause)
		}
		if asked := q.pause(5*time.Hour, now); asked < 5*time.Hour {
			t.Fatalf("again after %s, sooner than the sink has asked for", asked)
		}
		now += pause.Milliseconds()
	}
	if now < maxEventAge.Milliseconds() || tries < 20 || tries > 100 || len(q.records) != 1 {
		t.Errorf("dropped after %s and %d tries, %d events left", time.Duration(now)*time.Millisecond, tries, len(q.records))
	}
	q.take()
	if _, dropped := q.finish(fmt.Errorf("gone: %w", ErrRefused), now); dropped != 1 || len(q.records) > 0 {
		t.Errorf("refused: %d dropped", dropped)
	}
}

// TestShrinkTarget checks that the largest queues shrink to one size, and no more than necessary.
func TestShrinkTarget(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 2000 {
		sizes, sum := make([]int, r.IntN(20)), 0
		for i := range sizes {
			sizes[i] = r.IntN(1 << r.IntN(20))
			sum += sizes[i]
		}
		excess := 1 + r.IntN(sum+100)
		level := shrinkTarget(sizes, excess)
		freed := func(level int) (n int) {
			for _, size := range sizes {
				n += max(0, size-level)
			}
			return n
		}
		if n := freed(level); n < min(excess, sum) || level > 0 && freed(level+1) >= excess {
			t.Fatalf("%v shrink to %d, which frees %d of %d", sizes, level, n, excess)
		}
	}
}

// TestCheckpoints decodes checkpoints of outboxes, also one from before events could wait.
func TestCheckpoints(t *testing.T) {
	n := checkpoint{done: 1, wake: 2, alarm: persistence.Alarm{At: 3, Retry: 4}}
	old := []byte("\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00\x03\x00\x00\x00\x04")
	if got, ok := readCheckpoint(old); !ok || got != n {
		t.Errorf("got %+v, %t", got, ok)
	}
	n.retry = 5
	if got, ok := readCheckpoint(appendCheckpoint(nil, &n)); !ok || got != n {
		t.Errorf("got %+v, %t", got, ok)
	}
}

// TestCallsInParts stores calls, and reads them again as the room's next owner does.
func TestCallsInParts(t *testing.T) {
	var stored persistence.Snapshot
	stored.Storage = persistence.NewStorage(nil)
	sinks := NewSinks(Config{})
	room := Room{Calls: true, Do: func(func()) {}}
	o, _ := sinks.Open(room, &stored)
	small, large := &Call{Data: []byte("small")}, &Call{Data: slices.Repeat([]byte("large"), PartBytes)}
	commit := func(turn *Turn) {
		p := o.Plan(turn)
		o.Accept(&p)
		stored.Storage.Apply(p.Change)
		stored.Head = stored.After(&persistence.Turn{Change: p.Change}, stored.Storage)
	}
	commit(&Turn{Number: 1, Epoch: 1, Calls: []*Call{small, large, {Data: []byte("last")}}})
	o.Answered(large)
	commit(&Turn{Number: 2, Epoch: 1})
	next, _ := sinks.Open(room, &stored)
	var left []string
	for _, c := range next.Unanswered() {
		left = append(left, string(c.Data))
	}
	if !slices.Equal(left, []string{"small", "last"}) {
		t.Errorf("%d calls are left: %.50q", len(left), left)
	}
}

// sinkFunc is a sink whose values can't be compared.
type sinkFunc func([]persistence.Record)

func (f sinkFunc) Deliver(_ persistence.RoomKey, r []persistence.Record, _ func(error)) { f(r) }

// TestOneSinkForBoth uses one function as the sink of messages and of events. It must get each once.
func TestOneSinkForBoth(t *testing.T) {
	var got []string
	sink := sinkFunc(func(r []persistence.Record) { got = append(got, r[0].Event) })
	sinks := NewSinks(Config{Messages: sink, Events: sink, MaxBytes: 1 << 20})
	o, _ := sinks.Open(Room{History: 10}, &persistence.Snapshot{})
	defer o.Close()
	message := persistence.Record{Position: persistence.Position{Epoch: 1, Seq: 1}, Event: "message"}
	plan := o.Plan(&Turn{Number: 1, Epoch: 1, Messages: []persistence.Record{message}, Events: []Event{{Name: "event"}}})
	o.Accept(&plan)
	o.Deliver(1, 1)
	if want := []string{"message", "event"}; !slices.Equal(got, want) {
		t.Errorf("the sink got %q, want %q", got, want)
	}
}
