package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
)

// Errors of deliveries. Others come from the brokers or the network.
var (
	// ErrUnsettled means that the result of the previous delivery of this room is not known yet.
	// Nothing was sent, because the messages could get into the wrong order.
	ErrUnsettled = errors.New("kafka: the room's previous delivery has not ended")
	// ErrTimeout means that no broker has confirmed the messages in time. They may have been
	// written.
	ErrTimeout = errors.New("kafka: the messages were not confirmed in time")
	// ErrClosed means that the Producer is closed. Nothing was sent.
	ErrClosed = errors.New("kafka: the producer is closed")
)

// linger is how long a record waits for others, so that they are sent together.
const linger = 5 * time.Millisecond

// Producer is an actors.Sink that writes messages to a topic. The records of a room are in one
// partition, in the order of the room. A delivery is repeated if it has failed or if its
// confirmation was lost. Then records appear twice, and the first copies are in order.
//
// A record counts as written when all in-sync replicas of its partition have it. If the number of
// partitions changes, the records of a room may continue in another partition, and Kafka does not
// keep the order between the two. If the topic is deleted and created again, the Producer writes to
// the new topic.
//
// A message that is too large for the topic is delivered as a record with an empty value, so that
// it does not block later messages; see HeaderError.
type Producer struct {
	// Static after OpenProducer.
	cfg      ProducerConfig
	log      *slog.Logger
	writer   *writer   // sends the records of Deliver
	oneByOne *oneByOne // sends records one by one after their batch was too large
	pulse    *Pulse
	metrics  *producerMetrics
	ctx      context.Context // ends when all deliveries are cancelled
	stop     context.CancelFunc

	outage  *outage        // logs when deliveries fail
	pending sync.WaitGroup // counts deliveries; increased only while mu is held and closed is false

	mu      sync.Mutex
	rooms   map[persistence.RoomKey]struct{} // guarded by mu; the rooms with a delivery in progress
	records int                              // guarded by mu; the messages in these deliveries
	bytes   int                              // guarded by mu; the size of these messages
	closed  bool                             // guarded by mu
}

var _ actors.Sink = (*Producer)(nil)

// OpenProducer returns a Producer. It does not wait for a broker.
func OpenProducer(cfg ProducerConfig) (*Producer, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Delivery = cmp.Or(cfg.Delivery, DefaultDelivery)
	cfg.BufferRecords = cmp.Or(cfg.BufferRecords, DefaultBufferRecords)
	cfg.BufferBytes = cmp.Or(cfg.BufferBytes, DefaultBufferBytes)
	opts := append(cfg.ClientOptions(),
		kgo.DefaultProduceTopic(cfg.Topic),
		kgo.RequiredAcks(kgo.AllISRAcks()),
		kgo.ProducerLinger(linger),
		// admit limits the messages in progress, before it accepts a delivery. The limit of the
		// client is higher, so that the client never refuses a part of a delivery.
		kgo.MaxBufferedRecords(2*(cfg.BufferRecords+actors.MaxDelivery)),
		// Rooms need a result in time. So records are cancelled after the timeout even if they may
		// have been written, and the room repeats them.
		kgo.AllowIdempotentProduceCancellation(),
	)
	log := cfg.Logger.With("component", "kafka", "topic", cfg.Topic)
	together, err := newWriter(opts, log)
	if err != nil {
		return nil, fmt.Errorf("kafka: %w", err)
	}
	single, err := newWriter(opts, log)
	if err != nil {
		together.close()
		return nil, fmt.Errorf("kafka: %w", err)
	}
	p := &Producer{cfg: cfg, log: log, writer: together, rooms: make(map[persistence.RoomKey]struct{})}
	p.ctx, p.stop = context.WithCancel(context.Background())
	p.oneByOne = &oneByOne{producer: p, writer: single}
	p.outage = &outage{log: p.log, what: "messages are not delivered"}
	p.pulse = OpenPulse(together, cmp.Or(cfg.Probe, DefaultProbe), p.log)
	if p.metrics, err = newProducerMetrics(cfg.Registerer, p); err != nil {
		p.closeClients()
		return nil, fmt.Errorf("kafka: %w", err)
	}
	return p, nil
}

// Connected reports whether the brokers answer. It returns at once, because they are checked in the
// background.
func (p *Producer) Connected() bool { return p.pulse.Connected() }

// Deliver implements actors.Sink. It calls done within ProducerConfig.Delivery. If too many
// messages are in progress already, the error is actors.ErrSinkBusy.
func (p *Producer) Deliver(room persistence.RoomKey, messages []persistence.Record, done func(error)) {
	d, err := p.admit(room, messages, done)
	if err != nil {
		p.metrics.refuse(err)
		go done(err)
		return
	}
	client := p.writer.get()
	for i := range messages {
		client.TryProduce(d.ctx, newRecord(room, &messages[i]), func(_ *kgo.Record, err error) {
			if d.addResult(err) {
				p.afterResults(d, client)
			}
		})
	}
	if d.addResult(nil) {
		go p.afterResults(d, client)
	}
}

// admit begins a delivery if the limits allow all of it.
func (p *Producer) admit(room persistence.RoomKey, messages []persistence.Record, done func(error)) (*delivery, error) {
	bytes := sizeOf(room, messages)
	p.mu.Lock()
	defer p.mu.Unlock()
	_, inProgress := p.rooms[room]
	switch {
	case p.closed:
		return nil, ErrClosed
	case inProgress:
		return nil, ErrUnsettled
	case p.records+len(messages) > p.cfg.BufferRecords, p.bytes+bytes > p.cfg.BufferBytes:
		return nil, actors.ErrSinkBusy
	}
	p.rooms[room] = struct{}{}
	p.records += len(messages)
	p.bytes += bytes
	p.pending.Add(1)
	return newDelivery(p, room, messages, bytes, done), nil
}

// afterResults is called when a client has returned a result for each record of a delivery. It ends the
// delivery, or lets oneByOne send it again.
func (p *Producer) afterResults(d *delivery, client *kgo.Client) {
	switch err := d.firstError(); {
	case errors.Is(err, kerr.MessageTooLarge):
		// The batch was too large. It may contain several records, also of other rooms.
		p.oneByOne.add(d)
	case isFatal(err):
		go func() {
			ctx, cancel := context.WithDeadline(p.ctx, d.deadline)
			defer cancel()
			p.writer.replaceIfBroken(ctx, client, err)
			p.finish(d, err)
		}()
	default:
		p.finish(d, err)
	}
}

// finish ends a delivery and reports its result. The delivery no longer counts towards the limits.
func (p *Producer) finish(d *delivery, err error) {
	d.cancel()
	p.mu.Lock()
	delete(p.rooms, d.room)
	p.records -= len(d.messages)
	p.bytes -= d.bytes
	p.mu.Unlock()
	d.report(err)
	p.pending.Done()
}

// buffered returns how many messages are in progress, and their size.
func (p *Producer) buffered() (records, bytes int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.records, p.bytes
}

// Close refuses new deliveries and waits until all others have ended. If ctx ends before that, they
// fail, and Close returns the error of ctx. It must be called only once.
func (p *Producer) Close(ctx context.Context) error {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		p.pending.Wait()
	}()
	var err error
	select {
	case <-ended:
	case <-ctx.Done():
		err = fmt.Errorf("kafka: flush: %w", context.Cause(ctx))
	}
	p.closeClients()
	<-ended
	p.metrics.set.Unregister()
	return err
}

// closeClients cancels the deliveries in progress, and closes everything that OpenProducer has opened.
func (p *Producer) closeClients() {
	p.stop()
	p.writer.close()
	p.oneByOne.writer.close()
	p.pulse.Close()
}

// delivery contains the messages of one call of Deliver.
type delivery struct {
	// Static after newDelivery.
	producer *Producer
	room     persistence.RoomKey
	messages []persistence.Record
	bytes    int             // the size of the messages while they are in progress
	ctx      context.Context // for all records, so that they are cancelled together
	cancel   context.CancelFunc
	deadline time.Time
	timer    *time.Timer // calls expire at the deadline

	mu   sync.Mutex
	left int         // guarded by mu; records without a result, plus 1 while Deliver runs
	err  error       // guarded by mu; the first error of a record
	done func(error) // guarded by mu; nil after it was called
}

func newDelivery(p *Producer, room persistence.RoomKey, messages []persistence.Record, bytes int, done func(error)) *delivery {
	d := &delivery{
		producer: p, room: room, messages: messages, bytes: bytes,
		deadline: time.Now().Add(p.cfg.Delivery), left: len(messages) + 1, done: done,
	}
	d.ctx, d.cancel = context.WithCancel(p.ctx)
	d.timer = time.AfterFunc(p.cfg.Delivery, d.expire)
	return d
}

// expire reports the timeout to the room and cancels the records. The delivery counts towards the
// limits until each record has a result.
func (d *delivery) expire() {
	d.report(ErrTimeout) // before cancel, so that the room gets the timeout and not context.Canceled
	d.cancel()
}

// addResult takes the result of one record, and reports whether it was the last one. If a record has
// failed, the others must not be written without it, so they are cancelled if that is still
// possible.
func (d *delivery) addResult(err error) (last bool) {
	if err != nil {
		d.cancel()
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.err == nil {
		d.err = err
	}
	d.left--
	return d.left == 0
}

// firstError returns the first error of a record, or nil.
func (d *delivery) firstError() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.err
}

// report calls done, unless it was called before.
func (d *delivery) report(err error) {
	d.mu.Lock()
	done := d.done
	d.done = nil
	d.mu.Unlock()
	if done == nil {
		return
	}
	d.timer.Stop()
	// If the Producer is being closed, the error says nothing about the brokers.
	if d.producer.ctx.Err() == nil {
		d.producer.outage.record(err)
	}
	if err != nil {
		d.producer.metrics.fail(err)
	} else {
		d.producer.metrics.produced.Add(float64(len(d.messages)))
	}
	done(err)
}

// oneByOne repeats deliveries that failed because a batch was too large. It sends one record after
// the other, each in its own batch. This shows which records are too large by themselves, and the
// others are delivered.
type oneByOne struct {
	producer *Producer
	writer   *writer // used only here, so that each batch has one record

	mu      sync.Mutex
	queue   []*delivery // guarded by mu; admit limits its length
	running bool        // guarded by mu; a goroutine runs run
}

// add takes over a delivery, which ends with a call of Producer.finish.
func (s *oneByOne) add(d *delivery) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.queue = append(s.queue, d)
	if !s.running {
		s.running = true
		go s.run()
	}
}

func (s *oneByOne) run() {
	for {
		s.mu.Lock()
		if len(s.queue) == 0 {
			s.running = false
			s.mu.Unlock()
			return
		}
		d := s.queue[0]
		s.queue = s.queue[1:]
		s.mu.Unlock()
		s.producer.finish(d, s.deliver(d))
	}
}

func (s *oneByOne) deliver(d *delivery) error {
	ctx, cancel := context.WithDeadline(s.producer.ctx, d.deadline)
	defer cancel()
	for i := range d.messages {
		if err := s.send(ctx, d.room, &d.messages[i]); err != nil {
			return err
		}
	}
	return nil
}

// send writes one message. If it is too large, send writes a record without the value instead.
func (s *oneByOne) send(ctx context.Context, room persistence.RoomKey, m *persistence.Record) error {
	err := s.write(ctx, newRecord(room, m))
	if !errors.Is(err, kerr.MessageTooLarge) {
		return err
	}
	if err := s.write(ctx, newStub(room, m)); err != nil {
		return err
	}
	s.producer.metrics.oversize.Inc()
	s.producer.log.Warn("a message is too large for the topic; delivered without its value",
		"room", room, "id", m.Position, "bytes", len(m.Data))
	return nil
}

func (s *oneByOne) write(ctx context.Context, r *kgo.Record) error {
	client := s.writer.get()
	err := client.ProduceSync(ctx, r).FirstErr()
	if isFatal(err) {
		s.writer.replaceIfBroken(ctx, client, err)
	}
	return err
}
