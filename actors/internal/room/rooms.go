package room

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/actors/internal/delivery"
	"github.com/parlor-sse/parlor/actors/internal/hub"
	"github.com/parlor-sse/parlor/actors/internal/rebalance"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/memory"
	"github.com/parlor-sse/parlor/persistence/replica"
)

// Config configures all rooms of a node.
type Config struct {
	Node       string // name of this node
	Kinds      map[string]*Kind
	Durability string // Durability in receipts: how safe a commit is
	Window     int    // messages that a room has in memory, if it does not keep more
	Mailbox    int    // messages that may wait for one room
	Idle       time.Duration
	Limits     Limits

	KeepDeleted time.Duration // how long a tombstone stays at least

	Actors    *actor.RootContext
	Place     *rebalance.Placement
	Store     persistence.Store
	Committer *persistence.Committer
	Replicas  *replica.Set    // nil without a cluster
	Budget    *replica.Budget // memory for rooms
	Guard     *memory.Guard   // memory of the process
	Sinks     *delivery.Sinks

	// SendToHubs sends a message from a room to hubs. The hubs are given by the names of their
	// nodes, each with the link through which it has attached. Ask sends a request to a room, here
	// or at another node.
	SendToHubs func(hubs map[string]uint64, room persistence.RoomKey, m any)
	Ask        func(ctx context.Context, m *rpc.Request) (*rpc.Answer, error)

	// MayForget reports whether the replicas of a deleted room may be removed now. When that
	// becomes true, SweepSoon has to be called.
	MayForget func(persistence.RoomKey) bool

	// Event returns the JSON of an event about a room, for sinks. It is nil if no sink takes such
	// events. With Joins, there is an event for each stream that opens or ends, and not only for
	// the first and the last.
	Event func(name string, room persistence.RoomKey, who *hub.Person) ([]byte, error)
	Joins bool

	Logger  *slog.Logger
	Metrics Metrics
}

// Limits limit what the code of a room may do. Package actors explains them.
type Limits struct {
	Message      int // bytes of an event's data
	Events       int // of one turn
	Calls        int // to other rooms, in progress
	CallChain    int
	Answer       int // bytes of an answer to a request
	Header       int // bytes of its header
	Remembered   int // bytes of an answer that is remembered with an Idempotency-Key
	Held         int // requests whose answers are held back
	AlarmRetries int
	Alarms       int // with names
	Subscribers  int // that ListSubscribers returns
	Work         int // beside one room
}

// Metrics count what rooms do.
type Metrics struct {
	Published, Activations, Passivations, Failures, Truncated prometheus.Counter
	Alarms                                                    *prometheus.CounterVec // by outcome
}

// Rooms are the rooms that a node owns. It passes messages to them, and wakes those that sleep. No
// message is lost when a room goes to sleep, because a room leaves only while its mailbox is empty.
type Rooms struct {
	cfg        Config
	open       func(*room) turnWriter // returns where a room writes its turns
	ctx        context.Context        // ends before the last rooms are stopped
	stop       context.CancelFunc
	remnants   chan struct{} // gets a token when there may be rooms to forget
	slept      chan struct{} // gets a token when a room has gone to sleep
	work       sync.WaitGroup
	dispatcher *dispatcher

	startFailures startFailures

	mu     sync.RWMutex
	awake  map[persistence.RoomKey]*Awake       // guarded by mu
	asleep map[persistence.RoomKey]*subscribers // guarded by mu; sleeping rooms with streams
}

// Awake is what others can see of a room that is awake.
type Awake struct {
	Key persistence.RoomKey
	ID  string // object id

	pid         *actor.PID
	writes      bool         // the message that has woken the room is certain to write
	subscribers *subscribers // from before the room slept; the room owns them once it runs
	pending     atomic.Int64 // messages in the mailbox

	// Written by the room.
	last    atomic.Pointer[persistence.Position] // newest message; nil until the room is open
	epoch   atomic.Uint64
	streams atomic.Int64
	used    atomic.Int64 // Unix nanoseconds of the last message
	history atomic.Int64 // messages
	items   atomic.Int64 // stored
	bytes   atomic.Int64 // of their keys and values
	alarm   atomic.Int64 // Unix milliseconds; 0 for none
}

// New returns the rooms of a node, none of which is awake.
func New(cfg Config) *Rooms {
	rs := &Rooms{cfg: cfg, remnants: make(chan struct{}, 1), slept: make(chan struct{}, 1), awake: make(map[persistence.RoomKey]*Awake), asleep: make(map[persistence.RoomKey]*subscribers)}
	rs.ctx, rs.stop = context.WithCancel(context.Background())
	rs.dispatcher = newDispatcher()
	rs.open = rs.openLocal
	if cfg.Replicas != nil {
		rs.open = rs.openReplicated
	}
	return rs
}

// Open begins to wake rooms whose alarm is due, and to sweep.
func (rs *Rooms) Open() {
	rs.work.Go(rs.watch)
	rs.work.Go(rs.sweepRemnants)
	for _, kind := range rs.cfg.Kinds {
		for pattern, lifetime := range kind.Lifetimes {
			if lifetime > 0 {
				rs.work.Go(func() { rs.sweepLifetimes(kind, pattern) })
			}
		}
	}
}

// message is a message to a room, with the function that takes the answer.
type message struct {
	what any // *rpc.Request, wake, sweep, or a message from a hub
	from answerer
}

// wake wakes a room that sleeps. If an alarm of the room is due, the room calls it then.
type wake struct{}

// answerer takes the answer to a request. It must not block. It is nil if nobody wants an answer.
type answerer func(*rpc.Answer)

func (a answerer) answer(m *rpc.Answer) {
	if a != nil {
		a(m)
	}
}

// Request sends a request to a room of this node.
func (rs *Rooms) Request(room persistence.RoomKey, m *rpc.Request, answer func(*rpc.Answer)) {
	rs.send(room, message{m, answer})
}

// FromHub passes a message from a hub to a room.
func (rs *Rooms) FromHub(room persistence.RoomKey, m any) { rs.send(room, message{what: m}) }

// Wake wakes a room if it sleeps.
func (rs *Rooms) Wake(room persistence.RoomKey) { rs.send(room, message{what: wake{}}) }

// confirm asks a room to answer when its replicas have confirmed that this node owns it.
type confirm struct{}

// Confirm answers when it is certain that this node owns the room under the ring that it knows now.
func (rs *Rooms) Confirm(room persistence.RoomKey, answer func(*rpc.Answer)) {
	rs.send(room, message{confirm{}, answer})
}

// send passes a message to its room, and wakes the room if it sleeps. If the room belongs to
// another node, send refuses the message. It does not block.
func (rs *Rooms) send(key persistence.RoomKey, m message) {
	rs.mu.RLock()
	if r := rs.awake[key]; r != nil {
		rs.enqueue(r, m)
		rs.mu.RUnlock()
		return
	}
	rs.mu.RUnlock()

	rs.mu.Lock()
	defer rs.mu.Unlock()
	r := rs.awake[key]
	if r == nil {
		if d, ok := m.what.(hub.Detach); ok && rs.detachAsleep(key, d) {
			return
		}
		if err := rs.mayWake(key); err != nil {
			rs.refuse(key, m, err)
			return
		}
		r = &Awake{Key: key, ID: key.ObjectID(), subscribers: rs.asleep[key], writes: m.writes()}
		r.pid = rs.cfg.Actors.Spawn(actor.PropsFromProducer(func() actor.Actor { return newRoom(rs, r) }, actor.WithDispatcher(rs.dispatcher)))
		rs.awake[key] = r
		delete(rs.asleep, key)
	}
	rs.enqueue(r, m)
}

// mayWake returns an error if the room can't be woken here.
func (rs *Rooms) mayWake(key persistence.RoomKey) error {
	switch {
	case rs.ctx.Err() != nil:
		return rpc.ErrUnavailable
	case rs.cfg.Kinds[key.Kind] == nil:
		return rpc.ErrNoKind
	case !rs.cfg.Place.Owns(key):
		return rpc.ErrNotOwner
	}
	return nil
}

// enqueue puts a message into a room's mailbox, or refuses it if the mailbox is full. The caller holds
// the lock, so the room can't leave meanwhile.
func (rs *Rooms) enqueue(r *Awake, m message) {
	if r.pending.Add(1) > int64(rs.cfg.Mailbox) && m.isRequest() {
		r.pending.Add(-1)
		rs.refuse(r.Key, m, rpc.ErrOverloaded)
		return
	}
	rs.cfg.Actors.Send(r.pid, m)
}

// isRequest reports whether a full mailbox refuses the message. Messages from hubs are never
// refused. Their number is limited by the number and the pace of the hubs, and if the end of a
// stream got lost, the stream would count forever.
func (m message) isRequest() bool {
	_, ok := m.what.(*rpc.Request)
	return ok
}

// writes reports whether the message is certain to change a room that has nothing.
func (m message) writes() bool {
	req, _ := m.what.(*rpc.Request)
	return req.GetPublish() != nil || req.GetCreate() != nil
}

// refuse answers a message that no room gets, if the sender wants an answer.
func (rs *Rooms) refuse(key persistence.RoomKey, m message, err error) {
	if a, ok := m.what.(hub.Attach); ok {
		// A hub of this node checks the ring itself, and holds a lock during this call.
		if a.Node != rs.cfg.Node {
			rs.cfg.SendToHubs(map[string]uint64{a.Node: a.Link}, key, hub.Lost{})
		}
		return
	}
	m.from.answer(rpc.Failed(err))
}

// detachAsleep removes a hub that was attached to a sleeping room. It returns false if the room has
// to wake for that, because the room's code, or hubs that watch the room, may have to be told which
// streams have ended.
func (rs *Rooms) detachAsleep(key persistence.RoomKey, d hub.Detach) bool {
	s := rs.asleep[key]
	if s == nil {
		return true
	}
	if (s.announced || len(s.watching) > 0) && len(s.streams[d.Node]) > 0 {
		return false
	}
	s.detach(d)
	if len(s.hubs) == 0 {
		delete(rs.asleep, key)
		if s.remnant {
			rs.SweepSoon()
		}
	}
	return true
}

// RingChanged forgets the subscribers of sleeping rooms that belong to another node now. Their hubs
// attach there.
func (rs *Rooms) RingChanged() {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for key := range rs.asleep {
		if !rs.cfg.Place.Owns(key) {
			delete(rs.asleep, key)
		}
	}
}

// sleep removes a room, unless messages wait for it.
func (rs *Rooms) sleep(r *Awake, s *subscribers) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if r.pending.Load() != 0 {
		return false
	}
	rs.removeLocked(r, s)
	return true
}

// remove removes a room that failed. The next message wakes it again.
func (rs *Rooms) remove(r *Awake, s *subscribers) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.removeLocked(r, s)
}

// removeLocked removes a room and remembers its subscribers, unless s is nil.
func (rs *Rooms) removeLocked(r *Awake, s *subscribers) {
	if rs.awake[r.Key] != r {
		return
	}
	delete(rs.awake, r.Key)
	select {
	case rs.slept <- struct{}{}:
	default:
	}
	if s != nil && len(s.hubs) > 0 {
		rs.asleep[r.Key] = s
	}
}

// Close stops all rooms. No room wakes after that.
func (rs *Rooms) Close() {
	rs.stop()
	rs.dispatcher.close()
	rs.work.Wait()
	var stopping []actor.Future
	rs.Each(func(r *Awake) { stopping = append(stopping, rs.cfg.Actors.StopFuture(r.pid)) })
	for _, f := range stopping {
		_ = f.Wait()
	}
}

// Each calls f for every room that is awake, under a lock.
func (rs *Rooms) Each(f func(*Awake)) {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	for _, r := range rs.awake {
		f(r)
	}
}

// IsAwake reports whether the room is awake here.
func (rs *Rooms) IsAwake(key persistence.RoomKey) bool {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	return rs.awake[key] != nil
}

// inUse reports whether the room is awake here, and whether it sleeps while hubs follow it.
func (rs *Rooms) inUse(key persistence.RoomKey) (awake, followed bool) {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	return rs.awake[key] != nil, rs.asleep[key] != nil
}

// Count returns how many rooms are awake, and the bytes that they have stored.
func (rs *Rooms) Count() (rooms int, stored int64) {
	rs.Each(func(r *Awake) {
		rooms++
		stored += r.bytes.Load()
	})
	return rooms, stored
}

// Find returns the room with an object id, if it is awake here or on this node's disk.
func (rs *Rooms) Find(kind, id string) (key persistence.RoomKey, found bool, err error) {
	rs.Each(func(r *Awake) {
		if r.Key.Kind == kind && r.ID == id {
			key, found = r.Key, true
		}
	})
	if found {
		return key, true, nil
	}
	key, found, err = rs.cfg.Store.Find(kind, id)
	if err != nil {
		rs.cfg.Logger.Error("room not looked for", "kind", kind, "err", err)
		return key, false, rpc.ErrUnavailable
	}
	return key, found, nil
}

// List returns a page of the rooms that are awake, sorted by name and kind: at most limit rooms
// that follow a cursor. Next is the cursor after which the next page begins, or "" at the
// end. Rooms of private kinds are left out.
func (rs *Rooms) List(after string, limit int) (page []*Awake, next string) {
	var all []*Awake
	before := keyOfCursor(after)
	rs.Each(func(r *Awake) {
		if compareKeys(r.Key, before) > 0 && !rs.cfg.Kinds[r.Key.Kind].Private {
			all = append(all, r)
		}
	})
	slices.SortFunc(all, func(a, b *Awake) int { return compareKeys(a.Key, b.Key) })
	if len(all) > limit {
		return all[:limit], cursorOf(all[limit-1].Key)
	}
	return all, ""
}

func compareKeys(a, b persistence.RoomKey) int {
	return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Kind, b.Kind))
}

// cursorOf returns the cursor of a room in the list of rooms: its name, and its kind unless that is
// the default one. Neither contains a comma.
func cursorOf(key persistence.RoomKey) string {
	if key.Kind == persistence.DefaultKind {
		return key.Name
	}
	return key.Name + "," + key.Kind
}

// keyOfCursor returns the room of a cursor that cursorOf has returned. The empty cursor is before all rooms.
func keyOfCursor(cursor string) persistence.RoomKey {
	name, kind, found := strings.Cut(cursor, ",")
	if !found && name != "" {
		kind = persistence.DefaultKind
	}
	return persistence.RoomKey{Name: name, Kind: kind}
}

// Describe describes the room without a message to it.
func (r *Awake) Describe(owner string) *rpc.Description {
	var last persistence.Position
	if p := r.last.Load(); p != nil {
		last = *p
	}
	return &rpc.Description{
		Owner: owner, Epoch: r.epoch.Load(), Seq: last.Seq, Id: last.String(), Connections: r.streams.Load(),
		History: r.history.Load(), IdleMillis: time.Since(time.Unix(0, r.used.Load())).Milliseconds(),
		Items: uint64(r.items.Load()), Bytes: uint64(r.bytes.Load()), Alarm: r.alarm.Load(),
	}
}

// Restart ends a room that is awake, and starts it again.
func (rs *Rooms) Restart(key persistence.RoomKey) {
	rs.mu.RLock()
	defer rs.mu.RUnlock()
	if r := rs.awake[key]; r != nil {
		rs.cfg.Actors.Send(r.pid, restart{})
	}
}
