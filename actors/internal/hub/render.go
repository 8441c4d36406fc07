package hub

import (
	"encoding/json"
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/parlor-sse/parlor/actors/fanout"
	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/persistence"
)

// entry is a message at this node, with its rendered forms. Each framing is rendered once for the
// whole node, when the first stream needs it.
type entry struct {
	hub    *hub
	record persistence.Record
	frames [Tagged + 1]fanout.Chunk
}

// frame returns the message in a framing. The caller holds the hub's lock.
func (e *entry) frame(f Framing) fanout.Chunk {
	if e.frames[f].IsZero() {
		e.frames[f] = fanout.NewChunk(e.render(f))
	}
	return e.frames[f]
}

func (e *entry) render(f Framing) []byte {
	ev := sse.Event{Name: e.record.Event, Data: e.record.Data}
	switch f {
	case Named:
		ev.ID = e.record.Position.String()
	case Plain:
		ev.ID, ev.Name = e.record.Position.String(), ""
	case Tagged:
		ev.Data = tag(e.hub.key.Name, e.record.Position.String(), e.record.Data)
	}
	return sse.AppendEvent(make([]byte, 0, len(ev.Data)+96), ev)
}

// tag wraps data with the room's name and the message's id, if it has one.
func tag(room, id string, data []byte) []byte {
	out := make([]byte, 0, len(data)+len(room)+len(id)+32)
	out = append(out, `{"room":`...)
	out = strconv.AppendQuote(out, room) // the letters of names need no escapes
	if id != "" {
		out = append(out, `,"id":`...)
		out = strconv.AppendQuote(out, id)
	}
	out = append(out, `,"data":`...)
	out = append(out, data...)
	return append(out, '}')
}

// renderTransient renders an event that has no place in the room's order.
func renderTransient(f Framing, room, event string, data []byte) []byte {
	if f == Tagged {
		data = tag(room, "", data)
	}
	if f == Plain {
		event = ""
	}
	return sse.AppendEvent(nil, sse.Event{Name: event, Data: data})
}

// appendGreeting appends what every stream begins with. Clients with the plain framing parse every
// message, so their greeting is a comment.
func appendGreeting(dst []byte, f Framing) []byte {
	if f == Plain {
		return sse.AppendCommentLine(sse.AppendRetry(dst, jitter()), "Connected to SSE stream")
	}
	return sse.AppendEvent(dst, sse.Event{Retry: jitter(), Data: []byte("Connected to SSE stream")})
}

// jitter returns a random reconnection time, so that streams that end together do not come back
// together.
func jitter() time.Duration {
	return time.Second + time.Duration(rand.Int64N(4001))*time.Millisecond
}

// gapData is the data of event gap.
type gapData struct {
	Room   string `json:"room"`
	From   string `json:"from"`
	To     string `json:"to"`
	Lost   uint64 `json:"lost"`
	Reason string `json:"reason"`
}

// resetData is the data of event reset.
type resetData struct {
	Room   string `json:"room"`
	ID     string `json:"id"`
	Reason string `json:"reason"`
}

// appendGap appends event gap. Its id is that of the last lost message, so that a client that
// reconnects right after it is not told about the same gap again. In the tagged framing only
// bookmarks have ids.
func appendGap(dst []byte, f Framing, room string, from, to persistence.Position, reason string) []byte {
	data := mustJSON(gapData{
		Room: room, From: from.String(), To: to.String(), Lost: to.Seq - from.Seq + 1, Reason: reason,
	})
	ev := sse.Event{Name: "gap", ID: to.String(), Data: data}
	if f == Tagged {
		ev.ID = ""
	}
	return sse.AppendEvent(dst, ev)
}

func appendReset(dst []byte, room string, newest persistence.Position, reason string) []byte {
	data := mustJSON(resetData{Room: room, ID: newest.String(), Reason: reason})
	return sse.AppendEvent(dst, sse.Event{Name: "reset", Data: data})
}

// appendUnavailable appends event unavailable, with a reconnection time. It is the last event of a
// stream whose room cannot be reached.
func appendUnavailable(dst []byte, room string) []byte {
	data := mustJSON(struct {
		Room string `json:"room"`
	}{room})
	return sse.AppendEvent(dst, sse.Event{Name: "unavailable", Data: data, Retry: jitter()})
}

// appendBookmark appends an id without data. Clients remember the id, and fire no event.
func appendBookmark(dst []byte, id string) []byte {
	return sse.AppendEvent(dst, sse.Event{ID: id})
}

// mustJSON marshals a struct of strings and numbers, which cannot fail.
func mustJSON(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return b
}

// AppendTime appends a time in unix milliseconds as RFC 3339 in UTC.
func AppendTime(dst []byte, ms int64) []byte {
	return time.UnixMilli(ms).UTC().AppendFormat(dst, "2006-01-02T15:04:05.000Z")
}

// ReconnectHint returns the last bytes of a stream that is closed, but not because of its client.
func ReconnectHint() []byte { return sse.AppendRetry(nil, jitter()) }

// Framing is the form in which a stream gets its events.
type Framing uint8

const (
	Named  Framing = iota // event: and id: lines; the default for one room
	Plain                 // no event: line, so that EventSource's onmessage gets it
	Tagged                // data wrapped with room and id; the default for several rooms
)

// ExpiryNotice returns the event that tells a stream that its token will expire, or that it has
// expired if no time is left. It has nothing to do with a room, so it is the same in all framings.
func ExpiryNotice(end time.Time, left time.Duration) []byte {
	at := string(AppendTime(nil, end.UnixMilli()))
	if left > 0 {
		data := mustJSON(struct {
			ExpiresAt   string `json:"expiresAt"`
			SecondsLeft int    `json:"secondsLeft"`
		}{at, int((left + time.Second - 1) / time.Second)})
		return sse.AppendEvent(nil, sse.Event{Name: "token-expiring", Data: data})
	}
	data := mustJSON(struct {
		ExpiredAt string `json:"expiredAt"`
	}{at})
	return sse.AppendEvent(nil, sse.Event{Name: "token-expired", Data: data, Retry: jitter()})
}

// endedRetry is the reconnection time of a stream that another stream has replaced, or that the
// room has refused. Clients that do not handle these events reconnect only after that time.
const endedRetry = time.Hour

// appendReplaced appends event replaced. It is the last event of a stream whose user has opened
// another one.
func appendReplaced(dst []byte, user, by string) []byte {
	data := mustJSON(struct {
		User string `json:"user"`
		By   string `json:"by"`
	}{user, by})
	return sse.AppendEvent(dst, sse.Event{Name: "replaced", Data: data, Retry: endedRetry})
}

// EventRefused is the last event of a stream that the room's code has refused.
const EventRefused = "refused"

// appendRefused appends event refused.
func appendRefused(dst []byte, room, reason, message string) []byte {
	data := mustJSON(struct {
		Room    string `json:"room"`
		Error   string `json:"error"`
		Message string `json:"message"`
	}{room, reason, message})
	return sse.AppendEvent(dst, sse.Event{Name: EventRefused, Data: data, Retry: endedRetry})
}
