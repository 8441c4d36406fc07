package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/faults/internal/broker"
	"github.com/parlor-sse/parlor/cmd/faults/internal/client"
	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/cmd/faults/internal/network"
	"github.com/parlor-sse/parlor/cmd/faults/internal/report"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

const (
	// warmUp is how long clients work before the fault, and coolDown how long they work after the
	// cluster has recovered.
	warmUp   = 3 * time.Second
	coolDown = 5 * time.Second

	runTimeout     = 10 * time.Minute // for a whole run
	clusterTimeout = time.Minute      // until the cluster is complete, at the start and after a fault
	catchUpTimeout = 30 * time.Second // until the streams have received everything
	brokerTimeout  = 2 * time.Minute  // until the broker has; the pauses between retries grow

	// keyed is the share of messages that have an Idempotency-Key.
	keyed = 0.8
)

// run is one run: a cluster, its clients and a fault. Only one goroutine uses it.
type run struct {
	options     // with the seed and the directory of this run
	fault       fault
	net         network.Network
	rand        *rand.Rand
	roomNames   []string
	streamNames []string // of the durable streams
	recorder    *history.Recorder

	nodes    []*node         // running or not; the index is the number of the host
	broker   *broker.Broker  // nil if the nodes use none
	cluster  *client.Cluster // the nodes that clients know
	observer *client.Observer
	durable  *client.Streams
	effect   effect // of the fault, once it is caused
}

// runFault makes one run in o.dir and checks its history. All processes have ended when it returns.
func runFault(ctx context.Context, o options, f fault, net network.Network) (report.Row, error) {
	ctx, cancel := context.WithTimeout(ctx, runTimeout)
	defer cancel()
	if err := os.MkdirAll(o.dir, 0o755); err != nil {
		return report.Row{}, err
	}
	file, err := os.Create(filepath.Join(o.dir, history.FileName))
	if err != nil {
		return report.Row{}, err
	}
	// A short history causes gaps early. A long one leaves more on the disks to compare.
	o.history = cmp.Or(o.history, []int{10, 200}[o.seed%2])
	r := &run{
		options: o, fault: f, net: net, rand: rand.New(rand.NewPCG(o.seed, 0)),
		roomNames: numbered("room", o.rooms), streamNames: numbered("stream", o.streams), recorder: history.NewRecorder(file),
	}
	if err := errors.Join(r.runNodes(ctx), r.recorder.Close()); err != nil {
		return report.Row{}, err
	}
	return checkHistory(file.Name())
}

// numbered returns the names prefix0, prefix1 and so on.
func numbered(prefix string, count int) (all []string) {
	for i := range count {
		all = append(all, fmt.Sprint(prefix, i))
	}
	return all
}

// runNodes starts the nodes, runs the clients, and then records what the disks hold.
func (r *run) runNodes(ctx context.Context) (err error) {
	if r.kafka || r.fault.needs.has(needsBroker) {
		if r.broker, err = broker.Open(r.net.Address(network.Runner), filepath.Join(r.dir, "broker"), r.recorder); err != nil {
			return err
		}
		defer r.broker.Close()
	}
	if _, err := r.addNodes(ctx, r.size); err != nil {
		return err
	}
	defer func() {
		nodes.KillAll(r.nodes...)
		r.unmountDisks()
		_ = r.net.Heal() // a run that failed may have left links cut
	}()
	if err := r.mountDisks(ctx); err != nil {
		return err
	}
	if err := nodes.StartAll(ctx, r.nodes...); err != nil {
		return err
	}
	if err := r.runClients(ctx); err != nil {
		return err
	}
	r.collect(ctx)
	if r.effect.afterwards != nil {
		r.expect(r.effect.afterwards())
		r.cluster.Close()
	}
	return context.Cause(ctx)
}

// runClients lets the clients work before, during and after the fault. Then it waits until every
// room and every stream works again. What does not is recorded for the checker, and is not an error.
func (r *run) runClients(ctx context.Context) error {
	rate := r.rate / float64(r.divisor())
	r.recorder.Record(history.Run{
		Fault: r.fault.name, Seed: r.seed, Began: time.Now().Format(time.RFC3339), Network: r.net.String(), Nodes: names(r.nodes...),
		Replicas: min(r.replicas, r.size), History: r.history, Rooms: r.roomNames, Streams: r.streamNames, Rate: rate, Broker: r.broker != nil,
	})
	r.cluster = client.NewCluster(ctx, r.seed, r.recorder, r.nodes)
	defer r.cluster.Close()
	r.observer = r.cluster.StartObserver(r.roomNames)
	subscribers := r.cluster.StartSubscribers(r.roomNames, r.subscribers)
	if !r.awaitCluster(ctx, "at the start") {
		return errors.Join(errors.New("the nodes do not form a cluster"), r.observer.CheckCluster(ctx))
	}
	publishers := r.cluster.StartPublishers(r.roomNames, rate, keyed)
	r.durable = r.cluster.StartStreams(r.streamNames)
	r.recorder.Phase(history.Loading)

	if err := r.causeFault(ctx); err != nil {
		return err
	}
	r.recorder.Phase(history.Healed)
	if r.awaitCluster(ctx, "after the fault") {
		r.recorder.Phase(history.Agreed)
	}
	cooled := time.Now().Add(coolDown)
	if r.effect.healed != nil {
		r.expect(r.effect.healed())
	}
	if err := nodes.Pause(ctx, time.Until(cooled)); err != nil {
		return err
	}

	r.recorder.Phase(history.Stopped)
	skipped := publishers.Stop()
	r.recorder.Record(history.Phase{Name: history.Probing, Time: r.recorder.Now(), Skipped: skipped})
	publishers.Probe()
	r.durable.Finish()
	subscribers.StayConnected()
	newest := publishers.Newest()
	r.await(ctx, catchUpTimeout, "subscribers and readers have everything", func() error {
		if behind := subscribers.Behind(newest) + r.durable.Behind(); behind > 0 {
			return fmt.Errorf("%d are behind", behind)
		}
		return nil
	})
	if r.broker != nil {
		r.await(ctx, brokerTimeout, "the broker has everything", func() error { return r.broker.CheckReceived(newest) })
	}
	r.awaitCluster(ctx, "at the end")
	r.await(ctx, catchUpTimeout, "all replicas have everything", func() error { return r.checkReplicas(ctx) })
	r.recorder.Phase(history.Ended)
	return context.Cause(ctx)
}

// causeFault causes the fault, waits, and undoes it.
func (r *run) causeFault(ctx context.Context) error {
	divisor := time.Duration(r.divisor())
	if err := nodes.Pause(ctx, warmUp/divisor); err != nil {
		return err
	}
	e, err := r.fault.inject(r, ctx)
	if err != nil {
		return fmt.Errorf("inject %s: %w", r.fault.name, err)
	}
	r.effect = e
	entry := history.Fault{Name: r.fault.name, Start: r.recorder.Now(), Nodes: e.nodes, Isolated: e.isolated, Working: e.working, Note: e.note}
	if slices.Contains(neverShortened, r.fault.name) {
		divisor = 1
	}
	err = nodes.Pause(ctx, cmp.Or(r.duration, r.fault.duration/divisor))
	entry.End = r.recorder.Now()
	r.recorder.Record(entry)
	if e.undo != nil { // also after an interrupt: a node with a frozen disk can't be killed
		err = cmp.Or(err, e.undo())
	}
	if err != nil {
		return fmt.Errorf("undo %s: %w", r.fault.name, err)
	}
	return nil
}

// expect records a failure unless err is nil. The run goes on, because the checker may explain it.
func (r *run) expect(err error) {
	if err != nil {
		r.recorder.Fail("%v", err)
	}
}

// await waits until check returns nil. After the timeout it records a failure and returns false.
func (r *run) await(ctx context.Context, timeout time.Duration, step string, check func() error) bool {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := wait.Poll(ctx, step, check)
	if err != nil {
		r.recorder.Fail("waited %v until %v", timeout, err)
	}
	return err == nil
}

// collect kills all nodes at once, and records what the disks hold. If one disk can't be read, the
// disks are not checked: messages that are only on that disk would look lost.
func (r *run) collect(ctx context.Context) {
	nodes.KillAll(r.nodes...)
	err := nodes.All(r.nodes, func(n *node) error {
		replicas, err := readReplicas(ctx, n, r.roomNames)
		for _, replica := range replicas {
			r.recorder.Record(replica)
		}
		return err
	})
	if err != nil {
		r.recorder.Fail("%v", err)
		return
	}
	r.recorder.Phase(history.Collected)
}
