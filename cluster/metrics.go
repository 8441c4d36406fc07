package cluster

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/persistence/metricset"
)

// metrics are the metrics of the cluster.
type metrics struct {
	set *metricset.Set

	changes    *prometheus.CounterVec
	leaders    prometheus.Counter
	suspicions prometheus.Counter
	crashes    prometheus.Counter
	tooMany    prometheus.Counter
	refused    *prometheus.CounterVec
	control    *prometheus.CounterVec
}

func newMetrics(c *Cluster) *metrics {
	set := metricset.New("cluster")
	m := &metrics{
		set:        set,
		changes:    set.CounterVec("changes_total", "Changes of the cluster that this node made as leader, by reason.", "reason"),
		leaders:    set.Counter("leader_changes_total", "Number of times that this node saw a new leader."),
		suspicions: set.Counter("suspicions_total", "Broken connections to other nodes."),
		crashes:    set.Counter("crash_proofs_total", "Crashes of other nodes that this node has confirmed."),
		tooMany:    set.Counter("ring_changes_refused_total", "Ring changes that had to wait because rooms still had to move after earlier ones."),
		refused:    set.CounterVec("refused_joins_total", "Refused nodes, by reason.", "reason"),
		control:    set.CounterVec("control_refused_total", "Refused connections and requests for cluster control, by reason.", "reason"),
	}
	set.Flag("quorate", "1 if this node is in contact with most voting nodes, else 0.", c.Quorate)
	ofView := func(name, help string, value func(*View) int) {
		set.Gauge(name, help, func() float64 {
			if v := c.View(); v != nil {
				return float64(value(v))
			}
			return 0
		})
	}
	ofView("replicas", "Replicas that each room should have.", func(v *View) int { return v.Replicas })
	ofView("room_members", "Members of the ring with replicas of rooms.", func(v *View) int { return len(v.Holders()) })
	ofView("ring_version", "Version of the current ring.", func(v *View) int { return int(v.Ring().Version()) })
	ofView("rings_unretired", "Rings that are in use, including older ones whose rooms have not moved yet.", func(v *View) int { return len(v.Rings) })
	ofView("handover_pending", "Members of the current ring that still have rooms to hand over.", (*View).pending)
	ofView("seats_vacant", "Nodes whose rooms have one replica less, because no other node has copied them.", func(v *View) int { return len(v.Ring().vacant) })
	set.Gauge("rooms_waiting", "Rooms of the whole cluster that wait for absent nodes. Those without any replica here are estimated.", func() float64 {
		counted, unseen := c.WaitingRooms()
		return float64(counted + unseen)
	})
	set.Add(absentCollector{c})
	return m
}
