// Package delivery sends records of rooms to sinks outside the cluster: messages to Kafka, and
// events about rooms to a webhook. Each room has an Outbox with a queue for each sink. Records that
// a sink has not taken yet are stored with the room, so that the room's next owner delivers them.
package delivery

import (
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/metricset"
)

// Sink is the same as Sink in package actors.
type Sink interface {
	Deliver(room persistence.RoomKey, records []persistence.Record, done func(error))
}

// Errors of a delivery. Package actors explains them.
var (
	ErrBusy    = errors.New("sink busy")
	ErrRefused = errors.New("sink refused")
)

// MaxDelivery is the maximum number of records in one delivery.
const MaxDelivery = 256

// Config configures the sinks of a node.
type Config struct {
	Messages Sink  // gets the messages of rooms; nil for none
	Events   Sink  // gets events about rooms; nil for none
	MaxBytes int64 // that may wait for each sink

	// Pause returns how long a sink wants no deliveries after this error; 0 if it does not say.
	Pause  func(error) time.Duration
	Logger *slog.Logger
}

// Sinks are the sinks of a node.
type Sinks struct {
	cfg Config
	all []*sink
}

// Info is the state of a sink. Package actors shows it as SinkInfo.
type Info struct {
	Name                             string
	Waiting, Bytes, Failing, Dropped int64
}

// messagesName is the name of the sink Config.Messages.
const messagesName = "messages"

// NewSinks returns the sinks of a node.
func NewSinks(cfg Config) *Sinks {
	s := &Sinks{cfg: cfg}
	if cfg.Messages != nil {
		s.all = append(s.all, newSink(messagesName, cfg.Messages, cfg.MaxBytes))
	}
	if cfg.Events != nil {
		s.all = append(s.all, newSink("hooks", cfg.Events, cfg.MaxBytes))
	}
	return s
}

// Info returns the state of all sinks.
func (s *Sinks) Info() []Info {
	var infos []Info
	for _, k := range s.all {
		infos = append(infos, Info{
			Name: k.name, Waiting: k.waiting.Load(), Bytes: k.bytes.Load(), Failing: k.failing.Load(), Dropped: k.dropped.Load(),
		})
	}
	return infos
}

// Metrics returns the metrics of each sink.
func (s *Sinks) Metrics() []*metricset.Set {
	var sets []*metricset.Set
	for _, k := range s.all {
		sets = append(sets, k.metrics)
	}
	return sets
}

// sink is one of a node's sinks, and what waits for it.
type sink struct {
	name string
	sink Sink
	max  int64 // bytes that may wait

	// About the rooms that are awake here.
	waiting atomic.Int64 // records
	bytes   atomic.Int64 // of those
	failing atomic.Int64 // rooms whose newest delivery failed
	dropped atomic.Int64 // records dropped since the start

	metrics           *metricset.Set
	delivered, failed prometheus.Counter

	mu        sync.Mutex
	queues    map[*queue]struct{}                  // guarded by mu; have been larger than smallQueue
	shrinking int                                  // guarded by mu; queues that still have to shrink
	sleeping  map[persistence.RoomKey]sleepingRoom // guarded by mu; rooms that sleep with records left
	asleep    int64                                // guarded by mu; bytes that these rooms have stored
	swept     time.Time                            // guarded by mu; last cleanup of sleeping
	logged    time.Time                            // guarded by mu; last log line about lost records
	unlogged  int                                  // guarded by mu; records lost since then
}

// sleepingRoom is what a sleeping room has stored for a sink.
type sleepingRoom struct {
	bytes int64
	until time.Time // when the room is woken for it
}

func newSink(name string, to Sink, limit int64) *sink {
	k := &sink{
		name: name, sink: to, max: limit,
		queues: make(map[*queue]struct{}), sleeping: make(map[persistence.RoomKey]sleepingRoom),
	}
	set := metricset.NewLabelled("sinks", prometheus.Labels{"sink": name})
	k.metrics = set
	k.delivered = set.Counter("delivered_total", "Records delivered to a sink.")
	k.failed = set.Counter("failed_deliveries_total", "Deliveries to a sink that failed and were, or will be, repeated.")
	number := func(n *atomic.Int64) func() float64 { return func() float64 { return float64(n.Load()) } }
	set.CounterFunc("dropped_total", "Records dropped because too many waited, or because the sink refused them or did not accept them in time.", number(&k.dropped))
	set.Gauge("waiting", "Records of rooms awake on this node that are not delivered.", number(&k.waiting))
	set.Gauge("waiting_bytes", "Bytes of the records that are not delivered.", number(&k.bytes))
	set.Gauge("failing_rooms", "Rooms whose newest delivery failed.", number(&k.failing))
	return k
}

// excess returns by how many bytes the limit is exceeded. It is negative while there is space.
func (k *sink) excess() int64 {
	k.mu.Lock()
	asleep := k.asleep
	k.mu.Unlock()
	return k.bytes.Load() + asleep - k.max
}

// maxWakeDelay is how late a sleeping room may wake.
const maxWakeDelay = time.Minute

// sleep records how much a room has stored when it goes to sleep.
func (k *sink) sleep(room persistence.RoomKey, r sleepingRoom) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.asleep += r.bytes - k.sleeping[room].bytes
	k.sleeping[room] = r
	now := time.Now()
	if now.Sub(k.swept) < maxWakeDelay {
		return
	}
	k.swept = now
	for other, r := range k.sleeping {
		if r.until.Add(maxWakeDelay).Before(now) { // it should be awake, so another node owns it now
			k.asleep -= r.bytes
			delete(k.sleeping, other)
		}
	}
}

// wake removes what sleep has recorded, because a room that is awake counts its records itself.
func (k *sink) wake(room persistence.RoomKey) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.asleep -= k.sleeping[room].bytes
	delete(k.sleeping, room)
}

// smallQueue is the maximum size, in bytes, of a queue that is not in the list of its sink.
const smallQueue = 4 << 10

// add adds a queue to the list, so that it can be asked to shrink.
func (k *sink) add(q *queue) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.queues[q] = struct{}{}
}

// remove removes the queue of a room that ends.
func (k *sink) remove(q *queue) {
	k.shrinkStarted(q)
	k.mu.Lock()
	defer k.mu.Unlock()
	delete(k.queues, q)
}

// shrinkStarted records that a queue begins to shrink.
func (k *sink) shrinkStarted(q *queue) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if q.mustShrink {
		q.mustShrink = false
		k.shrinking--
	}
}

// shrink asks the longest queues to drop their oldest records, until an eighth of the limit is
// free again. It does nothing while queues that it has asked before still have to shrink.
func (k *sink) shrink() {
	excess := int(k.excess() + k.max/8)
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.shrinking > 0 {
		return
	}
	sizes := make([]int, 0, len(k.queues))
	for q := range k.queues {
		sizes = append(sizes, int(q.droppable.Load()))
	}
	limit := shrinkTarget(sizes, excess)
	for q := range k.queues {
		if int(q.droppable.Load()) > limit {
			q.mustShrink = true
			k.shrinking++
			q.outbox.room.Do(func() {
				k.shrinkStarted(q)
				q.outbox.shrink(q, q.sentBytes+limit)
			})
		}
	}
}

// shrinkTarget returns the size to which the largest queues have to shrink, so that all together lose
// excess bytes. It sorts the sizes.
func shrinkTarget(sizes []int, excess int) int {
	slices.SortFunc(sizes, func(a, b int) int { return b - a })
	sum := 0
	for i, size := range sizes {
		sum += size
		if level := (sum - excess) / (i + 1); i == len(sizes)-1 || level >= sizes[i+1] {
			return max(0, level)
		}
	}
	return 0
}

// dropLogInterval is the minimum time between two log lines about lost records.
const dropLogInterval = time.Minute

// countDropped counts records that were dropped because too many waited.
func (k *sink) countDropped(n int, log *slog.Logger) {
	k.dropped.Add(int64(n))
	k.mu.Lock()
	k.unlogged += n
	n = k.unlogged
	now := time.Now()
	due := now.Sub(k.logged) >= dropLogInterval
	if due {
		k.logged, k.unlogged = now, 0
	}
	k.mu.Unlock()
	if due {
		log.Warn("dropped records, because too many wait for their sink", "sink", k.name, "records", n)
	}
}
