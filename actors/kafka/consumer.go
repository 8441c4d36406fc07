package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/parlor-sse/parlor/actors"
)

// Limits for what a Consumer does at the same time.
const (
	maxPublishing     = 64        // calls of Publish
	maxBatchBytes     = 256 << 10 // bytes of records of one partition, as brokers store them
	maxFetchBytes     = 8 << 20   // bytes of records in one answer of a broker
	maxFetchesAtATime = 4         // brokers that are read from
)

// Timeouts of the consumer group. If a consumer dies, the others continue with its partitions after
// sessionTimeout. If it does not answer while partitions are being distributed, they are taken from
// it after rebalanceTimeout. A Consumer that works gives up partitions at once.
const (
	sessionTimeout   = 10 * time.Second
	rebalanceTimeout = 15 * time.Second
)

// fetchPause is about how long a Consumer waits after brokers have returned only errors. They
// refuse requests at once, so without a pause they would get thousands a second.
const fetchPause = 500 * time.Millisecond

// Consumer publishes the records of a topic to rooms. The header "room" of a record names the room.
// Without this header, the key names it, and without a key, it is actors.DefaultRoom. The header
// "event" names the event, if publishers may use that name. A value that is a JSON object is
// published as it is, and any other value as {"message":value}.
//
// A record counts as consumed when the room has accepted its message. So no record is lost, but
// after a crash some are read again. Each room remembers how far it has read a partition, and does
// not publish these records again. For the code of the room, the Idempotency-Key of a record is
// "topic-partition-offset". The records of a partition for one room are published in order.
//
// If a room can't be reached, the Consumer tries again until it can. If a record can never be
// published, it is counted and skipped. The log shows only its partition and offset, and the
// reason.
//
// A new consumer group begins with the oldest record of the topic. If the topic is deleted and
// created again, the group begins with the oldest record of the new topic.
type Consumer struct {
	// Static after OpenConsumer.
	cfg          ConsumerConfig
	log          *slog.Logger
	client       *kgo.Client
	pulse        *Pulse
	metrics      *consumerMetrics
	slots        chan struct{} // has one element for each call of Publish
	stop         context.CancelFunc
	cancelClient context.CancelFunc // cancels all requests of the client
	poller       sync.WaitGroup
	outage       *outage // logs when publishing fails

	mu      sync.Mutex
	batches map[partition]*batch // guarded by mu; those in progress
}

// partition identifies a partition of a topic.
type partition struct {
	topic  string
	number int32
}

// OpenConsumer returns a Consumer that has started to read. It does not wait for a broker.
func OpenConsumer(cfg ConsumerConfig) (*Consumer, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Group = cmp.Or(cfg.Group, DefaultGroup)
	cfg.PublishTimeout = cmp.Or(cfg.PublishTimeout, cfg.Patience, DefaultPublishTimeout)
	c := &Consumer{
		cfg: cfg, log: cfg.Logger.With("component", "kafka", "topic", cfg.Topic, "group", cfg.Group),
		slots: make(chan struct{}, maxPublishing), batches: make(map[partition]*batch),
	}
	c.outage = &outage{log: c.log, what: "records wait for their rooms"}
	clientCtx, cancelClient := context.WithCancel(context.Background())
	c.cancelClient = cancelClient
	var err error
	if c.client, err = kgo.NewClient(append(c.options(), kgo.WithContext(clientCtx))...); err != nil {
		cancelClient()
		return nil, fmt.Errorf("kafka: %w", err)
	}
	c.pulse = OpenPulse(c.client, cmp.Or(cfg.Probe, DefaultProbe), c.log)
	if c.metrics, err = newConsumerMetrics(cfg.Registerer, c); err != nil {
		cancelClient()
		c.client.Close()
		c.pulse.Close()
		return nil, fmt.Errorf("kafka: %w", err)
	}
	ctx, stop := context.WithCancel(context.Background())
	c.stop = stop
	c.poller.Go(func() { c.poll(ctx) })
	return c, nil
}

func (c *Consumer) options() []kgo.Opt {
	return append(c.cfg.ClientOptions(),
		kgo.ConsumerGroup(c.cfg.Group),
		kgo.ConsumeTopics(c.cfg.Topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxBytes(maxFetchBytes),
		kgo.FetchMaxPartitionBytes(maxBatchBytes),
		kgo.MaxConcurrentFetches(maxFetchesAtATime),
		// While some partitions move, this consumer continues with those that stay.
		kgo.Balancers(kgo.CooperativeStickyBalancer()),
		kgo.DisableAutoCommit(),
		kgo.SessionTimeout(sessionTimeout),
		kgo.RebalanceTimeout(rebalanceTimeout),
		// No partition moves between a poll and the start of its batches.
		kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsRevoked(c.release),
		kgo.OnPartitionsLost(c.release),
	)
}

// Connected reports whether the brokers answer. It returns at once, because they are checked in the
// background.
func (c *Consumer) Connected() bool { return c.pulse.Connected() }

// poll fetches records until ctx ends, and starts a batch for each partition that has some. It
// fetches no more records of a partition until the batch has ended.
func (c *Consumer) poll(ctx context.Context) {
	failing := &outage{log: c.log, what: "records are not fetched"}
	for {
		fetches := c.client.PollFetches(ctx)
		if ctx.Err() != nil || fetches.IsClientClosed() {
			c.client.AllowRebalance()
			return
		}
		err := fetchError(fetches)
		failing.record(err)
		fetches.EachTopic(func(t kgo.FetchTopic) {
			t.EachPartition(func(p kgo.FetchPartition) {
				if len(p.Records) > 0 {
					c.begin(ctx, partition{t.Topic, p.Partition}, sourceOf(t.Topic, t.TopicID, p.Partition), p.Records)
				}
			})
		})
		c.client.AllowRebalance()
		if errors.Is(err, kerr.UnknownTopicID) {
			c.switchTopic()
		}
		if err != nil && fetches.NumRecords() == 0 && wait(ctx, fetchPause) != nil {
			return
		}
	}
}

// switchTopic continues with a new topic, after the old one was deleted and one with the same name was
// created. The client does not do this by itself. Records of the old topic that are not published
// yet are lost.
func (c *Consumer) switchTopic() {
	c.log.Warn("the topic was deleted and created again: records are read from the new one")
	end(c.activeBatches())
	c.client.PurgeTopicsFromConsuming(c.cfg.Topic)
	c.client.AddConsumeTopics(c.cfg.Topic)
}

// fetchError returns the errors of a fetch, joined, or nil.
func fetchError(fetches kgo.Fetches) error {
	var errs []error
	fetches.EachError(func(_ string, _ int32, err error) { errs = append(errs, err) })
	return errors.Join(errs...)
}

// begin starts a batch with these records of a partition.
func (c *Consumer) begin(ctx context.Context, at partition, source string, records []*kgo.Record) {
	c.client.PauseFetchPartitions(at.set())
	b := newBatch(ctx, c, source, records)
	c.mu.Lock()
	c.batches[at] = b
	c.mu.Unlock()
	go func() {
		b.run()
		c.mu.Lock()
		delete(c.batches, at)
		c.mu.Unlock()
		c.client.ResumeFetchPartitions(at.set())
		close(b.ended)
	}()
}

// release is called when partitions move to another consumer. It returns when their batches have
// ended and have committed what they have done.
func (c *Consumer) release(_ context.Context, _ *kgo.Client, gone map[string][]int32) {
	var leaving []*batch
	c.mu.Lock()
	for topic, numbers := range gone {
		for _, n := range numbers {
			if b := c.batches[partition{topic, n}]; b != nil {
				leaving = append(leaving, b)
			}
		}
	}
	c.mu.Unlock()
	end(leaving)
}

// activeBatches returns the batches that are in progress.
func (c *Consumer) activeBatches() []*batch {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.batches))
}

// end cancels batches and waits until they have ended.
func end(batches []*batch) {
	for _, b := range batches {
		b.cancel()
	}
	for _, b := range batches {
		<-b.ended
	}
}

// Close stops publishing, commits the offsets of accepted records, and leaves the group. If ctx
// ends before that, Close returns the error of ctx, and the group notices by itself that the
// consumer is gone. Records whose offsets were not committed are read again later. Close must be
// called only once.
func (c *Consumer) Close(ctx context.Context) error {
	defer c.cancelClient()
	// While the client joins the group, it waits for the answer of the brokers, however long that
	// takes. All calls below would wait, too, if ctx did not end this.
	defer context.AfterFunc(ctx, c.cancelClient)()
	c.stop()
	c.poller.Wait()
	end(c.activeBatches())
	left := c.client.LeaveGroupContext(ctx)
	c.client.CloseAllowingRebalance()
	c.pulse.Close()
	c.metrics.set.Unregister()
	if ctx.Err() != nil {
		return fmt.Errorf("kafka: leave group: %w", context.Cause(ctx))
	}
	if left != nil { // the group notices it by itself
		c.log.Warn("can't leave the consumer group", "err", left)
	}
	return nil
}

// set returns the partition in the form that the client uses.
func (p partition) set() map[string][]int32 { return map[string][]int32{p.topic: {p.number}} }

// commitTimeout is the timeout of a commit. Records whose offsets are not committed may be read
// again, and their rooms recognise them.
const commitTimeout = 5 * time.Second

// batch is a number of consecutive records of one partition that are being published.
type batch struct {
	// Static after newBatch.
	consumer *Consumer
	source   string // the name of the partition for rooms; see sourceOf
	records  []*kgo.Record
	ctx      context.Context // ends when the partition moves to another consumer
	cancel   context.CancelFunc
	ended    chan struct{} // closed when the batch has ended

	done []bool // done[i] means that records[i] was accepted or skipped; only the goroutine of its room writes it
}

func newBatch(ctx context.Context, c *Consumer, source string, records []*kgo.Record) *batch {
	b := &batch{consumer: c, source: source, records: records, ended: make(chan struct{}), done: make([]bool, len(records))}
	b.ctx, b.cancel = context.WithCancel(ctx)
	return b
}

// run publishes the records, at the same time for different rooms. Then it commits how far it has
// got.
func (b *batch) run() {
	defer b.cancel()
	var work sync.WaitGroup
	for _, indexes := range b.byRoom() {
		work.Go(func() { b.publish(indexes) })
	}
	work.Wait()
	b.commit()
}

// byRoom returns the indexes of the records for each room. The names may be invalid.
func (b *batch) byRoom() map[string][]int {
	rooms := make(map[string][]int)
	for i, r := range b.records {
		room, _ := roomAndEvent(r)
		rooms[room] = append(rooms[room], i)
	}
	return rooms
}

// publish publishes the records of one room, one after the other.
func (b *batch) publish(indexes []int) {
	for _, i := range indexes {
		if err := b.consumer.consume(b.ctx, b.source, b.records[i]); err != nil {
			return // the batch ends
		}
		b.done[i] = true
	}
}

// commit commits the offset of the last record before the first one that is not done.
func (b *batch) commit() {
	n := 0
	for n < len(b.done) && b.done[n] {
		n++
	}
	if n == 0 {
		return
	}
	// What was done must be committed even if the context of the batch has ended.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(b.ctx), commitTimeout)
	defer cancel()
	if err := b.consumer.client.CommitRecords(ctx, b.records[n-1]); err != nil {
		b.consumer.metrics.uncommitted.Inc()
		b.consumer.log.Warn("offset not committed: records may be read again, but are not published twice",
			"partition", b.records[0].Partition, "err", err)
	}
}

const (
	firstPause   = 100 * time.Millisecond // between the first two attempts to publish
	longestPause = 5 * time.Second        // the longest pause between two attempts
	maxFailures  = 5                      // attempts that may fail in the code of the room
)

// consume publishes one record of a source, with as many attempts as it needs. It skips the record if
// it can never be published. If ctx ends before, consume returns the error of ctx.
func (c *Consumer) consume(ctx context.Context, source string, r *kgo.Record) error {
	p, err := publicationOf(source, r)
	failures := 0
	for pause := firstPause; err == nil; pause = min(2*pause, longestPause) {
		if err = c.publish(ctx, p); err == nil {
			c.outage.record(nil)
			c.metrics.consumed.Inc()
			return nil
		}
		if errors.Is(err, actors.ErrFailed) || errors.Is(err, actors.ErrAnswerSize) {
			failures++
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if why := poisonOf(err, failures); why != "" {
			err = why
			break
		}
		c.outage.record(err)
		c.metrics.retried.Inc()
		if err = wait(ctx, pause); err != nil {
			return err
		}
	}
	reason, _ := errors.AsType[poison](err)
	c.metrics.skipped.WithLabelValues(string(reason)).Inc()
	c.log.Warn("a record is skipped", "partition", r.Partition, "offset", r.Offset, "reason", reason)
	return nil
}

// publish makes one attempt. Before that, it waits until fewer than maxPublishing calls are in
// progress.
func (c *Consumer) publish(ctx context.Context, p actors.Publication) error {
	select {
	case c.slots <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-c.slots }()
	ctx, cancel := context.WithTimeout(ctx, c.cfg.PublishTimeout)
	defer cancel()
	receipt, err := c.cfg.Publish(ctx, p)
	if receipt.Duplicate {
		c.metrics.repeated.Inc()
	}
	return err
}

// poisonOf returns why a record can never be published, or "" if another attempt may succeed.
// Failures is how many attempts have failed in the code of the room.
func poisonOf(err error, failures int) poison {
	var no *actors.Refusal
	switch {
	case errors.As(err, &no), errors.Is(err, actors.ErrBadRoom), errors.Is(err, actors.ErrTorn),
		errors.Is(err, actors.ErrBadEvent), errors.Is(err, actors.ErrBadData):
		return poisonRefused
	case errors.Is(err, actors.ErrTooLarge):
		return poisonSize
	case failures >= maxFailures:
		return poisonFailed
	}
	return ""
}

// wait waits for a random time that is about as long as given. If ctx ends before, wait returns the
// error of ctx.
func wait(ctx context.Context, about time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(about/2 + rand.N(about)):
		return nil
	}
}
