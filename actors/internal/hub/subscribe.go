package hub

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/actors/fanout"
	"github.com/parlor-sse/parlor/persistence"
)

// Request describes the stream that a client asks for.
type Request struct {
	ID             uint64                // of the stream, unique at this node
	Rooms          []persistence.RoomKey // each only once
	Framing        Framing               // Tagged if there are several rooms
	HeartbeatEvent bool                  // heartbeats are events that scripts can see, not comments
	LastEventID    string                // last event id of the client; only used if Resume
	Resume         bool                  // the client sent a last event id, valid or not
	Replay         int                   // messages for a client without such an id; negative: all
	Client, User   string                // as in Listener
	Details        *Details              // likewise
	UserRoom       persistence.RoomKey   // the room that ends the user's older streams; zero for none
	Presence       bool                  // the stream gets presence events
	Expires        time.Time             // end of the stream, with a notice before; zero: never
	TTL            time.Duration         // maximum duration of the stream; 0: no limit
	Greeting       []byte                // rendered events at its start; nil: the usual greeting
	Live           bool                  // only new messages: no history and no bookmark
	Closed         func()                // at the end or on Cancel; may be nil; must not block
}

// PendingStream is a stream that waits for its connection. The caller has to call either Attach or
// Cancel, exactly once.
type PendingStream struct {
	session *session
	opening []byte
	from    uint64
	ttl     time.Duration
	expires time.Time
}

// Subscribe prepares a stream: what the client gets first, and where in the feed the stream begins.
// It waits for the owners of the rooms, until ctx ends.
func (hs *Hubs) Subscribe(ctx context.Context, req *Request) (*PendingStream, error) {
	held := make([]*hub, len(req.Rooms))
	for i, key := range req.Rooms {
		held[i] = hs.acquire(key)
	}
	w, err := hs.beginStream(ctx, held, req)
	if err != nil {
		for _, h := range held {
			hs.release(h)
		}
		return nil, err
	}
	if req.UserRoom != (persistence.RoomKey{}) {
		w.session.userHub = hs.acquire(req.UserRoom)
	}
	return w, nil
}

// beginStream waits until all rooms are live, and begins the stream at the same moment in all of them.
func (hs *Hubs) beginStream(ctx context.Context, rooms []*hub, req *Request) (*PendingStream, error) {
	sorted := slices.Clone(rooms)
	slices.SortFunc(sorted, func(a, b *hub) int {
		return cmp.Or(cmp.Compare(a.key.Kind, b.key.Kind), cmp.Compare(a.key.Name, b.key.Name))
	})
	if err := hs.lock(ctx, sorted); err != nil {
		return nil, err
	}
	// The first answer may belong to a request from before the client got its newest message at
	// another node. The second one does not.
	for range 2 {
		answers := hs.ahead(rooms, req)
		if len(answers) == 0 {
			break
		}
		unlock(sorted)
		for _, answer := range answers {
			select {
			case <-answer:
			case <-ctx.Done():
				return nil, context.Cause(ctx)
			}
		}
		if err := hs.lock(ctx, sorted); err != nil {
			return nil, err
		}
	}
	defer unlock(sorted)
	f := rooms[0].findFeed(rooms, req.Rooms, req)
	f.refs++
	return &PendingStream{
		session: &session{
			feed: f, closed: req.Closed,
			subscriber: Listener{ID: req.ID, Client: req.Client, User: req.User, Since: time.Now().UnixMilli(), Details: req.Details},
		},
		opening: f.appendPresence(f.opening(req)), from: f.log.Next(), ttl: req.TTL, expires: req.Expires,
	}, nil
}

// lock locks the hubs in the given order when all are live.
func (hs *Hubs) lock(ctx context.Context, sorted []*hub) error {
	for !lockLive(sorted) {
		for _, h := range sorted {
			if err := h.wait(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// ahead asks the owners of those rooms of which the client has seen more than this node. Another
// node may have got the messages earlier, or the id belongs to no room here. The caller holds the
// locks of all rooms. Without a cluster, no client is ever ahead.
func (hs *Hubs) ahead(rooms []*hub, req *Request) (answers []<-chan struct{}) {
	if !req.Resume || !hs.cfg.Clustered {
		return nil
	}
	positions, _ := parseBookmark(req.LastEventID, req.Rooms)
	for i, p := range positions {
		if h := rooms[i]; p.Seq > h.window.last.Seq {
			answers = append(answers, h.updateLocked())
		}
	}
	return answers
}

// lockLive locks the hubs in the given order if all are live.
func lockLive(sorted []*hub) bool {
	for i, h := range sorted {
		h.mu.Lock()
		if !h.live {
			unlock(sorted[:i+1])
			return false
		}
	}
	return true
}

func unlock(hubs []*hub) {
	for _, h := range hubs {
		h.mu.Unlock()
	}
}

// wait returns when the hub is live or ctx ends.
func (h *hub) wait(ctx context.Context) error {
	h.mu.Lock()
	ready := h.ready
	h.mu.Unlock()
	select {
	case <-ready:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("%q: %w", h.key.Name, context.Cause(ctx))
	}
}

// opening renders what a stream gets before the feed's frames. The caller holds the locks of all
// rooms.
func (f *feed) opening(req *Request) []byte {
	out := slices.Clone(req.Greeting)
	if req.Greeting == nil {
		out = appendGreeting(nil, f.framing)
	}
	if req.Live {
		return out
	}
	var ids []persistence.Position
	var reason string
	if req.Resume {
		if ids, reason = parseBookmark(req.LastEventID, f.keys); reason != "" {
			f.rooms[0].hubs.cfg.Resets.WithLabelValues(reason).Inc()
		}
	}
	replayed := false
	for i, h := range f.rooms {
		h.trimLocked() // some may have become too old
		entries := h.history
		switch {
		case !req.Resume:
			if n := len(entries); req.Replay >= 0 && req.Replay < n {
				entries = entries[n-req.Replay:]
			}
		case reason != "":
			out = appendReset(out, h.key.Name, h.window.last, reason)
		default:
			out, entries = h.resume(out, f.framing, ids[i])
		}
		for _, e := range entries {
			if Erased(&e.record) {
				continue
			}
			out = append(out, e.frame(f.framing).Data()...)
			replayed = true
		}
	}
	if !replayed || f.framing == Tagged {
		out = appendBookmark(out, f.bookmark())
	}
	return out
}

// bookmark returns the last event id of a stream that has got everything. The caller holds the
// locks of all rooms.
func (f *feed) bookmark() string {
	positions := make([]persistence.Position, len(f.rooms))
	for i, h := range f.rooms {
		positions[i] = h.window.last
	}
	return f.bookmarkOf(positions)
}

// Attach gives the stream its connection, which belongs to the stream from now on. Head is the head
// of an HTTP response. Attach does not block.
func (s *PendingStream) Attach(conn net.Conn, head []byte) {
	ss := s.session
	ss.hubs().cfg.Engine.Add(fanout.Spec{
		Conn: conn, Head: head, Chunked: inChunks(head), First: s.opening, Log: ss.feed.log, From: s.from,
		Policy: ss.hubs().cfg.Slow, TTL: s.ttl, Expires: s.expires, Owner: ss,
		Started: ss.started,
	})
}

// inChunks reports whether the head of a response announces a chunked body.
func inChunks(head []byte) bool {
	for line := range bytes.SplitSeq(head, []byte("\r\n")) {
		if bytes.EqualFold(line, []byte("Transfer-Encoding: chunked")) {
			return true
		}
	}
	return false
}

// Cancel ends a subscription that has got no connection.
func (s *PendingStream) Cancel() {
	s.session.feed.log.Release(s.from)
	s.session.release()
}

// Undo is Cancel without a call of Request.Closed, as if Subscribe had failed.
func (s *PendingStream) Undo() {
	s.session.closed = nil
	s.Cancel()
}

// Bytes returns the memory of what the stream begins with.
func (s *PendingStream) Bytes() int { return cap(s.opening) }

// session is an open stream of this node.
type session struct {
	subscriber Listener // never changes once the session is in its feed
	feed       *feed
	stream     *fanout.Stream // set before the session is in its feed
	closed     func()         // may be nil
	userHub    *hub           // hub of the user's room; nil if the user may have other streams
	index      int            // in feed.sessions; guarded by the feed's mu
}

func (ss *session) hubs() *Hubs { return ss.feed.rooms[0].hubs }

// started adds the stream to its feed and its rooms.
func (ss *session) started(st *fanout.Stream) {
	ss.stream = st
	ss.feed.enter(ss)
	for _, h := range ss.feed.rooms {
		h.join(ss)
	}
	if ss.userHub != nil {
		ss.userHub.enter(ss)
	}
}

// StreamClosed implements fanout.Owner.
func (ss *session) StreamClosed(fanout.Reason) {
	ss.feed.leave(ss)
	for _, h := range ss.feed.rooms {
		h.leave(ss)
	}
	if ss.userHub != nil {
		ss.userHub.quit(ss)
	}
	ss.release()
}

func (ss *session) release() {
	f := ss.feed
	f.rooms[0].releaseFeed(f)
	for _, h := range f.rooms {
		h.hubs.release(h)
	}
	if ss.userHub != nil {
		ss.userHub.hubs.release(ss.userHub)
	}
	if ss.closed != nil {
		ss.closed()
	}
}
