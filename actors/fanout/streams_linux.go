package fanout

import "golang.org/x/sys/unix"

func (s *shard) discard(st *Stream) { closeFD(st.fd) }

// join adds a stream. Until now only the goroutine that called Engine.Add has written to its
// connection.
func (s *shard) join(c *command) {
	st := c.stream
	g := s.groups.of(st, c.from)
	early := st.joined(g)
	s.assignSlot(st)
	if err := s.poller.add(st.fd, st.slot, st.gen); err != nil {
		st.log.Release(c.from)
		s.drop(st, ReasonError)
		s.groups.release(g)
		return
	}
	s.deadlines.add(c, s.cfg.Warn, s.stats.streams.Load())
	// The stream may begin after frames that the group has not sent yet.
	for c.from > g.cursor && g.log.read(&s.batch, g.coding, g.cursor, c.from, maxFlush) {
		s.sweep(g)
		g.cursor = s.batch.next
	}
	if c.from > g.cursor {
		s.overrun(g, c.from)
	}
	if c.from == g.cursor && len(c.bytes) == 0 {
		g.add(st)
		g.log.addReader(g, c.from)
	} else {
		s.park(g, st, &progress{next: c.from, rest: c.bytes})
		g.log.addReader(g, c.from)
		s.resume(st)
	}
	s.do(early)
	s.updateGroup(g)
	if g.log.end() > g.cursor {
		g.wake()
	}
}

// assignSlot gives a stream its slot. Each slot belongs to one shard: slot modulo the number of shards
// is the index of the shard.
func (s *shard) assignSlot(st *Stream) {
	if n := len(s.free); n > 0 {
		st.slot = s.free[n-1]
		s.free = s.free[:n-1]
	} else {
		s.table = append(s.table, nil)
		st.slot = int32((len(s.table)-1)*s.cfg.Shards + s.index)
	}
	s.gen++
	st.gen = s.gen
	s.table[int(st.slot)/s.cfg.Shards] = st
	s.stats.streams.Add(1)
}

func (s *shard) sendAlone(st *Stream, event []byte) {
	if st.gone {
		return
	}
	if st.own != nil {
		st.own.side = append(st.own.side, event...)
		if len(st.own.side) > st.log.limits.Bytes {
			s.drop(st, ReasonSlow)
			s.groups.release(st.group)
		}
		return
	}
	w, errno := send(st.fd, event)
	switch {
	case w == len(event):
	case errno != 0 && errno != unix.EAGAIN:
		s.drop(st, ReasonClient)
		s.groups.release(st.group)
		return
	default:
		g := st.group
		g.remove(st)
		s.park(g, st, &progress{next: g.cursor, rest: event[w:]})
	}
	s.stats.sends.Add(1)
	s.stats.bytes.Add(uint64(w))
}

// end closes a stream. If the stream is not parked, it first gets the last bytes, as far as its
// socket accepts them at once.
func (s *shard) end(st *Stream, last []byte, r Reason) {
	if st.gone {
		return
	}
	g := st.group
	if st.own == nil {
		_, _ = send(st.fd, last)
	}
	s.drop(st, r)
	s.updateGroup(g)
}

// onConnEvent handles an event from the poller.
func (s *shard) onConnEvent(c *command) {
	st := s.table[int(c.slot)/s.cfg.Shards]
	if st == nil || st.gen != c.gen {
		return
	}
	g := st.group
	switch {
	case c.events&(unix.EPOLLRDHUP|unix.EPOLLHUP|unix.EPOLLERR) != 0:
		s.drop(st, ReasonClient)
	case c.events&unix.EPOLLIN != 0:
		var buf [64]byte
		switch n, _, err := unix.Recvfrom(int(st.fd), buf[:], unix.MSG_DONTWAIT); {
		case err == unix.EAGAIN || err == unix.EINTR:
		case err != nil || n == 0:
			s.drop(st, ReasonClient)
		default:
			s.drop(st, ReasonSentData)
		}
	}
	if !st.gone && c.events&unix.EPOLLOUT != 0 && st.own != nil {
		s.resume(st)
	}
	s.updateGroup(g)
}

// drop closes a stream's connection, and removes the stream.
func (s *shard) drop(st *Stream, r Reason) {
	g := st.group
	if st.own != nil {
		abortFD(st.fd)
		s.unpark(st)
	} else {
		if st.coding != chunked && !st.coding.resets(st.ending(r)) {
			resetAtEnd(st.fd, false)
		}
		closeFD(st.fd)
		if st.index >= 0 {
			g.remove(st)
		}
	}
	st.gone = true
	i := int(st.slot) / s.cfg.Shards
	s.table[i] = nil
	s.free = append(s.free, st.slot)
	s.stats.streams.Add(-1)
	s.stats.closed[r].Add(1)
	st.owner.StreamClosed(r)
}

func (s *shard) list() []*Stream {
	all := make([]*Stream, 0, len(s.table)-len(s.free))
	for _, st := range s.table {
		if st != nil {
			all = append(all, st)
		}
	}
	return all
}
