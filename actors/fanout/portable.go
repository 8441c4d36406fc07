package fanout

import (
	"errors"
	"net"
	"os"
	"slices"
	"sync"
	"time"
)

// portableLoop writes the streams that can't be detached. Each has a goroutine that waits until its
// peer closes the connection, and a second one only while there is something to write.
type portableLoop struct {
	loop
	writers sync.WaitGroup // goroutines of streams
}

// connWriter is the part of a portable stream that its goroutines share.
type connWriter struct {
	loop   *portableLoop
	stream *Stream
	conn   net.Conn

	mu sync.Mutex
	// Guarded by mu.
	next    uint64    // first ordinal that was not written
	side    []byte    // events for this stream alone
	running bool      // drain runs
	writing time.Time // start of the write in progress; zero for none
	ending  bool      // will be closed when side is written
	ended   bool
	reason  Reason // of the end, when ending or ended
}

// add makes a portable stream from spec.
func (p *portableLoop) add(st *Stream, spec Spec) {
	st.loop = &p.loop
	st.conn = &connWriter{loop: p, stream: st, conn: spec.Conn, next: spec.From, side: spec.firstBytes()}
	if st.coding.resets(ReasonError) {
		setLinger(spec.Conn, 0) // so it is also reset if the process dies
	}
	if spec.Started != nil {
		spec.Started(st)
	}
	p.post(command{kind: cmdJoin, stream: st, from: spec.From, ttl: spec.TTL, expires: spec.Expires})
}

func (p *portableLoop) run() {
	stallCheck := time.NewTicker(time.Second)
	defer stallCheck.Stop()
	deadline := time.NewTimer(time.Hour)
	defer deadline.Stop()
	for {
		cmds, dirty, stop := p.inbox.take()
		p.do(cmds)
		for _, g := range dirty {
			g.dirty.Store(false)
			p.flush(g)
		}
		p.fireDeadlines()
		if stop {
			p.stop()
			return
		}
		deadline.Reset(p.deadlines.next())
		select {
		case <-p.inbox.signal:
		case <-deadline.C:
		case <-stallCheck.C:
			for _, g := range p.groups {
				p.flush(g)
			}
		}
	}
}

func (p *portableLoop) discard(st *Stream)     { _ = st.conn.conn.Close() }
func (p *portableLoop) onConnEvent(c *command) { p.forget(c.stream, c.reason) }

func (p *portableLoop) join(c *command) {
	st := c.stream
	g := p.groups.of(st, c.from)
	early := st.joined(g)
	g.add(st)
	g.least.Store(min(g.least.Load(), c.from))
	g.log.addReader(g, c.from)
	p.stats.streams.Add(1)
	p.deadlines.add(c, p.cfg.Warn, p.stats.streams.Load())
	p.writers.Go(st.conn.watch)
	st.conn.start()
	p.do(early)
}

// flush wakes the writers of a group's streams, closes the streams that are stuck or too far
// behind, and lets the log drop the frames that all have got.
func (p *portableLoop) flush(g *group) {
	end := g.log.end()
	g.reached.Store(end)
	least := end
	for _, st := range g.streams {
		next, stuck := st.conn.poll(end)
		least = min(least, next)
		switch {
		case stuck > p.cfg.stallAfter(st.policy):
			st.conn.abort(ReasonStalled)
		case stuck > stuckAfter && st.policy == Close && g.log.tooFarBehind(next, end):
			st.conn.abort(ReasonSlow)
		}
	}
	if g.least.Swap(least) != least {
		g.log.trim()
	}
}

// forget removes a stream whose connection is closed.
func (p *portableLoop) forget(st *Stream, r Reason) {
	if st.gone {
		return
	}
	st.gone = true
	g := st.group
	g.remove(st)
	p.groups.release(g)
	if !g.empty() {
		g.wake() // one flush for all streams that end together
	}
	p.stats.streams.Add(-1)
	p.stats.closed[r].Add(1)
	st.owner.StreamClosed(r)
}

func (p *portableLoop) list() []*Stream {
	var all []*Stream
	for _, g := range p.groups {
		all = append(all, g.streams...)
	}
	return all
}

func (p *portableLoop) stop() {
	for _, st := range p.list() {
		st.conn.abort(ReasonShutdown)
		p.forget(st, ReasonShutdown)
	}
	p.writers.Wait()
}

// poll starts the writer if there is something to write. It returns the stream's position, and how
// long the write in progress has taken so far.
func (w *connWriter) poll(end uint64) (next uint64, stuck time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.next < end {
		w.startLocked()
	}
	if !w.writing.IsZero() {
		stuck = time.Since(w.writing)
	}
	return w.next, stuck
}

func (w *connWriter) start() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.startLocked()
}

func (w *connWriter) startLocked() {
	if !w.running && !w.ended {
		w.running = true
		w.loop.writers.Go(w.drain)
	}
}

func (p *portableLoop) sendAlone(st *Stream, event []byte) {
	w := st.conn
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended {
		return
	}
	if len(w.side)+len(event) > w.stream.log.limits.Bytes {
		w.endLocked(ReasonSlow)
		return
	}
	w.side = append(slices.Clip(w.side), event...)
	w.startLocked()
}

// end closes the stream after the last bytes are sent, or at once if a write is stuck.
func (p *portableLoop) end(st *Stream, last []byte, r Reason) {
	w := st.conn
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.ended || w.ending {
		return
	}
	if !w.writing.IsZero() && time.Since(w.writing) > stuckAfter {
		w.endLocked(r)
		return
	}
	w.ending, w.reason = true, r
	w.side = append(slices.Clip(w.side), last...)
	w.startLocked()
}

// abort closes the connection, and drops what its peer has not read.
func (w *connWriter) abort(r Reason) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.resetLocked()
	w.endLocked(r)
}

// resetLocked makes the connection end with a reset.
func (w *connWriter) resetLocked() {
	setLinger(w.conn, 0)
	if inner := withoutTLS(w.conn); inner != w.conn {
		// Closing TLS would wait for space to send an alert, which says that nothing is missing.
		_ = inner.Close()
	}
}

// withoutTLS returns the connection that TLS runs on, or conn itself.
func withoutTLS(conn net.Conn) net.Conn {
	if wrapped, ok := conn.(interface{ NetConn() net.Conn }); ok {
		return wrapped.NetConn()
	}
	return conn
}

// setLinger sets how the connection ends: with a reset if seconds is 0, and normally if it is -1.
func setLinger(conn net.Conn, seconds int) {
	if tcp, ok := withoutTLS(conn).(interface{ SetLinger(int) error }); ok {
		_ = tcp.SetLinger(seconds)
	}
}

func (w *connWriter) endLocked(r Reason) {
	if w.ended {
		return
	}
	w.ended, w.reason = true, r
	switch coding := w.stream.coding; {
	case coding.resets(w.stream.ending(r)):
		w.resetLocked()
	case coding != chunked:
		setLinger(w.conn, -1)
	}
	_ = w.conn.Close()
	w.loop.post(command{kind: cmdConnEvent, stream: w.stream, reason: r})
}

// watch waits until the peer closes the connection, or sends something, which it must not do.
func (w *connWriter) watch() {
	var buf [1]byte
	n, _ := w.conn.Read(buf[:])
	w.mu.Lock()
	defer w.mu.Unlock()
	if n > 0 {
		w.endLocked(ReasonSentData)
	} else {
		w.endLocked(ReasonClient)
	}
}

// drain writes until the stream has got everything.
func (w *connWriter) drain() {
	var b batch
	for {
		buf, ok := w.take(&b)
		if !ok {
			return
		}
		_ = w.conn.SetWriteDeadline(time.Now().Add(w.loop.cfg.stallAfter(w.stream.policy)))
		n, err := w.conn.Write(buf)
		w.loop.stats.sends.Add(1)
		w.loop.stats.frames.Add(uint64(len(b.frames)))
		w.loop.stats.bytes.Add(uint64(n))
		if errors.Is(err, os.ErrDeadlineExceeded) {
			w.abort(ReasonStalled)
			return
		}
		if err != nil {
			w.abort(ReasonClient)
			return
		}
	}
}

// take returns what has to be written next. It returns false if there is nothing, and the writer
// has to end.
func (w *connWriter) take(b *batch) ([]byte, bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	wrote := !w.writing.IsZero()
	w.writing = time.Time{}
	if w.ended {
		return nil, false
	}
	st := w.stream
	if len(w.side) == 0 && !w.ending && st.policy != Close && st.log.tooFarBehind(w.next, st.log.end()) {
		w.loop.skip(st, &w.next, &w.side, toEnd) // if this fails, so does the read below
	}
	if len(w.side) > 0 {
		buf := w.side
		w.side = nil
		b.frames = b.frames[:0]
		w.writing = time.Now()
		return buf, true
	}
	if w.ending {
		w.endLocked(w.reason)
		return nil, false
	}
	if st.log.read(b, st.coding, w.next, toEnd, maxFlush) {
		w.next = b.next
		w.writing = time.Now()
		return b.bytes, true
	}
	if b.lost {
		w.endLocked(ReasonOverrun)
		return nil, false
	}
	w.running = false
	if wrote {
		w.stream.group.wake()
	}
	return nil, false
}
