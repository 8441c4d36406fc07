package httpfront

import (
	"strconv"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/persistence/metricset"
)

// metrics are the metrics of the HTTP server.
type metrics struct {
	set *metricset.Set

	requests     *prometheus.CounterVec // route, code
	seconds      *prometheus.HistogramVec
	refusals     *prometheus.CounterVec // reason
	rejected     prometheus.Counter
	acceptErrors prometheus.Counter

	forgotten prometheus.Counter

	// Durable streams.
	appends  prometheus.Counter
	appended prometheus.Counter // bytes
	read     prometheus.Counter // bytes
	readers  atomic.Int64
}

// newMetrics returns the metrics, which are not registered yet.
func newMetrics() *metrics {
	set := metricset.New("http")
	m := &metrics{
		set:      set,
		requests: set.CounterVec("requests_total", "Answered requests, by route and status code.", "route", "code"),
		seconds: set.HistogramVec("request_seconds", "Time to answer a request after it was received, by route.",
			[]float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10}, "route"),
		refusals:     set.CounterVec("refused_total", "Refused requests, by the error code of the answer.", "reason"),
		rejected:     set.Counter("turned_away_total", "Connections closed on accept because the maximum number was open."),
		acceptErrors: set.Counter("accept_errors_total", "Failed attempts to accept a connection."),
		forgotten:    set.Counter("rates_forgotten_total", "Tokens, addresses and rooms whose publish rate is no longer tracked because there were too many."),
	}
	streams := metricset.New("durable")
	m.appends = streams.Counter("appends_total", "Accepted requests that append to durable streams, also repeated ones.")
	m.appended = streams.Counter("appended_bytes_total", "Bytes in these requests.")
	m.read = streams.Counter("read_bytes_total", "Bytes sent to readers of durable streams.")
	streams.Gauge("readers", "Open event streams of durable streams.", func() float64 { return float64(m.readers.Load()) })
	set.Include(streams)
	return m
}

// request counts an answer.
func (m *metrics) request(route string, code int, took time.Duration) {
	m.requests.WithLabelValues(route, strconv.Itoa(code)).Inc()
	m.seconds.WithLabelValues(route).Observe(took.Seconds())
}

// refused counts a refusal, also that of a stream which is told to reconnect.
func (m *metrics) refused(reason string) { m.refusals.WithLabelValues(reason).Inc() }
