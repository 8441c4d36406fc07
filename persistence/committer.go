package persistence

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/persistence/metricset"
)

// ErrBusy is returned when the commit queue is full.
var ErrBusy = errors.New("commit queue is full")

// Owner submits writes and gets their results, in the order in which it submitted them. Its dynamic
// type must be comparable; usually it is a pointer.
type Owner interface {
	// Committed reports the result of the next n writes of the owner. If err is nil, they are
	// durable. Otherwise it is unknown whether they are. Committed is called from the commit
	// goroutine and must not block.
	Committed(n int, err error)
}

// Defaults of CommitterConfig.
const (
	DefaultQueueWrites = 65_536
	DefaultQueueBytes  = 64 << 20
	DefaultBatchBytes  = 4 << 20
)

// CommitterConfig configures a Committer. The zero value works, but you should set Failed.
type CommitterConfig struct {
	// QueueWrites and QueueBytes limit the writes that were submitted and whose result was not
	// reported yet. This includes the batch that is being committed. Submit refuses a write that
	// exceeds one of the limits, and Insist accepts it. Zero: DefaultQueueWrites,
	// DefaultQueueBytes.
	QueueWrites int
	QueueBytes  int
	// BatchBytes limits the size of a batch. A write that is larger gets a batch of its own. Zero:
	// DefaultBatchBytes.
	BatchBytes int
	// Gather is the longest time that the committer waits for more writes after it has committed
	// several at once. It waits twice as long as that commit took. Larger batches take less time per
	// write. This helps nodes that wait for each other, but not a single node. Zero: it does not wait.
	Gather time.Duration
	// Failed is called once, from the commit goroutine, after the store has failed and the owners
	// were notified. The process should end, because nothing is committed any more. Nil: nothing
	// is called.
	Failed func(error)
	// Registerer registers the metrics. Nil: they are not registered.
	Registerer prometheus.Registerer
}

// Validate returns an error that lists all invalid values.
func (c CommitterConfig) Validate() error {
	var errs []error
	for _, v := range []struct {
		name  string
		value int
	}{{"queue writes", c.QueueWrites}, {"queue bytes", c.QueueBytes}, {"batch bytes", c.BatchBytes}} {
		if v.value < 0 {
			errs = append(errs, fmt.Errorf("%s: %d is negative", v.name, v.value))
		}
	}
	return errors.Join(errs...)
}

// Committer collects the writes of all rooms into batches (group commit). While the store commits
// one batch, new writes are added to the next one. So one fsync serves all writes that arrived
// during the fsync before it, and batches grow with the load. A write waits for a timer only if
// CommitterConfig.Gather is set.
//
// Submit and Insist may be called from any goroutine. The writes of one owner, and the writes to
// one room, are committed in the order of these calls.
type Committer struct {
	// Static after construction.
	store   Store
	cfg     CommitterConfig
	metrics *commitMetrics
	wake    chan struct{} // has a token if the queue may have writes
	done    chan struct{} // closed when the commit goroutine has ended

	mu     sync.Mutex
	queue  commitQueue
	spare  commitQueue // an empty queue, which replaces the next one that is taken
	writes int         // number of writes whose result was not reported yet
	bytes  int         // total size of these writes
	closed bool
	err    error // of the store, after it has failed

	// Owned by the commit goroutine.
	owners ownerCounts
}

// commitQueue is a list of writes with their owners: owners[i] has submitted writes[i].
type commitQueue struct {
	writes []Write
	owners []Owner
}

// OpenCommitter starts the commit goroutine. The caller still owns the store, and must close the
// committer before the store.
func OpenCommitter(store Store, cfg CommitterConfig) (*Committer, error) {
	if err := cfg.Validate(); err != nil {
		return nil, fmt.Errorf("open committer: %w", err)
	}
	cfg.QueueWrites = cmp.Or(cfg.QueueWrites, DefaultQueueWrites)
	cfg.QueueBytes = cmp.Or(cfg.QueueBytes, DefaultQueueBytes)
	cfg.BatchBytes = cmp.Or(cfg.BatchBytes, DefaultBatchBytes)
	c := &Committer{
		store: store,
		cfg:   cfg,
		wake:  make(chan struct{}, 1),
		done:  make(chan struct{}),
	}
	m, err := newCommitMetrics(cfg.Registerer, c.queued)
	if err != nil {
		return nil, fmt.Errorf("open committer: %w", err)
	}
	c.metrics = m
	go c.run()
	return c, nil
}

// Submit queues a write and never blocks. The owner gets the result later, from a call of
// Committed.
//
// If Submit returns an error, the write is not queued, and Committed is not called for it. The
// error is ErrInvalid if the write breaks the contract of Write, ErrBusy if the queue is full, and
// ErrClosed after Close. After the store has failed, it is the error of the store.
func (c *Committer) Submit(w Write, owner Owner) error {
	return c.enqueue(&w, owner, false)
}

// Insist is Submit, but it accepts the write even if the queue is full. It is for writes that other
// nodes wait for; the number of these is limited elsewhere. While the queue exceeds its limits,
// Submit refuses all writes.
func (c *Committer) Insist(w Write, owner Owner) error {
	return c.enqueue(&w, owner, true)
}

// Full reports whether the queue is so full that Submit refuses even the smallest write. It may be
// called from any goroutine.
func (c *Committer) Full() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.fullLocked(writeOverhead)
}

// fullLocked reports whether the queue would exceed its limits with another write of this size.
func (c *Committer) fullLocked(size int) bool {
	return c.writes >= c.cfg.QueueWrites || c.bytes+size > c.cfg.QueueBytes
}

func (c *Committer) enqueue(w *Write, owner Owner, insist bool) error {
	if err := w.Validate(); err != nil {
		return fmt.Errorf("submit: %w", err)
	}
	size := w.size()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return c.err
	}
	if c.closed {
		return ErrClosed
	}
	if c.fullLocked(size) {
		if !insist {
			c.metrics.refused.Inc()
			return ErrBusy
		}
		c.metrics.insisted.Inc()
	}
	c.queue.writes = append(c.queue.writes, *w)
	c.queue.owners = append(c.queue.owners, owner)
	c.writes++
	c.bytes += size
	if len(c.queue.writes) == 1 {
		c.signal()
	}
	return nil
}

// Close refuses further writes, commits those in the queue, and waits until all results are
// reported. It returns the store's error if the store has failed, and ErrClosed when it is called
// again.
func (c *Committer) Close() error {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return ErrClosed
	}
	c.closed = true
	c.signal()
	c.mu.Unlock()

	<-c.done
	c.metrics.set.Unregister()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

func (c *Committer) signal() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// queued returns the number and the total size of the writes whose result was not reported yet.
func (c *Committer) queued() (writes, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.writes, c.bytes
}

// gatherFrom is how many writes the committer must have taken from the queue at once, so that it
// then waits for more.
const gatherFrom = 3

// run is the commit goroutine. It ends when the committer is closed and the queue is empty.
func (c *Committer) run() {
	defer close(c.done)
	for {
		q, closed := c.take()
		switch {
		case len(q.writes) > 0:
			several, began := len(q.writes) >= gatherFrom, time.Now()
			c.commitAll(q)
			if several && !closed {
				time.Sleep(min(c.cfg.Gather, 2*time.Since(began)))
			}
		case closed:
			return
		default:
			<-c.wake
		}
	}
}

// take returns the queue and replaces it by an empty one.
func (c *Committer) take() (q commitQueue, closed bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.queue.writes) > 0 {
		q, c.queue, c.spare = c.queue, c.spare, commitQueue{}
	}
	return q, c.closed
}

// commitAll commits the queue batch by batch, and then keeps its arrays for reuse.
func (c *Committer) commitAll(q commitQueue) {
	for start := 0; start < len(q.writes); {
		end, size := c.nextBatch(q.writes, start)
		if err := c.commit(q.writes[start:end]); err != nil {
			c.fail(err, q.owners[start:])
			return
		}
		c.mu.Lock()
		c.writes -= end - start
		c.bytes -= size
		c.mu.Unlock()
		c.owners.report(q.owners[start:end], nil)
		start = end
	}
	clear(q.writes)
	clear(q.owners)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.spare = commitQueue{writes: q.writes[:0], owners: q.owners[:0]}
}

// nextBatch returns the end of the batch that begins at start, and the size of this batch.
func (c *Committer) nextBatch(writes []Write, start int) (end, size int) {
	size = writes[start].size()
	for end = start + 1; end < len(writes); end++ {
		n := writes[end].size()
		if size+n > c.cfg.BatchBytes {
			break
		}
		size += n
	}
	return end, size
}

func (c *Committer) commit(batch []Write) error {
	start := time.Now()
	if err := c.store.Commit(batch); err != nil {
		return fmt.Errorf("commit %d writes: %w", len(batch), err)
	}
	c.metrics.observe(batch, time.Since(start))
	return nil
}

// fail ends the work of the committer after an error of the store. It notifies the owners of the
// writes that were taken from the queue, then the owners of all writes in the queue, and then calls
// Failed. After a failed fsync, the state of the store is unknown, so the committer does not call
// it again.
func (c *Committer) fail(err error, owners []Owner) {
	c.mu.Lock()
	c.err = err
	queued := c.queue.owners
	c.queue = commitQueue{}
	c.writes, c.bytes = 0, 0
	c.mu.Unlock()

	c.owners.report(owners, err)
	c.owners.report(queued, err)
	if c.cfg.Failed != nil {
		c.cfg.Failed(err)
	}
}

// ownerCounts counts the writes of each owner in a batch, so that Committed is called only once for
// each owner.
type ownerCounts struct {
	counts []ownerCount
	index  map[Owner]int // of the owner in counts
}

type ownerCount struct {
	owner Owner
	n     int
}

// report calls Committed once for each owner, with the number of its writes. The order is that in
// which the owners first occur in the batch.
func (t *ownerCounts) report(owners []Owner, err error) {
	if t.index == nil {
		t.index = make(map[Owner]int)
	}
	at := 0
	for i, o := range owners {
		// Writes of one room often follow each other, and need only one lookup.
		if i == 0 || o != owners[i-1] {
			at = t.find(o)
		}
		t.counts[at].n++
	}
	for i, c := range t.counts {
		c.owner.Committed(c.n, err)
		// clear(t.index) would be slow: after one large batch the map stays large, and clear walks
		// all of it.
		delete(t.index, c.owner)
		t.counts[i] = ownerCount{}
	}
	t.counts = t.counts[:0]
}

// find returns the index of the owner in counts. If the owner is not there yet, it is added.
func (t *ownerCounts) find(o Owner) int {
	at, ok := t.index[o]
	if !ok {
		at = len(t.counts)
		t.index[o] = at
		t.counts = append(t.counts, ownerCount{owner: o})
	}
	return at
}

// How much memory the parts of a write need besides their texts, in bytes.
const (
	writeOverhead = 192 // the Write itself, its turn, a key entry, a fence, keys and checksums
	spanOverhead  = 12
	partOverhead  = 64 // a record after the first, an item, a key
)

// size returns how much memory the write needs in a queue or a batch. The result is accurate to a
// few per cent.
func (w *Write) size() int {
	n := writeOverhead + len(w.Room.Kind) + len(w.Room.Name) + spanOverhead*len(w.Head.Lineage)
	if w.Turn != nil {
		n += w.Turn.size()
	}
	if c := w.Copy; c != nil {
		n += spanOverhead*len(c.Lineage) + partOverhead*(len(c.Keys)+len(c.History)+c.Storage.Len())
		n += recordsSize(c.History) + c.Storage.Bytes()
		for i := range c.Keys {
			n += len(c.Keys[i].Answer)
		}
	}
	return n
}

func (t *Turn) size() int {
	n := recordsSize(t.Records) + partOverhead*max(0, len(t.Records)-1)
	if t.Key != nil {
		n += len(t.Key.Answer)
	}
	if c := t.Change; c != nil {
		n += partOverhead * (len(c.Puts) + len(c.Deletes))
		for i := range c.Puts {
			n += c.Puts[i].size()
		}
		for _, key := range c.Deletes {
			n += len(key)
		}
	}
	return n
}

func recordsSize(records []Record) (n int) {
	for i := range records {
		n += len(records[i].Event) + len(records[i].Data)
	}
	return n
}

// commitMetrics are the metrics of a committer.
type commitMetrics struct {
	set *metricset.Set

	batches  prometheus.Counter
	writes   prometheus.Counter
	turns    prometheus.Counter
	messages prometheus.Counter
	refused  prometheus.Counter
	insisted prometheus.Counter
	size     prometheus.Histogram
	seconds  prometheus.Histogram
}

// newCommitMetrics registers the metrics of a committer with r, unless r is nil. queued returns the
// writes and bytes that wait or are being committed.
func newCommitMetrics(r prometheus.Registerer, queued func() (writes, bytes int)) (*commitMetrics, error) {
	set := metricset.New("commit")
	m := &commitMetrics{
		set:      set,
		batches:  set.Counter("batches_total", "Batches made durable."),
		writes:   set.Counter("writes_total", "Writes made durable."),
		turns:    set.Counter("turns_total", "Turns of rooms made durable."),
		messages: set.Counter("messages_total", "Messages made durable with their rooms' turns."),
		refused:  set.Counter("refused_total", "Writes refused because the commit queue was full."),
		insisted: set.Counter("insisted_total", "Writes accepted although the commit queue was full."),
		size: set.Histogram("batch_writes", "Writes in a batch.",
			prometheus.ExponentialBuckets(1, 4, 9)), // 1 to 65,536
		seconds: set.Histogram("seconds", "Time the store took to make a batch durable.",
			prometheus.ExponentialBuckets(0.000125, 2, 16)), // 125 µs to 4 s
	}
	set.Gauge("queue_writes", "Writes that wait for the disk.", func() float64 { n, _ := queued(); return float64(n) })
	set.Gauge("queue_bytes", "Bytes in the writes that wait for the disk.", func() float64 { _, n := queued(); return float64(n) })
	return m, set.Register(r)
}

// observe counts a batch that was made durable.
func (m *commitMetrics) observe(batch []Write, took time.Duration) {
	turns, messages := 0, 0
	for i := range batch {
		if t := batch[i].Turn; t != nil {
			turns++
			messages += len(t.Records)
		}
	}
	m.batches.Inc()
	m.writes.Add(float64(len(batch)))
	m.turns.Add(float64(turns))
	m.messages.Add(float64(messages))
	m.size.Observe(float64(len(batch)))
	m.seconds.Observe(took.Seconds())
}
