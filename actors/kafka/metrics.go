package kafka

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence/metricset"
)

// producerMetrics are the metrics of a Producer.
type producerMetrics struct {
	set      *metricset.Set
	produced prometheus.Counter
	oversize prometheus.Counter
	busy     prometheus.Counter
	failed   *prometheus.CounterVec
}

func newProducerMetrics(r prometheus.Registerer, p *Producer) (*producerMetrics, error) {
	set := metricset.New("kafka")
	m := &producerMetrics{
		set:      set,
		produced: set.Counter("produced_total", "Messages delivered to Kafka."),
		oversize: set.Counter("oversize_total", "Messages delivered to Kafka without their value, because they are too large for the topic."),
		busy:     set.Counter("busy_total", "Deliveries to Kafka that had to wait because the buffer was full."),
		failed:   set.CounterVec("failed_total", "Deliveries to Kafka that failed, to be repeated by their rooms, by reason.", "reason"),
	}
	set.Gauge("buffered", "Messages on their way to Kafka.", func() float64 { n, _ := p.buffered(); return float64(n) })
	set.Gauge("buffered_bytes", "Bytes on their way to Kafka.", func() float64 { _, n := p.buffered(); return float64(n) })
	set.Flag("connected", "1 while brokers answer the producer, else 0.", p.pulse.Connected)
	return m, set.Register(r)
}

// refuse counts a delivery that was refused before anything was sent.
func (m *producerMetrics) refuse(err error) {
	if errors.Is(err, actors.ErrSinkBusy) {
		m.busy.Inc()
		return
	}
	m.fail(err)
}

// fail counts a delivery that failed.
func (m *producerMetrics) fail(err error) {
	reason := "broker"
	for name, target := range map[string]error{
		"unsettled": ErrUnsettled, "timeout": ErrTimeout, "closed": ErrClosed,
	} {
		if errors.Is(err, target) {
			reason = name
		}
	}
	m.failed.WithLabelValues(reason).Inc()
}

// consumerMetrics are the metrics of a Consumer.
type consumerMetrics struct {
	set         *metricset.Set
	consumed    prometheus.Counter
	repeated    prometheus.Counter
	retried     prometheus.Counter
	uncommitted prometheus.Counter
	skipped     *prometheus.CounterVec
}

func newConsumerMetrics(r prometheus.Registerer, c *Consumer) (*consumerMetrics, error) {
	set := metricset.New("kafka")
	m := &consumerMetrics{
		set:         set,
		consumed:    set.Counter("consumed_total", "Records from Kafka whose messages were accepted."),
		repeated:    set.Counter("repeated_total", "Consumed records from Kafka that their rooms had accepted before."),
		retried:     set.Counter("consume_retried_total", "Attempts to publish a record from Kafka that failed and are repeated."),
		uncommitted: set.Counter("uncommitted_total", "Commits of offsets that failed."),
		skipped:     set.CounterVec("skipped_total", "Records from Kafka that can't be published, by reason.", "reason"),
	}
	set.Flag("consumer_connected", "1 while brokers answer the consumer, else 0.", c.pulse.Connected)
	return m, set.Register(r)
}
