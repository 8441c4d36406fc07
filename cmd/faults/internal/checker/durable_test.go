package checker_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/parlor-sse/parlor/cmd/faults/internal/checker"
	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
)

// lines returns the content of a durable stream with these appends.
func lines(marks ...string) string {
	var s strings.Builder
	for _, m := range marks {
		fmt.Fprintf(&s, "%s text of %s\n", m, m)
	}
	return s.String()
}

// withDurableStreams returns the good history with two durable streams. Stream s has two producers, of which b
// begins a second epoch because it does not know what became of "b 0 1". Stream c is closed by "a 0 1".
func withDurableStreams() *history.History {
	h := good()
	h.Run.Streams = []string{"s", "c"}
	add := func(stream, mark string, at int64, outcome history.Outcome) *history.Append {
		a := history.Append{Stream: stream, Node: "n1", SHA: history.Digest("", []byte(lines(mark))), Outcome: outcome, Call: at * second, Return: at*second + second/2}
		if outcome == history.OK {
			a.Offset = "after " + mark
		}
		if _, err := fmt.Sscanf(mark, "%s %d %d", &a.Producer, &a.Epoch, &a.Seq); err != nil {
			panic(err)
		}
		h.Appends = append(h.Appends, a)
		return &h.Appends[len(h.Appends)-1]
	}
	add("s", "a 0 0", 10, history.OK)
	add("s", "b 0 0", 11, history.Unknown)
	add("s", "b 0 0", 12, history.OK)
	add("s", "b 0 1", 13, history.Unknown)
	add("s", "b 1 0", 14, history.OK)
	add("s", "a 0 1", 20, history.OK)
	add("s", "a 0 2", 91, history.OK)
	add("c", "a 0 0", 10, history.OK)
	add("c", "a 0 1", 20, history.OK).Close = true
	refused := add("c", "b 0 0", 30, history.Refused)
	refused.Status, refused.Code = 409, "stream_closed"

	read := func(stream, reader string, at int64, closed bool, marks ...string) {
		data := lines(marks...)
		h.Fetched = append(h.Fetched, history.Fetched{Stream: stream, Reader: reader, Node: "n2", Time: at * second,
			Size: len(data), SHA: history.Digest("", []byte(data)), End: true, Closed: closed})
	}
	s := []string{"a 0 0", "b 0 0", "b 1 0", "a 0 1", "a 0 2"}
	read("s", "sse", 15, false, s[:2]...)
	h.Fetched = append(h.Fetched, history.Fetched{Stream: "s", Reader: "sse", Node: "n2", Time: 16 * second, Refused: 503})
	read("s", "sse", 95, false, s...)
	read("s", history.FinalReader, 96, false, s...)
	read("c", "sse", 25, true, "a 0 0", "a 0 1")
	read("c", history.FinalReader, 96, true, "a 0 0", "a 0 1")
	for i := range h.Fetched {
		if f := &h.Fetched[i]; f.Reader == history.FinalReader {
			f.Data = lines(s...)[:f.Size]
			if f.Stream == "c" {
				f.Data = lines("a 0 0", "a 0 1")
			}
		}
	}
	return h
}

func TestGoodStreams(t *testing.T) {
	if r := checker.Check(withDurableStreams()); !r.OK() || r.Counts.Appended != 7 {
		t.Errorf("%+v\n%s", r.Counts, describe(r))
	}
}

// damage is a history whose durable streams a test damages.
type damage struct{ *history.History }

func (d damage) append(stream, producer string, epoch, seq int) *history.Append {
	return find(d.Appends, func(a history.Append) bool {
		return a.Stream == stream && a.Producer == producer && a.Epoch == epoch && a.Seq == seq
	})
}

func (d damage) fetched(stream, reader string) *history.Fetched {
	return find(d.Fetched, func(f history.Fetched) bool { return f.Stream == stream && f.Reader == reader })
}

// content changes the content of stream s, and what all readers have got in the end.
func (d damage) content(marks ...string) {
	data := lines(marks...)
	for i := range d.Fetched {
		if f := &d.Fetched[i]; f.Stream == "s" && f.Time > 90*second {
			f.Size, f.SHA = len(data), history.Digest("", []byte(data))
		}
	}
	d.fetched("s", history.FinalReader).Data = data
}

func TestBadStreams(t *testing.T) {
	for _, test := range []struct {
		name string
		make func(damage)
		want []string // exactly these are broken
	}{
		{"an acknowledged append is lost", func(d damage) { d.content("a 0 0", "b 0 0", "b 1 0", "a 0 1") }, []string{"I15"}},
		{"one is lost before another", func(d damage) { d.content("a 0 0", "b 0 0", "b 1 0", "a 0 2") }, []string{"I15"}},
		{"one is there twice", func(d damage) { d.content("a 0 0", "b 0 0", "b 1 0", "a 0 1", "a 0 1", "a 0 2") }, []string{"I15"}},
		{"two of a producer are exchanged", func(d damage) { d.content("a 0 0", "b 0 0", "b 1 0", "a 0 2", "a 0 1") }, []string{"I15"}},
		{"two of different producers are exchanged", func(d damage) { d.content("a 0 0", "b 0 0", "a 0 1", "b 1 0", "a 0 2") }, []string{"I15"}},
		{"an old epoch after a new one", func(d damage) { d.content("a 0 0", "b 0 0", "b 1 0", "b 0 1", "a 0 1", "a 0 2") }, []string{"I15"}},
		{"nobody appended it", func(d damage) { d.content("a 0 0", "b 0 0", "b 1 0", "a 0 1", "a 0 2", "x 0 0") }, []string{"I15"}},
		{"it was refused", func(d damage) { d.append("s", "a", 0, 1).Outcome = history.Refused }, []string{"I15"}},
		{"a byte has changed", func(d damage) {
			f := d.fetched("s", history.FinalReader)
			f.Data = strings.Replace(f.Data, "text", "Text", 1)
		}, []string{"I15", "I16"}},
		{"a producer's next append is refused", func(d damage) {
			a := *d.append("s", "a", 0, 2)
			a.Outcome, a.Status, a.Code = history.Refused, 409, "producer_gap"
			d.Appends = append(d.Appends, a)
		}, []string{"I15"}},
		{"a reader got other bytes", func(d damage) { d.fetched("s", "sse").SHA = history.Digest("", []byte(lines("a 0 0", "b 1 0"))) }, []string{"I16"}},
		{"a reader got what is not there in the end", func(d damage) {
			f := d.fetched("s", "sse")
			f.Size = 1 << 20
		}, []string{"I16"}},
		{"the stream is gone", func(d damage) { d.Fetched[1].Refused = 404 }, []string{"I16"}},
		{"a reader lacks the newest", func(d damage) { d.Fetched = slices.Delete(d.Fetched, 2, 3) }, []string{"I12"}},
		{"nobody can read it in the end", func(d damage) { d.Fetched = slices.Delete(d.Fetched, 3, 4) }, []string{"I12"}},
		{"nobody reads it to the end", func(d damage) { d.fetched("s", history.FinalReader).End = false }, []string{"I12"}},
		{"it takes nothing after the fault", func(d damage) { d.append("s", "a", 0, 2).Call = 80 * second }, []string{"I12"}},
		{"a closed stream is open again", func(d damage) { d.fetched("c", history.FinalReader).Closed = false }, []string{"I17"}},
		{"an append to a closed stream", func(d damage) {
			d.append("c", "b", 0, 0).Outcome = history.OK
			f := d.fetched("c", history.FinalReader)
			f.Data += lines("b 0 0")
			f.Size, f.SHA = len(f.Data), history.Digest("", []byte(f.Data))
		}, []string{"I12", "I17"}},
		{"nobody closed it", func(d damage) { d.append("c", "a", 0, 1).Close = false }, []string{"I15", "I17"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			h := withDurableStreams()
			test.make(damage{h})
			r := checker.Check(h)
			if got := slices.Sorted(maps.Keys(r.Broken)); !slices.Equal(got, test.want) {
				t.Errorf("broken: %v, want %v\n%s", got, test.want, describe(r))
			}
		})
	}
}

func TestLostAppendIsCounted(t *testing.T) {
	h := withDurableStreams()
	damage{h}.content("a 0 0", "b 0 0", "b 1 0", "a 0 1")
	if got := checker.Check(h).Counts.Lost; got != 1 {
		t.Errorf("%d are counted as lost, want 1", got)
	}
}
