package durable

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
)

// Piece is a part of a stream as clients get it in one answer.
type Piece struct {
	Stream   string        // id of the stream; a later one with the same path has another
	Type     string        // content type of the stream
	Data     []byte        // as it is stored: see Body
	From, To string        // offsets of the two ends
	UpToDate bool          // the stream had nothing more
	Closed   bool          // and never will have
	Ending   string        // of a piece that is Closed: see HeaderEnding
	Last     string        // id of the room's newest message, for actors.System.Wait
	TTL      time.Duration // after which the stream is deleted unless it is used; 0 if it has none
}

// Tag returns the entity tag of an answer with the piece. It covers the headers, too, because a cache keeps
// those that an answer with 304 does not have.
func (p *Piece) Tag() string {
	end := ""
	switch {
	case p.Closed:
		end = ":c" + p.Ending
	case p.UpToDate:
		end = ":u"
	}
	return fmt.Sprintf(`"%s:%s:%s%s"`, p.Stream, p.From, p.To, end)
}

// matches reports whether the values of If-Match have the tag of a piece at the stream's end, or *.
func (s *state) matches(values []string) bool {
	if s == nil || s.Deleted {
		return false
	}
	for tag := range strings.SplitSeq(strings.Join(values, ","), ",") {
		tag = strings.TrimSpace(tag)
		fields := strings.Split(strings.Trim(tag, `"`), ":")
		if tag == "*" || len(fields) == 4 && fields[0] == s.ID && fields[2] == s.tail() && strings.HasPrefix(fields[3], "c") == s.Closed {
			return true
		}
	}
	return false
}

// Body returns the data as clients get it: JSON messages are the elements of an array.
func (p *Piece) Body() []byte { return body(p.Type, p.Data) }

// Until drops what is after an offset. It reports false if the piece does not contain the offset.
func (p *Piece) Until(offset string) bool {
	end, ok1 := parseOffset(offset)
	to, ok2 := parseOffset(p.To)
	left := end.At - (to.At - int64(len(p.Data)))
	if !ok1 || !ok2 || end.Born != to.Born || left < 0 || end.At > to.At {
		return false
	}
	if end != to {
		p.Data, p.To, p.UpToDate, p.Closed, p.Ending = p.Data[:left], offset, false, false, ""
	}
	return true
}

// Caller sends a request to a room, as actors.System.Call does.
type Caller func(ctx context.Context, c actors.Call) (actors.Reply, error)

// Read returns the data of a stream from an offset on. It asks the room of the stream, and then the
// rooms that have the data. If the stream has lost the offset or the data after it, the error is a
// *LostError.
func Read(ctx context.Context, call Caller, room persistence.RoomKey, offset string) (Piece, error) {
	p, err := readPiece(ctx, call, room, offset)
	if hole, ok := errors.AsType[*LostError](err); ok && refusedWith(hole, errHole) {
		err = afterHole(ctx, call, room, hole)
	}
	return p, err
}

// readPiece is Read, except that a hole ends with the first part that is lost.
func readPiece(ctx context.Context, call Caller, room persistence.RoomKey, offset string) (p Piece, err error) {
	more := false // the data so far ends within an append
	for p.From = offset; ; offset = p.To {
		reply, err := call(ctx, actors.Call{Room: room, Method: http.MethodGet, Target: "/?offset=" + url.QueryEscape(offset)})
		h := reply.Header
		if h.Get(headerCheck) != "" || refusedWith(err, errLostOffset) {
			err = cmp.Or(checkOffset(ctx, call, room, offset), err)
		}
		if err != nil {
			return p, err
		}
		p.Stream, p.Type, p.Last = h.Get(headerID), h.Get("Content-Type"), h.Get("Parlor-Last-Event-Id")
		seconds, _ := strconv.Atoi(h.Get(headerTTL))
		p.TTL = time.Duration(seconds) * time.Second
		end, _ := parseOffset(h.Get(HeaderNext))
		left, elsewhere := remoteRangeIn(h, end.Born)
		if !elsewhere {
			if len(p.Data)+len(reply.Body) > maxJoined && len(p.Data) > 0 && !more {
				return p, nil
			}
			p.add(reply.Body)
			p.To, p.UpToDate, p.Closed = h.Get(HeaderNext), h.Get(HeaderUpToDate) != "", h.Get(HeaderClosed) != ""
			p.Ending = h.Get(HeaderEnding)
			if more = h.Get(headerMore) != ""; !more {
				return p, nil
			}
		}
		for left != nil {
			reply, err := call(ctx, actors.Call{
				Room: persistence.RoomKey{Kind: room.Kind, Name: left.room}, Method: http.MethodGet, Target: left.target(),
			})
			switch {
			case lacksData(err) && len(p.Data) > 0: // the next read begins at the hole
				return p, nil
			case lacksData(err):
				return p, lost(errHole, left.to)
			case err != nil:
				return p, err
			}
			if len(reply.Body) > 0 {
				more = reply.Header.Get(headerMore) != ""
			}
			if left, err = p.follow(left, reply); err != nil || len(p.Data) >= targetAnswer && !more {
				return p, err
			}
		}
	}
}

// add appends data, which must not change afterwards. The first data of a piece is not copied.
func (p *Piece) add(data []byte) {
	if len(p.Data) == 0 {
		p.Data = slices.Clip(data)
		return
	}
	p.Data = append(p.Data, data...)
}

// maxJoined is the size of the largest piece that consists of several answers.
const maxJoined = 2 * targetAnswer

// remoteRange is data that another room has.
type remoteRange struct {
	room   string
	reader string // id of the stream for which the room keeps it
	from   int64
	to     Offset
	after  *remoteRange // what follows that
}

// remoteRangeIn returns which room has the data that a reader asked for. It returns false if the answer
// has the data itself. Era is that of the range's end, unless the answer has another one.
func remoteRangeIn(h http.Header, era int64) (*remoteRange, bool) {
	room := h.Get(headerSource)
	if room == "" {
		return nil, false
	}
	r := &remoteRange{room: room, reader: h.Get(headerID), to: endIn(h, era)}
	r.from, _ = strconv.ParseInt(h.Get(headerFrom), 10, 64)
	return r, true
}

// endIn returns where the data of an answer, or the range that it names, ends.
func endIn(h http.Header, era int64) Offset {
	at, _ := strconv.ParseInt(h.Get(headerTo), 10, 64)
	own, _ := strconv.ParseInt(h.Get(headerEra), 10, 64)
	return Offset{cmp.Or(own, era), at}
}

// target returns what to ask the room for.
func (r *remoteRange) target() string {
	return fmt.Sprintf("%s?from=%d&to=%d&for=%s", inheritedPath, r.from, r.to.At, url.QueryEscape(r.reader))
}

// rest returns what is left of the range from a position on, and what follows. It is nil if that is nothing.
func (r *remoteRange) rest(from int64) *remoteRange {
	if from >= r.to.At {
		return r.after
	}
	rest := *r
	rest.from = from
	return &rest
}

// follow adds the answer of the room that has a range to the piece, and returns what is left to read.
func (p *Piece) follow(r *remoteRange, reply actors.Reply) (*remoteRange, error) {
	if deeper, ok := remoteRangeIn(reply.Header, r.to.Born); ok {
		deeper.after = r.rest(deeper.to.At)
		return deeper, nil
	}
	end := endIn(reply.Header, r.to.Born)
	if end.At <= r.from {
		return nil, fmt.Errorf("room %s lacks data from %d to %d", r.room, r.from, r.to.At)
	}
	p.add(reply.Body)
	p.To = end.String()
	return r.rest(end.At), nil
}
