package checker

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
)

// streamClosed is the error code for an append to a closed stream.
const streamClosed = "stream_closed"

// appendID identifies an append to a durable stream.
type appendID struct {
	producer   string
	epoch, seq int
}

func (m appendID) String() string { return fmt.Sprintf("%s/%d/%d", m.producer, m.epoch, m.seq) }

// appended is the result of all attempts for one append.
type appended struct {
	id     appendID
	sha    string
	offset string // after it; empty if no answer has said it
	closes bool
	outcome
	found bool // the stream has it
}

// durableStream is what the history says of a durable stream.
type durableStream struct {
	name     string
	appends  map[appendID]*appended
	reads    []*history.Fetched // without refusals
	content  string             // in the end
	complete bool               // content was read to the end
	closed   int64              // when somebody first knew that it is closed; never if nobody did
}

// checkDurable checks all durable streams.
func (c *checker) checkDurable() {
	streams := c.durable
	for _, name := range c.h.Run.Streams {
		streams[name] = &durableStream{name: name, appends: make(map[appendID]*appended), closed: never}
	}
	for i := range c.h.Appends {
		if s := streams[c.h.Appends[i].Stream]; s != nil {
			s.addAttempt(&c.h.Appends[i])
		}
	}
	for i := range c.h.Fetched {
		f := &c.h.Fetched[i]
		s := streams[f.Stream]
		switch {
		case s == nil || f.Refused != 0 && history.Temporary(f.Refused):
		case f.Refused != 0:
			c.report(I16, s.name, f.Time, "%s answered reader %s with status %d", f.Node, f.Reader, f.Refused)
		default:
			s.reads = append(s.reads, f)
			if f.Closed {
				s.closed = min(s.closed, f.Time)
			}
			if f.Reader == history.FinalReader {
				s.content, s.complete = s.content+f.Data, f.End
			}
		}
	}
	for _, name := range c.h.Run.Streams {
		s := streams[name]
		if !s.complete {
			c.report(I12, name, 0, "the durable stream could not be read in the end")
			continue
		}
		c.checkContent(s)
		c.checkReaders(s)
		c.checkClosed(s)
	}
}

// addAttempt adds an attempt to its append.
func (s *durableStream) addAttempt(a *history.Append) {
	m := appendID{a.Producer, a.Epoch, a.Seq}
	one := s.appends[m]
	if one == nil {
		one = &appended{id: m, sha: a.SHA, outcome: outcome{never, never}}
		s.appends[m] = one
	}
	one.add(a.Outcome, a.Call, a.Return)
	one.offset = cmp.Or(one.offset, a.Offset)
	one.closes = one.closes || a.Close && (a.Outcome == history.OK || a.Outcome == history.Unknown)
	if a.Close && a.Outcome == history.OK {
		s.closed = min(s.closed, a.Return)
	}
}

// checkContent compares the final content of a stream with what was appended. Each append is a line
// that begins with its id.
func (c *checker) checkContent(s *durableStream) {
	last := make(map[string]appendID) // by producer
	var order []*appended
	for line := range strings.Lines(s.content) {
		var m appendID
		_, err := fmt.Sscanf(line, "%s %d %d ", &m.producer, &m.epoch, &m.seq)
		a := s.appends[m]
		switch {
		case err != nil || a == nil || a.sha != history.Digest("", []byte(line)):
			c.report(I15, s.name, 0, "the stream has %.60q, which nobody appended", line)
			continue
		case !a.possible():
			c.report(I15, s.name, 0, "the stream has %v, which was refused", m)
		case a.found:
			c.report(I15, s.name, 0, "the stream has %v twice", m)
			continue
		}
		a.found = true
		order = append(order, a)
		before, known := last[m.producer]
		switch {
		case known && m.epoch == before.epoch && m.seq == before.seq+1:
		case (!known || m.epoch > before.epoch) && m.seq == 0:
		default:
			c.report(I15, s.name, 0, "the stream has %v directly after %v", m, before)
		}
		last[m.producer] = m
	}
	for _, a := range s.sorted() {
		if !a.acknowledged() {
			continue
		}
		c.result.Counts.Appended++
		if !a.found {
			c.result.Counts.Lost++
			c.report(I15, s.name, a.ret, "%v was acknowledged, and is lost", a.id)
		}
	}
	c.checkAppendOrder(s, order)
}

func (s *durableStream) sorted() []*appended {
	return slices.SortedFunc(maps.Values(s.appends), func(a, b *appended) int {
		return cmp.Or(cmp.Compare(a.id.producer, b.id.producer), cmp.Compare(a.id.epoch, b.id.epoch), cmp.Compare(a.id.seq, b.id.seq))
	})
}

// checkAppendOrder checks that an append comes after all that were acknowledged before it was sent.
func (c *checker) checkAppendOrder(s *durableStream, order []*appended) {
	var first *appended // the one after a that was acknowledged first
	for _, a := range slices.Backward(order) {
		if first != nil && first.ret < a.call {
			c.report(I15, s.name, a.call, "%v was sent when %v was acknowledged, and comes before it", a.id, first.id)
		}
		if first == nil || a.ret < first.ret {
			first = a
		}
	}
}

// checkReaders checks that each answer to a reader continues the beginning of the stream, and that
// all readers have the whole stream in the end.
func (c *checker) checkReaders(s *durableStream) {
	reads := slices.Clone(s.reads)
	slices.SortStableFunc(reads, func(a, b *history.Fetched) int { return cmp.Compare(a.Size, b.Size) })
	sum, summed := sha256.New(), 0
	for _, f := range reads {
		if f.Size <= len(s.content) {
			sum.Write([]byte(s.content[summed:f.Size]))
			summed = f.Size
		}
		if f.Size > len(s.content) || f.SHA != hex.EncodeToString(sum.Sum(nil)) {
			c.report(I16, s.name, f.Time, "the %d bytes that %s has given reader %s are not the beginning of the stream", f.Size, f.Node, f.Reader)
		}
	}
	for _, f := range s.last() {
		if f.Size < len(s.content) {
			c.report(I12, s.name, f.Time, "reader %s has only %d of %d bytes", f.Reader, f.Size, len(s.content))
		}
	}
}

// last returns the last answer to each reader.
func (s *durableStream) last() []*history.Fetched {
	last := make(map[string]*history.Fetched)
	for _, f := range s.reads {
		last[f.Reader] = f
	}
	return slices.SortedFunc(maps.Values(last), func(a, b *history.Fetched) int { return cmp.Compare(a.Reader, b.Reader) })
}

// checkClosed checks that a stream that was closed stays so. Any other stream has to be open, and
// has to accept data in the end.
func (c *checker) checkClosed(s *durableStream) {
	for _, f := range s.reads {
		if f.Closed && f.Size != len(s.content) {
			c.report(I17, s.name, f.Time, "the stream has %d bytes, although it was closed at %d, as %s said to reader %s", len(s.content), f.Size, f.Node, f.Reader)
		}
	}
	for _, f := range s.last() {
		if !f.Closed && s.closed != never {
			c.report(I17, s.name, f.Time, "reader %s learned from %s that the stream is open, although it was closed", f.Reader, f.Node)
		}
	}
	closes, accepted := false, false
	probing, _ := c.h.At(history.Probing)
	for _, a := range s.sorted() {
		closes = closes || a.closes
		accepted = accepted || a.acknowledged() && a.call >= probing
		if s.closed != never && a.acknowledged() && a.call > s.closed {
			c.report(I17, s.name, a.ret, "%v was appended after the stream was closed", a.id)
		}
	}
	if !closes && s.closed != never {
		c.report(I17, s.name, s.closed, "the stream is closed, and nobody has closed it")
	}
	if s.closed == never && !accepted {
		c.report(I12, s.name, 0, "the durable stream accepted no append after the faults")
	}
	for i := range c.h.Appends {
		a := &c.h.Appends[i]
		if a.Stream == s.name && a.Outcome == history.Refused && !history.Temporary(a.Status) && !(closes && a.Code == streamClosed) {
			c.report(I15, s.name, a.Return, "%s refused %v with status %d, %s", a.Node, appendID{a.Producer, a.Epoch, a.Seq}, a.Status, a.Code)
		}
	}
}
