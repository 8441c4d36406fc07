package actors

import (
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/actors/fanout"
	"github.com/parlor-sse/parlor/actors/internal/peers"
	"github.com/parlor-sse/parlor/actors/internal/room"
	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence/metricset"
)

// metrics are what rooms and streams count. Names of reasons are those of the
// logs.
type metrics struct {
	set   *metricset.Set
	rooms room.Metrics
	peers peers.Metrics

	refused      *prometheus.CounterVec
	gaps         prometheus.Counter
	paced        prometheus.Counter
	resets       *prometheus.CounterVec
	retried      prometheus.Counter
	refills      *prometheus.CounterVec
	handoverBusy prometheus.Counter
	noSpace      prometheus.Counter
}

func newMetrics(s *System) *metrics {
	set := metricset.New("rooms")
	m := &metrics{
		set: set,
		rooms: room.Metrics{
			Published:    set.Counter("published_total", "Messages committed."),
			Activations:  set.Counter("activations_total", "Rooms woken."),
			Passivations: set.Counter("passivations_total", "Rooms put to sleep."),
			Failures:     set.Counter("failures_total", "Rooms ended by a panic, or by a call that took too long."),
			Truncated:    set.Counter("presence_truncated_total", "Presence lists that were truncated, because the room has too many streams."),
			Alarms:       set.CounterVec("alarms_total", "Alarms of rooms, by outcome.", "outcome"),
		},
		refused: set.CounterVec("refused_total", "Publishes that were not accepted, or of unknown outcome, by reason.", "reason"),
		gaps:    set.Counter("resume_gaps_total", "Streams that resumed and got a gap event, because the room no longer had the messages."),
		paced:   set.Counter("paced_total", "Publishes whose answer waited for fan-out to catch up."),
		resets:  set.CounterVec("resume_resets_total", "Streams whose last event id was not valid, by reason.", "reason"),

		retried:      set.Counter("retried_total", "Requests that a node made again, because their room was moving or unreachable."),
		refills:      set.CounterVec("refills_total", "Times that hubs asked the owners of their rooms for what they missed, by reason.", "reason"),
		handoverBusy: set.Counter("handover_busy_total", "Requests to move replicas that were postponed."),
		noSpace:      set.Counter("copies_refused_total", "Times that this node took no copy of a room, because too little of its disk would stay free."),
	}
	m.peers = peers.Metrics{
		LinkBreaks:   set.CounterVec("link_breaks_total", "Streams to owners (up) and from hubs (down) that ended, by end and reason.", "end", "reason"),
		Refills:      m.refills,
		Undecoded:    set.Counter("undecoded_total", "Messages of other nodes that were not understood."),
		Unaddressed:  set.Counter("unaddressed_total", "Messages to nodes of unknown address."),
		LargeDropped: set.Counter("crowded_out_total", "Large messages between replicas that were lost, because too many waited to be sent."),
	}
	set.Gauge("handover_pending", "Rooms offered to their new owners and not yet adopted.", func() float64 {
		if s.cluster == nil {
			return 0
		}
		return float64(s.cluster.handover.Progress().Pending)
	})
	moved := func() float64 {
		if s.cluster == nil {
			return 0
		}
		return float64(s.cluster.handover.Progress().Moved)
	}
	set.CounterFunc("handover_moved_total", "Rooms handed over to other nodes, or taken over from them.", moved)
	set.Gauge("handover_moved", "Deprecated: use parlor_rooms_handover_moved_total.", moved)
	set.Gauge("kinds_missing", "Kinds of rooms that only some nodes in contact know, as during an update that adds one.", func() float64 {
		if s.cluster == nil {
			return 0
		}
		return float64(len(s.cluster.peers.MissingKinds()))
	})
	set.Gauge("awake", "Rooms awake on this node.", func() float64 {
		rooms, _ := s.rooms.Count()
		return float64(rooms)
	})
	set.Gauge("stored_bytes", "Size of the stored keys and values of the rooms that are awake on this node.", func() float64 {
		_, bytes := s.rooms.Count()
		return float64(bytes)
	})
	set.Gauge("outlets", "Rooms that streams at this node listen to.", func() float64 { return float64(s.hubs.Count()) })
	guard := metricset.New("memory")
	guard.Gauge("used_ratio", "Share of the memory limit that was in use after the last garbage collection.", func() float64 { return float64(s.cfg.Guard.Used()) })
	guard.CounterFunc("refused_total", "Streams and requests that were refused, and connections that were delayed, for lack of memory.",
		func() float64 { return float64(s.cfg.Guard.Refused()) })
	set.Include(guard)
	set.Add(&streamCollector{engine: s.engine})
	for _, of := range s.sinks.Metrics() {
		set.Include(of)
	}
	return m
}

// streamCollector shows the engine's counters.
type streamCollector struct{ engine *fanout.Engine }

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(prometheus.BuildFQName("parlor", "streams", name), help, labels, nil)
}

// Describe implements prometheus.Collector.
func (c *streamCollector) Describe(ch chan<- *prometheus.Desc) {
	prometheus.DescribeByCollect(c, ch)
}

// Collect implements prometheus.Collector.
func (c *streamCollector) Collect(ch chan<- prometheus.Metric) {
	st := c.engine.Stats()
	send := func(d *prometheus.Desc, t prometheus.ValueType, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, t, v, labels...)
	}
	send(desc("open", "Open streams."), prometheus.GaugeValue, float64(st.Streams))
	send(desc("parked", "Streams that wait, because their client does not read."), prometheus.GaugeValue, float64(st.Parked))
	send(desc("writes_total", "System calls that wrote to streams."), prometheus.CounterValue, float64(st.Sends))
	send(desc("frames_total", "Frames written to streams."), prometheus.CounterValue, float64(st.Frames))
	send(desc("bytes_total", "Bytes written to streams."), prometheus.CounterValue, float64(st.Bytes))
	closed := desc("closed_total", "Streams ended, by reason.", "reason")
	for _, r := range fanout.Reasons() {
		send(closed, prometheus.CounterValue, float64(st.Closed[r]), r.String())
	}
	skipped := desc("skips_total", "Times that a slow stream skipped ahead, by policy.", "policy")
	for _, p := range []fanout.Policy{fanout.Gap, fanout.Latest} {
		send(skipped, prometheus.CounterValue, float64(st.Skips[p]), p.String())
	}
}

// reasonOf names the reason of an error, for metrics.
func reasonOf(err error) string {
	for _, known := range []struct {
		reason string
		err    error
	}{
		{"overloaded", ErrOverloaded}, {"unavailable", ErrUnavailable}, {"unknown_outcome", ErrUnknownOutcome},
		{"key_conflict", ErrKeyConflict}, {"keys_exhausted", ErrKeysExhausted}, {"no_kind", ErrNoKind}, {"failed", ErrFailed},
		{"not_started", ErrNotStarted}, {"torn", ErrTorn}, {"too_large", ErrTooLarge},
	} {
		if errors.Is(err, known.err) {
			return known.reason
		}
	}
	if errors.As(err, new(*rpc.Refusal)) {
		return "behaviour"
	}
	return "other"
}
