// Package metricset is for Parlor's own use: it creates the Prometheus metrics of one subsystem, and
// registers and unregisters them together.
package metricset

import (
	"errors"
	"fmt"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
)

// Set is the metrics of one subsystem. They are registered together: either all of them, or none.
// They also count while they are not registered.
//
// One goroutine adds the metrics before it registers them. Register and Unregister may be called
// from any goroutine.
type Set struct {
	subsystem string
	labels    prometheus.Labels
	all       []prometheus.Collector

	mu         sync.Mutex
	registerer prometheus.Registerer // guarded by mu; nil: not registered
}

// New returns an empty set. The names of its metrics are parlor_<subsystem>_<name>.
func New(subsystem string) *Set { return NewLabelled(subsystem, nil) }

// NewLabelled returns an empty set whose metrics all have the given labels. It is for subsystems
// that exist several times in a process.
func NewLabelled(subsystem string, labels prometheus.Labels) *Set {
	return &Set{subsystem: subsystem, labels: labels}
}

// Add adds collectors that the caller has created. They keep their names.
func (s *Set) Add(c ...prometheus.Collector) { s.all = append(s.all, c...) }

// Include adds all metrics that another set has at this moment. The other set must not be
// registered itself.
func (s *Set) Include(other *Set) { s.Add(other.all...) }

// Register registers the metrics with r. If r is nil, it does nothing. After an error, none of the
// metrics is registered; the usual reason is that a name is already in use. Before a set can be
// registered again, it must be unregistered.
func (s *Set) Register(r prometheus.Registerer) error {
	if r == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.registerer != nil {
		return errors.New("register metrics: they are registered already")
	}
	for i, c := range s.all {
		if err := r.Register(c); err != nil {
			unregister(r, s.all[:i])
			return fmt.Errorf("register metrics: %w", err)
		}
	}
	s.registerer = r
	return nil
}

// Unregister unregisters the metrics if they are registered. It may be called several times.
func (s *Set) Unregister() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.registerer != nil {
		unregister(s.registerer, s.all)
		s.registerer = nil
	}
}

func unregister(r prometheus.Registerer, all []prometheus.Collector) {
	for _, c := range all {
		r.Unregister(c)
	}
}

// Counter adds a counter.
func (s *Set) Counter(name, help string) prometheus.Counter {
	return added(s, prometheus.NewCounter(prometheus.CounterOpts(s.opts(name, help))))
}

// CounterVec adds a counter for each combination of label values that is used.
func (s *Set) CounterVec(name, help string, labels ...string) *prometheus.CounterVec {
	return added(s, prometheus.NewCounterVec(prometheus.CounterOpts(s.opts(name, help)), labels))
}

// CounterFunc adds a counter whose value is stored elsewhere. value is called at each scrape, from
// any goroutine. Its result must never fall.
func (s *Set) CounterFunc(name, help string, value func() float64) {
	s.Add(prometheus.NewCounterFunc(prometheus.CounterOpts(s.opts(name, help)), value))
}

// Gauge adds a value that may rise and fall. value is called at each scrape, from any goroutine.
func (s *Set) Gauge(name, help string, value func() float64) {
	s.Add(prometheus.NewGaugeFunc(prometheus.GaugeOpts(s.opts(name, help)), value))
}

// Flag adds a gauge that is 1 while value returns true, and otherwise 0.
func (s *Set) Flag(name, help string, value func() bool) {
	s.Gauge(name, help, func() float64 {
		if value() {
			return 1
		}
		return 0
	})
}

// Histogram adds a histogram. The buckets are upper bounds, in ascending order.
func (s *Set) Histogram(name, help string, buckets []float64) prometheus.Histogram {
	return added(s, prometheus.NewHistogram(s.histogramOpts(name, help, buckets)))
}

// HistogramVec adds a histogram for each combination of label values that is used.
func (s *Set) HistogramVec(name, help string, buckets []float64, labels ...string) *prometheus.HistogramVec {
	return added(s, prometheus.NewHistogramVec(s.histogramOpts(name, help, buckets), labels))
}

func (s *Set) opts(name, help string) prometheus.Opts {
	return prometheus.Opts{Namespace: "parlor", Subsystem: s.subsystem, Name: name, Help: help, ConstLabels: s.labels}
}

func (s *Set) histogramOpts(name, help string, buckets []float64) prometheus.HistogramOpts {
	return prometheus.HistogramOpts{
		Namespace: "parlor", Subsystem: s.subsystem, Name: name, Help: help, ConstLabels: s.labels, Buckets: buckets,
	}
}

// added adds the metric to the set and returns it.
func added[C prometheus.Collector](s *Set, c C) C {
	s.Add(c)
	return c
}
