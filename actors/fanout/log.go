package fanout

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strconv"
	"sync"
)

// Frame is one rendered event. It may be in many logs at once.
type Frame struct {
	Chunk     Chunk
	Note      any  // given to Source.Gap if a stream skips the frame; nil if that does not matter
	Transient bool // not a message, so it does not count for Config.Keep
}

// Limits say how far a stream may fall behind the log while its peer does not read.
type Limits struct {
	Messages int // frames
	Bytes    int
}

// hardFactor times the Limits is the maximum that a log holds. This leaves space for frames that
// are appended during a sweep over many streams. Streams that need older frames are closed.
const hardFactor = 16

// Source renders what a log cannot know. Its methods are called while the log is locked, so they
// must not block or call the log. The log does not change what they return, and does not use it
// after the next call.
type Source interface {
	// Appended gets every frame, in order, before anybody reads the frame.
	Appended(Frame)
	// Trailer returns what is sent after the newest frame when a stream has got everything. It is
	// not part of the log, and may be sent several times or not at all.
	Trailer() []byte
	// Gap returns the event that tells a stream which frames are missing. It gets the notes of
	// these frames, in order. Frames without a Note are left out.
	Gap(notes []any) []byte
}

// Log is a bounded, append-only sequence of frames. Frame i of a log has ordinal i, from 0. The log
// holds the frames that some stream still needs.
//
// Append, Next and Release may be called from any goroutine. They wait only for a short lock.
type Log struct {
	// Static after construction.
	limits Limits
	source Source // may be nil

	mu sync.Mutex
	// Guarded by mu. slots[o&(len(slots)-1)] holds ordinal o for every
	// head <= o < tail; len(slots) is a power of two or 0.
	slots   []slot
	head    uint64
	tail    uint64
	written uint64 // bytes ever appended
	readers []reader
	pins    []pin // ordinals at which streams will join, in rising order
}

type slot struct {
	frame Frame
	end   uint64 // Log.written after this frame
}

// reader is a set of streams that one goroutine writes.
type reader interface {
	// wake tells the goroutine that writes the streams about new frames. It does not block.
	wake()
	// low returns the smallest ordinal that one of the streams still needs.
	low() uint64
	// at returns the ordinal up to which streams that keep up have got the log.
	at() uint64
}

type pin struct {
	ordinal uint64
	count   int
}

// NewLog returns an empty log. It needs no memory for frames while nobody reads it.
func NewLog(limits Limits, source Source) *Log {
	return &Log{limits: limits, source: source}
}

// Append adds frames, notifies the readers, and returns how many frames the log holds. Frames that
// are appended while nobody reads are not kept.
func (l *Log) Append(frames ...Frame) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, f := range frames {
		l.appendLocked(f)
	}
	l.trimLocked()
	for _, r := range l.readers {
		r.wake()
	}
	return int(l.tail - l.head)
}

// slotLocked returns the slot for an ordinal.
func (l *Log) slotLocked(ordinal uint64) *slot { return &l.slots[ordinal&uint64(len(l.slots)-1)] }

func (l *Log) appendLocked(f Frame) {
	l.written += uint64(len(f.Chunk.bytes))
	if n := l.tail - l.head; int(n) == len(l.slots) {
		l.resizeLocked(max(4, 2*len(l.slots)))
	}
	*l.slotLocked(l.tail) = slot{frame: f, end: l.written}
	l.tail++
	if l.source != nil {
		l.source.Appended(f)
	}
}

// trimLocked drops the frames that all streams have got, and those beyond the hard limit.
func (l *Log) trimLocked() {
	keep := l.tail
	for _, r := range l.readers {
		keep = min(keep, r.low())
	}
	if len(l.pins) > 0 {
		keep = min(keep, l.pins[0].ordinal)
	}
	keep = max(keep, l.head)
	if n := uint64(hardFactor * l.limits.Messages); l.tail-keep > n {
		keep = l.tail - n
	}
	for keep < l.tail && l.lagBytesLocked(keep) > uint64(hardFactor*l.limits.Bytes) && l.tail-keep > 1 {
		keep++
	}
	for ; l.head < keep; l.head++ {
		*l.slotLocked(l.head) = slot{}
	}
	if l.head == l.tail {
		l.slots = nil
	} else if n := int(l.tail - l.head); len(l.slots) > 64 && n < len(l.slots)/8 {
		l.resizeLocked(len(l.slots) / 4)
	}
}

func (l *Log) resizeLocked(n int) {
	slots := make([]slot, n)
	for o := l.head; o < l.tail; o++ {
		slots[o&uint64(n-1)] = *l.slotLocked(o)
	}
	l.slots = slots
}

// lagBytesLocked returns the number of bytes from ordinal o, which is within the log, to the end.
func (l *Log) lagBytesLocked(o uint64) uint64 {
	if o >= l.tail {
		return 0
	}
	s := l.slotLocked(o)
	return l.written - s.end + uint64(len(s.frame.Chunk.bytes))
}

// Backlog returns how many frames have not been sent yet to the streams that keep up. These frames
// wait for this process, and not for slow peers.
func (l *Log) Backlog() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	behind := l.tail
	for _, r := range l.readers {
		behind = min(behind, r.at())
	}
	return int(l.tail - behind)
}

// Next returns the ordinal of the next frame, and pins it, so that a stream that starts there
// misses nothing. The pin ends when the stream is added to an Engine, or with Release.
func (l *Log) Next() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := len(l.pins); n > 0 && l.pins[n-1].ordinal == l.tail {
		l.pins[n-1].count++
	} else {
		l.pins = append(l.pins, pin{ordinal: l.tail, count: 1})
	}
	return l.tail
}

// Release ends a pin of Next.
func (l *Log) Release(ordinal uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.releaseLocked(ordinal)
	l.trimLocked()
}

func (l *Log) releaseLocked(ordinal uint64) {
	i, ok := slices.BinarySearchFunc(l.pins, ordinal, func(p pin, o uint64) int { return cmp.Compare(p.ordinal, o) })
	if !ok {
		return
	}
	if l.pins[i].count--; l.pins[i].count == 0 {
		l.pins = slices.Delete(l.pins, i, i+1)
	}
	if len(l.pins) == 0 {
		l.pins = nil
	}
}

// addReader adds a reader whose low is at most ordinal, and ends the pin there.
func (l *Log) addReader(r reader, ordinal uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(l.readers, r) {
		l.readers = append(l.readers, r)
	}
	l.releaseLocked(ordinal)
}

// removeReader removes a reader.
func (l *Log) removeReader(r reader) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if i := slices.Index(l.readers, r); i >= 0 {
		l.readers = slices.Delete(l.readers, i, i+1)
	}
	l.trimLocked()
}

// trim drops the frames that all streams have got. Readers call it when their low has risen.
func (l *Log) trim() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.trimLocked()
}

// batch is a sequence of frames from a log.
type batch struct {
	frames  [][]byte // as they are sent
	next    uint64   // the ordinal after the last frame
	bytes   []byte   // all frames together, and the trailer if they reach the log's end
	scratch []byte   // reused by the next read
	lost    bool     // the log no longer has the first frame
}

// maxFlush is about how many bytes one write sends to a stream. A socket's buffer accepts about as
// many, so a peer that keeps up is never parked.
const maxFlush = 16 << 10

// toEnd is greater than all ordinals. With it, read and skip go on to the end of the log.
const toEnd = math.MaxUint64

// read fills b with the frames from ordinal up to until, which is not included, in the coding c. It
// takes as many as fit into about maxBytes, but at least one, and reports whether there were any.
// The bytes are valid until the next read into b.
func (l *Log) read(b *batch, c coding, ordinal, until uint64, maxBytes int) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(b.frames)
	b.frames, b.bytes, b.next, b.lost = b.frames[:0], nil, ordinal, ordinal < l.head
	until = min(until, l.tail)
	if b.lost || ordinal >= until {
		return false
	}
	size := 0
	for ; b.next < until; b.next++ {
		f := c.of(l.slotLocked(b.next).frame.Chunk)
		if size += len(f); size > maxBytes && len(b.frames) > 0 {
			break
		}
		b.frames = append(b.frames, f)
	}
	if len(b.frames) == 1 && (l.source == nil || b.next < l.tail) {
		b.bytes = b.frames[0]
		return true
	}
	b.scratch = b.scratch[:0]
	for _, f := range b.frames {
		b.scratch = append(b.scratch, f...)
	}
	if l.source != nil && b.next == l.tail {
		b.scratch = c.append(b.scratch, l.source.Trailer())
	}
	b.bytes = b.scratch
	return true
}

// split divides a batch after n bytes. Whole is how many frames these bytes contain, including one
// that is there only in part. Rest is what is missing of that frame, or of the trailer. It is a
// copy if it would otherwise change with the next batch.
func (b *batch) split(n int) (whole int, rest []byte) {
	trailer := b.bytes
	for i, f := range b.frames {
		if n == 0 {
			return i, nil
		}
		if n < len(f) {
			return i + 1, f[n:]
		}
		n, trailer = n-len(f), trailer[len(f):]
	}
	if n == 0 || n >= len(trailer) {
		return len(b.frames), nil
	}
	return len(b.frames), slices.Clone(trailer[n:])
}

// tooFarBehind reports whether a stream at ordinal is behind those at cursor by more than the limits.
func (l *Log) tooFarBehind(ordinal, cursor uint64) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if ordinal < l.head {
		return true
	}
	if cursor <= ordinal {
		return false
	}
	return cursor-ordinal > uint64(l.limits.Messages) ||
		l.lagBytesLocked(ordinal)-l.lagBytesLocked(cursor) > uint64(l.limits.Bytes)
}

// end returns the ordinal that the next frame will have.
func (l *Log) end() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.tail
}

// skip returns where a stream at ordinal continues after it has fallen too far behind: at the
// newest keep messages before until, or later if these are more than half the limits. It appends
// the event about the gap to dst. If the log no longer has the frames that would be skipped, ok is
// false.
func (l *Log) skip(c coding, ordinal, until uint64, keep int, dst []byte) (next uint64, out []byte, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if ordinal < l.head {
		return 0, dst, false
	}
	until = min(until, l.tail)
	next = until
	for next > ordinal && keep > 0 {
		f := l.slotLocked(next - 1).frame
		if l.lagBytesLocked(next-1)-l.lagBytesLocked(until) > uint64(l.limits.Bytes/2) || until-next >= uint64(max(1, l.limits.Messages/2)) {
			break
		}
		if f.Note != nil && !f.Transient {
			keep--
		}
		next--
	}
	var notes []any
	for o := ordinal; o < next; o++ {
		if note := l.slotLocked(o).frame.Note; note != nil {
			notes = append(notes, note)
		}
	}
	if len(notes) > 0 && l.source != nil {
		dst = c.append(dst, l.source.Gap(notes))
	}
	return next, dst, true
}

// The length of a stream's body is not known in advance. So HTTP/1.1 sends the body in chunks (RFC
// 9112, section 7.1). A client or a proxy that has not seen the last chunk knows that the stream
// was interrupted, and reconnects. Logs hold their frames as chunks, which are rendered once for
// all streams and logs.

// lastChunk ends a complete body.
const lastChunk = "0\r\n\r\n"

// chunkOverhead is the maximum number of bytes that a chunk has besides its data.
const chunkOverhead = len("ffffffff\r\n\r\n")

// Chunk is a part of a body, rendered as a chunk. Its bytes never change.
type Chunk struct{ bytes []byte }

// NewChunk returns data as a chunk. It keeps no reference to data.
func NewChunk(data []byte) Chunk {
	return Chunk{appendChunk(make([]byte, 0, len(data)+chunkOverhead), data)}
}

// IsZero reports whether the chunk has no data.
func (c Chunk) IsZero() bool { return len(c.bytes) == 0 }

// Data returns the data of the chunk. It must not be changed.
func (c Chunk) Data() []byte {
	if c.IsZero() {
		return nil
	}
	return c.bytes[bytes.IndexByte(c.bytes, '\n')+1 : len(c.bytes)-len("\r\n")]
}

// appendChunk appends data as a chunk. If there is no data, it appends nothing, because an empty
// chunk would be the last one.
func appendChunk(dst, data []byte) []byte {
	if len(data) == 0 {
		return dst
	}
	dst = strconv.AppendUint(dst, uint64(len(data)), 16)
	dst = append(dst, "\r\n"...)
	dst = append(dst, data...)
	return append(dst, "\r\n"...)
}

// coding is how the body of a stream is sent: in chunks, or as it is. Without chunks the body ends
// with the connection. This is for clients that do not support chunks.
type coding bool

const chunked coding = true

// append appends a part of a body in this coding.
func (c coding) append(dst, data []byte) []byte {
	if c == chunked {
		return appendChunk(dst, data)
	}
	return append(dst, data...)
}

// render returns a part of a body in this coding.
func (c coding) render(data []byte) []byte {
	if c == chunked {
		return NewChunk(data).bytes
	}
	return data
}

// renderLast returns the last bytes of a stream: the data, and the last chunk if the client has no
// reason to reconnect.
func (c coding) renderLast(data []byte, r Reason) []byte {
	data = c.render(data)
	if c == chunked && r.final() {
		data = append(slices.Clip(data), lastChunk...)
	}
	return data
}

// resets reports whether the connection has to be reset when a stream ends for this reason. Without
// chunks, nothing but a reset tells a client, or a proxy that uses HTTP/1.0 for this server, that
// the body is not complete.
func (c coding) resets(r Reason) bool { return c != chunked && !r.final() }

// of returns a frame's chunk in this coding.
func (c coding) of(frame Chunk) []byte {
	if c == chunked {
		return frame.bytes
	}
	return frame.Data()
}
