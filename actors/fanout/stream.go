package fanout

import (
	"net"
	"sync/atomic"
	"time"
)

// Owner is notified when its stream ends.
type Owner interface {
	// StreamClosed is called exactly once, from a goroutine of the engine, when
	// the stream's connection is gone. It must not block.
	StreamClosed(Reason)
}

// Spec describes a new stream.
type Spec struct {
	Conn    net.Conn      // owned by the engine from Add on; nobody else may use it
	Head    []byte        // sent first, as it is; not changed
	First   []byte        // start of the body, sent before all frames of the log; not changed
	Log     *Log          // log that the stream follows
	Chunked bool          // the body is sent in chunks, as Head says; else it ends with the connection
	From    uint64        // its first frame, as Log.Next returned it
	Policy  Policy        // what to do when it falls too far behind
	TTL     time.Duration // maximum duration of the stream; 0 means no limit
	Owner   Owner

	// Complete ends the body properly also if the node stops or has lost what the stream follows. Otherwise the body
	// breaks off if the client should come back, because some clients do that only after an error.
	Complete bool

	// Expires is when the stream ends, by the wall clock; zero means never. Unlike with TTL, the
	// stream gets notices about its end, from Config.Notice.
	Expires time.Time

	// Started, if set, gets the stream before anything is sent on it. So the stream is already
	// known when its client reacts to the first bytes.
	Started func(*Stream)
}

// firstBytes returns the stream's first bytes.
func (s *Spec) firstBytes() []byte {
	bytes := make([]byte, 0, len(s.Head)+len(s.First)+chunkOverhead)
	return coding(s.Chunked).append(append(bytes, s.Head...), s.First)
}

// Stream is one open connection that follows a log. Its methods may be called
// from any goroutine, never block, and do nothing once the stream has ended.
type Stream struct {
	// Static after construction.
	loop     *loop
	log      *Log
	owner    Owner
	policy   Policy
	coding   coding
	complete bool // Spec.Complete

	waiting atomic.Int32 // bytes from Send that the loop has not taken yet
	flooded atomic.Bool  // closed because these were too many

	// Owned by loop.
	fd     int32 // of a detached connection
	slot   int32 // in the shard's table
	index  int32 // in group.streams, or -1 while it has a position of its own
	gen    uint32
	gone   bool
	warned bool // has got the notice that it will expire
	group  *group
	own    *progress // nil while the stream is as far as its group
	conn   *connWriter
}

// progress is the position of a stream that is not as far as its group.
type progress struct {
	next     uint64    // ordinal of the first frame that was not sent, not even in part
	rest     []byte    // rest of an event that was sent in part; has to be sent before anything else
	side     []byte    // events for this stream alone, sent after rest
	since    time.Time // when the stream was parked
	lastRead time.Time // when the peer last read something
	early    []command // commands from before the stream joined its loop; nothing else is set then
}

// postpone keeps a command for a stream that has not joined its loop yet. It returns false if the
// stream has joined or ended.
func (s *Stream) postpone(c *command) bool {
	if s.group != nil || s.gone {
		return false
	}
	if s.own == nil {
		s.own = &progress{}
	}
	s.own.early = append(s.own.early, *c)
	return true
}

// joined sets the stream's group, and returns the commands that were postponed.
func (s *Stream) joined(g *group) []command {
	var early []command
	if s.own != nil {
		early, s.own = s.own.early, nil
	}
	s.group = g
	return early
}

// Send sends one rendered event to this stream alone, between two events of the log. The bytes must
// not be changed afterwards. If more bytes wait for the stream than its log may hold, the stream is
// closed with ReasonSlow.
func (s *Stream) Send(event []byte) {
	event = s.coding.render(event)
	n := int32(len(event))
	if waiting := s.waiting.Add(n); waiting > n && int(waiting) > hardFactor*s.log.limits.Bytes {
		s.waiting.Add(-n)
		if !s.flooded.Swap(true) {
			s.Close(nil, ReasonSlow)
		}
		return
	}
	s.loop.post(command{kind: cmdSend, stream: s, bytes: event})
}

// Close ends the stream for the given reason. Before that, it sends lastEvent, if the socket accepts
// it at once.
func (s *Stream) Close(lastEvent []byte, r Reason) {
	s.loop.post(command{kind: cmdClose, stream: s, bytes: s.coding.renderLast(lastEvent, s.ending(r)), reason: r})
}

// Reason says why a stream ended. Metrics and logs use the same words.
type Reason uint8

const (
	ReasonClient   Reason = iota // the peer closed or reset the connection
	ReasonSlow                   // it fell too far behind, and its policy is Close
	ReasonStalled                // it read nothing for too long
	ReasonOverrun                // the log no longer has the frames that it needs
	ReasonSentData               // it sent bytes after its request
	ReasonExpired                // its time to live is over
	ReasonKicked                 // somebody with the right to do so closed it
	ReasonLost                   // its room could not be reached any more
	ReasonReplaced               // another stream has replaced it
	ReasonEnded                  // what it follows has ended
	ReasonShutdown               // the node is stopping
	ReasonError                  // the connection failed for another reason
	ReasonMemory                 // the node needed its memory
	reasonCount
)

// String returns the reason's label.
func (r Reason) String() string {
	return [reasonCount]string{
		"client", "slow", "stalled", "overrun", "spoke", "expired", "kicked", "lost", "replaced", "ended", "shutdown", "error", "memory",
	}[r]
}

// final reports whether the end of the stream is final, so that its client should not reconnect.
func (r Reason) final() bool {
	return r == ReasonExpired || r == ReasonKicked || r == ReasonReplaced || r == ReasonEnded
}

// ending returns the reason that says how the stream's body ends.
func (s *Stream) ending(r Reason) Reason {
	if s.complete && (r == ReasonShutdown || r == ReasonLost) {
		return ReasonEnded
	}
	return r
}

// Reasons returns all reasons, for registering metrics.
func Reasons() []Reason {
	all := make([]Reason, reasonCount)
	for i := range all {
		all[i] = Reason(i)
	}
	return all
}

// Policy says what happens to a stream that falls too far behind.
type Policy uint8

const (
	// Close ends the stream. Its client reconnects with its last event id.
	Close Policy = iota
	// Gap skips old messages, keeps the newest ones, and tells the client what is missing.
	Gap
	// Latest skips to the newest message, and tells the client what is missing.
	Latest
)

// String returns the policy's name, as on the command line.
func (p Policy) String() string { return [...]string{"close", "gap", "latest"}[p] }
