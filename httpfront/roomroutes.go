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

// roomAPI answers the requests about rooms that are not streams. It never changes.
type roomAPI struct {
	rooms  *roomClient
	auth   *authorizer
	limits *limits
}

// withRoom returns a handler for the room in the path. It checks that the client has the access that
// it wants, and calls do with the resolved room and the timeout of requests to rooms.
func (a *roomAPI) withRoom(do func(context.Context, *request, persistence.RoomKey) error, wants ...access) func(*request) error {
	return func(rq *request) error {
		room, err := rq.pathRoom()
		if err != nil {
			return err
		}
		for _, want := range wants {
			if err := a.auth.authorize(rq, want, room); err != nil {
				return err
			}
		}
		ctx, cancel := a.rooms.withTimeout(0)
		defer cancel()
		if room, err = a.rooms.resolve(ctx, room); err != nil {
			return err
		}
		return do(ctx, rq, room)
	}
}

// listRooms answers with a page of the rooms that are awake on this node.
func (a *roomAPI) listRooms(rq *request) error {
	q := queryReader{query: rq.query}
	limit, after := q.number("limit", pageMax, pageDefault), q.text("after")
	cluster := q.text("cluster")
	if q.err != nil {
		return q.err
	}
	if cluster != "" && cluster != "true" && cluster != "false" {
		return paramRefused("cluster", "is true or false")
	}
	if name, kind, found := strings.Cut(after, ","); after != "" && !validName(name) || found && !validName(kind) {
		return paramRefused("after", "is the name of a room, or NAME,KIND")
	}
	rooms, next := a.rooms.awake(after, max(1, limit), cluster == "true")
	if rooms == nil {
		rooms = []actors.RoomInfo{}
	}
	return rq.answer(struct {
		Rooms []actors.RoomInfo `json:"rooms"`
		Next  string            `json:"next"`
		Kinds []string          `json:"kinds,omitempty"`
	}{rooms, next, a.rooms.kindNames()})
}

// room answers with the description of a room.
func (a *roomAPI) room(ctx context.Context, rq *request, room persistence.RoomKey) error {
	info, err := a.rooms.Info(ctx, room)
	if err != nil {
		return err
	}
	return rq.answer(info)
}

// history answers with the messages that a room keeps, oldest first.
func (a *roomAPI) history(ctx context.Context, rq *request, room persistence.RoomKey) error {
	if err := a.rooms.admit(ctx, room, rq.subscriber()); err != nil {
		return err
	}
	body, err := readInMemory(a.limits.guard, func() ([]byte, int, error) {
		records, err := a.rooms.History(ctx, room)
		body := appendHistory(nil, room, records)
		return body, len(body), err
	})
	if err != nil {
		return err
	}
	rq.answerJSON(body)
	return nil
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
func (a *roomAPI) createRoom(rq *request) error {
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
	if err := a.auth.authorize(rq, accessPublish, persistence.RoomKey{Kind: kind, Name: allRooms}); err != nil {
		return err
	}
	if err := a.limits.limitSender(rq); err != nil {
		return err
	}
	ctx, cancel := a.rooms.withTimeout(0)
	defer cancel()
	room, err := a.rooms.Create(ctx, kind)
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
func (a *roomAPI) subscribers(ctx context.Context, rq *request, room persistence.RoomKey) error {
	if err := a.rooms.admit(ctx, room, rq.subscriber()); err != nil {
		return err
	}
	list, total, err := a.rooms.Subscribers(ctx, room)
	if err != nil {
		return err
	}
	rq.answerJSON(appendSubscribers(nil, room, list[:min(len(list), maxListed)], total))
	return nil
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
func (a *roomAPI) disconnect(ctx context.Context, rq *request, room persistence.RoomKey) error {
	client := rq.pathValue("client")
	if !validName(client) {
		return errClient
	}
	n, err := a.rooms.Disconnect(ctx, room, client)
	if err != nil {
		return err
	}
	body := appendString([]byte(`{"success":true,"room":`), room.Name)
	body = appendString(append(body, `,"kind":`...), room.Kind)
	body = appendString(append(body, `,"client":`...), client)
	body = strconv.AppendInt(append(body, `,"disconnected":`...), int64(n), 10)
	rq.answerJSON(append(body, '}'))
	return nil
}

// pathRoom returns the room in the request's path.
func (rq *request) pathRoom() (persistence.RoomKey, error) {
	kind, err := rq.query.kind()
	if err != nil {
		return persistence.RoomKey{}, err
	}
	name := rq.pathValue("room")
	if name == "" {
		return persistence.RoomKey{}, errRoom
	}
	if isUnset(name) {
		return persistence.RoomKey{}, paramRefused("{room}", "is "+name+": the variable in your program probably has no value")
	}
	return roomKey(kind, name)
}
