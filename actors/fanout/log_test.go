package fanout

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
)

// fakeReader replaces a group of streams.
type fakeReader struct {
	pos   uint64
	woken int
}

func (r *fakeReader) wake()       { r.woken++ }
func (r *fakeReader) low() uint64 { return r.pos }
func (r *fakeReader) at() uint64  { return r.pos }

func frameOf(n int) Frame { return Frame{Chunk: NewChunk(fmt.Appendf(nil, "<%d>", n)), Note: n} }

func held(l *Log) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return int(l.tail - l.head)
}

func TestLogKeepsNothingUnread(t *testing.T) {
	l := NewLog(Limits{Messages: 4, Bytes: 100}, nil)
	for n := range 50 {
		l.Append(frameOf(n))
	}
	if held(l) != 0 || l.slots != nil {
		t.Errorf("an unread log holds %d frames in %d slots", held(l), len(l.slots))
	}
}

func TestLogKeepsWhatIsPinned(t *testing.T) {
	l := NewLog(Limits{Messages: 4, Bytes: 1 << 20}, nil)
	l.Append(frameOf(0), frameOf(1))
	at := l.Next()
	again := l.Next()
	l.Append(frameOf(2), frameOf(3))
	if at != 2 || again != 2 || held(l) != 2 {
		t.Fatalf("pins at %d and %d, %d frames held", at, again, held(l))
	}
	l.Release(at)
	if held(l) != 2 {
		t.Fatalf("%d frames held while one of two pins is left", held(l))
	}
	l.Release(again)
	if held(l) != 0 || l.pins != nil {
		t.Errorf("%d frames held without a pin", held(l))
	}
}

func TestLogHasAHardBound(t *testing.T) {
	l := NewLog(Limits{Messages: 4, Bytes: 1 << 20}, nil)
	r := &fakeReader{}
	l.addReader(r, 0)
	for n := range 1000 {
		l.Append(frameOf(n))
	}
	if got := held(l); got != hardFactor*4 {
		t.Errorf("a reader that never reads makes the log hold %d frames, want %d", got, hardFactor*4)
	}
	if r.woken != 1000 {
		t.Errorf("woken %d times", r.woken)
	}
	var b batch
	if l.read(&b, !chunked, 0, toEnd, 1<<20) || !b.lost {
		t.Error("a position that was dropped is not reported as lost")
	}
	bytesBound := NewLog(Limits{Messages: 1 << 20, Bytes: 10}, nil)
	bytesBound.addReader(&fakeReader{}, 0)
	for n := range 1000 {
		bytesBound.Append(frameOf(n))
	}
	if size := bytesBound.lagBytesLocked(bytesBound.head); size > hardFactor*10 {
		t.Errorf("the log holds %d bytes, want at most %d", size, hardFactor*10)
	}
}

// TestLogReads compares the log with a plain list, with random appends and two readers that read at
// random.
func TestLogReads(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	l := NewLog(Limits{Messages: 1 << 20, Bytes: 1 << 30}, nil)
	readers := []*fakeReader{{}, {}}
	for _, r := range readers {
		l.addReader(r, 0)
	}
	var all [][]byte
	var b batch
	for range 20_000 {
		if rnd.IntN(2) == 0 {
			data := bytes.Repeat([]byte{byte('a' + len(all)%26)}, 1+rnd.IntN(40))
			all = append(all, data)
			l.Append(Frame{Chunk: NewChunk(data)})
			continue
		}
		r := readers[rnd.IntN(2)]
		until := r.pos + uint64(rnd.IntN(10))
		ok := l.read(&b, !chunked, r.pos, until, 1+rnd.IntN(100))
		if want := until > r.pos && r.pos < uint64(len(all)); ok != want {
			t.Fatalf("read from %d to %d of %d: %v", r.pos, until, len(all), ok)
		}
		if !ok {
			continue
		}
		if want := bytes.Join(all[r.pos:b.next], nil); !bytes.Equal(b.bytes, want) || b.next > until {
			t.Fatalf("read %q from %d to %d, want %q", b.bytes, r.pos, b.next, want)
		}
		r.pos = b.next
		l.trim()
		if low := min(readers[0].pos, readers[1].pos); l.head != low {
			t.Fatalf("log begins at %d, readers need %d", l.head, low)
		}
	}
}

type trailing struct{ seen int }

func (s *trailing) Appended(Frame)  { s.seen++ }
func (s *trailing) Trailer() []byte { return fmt.Appendf(nil, "[at %d]", s.seen) }
func (s *trailing) Gap(notes []any) []byte {
	return fmt.Appendf(nil, "[gap %v-%v]", notes[0], notes[len(notes)-1])
}

func TestTrailerFollowsOnlyTheNewest(t *testing.T) {
	l := NewLog(Limits{Messages: 100, Bytes: 1 << 20}, &trailing{})
	l.addReader(&fakeReader{}, 0)
	l.Append(frameOf(0), frameOf(1), frameOf(2))
	var b batch
	l.read(&b, !chunked, 0, 2, 1<<20)
	if string(b.bytes) != "<0><1>" {
		t.Errorf("a batch that ends before the newest frame is %q", b.bytes)
	}
	l.read(&b, !chunked, 2, toEnd, 1<<20)
	if string(b.bytes) != "<2>[at 3]" {
		t.Errorf("a batch that ends at the newest frame is %q", b.bytes)
	}
}

func TestSplit(t *testing.T) {
	l := NewLog(Limits{Messages: 100, Bytes: 1 << 20}, &trailing{})
	l.addReader(&fakeReader{}, 0)
	l.Append(frameOf(0), frameOf(1))
	var b batch
	l.read(&b, !chunked, 0, toEnd, 1<<20) // <0><1>[at 2]
	for n, want := range map[int]struct {
		whole int
		rest  string
	}{
		0: {0, ""}, 1: {1, "0>"}, 3: {1, ""}, 4: {2, "1>"}, 6: {2, ""}, 7: {2, "at 2]"}, 11: {2, "]"}, 12: {2, ""},
	} {
		whole, rest := b.split(n)
		if whole != want.whole || string(rest) != want.rest {
			t.Errorf("split(%d) = %d, %q; want %d, %q", n, whole, rest, want.whole, want.rest)
		}
	}
}

func TestSkip(t *testing.T) {
	l := NewLog(Limits{Messages: 20, Bytes: 1 << 20}, &trailing{})
	l.addReader(&fakeReader{}, 0)
	for n := range 40 {
		l.Append(frameOf(n), Frame{Chunk: NewChunk([]byte("tick"))})
	}
	if !l.tooFarBehind(0, 80) || l.tooFarBehind(60, 80) || l.tooFarBehind(80, 70) {
		t.Error("tooFarBehind does not keep to the limit")
	}
	next, gap, ok := l.skip(!chunked, 10, 80, 3, nil)
	if !ok || next != 74 || string(gap) != "[gap 5-36]" {
		t.Errorf("skip to %d, %q, %v", next, gap, ok)
	}
	if next, _, _ := l.skip(!chunked, 10, 80, 1000, nil); next != 70 {
		t.Errorf("skip keeps %d frames, want half the limit", 80-next)
	}
	if next, gap, _ := l.skip(!chunked, 79, 80, 1, nil); next != 79 || len(gap) != 0 {
		t.Errorf("skip of nothing goes to %d and says %q", next, gap)
	}
}

// TestSkipTransient checks frames that are not messages. Like messages, they are reported when a stream
// skips them. But they do not count among the newest messages that the stream still gets.
func TestSkipTransient(t *testing.T) {
	var notified []any
	l := NewLog(Limits{Messages: 8, Bytes: 1 << 20}, skipped(func(notes []any) { notified = notes }))
	first := l.Next()
	defer l.Release(first)
	for n := range 20 {
		f := frameOf(n)
		f.Transient = n%2 == 1
		l.Append(f)
	}
	next, _, ok := l.skip(!chunked, first, toEnd, 1, nil)
	if !ok || next != first+18 || len(notified) != 18 || notified[17] != 17 {
		t.Errorf("goes on at %d, %v, notified of %d frames", next, ok, len(notified))
	}
}

// skipped is a source that gets the notes of skipped frames.
type skipped func(notes []any)

func (skipped) Appended(Frame)  {}
func (skipped) Trailer() []byte { return nil }
func (s skipped) Gap(notes []any) []byte {
	s(notes)
	return nil
}
