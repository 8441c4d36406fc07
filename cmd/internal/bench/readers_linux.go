package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/url"
	"os"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cluster/clustertest/wait"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// request is what a process of readers is asked to do. The process answers each one with a report.
type request struct {
	Close     bool          // first close all streams
	Open      int           // how many streams to open
	URL       string        // of a stream; {room} is replaced by one of Rooms
	Rooms     []string      // stream i uses room i, modulo the number of rooms
	Token     string        // sent with each request; may be empty
	Unordered bool          // only count messages
	AtOnce    int           // maximum number of streams that are being opened at the same time
	Rate      float64       // maximum number of streams opened per second; 0 means no limit
	From      string        // local address; if empty, the kernel chooses it
	Poll      time.Duration // interval for reading; 0 means immediately; see read
	Until     uint64        // wait until each open stream has received that many messages
	Timeout   time.Duration // for opening, and for waiting
	Reset     bool          // start to count from zero after the report
}

// report is what the streams have received since the last reset.
type report struct {
	Open    int           // number of open streams
	Waiting int           // open streams that have not received any message
	Closed  int           // streams that the server closed
	Failed  int           // streams that could not be opened
	Behind  uint64        // messages that are still missing in open streams
	Error   string        // example of an error in opening streams
	Elapsed time.Duration // time for opening
	Counts  counts
	Latency histogram // from publishing to arrival
	Head    histogram // from connecting to the end of the answer's head
	First   histogram // from connecting to the first message of a stream
}

func (r *report) add(o *report) {
	r.Open, r.Waiting, r.Closed, r.Failed, r.Behind = r.Open+o.Open, r.Waiting+o.Waiting, r.Closed+o.Closed, r.Failed+o.Failed, r.Behind+o.Behind
	r.Elapsed = max(r.Elapsed, o.Elapsed)
	r.Error = cmp.Or(r.Error, o.Error)
	r.Counts.add(o.Counts)
	r.Latency.add(&o.Latency)
	r.Head.add(&o.Head)
	r.First.add(&o.First)
}

// readers holds streams. One thread reads all of them, when epoll reports data.
type readers struct {
	epoll int

	mu      sync.Mutex
	streams []*stream // guarded by mu, with their content; by file descriptor, with nil for others
	report  report    // guarded by mu
	request request   // guarded by mu; the last one that opened streams
	now     time.Time // guarded by mu; when the current piece arrived
}

// stream is an event stream.
type stream struct {
	fd     int
	begun  time.Time
	reader *nodes.Reader
	ids    nodes.Order
	got    uint64 // messages, including those that were reported as lost
}

// serveReaders is the main function of a process of readers. It executes the requests from its
// standard input until that ends.
func serveReaders() error {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return err
	}
	r := &readers{epoll: epoll}
	go r.read()
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	for {
		var req request
		if err := in.Decode(&req); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if err := out.Encode(r.do(req)); err != nil {
			return err
		}
	}
}

func (r *readers) do(req request) report {
	if req.Close {
		r.mu.Lock()
		for _, s := range r.streams {
			r.drop(s)
		}
		r.mu.Unlock()
	}
	if req.Open > 0 {
		r.open(req)
	}
	ctx, cancel := context.WithTimeout(context.Background(), req.Timeout)
	defer cancel()
	_ = wait.Poll(ctx, "all messages", func() error { // the report says what is missing
		if r.count(req.Until) > 0 {
			return errors.New("some are missing")
		}
		return nil
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	result := r.report
	if req.Reset {
		r.report = report{}
	}
	return result
}

// count updates the numbers in the report that concern all streams, and returns how many messages
// are missing.
func (r *readers) count(until uint64) (behind uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.Open, r.report.Waiting, r.report.Behind = 0, 0, 0
	for _, s := range r.streams {
		if s == nil {
			continue
		}
		r.report.Open++
		if s.got == 0 {
			r.report.Waiting++
		}
		r.report.Behind += until - min(s.got, until)
	}
	return r.report.Behind
}

// open opens streams, and returns when each of them is open or has failed.
func (r *readers) open(req request) {
	r.mu.Lock()
	r.request = req
	r.request.Poll = 0 // read immediately until all streams are open
	r.mu.Unlock()
	begun, next := time.Now(), make(chan int)
	ctx, cancel := context.WithDeadline(context.Background(), begun.Add(req.Timeout))
	defer cancel()
	var dialing sync.WaitGroup
	for range min(req.AtOnce, req.Open) {
		dialing.Go(func() {
			for i := range next {
				if err := r.dial(ctx, req, req.Rooms[i%len(req.Rooms)]); err != nil {
					r.mu.Lock()
					r.report.Failed, r.report.Error = r.report.Failed+1, err.Error()
					r.mu.Unlock()
				}
			}
		})
	}
	for i := range req.Open {
		if req.Rate > 0 {
			time.Sleep(time.Until(begun.Add(time.Duration(float64(i) / req.Rate * float64(time.Second)))))
		}
		next <- i
	}
	close(next)
	dialing.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.Elapsed += time.Since(begun)
	r.request.Poll = req.Poll
}

// dial opens one stream and passes it to the thread that reads.
func (r *readers) dial(ctx context.Context, req request, room string) error {
	target, err := url.Parse(perRoom(req.URL, room))
	if err != nil {
		return err
	}
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(req.From)}, Control: func(_, _ string, c syscall.RawConn) error {
		// Without this option, bind reserves a port of the local address for all destinations, so
		// the ports are used up sooner.
		return control(c, func(fd uintptr) error {
			return unix.SetsockoptInt(int(fd), unix.IPPROTO_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1)
		})
	}}
	s := &stream{begun: time.Now()}
	conn, err := d.DialContext(ctx, "tcp", target.Host)
	if err != nil {
		return err
	}
	headers := []string{"Accept: text/event-stream"}
	if req.Token != "" {
		headers = append(headers, "Authorization: Bearer "+req.Token)
	}
	deadline, _ := ctx.Deadline()
	opened, err := nodes.Open(conn, deadline, target.Host, target.RequestURI(), headers...)
	if err != nil {
		return err
	}
	defer opened.Close()
	if err := opened.Check(); err != nil {
		return err
	}
	head := time.Since(s.begun)
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		return err
	}
	if err := control(raw, func(fd uintptr) (err error) {
		s.fd, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0)
		return err
	}); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.report.Head.record(head)
	r.now = time.Now()
	s.reader = opened.Pass(func(e sse.Event) { r.countEvent(s, e) })
	for len(r.streams) <= s.fd {
		r.streams = append(r.streams, nil)
	}
	r.streams[s.fd] = s
	return unix.EpollCtl(r.epoll, unix.EPOLL_CTL_ADD, s.fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(s.fd)})
}

// control calls do with the file descriptor of a connection.
func control(c syscall.RawConn, do func(fd uintptr) error) (err error) {
	return errors.Join(c.Control(func(fd uintptr) { err = do(fd) }), err)
}

// read reads all streams while the process runs. With request.Poll it sleeps between its checks for
// events, so that the server does not use CPU time for waking it up.
func (r *readers) read() {
	events, buffer := make([]unix.EpollEvent, 1024), make([]byte, 256<<10)
	for {
		r.mu.Lock()
		poll := r.request.Poll
		r.mu.Unlock()
		wait := 10 // ms, so that it notices a change of Poll
		if poll > 0 {
			wait = 0
		}
		n, _ := unix.EpollWait(r.epoll, events, wait) // an early return after a signal does no harm
		r.mu.Lock()
		for i := range max(n, 0) {
			if s := r.streams[events[i].Fd]; s != nil {
				r.readOne(s, buffer)
			}
		}
		r.mu.Unlock()
		if n <= 0 && poll > 0 {
			time.Sleep(poll)
		}
	}
}

// readOne reads from a socket once. If there is more, epoll reports it again.
func (r *readers) readOne(s *stream, buffer []byte) {
	// This calls recv(2) without informing the Go scheduler. It is safe because the call does not
	// block. It saves a third of the reader's CPU time, which the server needs on the same machine.
	n, _, errno := syscall.RawSyscall6(syscall.SYS_RECVFROM, uintptr(s.fd),
		uintptr(unsafe.Pointer(unsafe.SliceData(buffer))), uintptr(len(buffer)), syscall.MSG_DONTWAIT, 0, 0)
	if errno == syscall.EAGAIN || errno == syscall.EINTR {
		return
	}
	r.report.Counts.Reads++
	r.now = time.Now()
	if errno != 0 || n == 0 || s.reader.Feed(buffer[:n]) != nil || s.reader.Complete {
		r.report.Closed++
		r.drop(s)
	}
}

// drop closes a stream. It does nothing if s is nil.
func (r *readers) drop(s *stream) {
	if s != nil {
		r.streams[s.fd] = nil
		_ = unix.Close(s.fd)
	}
}

// countEvent counts an event.
func (r *readers) countEvent(s *stream, e sse.Event) {
	t := &r.report.Counts
	sent, rest, isMessage := sentAt(e.Data)
	switch {
	case isMessage:
		if s.got == 0 {
			r.report.First.record(r.now.Sub(s.begun))
		}
		for more := true; more; sent, rest, more = sentAt(rest) { // an event of a Durable Stream may have several
			s.got++
			t.Messages++
			r.report.Latency.record(time.Duration(r.now.UnixNano() - sent))
		}
	case e.Data != nil:
		t.Others++
	}
	if r.request.Unordered {
		return
	}
	before := s.ids
	err := s.ids.Take(e)
	t.Gaps += uint64(s.ids.Gaps - before.Gaps)
	t.Resets += uint64(s.ids.Resets - before.Resets)
	s.got += s.ids.Lost - before.Lost
	switch {
	case errors.Is(err, nodes.ErrMissing):
		missing := s.ids.Last.Seq - before.Last.Seq
		if isMessage {
			missing--
		}
		t.Missing += missing
		s.got += missing
	case errors.Is(err, nodes.ErrRepeated):
		t.Duplicates++
	case err != nil, isMessage && e.ID == "":
		t.Malformed++
	}
}
