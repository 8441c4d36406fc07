package fanout

import (
	"container/heap"
	"slices"
	"time"
)

// deadline is a time at which a stream ends, or gets a notice about its end.
type deadline struct {
	at     time.Duration // since the deadlines' epoch
	end    int64         // Spec.Expires in unix milliseconds; 0 for the end of Spec.TTL
	stream *Stream
}

// deadlines are the deadlines of a loop's streams. So no stream needs a timer or a goroutine for
// its end.
type deadlines struct {
	epoch time.Time
	heap  deadlineHeap
}

func newDeadlines() deadlines { return deadlines{epoch: time.Now()} }

// add adds the deadlines in the stream's command. Open is how many streams the loop has.
func (ds *deadlines) add(c *command, warn time.Duration, open int64) {
	if c.ttl > 0 {
		ds.push(deadline{at: time.Since(ds.epoch) + c.ttl, stream: c.stream}, open)
	}
	if !c.expires.IsZero() {
		ds.push(deadline{
			at:  time.Since(ds.epoch) + max(0, time.Until(c.expires)-warn),
			end: c.expires.UnixMilli(), stream: c.stream,
		}, open)
	}
}

// spareDeadlines is how many deadlines there may be in addition to four for each open stream,
// before those of ended streams are removed.
const spareDeadlines = 1024

// push adds a deadline. Deadlines of streams that have ended stay until they are due, or until
// there are too many.
func (ds *deadlines) push(d deadline, open int64) {
	if int64(len(ds.heap)) > 4*open+spareDeadlines {
		ds.heap = slices.Clip(slices.DeleteFunc(ds.heap, func(d deadline) bool { return d.stream.gone }))
		heap.Init(&ds.heap)
	}
	heap.Push(&ds.heap, d)
}

// next returns the time until the next deadline.
func (ds *deadlines) next() time.Duration {
	if len(ds.heap) == 0 {
		return time.Hour
	}
	return max(0, ds.heap[0].at-time.Since(ds.epoch))
}

// fire handles the deadlines that are due. It calls notify to send a stream the notice before its
// end, and end to end a stream, both with what notice renders.
func (ds *deadlines) fire(notice Notice, notify, end func(*Stream, []byte)) {
	now := time.Since(ds.epoch)
	for len(ds.heap) > 0 && ds.heap[0].at <= now {
		d := heap.Pop(&ds.heap).(deadline)
		if d.stream.gone {
			continue
		}
		if d.end == 0 {
			end(d.stream, nil)
			continue
		}
		at := time.UnixMilli(d.end)
		left := time.Until(at)
		if d.stream.warned || left <= 0 {
			end(d.stream, notice.render(at, 0))
			continue
		}
		d.stream.warned = true
		if notice != nil {
			notify(d.stream, notice(at, left))
		}
		d.at = now + left
		heap.Push(&ds.heap, d)
	}
}

// Notice renders the events about a stream's Spec.Expires. It is called once before that time, with
// the time that is left. At that time it is called with 0, for the last event of the stream. It
// runs on the goroutine that writes the stream, and must not block.
type Notice func(end time.Time, left time.Duration) []byte

func (n Notice) render(end time.Time, left time.Duration) []byte {
	if n == nil {
		return nil
	}
	return n(end, left)
}

// deadlineHeap is a heap with the earliest deadline first.
type deadlineHeap []deadline

func (h deadlineHeap) Len() int           { return len(h) }
func (h deadlineHeap) Less(i, j int) bool { return h[i].at < h[j].at }
func (h deadlineHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *deadlineHeap) Push(x any)        { *h = append(*h, x.(deadline)) }
func (h *deadlineHeap) Pop() any {
	old := *h
	last := len(old) - 1
	x := old[last]
	old[last] = deadline{}
	*h = old[:last]
	return x
}
