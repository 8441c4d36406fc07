package client

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

const (
	// publishInterval is the interval at which the messages that are due are sent.
	publishInterval = 5 * time.Millisecond
	// maxWaiting is how many messages of one room may wait for an answer. Beyond that, new messages
	// are skipped and counted.
	maxWaiting = 256
)

// Publishers publish to all rooms at a constant rate. They do not wait for answers, so a slow node
// delays only the messages that were sent to it.
type Publishers struct {
	*Cluster
	rooms   []string
	stopped atomic.Bool
	skipped chan uint64 // gets the result of run

	mu     sync.Mutex
	newest map[string]uint64 // guarded by mu; the greatest acknowledged seq of each room
}

// StartPublishers starts to publish rate messages per second, in all rooms together. The share keyed
// of them, from 0 to 1, has an Idempotency-Key.
func (c *Cluster) StartPublishers(rooms []string, rate, keyed float64) *Publishers {
	p := &Publishers{Cluster: c, rooms: rooms, skipped: make(chan uint64, 1), newest: make(map[string]uint64)}
	c.clients.Go(func() { p.skipped <- p.run(rate, keyed) })
	return p
}

// Stop creates no more messages, and waits until the others are acknowledged or no longer retried.
// It returns how many messages were skipped because too many were waiting. Call it only once.
func (p *Publishers) Stop() (skipped uint64) {
	p.stopped.Store(true)
	return <-p.skipped
}

func (p *Publishers) run(rate, keyed float64) (skipped uint64) {
	waiting := make([]errgroup.Group, len(p.rooms))
	for i := range waiting {
		waiting[i].SetLimit(maxWaiting)
		defer waiting[i].Wait()
	}
	began, number := time.Now(), 1
	for !p.stopped.Load() && nodes.Pause(p.ctx, publishInterval) == nil {
		for due := int(time.Since(began).Seconds() * rate); number <= due; number++ {
			// The rooms take turns. So if a room has a long pause between messages, the cluster has
			// caused it.
			i, rng := number%len(p.rooms), p.random(number)
			m := newMessage(rng, fmt.Sprintf("%x-%d", p.seed, number), p.rooms[i], rng.Float64() < keyed)
			if !waiting[i].TryGo(func() error { p.publish(m, rng); return nil }) {
				skipped++
			}
		}
	}
	return skipped
}

// Probe publishes one message to each room, all at the same time, and records a failure for each room
// that does not accept it. It may be called once, also after Stop.
func (p *Publishers) Probe() {
	var work sync.WaitGroup
	for i, room := range p.rooms {
		work.Go(func() {
			rng := p.random(i)
			if !p.publish(newMessage(rng, fmt.Sprintf("%x-probe-%d", p.seed, i), room, true), rng) {
				p.recorder.Fail("room %s accepts no messages", room)
			}
		})
	}
	work.Wait()
}

// publish sends a message until it is accepted or must not be retried.
func (p *Publishers) publish(m message, rng *rand.Rand) (accepted bool) {
	ctx, cancel := context.WithTimeout(p.ctx, retryTimeout)
	defer cancel()
	var last history.Publish
	p.retry(ctx, rng, func(ctx context.Context, node Node) bool {
		last = p.attempt(ctx, node, m)
		return last.Outcome == history.OK || !shouldRetry(last)
	})
	if last.Outcome != history.OK {
		return false
	}
	p.remember(m.room, last.ID)
	id, _ := history.Position(last.ID)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.newest[m.room] = max(p.newest[m.room], id.Seq)
	return true
}

// attempt makes one attempt to publish m at a node, records it and returns it.
func (p *Publishers) attempt(ctx context.Context, node Node, m message) history.Publish {
	entry := history.Publish{UUID: m.uuid, Room: m.room, Node: node.Name, Keyed: m.keyed, SHA: m.sha, Call: p.recorder.Now()}
	query, key := url.Values{"room": {m.room}}, ""
	if m.event != "" {
		query.Set("event", m.event)
	}
	if m.keyed {
		key = m.uuid
	}
	var receipt nodes.Receipt
	a, err := node.Ask(ctx, http.MethodPost, "/broadcast?"+query.Encode(), key, string(m.body))
	if err == nil {
		err = json.Unmarshal(a.Body, &receipt)
	}
	entry.Return, entry.Outcome, entry.Status, entry.Code = p.recorder.Now(), outcomeOf(a, err), a.Status, a.Code()
	entry.ID, entry.Replicas, entry.Duplicate = receipt.ID, receipt.Replicas, receipt.Duplicate
	p.recorder.Record(entry)
	return entry
}

// shouldRetry reports whether a message should be retried. It returns false if the answer would be the
// same, or if the message might then be published twice.
func shouldRetry(attempt history.Publish) bool {
	switch attempt.Outcome {
	case history.Unsent:
		return true
	case history.Refused:
		return attempt.Status >= http.StatusInternalServerError || attempt.Status == http.StatusTooManyRequests
	}
	return attempt.Keyed
}

// Newest returns the greatest acknowledged seq of each room.
func (p *Publishers) Newest() map[string]uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return maps.Clone(p.newest)
}

// message is a message to publish.
type message struct {
	uuid, room string
	event      string // value of ?event=; empty for the server's default
	keyed      bool   // sent with the UUID as Idempotency-Key
	body       []byte
	sha        string // Digest of what must be delivered; empty if the server adds a timestamp
}

// defaultEvent is the event name of messages that are published without one.
const defaultEvent = "broadcast"

// maxPad is the maximum number of bytes that are added to make a message longer.
const maxPad = 300

// newMessage returns a new message. Half of the messages contain a timestamp. The server must
// deliver these byte for byte as they were sent.
func newMessage(rng *rand.Rand, uuid, room string, keyed bool) message {
	m := message{uuid: uuid, room: room, keyed: keyed}
	event := defaultEvent
	if rng.IntN(4) == 0 {
		m.event, event = "note", "note"
	}
	pad := strings.Repeat("x", rng.IntN(maxPad+1))
	if rng.IntN(2) == 0 {
		m.body = fmt.Appendf(nil, `{"uuid":%q,"pad":%q}`, uuid, pad)
		return m
	}
	now := time.Now().UTC().Format("2006-01-02T15:04:05.000Z")
	m.body = fmt.Appendf(nil, `{"uuid":%q,"pad":%q,"timestamp":%q}`, uuid, pad, now)
	m.sha = history.Digest(event, m.body)
	return m
}
