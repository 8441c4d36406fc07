package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/proctest"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

const (
	plainStream = "/events"
	namedStream = "/connect?room=global&replay=0" // the same, with event names
)

// TestProgram uses the program like its users.
func TestProgram(t *testing.T) {
	program := proctest.Build(t, ".")
	for name, test := range map[string]func(t *testing.T, program string){
		"events": events, "killed": killed, "three nodes": threeNodes, "no Kafka": noKafka, "summaries": summaries,
		"bad flags": badFlags, "delivered": delivered,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, program)
		})
	}
}

var eventBytes = regexp.MustCompile(`^id: \d+-\d+\ndata: {"payload":{"date":\d{13},"times":\d+}}\n$`)

// events checks the exact bytes of /events.
func events(t *testing.T, program string) {
	n := nodetest.Start(t, program, "--interval", "50ms")
	s := n.Open(plainStream)
	for name, want := range map[string]string{
		"Content-Type": "text/event-stream;charset=utf-8", "Cache-Control": "no-cache, no-transform, no-store, private",
		"Access-Control-Allow-Origin": "*", "X-Accel-Buffering": "no",
	} {
		if got := s.Header(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
	var block strings.Builder
	for seen := 0; seen < 5; {
		if text := s.Line(); text != "" {
			block.WriteString(text + "\n")
			continue
		}
		if got := block.String(); strings.Contains(got, "data:") {
			if seen++; !eventBytes.MatchString(got) {
				t.Errorf("an event is %q, want %v", got, eventBytes)
			}
		}
		block.Reset()
	}
}

// payload is the content of an event.
type payload struct {
	Date  int64
	Times uint64
}

// received waits until a stream has this number of events, and returns them.
func received(t *testing.T, s *nodetest.Recording, count int) []payload {
	t.Helper()
	var list []payload
	for _, e := range s.Wait(count, "broadcast") {
		list = append(list, payloadOf(t, e))
	}
	return list
}

func payloadOf(t *testing.T, e sse.Event) payload {
	t.Helper()
	var body struct{ Payload payload }
	if err := json.Unmarshal(e.Data, &body); err != nil {
		t.Fatalf("%s: %v", e.Data, err)
	}
	return body.Payload
}

// wantRising checks that the numbers rise by one, and the dates by at least the interval.
func wantRising(t *testing.T, list []payload, every time.Duration) {
	t.Helper()
	for i := 1; i < len(list); i++ {
		if list[i].Times != list[i-1].Times+1 || list[i].Date < list[i-1].Date+every.Milliseconds() {
			t.Errorf("%+v follows %+v, want the next number, one interval later", list[i], list[i-1])
		}
	}
}

// killed kills the program. After a restart it must continue to count by itself.
func killed(t *testing.T, program string) {
	const every = 50 * time.Millisecond
	n := nodetest.Start(t, program, "--interval", every.String())
	first := received(t, n.Record(namedStream), 3)
	n.Kill()
	n.Run()
	second := received(t, n.Record("/connect?room=global"), 13) // the last ten, and more
	wantRising(t, first, every)
	wantRising(t, second, every)
	if last := first[len(first)-1].Times; second[0].Times > last+1 || second[12].Times <= last {
		t.Errorf("it counted to %d, and after the kill from %d to %d, want it to continue", last, second[0].Times, second[12].Times)
	}
}

// threeNodes reads the events at two nodes, and kills the node with the counter.
func threeNodes(t *testing.T, program string) {
	const every = 100 * time.Millisecond
	c := nodetest.StartCluster(t, program, 3, "--interval", every.String())
	// The room that counts is private: only the program itself can say who owns it,
	// so that each node is killed in turn.
	for _, victim := range c.Nodes {
		others := c.Others(victim)
		one, other := others[0].Record(namedStream), others[1].Record(namedStream)
		received(t, one, 3)
		victim.Kill()
		before := len(received(t, one, 3))
		wantRising(t, received(t, one, before+10), every)
		wantRising(t, received(t, other, 10), every)
		one.Close()
		other.Close()
		victim.Run()
		c.WaitStable()
	}
}

// wantStatus waits until /kafka/status returns exactly this text.
func wantStatus(t *testing.T, n *nodetest.Node, want string) {
	t.Helper()
	wait.Eventually(t, "status "+want, func() error {
		a, err := n.Ask(http.MethodGet, "/kafka/status", "", "")
		if err != nil || a.Status != http.StatusOK || strings.TrimSpace(string(a.Body)) != want {
			return fmt.Errorf("%v, %w", a, err)
		}
		return nil
	})
}

const emptyStats = `"currentAggregation":{"currentBuffer":0,"stats":{"totalEvents":0,"sumOfValues":0,"minValue":null,"maxValue":null,"lastEventTime":null,"firstEventTime":null}}`

// noKafka runs the program without brokers, and with an unreachable one. The events must not be
// affected.
func noKafka(t *testing.T, program string) {
	for _, flags := range [][]string{nil, {"--kafka-brokers", "127.0.0.1:1"}} {
		n := nodetest.Start(t, program, append(flags, "--interval", "50ms")...)
		received(t, n.Record(namedStream), 3)
		wantStatus(t, n, `{"producer":{"connected":false},"consumer":{"connected":false,`+emptyStats+`}}`)
	}
}

// summaries checks the summaries in Kafka. It kills the program when half of the events for the
// next one have arrived.
func summaries(t *testing.T, program string) {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "events-topic", summaryTopic))
	if err != nil {
		t.Fatal(err)
	}
	defer broker.Close()
	brokers := strings.Join(broker.ListenAddrs(), ",")
	n := nodetest.Start(t, program, "--kafka-brokers", brokers, "--interval", "1h")
	wantStatus(t, n, `{"producer":{"connected":true},"consumer":{"connected":true,`+emptyStats+`}}`)
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...), kgo.ConsumeTopics(summaryTopic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	write := func(from, to int) {
		t.Helper()
		for i := from; i <= to; i++ {
			r := numbered(i, 0).record
			r.Topic = "events-topic"
			if err := client.ProduceSync(t.Context(), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	next := func() (s summary) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
		defer cancel()
		records := client.PollRecords(ctx, 1).Records()
		if len(records) != 1 {
			t.Fatalf("no summary: %v", ctx.Err())
		}
		if err := json.Unmarshal(records[0].Value, &s); err != nil || string(records[0].Key) != s.ID {
			t.Errorf("%s %s: %v", records[0].Key, records[0].Value, err)
		}
		return s
	}
	write(1, 13)
	if s := next(); s.Statistics != (statistics{Total: 10, Sum: 55, Average: 5.5, Min: 1, Max: 10}) || len(s.Sample) != 5 {
		t.Errorf("the first summary is %+v, want the events 1 to 10, with five samples", s)
	}
	wantStatus(t, n, `{"producer":{"connected":true},"consumer":{"connected":true,"currentAggregation":{"currentBuffer":3,"stats":{`+
		`"totalEvents":3,"sumOfValues":36,"minValue":11,"maxValue":13,`+
		`"lastEventTime":"2026-01-02T12:00:13.000Z","firstEventTime":"2026-01-02T12:00:11.000Z"}}}}`)
	n.Kill()
	n.Run()
	write(14, 20)
	if s := next(); s.Statistics != (statistics{Total: 10, Sum: 155, Average: 15.5, Min: 11, Max: 20}) {
		t.Errorf("the summary after the kill is %+v, want the events 11 to 20", s)
	}
}

func badFlags(t *testing.T, program string) {
	for _, flags := range [][]string{{"--interval", "often"}, {"--interval", "0s"}, {"--kafka-brokers", "nowhere"}} {
		args := append([]string{"--data", t.TempDir(), "--listen", "127.0.0.1:0", "--admin", "off"}, flags...)
		out, err := exec.CommandContext(t.Context(), program, args...).CombinedOutput()
		if _, ok := err.(*exec.ExitError); !ok || !strings.Contains(string(out), flags[1]) {
			t.Errorf("start with %q: got %v, %s, want an error that names the value", flags, err, out)
		}
	}
}
