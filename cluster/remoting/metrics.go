package remoting

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/persistence/metricset"
)

// Reasons why a stream of another node was refused or ended.
const (
	refusedHandshake   = "handshake"   // no TLS, no certificate, or one of another authority
	refusedCertificate = "certificate" // Config.Allow refused the node
	refusedAddress     = "address"     // the address belongs to no node, or to another one
	refusedMalformed   = "malformed"   // it does not start with a greeting
	refusedVersion     = "version"     // the nodes have no common version of the protocol
	refusedTarget      = "target"      // the service, or the node for a relay, is unknown
	refusedTooMany     = "crowded"     // too many new connections
	refusedPanic       = "panic"       // a message caused a panic
)

// Reasons why messages to other nodes were dropped.
const (
	droppedSize  = "size"  // larger than MaxMessage
	droppedQueue = "queue" // the queue is full
	droppedLost  = "lost"  // the stream has ended
)

// metrics are the metrics of a Remote.
type metrics struct {
	set *metricset.Set

	sent, received              prometheus.Counter
	sentBytes, receivedBytes    prometheus.Counter
	refused, dropped            *prometheus.CounterVec // by reason
	brokenOut, brokenIn, failed prometheus.Counter
	deadLetters                 prometheus.Counter
	relayed                     prometheus.Counter
}

func newMetrics(r prometheus.Registerer, waiting func() (messages, bytes int)) (*metrics, error) {
	set := metricset.New("remote")
	broken := set.CounterVec("streams_broken_total", "Streams that ended, by direction: out if this node opened them, in otherwise.", "direction")
	m := &metrics{
		set:           set,
		sent:          set.Counter("messages_sent_total", "Messages sent to other nodes."),
		received:      set.Counter("messages_received_total", "Messages received from other nodes."),
		sentBytes:     set.Counter("bytes_sent_total", "Bytes in messages sent to other nodes."),
		receivedBytes: set.Counter("bytes_received_total", "Bytes in messages received from other nodes."),
		refused:       set.CounterVec("refused_total", "Refused connections and streams of other nodes, by reason.", "reason"),
		dropped:       set.CounterVec("dropped_total", "Dropped messages to other nodes, by reason.", "reason"),
		brokenOut:     broken.WithLabelValues("out"),
		brokenIn:      broken.WithLabelValues("in"),
		failed:        set.Counter("dials_failed_total", "Failed attempts to reach another node."),
		relayed:       set.Counter("messages_relayed_total", "Chunks of data relayed between two other nodes that can't reach each other."),
		deadLetters:   set.Counter("dead_letters_total", "Received messages that nobody needed, for example late answers."),
	}
	set.Gauge("queue_messages", "Messages in the queues for other nodes.", func() float64 { n, _ := waiting(); return float64(n) })
	set.Gauge("queue_bytes", "Bytes in the queues for other nodes.", func() float64 { _, n := waiting(); return float64(n) })
	return m, set.Register(r)
}

func (m *metrics) refuse(reason string) { m.refused.WithLabelValues(reason).Inc() }

func (m *metrics) drop(reason string, messages int) {
	if messages > 0 {
		m.dropped.WithLabelValues(reason).Add(float64(messages))
	}
}
