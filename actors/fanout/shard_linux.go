package fanout

import (
	"runtime"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// yieldEvery is after how many system calls a sweep lets other goroutines run, so that new
	// connections do not wait for it.
	yieldEvery = 64
	// A group is congested when more than one in congestedShare of its streams has just been parked.
	congestedShare = 8
	// stallCheckInterval is how often a shard checks for stalled streams.
	stallCheckInterval = time.Second
)

// shard writes and closes its streams. No other goroutine does that.
type shard struct {
	loop

	// Static after construction.
	poller *poller
	index  int
	epoch  time.Time

	// Owned by run.
	delayed        []*group // dirty groups, which are flushed when their tick is over
	spareDelayed   []*group
	table          []*Stream
	free           []int32
	batch          batch // of a sweep
	catchup        batch // of a single stream
	lastStallCheck time.Time
	gen            uint32
}

// run is the shard's goroutine.
func (s *shard) run() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		cmds, dirty, stop := s.inbox.take()
		s.do(cmds)
		now := time.Now()
		for _, g := range dirty {
			s.flushOrDelay(g, now)
		}
		next := s.flushDelayed(now)
		s.fireDeadlines()
		s.checkStalled(now)
		if stop {
			s.stop()
			return
		}
		if len(cmds) > 0 || len(dirty) > 0 {
			runtime.Gosched()
		}
		if s.stats.parked.Load() > 0 {
			next = min(next, stallCheckInterval)
		}
		timer.Reset(min(next, s.deadlines.next()))
		select {
		case <-s.inbox.signal:
		case <-timer.C:
		}
	}
}

// checkStalled checks all parked streams, at most once in stallCheckInterval.
func (s *shard) checkStalled(now time.Time) {
	if s.stats.parked.Load() == 0 || now.Sub(s.lastStallCheck) < stallCheckInterval {
		return
	}
	s.lastStallCheck = now
	for _, g := range s.groups {
		if len(g.parked) > 0 {
			s.checkParked(g)
		}
	}
}

// stop closes every stream.
func (s *shard) stop() {
	for _, st := range s.list() {
		g := st.group
		s.drop(st, ReasonShutdown)
		s.groups.release(g)
	}
}

// flushOrDelay flushes a group at once, unless its last flush was less than a tick ago. So events
// in quick succession share a system call.
func (s *shard) flushOrDelay(g *group, now time.Time) {
	if g.flushed > 0 && s.tickLeft(g, now) > 0 {
		s.delayed = append(s.delayed, g)
		return
	}
	s.flush(g)
}

// flushDelayed flushes the groups whose tick is over. It returns the time until the next group is
// due.
func (s *shard) flushDelayed(now time.Time) time.Duration {
	due := s.delayed
	s.delayed = s.spareDelayed[:0] // a flush may delay a group again
	for _, g := range due {
		if s.tickLeft(g, now) > 0 {
			s.delayed = append(s.delayed, g)
		} else {
			s.flush(g)
		}
	}
	clear(due)
	s.spareDelayed = due
	next := time.Hour
	for _, g := range s.delayed {
		next = min(next, max(0, s.tickLeft(g, now)))
	}
	return next
}

// tickLeft returns how long after now the group may be flushed again.
func (s *shard) tickLeft(g *group, now time.Time) time.Duration {
	return s.cfg.FlushEvery - (now.Sub(s.epoch) - time.Duration(g.flushed))
}

// flush sends the frames after the cursor to all streams of the group.
func (s *shard) flush(g *group) {
	g.flushed = int64(time.Since(s.epoch))
	if s.congested(g) {
		s.delayed = append(s.delayed, g)
		return
	}
	g.dirty.Store(false)
	if g.empty() {
		return
	}
	if !g.log.read(&s.batch, g.coding, g.cursor, toEnd, maxFlush) {
		if s.batch.lost {
			s.overrun(g, g.log.end())
			s.checkParked(g)
		}
		return
	}
	s.sweep(g)
	g.cursor = s.batch.next
	s.checkParked(g)
	// One flush is limited. The rest is sent after other groups had their turn.
	if !g.empty() && g.log.end() > g.cursor {
		g.flushed = 0
		g.wake()
	}
}

// updateGroup publishes which frames the group still needs, after positions have changed, and lets
// the log drop the others. It removes a group that has no streams left.
func (s *shard) updateGroup(g *group) {
	g.reached.Store(g.cursor)
	least := g.cursor
	for _, st := range g.parked {
		least = min(least, st.own.next)
	}
	if g.least.Swap(least) != least {
		g.log.trim()
	}
	s.groups.release(g)
}

// congested reports whether so many streams have just begun to wait for their peers that the reason
// must be a busy machine. Then the whole group waits a moment, and sends more at a time. Otherwise
// one stream after the other would be parked. Streams that have waited for longer do not count, and
// delay no others.
func (s *shard) congested(g *group) bool {
	total := len(g.parked) + len(g.streams)
	if len(g.parked)*congestedShare <= total || g.log.Backlog() > hardFactor/2*g.log.limits.Messages {
		return false
	}
	fresh, now := 0, time.Now()
	for _, st := range g.parked {
		if now.Sub(st.own.since) < stuckAfter {
			fresh++
		}
	}
	return fresh*congestedShare > total
}

// sweep sends s.batch to all streams at the cursor, from the last to the first.
func (s *shard) sweep(g *group) {
	b := &s.batch
	n, sent := len(g.streams), 0
	for i := n - 1; i >= 0; i-- {
		st := g.streams[i]
		w, errno := send(st.fd, b.bytes)
		if w == len(b.bytes) {
			sent++
		} else if errno != 0 && errno != unix.EAGAIN {
			s.drop(st, ReasonClient)
		} else {
			whole, rest := b.split(w)
			g.remove(st)
			s.park(g, st, &progress{next: g.cursor + uint64(whole), rest: rest})
		}
		if i%yieldEvery == 0 {
			runtime.Gosched()
		}
	}
	s.stats.sends.Add(uint64(n))
	s.stats.frames.Add(uint64(sent * len(b.frames)))
	s.stats.bytes.Add(uint64(sent * len(b.bytes)))
}

// send writes as much of b as the socket accepts at once. It is a raw system call. The call never
// blocks, so the scheduler need not know about it, and to notify it would cost a fifth of the call.
func send(fd int32, b []byte) (int, syscall.Errno) {
	if len(b) == 0 {
		return 0, 0
	}
	for {
		n, _, errno := unix.RawSyscall6(unix.SYS_SENDTO, uintptr(fd),
			uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)),
			unix.MSG_DONTWAIT|unix.MSG_NOSIGNAL, 0, 0)
		switch errno {
		case 0:
			return int(n), 0
		case unix.EINTR:
		case unix.EAGAIN:
			return 0, unix.EAGAIN
		default:
			return 0, errno
		}
	}
}

// overrun closes all streams at the cursor, because the log no longer has the frames that they
// need. The group continues at next.
func (s *shard) overrun(g *group, next uint64) {
	for i := len(g.streams) - 1; i >= 0; i-- {
		s.drop(g.streams[i], ReasonOverrun)
	}
	g.cursor = next
}

// park gives a stream its own progress, and watches when its socket accepts data again.
func (s *shard) park(g *group, st *Stream, p *progress) {
	p.since = time.Now()
	p.lastRead = p.since
	g.park(st, p)
	s.stats.parked.Add(1)
	s.poller.watchWritable(st.fd, st.slot, st.gen)
}

// resume sends a parked stream the frames that it has not got yet, as far as its socket accepts
// them.
func (s *shard) resume(st *Stream) {
	g := st.group
	for {
		if !s.sendPending(st) {
			return
		}
		if st.own.next >= g.cursor {
			s.unpark(st)
			g.add(st)
			return
		}
		if !g.log.read(&s.catchup, g.coding, st.own.next, g.cursor, maxFlush) {
			s.drop(st, ReasonOverrun)
			return
		}
		w, errno := send(st.fd, s.catchup.bytes)
		if errno != 0 && errno != unix.EAGAIN {
			s.drop(st, ReasonClient)
			return
		}
		whole, rest := s.catchup.split(w)
		st.own.next += uint64(whole)
		st.own.rest = rest
		if w > 0 {
			st.own.lastRead = time.Now()
		}
		s.stats.sends.Add(1)
		s.stats.frames.Add(uint64(whole))
		s.stats.bytes.Add(uint64(w))
		if w < len(s.catchup.bytes) {
			return
		}
	}
}

// sendPending sends the rest of an event that was sent in part, and then the events for this stream
// alone. It reports whether everything was sent.
func (s *shard) sendPending(st *Stream) bool {
	for _, pending := range []*[]byte{&st.own.rest, &st.own.side} {
		for len(*pending) > 0 {
			w, errno := send(st.fd, *pending)
			if errno == unix.EAGAIN {
				return false
			}
			if errno != 0 {
				s.drop(st, ReasonClient)
				return false
			}
			*pending = (*pending)[w:]
			st.own.lastRead = time.Now()
			s.stats.bytes.Add(uint64(w))
		}
		*pending = nil
	}
	return true
}

func (s *shard) unpark(st *Stream) {
	st.group.unpark(st)
	st.own = nil
	s.stats.parked.Add(-1)
}

// checkParked applies the policies to streams of the group that are too far behind, or whose peers
// read nothing. Then it updates the group.
func (s *shard) checkParked(g *group) {
	now := time.Now()
	for i := len(g.parked) - 1; i >= 0; i-- {
		if i < len(g.parked) {
			s.applyPolicy(g.parked[i], now)
		}
	}
	s.updateGroup(g)
}

func (s *shard) applyPolicy(st *Stream, now time.Time) {
	switch own, cursor := st.own, st.group.cursor; {
	case now.Sub(own.lastRead) >= s.cfg.stallAfter(st.policy):
		s.drop(st, ReasonStalled)
	case len(own.side) > st.log.limits.Bytes:
		s.drop(st, ReasonSlow)
	case now.Sub(own.since) < stuckAfter || !st.log.tooFarBehind(own.next, cursor):
		// It may still catch up.
	case st.policy == Close:
		s.drop(st, ReasonSlow)
	case !s.skip(st, &own.next, &own.side, cursor):
		s.drop(st, ReasonOverrun)
	}
}
