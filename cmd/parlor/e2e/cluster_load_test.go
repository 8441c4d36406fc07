package e2e_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// loadPace is the time between two messages of one publisher. With it, all publishers of a cluster
// together need several seconds to fill a history, so a client that reconnects in time gets no gap.
const loadPace = 40 * time.Millisecond

// load is a group of publishers that publish until end is called. For each node that ran at the
// start there are two: one uses Idempotency-Keys, and the other does not.
type load struct {
	room, name string
	targets    []*nodetest.Node
	stop       chan struct{}
	work       sync.WaitGroup
	done       atomic.Int64 // number of accepted messages

	mu   sync.Mutex
	sent []publication // guarded by mu
}

// startLoad starts a load on a room. The name is part of its messages, to distinguish them from
// others.
func startLoad(c *nodetest.Cluster, room, name string) *load {
	c.T.Helper()
	l := &load{
		room: room, name: name, targets: c.Nodes, stop: make(chan struct{}),
	}
	for i := range c.Serving() {
		for _, keyed := range []bool{true, false} {
			l.work.Go(func() { l.publisher(i, keyed) })
		}
	}
	c.T.Cleanup(func() { l.end() })
	return l
}

// end stops the load and returns everything that was sent. It may be called several times.
func (l *load) end() []publication {
	select {
	case <-l.stop:
	default:
		close(l.stop)
	}
	l.work.Wait()
	return l.sent
}

// waitForMore waits until that many more messages are accepted.
func (l *load) waitForMore(t *testing.T, more int64) {
	t.Helper()
	goal := l.done.Load() + more
	wait.Until(t, fmt.Sprintf("%d more publishes to %s are answered", more, l.room), func() bool { return l.done.Load() >= goal })
}

func (l *load) publisher(at int, keyed bool) {
	pace := loadPace
	if proctest.Race { // the nodes need time for more than this load
		pace *= 2
	}
	tick := time.NewTicker(pace)
	defer tick.Stop()
	for i := 0; ; i++ {
		select {
		case <-l.stop:
			return
		case <-tick.C:
		}
		key := fmt.Sprintf("%s-%d-%v-%d", l.name, at, keyed, i)
		p := l.deliver(at, keyed, publication{key: key, body: fmt.Sprintf(`{"key":%q}`, key)})
		if p.answer.ID != "" {
			l.done.Add(1)
		}
		l.mu.Lock()
		l.sent = append(l.sent, p)
		l.mu.Unlock()
	}
}

// deliver sends a message to a node, or to the next one if that node is unavailable. It repeats a
// message with a key until there is an answer. It repeats a message without a key only while no
// node can have received it.
func (l *load) deliver(at int, keyed bool, p publication) publication {
	key := ""
	if keyed {
		key = p.key
	}
	tick := time.NewTicker(loadPace)
	defer tick.Stop()
	lost := false // the outcome of an attempt is unknown
	for deadline := time.Now().Add(wait.Timeout); ; at++ {
		node := l.targets[at%len(l.targets)]
		ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout/2)
		answer, err := node.Client.Publish(ctx, "room="+l.room, key, p.body)
		cancel()
		var no *nodetest.Refusal
		switch {
		case err == nil:
			p.answer, p.refused = answer, nil
			return p
		case errors.Is(err, syscall.ECONNREFUSED):
		case errors.As(err, &no) && no.Outcome == "not_accepted":
			p.refused, p.failed = no, append(p.failed, node.Name+": "+err.Error())
		case errors.As(err, &no):
			lost, p.failed = true, append(p.failed, node.Name+": "+err.Error())
		default:
			lost, p.cuts = true, p.cuts+1
		}
		if lost {
			p.refused = nil
		}
		if time.Now().After(deadline) || !keyed && len(p.failed)+p.cuts > 0 {
			return p
		}
		select {
		case <-tick.C:
		case <-l.stop:
			if keyed && (p.refused != nil || !lost) {
				return p
			}
			// The message may have been accepted, so continue until the outcome is known.
		}
	}
}

// summarize describes the outcomes of the messages of a load.
func summarize(sent []publication) string {
	var answered, refused, unknown, cuts int
	failed := make(map[string]int)
	for _, p := range sent {
		switch {
		case p.answer.ID != "":
			answered++
		case p.refused != nil:
			refused++
		default:
			unknown++
		}
		cuts += p.cuts
		for _, what := range p.failed {
			failed[what]++
		}
	}
	return fmt.Sprintf("%d answered, %d refused, %d of unknown outcome; %d attempts were cut off, failed: %v", answered, refused, unknown, cuts, failed)
}

// finish stops the load, waits until the readers have all messages of its room, and checks them.
func (l *load) finish(c *nodetest.Cluster, readers ...*follower) (last nodetest.Receipt) {
	c.T.Helper()
	sent := l.end()
	c.T.Log(summarize(sent))
	last = c.Any().Publish(l.room, `{"key":"last"}`)
	for _, r := range readers {
		r.waitFor(map[string]string{l.room: last.ID})
	}
	checkDelivery(c, l.room, sent, readers)
	return last
}
