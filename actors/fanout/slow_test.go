package fanout

import (
	"fmt"
	"io"
	"net"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
)

// stall makes the socket's buffer small, so that the stream soon falls behind.
func stall(s *Spec) {
	_ = s.Conn.(*net.TCPConn).SetWriteBuffer(8 << 10)
}

// appendUntil appends frames of one kilobyte until the condition is true.
func (h *harness) appendUntil(from int, until func() bool) (next int) {
	h.t.Helper()
	deadline := time.Now().Add(20 * time.Second)
	for !until() {
		h.log.Append(numbered(from, 1000))
		from++
		if from%10 == 0 {
			time.Sleep(time.Millisecond)
		}
		if time.Now().After(deadline) {
			h.t.Fatal("appended for too long")
		}
	}
	return from
}

func number(t *testing.T, line string) int {
	t.Helper()
	var n int
	if _, err := fmt.Sscan(line, &n); err != nil {
		t.Fatalf("torn line %.40q", line)
	}
	return n
}

func TestSlowStreamIsClosedAndOthersAreNot(t *testing.T) {
	both(t, func(t *testing.T, h *harness) {
		good := h.connect(nil)
		slow := h.connect(stall)
		_ = slow.conn.SetReadBuffer(4 << 10)
		var got sync.WaitGroup
		total := make(chan int, 1)
		got.Go(func() {
			good.expect("hello")
			for n := 0; ; n++ {
				if at := number(t, good.line()); at != n {
					t.Errorf("the good stream read %d, want %d", at, n)
					return
				}
				select {
				case end := <-total:
					total <- end
					if n == end-1 {
						return
					}
				default:
				}
			}
		})
		var reason Reason
		closed := false
		end := h.appendUntil(0, func() bool {
			select {
			case reason = <-slow.closed:
				closed = true
			default:
			}
			return closed
		})
		total <- end + 1
		h.append(end)
		got.Wait()
		if reason != ReasonSlow {
			t.Errorf("closed for reason %v", reason)
		}
	})
}

func TestSlowStreamSkips(t *testing.T) {
	for _, policy := range []Policy{Gap, Latest} {
		t.Run(policy.String(), func(t *testing.T) {
			both(t, func(t *testing.T, h *harness) {
				slow := h.connect(func(s *Spec) { stall(s); s.Policy = policy })
				_ = slow.conn.SetReadBuffer(4 << 10)
				const end = 2000
				sent := 0
				h.appendUntil(0, func() bool { sent++; return sent > end })
				slow.expect("hello")
				gaps := 0
				for next := 0; next < end; {
					line := slow.line()
					var from, to int
					if n, _ := fmt.Sscanf(line, "gap %d %d", &from, &to); n == 2 {
						gaps++
						if from != next {
							t.Fatalf("gap from %d at %d", from, next)
						}
						next = to + 1
						continue
					}
					if n := number(t, line); n != next {
						t.Fatalf("read %d, want %d, after %d gaps", n, next, gaps)
					}
					next++
				}
				if gaps == 0 || h.engine.Stats().Skips[policy] == 0 {
					t.Errorf("%d gaps in the stream, %d skips counted", gaps, h.engine.Stats().Skips[policy])
				}
				h.append(end)
				if n := number(t, slow.line()); n != end {
					t.Errorf("then read %d, want %d", n, end)
				}
			})
		})
	}
}

func TestStalledStreamIsClosed(t *testing.T) {
	for _, portable := range []bool{false, true} {
		t.Run(fmt.Sprintf("portable=%v", portable), func(t *testing.T) {
			cfg := DefaultConfig()
			cfg.Portable, cfg.StallAfter = portable, 300*time.Millisecond
			h := newHarness(t, cfg)
			h.log = NewLog(Limits{Messages: 1 << 20, Bytes: 64 << 20}, nil)
			p := h.connect(stall)
			_ = p.conn.SetReadBuffer(4 << 10)
			var reason Reason
			h.appendUntil(0, func() bool {
				select {
				case reason = <-p.closed:
					return true
				default:
					return false
				}
			})
			if reason != ReasonStalled {
				t.Errorf("closed for reason %v", reason)
			}
		})
	}
}

// TestFlood sends events to single streams faster than the engine handles them. The memory for
// waiting events is limited, and a stream that gets too many is closed.
func TestFlood(t *testing.T) {
	both(t, func(t *testing.T, h *harness) {
		const limit = hardFactor * 256 << 10
		held := &holder{let: make(chan struct{})}
		var busy []*peer
		for range 2 { // as many as there are shards
			busy = append(busy, h.connect(func(s *Spec) { s.Owner = held }))
		}
		flooded, fine := h.connect(nil), h.connect(nil)
		for _, p := range busy {
			p.stream.Close(nil, ReasonKicked)
		}
		loops := int32(max(1, len(h.engine.loops)-1))
		wait.Until(t, "all are held", func() bool { return held.waiting.Load() == loops })
		event := numbered(1, 1000).Chunk.Data()
		for range limit/len(event) + 100 {
			flooded.stream.Send(event)
		}
		fine.stream.Send(event)
		if w := flooded.stream.waiting.Load(); w > limit {
			t.Errorf("%d bytes wait", w)
		}
		close(held.let)
		var reading sync.WaitGroup
		reading.Go(func() { _, _ = io.Copy(io.Discard, flooded.conn) })
		flooded.expectClosed(ReasonSlow)
		reading.Wait()
		fine.expect("hello")
		if n := number(t, fine.line()); n != 1 {
			t.Errorf("read %d", n)
		}
		if w := fine.stream.waiting.Load(); w != 0 {
			t.Errorf("%d bytes wait still", w)
		}
	})
}

// holder blocks the goroutine that notifies it about a stream's end.
type holder struct {
	waiting atomic.Int32
	let     chan struct{}
}

func (h *holder) StreamClosed(Reason) {
	h.waiting.Add(1)
	<-h.let
}

// TestJoinAfterOverrun adds a stream after the log has dropped frames that an older stream still
// needs. The older stream must be closed, and must not continue after a gap.
func TestJoinAfterOverrun(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("does not apply: streams are detached on Linux only")
	}
	cfg := DefaultConfig()
	cfg.Shards = 1
	h := newHarness(t, cfg)
	older, held := h.connect(nil), &holder{let: make(chan struct{})}
	h.connect(func(s *Spec) { s.Owner = held }).stream.Close(nil, ReasonKicked)
	wait.Until(t, "the shard is blocked", func() bool { return held.waiting.Load() == 1 })
	frames := hardFactor*h.log.limits.Messages + 1
	for n := range frames {
		h.append(n)
	}
	newer := h.connect(nil)
	close(held.let)
	h.append(frames)
	newer.expect("hello")
	newer.expect(strconv.Itoa(frames))
	older.expectClosed(ReasonOverrun)
}
