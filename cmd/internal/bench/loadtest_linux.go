package bench

import (
	"context"
	"fmt"
	"io"
	"math"
	"os"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// loadTest opens streams in one room at running nodes, in stages, while messages are published at
// all nodes in turn. Then it compares the results with thresholds. Each process of readers uses its
// own local IP address. So the number of streams is limited neither by the descriptors of one
// process nor by the ports of one address.
func (p Program) loadTest(ctx context.Context, o options, w io.Writer) error {
	room := fmt.Sprintf("bench-load-%d-%d", os.Getpid(), time.Now().Unix())
	most := o.streams[len(o.streams)-1]
	perNode := (most + len(o.nodes) - 1) / len(o.nodes)
	var readers pool
	defer readers.close()
	if err := readers.grow(ctx, p.Self, (perNode+perReader-1)/perReader*len(o.nodes)); err != nil {
		return err
	}
	spec := publishing{publishers: 1, rate: o.rate, duration: 24 * time.Hour, size: o.size, token: o.token}
	for _, node := range o.nodes {
		spec.urls = append(spec.urls, perRoom(node+publishPath, room))
	}
	publishing, stop := context.WithCancel(ctx)
	defer stop()
	var sent published
	var work sync.WaitGroup
	work.Go(func() { sent = publish(publishing, spec) }) // it ends when stop is called

	fmt.Fprintf(w, "%d nodes, %d processes of readers, %g messages a second\n\n", len(o.nodes), len(readers), o.rate)
	var total, now report
	open := 0
	for _, streams := range o.streams {
		opened, err := readers.askEach(func(i int) request {
			more := share(streams, len(readers), i) - share(open, len(readers), i)
			return request{
				// The URL has no replay=0, so each stream starts with the newest messages, as for a
				// new visitor of a page.
				Open: more, URL: o.nodes[i%len(o.nodes)] + "/events?room={room}", Rooms: []string{room}, Token: o.token,
				AtOnce: 256, Rate: float64(max(more, 1)) / o.ramp.Seconds(), From: sourceIP(i), Timeout: o.ramp + openTimeout, Reset: true,
			}
		})
		if err != nil {
			return err
		}
		total.add(&opened)
		open = streams
		if err := nodes.Pause(ctx, o.duration); err != nil {
			return err
		}
		if now, err = readers.ask(request{Reset: true}); err != nil {
			return err
		}
		total.add(&now)
		fmt.Fprintf(w, "%6d streams: %d open after %.1f s, %d received, half within %.3f s, 99%% within %.3f s %s\n", streams, now.Open,
			opened.Elapsed.Seconds(), now.Counts.Messages, now.Latency.quantile(0.5).Seconds(), now.Latency.quantile(0.99).Seconds(), opened.Error)
	}
	// Streams without any event may still wait as long as the threshold allows.
	last, err := readers.ask(request{Until: 1, Timeout: maxFirstEvent, Reset: true})
	if err != nil {
		return err
	}
	total.add(&last)
	stop()
	work.Wait()
	return checkThresholds(w, open, last.Waiting, &total, &sent)
}

// share returns how many of n things number i gets if they are distributed as evenly as possible.
func share(n, among, i int) int { return (n + among - 1 - i) / among }

// Thresholds of a load test. In addition, more than 95 % of the streams must be open.
const (
	maxErrors     = 500
	maxAnswerTime = 5 * time.Second
	maxFirstEvent = 3 * time.Second
)

// checkThresholds prints the verdict. It returns ErrWrongDeliveries even if a threshold was missed, too. A
// stream that a node closes counts as a failed connection, because full nodes answer and then close
// the stream. For a stream without any event, the time to the first event is infinite.
func checkThresholds(w io.Writer, streams, waiting int, total *report, sent *published) error {
	fmt.Fprintf(w, "\n%d published, %d of them not accepted; %d received", sent.Accepted+sent.Refused+sent.Unknown, sent.Refused+sent.Unknown, total.Counts.Messages)
	if problems := (check{Counts: total.Counts}).problems(); problems != "" {
		fmt.Fprintf(w, ": %s", problems)
	}
	if sent.err != nil {
		fmt.Fprintf(w, "\na message that was not accepted: %v", sent.err)
	}
	for range waiting {
		total.First.record(math.MaxInt64)
	}
	failed := total.Failed + total.Closed
	success := 100 * float64(streams-failed) / float64(streams)
	head, first := total.Head.quantile(0.95), total.First.quantile(0.95)
	fmt.Fprint(w, "\n\n")
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	var result error
	for _, t := range []struct {
		what, value, bound string
		met                bool
	}{
		{"connection success rate", fmt.Sprintf("%.2f %%", success), "> 95 %", success > 95},
		{"connection errors", fmt.Sprint(failed), fmt.Sprintf("< %d", maxErrors), failed < maxErrors},
		{"response time, 95th percentile", fmt.Sprintf("%.3f s", head.Seconds()), fmt.Sprintf("< %g s", maxAnswerTime.Seconds()), total.Head.Count > 0 && head < maxAnswerTime},
		{"time to first event, 95th percentile", fmt.Sprintf("%.3f s", first.Seconds()), fmt.Sprintf("< %g s", maxFirstEvent.Seconds()), total.First.Count > 0 && first < maxFirstEvent},
	} {
		verdict := "pass"
		if !t.met {
			verdict, result = "FAIL", ErrThresholds
		}
		fmt.Fprintf(tw, "%s\t%s\t%s\t%s\n", t.what, t.value, t.bound, verdict)
	}
	if total.Counts.wrong() {
		result = ErrWrongDeliveries
	}
	tw.Flush()
	return result
}
