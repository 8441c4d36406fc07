package e2e_test

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/parlor-sse/parlor/cluster/clustertest/ports"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// broker is a Kafka broker in this process. It can be stopped and started again with the same data.
type broker struct {
	t       *testing.T
	addr    string
	options []kfake.Opt
	cluster *kfake.Cluster // nil while it is stopped
}

// newBroker returns a broker with these topics, each with three partitions. It is stopped.
func newBroker(t *testing.T, topics ...string) *broker {
	t.Helper()
	port := ports.Take(t)
	b := &broker{t: t, addr: ports.Local(port), options: []kfake.Opt{
		kfake.NumBrokers(1), kfake.Ports(port), kfake.DataDir(t.TempDir()), kfake.SyncWrites(), kfake.SeedTopics(3, topics...),
	}}
	t.Cleanup(b.stop)
	return b
}

// startBroker returns a broker that runs.
func startBroker(t *testing.T, topics ...string) *broker {
	t.Helper()
	b := newBroker(t, topics...)
	b.start()
	return b
}

// start starts the broker.
func (b *broker) start() {
	b.t.Helper()
	var err error
	if b.cluster, err = kfake.NewCluster(b.options...); err != nil {
		b.t.Fatal(err)
	}
}

// stop stops the broker.
func (b *broker) stop() {
	if b.cluster != nil {
		b.cluster.Close()
		b.cluster = nil
	}
}

// flags returns the flags with which a node delivers its messages to the topic out.
func (b *broker) flags(more ...string) []string {
	return append([]string{"--kafka-brokers", b.addr, "--kafka-topic", "out"}, more...)
}

// topic contains the records that were read from a topic. It is not safe for concurrent use.
type topic struct {
	t      *testing.T
	name   string
	client *kgo.Client
	rooms  map[string]*delivered // by key, which is the room
}

// delivered contains the records of one room.
type delivered struct {
	seqs   []uint64               // of first copies, in the order of the topic
	copies int                    // number of repeated records
	byID   map[string]*kgo.Record // first copies
}

// read returns a reader that starts at the oldest record of a topic.
func (b *broker) read(name string) *topic {
	b.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(b.addr), kgo.ConsumeTopics(name), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(client.Close)
	return &topic{t: b.t, name: name, client: client, rooms: make(map[string]*delivered)}
}

// of returns the records of a room.
func (tp *topic) of(room string) *delivered {
	d := tp.rooms[room]
	if d == nil {
		d = &delivered{byID: make(map[string]*kgo.Record)}
		tp.rooms[room] = d
	}
	return d
}

// until reads until every room has a record with its id in newest.
func (tp *topic) until(newest map[string]string) {
	tp.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	defer cancel()
	missing := func() string {
		for room, id := range newest {
			if tp.of(room).byID[id] == nil {
				return fmt.Sprintf("%s of %s, of which there are %d", id, room, len(tp.of(room).seqs))
			}
		}
		return ""
	}
	for missing() != "" {
		fetches := tp.client.PollFetches(ctx)
		if ctx.Err() != nil {
			tp.t.Fatalf("topic %s lacks, after %v, %s", tp.name, wait.Timeout, missing())
		}
		fetches.EachRecord(tp.take)
	}
}

// take adds a record. It checks the headers, and that repeated records are equal.
func (tp *topic) take(r *kgo.Record) {
	tp.t.Helper()
	d, id := tp.of(string(r.Key)), header(r, "id")
	if header(r, "room") != string(r.Key) || header(r, "kind") != "room" {
		tp.t.Errorf("a record has the key %s and the headers %s, want the same room in both", r.Key, r.Headers)
	}
	if first := d.byID[id]; first != nil {
		d.copies++
		if string(first.Value) != string(r.Value) || header(first, "event") != header(r, "event") {
			tp.t.Errorf("%s of %s is %s, and was %s before", id, r.Key, r.Value, first.Value)
		}
		return
	}
	d.byID[id] = r
	d.seqs = append(d.seqs, position(tp.t, id).Seq)
}

// complete checks that the first copies of a room's messages are in order, start with the first
// message, and have no hole.
func (tp *topic) complete(room string) {
	tp.t.Helper()
	for i, seq := range tp.of(room).seqs {
		if seq != uint64(i+1) {
			tp.t.Fatalf("%s: record %d of topic %s is message %d, want them in order", room, i+1, tp.name, seq)
		}
	}
}

// holds checks that the topic contains a message as its publisher received it in the answer.
func (tp *topic) holds(room, event string, r nodetest.Receipt) {
	tp.t.Helper()
	rec := tp.of(room).byID[r.ID]
	if rec == nil {
		tp.t.Errorf("%s: %s was accepted and is not in topic %s", room, r.ID, tp.name)
		return
	}
	if string(rec.Value) != string(r.Data) || header(rec, "event") != event {
		tp.t.Errorf("%s: %s is %s %s in topic %s, and was accepted as %s", room, r.ID, header(rec, "event"), rec.Value, tp.name, r.Data)
	}
}

func header(r *kgo.Record, key string) string {
	for _, h := range r.Headers {
		if h.Key == key {
			return string(h.Value)
		}
	}
	return ""
}

// kcat runs kcat, an independent client for Kafka, with this input. It returns the output.
func kcat(t *testing.T, input string, args ...string) string {
	t.Helper()
	path, err := exec.LookPath("kcat")
	if err != nil {
		t.Skip("kcat is not installed; it is Debian's package kcat")
	}
	cmd := proctest.Command(t, path, args...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("kcat %q: %v\n%s", args, err, out)
	}
	return string(out)
}
