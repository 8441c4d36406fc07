package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/parlor-sse/parlor/actors/kafka"
)

const (
	aggregatorGroup = "events-aggregator-group"
	summaryTopic    = "events-summary-table"
)

// sessionTimeout is how long the group waits for a node that does not answer.
const sessionTimeout = 10 * time.Second

// aggregation consumes events as a member of a group, and writes summaries. It commits an offset
// after the summary with the event is written. So each event is in a summary, and after a crash it
// may be in two.
type aggregation struct {
	collector
	topic  string
	client *kgo.Client
	pulse  *kafka.Pulse
}

// openAggregation returns an aggregation of a topic. It does not wait for a broker.
func openAggregation(cfg kafka.Config, topic string) (*aggregation, error) {
	a := &aggregation{topic: topic}
	gone := func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) { a.forget(partitions[topic]) }
	client, err := kgo.NewClient(append(cfg.ClientOptions(),
		kgo.ConsumerGroup(aggregatorGroup), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
		kgo.SessionTimeout(sessionTimeout),
		// Partitions must not move between the poll and the time when the events are in the window,
		// because the window drops the events of a partition that moves.
		kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsRevoked(gone), kgo.OnPartitionsLost(gone),
	)...)
	if err != nil {
		return nil, fmt.Errorf("aggregation: %w", err)
	}
	a.client = client
	a.collector.next, a.collector.write, a.collector.log = a.poll, a.produce, cfg.Logger
	a.pulse = kafka.OpenPulse(client, kafka.DefaultProbe, cfg.Logger.With("as", "aggregation"))
	return a, nil
}

func (a *aggregation) connected() bool { return a.pulse.Connected() }

// poll returns the next events. It returns none when ctx has ended.
func (a *aggregation) poll(ctx context.Context) []event {
	a.client.AllowRebalance() // the events of the last poll are in the window
	fetches := a.client.PollRecords(ctx, windowEvents)
	fetches.EachError(func(_ string, _ int32, err error) {
		if ctx.Err() == nil {
			a.log.Warn("could not read events", "err", err)
		}
	})
	var events []event
	fetches.EachRecord(func(r *kgo.Record) {
		if !json.Valid(r.Value) {
			return // not from this program
		}
		events = append(events, event{record: r, value: valueOf(r.Value)})
	})
	return events
}

// produce writes a summary and commits the offsets of its events.
func (a *aggregation) produce(ctx context.Context, s summary, events []event) error {
	value, err := json.Marshal(s)
	if err != nil {
		return err
	}
	r := &kgo.Record{Topic: summaryTopic, Key: []byte(s.ID), Value: value}
	if err := a.client.ProduceSync(ctx, r).FirstErr(); err != nil {
		return err
	}
	records := make([]*kgo.Record, len(events))
	for i, e := range events {
		records[i] = e.record
	}
	if err := a.client.CommitRecords(ctx, records...); err != nil {
		a.log.Warn("could not commit offsets: events may be in two summaries", "err", err)
	}
	return nil
}

// closeTimeout is the maximum time to leave the consumer group.
const closeTimeout = 5 * time.Second

// close leaves the group.
func (a *aggregation) close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	a.client.AllowRebalance()
	if err := a.client.LeaveGroupContext(ctx); err != nil {
		a.log.Warn("could not leave the consumer group", "err", err)
	}
	a.client.Close()
	a.pulse.Close()
}

// retryEvery is the time between two attempts to write a summary, or to start the counter.
const retryEvery = time.Second

// collector collects events in windows. It writes a summary when the window is full or its time is
// over. After a restart or a crash it gets all events again that are in no summary.
type collector struct {
	// next waits for events. It may return none when ctx has ended.
	next func(ctx context.Context) []event
	// write writes a summary and commits its events.
	write func(ctx context.Context, s summary, events []event) error
	log   *slog.Logger

	mu sync.Mutex
	w  window // guarded by mu
}

// run collects events until ctx ends.
func (c *collector) run(ctx context.Context) {
	for ctx.Err() == nil {
		for _, e := range c.wait(ctx) {
			c.mu.Lock()
			full := c.w.add(e, time.Now())
			c.mu.Unlock()
			if full {
				c.finish(ctx)
			}
		}
		if at, open := c.deadline(); open && !time.Now().Before(at) {
			c.finish(ctx)
		}
	}
}

// wait returns the next events. It returns none when the window's time is over.
func (c *collector) wait(ctx context.Context) []event {
	if at, open := c.deadline(); open {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, at)
		defer cancel()
	}
	return c.next(ctx)
}

// finish writes the summary of the window, and starts the next one. It repeats failed attempts
// until ctx ends.
func (c *collector) finish(ctx context.Context) {
	now := time.Now()
	for {
		c.mu.Lock()
		if len(c.w.events) == 0 { // another node has their partitions now
			c.mu.Unlock()
			return
		}
		s, events := c.w.sum(now), c.w.events
		c.mu.Unlock()
		err := c.write(ctx, s, events)
		if err == nil {
			c.mu.Lock()
			c.w = window{}
			c.mu.Unlock()
			return
		}
		c.log.Warn("could not write a summary", "id", s.ID, "err", err)
		select {
		case <-ctx.Done():
			return
		case <-time.After(retryEvery):
		}
	}
}

func (c *collector) deadline() (time.Time, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.w.deadline()
}

func (c *collector) forget(partitions []int32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.w.forget(partitions)
}

func (c *collector) current() current {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.w.current()
}
