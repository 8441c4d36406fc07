package e2e_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/kafka/kafkatest"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// sinkInfo returns the state of a sink from GET /ready.
func sinkInfo(s *nodetest.Node, name string) actors.SinkInfo {
	s.T.Helper()
	var ready struct {
		Status string
		Sinks  []actors.SinkInfo
	}
	s.GetWithRetry("/ready", &ready)
	for _, info := range ready.Sinks {
		if info.Name == name && ready.Status == "ready" {
			return info
		}
	}
	s.T.Fatalf("/ready shows no sink %s: %+v", name, ready)
	return actors.SinkInfo{}
}

// waitForBacklog waits until exactly that many records wait for a sink.
func waitForBacklog(s *nodetest.Node, sink string, records int64) {
	s.T.Helper()
	wait.Eventually(s.T, fmt.Sprintf("%d records wait for %s", records, sink), func() error {
		if now := sinkInfo(s, sink).Waiting; now != records {
			return fmt.Errorf("got %d", now)
		}
		return nil
	})
}

// TestSinkBacklog uses a broker that refuses everything, until more messages wait than the limit
// allows. Publishing must continue, and the server must show how many messages wait, fail and were
// dropped. When the broker accepts messages again, it must get the rest.
func TestSinkBacklog(t *testing.T) {
	t.Parallel()
	b := startBroker(t, "out")
	allow := kafkatest.RefuseProduced(b.cluster)
	s := start(t, b.flags("--history", "10", "--sink-bytes", "1MiB")...)
	const n, size = 60, 40_000
	var last nodetest.Receipt
	for i := range n {
		last = s.Publish("a", fmt.Sprintf(`{"n":%d,"pad":%q}`, i, strings.Repeat("x", size)))
	}
	wait.Until(t, "rooms fail", func() bool { return sinkInfo(s, "messages").Failing > 0 })
	info := sinkInfo(s, "messages")
	if info.Dropped == 0 || info.Waiting == 0 || info.Waiting+info.Dropped != n || info.Bytes > 1<<20 {
		t.Errorf("got %+v, want %d waiting or dropped, and both, within 1 MiB", info, n)
	}
	shown := func() actors.SinkInfo {
		value := func(metric string) int64 { return int64(s.Metric("parlor_sinks_" + metric + `{sink="messages"}`)) }
		return actors.SinkInfo{
			Name: "messages", Waiting: value("waiting"), Bytes: value("waiting_bytes"), Failing: value("failing_rooms"), Dropped: value("dropped_total"),
		}
	}
	wait.Until(t, "/metrics shows what /ready shows", func() bool { return shown() == sinkInfo(s, "messages") })
	allow()
	waitForBacklog(s, "messages", 0)
	if left := sinkInfo(s, "messages"); left.Bytes != 0 || left.Failing != 0 || left.Dropped != info.Dropped {
		t.Errorf("when all is delivered: got %+v, want nothing left, and dropped as in %+v", left, info)
	}
	out := b.read("out")
	out.until(map[string]string{"a": last.ID})
	for i, seq := range out.of("a").seqs {
		if i > 0 && seq <= out.of("a").seqs[i-1] {
			t.Errorf("the topic has seq %d behind %d, want them to rise", seq, out.of("a").seqs[i-1])
		}
	}
	if got := int64(len(out.of("a").seqs)); got+info.Dropped != n {
		t.Errorf("%d of %d messages came, and %d were given up, want all together", got, n, info.Dropped)
	}
}

// TestSmallerHistory restarts a server with a smaller history while the broker is stopped. The
// broker must also get the messages that are no longer in the history.
func TestSmallerHistory(t *testing.T) {
	t.Parallel()
	b := newBroker(t, "out")
	s := start(t, b.flags("--history", "100")...)
	sent := s.PublishNumbers("a", 1, 60)
	s.Kill()
	s.Flags = append(s.Flags, "--history", "10")
	s.Run()
	if kept := s.History("a"); len(kept) != 10 {
		t.Errorf("%d messages are kept, want 10", len(kept))
	}
	s.Kill() // the messages must be on disk by now
	s.Run()
	b.start()
	out := b.read("out")
	out.until(map[string]string{"a": sent[59].ID})
	out.complete("a")
	if n := len(out.of("a").seqs); n != 60 {
		t.Errorf("%d messages came, want 60", n)
	}
	waitForBacklog(s, "messages", 0)
}
