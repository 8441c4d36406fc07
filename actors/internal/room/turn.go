package room

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"sync"
	"unicode/utf8"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/persistence"
)

// Errors that the code of rooms can get. Package actors explains them.
var (
	ErrTurnOver    = errors.New("the call that this Context or Storage belongs to has ended")
	ErrStorageFull = errors.New("room's storage is full")
	ErrTurnSize    = errors.New("the call stores or sends too much at once")
	ErrBadEvent    = errors.New("malformed or reserved event name")
	ErrBadData     = errors.New("data is not JSON or too large")
	ErrCallChain   = errors.New("too long a chain of calls from room to room: do rooms call each other in a circle?")
	ErrNotHeld     = errors.New("the answer is not held back")
)

// Turn is one call of a room's code, with all that it has done so far. It belongs to the goroutine
// that runs the call, and after the call to the room.
//
// While a function of the behaviour runs, several of its goroutines may use the exported methods.
// Afterwards, methods that return an error return ErrTurnOver, and the others return nothing.
type Turn struct {
	run   *runner
	value *value // that is called
	name  string // of the call
	hops  int    // calls from room to room that led to this one

	durable bool   // its calls to other rooms are made even if the room's owner dies
	resumes string // unfinished work of an earlier value, which the code may begin again

	mu   sync.Mutex
	over bool // the function has returned, so its goroutines can do nothing more

	storage   *persistence.Storage // as the call sees it
	own       bool                 // storage is a clone, which the call may change
	changes   changes
	alarm     persistence.Alarm // as the call sees it
	alarmSet  bool              // alarm was set or removed
	size      int               // bytes of the changes
	touched   bool              // the code has changed the storage, even if it has undone that
	failed    error             // what the code returned
	spoiled   bool              // the value's fields may have changes that do not count
	sent      int               // bytes of the events
	listeners int               // as exceedsSends has counted them; 0 before that
	outcome   string            // of an alarm, for metrics
	out       effects
}

// changes are what a turn has changed in the storage so far.
type changes struct {
	cleared bool
	puts    map[string][]byte
	deletes map[string]struct{} // keys that existed before; none of them is in puts
}

// effects are what leaves a room when the turn is committed.
type effects struct {
	messages []event // that have a place in the room's order
	sends    []event // that have none
	closes   []hub.CloseStreams
	calls    []*call
	answers  []heldAnswer
	events   []event // about the room, for sinks
	work     []*Work // to begin
	ended    []*Work // to cancel
	erase    hub.Erase
	deletes  bool // the room is deleted, and ends
}

// seen reports whether the turn has effects outside of the room, besides its messages.
func (e *effects) seen() bool { return len(e.sends)+len(e.closes)+len(e.calls)+len(e.work) > 0 }

// event is an event to be sent.
type event struct {
	to   hub.Target // streams that get it
	name string
	data []byte
}

// call calls the room's code. If the call fails, all that it did is undone, except for changes to the
// value's fields. So the value is discarded. It stays if the code has refused a request or a step has
// reported an error to its work, and nothing else was done: most failures are like that, and must be cheap.
func (t *Turn) call(f func() error) error {
	defer t.close()
	t.over = false
	t.failed = f()
	t.close()
	expected := t.name == stepCall || errors.As(t.failed, new(*rpc.Refusal))
	acted := t.touched || len(t.out.messages)+len(t.out.answers) > 0 || t.out.seen()
	t.spoiled = t.failed != nil && (!expected || acted) && !t.value.Stateless
	return t.failed
}

// close makes the turn unusable for the code.
func (t *Turn) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.over = true
}

// enter locks the turn for a goroutine of the code, which has to unlock mu. After the end of the
// call it returns ErrTurnOver.
func (t *Turn) enter() error {
	t.mu.Lock()
	if !t.over {
		return nil
	}
	t.mu.Unlock()
	t.run.late.Do(func() {
		t.run.log.Error("the room's code used a Context or a Storage after the call that it was for had returned: nothing was done",
			"call", t.name, "at", userCode())
	})
	return ErrTurnOver
}

// discard undoes all that the turn has done so far.
func (t *Turn) discard() {
	t.storage, t.own, t.alarm, t.alarmSet = t.run.storage, false, t.run.alarm, false
	t.changes, t.out, t.size, t.sent = changes{}, effects{}, 0, 0
}

// Context returns a context that ends with the room's value, and so when the call takes too long.
func (t *Turn) Context() context.Context { return t.value.ctx }

// Room returns the room's name and kind, and ID its object id.
func (t *Turn) Room() persistence.RoomKey { return t.run.key }
func (t *Turn) ID() string                { return t.run.id }

// Logger returns a logger that names the room.
func (t *Turn) Logger() *slog.Logger { return t.run.log }

// Listeners returns how many streams are on the room, at all nodes.
func (t *Turn) Listeners() int { return int(t.run.awake.streams.Load()) }

// Newest returns the position of the newest message before this turn.
func (t *Turn) Newest() (persistence.Position, error) {
	if err := t.enter(); err != nil {
		return persistence.Position{}, err
	}
	defer t.mu.Unlock()
	return t.newest()
}

// newest asks the room's actor, which numbers the messages. The actor gets the question after the
// results of all earlier calls, so their messages count even if they are not committed yet.
func (t *Turn) newest() (persistence.Position, error) {
	answer := make(chan persistence.Position, 1)
	t.run.askNewest(answer)
	select {
	case at := <-answer:
		return at, nil
	case <-t.run.ctx.Done():
		return persistence.Position{}, ErrTurnOver
	}
}

// HasStream reports whether a stream is on the room.
func (t *Turn) HasStream(node string, id uint64) bool { return t.run.subscribers.has(node, id) }

// Subscribers returns who listens. If the code has Connect or Disconnect, these are the streams
// that it was told about.
func (t *Turn) Subscribers() (people []Subscriber) {
	if t.enter() != nil {
		return nil
	}
	defer t.mu.Unlock()
	if t.run.has.Connect == nil && t.run.has.Disconnect == nil {
		for _, p := range t.run.subscribers.list() {
			people = append(people, Subscriber{Person: p})
		}
		return people
	}
	eachAnnounced(t.storage, func(s *Subscriber) {
		if !s.refused {
			people = append(people, *s)
		}
	})
	return people
}

// SetData keeps data with a subscriber. It returns false if the code was not told about that
// stream.
func (t *Turn) SetData(node string, id uint64, data []byte) (known bool, err error) {
	if err := t.enter(); err != nil {
		return false, err
	}
	defer t.mu.Unlock()
	s := t.subscriber(node, id)
	if s == nil || s.refused {
		return false, nil
	}
	s.Data = data
	it := s.item()
	t.touched = true
	t.put(it.Key, it.Value)
	return true, nil
}

// Broadcast adds a message to the room's order.
func (t *Turn) Broadcast(name string, data any) error {
	return t.add(&t.out.messages, hub.Target{}, name, data)
}

// Send sends an event that has no place in the order.
func (t *Turn) Send(to hub.Target, name string, data any) error {
	return t.add(&t.out.sends, to, name, data)
}

func (t *Turn) add(list *[]event, to hub.Target, name string, data any) error {
	e, err := newEvent(to, name, data, t.run.cfg.Limits.Message)
	if err != nil {
		return err
	}
	if err := t.enter(); err != nil {
		return err
	}
	defer t.mu.Unlock()
	n := len(*list) + 1
	if t.exceedsSends(n) || list == &t.out.messages && n > t.run.cfg.Limits.Events || t.sent+len(e.data) > maxSent {
		return ErrTurnSize
	}
	t.sent += len(e.data)
	*list = append(*list, e)
	return nil
}

// maxSent is how many bytes the events of one turn may have together.
const maxSent = 16 << 20

// exceedsSends reports whether a turn has too many events without a place in the order, or closes too many
// streams, if it has this number. Besides the usual limit, there is one for each listener, also for those
// that the code still counts although they have just left.
func (t *Turn) exceedsSends(n int) bool {
	most := t.run.cfg.Limits.Events
	if n > most && t.listeners == 0 {
		t.listeners = max(t.Listeners(), countItems(t.storage, announcedPrefix, math.MaxInt))
	}
	return n > most+t.listeners
}

// CloseStreams ends the streams of a target.
func (t *Turn) CloseStreams(to hub.Target) error {
	if err := t.enter(); err != nil {
		return err
	}
	defer t.mu.Unlock()
	if t.exceedsSends(len(t.out.closes) + 1) {
		return ErrTurnSize
	}
	t.out.closes = append(t.out.closes, hub.CloseStreams{To: to})
	return nil
}

// newEvent checks an event, and converts its data to JSON of at most limit bytes.
func newEvent(to hub.Target, name string, data any, limit int) (event, error) {
	// Clients can't send these two events. The room's code can, because they report its own decisions.
	ofCode := name == EventErased || name == hub.EventRefused
	if name != "" && (!sse.ValidName(name) || sse.Reserved(name) && !ofCode) {
		return event{}, ErrBadEvent
	}
	b, err := Marshal(data, limit)
	return event{to: to, name: name, data: b}, err
}

// Marshal returns v as compact JSON of at most limit bytes, without needless escapes. If v is a
// []byte, it has to contain JSON. All errors are ErrBadData.
func Marshal(v any, limit int) ([]byte, error) {
	if b, ok := v.([]byte); ok {
		v = json.RawMessage(b)
	}
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	if err := enc.Encode(v); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBadData, err)
	}
	out := bytes.TrimSuffix(b.Bytes(), []byte("\n"))
	switch {
	case len(out) > limit:
		return nil, fmt.Errorf("%w: it is %d bytes long, and %d are allowed", ErrBadData, len(out), limit)
	case !utf8.Valid(out):
		return nil, fmt.Errorf("%w: it is not UTF-8", ErrBadData)
	}
	return out, nil
}
