package e2e_test

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// The queue of a stream holds two batches. A reader that keeps up is never more than one batch
// behind. A reader that stalls soon exceeds the queue and the buffers of the kernel.
var smallQueue = []string{"--queue-messages", "128", "--queue-bytes", "128KiB"}

const batchSize = 64

// watcher is a reader that keeps up. It checks the order of the messages.
type watcher struct {
	stream *nodetest.Stream
	seen   atomic.Uint64 // seq
	err    error         // set before ended is closed
	ended  chan struct{}
}

// watch opens streams in room a with readers that keep up.
func watch(s *nodetest.Node, count int) []*watcher {
	s.T.Helper()
	var all []*watcher
	for range count {
		w := &watcher{stream: s.Open("/connect?room=a"), ended: make(chan struct{})}
		all = append(all, w)
		go w.run()
	}
	return all
}

func (w *watcher) run() {
	defer close(w.ended)
	c := nodes.Order{Known: true}
	for {
		e, err := w.stream.TryMessage()
		if err != nil {
			w.err = err
			return
		}
		if w.err = c.Take(e); w.err != nil {
			return
		}
		if c.Gaps > 0 {
			w.err = fmt.Errorf("got gap %s, want all messages", e.Data)
			return
		}
		w.seen.Store(c.Last.Seq)
	}
}

// flood publishes batches of 1 KiB messages to room a until enough returns true. Before each batch
// it waits until all watchers have received the last one.
func flood(s *nodetest.Node, watchers []*watcher, enough func() bool) {
	s.T.Helper()
	body := `{"pad":"` + strings.Repeat("x", 1000) + `"}`
	for begin := time.Now(); !enough(); {
		if time.Since(begin) > wait.Timeout {
			s.T.Fatalf("flood the slow reader: want it to be seen within %v", wait.Timeout)
		}
		newest := batch(s, body)
		wait.Until(s.T, "readers that keep up have everything", func() bool {
			for _, w := range watchers {
				select {
				case <-w.ended:
					s.T.Fatalf("a reader that keeps up ended with %v, want it to go on", w.err)
				default:
				}
				if w.seen.Load() < newest {
					return false
				}
			}
			return true
		})
	}
}

// batch publishes a batch from four goroutines and returns the greatest seq.
func batch(s *nodetest.Node, body string) (newest uint64) {
	s.T.Helper()
	var workers sync.WaitGroup
	var receipts [batchSize]nodetest.Receipt
	var errs [batchSize]error
	for w := range 4 {
		workers.Go(func() {
			for i := w; i < batchSize; i += 4 {
				receipts[i], errs[i] = s.TryPublish("room=a", "", body)
			}
		})
	}
	workers.Wait()
	if err := errors.Join(errs[:]...); err != nil {
		s.T.Fatalf("publish: %v", err)
	}
	for _, r := range receipts {
		newest = max(newest, position(s.T, r.ID).Seq)
	}
	return newest
}

// batches returns a function with which flood publishes that many batches.
func batches(n int) func() bool {
	return func() bool { n--; return n < 0 }
}

// TestStalledReaderIsDisconnected checks that a reader which reads nothing is disconnected, and that other
// readers are not affected. When it reconnects, it must learn what it has missed.
func TestStalledReaderIsDisconnected(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T, ...string) *nodetest.Node{"plain": start, "TLS": startTLS} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := start(t, smallQueue...)
			watchers := watch(s, 3)
			stalled := s.OpenSlow("/connect?room=a")
			flood(s, watchers, func() bool { return s.Metric(`parlor_streams_closed_total{reason="slow"}`) == 1 })
			if open := s.Metric("parlor_streams_open"); open != 3 {
				t.Errorf("%v streams are open, want 3", open)
			}
			c := nodes.Order{Known: true}
			for {
				e, err := stalled.TryMessage()
				if err != nil {
					break // the kind of error does not matter
				}
				if err := c.Take(e); err != nil {
					t.Fatal(err)
				}
			}
			history := s.History("a")
			back := s.Open("/connect?room=a", nodetest.LastEventID(c.Last.String()))
			oldest, gap := position(t, history[0].ID), back.WantGap("trimmed")
			if from, to := position(t, gap.From), position(t, gap.To); from.Seq != c.Last.Seq+1 || to.Seq != oldest.Seq-1 {
				t.Errorf("got gap %+v, want exactly what is between %v and %v", gap, c.Last, oldest)
			}
			back.WantHistory(history)
			back.Want(s.Publish("a", `{}`))
		})
	}
}

// TestSlowReaderSkips checks that a reader which is too slow learns exactly which messages it
// misses.
func TestSlowReaderSkips(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]func(*testing.T, ...string) *nodetest.Node{"plain": start, "TLS": startTLS} {
		for _, policy := range []string{"gap", "latest"} {
			t.Run(name+"/"+policy, func(t *testing.T) {
				t.Parallel()
				s := start(t, append(smallQueue, "--slow", policy)...)
				watchers := watch(s, 2)
				slow := s.OpenSlow("/connect?room=a")
				flood(s, watchers, batches(8))
				// Now it reads, but more slowly than new messages arrive.
				c := nodes.Order{Known: true}
				more := batches(8)
				flood(s, watchers, func() bool {
					for range batchSize / 8 {
						if err := c.Take(slow.Message()); err != nil {
							t.Fatal(err)
						}
					}
					return more()
				})
				last := s.Publish("a", `{"n":"last"}`)
				for c.Last.String() != last.ID {
					if err := c.Take(slow.Message()); err != nil {
						t.Fatal(err)
					}
				}
				skips := s.Metric(fmt.Sprintf("parlor_streams_skips_total{policy=%q}", policy))
				if c.Gaps == 0 || skips < float64(c.Gaps) {
					t.Errorf("%d gaps, %v skips, want some, and no more gaps than skips", c.Gaps, skips)
				}
				t.Logf("%d messages, %d lost in %d gaps", c.Last.Seq, c.Lost, c.Gaps)
				if closed := s.Metric(`parlor_streams_closed_total{reason="slow"}`); closed != 0 {
					t.Errorf("%v streams were cut, want none", closed)
				}
			})
		}
	}
}

// TestSilentReaderIsDisconnected checks that a reader is disconnected if it reads nothing for ten seconds,
// even if it is not far behind.
func TestSilentReaderIsDisconnected(t *testing.T) {
	t.Parallel()
	s := start(t)
	watchers := watch(s, 1)
	stalled := s.OpenSlow("/connect?room=a")
	flood(s, watchers, func() bool { return s.Metric("parlor_streams_parked") == 1 })
	begin := time.Now()
	s.WaitForMetric("the stalled stream is cut", `parlor_streams_closed_total{reason="stalled"}`, 1)
	t.Logf("cut after %v", time.Since(begin))
	for {
		if _, err := stalled.TryMessage(); err != nil {
			if errors.Is(err, io.EOF) {
				t.Error("the stream ended with a complete body, want it to be broken off")
			}
			break
		}
	}
	r := s.Publish("a", `{}`)
	wait.Until(t, "the other reader goes on", func() bool { return watchers[0].seen.Load() == position(t, r.ID).Seq })
}
