package replica

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/persistence/metricset"
	"github.com/parlor-sse/parlor/persistence/replication"
)

type metrics struct {
	set *metricset.Set

	owned     prometheus.Counter
	deposed   *prometheus.CounterVec
	refused   *prometheus.CounterVec
	quorum    prometheus.Histogram
	damaged   prometheus.Counter
	overflow  prometheus.Counter
	forgotten prometheus.Counter
	noMemory  prometheus.Counter
}

func newMetrics(reg prometheus.Registerer, s *Set) (*metrics, error) {
	set := metricset.New("replica")
	m := &metrics{
		set:       set,
		owned:     set.Counter("owned_total", "Times that this node became the owner of a room."),
		deposed:   set.CounterVec("deposed_total", "Times that this node stopped owning a room, or failed to become its owner, by reason.", "reason"),
		refused:   set.CounterVec("refused_total", "Messages between replicas refused because their epoch or ring is too old, by reason.", "reason"),
		damaged:   set.Counter("damaged_total", "Replicas found damaged on this node's disk."),
		overflow:  set.Counter("overflow_total", "Messages dropped because too many waited for a replica to be read from disk."),
		forgotten: set.Counter("forgotten_total", "Replicas deleted because other nodes hold the room now."),
		noMemory:  set.Counter("no_memory_total", "Replicas not read from disk because rooms have reached their memory limit."),
		quorum: set.Histogram("quorum_seconds", "Time from the proposal of a turn to its commit by a quorum.",
			prometheus.ExponentialBuckets(0.00025, 2, 16)),
	}
	set.Gauge("awake", "Replicas in memory.", func() float64 { return float64(s.count()) })
	set.Gauge("rooms_behind", "Rooms of this node that have a replica which lacks the newest turns.", s.countBehind)
	set.Gauge("memory_bytes", "Memory that rooms use.", func() float64 { return float64(s.cfg.Budget.Used()) })
	return m, set.Register(reg)
}

// countBehind counts the rooms of this node that have a replica which lacks the newest turns.
func (s *Set) countBehind() (rooms float64) {
	s.each(func(r *replica) {
		if r.owner != nil && r.core != nil && !r.core.CaughtUp() {
			rooms++
		}
	})
	return rooms
}

// refuse counts a message that this node refuses.
func (m *metrics) refuse(r replication.Refuse) {
	reason := "epoch"
	if r.Ballot.Ring < r.Ring {
		reason = "ring"
	}
	m.refused.WithLabelValues(reason).Inc()
}
