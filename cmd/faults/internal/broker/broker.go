// Package broker is the Kafka broker that gets copies of the messages in a fault run. It runs
// inside the fault runner, which can stop it and start it again. It records everything that it
// receives.
package broker

import (
	"context"
	"fmt"
	"net"
	"sync"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
)

const (
	topic = "messages"
	// partitions is smaller than the number of rooms, so that rooms share partitions.
	partitions = 5
)

// Broker is a Kafka broker, and a reader of its topic. It is safe for concurrent use. No method may
// be called after Close.
type Broker struct {
	// Static after Open.
	address  string // host:port; stays the same after Stop and Start
	options  []kfake.Opt
	recorder *history.Recorder
	reader   *kgo.Client
	work     sync.WaitGroup

	clusterMu sync.Mutex     // held while the broker starts or stops
	cluster   *kfake.Cluster // guarded by clusterMu; nil while the broker is stopped

	mu     sync.Mutex
	newest map[string]uint64 // guarded by mu; by room
}

// Open starts a broker on the host, with its data in dir, and starts to record what it receives.
func Open(host, dir string, recorder *history.Recorder) (*Broker, error) {
	b := &Broker{address: net.JoinHostPort(host, "0"), recorder: recorder, newest: make(map[string]uint64)}
	b.options = []kfake.Opt{
		kfake.NumBrokers(1), kfake.DataDir(dir), kfake.SyncWrites(), kfake.SeedTopics(partitions, topic), kfake.ListenFn(b.listen),
	}
	if err := b.Start(); err != nil {
		return nil, err
	}
	var err error
	b.reader, err = kgo.NewClient(kgo.SeedBrokers(b.address), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		b.Stop()
		return nil, fmt.Errorf("read from the broker: %w", err)
	}
	b.work.Go(b.read)
	return b, nil
}

// listen always listens at the broker's own address, whatever address kfake passes.
func (b *Broker) listen(network, _ string) (net.Listener, error) {
	l, err := net.Listen(network, b.address)
	if err == nil {
		b.address = l.Addr().String()
	}
	return l, err
}

// Flags returns the flags with which nodes use this broker.
func (b *Broker) Flags() []string {
	return []string{"--kafka-brokers", b.address, "--kafka-topic", topic}
}

// Stop stops the broker without warning, if it runs. The broker keeps the records that it has
// acknowledged.
func (b *Broker) Stop() {
	b.clusterMu.Lock()
	defer b.clusterMu.Unlock()
	if b.cluster != nil {
		b.cluster.Close()
		b.cluster = nil
	}
}

// Start starts the broker again, if it is stopped.
func (b *Broker) Start() error {
	b.clusterMu.Lock()
	defer b.clusterMu.Unlock()
	if b.cluster != nil {
		return nil
	}
	var err error
	if b.cluster, err = kfake.NewCluster(b.options...); err != nil {
		return fmt.Errorf("start the broker: %w", err)
	}
	return nil
}

// Close stops the broker and its reader.
func (b *Broker) Close() {
	b.reader.Close()
	b.work.Wait()
	b.Stop()
}

// CheckReceived returns an error unless the reader has received each room up to the wanted seq.
func (b *Broker) CheckReceived(want map[string]uint64) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	for room, seq := range want {
		if b.newest[room] < seq {
			return fmt.Errorf("it has %d of %d messages of %s", b.newest[room], seq, room)
		}
	}
	return nil
}

// read records everything until the reader is closed.
func (b *Broker) read() {
	for {
		fetches := b.reader.PollFetches(context.Background())
		if fetches.IsClientClosed() {
			return
		}
		fetches.EachRecord(b.record)
	}
}

func (b *Broker) record(r *kgo.Record) {
	room, id := string(r.Key), header(r, "id")
	b.recorder.Record(history.BrokerRecord{
		Time: b.recorder.Now(), Room: room, ID: id,
		UUID: history.UUID(r.Value), SHA: history.Digest(header(r, "event"), r.Value),
	})
	position, _ := history.Position(id)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.newest[room] = max(b.newest[room], position.Seq)
}

func header(r *kgo.Record, key string) string {
	for _, h := range r.Headers {
		if h.Key == key {
			return string(h.Value)
		}
	}
	return ""
}
