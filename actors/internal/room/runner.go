package room

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// Kind is a kind of rooms.
type Kind struct {
	Name    string
	Private bool          // clients can't reach its rooms
	Unnamed bool          // updates have no event name
	Stores  bool          // its rooms may make calls that are stored
	Update  time.Duration // between two updates; 0 for none
	Keep    hub.Keep      // which messages a room keeps
	Storage int           // bytes that one room may store
	Limit   time.Duration // that one call may take
	New     func() Behaviour

	Lifetimes       Lifetimes
	DeleteWhenEmpty bool // a room that stores nothing and has no alarm counts as deleted
}

// Behaviour is the code of a room. Functions that it does not have are nil. Calls of one room never
// overlap.
type Behaviour struct {
	Start         func(*Turn) error
	Fetch         func(*Turn, http.ResponseWriter, *http.Request) error
	Publish       func(*Turn, *Message) error
	BeforeConnect func(*Turn, *Subscriber) error
	Connect       func(*Turn, *Subscriber) error
	Disconnect    func(*Turn, *Subscriber) error
	Update        func(*Turn) (any, error)
	Alarm         func(t *Turn, name string, at time.Time, retries int) error
	Resume        func(t *Turn, work string) error
	Answered      func(t *Turn, c *rpc.Call, reply *rpc.Reply, err error) error

	Stateless bool // the next value would be the same, so there is nothing to discard
}

// Message is what a client publishes, as the room's code sees it.
type Message struct {
	*rpc.Publish // must not be changed

	Event  string
	Data   []byte // one JSON object with its timestamp
	Answer any    // to the publisher; nil for none
	Drop   bool   // nobody gets it
}

// runner calls the room's code, one call after the other, on a goroutine of its own. So the room's
// actor never waits for the code. Each call sees what earlier calls have stored, committed or not.
// This is safe because nothing that a call sends leaves the room before all of that is committed,
// and because the room ends if a commit fails.
type runner struct {
	// Static after construction.
	cfg         *Config
	key         persistence.RoomKey
	id          string
	kind        *Kind
	has         Behaviour // only says which functions exist
	hasHooks    bool      // sinks get events about streams
	awake       *Awake
	subscribers *subscribers
	log         *slog.Logger
	ctx         context.Context // ends with the room
	end         context.CancelFunc
	done        func(taskResult)                         // passes a result to the room's actor
	askNewest   func(answer chan<- persistence.Position) // asks the room's actor for its newest message

	late sync.Once // logs the first use of a turn after its call

	// Owned by the goroutine that makes the calls.
	value   *value
	storage *persistence.Storage
	alarm   persistence.Alarm

	calling atomic.Int64 // calls to other rooms in progress
	holding atomic.Int64 // requests whose answers are held back

	mu     sync.Mutex
	queue  []*task // guarded by mu
	busy   bool    // guarded by mu; the goroutine runs
	paused bool    // guarded by mu; the value was discarded, and the room has not begun the next one
	closed bool    // guarded by mu; no call begins any more
}

// task is a call of the room's code that has to be made.
type task struct {
	name     string                     // of the method, for logs
	call     func(*Turn) error          // makes the call; on the runner's goroutine
	after    func(*room, taskResult)    // handles the result; on the room's goroutine
	onCrash  func() *persistence.Change // returns what is committed if the call ends the room; may be nil
	request  *request                   // that the call is for; nil for none
	original message                    // the request, for the next owner if the call is never made
}

// Names of the calls that have rules of their own.
const (
	stepCall    = "work"
	startCall   = "start"
	connectCall = "connect"
)

// taskResult is the result of a call, for the room's actor.
type taskResult struct {
	task     *task
	turn     *Turn
	err      error // of the call; then the turn is not committed
	crashed  bool  // the call panicked or took too long, so the room ends
	discards bool  // the value was discarded, and the runner waits for renew
}

// newRunner returns the runner of a room with the storage s, which belongs to the runner from then
// on. If Kind.New panics, it returns an error.
func newRunner(r *room, s *persistence.Storage, alarm persistence.Alarm) (run *runner, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("Kind.New panicked: %v", p)
		}
	}()
	ctx, cancel := context.WithCancel(context.Background())
	run = &runner{
		cfg: r.cfg, key: r.key, id: r.awake.ID, kind: r.kind, awake: r.awake,
		hasHooks: r.cfg.Event != nil && !r.kind.Private, subscribers: r.subscribers,
		log: r.cfg.Logger.With("room", r.key.Name, "kind", r.key.Kind), ctx: ctx, end: cancel,
		done: func(e taskResult) { r.post(func() { r.taskEnded(e) }) }, storage: s, alarm: alarm,
		askNewest: func(answer chan<- persistence.Position) { r.post(func() { answer <- r.newest() }) },
	}
	run.value = run.newValue()
	run.has = run.value.Behaviour
	return run, nil
}

// submit adds a call to the queue. It returns false if the runner is closed.
func (r *runner) submit(t *task) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return false
	}
	r.queue = append(r.queue, t)
	r.wakeLocked()
	return true
}

func (r *runner) wakeLocked() {
	if !r.busy {
		r.busy = true
		go r.work()
	}
}

// close ends the runner, and returns the calls that have not begun. A call in progress continues,
// but its result is ignored.
func (r *runner) close() []*task {
	r.end()
	r.mu.Lock()
	defer r.mu.Unlock()
	rest := r.queue
	r.queue, r.closed = nil, true
	return rest
}

// work makes the calls in the queue until it is empty.
func (r *runner) work() {
	for {
		r.mu.Lock()
		if r.closed || r.paused || len(r.queue) == 0 {
			r.busy = false
			r.mu.Unlock()
			return
		}
		t := r.queue[0]
		r.queue[0] = nil
		r.queue = r.queue[1:]
		r.mu.Unlock()
		r.execute(t)
	}
}

// execute makes one call, keeps what it has stored, and passes the result to the room.
func (r *runner) execute(t *task) {
	turn := &Turn{run: r, value: r.value, name: t.name, storage: r.storage, alarm: r.alarm}
	e := taskResult{task: t, turn: turn, err: rpc.ErrFailed, crashed: true}
	overdue := time.AfterFunc(r.kind.Limit, func() {
		r.log.Error("call on room takes too long", "call", t.name, "limit", r.kind.Limit)
		r.done(taskResult{task: t, err: rpc.ErrFailed, crashed: true})
	})
	// This is deferred, because the code may also end the goroutine.
	defer func() {
		overdue.Stop()
		turn.close()
		r.keepResult(&e)
		r.done(e)
	}()
	e.err, e.crashed = r.callSafely(t, turn)
}

// keepResult lets the next call see what this one has stored, unless the runner was closed meanwhile.
// If the call ended the room, the runner is closed, and the room takes the calls that wait.
func (r *runner) keepResult(e *taskResult) {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := e.turn
	switch {
	case r.closed:
	case e.crashed, e.err != nil && t.name == startCall:
		r.closed = true
	case e.err == nil:
		r.storage, r.alarm, r.closed = t.storage, t.alarm, t.out.deletes
		r.calling.Add(int64(len(t.out.calls)))
		r.value.keepWork(&t.out)
		if q := e.task.request; q != nil && q.waits {
			r.holding.Add(1)
		}
		for _, a := range t.out.answers {
			a.to.answered = true
		}
	case t.failed == nil: // the method itself has succeeded, but what it did can't be used
		t.spoiled = !t.value.Stateless
	}
	if e.discards = t.spoiled && !r.closed; e.discards {
		r.value.end()
		r.paused = true
	}
}

// currentStorage returns what the successful calls have stored. The result must not be changed.
func (r *runner) currentStorage() *persistence.Storage {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.storage
}

// callSafely makes the call, and returns an error if it panics.
func (r *runner) callSafely(t *task, turn *Turn) (err error, crashed bool) {
	defer func() {
		if p := recover(); p != nil {
			logPanic(r.log, "call on room panicked", p, "call", t.name)
			err, crashed = rpc.ErrFailed, true
		}
	}()
	return t.call(turn), false
}

// updateTask calls the behaviour's Update, and sends the result to all who listen.
func updateTask() *task {
	return &task{name: "update", call: func(t *Turn) error {
		var v any
		err := t.call(func() (err error) {
			v, err = t.value.Update(t)
			return err
		})
		if err != nil || v == nil {
			return err
		}
		name := "update"
		if t.run.kind.Unnamed {
			name = ""
		}
		data, err := Marshal(v, t.run.cfg.Limits.Message)
		t.out.sends = append(t.out.sends, event{name: name, data: data})
		return err
	}, after: func(r *room, e taskResult) {
		r.callDone(e)
		r.updating = false
	}}
}
