package hub

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/actors/fanout"
	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/persistence"
)

// feed is a log, and what puts frames into it. It has the frames of one room in one framing, or the
// tagged frames of several rooms. Streams with the same request share a feed. Feeds share the
// rendered frames, and only hold references to them.
type feed struct {
	// Static after construction.
	rooms          []*hub // in the order of the request
	keys           []persistence.RoomKey
	framing        Framing
	heartbeatEvent bool
	presence       bool   // it has presence events
	digest         string // of the rooms, if there are several
	log            *fanout.Log

	touched atomic.Int64 // unix nanoseconds of the last append
	refs    int          // guarded by the first room's mu; streams and subscriptions
	dead    atomic.Bool  // no stream may be added any more; set once, under the first room's mu

	mu       sync.Mutex
	sessions []*session // guarded by mu; each knows its index

	// Guarded by the log's own lock, in the methods of fanout.Source.
	positions []persistence.Position // of the newest frame of each room
	trailer   []byte                 // rendered positions; nil when they changed
}

func newFeed(rooms []*hub, req *Request, limits fanout.Limits) *feed {
	f := &feed{rooms: rooms, framing: req.Framing, heartbeatEvent: req.HeartbeatEvent, presence: req.Presence}
	for _, h := range rooms {
		f.keys = append(f.keys, h.key)
		f.positions = append(f.positions, h.window.last)
	}
	if len(rooms) > 1 {
		f.digest = digestOf(f.keys)
	}
	if f.framing == Tagged {
		f.log = fanout.NewLog(limits, f)
	} else {
		f.log = fanout.NewLog(limits, gapSource{f})
	}
	f.touched.Store(time.Now().UnixNano())
	return f
}

// serves reports whether the feed is the right one for a request. The caller holds the first room's
// lock, so the feed can't end meanwhile.
func (f *feed) serves(keys []persistence.RoomKey, req *Request) bool {
	return !f.dead.Load() && f.framing == req.Framing && f.heartbeatEvent == req.HeartbeatEvent &&
		f.presence == req.Presence && slices.Equal(f.keys, keys)
}

// enter adds an open stream.
func (f *feed) enter(s *session) {
	f.mu.Lock()
	defer f.mu.Unlock()
	s.index = len(f.sessions)
	f.sessions = append(f.sessions, s)
}

// leave removes a stream that has ended.
func (f *feed) leave(s *session) {
	f.mu.Lock()
	defer f.mu.Unlock()
	last := len(f.sessions) - 1
	f.sessions[s.index] = f.sessions[last]
	f.sessions[s.index].index = s.index
	f.sessions[last] = nil
	f.sessions = f.sessions[:last]
}

// each calls visit for every open stream. visit must not block.
func (f *feed) each(visit func(*session)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range f.sessions {
		visit(s)
	}
}

// appendEvent adds an event that has no place in the order.
func (f *feed) appendEvent(event []byte) { f.append(fanout.Frame{Chunk: fanout.NewChunk(event)}) }

// append adds a frame to the log. Package fanout sends it to the streams.
func (f *feed) append(frame fanout.Frame) {
	f.log.Append(frame)
	f.touched.Store(time.Now().UnixNano())
}

// heartbeat adds a heartbeat: an event or a comment, as the streams have asked.
func (f *feed) heartbeat() {
	if !f.heartbeatEvent {
		f.appendEvent(sse.AppendCommentLine(nil, "heartbeat"))
		return
	}
	ev := sse.Event{Name: "heartbeat"}
	data := append([]byte(nil), `{"timestamp":"`...)
	data = AppendTime(data, time.Now().UnixMilli())
	ev.Data = append(data, `"}`...)
	if f.framing == Tagged {
		f.appendEvent(sse.AppendEvent(nil, ev))
		return
	}
	h := f.rooms[0]
	h.mu.Lock()
	defer h.mu.Unlock()
	// While the room's lock is held, the newest id is that of the log's newest frame.
	ev.ID = h.window.last.String()
	f.appendEvent(sse.AppendEvent(nil, ev))
}

// Appended implements fanout.Source for tagged feeds: it updates the positions for the trailer.
func (f *feed) Appended(fr fanout.Frame) {
	e, ok := fr.Note.(*entry)
	if !ok {
		return
	}
	for i, h := range f.rooms {
		if h == e.hub {
			f.positions[i] = e.record.Position
			f.trailer = nil
		}
	}
}

// Trailer implements fanout.Source for tagged feeds. Tagged frames have no ids of their own, so
// every flush ends with a bookmark.
func (f *feed) Trailer() []byte {
	if f.trailer == nil {
		f.trailer = appendBookmark(nil, f.bookmarkOf(f.positions))
	}
	return f.trailer
}

// bookmarkOf returns the last event id of a stream at these positions.
func (f *feed) bookmarkOf(positions []persistence.Position) string {
	if len(positions) == 1 {
		return positions[0].String()
	}
	return string(appendCompound(nil, f.digest, positions))
}

// Gap implements fanout.Source. It returns a gap event for each room that lost messages.
func (f *feed) Gap(notes []any) []byte {
	type span struct{ from, to persistence.Position }
	spans := make(map[*hub]*span, len(f.rooms))
	for _, note := range notes {
		e, ok := note.(*entry)
		if !ok {
			note.(*hub).relist()
			continue
		}
		if s := spans[e.hub]; s != nil {
			s.to = e.record.Position
		} else {
			spans[e.hub] = &span{e.record.Position, e.record.Position}
		}
	}
	var gaps []byte
	for _, h := range f.rooms {
		if s := spans[h]; s != nil {
			gaps = appendGap(gaps, f.framing, h.key.Name, s.from, s.to, gapSlow)
		}
	}
	return gaps
}

// Reasons for missing messages, in event gap.
const (
	gapTrimmed = "trimmed" // the room no longer kept them when the client came back
	gapSlow    = "slow"    // the client did not read them in time
)

// gapSource is the source of feeds whose frames carry their ids.
type gapSource struct{ f *feed }

func (gapSource) Appended(fanout.Frame)    {}
func (gapSource) Trailer() []byte          { return nil }
func (s gapSource) Gap(notes []any) []byte { return s.f.Gap(notes) }

// findFeed returns the feed for a request, and makes it if there is none. The caller holds the
// locks of all its rooms.
func (h *hub) findFeed(rooms []*hub, keys []persistence.RoomKey, req *Request) *feed {
	for _, f := range h.feeds {
		if f.serves(keys, req) {
			return f
		}
	}
	f := newFeed(rooms, req, h.hubs.cfg.Limits)
	for _, room := range rooms {
		room.feeds = append(room.feeds, f)
		if f.presence {
			room.watchLocked()
		}
	}
	h.hubs.beats.add(f)
	return f
}

// releaseFeed ends a hold on a feed whose first room is h. If it was the last hold, the feed is
// removed.
func (h *hub) releaseFeed(f *feed) {
	h.mu.Lock()
	f.refs--
	last := f.refs == 0
	if last {
		f.dead.Store(true)
	}
	h.mu.Unlock()
	if !last {
		return
	}
	for _, room := range f.rooms {
		room.mu.Lock()
		if i := slices.Index(room.feeds, f); i >= 0 {
			room.feeds = slices.Delete(room.feeds, i, i+1)
			if f.presence {
				room.unwatchLocked()
			}
		}
		room.mu.Unlock()
	}
}
