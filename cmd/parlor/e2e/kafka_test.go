package e2e_test

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cluster/clustertest/axes"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// TestKafkaOutage stops the broker while messages are published at three nodes. Meanwhile it kills
// each node and starts it again. When the broker is back, it must get every accepted message with
// its id, and the first copies in order.
func TestKafkaOutage(t *testing.T) {
	t.Parallel()
	b := startBroker(t, "out")
	c := startCluster(t, axes.Nodes(t), b.flags("--history", "10")...)
	rooms := []string{"a", "b", "c"}
	var loads []*load
	for _, room := range rooms {
		loads = append(loads, startLoad(c, room, "load-"+room))
	}
	waitForMore := func(more int64) {
		t.Helper()
		for _, l := range loads {
			l.waitForMore(t, more)
		}
	}
	waitForMore(40)
	b.stop()
	waitForMore(100)
	for _, n := range c.Nodes {
		n.Kill()
		waitForMore(40)
		n.Run()
		c.WaitStable()
		waitForMore(20)
	}
	newest := make(map[string]string)
	sent := make(map[string][]publication)
	for _, l := range loads {
		sent[l.room] = l.end()
		last := c.Any().Publish(l.room, `{"key":"last"}`)
		newest[l.room] = last.ID
		t.Logf("%s: %s", l.room, summarize(sent[l.room]))
	}
	b.start()
	out := b.read("out")
	out.until(newest)
	for _, room := range rooms {
		out.complete(room)
		for _, p := range sent[room] {
			if p.answer.ID != "" {
				out.holds(room, "broadcast", p.answer)
			}
		}
		t.Logf("%s: %d messages in the topic, %d copies", room, len(out.of(room).seqs), out.of(room).copies)
	}
}

// TestKafkaAfterCrash kills a single node that has many more undelivered messages than the rooms
// keep. After a restart the node must deliver them, although nobody uses the rooms.
func TestKafkaAfterCrash(t *testing.T) {
	t.Parallel()
	b := newBroker(t, "out")
	s := start(t, b.flags("--history", "10")...)
	newest := make(map[string]string)
	sent := make(map[string][]nodetest.Receipt)
	publish := func(from, to int) {
		for _, room := range []string{"a", "b", "c", "d"} {
			sent[room] = append(sent[room], s.PublishNumbers(room, from, to)...)
			newest[room] = sent[room][len(sent[room])-1].ID
		}
	}
	publish(1, 50)
	s.Kill()
	s.Run()
	publish(51, 60)
	s.Kill()
	inspect := parlor(t, "inspect", s.Data, "--room", "a")
	if inspect.Wait(); !strings.Contains(inspect.Stdout.String(), "\noutbox     50 messages, 0 events\n") {
		t.Errorf("parlor inspect after 60 messages, of which the history keeps ten: want 50 in the outbox, got\n%s", inspect.Stdout.String())
	}
	b.start()
	s.Run()
	out := b.read("out")
	out.until(newest)
	for room, all := range sent {
		out.complete(room)
		for _, r := range all {
			out.holds(room, "broadcast", r)
		}
	}
}

// TestKafkaStatus checks /kafka/status while the broker stops and starts, and at a node without
// Kafka.
func TestKafkaStatus(t *testing.T) {
	t.Parallel()
	b := newBroker(t, "out", "in")
	alone, s := start(t), start(t, b.flags("--kafka-consume", "in")...)
	shows := func(s *nodetest.Node, what string, connected bool) {
		t.Helper()
		want := fmt.Sprintf(`{"producer":{"connected":%v},"consumer":{"connected":%v,"currentAggregation":{}}}`, connected, connected)
		wait.Until(t, what+": "+want, func() bool {
			var status json.RawMessage
			s.GetWithRetry("/kafka/status", &status)
			return string(status) == want
		})
	}
	shows(alone, "without Kafka", false)
	shows(s, "before the broker is there", false)
	b.start()
	shows(s, "with a broker", true)
	s.Publish("a", `{"n":1}`)
	b.stop()
	shows(s, "while the broker is away", false)
	s.Publish("a", `{"n":2}`)
	b.start()
	shows(s, "when the broker is back", true)
}

// TestKafkaConsume writes records with kcat, which three nodes publish. One node is killed
// meanwhile. Each record must be published once, and those of a room in order. Then kcat must read
// the same messages from the topic out.
func TestKafkaConsume(t *testing.T) {
	t.Parallel()
	b := startBroker(t, "in", "out")
	c := startCluster(t, axes.Nodes(t), b.flags("--kafka-consume", "in")...)
	rooms := []string{"a", "b", "c", "d", "e", "f"}
	const each = 150
	write := func(from, to int) {
		t.Helper()
		var lines strings.Builder
		for n := from; n <= to; n++ {
			for _, room := range rooms {
				fmt.Fprintf(&lines, "%s|{\"n\":%d}\n", room, n)
			}
		}
		kcat(t, lines.String(), "-P", "-b", b.addr, "-t", "in", "-K|", "-H", "event=price")
	}
	has := func(n int) {
		t.Helper()
		wait.Eventually(t, fmt.Sprintf("%d records are published to each room", n), func() error {
			for _, room := range rooms {
				if seq := c.Any().Info(room).Seq; seq < uint64(n) {
					return fmt.Errorf("%d to %s", seq, room)
				}
			}
			return nil
		})
	}
	write(1, each)
	has(1)
	victim := c.Nodes[1]
	victim.Kill()
	write(each+1, 2*each)
	has(2 * each)
	victim.Run()
	c.WaitStable()
	write(2*each+1, 3*each)
	has(3 * each)
	for _, room := range rooms {
		history := c.Any().History(room)
		if len(history) != 3*each {
			t.Fatalf("%s has %d messages, want %d", room, len(history), 3*each)
		}
		for i, m := range history {
			if want := fmt.Sprintf(`{"n":%d,"timestamp":`, i+1); !strings.HasPrefix(string(m.Data), want) || m.Event != "price" || position(t, m.ID).Seq != uint64(i+1) {
				t.Fatalf("%s: message %d is %s %s %s, want event price with %s", room, i+1, m.ID, m.Event, m.Data, want)
			}
		}
		b.kcatReads(room, history)
	}
}

// kcatReads checks that kcat finds these messages of a room in the topic out.
func (b *broker) kcatReads(room string, messages []nodetest.Message) {
	b.t.Helper()
	type record struct {
		Key     string
		Headers []string
		Payload string
	}
	newest := messages[len(messages)-1].ID
	out := b.read("out")
	out.until(map[string]string{room: newest})
	found := make(map[string]record)
	for line := range strings.Lines(kcat(b.t, "", "-C", "-b", b.addr, "-t", "out", "-o", "beginning", "-e", "-q", "-J")) {
		var r record
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			b.t.Fatalf("%s: %v", line, err)
		}
		if r.Key == room && len(r.Headers) > 1 {
			found[r.Headers[1]] = r
		}
	}
	for _, m := range messages {
		want := record{room, []string{"id", m.ID, "room", room, "kind", "room", "event", m.Event}, string(m.Data)}
		if got := found[m.ID]; !reflect.DeepEqual(got, want) {
			b.t.Fatalf("kcat reads %+v, want %+v", got, want)
		}
	}
	if len(found) != len(messages) {
		b.t.Errorf("kcat reads %d messages of %s, want %d", len(found), room, len(messages))
	}
}
