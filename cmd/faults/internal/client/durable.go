package client

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

const (
	// producersEach is how many producers append to each durable stream.
	producersEach = 2
	// appendEvery is how often a producer appends.
	appendEvery = 200 * time.Millisecond
	// Every closedEach-th stream is closed, after one of these numbers of appends. That is when most
	// faults begin, or later.
	closedEach = 2
	minAppends = 10
	maxAppends = 40
	// The greatest sizes of appends, in bytes. The first stream gets large ones, and a stream that has
	// to grow gets huge ones.
	smallAppend = 300
	largeAppend = 32 << 10
	hugeAppend  = 512 << 10
	// Part is about how much of a durable stream one room has, in bytes. The owner of a stream keeps
	// up to two parts, and moves older data to other rooms.
	Part = 2 << 20
	// firstGrowth is how much the first stream grows at its start. Most faults begin meanwhile.
	firstGrowth = 4 * Part
	// finalTimeout is the timeout for reading the final content of all streams.
	finalTimeout = 2 * time.Minute
)

// contentType is the type of all durable streams. Their content is text, of which each append is a
// line.
const contentType = "text/plain"

// Streams are durable streams with their producers and readers.
type Streams struct {
	*Cluster
	names   []string
	readers []*reader      // static after the start
	growth  []atomic.Int64 // by how many bytes each stream has yet to grow quickly

	finishing atomic.Bool        // producers make their last append
	abort     context.CancelFunc // ends the producers at once
	producing sync.WaitGroup
}

// StartStreams creates durable streams, appends to them and reads them.
func (c *Cluster) StartStreams(names []string) *Streams {
	writing, abort := context.WithCancel(c.ctx)
	s := &Streams{Cluster: c, names: names, abort: abort, growth: make([]atomic.Int64, len(names))}
	random := func(stream, client int) *rand.Rand { return c.random(stream<<8 | client) }
	for i, name := range names {
		create := sync.OnceFunc(func() {
			c.retry(writing, random(i, 0), func(ctx context.Context, node Node) bool {
				return outcomeOf(node.CreateDurable(ctx, name, contentType)) == history.OK
			})
		})
		if i == 0 {
			s.growth[i].Store(firstGrowth)
		}
		for n := range producersEach {
			p := &producer{Streams: s, stream: name, id: fmt.Sprintf("p%d", n), rng: random(i, 1+n), size: smallAppend, growth: &s.growth[i]}
			if i == 0 {
				p.size = largeAppend
			}
			if i%closedEach == 1 && n == 0 {
				p.closeAt = minAppends + p.rng.IntN(maxAppends-minAppends)
			}
			s.producing.Go(func() { create(); p.run(writing) })
		}
		for n, mode := range nodes.ReadModes {
			r := newReader(s, name, cmp.Or(string(mode), "catch-up"), mode, random(i, 1+producersEach+n))
			s.readers = append(s.readers, r)
			c.clients.Go(func() { create(); r.run(c.ctx) })
		}
	}
	c.clients.Go(s.producing.Wait)
	return s
}

// Grow lets each stream that is never closed grow quickly by so many bytes. It does not wait.
func (s *Streams) Grow(bytes int64) {
	for i := 0; i < len(s.growth); i += closedEach {
		s.growth[i].Store(max(s.growth[i].Load(), 0) + bytes)
	}
}

// CheckGrown returns nil if no stream has yet to grow.
func (s *Streams) CheckGrown() error {
	for i, name := range s.names {
		if left := s.growth[i].Load(); left > 0 {
			return fmt.Errorf("%s has yet to grow by %d bytes", name, left)
		}
	}
	return nil
}

// Finish lets each producer append once more, and returns when all know the outcome, or when the
// time for retries is over. Then it reads the final content of the streams at all nodes.
func (s *Streams) Finish() {
	s.finishing.Store(true)
	stop := time.AfterFunc(retryTimeout, s.abort)
	s.producing.Wait()
	stop.Stop()
	ctx, cancel := context.WithTimeout(s.ctx, finalTimeout)
	defer cancel()
	var work sync.WaitGroup
	for _, name := range s.names {
		for i, node := range s.Nodes() {
			r := newReader(s, name, history.FinalReader, nodes.CatchUp, nil)
			if r.recordsData = i == 0; !r.recordsData {
				r.name += " at " + node.Name
			}
			work.Go(func() { r.toEnd(ctx, node) })
		}
	}
	work.Wait()
}

// Behind returns how many readers have not received as much as others.
func (s *Streams) Behind() int {
	most := make(map[string]int64)
	for _, r := range s.readers {
		most[r.stream] = max(most[r.stream], r.size.Load())
	}
	behind := 0
	for _, r := range s.readers {
		if r.size.Load() < most[r.stream] {
			behind++
		}
	}
	return behind
}

const (
	// epochLength is how many appends a producer makes before it begins another epoch, as if its
	// program had been started again.
	epochLength = 25
	// After one of restartOneIn attempts with an unknown outcome, a producer begins another epoch.
	// After the others it tries again.
	restartOneIn = 4
)

// producer appends to a durable stream. Only one goroutine uses it.
type producer struct {
	*Streams
	stream, id string
	rng        *rand.Rand
	size       int           // the greatest size of the data
	growth     *atomic.Int64 // of its stream
	closeAt    int           // the number of the append that closes the stream; 0 if there is none

	epoch, seq int
	data       []byte // of the append with this epoch and seq; nil if there was no attempt yet
}

// run appends until the streams are finished, and then once more. After the stream is closed it goes
// on, and must be refused.
func (p *producer) run(ctx context.Context) {
	tick := time.Tick(appendEvery)
	for n := 1; !p.finishing.Load() && ctx.Err() == nil; n++ {
		p.append(ctx, n == p.closeAt)
		<-tick
	}
	p.append(ctx, false)
}

// append makes attempts, each at another node, until one is accepted or refused permanently.
func (p *producer) append(ctx context.Context, last bool) {
	p.retry(ctx, p.rng, func(ctx context.Context, node Node) bool {
		if p.seq == epochLength {
			p.restart()
		}
		if p.data == nil {
			p.data = p.line()
		}
		entry := p.attempt(ctx, node, last)
		switch {
		case entry.Outcome == history.OK:
			p.growth.Add(-int64(len(p.data)))
			p.seq, p.data = p.seq+1, nil
			return true
		case entry.Outcome == history.Refused && !history.Temporary(entry.Status):
			return true
		case entry.Outcome == history.Unknown && p.rng.IntN(restartOneIn) == 0:
			p.restart()
		}
		return false
	})
}

func (p *producer) restart() { p.epoch, p.seq, p.data = p.epoch+1, 0, nil }

// line returns new data. It begins with what identifies the append.
func (p *producer) line() []byte {
	size := p.size
	if p.growth.Load() > 0 {
		size = hugeAppend
	}
	return fmt.Appendf(nil, "%s %d %d %s\n", p.id, p.epoch, p.seq, text(p.rng, size/2+p.rng.IntN(size/2)))
}

// attempt makes one attempt and records it.
func (p *producer) attempt(ctx context.Context, node Node, last bool) history.Append {
	entry := history.Append{
		Stream: p.stream, Producer: p.id, Epoch: p.epoch, Seq: p.seq, SHA: history.Digest("", p.data), Close: last,
		Node: node.Name, Call: p.recorder.Now(),
	}
	a, err := node.Append(ctx, nodes.Append{
		Path: p.stream, Type: contentType, Producer: p.id, Epoch: p.epoch, Seq: p.seq, Data: p.data, Close: last,
	})
	entry.Return, entry.Outcome, entry.Status, entry.Code = p.recorder.Now(), outcomeOf(a, err), a.Status, a.Code()
	entry.Offset = offsetOf(a)
	p.recorder.Record(entry)
	p.remember(p.stream, entry.Offset)
	return entry
}

// readPause is the time between two requests of a reader that has everything.
const readPause = 200 * time.Millisecond

// reader reads a durable stream from its beginning. Only one goroutine uses it, except for size.
type reader struct {
	*Streams
	stream, name string
	mode         nodes.ReadMode
	rng          *rand.Rand
	recordsData  bool // the history gets the data

	offset string
	size   atomic.Int64
	sum    hash.Hash
	closed bool // what the last answer said
}

func newReader(s *Streams, stream, name string, mode nodes.ReadMode, rng *rand.Rand) *reader {
	return &reader{Streams: s, stream: stream, name: name, mode: mode, rng: rng, offset: durable.Start, sum: sha256.New()}
}

// run reads until ctx ends, each time at another node. It also goes on after the stream is closed,
// which must not change.
func (r *reader) run(ctx context.Context) {
	node := r.Pick(r.rng, "")
	for ctx.Err() == nil {
		if upToDate, err := r.read(ctx, node); err != nil || upToDate && (r.mode == nodes.CatchUp || r.closed) {
			_ = nodes.Pause(ctx, readPause)
		}
		node = r.Pick(r.rng, node.Name)
	}
}

// toEnd reads at one node until there is no more data.
func (r *reader) toEnd(ctx context.Context, node Node) {
	for upToDate := false; !upToDate && ctx.Err() == nil; {
		var err error
		if upToDate, err = r.read(ctx, node); err != nil {
			_ = nodes.Pause(ctx, readPause)
		}
	}
}

// read sends one request and records what is new in the answer.
func (r *reader) read(ctx context.Context, node Node) (upToDate bool, err error) {
	err = node.ReadDurable(ctx, r.stream, r.offset, r.mode, func(p nodes.Piece) error {
		_, _ = r.sum.Write(p.Data) // never fails
		r.offset, upToDate = p.Next, p.UpToDate || p.Closed
		r.size.Add(int64(len(p.Data)))
		if len(p.Data) > 0 || p.Closed != r.closed || r.recordsData && upToDate {
			r.closed = p.Closed
			r.record(node, p)
		}
		return nil
	})
	var refused *nodes.Refusal
	if errors.As(err, &refused) {
		r.recorder.Record(history.Fetched{Stream: r.stream, Reader: r.name, Node: node.Name, Time: r.recorder.Now(), Refused: refused.Status})
	}
	return upToDate, err
}

func (r *reader) record(node Node, p nodes.Piece) {
	read := history.Fetched{
		Stream: r.stream, Reader: r.name, Node: node.Name, Time: r.recorder.Now(),
		Size: int(r.size.Load()), SHA: hex.EncodeToString(r.sum.Sum(nil)), End: p.UpToDate || p.Closed, Closed: p.Closed,
	}
	if r.recordsData {
		read.Data = string(p.Data)
	}
	r.recorder.Record(read)
}
