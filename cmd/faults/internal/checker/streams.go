package checker

import (
	"cmp"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/persistence"
)

// stream is one connection of a subscriber.
type stream struct {
	open   history.Open
	frames []int // indexes in the history's frames, in the order of arrival
	end    int64 // when it was closed; never if it was not
	rooms  map[string]*reader
}

// reader is the position of a stream in one room.
type reader struct {
	known   bool                 // at is valid
	at      persistence.Position // position of the newest message, bookmark or gap
	resumed bool                 // nothing has arrived since the client sent its position
	reset   bool                 // the server said that it does not know the client's position
}

// groupStreams groups the frames by stream.
func (c *checker) groupStreams() {
	for _, o := range c.h.Opens {
		c.streams[o.Conn] = &stream{open: o, end: never, rooms: make(map[string]*reader)}
		for _, room := range o.Rooms {
			c.room(room)
		}
	}
	for i := range c.h.Frames {
		f := &c.h.Frames[i]
		s := c.streams[f.Conn]
		if s == nil {
			c.report(Expected, f.Room, f.Time, "stream %d was never opened", f.Conn)
			continue
		}
		s.frames = append(s.frames, i)
	}
	for _, closed := range c.h.Closes {
		if s := c.streams[closed.Conn]; s != nil {
			s.end = closed.Time
		}
	}
}

// sortedStreams returns the streams by number. For each subscriber this is the order in which they
// were opened.
func (c *checker) sortedStreams() []*stream {
	return slices.SortedFunc(maps.Values(c.streams), func(a, b *stream) int { return cmp.Compare(a.open.Conn, b.open.Conn) })
}

// checkStreams compares each stream with the logs.
func (c *checker) checkStreams() {
	for _, s := range c.sortedStreams() {
		c.result.Counts.Streams++
		if s.open.Status != http.StatusOK {
			c.report(I12, "", s.open.Time, "%s answered a stream with status %d, after which browsers never reconnect",
				s.open.Node, s.open.Status)
			continue
		}
		c.beginStream(s)
		for _, i := range s.frames {
			c.checkFrame(s, &c.h.Frames[i])
		}
	}
}

// beginStream sets the readers to the position that the client sent.
func (c *checker) beginStream(s *stream) {
	for _, room := range s.open.Rooms {
		s.rooms[room] = new(reader)
	}
	if !s.open.Resumed {
		return
	}
	positions, ok := bookmark(s.open.Sent, len(s.open.Rooms))
	if !ok {
		// The client sends an id that it got from a server, so a server has sent an invalid one.
		c.report(I3, "", s.open.Time, "stream %d had to reconnect with the id %q", s.open.Conn, s.open.Sent)
		return
	}
	for i, room := range s.open.Rooms {
		*s.rooms[room] = reader{known: true, at: positions[i], resumed: true}
	}
}

// bookmark parses the id of a stream with that number of rooms. For one room it is a position. For
// several rooms it is eight digits, a colon, and the positions in the order of the rooms.
func bookmark(id string, rooms int) ([]persistence.Position, bool) {
	parts := []string{id}
	if rooms > 1 {
		_, list, found := strings.Cut(id, ":")
		if !found {
			return nil, false
		}
		parts = strings.Split(list, ",")
	}
	if len(parts) != rooms {
		return nil, false
	}
	positions := make([]persistence.Position, rooms)
	for i, part := range parts {
		var ok bool
		if positions[i], ok = history.Position(part); !ok {
			return nil, false
		}
	}
	return positions, true
}

// checkFrame checks one frame of a stream.
func (c *checker) checkFrame(s *stream, f *history.Frame) {
	if f.Kind == history.Bookmark {
		c.checkBookmark(s, f)
		return
	}
	if f.Kind == history.Unavailable {
		return
	}
	r := s.rooms[f.Room]
	if r == nil {
		c.report(I5, f.Room, f.Time, "stream %d never asked for this room", f.Conn)
		return
	}
	switch f.Kind {
	case history.Message:
		if id, ok := history.Position(f.ID); ok {
			c.result.Counts.Delivered++
			c.checkMessage(s, r, f, id)
		}
	case history.Gap:
		c.checkGap(r, f)
	case history.Reset:
		c.result.Counts.Resets++
		c.report(I7, f.Room, f.Time, "stream %d was reset (%s) although it resumed from %q, which was an id of this room",
			f.Conn, f.Reason, s.open.Sent)
		*r = reader{reset: true}
	}
}

// checkMessage checks that a message directly follows the previous one.
func (c *checker) checkMessage(s *stream, r *reader, f *history.Frame, id persistence.Position) {
	was := *r
	*r = reader{known: true, at: id}
	switch {
	case !was.known:
		if !was.reset {
			c.checkReplay(s, f, id)
		}
	case id.Seq == was.at.Seq+1:
		if id.Epoch < was.at.Epoch {
			c.report(I3, f.Room, f.Time, "stream %d received %v after %v", f.Conn, id, was.at)
		}
	case id.Seq <= was.at.Seq:
		c.report(I2, f.Room, f.Time, "stream %d received %v, although it was at %v", f.Conn, id, was.at)
		r.at = was.at
	case was.resumed:
		c.report(I7, f.Room, f.Time, "stream %d resumed from %v and received %v", f.Conn, was.at, id)
	default:
		c.report(I6, f.Room, f.Time, "stream %d received %v after %v", f.Conn, id, was.at)
	}
}

// checkReplay checks the first message of a stream that sent no id. It must be the oldest
// message that the room keeps. How many messages the room had at that moment is not known exactly,
// but there is a lower and an upper limit.
func (c *checker) checkReplay(s *stream, f *history.Frame, first persistence.Position) {
	n := uint64(c.h.Run.History)
	log := c.rooms[f.Room]
	least, most := log.acked.at(s.open.Call), log.called.at(f.Time)
	if first.Seq+n < least+1 || first.Seq > max(most, n)-n+1 {
		c.report(I7, f.Room, f.Time, "stream %d sent no id and begins with %v, when the newest was between %d and %d",
			f.Conn, first, least, most)
	}
}

// checkBookmark checks that a bookmark equals the position of the stream. If it were ahead, the
// client would miss messages after it reconnects.
func (c *checker) checkBookmark(s *stream, f *history.Frame) {
	positions, ok := bookmark(f.ID, len(s.open.Rooms))
	if !ok {
		c.report(I3, "", f.Time, "stream %d received the bookmark %q", f.Conn, f.ID)
		return
	}
	for i, room := range s.open.Rooms {
		r, at := s.rooms[room], positions[i]
		switch {
		case !r.known:
		case at.Seq == 0 && r.at.Seq == 0: // the room is empty; its epoch may have changed
		case at == r.at:
		case at.Seq == r.at.Seq && r.at.Seq > 0 && c.sameMessage(room, at, r.at):
		default:
			c.report(I6, room, f.Time, "stream %d received the bookmark %v at %v", f.Conn, at, r.at)
		}
		*r = reader{known: true, at: at, resumed: r.resumed}
	}
}

// sameMessage reports whether two ids with the same seq can stand for the same message. Their epochs
// may differ after a gap, because the room may no longer know the epoch of a message that it lost
// long ago.
func (c *checker) sameMessage(room string, a, b persistence.Position) bool {
	e := c.rooms[room].entries[a.Seq]
	return e == nil || e.id == a || e.id == b
}

// checkGap checks that a gap begins at the position of the stream, that its count is right, and that
// it contains only messages which the room no longer keeps.
func (c *checker) checkGap(r *reader, f *history.Frame) {
	c.result.Counts.Gaps++
	c.result.Counts.Missed += int(f.Lost)
	from, ok := history.Position(f.From)
	to, ok2 := history.Position(f.To)
	switch {
	case !ok || !ok2 || to.Seq < from.Seq || f.Lost != to.Seq-from.Seq+1:
		c.report(I8, f.Room, f.Time, "stream %d received a gap from %q to %q of %d messages", f.Conn, f.From, f.To, f.Lost)
		return
	case r.known && from.Seq != r.at.Seq+1:
		c.report(I8, f.Room, f.Time, "stream %d received a gap from %v to %v at %v", f.Conn, from, to, r.at)
	case f.Reason != "trimmed":
		c.report(I8, f.Room, f.Time, "stream %d received a gap for the reason %q", f.Conn, f.Reason)
	case c.rooms[f.Room].called.at(f.Time) < to.Seq+uint64(c.h.Run.History):
		c.report(I8, f.Room, f.Time, "stream %d received a gap that says that %v is gone, when the newest was at most %d and %d are kept",
			f.Conn, to, c.rooms[f.Room].called.at(f.Time), c.h.Run.History)
	}
	*r = reader{known: true, at: to}
}
