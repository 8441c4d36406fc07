package room

import (
	"fmt"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/parlor-sse/parlor/actors/internal/delivery"
	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// room is the actor of one room.
type room struct {
	// Static after construction.
	rooms *Rooms
	cfg   *Config
	awake *Awake
	key   persistence.RoomKey
	kind  *Kind
	self  *actor.PID

	// All below belongs to the actor's goroutine.
	state state
	ended error     // why the room can't write any more; nil while it can
	stash []message // messages that came before the room was open, or after it failed
	idle  timer     // runs until the room may sleep

	dormant bool          // its code has not started, because nothing has needed it so far
	served  bool          // it has been open
	pause   time.Duration // before a dormant room tries again to sleep

	// Deletion. Times are Unix milliseconds.
	lifetime  time.Duration // after the last use; 0 for ever
	lastUse   int64         // as far as it is stored; 0 if unknown
	changed   int64         // time of the newest turn, as far as it is known
	tombstone uint64        // value of deletedKey
	deleted   bool          // the room ends because a turn has deleted it

	writer  turnWriter
	epoch   uint64 // of new messages
	lineage persistence.Lineage
	past    []uint64             // epochs in which a client may have seen the room empty
	last    persistence.Position // newest committed message, or the position before the first
	history history
	memory  int // bytes that the node's budget counts for the room

	// Turns, from the calls of the room's code to their commits.
	run            *runner            // nil before the room is open
	tasks          map[*task]struct{} // calls that have not ended
	head           persistence.Head   // after all submitted turns
	stored         stored             // what the room's code stores after these
	outbox         *delivery.Outbox   // after these; nil before the room is open
	pending        []pendingTurn      // turns whose effects have not left the room yet, in order
	turn           uint64             // newest committed one; at most head.Turn
	checks         uint64             // confirmations requested
	checked        uint64             // confirmations received; at most checks
	replicas       int                // disks that hold the newest turn
	replicaSetSize int                // disks that should hold it

	// Requests.
	keys       *keys                 // of requests that were done; nil before the room is open
	inProgress map[[16]byte]*request // requests in progress that have a name, by its hash
	held       map[*request]struct{} // requests whose answers are held back
	heldTimer  timer                 // runs while answers are held back
	calls      calls                 // to other rooms
	working    map[string]*Work      // the newest work of each name whose goroutine has not returned

	failedSteps  int       // steps of work that have discarded the value
	stepped      *Work     // has just set an alarm for now; nil for none
	steppedUntil time.Time // until when that alarm waits for it; zero before the alarm is due

	alarm     persistence.Alarm // the committed one
	alarmRuns bool              // the alarm's call is in progress
	dueTimer  timer             // fires when the alarm or the outbox is due
	updates   timer             // runs while somebody listens
	updating  bool              // an update is in progress

	*subscribers
	presence  presence
	announcer announcer
}

type state uint8

const (
	loading  state = iota
	starting       // the room's code runs its Start
	refusing       // the room could not start, and refuses requests for a while
	open
	forgetting // its replicas are being removed
	failed     // waits for the turns that are being committed, and does nothing else
	gone
)

func newRoom(rs *Rooms, a *Awake) *room {
	r := &room{
		rooms: rs, cfg: &rs.cfg, awake: a, key: a.Key, kind: rs.cfg.Kinds[a.Key.Kind], subscribers: a.subscribers,
		tasks: make(map[*task]struct{}), inProgress: make(map[[16]byte]*request),
		working: make(map[string]*Work),
	}
	r.lifetime, _ = r.kind.Lifetimes.of(a.Key.Name)
	if r.subscribers == nil {
		r.subscribers = newSubscribers()
	}
	for _, t := range []*timer{&r.idle, &r.heldTimer, &r.dueTimer, &r.updates, &r.presence.timer, &r.announcer.timer} {
		t.room = r
	}
	r.presence.room, r.announcer.room, r.calls.room = r, r, r
	return r
}

// trySleep asks a room to go to sleep if it has nothing to do.
type trySleep struct{}

// restart asks a room to end and start again.
type restart struct{}

// Receive implements actor.Actor.
func (r *room) Receive(ctx actor.Context) {
	defer r.leaveIfDone() // also after a panic, because no other message may come before it
	defer r.recovered()
	switch m := ctx.Message().(type) {
	case *actor.Started:
		r.self = ctx.Self()
		r.writer = r.rooms.open(r)
	case func():
		m()
	case message:
		r.take(m)
	case trySleep:
		r.trySleep()
	case restart:
		if r.state == open || r.state == starting {
			r.closed(rpc.ErrNotOwner)
		}
	case *actor.Stopping:
		r.countMemory(false)
		r.stopTimers()
		r.abandon()
		for _, m := range r.stash { // the node is closing
			r.refuse(m, rpc.ErrUnavailable)
		}
		r.stash = nil
	}
}

// post runs f on the room's goroutine, in any state of the room.
func (r *room) post(f func()) { r.cfg.Actors.Send(r.self, f) }

// do runs f on the room's goroutine, unless the room has ended by then.
func (r *room) do(f func()) {
	r.post(func() {
		if r.state == open || r.state == starting {
			f()
		}
	})
}

// timer calls a function after some time, on the room's goroutine.
type timer struct {
	room *room
	t    *time.Timer // nil while it does not run
}

func (t *timer) after(d time.Duration, f func()) {
	t.stop()
	// In a test with fake time and the race detector, timers that are due at once would crash Go's
	// runtime: several goroutines may run them at the same time, with one context for all.
	d = max(d, time.Nanosecond)
	var own *time.Timer // read and written on the room's goroutine
	own = time.AfterFunc(d, func() {
		t.room.do(func() {
			if t.t == own {
				t.t = nil
				f()
			}
		})
	})
	t.t = own
}

func (t *timer) stop() {
	if t.t != nil {
		t.t.Stop()
		t.t = nil
	}
}

func (t *timer) runs() bool { return t.t != nil }

func (r *room) stopTimers() {
	for _, t := range []*timer{&r.idle, &r.heldTimer, &r.dueTimer, &r.updates, &r.presence.timer, &r.announcer.timer} {
		t.stop()
	}
	if r.outbox != nil {
		r.outbox.Close()
	}
}

// now returns the time in Unix milliseconds.
func (r *room) now() int64 { return time.Now().UnixMilli() }

// take handles a message now, keeps it for later, or passes it on to the room's next owner.
func (r *room) take(m message) {
	switch r.state {
	case open:
		r.handle(m)
	case gone, refusing:
		r.redirect(m)
	default:
		r.stash = append(r.stash, m)
	}
}

// handle handles a message to an open room.
func (r *room) handle(m message) {
	if r.dormant && r.needsCode(m) {
		r.stash = append(r.stash, m)
		r.start()
		return
	}
	r.awake.pending.Add(-1)
	if _, swept := m.what.(sweep); !swept {
		r.awake.used.Store(time.Now().UnixNano())
	}
	switch what := m.what.(type) {
	case *rpc.Request:
		r.handleRequest(m, what)
	case hub.Attach:
		r.attach(what)
	case hub.Detach:
		r.detach(what)
	case hub.StreamChanges:
		r.changeStreams(what)
	case wake:
		r.runDue()
	case confirm:
		r.wait(pendingTurn{request: &request{waiters: []waiter{{answer: m.from}}}})
	case sweep:
		r.checkLifetime()
	default:
		r.cfg.Logger.Error("room got a message it does not know", "type", fmt.Sprintf("%T", what))
	}
	if r.lifetime > 0 && m.isUse() {
		r.noteUse()
	}
}

func (r *room) handleRequest(m message, req *rpc.Request) {
	switch k := req.Kind.(type) {
	case *rpc.Request_Publish:
		r.publish(m, k.Publish)
	case *rpc.Request_Call:
		r.fetch(m, k.Call)
	case *rpc.Request_Admit:
		r.beforeConnect(m, k.Admit)
	case *rpc.Request_Create:
		r.create(m)
	case *rpc.Request_Delete:
		r.delete(m, k.Delete)
	default:
		m.from.answer(r.answerAtOnce(req))
	}
}

// answerAtOnce handles a request that needs no turn, and returns the answer.
func (r *room) answerAtOnce(req *rpc.Request) *rpc.Answer {
	answer := new(rpc.Answer)
	switch k := req.Kind.(type) {
	case *rpc.Request_Describe:
		answer.Kind = &rpc.Answer_Description{Description: r.awake.Describe(r.cfg.Node)}
	case *rpc.Request_History:
		kept := slices.DeleteFunc(slices.Clone(r.kind.Keep.Newest(r.history.records)), func(r persistence.Record) bool { return hub.Erased(&r) })
		answer.Kind = &rpc.Answer_History{History: &rpc.History{Records: rpc.RecordsOf(kept)}}
	case *rpc.Request_Subscribers:
		answer.Kind = &rpc.Answer_Subscribers{Subscribers: r.listSubscribers()}
	case *rpc.Request_Inspect:
		answer.Kind = &rpc.Answer_Inspection{Inspection: r.inspect(k.Inspect)}
	case *rpc.Request_Disconnect:
		n := 0
		if client := k.Disconnect.Client; client != "" {
			n = r.closeStreams(hub.CloseStreams{To: hub.Target{Client: client}})
		}
		answer.Kind = &rpc.Answer_Disconnected{Disconnected: &rpc.Disconnected{Streams: int64(n)}}
	default:
		return rpc.Failed(rpc.ErrBadCall) // only newer versions know this kind of request
	}
	return answer
}

// create answers when the room is on disk.
func (r *room) create(m message) {
	q := &request{waiters: []waiter{{answer: m.from}}}
	if r.head.Turn > 0 {
		r.wait(pendingTurn{request: q})
		return
	}
	err := r.admit(q)
	if err == nil {
		err = r.append(persistence.Turn{}, pendingTurn{request: q})
	}
	if err != nil {
		q.fail(err)
	}
}

// update calls the Update of the room's code at intervals. Missed calls are not made up for.
func (r *room) update() {
	if !r.updating { // otherwise the previous call is still in progress
		r.updating = true
		r.begin(updateTask())
	}
	r.updates.after(r.kind.Update, r.update)
}

// updateStatus updates what other goroutines can read in Awake.
func (r *room) updateStatus() {
	last := r.last
	r.awake.last.Store(&last)
	r.awake.epoch.Store(r.epoch)
	r.awake.history.Store(int64(len(r.kind.Keep.Newest(r.history.records))))
	r.awake.streams.Store(int64(r.count()))
	r.countMemory(true)
}

// storedChanged publishes what the room stores now, and sets the timer for its alarm.
func (r *room) storedChanged(s *stored) {
	r.awake.items.Store(int64(s.items))
	r.awake.bytes.Store(int64(s.bytes))
	r.setAlarm(s.alarm)
	if r.state == open && !r.dormant && r.isDeleted() {
		r.idle.after(r.idleTimeout(), r.trySleep)
	}
}

// recordOverhead is about how many bytes of memory a message needs besides its data.
const recordOverhead = 96

// countMemory tells the budget how much memory the room uses, which is nothing after its end. In a
// cluster the room shares its memory with this node's replica, which is counted instead.
func (r *room) countMemory(awake bool) {
	if r.cfg.Replicas != nil {
		return
	}
	size := 0
	if awake {
		size = r.history.bytes + recordOverhead*len(r.history.records) + int(r.awake.bytes.Load())
	}
	r.cfg.Budget.Add(int64(size - r.memory))
	r.memory = size
}
