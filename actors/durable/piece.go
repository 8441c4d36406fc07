package durable

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
)

// Piece is a part of a stream as clients get it in one answer.
type Piece struct {
	Type     string // content type of the stream
	Data     []byte // as it is stored: see Body
	From, To string // offsets of the two ends
	UpToDate bool   // the stream had nothing more
	Closed   bool   // and never will have
	Last     string // id of the room's newest message, for actors.System.Wait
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
		p.Data, p.To, p.UpToDate, p.Closed = p.Data[:left], offset, false, false
	}
	return true
}

// Caller sends a request to a room, as actors.System.Call does.
type Caller func(ctx context.Context, c actors.Call) (actors.Reply, error)

// Read returns the data of a stream from an offset on. It asks the room of the stream, and then the
// rooms that have the data.
func Read(ctx context.Context, call Caller, room persistence.RoomKey, offset string) (p Piece, err error) {
	p.From = offset
	for {
		reply, err := call(ctx, actors.Call{Room: room, Method: http.MethodGet, Target: "/?offset=" + url.QueryEscape(offset)})
		if err != nil {
			return p, err
		}
		h := reply.Header
		p.Type, p.To, p.Last = h.Get("Content-Type"), h.Get(HeaderNext), h.Get("Parlor-Last-Event-Id")
		left, elsewhere := remoteRangeIn(h)
		if !elsewhere {
			if len(p.Data)+len(reply.Body) > maxJoined && len(p.Data) > 0 {
				p.To = offset
				return p, nil
			}
			p.add(reply.Body)
			p.UpToDate, p.Closed = h.Get(HeaderUpToDate) != "", h.Get(HeaderClosed) != ""
			return p, nil
		}
		for elsewhere {
			reply, err := call(ctx, actors.Call{
				Room: persistence.RoomKey{Kind: room.Kind, Name: left.room}, Method: http.MethodGet, Target: left.target(),
			})
			if err != nil {
				return p, err
			}
			p.add(reply.Body)
			if left, elsewhere, err = left.next(reply.Header); err != nil {
				return p, err
			}
			if elsewhere && len(p.Data) >= targetAnswer {
				p.To = left.offset(p.To)
				return p, nil
			}
		}
		if len(p.Data) >= targetAnswer {
			return p, nil
		}
		offset = p.To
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
	room     string
	from, to int64
	after    *remoteRange // what follows that
}

// remoteRangeIn returns which room has the data that a reader asked for. It returns false if the answer
// has the data itself.
func remoteRangeIn(h http.Header) (*remoteRange, bool) {
	room := h.Get(headerSource)
	if room == "" {
		return nil, false
	}
	r := &remoteRange{room: room}
	r.from, _ = strconv.ParseInt(h.Get(headerFrom), 10, 64)
	r.to, _ = strconv.ParseInt(h.Get(headerTo), 10, 64)
	return r, true
}

// target returns what to ask the room for.
func (r *remoteRange) target() string {
	return fmt.Sprintf("%s?from=%d&to=%d", inheritedPath, r.from, r.to)
}

// next returns what is left after an answer of the room, or false if that is nothing.
func (r *remoteRange) next(answer http.Header) (*remoteRange, bool, error) {
	if deeper, ok := remoteRangeIn(answer); ok {
		if deeper.to < r.to {
			deeper.after = &remoteRange{room: r.room, from: deeper.to, to: r.to, after: r.after}
		} else {
			deeper.after = r.after
		}
		return deeper, true, nil
	}
	at, err := strconv.ParseInt(answer.Get(headerTo), 10, 64)
	if err != nil || at <= r.from && r.from < r.to {
		return nil, false, fmt.Errorf("room %s lacks data from %d to %d", r.room, r.from, r.to)
	}
	if at < r.to {
		return &remoteRange{room: r.room, from: at, to: r.to, after: r.after}, true, nil
	}
	return r.after, r.after != nil, nil
}

// offset returns the offset at which the range begins. It needs any other offset of the stream.
func (r *remoteRange) offset(other string) string {
	o, _ := parseOffset(other)
	return Offset{o.Born, r.from}.String()
}
