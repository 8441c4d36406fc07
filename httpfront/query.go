package httpfront

import (
	"bytes"
	"errors"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
)

// Bounds of a query.
const (
	maxRooms  = actors.MaxRoomsPerStream
	maxParams = maxRooms + 20 // the rooms and all other parameters
)

// query is a parsed query, with its parameters in their order. All strings share one copy of the
// query, so clone those that outlive the request.
type query []param

type param struct{ key, value string }

// parseQuery decodes a query strictly: an escape is %XX, a plus is a space, the decoded text is
// UTF-8, and there are at most maxParams parameters.
func parseQuery(raw []byte) (query, error) {
	if len(raw) == 0 {
		return nil, nil
	}
	if bytes.IndexByte(raw, '#') >= 0 {
		return nil, errQuery
	}
	n := bytes.Count(raw, []byte{'&'}) + 1
	if n > maxParams {
		return nil, errManyParams
	}
	q := make(query, 0, n)
	for pair := range strings.SplitSeq(string(raw), "&") {
		if pair == "" {
			continue
		}
		key, value, _ := strings.Cut(pair, "=")
		key, ok1 := unescape(key, true)
		value, ok2 := unescape(value, true)
		if !ok1 || !ok2 {
			return nil, errQuery
		}
		q = append(q, param{key, value})
	}
	return q, nil
}

// unescape decodes %XX, and with plus also "+" as a space. It reports false for a wrong escape and
// for text that is not UTF-8.
func unescape(s string, plus bool) (string, bool) {
	decode := url.PathUnescape
	if plus {
		decode = url.QueryUnescape
	}
	text, err := decode(s)
	return text, err == nil && utf8.ValidString(text)
}

// all returns the values of a parameter in their order.
func (q query) all(key string) []string {
	var values []string
	for _, p := range q {
		if p.key == key {
			values = append(values, p.value)
		}
	}
	return values
}

// has reports whether the query has a parameter, even an empty one.
func (q query) has(key string) bool {
	return slices.ContainsFunc(q, func(p param) bool { return p.key == key })
}

// one returns the value of a parameter, or "". It refuses a parameter that occurs twice, because
// the client could mean either value.
func (q query) one(key string) (string, error) {
	found := false
	value := ""
	for _, p := range q {
		if p.key != key {
			continue
		}
		if found {
			return "", paramRefused(key, "may be given only once")
		}
		found, value = true, p.value
	}
	return value, nil
}

const (
	maxReplay = 1 << 30 // more than any history has
	maxTTL    = 1 << 30 // seconds; 34 years
)

// validName reports whether s may be the name of a client. The same characters are allowed as for
// rooms: they need no escaping in URLs, JSON and logs.
func validName(s string) bool {
	_, err := actors.ParseRoom(s)
	return err == nil
}

// queryReader reads several parameters of a query and keeps the first error. Check err before you use
// the results.
type queryReader struct {
	query
	err error
}

// fail records an error, unless there is one already. It ignores nil.
func (q *queryReader) fail(err error) {
	if q.err == nil {
		q.err = err
	}
}

// text returns a parameter that may occur once, or "".
func (q *queryReader) text(key string) string {
	value, err := q.one(key)
	q.fail(err)
	return value
}

// choice returns a parameter that is empty or one of the values. The text want describes them.
func (q *queryReader) choice(key, want string, values ...string) string {
	value := q.text(key)
	if value != "" && !slices.Contains(values, value) {
		q.fail(paramRefused(key, want))
	}
	return value
}

// number returns a parameter that is a whole number from 0 to limit. If it is missing or empty, the
// result is absent.
func (q *queryReader) number(key string, limit, absent int) int {
	text := q.text(key)
	if text == "" {
		return absent
	}
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil || n > uint64(limit) {
		q.fail(paramRefused(key, "is a whole number from 0 to "+strconv.Itoa(limit)))
	}
	return int(n)
}

// client returns the client's id, or "".
func (q *queryReader) client() string {
	client := q.text("client")
	if client != "" && !validName(client) {
		q.fail(errClient)
	}
	return strings.Clone(client)
}

// kind returns the kind of room in the query, or the default kind. The kind may not exist.
func (q query) kind() (string, error) {
	kind, err := q.one("kind")
	switch {
	case err != nil:
		return "", err
	case kind == "" || kind == actors.DefaultKind:
		return actors.DefaultKind, nil
	}
	return strings.Clone(kind), actors.ParseKind(kind)
}

// room returns the room in the query.
func (q query) room() (persistence.RoomKey, error) {
	kind, err := q.kind()
	if err != nil {
		return persistence.RoomKey{}, err
	}
	name, err := q.one("room")
	if err != nil {
		return persistence.RoomKey{}, err
	}
	return roomKey(kind, name)
}

// rooms returns the rooms in the query, at least one.
func (q query) rooms() ([]persistence.RoomKey, error) {
	kind, err := q.kind()
	if err != nil {
		return nil, err
	}
	names := q.all("room")
	if len(names) == 0 {
		names = []string{actors.DefaultRoom}
	}
	if len(names) > maxRooms {
		return nil, errManyRooms
	}
	rooms := make([]persistence.RoomKey, 0, len(names))
	for _, name := range names {
		if strings.HasSuffix(name, "*") {
			return nil, errRoomText.withMessage("A stream can't listen to a pattern: only tokens have those. Name each room, as in room=a&room=b.")
		}
		room, err := roomKey(kind, name)
		if err != nil {
			return nil, err
		}
		if slices.Contains(rooms, room) {
			return nil, errSameRoom
		}
		rooms = append(rooms, room)
	}
	return rooms, nil
}

// roomKey returns the room for a name or any other text; an empty one means the default room. A
// name of 64 hexadecimal digits is an object id, which roomClient.resolve looks up later. The name is
// cloned, because rooms outlive the request.
func roomKey(kind, text string) (persistence.RoomKey, error) {
	name := strings.Clone(text)
	if name == "" {
		name = actors.DefaultRoom
	}
	room, err := actors.ParseRoom(name)
	if err != nil { // no name, but a text
		if text != strings.TrimSpace(text) || strings.ContainsFunc(text, unicode.IsControl) {
			return room, errRoomText
		}
		name = actors.RoomFor(text)
		room, err = actors.ParseRoom(name)
	}
	room.Kind = kind
	if err != nil || !looksLikeID(name) {
		return room, err
	}
	switch err := persistence.CheckObjectID(kind, name); {
	case errors.Is(err, persistence.ErrIDForged):
		return room, errIDForged
	case err != nil:
		return room, errIDForm
	}
	return room, nil
}

// looksLikeID reports whether a room's name has the form of an object id, valid or not.
func looksLikeID(name string) bool {
	return len(name) == 64 && strings.Trim(name, "0123456789abcdefABCDEF") == ""
}
