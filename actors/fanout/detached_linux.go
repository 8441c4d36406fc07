package fanout

import (
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// detached consists of the shards and their poller.
type detached struct {
	shards []*shard
	poller *poller
	next   atomic.Uint32
}

// open starts the poller, and returns the loops of the shards. The caller runs them.
func (d *detached) open(cfg Config) (loops []*loop, err error) {
	if cfg.Portable {
		return nil, nil
	}
	if d.poller, err = openPoller(); err != nil {
		return nil, err
	}
	for i := range cfg.Shards {
		s := &shard{poller: d.poller, index: i, epoch: time.Now()}
		s.init(cfg, s)
		d.shards, loops = append(d.shards, s), append(loops, &s.loop)
	}
	pending := make([][]command, cfg.Shards)
	go d.poller.run(func(slot int32, gen, events uint32) {
		i := int(slot) % cfg.Shards
		pending[i] = append(pending[i], command{kind: cmdConnEvent, slot: slot, gen: gen, events: events})
	}, func() {
		for i, cs := range pending {
			if len(cs) > 0 {
				d.shards[i].inbox.post(cs...)
				pending[i] = cs[:0]
			}
		}
	})
	return loops, nil
}

// add detaches the connection, sends the first bytes while no other goroutine knows the descriptor,
// and passes the stream to a shard. If the connection cannot be detached, add returns false and
// leaves it unchanged.
func (d *detached) add(st *Stream, spec Spec) bool {
	fd, ok := detach(spec.Conn)
	if !ok {
		return false
	}
	s := d.shards[d.next.Add(1)%uint32(len(d.shards))]
	st.loop, st.fd = &s.loop, int32(fd)
	if st.coding.resets(ReasonError) {
		resetAtEnd(st.fd, true)
	}
	if spec.Started != nil {
		spec.Started(st)
	}
	first := spec.firstBytes()
	w, errno := send(st.fd, first)
	if errno != 0 && errno != unix.EAGAIN {
		closeFD(st.fd)
		st.gone = true
		spec.Log.Release(spec.From)
		spec.Owner.StreamClosed(ReasonClient)
		return true
	}
	s.post(command{kind: cmdJoin, stream: st, bytes: first[w:], from: spec.From, ttl: spec.TTL, expires: spec.Expires})
	return true
}

// close stops the poller, after the shards have stopped.
func (d *detached) close() {
	if d.poller != nil {
		d.poller.close()
	}
}

// detach takes a plain TCP connection away from the Go runtime. It returns a new descriptor for the
// same socket and closes conn, so that package net and the runtime's poller keep nothing for it. If
// ok is false, the connection cannot be detached, and is unchanged.
func detach(conn net.Conn) (fd int, ok bool) {
	sc, ok := conn.(syscall.Conn)
	if !ok {
		return -1, false
	}
	if _, tcp := conn.RemoteAddr().(*net.TCPAddr); !tcp {
		return -1, false
	}
	raw, err := sc.SyscallConn()
	if err != nil {
		return -1, false
	}
	dup, dupErr := -1, error(nil)
	if err := raw.Control(func(fd uintptr) {
		dup, dupErr = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0)
	}); err != nil || dupErr != nil {
		return -1, false
	}
	_ = conn.Close()
	return dup, true
}

// closeFD closes a connection. What was written before is still sent.
func closeFD(fd int32) { _ = unix.Close(int(fd)) }

// abortFD closes a connection, and drops what its peer has not read. Otherwise the kernel would
// keep the queue of a dead stream for minutes.
func abortFD(fd int32) {
	resetAtEnd(fd, true)
	_ = unix.Close(int(fd))
}

// resetAtEnd sets whether the connection ends with a reset, also if the process dies.
func resetAtEnd(fd int32, reset bool) {
	var linger unix.Linger
	if reset {
		linger.Onoff = 1 // with a linger time of 0
	}
	_ = unix.SetsockoptLinger(int(fd), unix.SOL_SOCKET, unix.SO_LINGER, &linger)
}

// poller tells the shards about events on their descriptors. There is one for all shards.
type poller struct {
	epfd int
	stop int // an eventfd
	done chan struct{}
}

func openPoller() (*poller, error) {
	epfd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	stop, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		_ = unix.Close(epfd)
		return nil, os.NewSyscallError("eventfd", err)
	}
	p := &poller{epfd: epfd, stop: stop, done: make(chan struct{})}
	if err := unix.EpollCtl(epfd, unix.EPOLL_CTL_ADD, stop, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: -1}); err != nil {
		_ = unix.Close(epfd)
		_ = unix.Close(stop)
		return nil, os.NewSyscallError("epoll_ctl", err)
	}
	return p, nil
}

// run calls ready for each event until close, and flush after each batch of events. A descriptor's
// slot and generation are part of its epoll data. So an event for a descriptor that was closed and
// reused is recognised.
func (p *poller) run(ready func(slot int32, gen, events uint32), flush func()) {
	defer close(p.done)
	events := make([]unix.EpollEvent, 256)
	for {
		n, err := unix.EpollWait(p.epfd, events, -1)
		if err == unix.EINTR {
			continue
		}
		if err != nil {
			return
		}
		for _, ev := range events[:n] {
			if ev.Fd < 0 {
				return
			}
			ready(ev.Fd, uint32(ev.Pad), ev.Events)
		}
		flush()
	}
}

const (
	watchRead  = unix.EPOLLIN | unix.EPOLLRDHUP | unix.EPOLLET
	watchWrite = watchRead | unix.EPOLLOUT
)

// add begins to watch whether the peer sends something or closes the connection.
func (p *poller) add(fd, slot int32, gen uint32) error {
	ev := unix.EpollEvent{Events: watchRead & 0xffffffff, Fd: slot, Pad: int32(gen)}
	return os.NewSyscallError("epoll_ctl", unix.EpollCtl(p.epfd, unix.EPOLL_CTL_ADD, int(fd), &ev))
}

// watchWritable also watches whether the socket accepts data. If it does already, the kernel
// reports that at once, so no event is missed. The watch is edge-triggered, so it costs nothing to
// leave it on.
func (p *poller) watchWritable(fd, slot int32, gen uint32) {
	ev := unix.EpollEvent{Events: watchWrite & 0xffffffff, Fd: slot, Pad: int32(gen)}
	_ = unix.EpollCtl(p.epfd, unix.EPOLL_CTL_MOD, int(fd), &ev)
}

func (p *poller) close() {
	_, _ = unix.Write(p.stop, []byte{1, 0, 0, 0, 0, 0, 0, 0})
	<-p.done
	_ = unix.Close(p.epfd)
	_ = unix.Close(p.stop)
}
