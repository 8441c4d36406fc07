package httpfront

import (
	"bytes"
	"context"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
)

// listRooms answers with a page of the rooms that are awake on this node.
func (s *Server) listRooms(rq *request) error {
	limit, err := rq.query.number("limit", pageMax, pageDefault)
	if err != nil {
		return err
	}
	after, err := rq.query.one("after")
	if err != nil {
		return err
	}
	if name, kind, found := strings.Cut(after, ","); after != "" && !validName(name) || found && !validName(kind) {
		return paramRefused("after", "is the name of a room, or NAME,KIND")
	}
	rooms, next := s.rooms.Rooms(after, max(1, limit))
	if rooms == nil {
		rooms = []actors.RoomInfo{}
	}
	var kinds []string
	if known, ok := s.rooms.(interface{ Kinds() []string }); ok {
		kinds = known.Kinds()
	}
	return rq.answer(struct {
		Rooms []actors.RoomInfo `json:"rooms"`
		Next  string            `json:"next"`
		Kinds []string          `json:"kinds,omitempty"`
	}{rooms, next, kinds})
}

// room answers with the description of a room.
func (s *Server) room(rq *request) error {
	room, err := rq.pathRoom()
	if err != nil {
		return err
	}
	return s.visit(rq, room, func(ctx context.Context, room persistence.RoomKey) error {
		info, err := s.rooms.Info(ctx, room)
		if err != nil {
			return err
		}
		return rq.answer(info)
	}, accessSubscribe)
}

// history answers with the messages that a room keeps, oldest first.
func (s *Server) history(rq *request) error {
	room, err := rq.pathRoom()
	if err != nil {
		return err
	}
	return s.visit(rq, room, func(ctx context.Context, room persistence.RoomKey) error {
		if err := s.admit(ctx, rq, room); err != nil {
			return err
		}
		body, err := readInMemory(s.cfg.Guard, func() ([]byte, int, error) {
			records, err := s.rooms.History(ctx, room)
			body := appendHistory(nil, room, records)
			return body, len(body), err
		})
		if err != nil {
			return err
		}
		rq.answerJSON(body)
		return nil
	}, accessSubscribe)
}

// admitter has a method that a Rooms may have in addition, as an actors.System does.
type admitter interface {
	// Admit returns an error if the room's own code does not let the user read the room.
	Admit(ctx context.Context, room persistence.RoomKey, user string) error
}

// admit asks the room's own code whether the client may see what a stream would show it.
func (s *Server) admit(ctx context.Context, rq *request, room persistence.RoomKey) error {
	rooms, ok := s.rooms.(admitter)
	if !ok {
		return nil
	}
	user := ""
	if rq.claims != nil {
		user = rq.claims.Subject
	}
	return rooms.Admit(ctx, room, user)
}

func appendHistory(dst []byte, room persistence.RoomKey, records []persistence.Record) []byte {
	dst = appendString(append(dst, `{"room":`...), room.Name)
	dst = append(appendString(append(dst, `,"kind":`...), room.Kind), `,"messages":[`...)
	for i, record := range records {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendRecord(dst, record)
	}
	return append(dst, "]}"...)
}

func appendRecord(dst []byte, r persistence.Record) []byte {
	dst = append(dst, `{"id":"`...)
	dst = append(r.Position.Append(dst), `","event":`...)
	event := r.Event
	if event == "" {
		event = actors.DefaultEvent
	}
	dst = append(appendString(dst, event), `,"time":`...)
	dst = append(appendTime(dst, time.UnixMilli(r.Time)), `,"data":`...)
	return append(append(dst, r.Data...), '}')
}

const (
	pageDefault = 100
	pageMax     = 1000
)

// createRoom creates a room without a name. If the client does not get the answer, it can simply
// try again: the first room is never used.
func (s *Server) createRoom(rq *request) error {
	h := &rq.ctx.Request.Header
	// An HTML form of another site cannot send JSON, and its scripts need a preflight.
	if contentType := h.ContentType(); len(contentType) > 0 && !isJSON(string(contentType)) {
		return errContentType
	}
	if !isEmptyObject(rq.ctx.Request.Body()) {
		return errRoomBody
	}
	kind, err := rq.query.kind()
	if err != nil {
		return err
	}
	if err := s.authorize(rq, accessPublish, persistence.RoomKey{Kind: kind, Name: allRooms}); err != nil {
		return err
	}
	if err := s.limitSender(rq); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(s.ctx, s.cfg.Patience)
	defer cancel()
	room, err := s.rooms.Create(ctx, kind)
	if err != nil {
		return err
	}
	location := "/rooms/" + room.Name
	if kind != actors.DefaultKind {
		location += "?kind=" + url.QueryEscape(kind)
	}
	rq.ctx.SetStatusCode(fasthttp.StatusCreated)
	rq.ctx.Response.Header.Set(fasthttp.HeaderLocation, location)
	body := appendString([]byte(`{"success":true,"id":`), room.Name)
	body = appendString(append(body, `,"room":`...), room.Name)
	body = appendString(append(body, `,"kind":`...), room.Kind)
	body = appendString(append(body, `,"durableObjectId":`...), room.Name)
	rq.answerJSON(append(body, '}'))
	return nil
}

// isEmptyObject reports whether a body is empty or an empty JSON object.
func isEmptyObject(body []byte) bool {
	const space = " \t\r\n"
	body = bytes.Trim(body, space)
	inner, opened := bytes.CutPrefix(body, []byte{'{'})
	inner, closed := bytes.CutSuffix(inner, []byte{'}'})
	return len(body) == 0 || opened && closed && len(bytes.Trim(inner, space)) == 0
}

// maxListed is the maximum number of subscribers in one answer.
const maxListed = 1000

// subscribers answers with the streams of a room.
func (s *Server) subscribers(rq *request) error {
	room, err := rq.pathRoom()
	if err != nil {
		return err
	}
	return s.visit(rq, room, func(ctx context.Context, room persistence.RoomKey) error {
		if err := s.admit(ctx, rq, room); err != nil {
			return err
		}
		list, total, err := s.rooms.Subscribers(ctx, room)
		if err != nil {
			return err
		}
		rq.answerJSON(appendSubscribers(nil, room, list[:min(len(list), maxListed)], total))
		return nil
	}, accessPresence)
}

func appendSubscribers(dst []byte, room persistence.RoomKey, list []actors.Subscriber, total int) []byte {
	dst = appendString(append(dst, `{"room":`...), room.Name)
	dst = appendString(append(dst, `,"kind":`...), room.Kind)
	dst = strconv.AppendInt(append(dst, `,"count":`...), int64(total), 10)
	dst = append(dst, `,"subscribers":[`...)
	for i, sub := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendString(append(dst, `{"id":`...), sub.ID)
		dst = appendString(append(dst, `,"client":`...), sub.Client)
		dst = appendString(append(dst, `,"user":`...), sub.User)
		dst = appendString(append(dst, `,"node":`...), sub.Node)
		dst = append(appendTime(append(dst, `,"since":`...), sub.Since), '}')
	}
	dst = strconv.AppendBool(append(dst, `],"truncated":`...), len(list) < total)
	return append(dst, '}')
}

// disconnect ends a client's streams of a room, and answers with their number.
func (s *Server) disconnect(rq *request) error {
	room, err := rq.pathRoom()
	if err != nil {
		return err
	}
	client, ok := unescape(string(rq.value("client")), false)
	if !ok || !validName(client) {
		return errClient
	}
	return s.visit(rq, room, func(ctx context.Context, room persistence.RoomKey) error {
		n, err := s.rooms.Disconnect(ctx, room, client)
		if err != nil {
			return err
		}
		body := appendString([]byte(`{"success":true,"room":`), room.Name)
		body = appendString(append(body, `,"kind":`...), room.Kind)
		body = appendString(append(body, `,"client":`...), client)
		body = strconv.AppendInt(append(body, `,"disconnected":`...), int64(n), 10)
		rq.answerJSON(append(body, '}'))
		return nil
	}, accessPresence, accessPublish)
}
