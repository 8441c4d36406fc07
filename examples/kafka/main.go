// Command kafka sends an event every two seconds to all clients of the cluster and to Kafka. Its own
// consumer reads the events from Kafka and writes summaries.
package main

import (
	"context"
	"flag"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/cmd/serve"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/httpfront"
	"github.com/parlor-sse/parlor/persistence"
)

func main() {
	every := 2 * time.Second
	var background background
	rooms := newRooms()
	serve.Main(serve.Program{
		Name:   "kafka",
		About:  "Sends numbered events to clients and to Kafka, and summarizes them.",
		Listen: "localhost:3000",
		Data:   "./kafka-data",

		KafkaTopic: "events-topic",
		Kinds: []actors.Kind{{
			Name: counterKind, Private: true,
			New: func() any { return &counter{every: every, publish: rooms.publish} },
		}},
		Flags: func(fs *flag.FlagSet) {
			cli.Interval(fs, &every, "interval", "time between two events")
		},
		Tune:   background.addStatus,
		Routes: background.open,
		Started: func(ctx context.Context, n *serve.Node) error {
			rooms.open(n.Rooms())
			background.run(ctx, n)
			return nil
		},
	})
}

// background is the work of a node beside its rooms. The aggregation is nil without brokers.
type background struct{ aggregation *aggregation }

// addStatus adds the aggregation to the answer of GET /kafka/status.
func (b *background) addStatus(edge *httpfront.Config, _ *actors.Config) {
	node := edge.Kafka
	edge.Kafka = func() httpfront.KafkaStatus {
		status := node()
		status.Aggregation = current{}
		if b.aggregation != nil {
			status.Consumer, status.Aggregation = b.aggregation.connected(), b.aggregation.current()
		}
		return status
	}
}

// open opens the aggregation, if there are brokers. It returns no routes, but an error here ends
// the program.
func (b *background) open(n *serve.Node) ([]httpfront.Route, error) {
	cfg, topic, ok := n.Kafka()
	if !ok {
		return nil, nil
	}
	cfg.ClientID = "parlor-" + n.Name()
	var err error
	b.aggregation, err = openAggregation(cfg, topic)
	return nil, err
}

// run starts the counter, and runs the aggregation until ctx ends.
func (b *background) run(ctx context.Context, n *serve.Node) {
	var work sync.WaitGroup
	defer work.Wait()
	work.Go(func() { startCounter(ctx, n.Rooms(), n.Logger()) })
	if b.aggregation != nil {
		b.aggregation.run(ctx)
		b.aggregation.close()
	}
}

// rooms lets one room publish to another. A room may start before the program has the
// actors.System, so publish waits for it.
type rooms struct {
	system *actors.System // only valid after opened is closed
	opened chan struct{}
}

func newRooms() *rooms { return &rooms{opened: make(chan struct{})} }

// open sets the system. It must be called exactly once.
func (r *rooms) open(system *actors.System) {
	r.system = system
	close(r.opened)
}

func (r *rooms) publish(ctx context.Context, p actors.Publication) error {
	select {
	case <-r.opened:
	case <-ctx.Done():
		return ctx.Err()
	}
	_, err := r.system.Publish(ctx, p)
	return err
}

// startCounter starts the counter's room, and repeats this until it succeeds. All nodes do this,
// because the first request must come from one of them. Afterwards the room continues by itself, at
// any node.
func startCounter(ctx context.Context, system *actors.System, log *slog.Logger) {
	for {
		_, err := system.Call(ctx, actors.Call{
			Room:   persistence.RoomKey{Kind: counterKind, Name: counterRoom},
			Method: http.MethodPost, Target: "/start",
		})
		if err == nil {
			return
		}
		log.Debug("could not start the counter yet", "err", err)
		select {
		case <-ctx.Done():
			return
		case <-time.After(retryEvery):
		}
	}
}
