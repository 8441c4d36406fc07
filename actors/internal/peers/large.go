package peers

import (
	"sync"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/cluster/remoting"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/metricset"
)

// maxLarge is how many large messages may wait for one node. They share their data with the replicas
// here.
const maxLarge = 64

// largeSender sends large messages between replicas, one at a time to each node. Replicas send
// while they hold locks. So largeSender also encodes the messages, which takes time.
//
// For each room and node only one message waits. A newer one replaces it. While a message is being
// sent, others about the same room are dropped, because a message that is replaced again and again
// would never arrive. Replicas send again what is missing.
type largeSender struct {
	peers   *Peers
	metrics *largeMetrics
	work    sync.WaitGroup

	mu     sync.Mutex
	closed bool                   // guarded by mu
	nodes  map[string]*largeQueue // guarded by mu; by node, while something is being sent
}

// largeQueue has the large messages for one node.
type largeQueue struct {
	sending persistence.RoomKey
	waiting []aboutRoom // oldest first
}

func newLargeSender(p *Peers) *largeSender {
	return &largeSender{peers: p, metrics: newLargeMetrics(), nodes: make(map[string]*largeQueue)}
}

func (l *largeSender) send(node string, m aboutRoom) {
	l.mu.Lock()
	defer l.mu.Unlock()
	q := l.nodes[node]
	switch {
	case l.closed:
	case q == nil:
		q = &largeQueue{waiting: []aboutRoom{m}}
		l.nodes[node] = q
		l.work.Go(func() { l.run(node, q) })
	case q.sending == m.room:
		l.metrics.refused.WithLabelValues("under_way").Inc()
	default:
		l.queueLocked(q, m)
	}
}

func (l *largeSender) queueLocked(q *largeQueue, m aboutRoom) {
	for i := range q.waiting {
		if q.waiting[i].room == m.room {
			q.waiting[i] = m
			l.metrics.replaced.Inc()
			return
		}
	}
	if len(q.waiting) >= maxLarge {
		l.peers.cfg.Metrics.LargeDropped.Inc()
		return
	}
	q.waiting = append(q.waiting, m)
}

// run sends the messages that wait for a node. If the stream ends, all of them are lost.
func (l *largeSender) run(node string, q *largeQueue) {
	for {
		m, ok := l.next(node, q)
		if !ok {
			return
		}
		p := m.encode()
		if !l.peers.remote.To(node, largeService).Pass(p) {
			l.lose(q)
			continue
		}
		l.metrics.carried.Inc()
		l.metrics.sentBytes.Add(float64(len(p.Payload)))
	}
}

// next returns the message to send now, or false if there is none.
func (l *largeSender) next(node string, q *largeQueue) (aboutRoom, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(q.waiting) == 0 || l.closed {
		delete(l.nodes, node)
		return aboutRoom{}, false
	}
	m := q.waiting[0]
	q.waiting[0] = aboutRoom{}
	q.waiting, q.sending = q.waiting[1:], m.room
	return m, true
}

func (l *largeSender) lose(q *largeQueue) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.metrics.lost.WithLabelValues("out", "stream").Add(float64(len(q.waiting) + 1))
	q.waiting = nil
}

// close waits until nothing is being sent any more. The remote has to be closed first.
func (l *largeSender) close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.work.Wait()
	l.metrics.set.Unregister()
}

// arrived counts a large message from another node.
func (l *largeSender) arrived(m remoting.Message) {
	l.metrics.delivered.Inc()
	l.metrics.receivedBytes.Add(float64(len(m.Payload)))
}

// largeMetrics count large messages.
type largeMetrics struct {
	set *metricset.Set

	carried, sentBytes, replaced prometheus.Counter
	delivered, receivedBytes     prometheus.Counter
	refused, lost                *prometheus.CounterVec
}

func newLargeMetrics() *largeMetrics {
	set := metricset.New("bulk")
	return &largeMetrics{
		set:           set,
		carried:       set.Counter("carried_total", "Large messages between replicas that were sent."),
		sentBytes:     set.Counter("sent_bytes_total", "Bytes of the large messages sent."),
		replaced:      set.Counter("replaced_total", "Large messages replaced by a newer one about the same room before they were sent."),
		delivered:     set.Counter("delivered_total", "Large messages of other nodes that arrived."),
		receivedBytes: set.Counter("received_bytes_total", "Bytes of the large messages that arrived."),
		refused:       set.CounterVec("refused_total", "Large messages that were not sent, by reason.", "reason"),
		lost:          set.CounterVec("given_up_total", "Large messages lost on their way, by end and reason.", "end", "reason"),
	}
}
