package durable

import (
	"mime"
	"net/http"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// What a room stores, by key.
const (
	stateKey       = "state"
	dataPrefix     = "data/"     // and the position, 16 digits
	eraPrefix      = "era/"      // and the position at which it begins, 16 digits
	producerPrefix = "producer/" // and the id
	partPrefix     = "part/"     // and the position, 16 digits, of data that another room has
	forkPrefix     = "fork/"     // and the id of a stream that has a part of its data here
	askedPrefix    = "asked/"    // and ROOM/ID: ROOM was asked to be the source of the fork ID, and has not answered
	releasePrefix  = "release/"  // and ROOM/ID: ROOM still has to forget the fork, or the directory entry, ID
)

// state is what a stream is, without its data.
type state struct {
	ID         string        `json:"id"`                  // of this stream; a later one with the same path has another
	Path       string        `json:"path,omitempty"`      // under which the directory lists it; empty if it does not
	Type       string        `json:"type"`                // media type, as the creator wrote it
	Born       int64         `json:"born"`                // number of the first era; forks have that of their source
	Made       int64         `json:"made,omitempty"`      // of a fork: when it was created, as the number of an era
	Era        int64         `json:"era,omitempty"`       // of the offset at Tail; 0 for Born
	BeginEra   int64         `json:"beginEra,omitempty"`  // of the offset at Begin; 0 for Born
	Of         string        `json:"of,omitempty"`        // of a part: the room of its stream
	Begin      int64         `json:"begin,omitempty"`     // position of the first byte that the room itself has
	Tail       int64         `json:"tail"`                // position of the end
	Moving     []int64       `json:"moving,omitempty"`    // where parts of the first era begin that other rooms may have, and that are still here, too
	MovingTo   []string      `json:"movingTo,omitempty"`  // the rooms of such parts that end in later eras
	Producers  int           `json:"producers,omitempty"` // how many are stored
	Swept      int64         `json:"swept,omitempty"`     // when old producers were last removed, in Unix milliseconds
	Closed     bool          `json:"closed,omitempty"`
	Ending     string        `json:"ending,omitempty"`     // see HeaderEnding
	CloseAfter int64         `json:"closeAfter,omitempty"` // see headerCloseAfter
	Closer     *producerMark `json:"closer,omitempty"`     // request that has closed the stream, if it had a producer
	Seq        string        `json:"seq,omitempty"`        // the last Stream-Seq
	TTL        *int64        `json:"ttl,omitempty"`        // seconds without use after which the stream is deleted
	Expires    string        `json:"expires,omitempty"`
	Used       int64         `json:"used,omitempty"`    // when the stream was used last, in Unix milliseconds, if it has a TTL
	Deleted    bool          `json:"deleted,omitempty"` // only forks still read it
	Trimmed    bool          `json:"trimmed,omitempty"` // the end is removed, because no fork reads it
	Source     *source       `json:"source,omitempty"`  // of a fork
	Notified   int64         `json:"told,omitempty"`    // when its followers were last notified, in Unix milliseconds; 0 if there are none
}

// source says which stream a fork continues, as its creator wrote it.
type source struct {
	Room   string `json:"room"`
	Offset string `json:"offset,omitempty"`
	Sub    int    `json:"sub,omitempty"`
}

// tail returns the offset of the end.
func (s *state) tail() string { return s.tailOffset().String() }

// json reports whether the stream consists of JSON messages.
func (s *state) json() bool { return mediaType(s.Type) == "application/json" }

// end returns when the stream is to be deleted, or the zero time.
func (s *state) end() time.Time {
	switch {
	case s.TTL != nil:
		return time.UnixMilli(s.Used).Add(time.Duration(*s.TTL) * time.Second)
	case s.Expires != "":
		at, _ := time.Parse(time.RFC3339, s.Expires) // checked when the stream was created
		return at
	}
	return time.Time{}
}

// mediaType returns a content type in lower case and without parameters.
func mediaType(contentType string) string {
	if t, _, err := mime.ParseMediaType(contentType); err == nil {
		return t
	}
	t, _, _ := strings.Cut(contentType, ";")
	return strings.ToLower(strings.TrimSpace(t))
}

// load returns the state of the room's stream, or nil if there is none. A stream whose time is over
// is deleted.
func load(ctx *actors.Context) (*state, error) {
	s := new(state)
	if found, err := ctx.Storage().GetJSON(stateKey, s); err != nil || !found {
		return nil, err
	}
	if end := s.end(); !s.Deleted && !end.IsZero() && !time.Now().Before(end) {
		if err := remove(ctx, s); err != nil {
			return nil, err
		}
		if !s.Deleted {
			return nil, nil
		}
	}
	return s, nil
}

// save stores the state, and sets the alarm that deletes the stream.
func (s *state) save(ctx *actors.Context) error {
	if end := s.end(); !end.IsZero() && !s.Deleted {
		if err := ctx.Storage().Schedule(alarmExpire, end, 0); err != nil {
			return err
		}
	}
	return ctx.Storage().PutJSON(stateKey, s)
}

// touch records that the stream is used, which restarts its TTL if it has one. Reading is frequent, so one
// record stands for the next sixteenth of the TTL. A stream may thus live that much longer, but never shorter.
func (s *state) touch(ctx *actors.Context) error {
	now := time.Now().UnixMilli()
	if s.TTL == nil || now <= s.Used {
		return nil
	}
	s.Used = now + *s.TTL*1000/16
	return s.save(ctx)
}

// describe sets the headers that say what the stream is and where it ends.
func (s *state) describe(h http.Header) {
	h.Set("Content-Type", s.Type)
	s.describeEnd(h)
}

func (s *state) describeEnd(h http.Header) {
	h.Set(HeaderNext, s.tail())
	s.describeClosed(h)
}
