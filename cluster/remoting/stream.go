package remoting

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
)

// Service is a purpose for which nodes open streams.
type Service struct {
	// Open returns the receiver for a new stream of the service. It is called on both nodes and must
	// not block.
	Open func(*Stream) Receiver
	// Direct streams never use a relay.
	Direct bool
}

// Receiver receives the messages of one stream.
type Receiver interface {
	// Receive gets one message after the other. It reports false if nobody needs the message. The
	// other node can't send more while Receive runs.
	Receive(Message) bool
	// Ended is called once, after the last Receive, even if the stream was never connected.
	Ended()
}

const (
	bufferBytes = 32 << 10 // for each direction of a stream

	// writeBatch is the number of messages after which a stream releases their space in the queue.
	writeBatch = 256

	// All streams together read at most largeAtOnce messages of largeBytes or more at a time.
	largeBytes  = 1 << 20
	largeAtOnce = 4
)

// Stream sends and receives messages between this node and another one. It is safe for concurrent
// use. Only Pass blocks.
type Stream struct {
	// Static after construction.
	remote   *Remote
	key      streamKey
	opened   bool   // this node has opened it
	via      string // the relay, or empty
	queue    *queue
	receiver Receiver
	ctx      context.Context
	end      context.CancelCauseFunc
	finished chan struct{} // closed after Receiver.Ended
}

// streamKey identifies a stream by the other node and the service.
type streamKey struct{ node, service string }

func newStream(r *Remote, p streamKey, opened bool, via string) *Stream {
	s := &Stream{remote: r, key: p, opened: opened, via: via, queue: newQueue(r.cfg.MaxQueue, &r.peer(p.node).quota), finished: make(chan struct{})}
	s.ctx, s.end = context.WithCancelCause(r.ctx)
	s.receiver = r.services[p.service].Open(s)
	return s
}

// Node returns the name of the other node.
func (s *Stream) Node() string { return s.key.node }

// Opened reports whether this node has opened the stream.
func (s *Stream) Opened() bool { return s.opened }

// Receiver returns the stream's receiver on this node.
func (s *Stream) Receiver() Receiver { return s.receiver }

// Send adds a message to the queue. It returns false if the message is lost, because the stream has
// ended. It ends the stream if its queue is full.
func (s *Stream) Send(m Message) bool {
	if len(m.Payload) > s.remote.cfg.MaxMessage {
		s.remote.metrics.drop(droppedSize, 1)
		s.End(fmt.Errorf("a message of %d bytes is too large to send", len(m.Payload)))
		return false
	}
	err := s.queue.push(m)
	switch err {
	case errFull:
		s.remote.metrics.drop(droppedQueue, 1)
		s.End(errFull)
	case errEnded:
		s.remote.metrics.drop(droppedLost, 1)
	}
	return err == nil
}

// Pass sends a very large message. It waits until all earlier messages are written, and then until
// this one is written, so that only one such message is in memory. It returns false if the stream
// ends before.
func (s *Stream) Pass(m Message) bool {
	return len(m.Payload) <= s.remote.cfg.MaxMessage && s.queue.pass(m)
}

// End ends the stream on both nodes.
func (s *Stream) End(reason error) { s.end(reason) }

// run sends and receives messages until the stream ends, and returns the reason.
func (s *Stream) run(conn net.Conn) error {
	defer context.AfterFunc(s.ctx, func() { _ = conn.Close() })()
	written := make(chan struct{})
	go func() {
		defer close(written)
		s.end(s.write(conn))
	}()
	s.end(s.read(conn))
	_ = conn.Close()
	<-written
	return context.Cause(s.ctx)
}

// write sends the messages of the queue until the stream ends.
func (s *Stream) write(conn net.Conn) error {
	w := bufio.NewWriterSize(conn, bufferBytes)
	for {
		select {
		case <-s.ctx.Done():
			return nil
		case <-s.queue.wake:
		}
		// Goroutines that are ready to run may add messages first. On a busy node, this saves many
		// system calls. On an idle node, it takes no time.
		runtime.Gosched()
		var failed error
		for batch := range slices.Chunk(s.queue.take(), writeBatch) {
			if failed == nil {
				failed = s.writeAll(w, batch)
			}
			if failed != nil {
				s.remote.metrics.drop(droppedLost, len(batch))
			}
			s.queue.release(batch)
		}
		if failed != nil {
			return failed
		}
	}
}

func (s *Stream) writeAll(w *bufio.Writer, batch []Message) error {
	bytes := 0
	for i := range batch {
		if err := batch[i].write(w); err != nil {
			return err
		}
		bytes += len(batch[i].Payload)
	}
	if err := w.Flush(); err != nil {
		return err
	}
	s.remote.metrics.sent.Add(float64(len(batch)))
	s.remote.metrics.sentBytes.Add(float64(bytes))
	return nil
}

// read receives messages until the stream ends.
func (s *Stream) read(conn net.Conn) (err error) {
	defer func() {
		if cause := recover(); cause != nil {
			s.remote.metrics.refuse(refusedPanic)
			s.remote.log.Error("a message of another node caused a panic", "peer", s.key.node, "service", s.key.service, "panic", fmt.Sprint(cause))
			err = fmt.Errorf("panic: %v", cause)
		}
	}()
	r := bufio.NewReaderSize(conn, bufferBytes)
	for {
		if err := s.readOne(r); err != nil {
			return err
		}
	}
}

func (s *Stream) readOne(r *bufio.Reader) error {
	number, size, err := readHead(r, s.remote.cfg.MaxMessage)
	if err != nil {
		return err
	}
	if size >= largeBytes {
		select {
		case s.remote.large <- struct{}{}:
			defer func() { <-s.remote.large }()
		case <-s.ctx.Done():
			return nil
		}
	}
	payload, err := readBytes(r, size)
	if err != nil {
		return err
	}
	s.remote.metrics.received.Inc()
	s.remote.metrics.receivedBytes.Add(float64(size))
	if !s.receiver.Receive(Message{Number: number, Payload: payload}) {
		s.remote.metrics.deadLetters.Inc()
	}
	return nil
}

// Message is a message on a stream.
type Message struct {
	// Number connects an answer with its request. Only the service interprets it.
	Number uint64
	// Payload must not change after Send. A receiver may use it until Receive returns.
	Payload []byte
}

const (
	headBytes = 12 // length of the payload, and number

	// messageOverhead is the approximate size of a message without its payload.
	messageOverhead = 64

	// preallocated is the maximum payload for which a reader allocates memory in advance.
	preallocated = 1 << 20
)

// size returns the size of a message in a queue.
func (m *Message) size() int { return messageOverhead + len(m.Payload) }

// write writes a message.
func (m *Message) write(w *bufio.Writer) error {
	head := binary.LittleEndian.AppendUint32(w.AvailableBuffer(), uint32(len(m.Payload)))
	head = binary.LittleEndian.AppendUint64(head, m.Number)
	if _, err := w.Write(head); err != nil {
		return err
	}
	_, err := w.Write(m.Payload)
	return err
}

// readHead reads the head of a message whose payload has at most limit bytes.
func readHead(r *bufio.Reader, limit int) (number uint64, size int, err error) {
	head, err := readBytes(r, headBytes)
	if err != nil {
		return 0, 0, err
	}
	if n := binary.LittleEndian.Uint32(head); int64(n) <= int64(limit) {
		return binary.LittleEndian.Uint64(head[4:]), int(n), nil
	}
	return 0, 0, fmt.Errorf("a message has %d bytes, and the limit is %d", binary.LittleEndian.Uint32(head), limit)
}

// readBytes reads this many bytes. They are valid until the next read.
func readBytes(r *bufio.Reader, size int) ([]byte, error) {
	if size <= r.Size() { // needs no copy
		buffered, err := r.Peek(size)
		if err == io.EOF && len(buffered) > 0 {
			err = io.ErrUnexpectedEOF
		}
		_, _ = r.Discard(len(buffered))
		return slices.Clip(buffered), err
	}
	if size <= preallocated {
		payload := make([]byte, size)
		_, err := io.ReadFull(r, payload)
		return payload, err
	}
	var payload bytes.Buffer
	if _, err := io.CopyN(&payload, r, int64(size)); err != nil {
		return nil, err
	}
	return payload.Bytes(), nil
}

// quota limits the bytes in all queues for a node.
type quota struct {
	limit int64
	used  atomic.Int64
}

// take reserves n bytes. It reports false if the limit is reached.
func (q *quota) take(n int) bool {
	if q.used.Add(int64(n)) <= q.limit {
		return true
	}
	q.used.Add(-int64(n))
	return false
}

// queue has the messages of a stream until they are written. Many goroutines may add messages, and
// one takes them.
type queue struct {
	// Static after construction.
	limit int // maximum number of messages
	quota *quota
	wake  chan struct{} // has a token if there may be messages to take

	mu sync.Mutex
	// Guarded by mu.
	closed   bool
	messages []Message // messages to take
	spare    []Message // an empty slice for the next take
	count    int       // messages that were added and not released
	written  sync.Cond // signals that count is 0, or that the queue is closed
}

func newQueue(limit int, q *quota) *queue {
	qu := &queue{limit: limit, quota: q, wake: make(chan struct{}, 1)}
	qu.written.L = &qu.mu
	return qu
}

// push adds a message. The error is errEnded or errFull.
func (q *queue) push(m Message) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case q.closed:
		return errEnded
	case q.count >= q.limit || !q.quota.take(m.size()):
		return errFull
	}
	q.addLocked(m)
	return nil
}

// pass waits until all messages are written, adds a message of any size, and waits until it is
// written. It returns false if the queue is closed before.
func (q *queue) pass(m Message) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	for added := false; !q.closed; q.written.Wait() {
		if q.count > 0 {
			continue
		}
		if added {
			return true
		}
		added = true
		q.quota.used.Add(int64(m.size()))
		q.addLocked(m)
	}
	return false
}

func (q *queue) addLocked(m Message) {
	q.count++
	q.messages = append(q.messages, m)
	if len(q.messages) == 1 {
		select {
		case q.wake <- struct{}{}:
		default:
		}
	}
}

// keepMessages is the maximum length of a slice that is used again.
const keepMessages = 4096

// take returns all messages since the last take, the oldest first. They count until release. The
// slice is valid until the next take.
func (q *queue) take() []Message {
	q.mu.Lock()
	defer q.mu.Unlock()
	taken := q.messages
	q.messages, q.spare = q.spare[:0], nil
	if cap(taken) <= keepMessages {
		q.spare = taken
	}
	return taken
}

// release removes messages that are written, or lost.
func (q *queue) release(done []Message) {
	bytes := 0
	for i := range done {
		bytes += done[i].size()
	}
	clear(done) // let the garbage collector free the payloads
	q.quota.used.Add(-int64(bytes))
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.count -= len(done); q.count == 0 {
		q.written.Broadcast()
	}
}

// close closes the queue and returns the number of messages that were not written. The goroutine
// that takes messages must have ended.
func (q *queue) close() (lost int) {
	q.mu.Lock()
	q.closed = true
	lost = q.count
	q.written.Broadcast()
	q.mu.Unlock()
	q.release(q.take())
	return lost
}

// size returns the number of messages that were added and not released.
func (q *queue) size() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.count
}
