package fanout

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// Config configures an Engine. The zero value is not valid, so start with DefaultConfig.
type Config struct {
	// Shards is the number of goroutines that write detached streams. It is at least 1, and should
	// be the number of cores.
	Shards int
	// FlushEvery is the minimum time between two flushes of a log. Frames that are appended
	// meanwhile are sent together. The first frame after a pause is sent at once. 0 means that
	// there is no minimum.
	FlushEvery time.Duration
	// StallAfter is how long a peer may read nothing of what it is sent. With the policies Gap and
	// Latest it is three times as long.
	StallAfter time.Duration
	// Keep is how many of the newest messages a stream with policy Gap still gets when it skips
	// others.
	Keep int
	// Warn is how long before Spec.Expires a stream gets a notice. If less time is left when the
	// stream begins, it gets the notice at once.
	Warn time.Duration
	// Notice renders the notice about Spec.Expires; nil for none.
	Notice Notice
	// Portable makes all streams use the portable path.
	Portable bool
}

// DefaultConfig returns a configuration that fits this machine.
func DefaultConfig() Config {
	return Config{
		Shards:     runtime.NumCPU(),
		FlushEvery: 4 * time.Millisecond,
		StallAfter: 10 * time.Second,
		Keep:       10,
		Warn:       30 * time.Second,
	}
}

// stuckAfter is how long a stream may wait before its peer counts as slow. Shorter waits may be the
// fault of this machine.
const stuckAfter = 500 * time.Millisecond

// stallAfter returns how long a peer may read nothing under a policy. Streams that skip messages
// get more time, because it costs nothing to wait for them.
func (c Config) stallAfter(p Policy) time.Duration {
	if p == Close {
		return c.StallAfter
	}
	return 3 * c.StallAfter
}

// Validate returns all mistakes in the configuration.
func (c Config) Validate() error {
	var errs []error
	if c.Shards < 1 {
		errs = append(errs, errors.New("fanout: Shards must be at least 1"))
	}
	if c.FlushEvery < 0 {
		errs = append(errs, errors.New("fanout: FlushEvery must not be negative"))
	}
	if c.StallAfter <= 0 {
		errs = append(errs, errors.New("fanout: StallAfter must be positive"))
	}
	if c.Keep < 1 {
		errs = append(errs, errors.New("fanout: Keep must be at least 1"))
	}
	if c.Warn < 0 {
		errs = append(errs, errors.New("fanout: Warn must not be negative"))
	}
	return errors.Join(errs...)
}

// Engine owns open streams and writes to them. Its methods may be called from
// any goroutine.
type Engine struct {
	cfg      Config
	detached detached // on Linux; on other systems it refuses every connection
	portable *portableLoop
	loops    []*loop        // of the shards, and the portable one
	running  sync.WaitGroup // their goroutines
}

// Open starts an engine.
func Open(cfg Config) (*Engine, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	e := &Engine{cfg: cfg, portable: &portableLoop{}}
	e.portable.init(cfg, e.portable)
	shards, err := e.detached.open(cfg)
	if err != nil {
		return nil, err
	}
	e.loops = append(shards, &e.portable.loop)
	for _, l := range e.loops {
		e.running.Go(l.writer.run)
	}
	return e, nil
}

// Add makes a stream of a connection. It sends as much of Spec.First as the socket accepts at once,
// and then the stream follows its log. Add does not block. When the connection ends, for any
// reason, Spec.Owner is notified. That may happen before Add returns.
func (e *Engine) Add(spec Spec) *Stream {
	st := &Stream{log: spec.Log, owner: spec.Owner, policy: spec.Policy, coding: coding(spec.Chunked), complete: spec.Complete, fd: -1, index: -1}
	if !e.cfg.Portable && e.detached.add(st, spec) {
		return st
	}
	e.portable.add(st, spec)
	return st
}

// Drain closes all streams, evenly over the given time and in no particular order. Before that,
// each stream gets what lastEvent returns. Drain returns when all streams were asked to close, or at
// once when ctx ends.
func (e *Engine) Drain(ctx context.Context, over time.Duration, lastEvent func() []byte) {
	all := e.list()
	if len(all) == 0 {
		return
	}
	const step = 10 * time.Millisecond
	tick := time.NewTicker(step)
	defer tick.Stop()
	start := time.Now()
	for done := 0; done < len(all); {
		due := len(all)
		if elapsed := time.Since(start); elapsed < over {
			due = int(float64(len(all)) * float64(elapsed) / float64(over))
		}
		for ; done < due; done++ {
			all[done].Close(lastEvent(), ReasonShutdown)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// list returns the streams that are open now, from all loops.
func (e *Engine) list() []*Stream {
	lists := make(chan []*Stream, len(e.loops))
	for _, l := range e.loops {
		l.post(command{kind: cmdList, list: lists})
	}
	var all []*Stream
	for range e.loops {
		all = append(all, <-lists...)
	}
	return all
}

// Close closes all streams at once, and waits until their owners are notified.
func (e *Engine) Close() {
	for _, l := range e.loops {
		l.inbox.close()
	}
	e.running.Wait()
	e.detached.close()
}

// Stats is a snapshot of an engine's counters.
type Stats struct {
	Streams int64  // open now
	Parked  int64  // those of them that wait for their peers to read
	Sends   uint64 // system calls that wrote data
	Frames  uint64 // frames written to streams
	Bytes   uint64
	Closed  [reasonCount]uint64
	Skips   [3]uint64 // by Policy
}

// Stats returns the counters, summed over all loops.
func (e *Engine) Stats() Stats {
	var sum Stats
	for _, l := range e.loops {
		c := &l.stats
		sum.Streams += c.streams.Load()
		sum.Parked += c.parked.Load()
		sum.Sends += c.sends.Load()
		sum.Frames += c.frames.Load()
		sum.Bytes += c.bytes.Load()
		for i := range c.closed {
			sum.Closed[i] += c.closed[i].Load()
		}
		for i := range c.skips {
			sum.Skips[i] += c.skips[i].Load()
		}
	}
	return sum
}

// counters are written by one loop. Any goroutine may read them.
type counters struct {
	streams atomic.Int64
	parked  atomic.Int64
	sends   atomic.Uint64
	frames  atomic.Uint64
	bytes   atomic.Uint64
	closed  [reasonCount]atomic.Uint64
	skips   [3]atomic.Uint64
}
