package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"math/rand/v2"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors/sse"
)

const (
	// defaultRetry is the longest pause after a stream that did not say when to come back.
	defaultRetry = 3 * time.Second
	// Bounds of a pause, whatever the server says. A stream that was replaced by another one of the
	// same user is told to wait for an hour.
	minRetry = 100 * time.Millisecond
	maxRetry = time.Hour
	// maxBackoff is the longest time that failed attempts add to a pause.
	maxBackoff = 30 * time.Second
	// firstSilence is the time without a byte after which a connection counts as broken. Servers send a
	// heartbeat every 15 seconds, by default.
	firstSilence = time.Minute
)

// Subscription says which rooms to follow, and how.
type Subscription struct {
	Rooms []string // names, or any other texts; at most 100
	Kind  string   // kind of the rooms; empty for the server's default
	// LastEventID is that of the last message that the program has seen, also before a restart.
	// Without it the sequence begins with all messages that the rooms keep.
	LastEventID string
	// Parameters has other parameters of GET /connect, such as replay, client and presence.
	Parameters url.Values
	// Notices adds what the server sends by itself: updates, which the code of a room may make, and
	// events about the token and the stream. The client adds the event connected whenever it has
	// opened a stream. An id that comes without a message is a Message without Event and Data.
	Notices bool
}

// Message is a message of a room.
type Message struct {
	Room  string          // as in Subscription.Rooms, unless that is too long for the name of a room
	ID    string          // empty for a message that the room does not keep
	Event string          // broadcast, unless the publisher has named another
	Data  json.RawMessage // a JSON object, unless code of your own sends something else
	// LastEventID is what Subscription needs to continue after this message. With several rooms, some
	// messages may then come again.
	LastEventID string
}

// GapError reports that messages are missing: they are older than what the room keeps, or the
// program was too slow for them.
type GapError struct {
	Room   string `json:"room"`
	From   string `json:"from"` // the first message that is missing; empty if the server can't know
	To     string `json:"to"`   // the last one; the newest message of the room if the server can't know
	Lost   uint64 `json:"lost"` // how many are missing; 0 if the server can't know
	Reason string `json:"reason"`
}

// Error implements error.
func (e *GapError) Error() string {
	if e.Lost == 0 {
		return fmt.Sprintf("messages of room %s may be missing (%s)", e.Room, e.Reason)
	}
	return fmt.Sprintf("%d messages of room %s are missing (%s)", e.Lost, e.Room, e.Reason)
}

// Follow returns the messages of one or several rooms: those that the rooms keep, and then new ones
// as they come. See Subscribe.
func (c *Client) Follow(ctx context.Context, rooms ...string) iter.Seq2[Message, error] {
	return c.Subscribe(ctx, Subscription{Rooms: rooms})
}

// Subscribe returns the messages of the rooms, in the order of each room and each of them once. The
// sequence ends when ctx does, without an error. When the stream breaks, the client connects again
// after the time that the server has asked for, and continues after the last message. If that fails,
// it tries again after random pauses, which grow to half a minute.
//
// With a *GapError the sequence goes on; the message is then the server's event gap or reset. Any
// other error is the last: the server refuses the subscription, or Retry has given up.
func (c *Client) Subscribe(ctx context.Context, s Subscription) iter.Seq2[Message, error] {
	return func(yield func(Message, error) bool) {
		f := &follower{client: c, Subscription: s, newest: make(map[string]position), silence: firstSilence}
		f.yield = func(m Message, err error) {
			f.ended = f.ended || !yield(m, err)
		}
		if err := f.run(ctx); err != nil && ctx.Err() == nil && !f.ended {
			yield(Message{}, err)
		}
	}
}

// follower follows rooms over one connection after the other.
type follower struct {
	client *Client
	Subscription
	yield func(Message, error)
	ended bool // the program wants no more; yield must not be called again

	retry    time.Duration // the server's last retry time; 0 if there was none
	failures int           // attempts since the last event
	silence  time.Duration // after which a connection counts as broken
	notice   string        // the last event, if the server sent it by itself
	refusal  *Error        // what the last event says, if it is event refused
	// newest is the newest message of each room on a tagged stream, whose last event id comes
	// after the messages, so that some may come again on the next connection.
	newest map[string]position
}

// run returns an error that is not temporary, or nil if the program has ended the sequence.
func (f *follower) run(ctx context.Context) error {
	if len(f.Rooms) == 0 {
		return errNoRoom
	}
	for {
		err := f.stream(ctx)
		if f.ended {
			return nil
		}
		if ctx.Err() != nil || !Temporary(err) {
			return err
		}
		if err := f.client.wait(ctx, err, f.pause(err)); err != nil {
			return err
		}
	}
}

// pause returns how long to wait after an error. The server's time differs from stream to stream,
// so that not all clients come back at once. Where it is missing or not enough, a random time is added.
func (f *follower) pause(err error) time.Duration {
	pause := f.retry
	if pause == 0 {
		pause = rand.N(defaultRetry)
	}
	if f.failures > 0 {
		pause += rand.N(min(maxBackoff, time.Second<<min(f.failures, 10)))
	}
	f.failures++
	if refused, ok := errors.AsType[*Error](err); ok {
		pause = max(pause, refused.RetryAfter)
	}
	return min(max(pause, minRetry), maxRetry)
}

// stream opens a connection and reads it to its end. It returns why the connection ended.
func (f *follower) stream(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	query := url.Values{"room": f.Rooms}
	maps.Copy(query, f.Parameters)
	if f.Kind != "" {
		query.Set("kind", f.Kind)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "/connect?"+query.Encode(), nil)
	if err != nil {
		return err
	}
	req.Header.Set("Accept", "text/event-stream")
	req.Header.Set("Cache-Control", "no-store")
	if f.LastEventID != "" {
		req.Header.Set("Last-Event-ID", f.LastEventID)
	}
	resp, err := f.client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return readError(resp)
	}
	if kind, _, _ := mime.ParseMediaType(resp.Header.Get("Content-Type")); kind != "text/event-stream" {
		return fmt.Errorf("%w but %q", errNotStream, resp.Header.Get("Content-Type"))
	}
	if f.Notices {
		f.yield(Message{Room: f.room(), Event: "connected", LastEventID: f.LastEventID}, nil)
	}
	if f.ended {
		return nil
	}
	silence := fmt.Errorf("the server was silent for %v", f.silence)
	timer := time.AfterFunc(f.silence, func() { cancel(silence) })
	defer timer.Stop()
	err = f.read(timeoutReader{resp.Body, timer, f.silence})
	if context.Cause(ctx) == silence {
		err = silence
		f.silence *= 2 // the server may have longer pauses between its heartbeats
	}
	return err
}

// timeoutReader is the body of a stream. Only the time of reading counts as silence, and not that of the
// program between two events.
type timeoutReader struct {
	io.Reader
	timer *time.Timer
	limit time.Duration
}

func (w timeoutReader) Read(p []byte) (int, error) {
	w.timer.Reset(w.limit)
	defer w.timer.Stop()
	return w.Reader.Read(p)
}

// read reads a stream to its end.
func (f *follower) read(body io.Reader) error {
	d := sse.NewDecoder(body, sse.Options{LastEventID: f.LastEventID, Bookmark: func(id string) {
		if f.Notices && !f.ended {
			f.yield(Message{Room: f.room(), ID: id, LastEventID: id}, nil)
		}
	}})
	for {
		e, err := d.Next()
		f.LastEventID = d.LastEventID()
		if retry, ok := d.Retry(); ok {
			f.retry = max(retry, minRetry)
		}
		switch {
		case f.ended:
			return nil
		case err != nil && f.refusal != nil: // only the last event counts: the room's code may send an event with this name, too
			return f.refusal
		case errors.Is(err, io.EOF) && f.notice != "":
			return fmt.Errorf("the server ended the stream: %s", f.notice)
		case errors.Is(err, io.EOF):
			return errors.New("the server ended the stream")
		case err != nil:
			return fmt.Errorf("the stream broke: %w", err)
		}
		f.failures, f.notice, f.refusal = 0, "", nil
		if f.event(e); f.ended {
			return nil
		}
	}
}

// room returns the room of events that do not name theirs.
func (f *follower) room() string {
	if len(f.Rooms) == 1 {
		return f.Rooms[0]
	}
	return ""
}

// greeting is the data of the first event of a stream.
const greeting = "Connected to SSE stream"

// event passes an event on.
func (f *follower) event(e sse.Event) {
	m := Message{Room: f.room(), ID: e.ID, Event: cmp.Or(e.Name, "message"), Data: bytes.Clone(e.Data), LastEventID: f.LastEventID}
	if f.tagged() {
		f.untag(&m)
	}
	if m.Event == "refused" && m.ID == "" {
		f.refusal = &Error{}
		_ = json.Unmarshal(e.Data, f.refusal) // what can't be parsed stays empty
	}
	switch {
	case m.Event == "heartbeat", e.Name == "" && e.ID == "" && string(e.Data) == greeting:
		return
	case m.Event == "gap", m.Event == "reset":
		f.gap(m)
		return
	case isNotice(m.Event):
		f.notice = m.Event
		if !f.Notices {
			return
		}
	case f.tagged():
		if at, ok := parsePosition(m.ID); ok {
			if !at.after(f.newest[m.Room]) {
				return
			}
			f.newest[m.Room] = at
		}
	}
	f.yield(m, nil)
}

// isNotice reports whether programs get an event only if they ask for notices. That holds for the
// events of the server, except for three that programs always get.
func isNotice(event string) bool {
	return sse.Reserved(event) && event != "presence" && event != "erased" && event != "refused"
}

// tagged reports whether messages have their room and id in their data, as on streams of several
// rooms.
func (f *follower) tagged() bool {
	return len(f.Rooms) > 1 || f.Parameters.Get("format") == "tagged"
}

// untag takes the room and the id of a message out of its data.
func (f *follower) untag(m *Message) {
	var tag struct {
		Room, ID string
		Data     json.RawMessage
	}
	if json.Unmarshal(m.Data, &tag) != nil || tag.Room == "" {
		return
	}
	m.Room = tag.Room
	// The server escapes texts that are not valid names: "Team 7" is Team~207.
	if text, err := url.PathUnescape(strings.ReplaceAll(tag.Room, "~", "%")); err == nil && slices.Contains(f.Rooms, text) {
		m.Room = text
	}
	if len(tag.Data) > 0 {
		m.ID, m.Data = tag.ID, tag.Data
	}
}

// gap passes on that messages are missing.
func (f *follower) gap(m Message) {
	var notice struct {
		GapError
		ID string `json:"id"`
	}
	_ = json.Unmarshal(m.Data, &notice) // what can't be parsed stays empty
	gap := &notice.GapError
	gap.Room = m.Room
	if m.Event == "reset" {
		gap.To = notice.ID
		delete(f.newest, gap.Room) // the ids may begin again
	} else if to, ok := parsePosition(gap.To); ok && f.tagged() {
		if !to.after(f.newest[gap.Room]) {
			return // this gap was reported before
		}
		f.newest[gap.Room] = to
	}
	f.yield(m, gap)
}

// position is the place of a message in its room, which its id says.
type position struct{ epoch, seq uint64 }

func parsePosition(id string) (at position, ok bool) {
	epoch, seq, _ := strings.Cut(id, "-")
	var err1, err2 error
	at.epoch, err1 = strconv.ParseUint(epoch, 10, 64)
	at.seq, err2 = strconv.ParseUint(seq, 10, 64)
	return at, err1 == nil && err2 == nil
}

// after reports whether a message came later than another of its room.
func (p position) after(q position) bool { return p.seq > q.seq || p.epoch > q.epoch }
