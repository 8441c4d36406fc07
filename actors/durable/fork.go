package durable

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// forkRequest asks a stream whether another one may continue it. The answer says where and how.
type forkRequest struct {
	Fork    string `json:"fork"`          // the id of the fork
	For     string `json:"for,omitempty"` // without Fork: the id of the stream that asks, and has a part of its data here
	Offset  string `json:"offset,omitempty"`
	Sub     int    `json:"sub,omitempty"`
	Type    string `json:"type"`
	Born    int64  `json:"born,omitempty"`
	At      int64  `json:"at,omitempty"`
	Era     int64  `json:"era,omitempty"`    // of the offset at At; 0 for Born
	Stream  string `json:"stream,omitempty"` // the id of the stream that answers
	TTL     *int64 `json:"ttl,omitempty"`
	Expires string `json:"expires,omitempty"`
}

// fork creates a stream that continues another one. The answer waits for that of the other room.
func (b *stream) fork(ctx *actors.Context, s *state, body []byte, w http.ResponseWriter) error {
	from := s.Source
	if err := ctx.Hold(w); err != nil {
		return err
	}
	if err := recordAsked(ctx, from.Room, s.ID); err != nil {
		return err
	}
	request := forkRequest{Fork: s.ID, Offset: from.Offset, Sub: from.Sub, Type: s.Type}
	return actors.Ask(ctx.Room(KindName, from.Room), forkPath, request, func(ctx *actors.Context, a forkRequest, err error) {
		if err = errors.Join(err, forgetAsked(ctx, from.Room, s.ID)); err == nil {
			err = ctx.Storage().Transaction(func(*actors.Storage) error { return b.continueAt(ctx, s, a, body, w) })
		}
		if err != nil { // the other stream may have noted a fork that does not exist
			err = errors.Join(err, releaseLater(ctx, from.Room, s.ID))
		}
		answer(ctx, w, err)
	})
}

// continueAt creates the fork as the answer says, unless there is a stream now.
func (b *stream) continueAt(ctx *actors.Context, s *state, a forkRequest, body []byte, w http.ResponseWriter) error {
	now, err := load(ctx)
	if err != nil {
		return err
	}
	if now != nil { // it was created while this request waited
		return errors.Join(releaseLater(ctx, s.Source.Room, s.ID), confirm(now, s, w))
	}
	s.Born, s.Begin, s.Tail = a.Born, a.At, a.At
	s.Made, s.BeginEra, s.Era = newEra(0), a.Era, a.Era
	if a.At > 0 {
		if err := (part{Room: s.Source.Room, To: a.At, Era: a.Era, Stream: a.Stream}).save(ctx); err != nil {
			return err
		}
	}
	if s.Type == "" {
		s.Type = a.Type
	}
	if s.TTL == nil && s.Expires == "" {
		s.TTL, s.Expires = a.TTL, a.Expires
	}
	return b.begin(ctx, s, body, w)
}

// A room that asks another one to be its source records that first. If it ends before the answer comes,
// an alarm releases the other room, which would otherwise keep its data for this stream forever.

// forkTimeout is how long a room may wait for the answer.
const forkTimeout = time.Minute

func recordAsked(ctx *actors.Context, room, id string) error {
	if err := ctx.Storage().Put(askedPrefix+room+"/"+id, nil); err != nil {
		return err
	}
	return ctx.Storage().Schedule(alarmAsked, time.Now().Add(forkTimeout), 0) // later than for all earlier ones
}

// forgetAsked is called when the answer has come. It returns an error if the other room was released
// already.
func forgetAsked(ctx *actors.Context, room, id string) error {
	n, err := ctx.Storage().Delete(askedPrefix + room + "/" + id)
	if err != nil {
		return err
	}
	if n == 0 {
		return errors.New("the answer came too late")
	}
	others, err := hasKeys(ctx, askedPrefix)
	if err != nil || others {
		return err
	}
	return ctx.Storage().Unschedule(alarmAsked)
}

// releaseAsked releases the rooms that were asked without success.
func releaseAsked(ctx *actors.Context) error {
	asked, err := ctx.Storage().List(actors.ListOptions{Prefix: askedPrefix})
	for _, it := range asked {
		room, id, _ := strings.Cut(strings.TrimPrefix(it.Key, askedPrefix), "/")
		if _, err := ctx.Storage().Delete(it.Key); err != nil {
			return err
		}
		if err := releaseLater(ctx, room, id); err != nil {
			return err
		}
	}
	return err
}

// answer gives an answer that was held back: what was written to it, or the error.
func answer(ctx *actors.Context, w http.ResponseWriter, err error) {
	if err != nil {
		no, ok := errors.AsType[*actors.Refusal](err)
		if !ok {
			no = actors.Refuse(http.StatusServiceUnavailable, "unavailable", "The stream to continue could not be reached.")
		}
		_ = refuse(w, no) // writing to memory does not fail
	}
	if err := ctx.Answer(w); err != nil {
		ctx.Logger().Warn("an answer about a fork could not be given", "err", err)
	}
}

// addFork answers a room that wants to continue this stream, and records it.
func addFork(ctx *actors.Context, s *state, w http.ResponseWriter, b forkRequest) error {
	switch {
	case b.Fork == "" && !s.keepsFor(ctx, b.For):
		return errHole
	case s == nil:
		return errNoStream
	case s.Deleted && b.Fork != "":
		return actors.Refuse(http.StatusConflict, "deleted_stream", "The stream to continue is deleted.")
	case b.Type != "" && mediaType(b.Type) != mediaType(s.Type):
		return actors.Refuse(http.StatusConflict, "other_content_type", "A fork has the content type of the stream that it continues: "+s.Type+".")
	}
	o, err := s.offsetOf(cmp.Or(b.Offset, Now))
	if err != nil {
		return errOffset
	}
	found, ask, err := s.locate(ctx, o)
	switch {
	case err != nil:
		return err
	case found != o:
		return errOffset
	case ask != nil || b.Sub > 0 && o.At < s.Begin:
		return s.askSource(ctx, o, b, w)
	case b.Sub > 0:
		at, err := s.within(ctx, o.At, b.Sub)
		if err != nil {
			return err
		}
		if o, err = s.offsetAt(ctx, at); err != nil {
			return err
		}
	}
	return s.accept(ctx, o, b, w)
}

// askSource asks the room that has the data whether it has the offset, and where a sub-offset leads. Then
// it answers.
func (s *state) askSource(ctx *actors.Context, o Offset, b forkRequest, w http.ResponseWriter) error {
	if err := ctx.Hold(w); err != nil {
		return err
	}
	from, err := partAt(ctx, o.At)
	if err != nil {
		return err
	}
	request := forkRequest{For: s.ID, Offset: o.String(), Sub: b.Sub}
	return actors.Ask(ctx.Room(KindName, from.Room), forkPath, request, func(ctx *actors.Context, a forkRequest, err error) {
		if err == nil && a.At > from.To {
			err = errSub
		}
		if now, e := load(ctx); e != nil || now == nil || now.ID != s.ID || now.Deleted && b.Fork != "" {
			err = errors.Join(err, e, errNoStream)
		}
		if err == nil {
			err = s.accept(ctx, Offset{cmp.Or(a.Era, s.Born), a.At}, b, w)
		}
		answer(ctx, w, err)
	})
}

// accept answers where a fork begins. It records the fork, unless the request has no id of one: see askSource.
func (s *state) accept(ctx *actors.Context, o Offset, b forkRequest, w http.ResponseWriter) error {
	if b.Fork != "" {
		if err := ctx.Storage().Put(forkPrefix+b.Fork, []byte(o.String())); err != nil {
			return err
		}
	}
	return answerJSON(w, http.StatusOK, forkRequest{
		Stream: s.ID, Type: s.Type, Born: s.Born, At: o.At, Era: s.eraField(o.Born), TTL: s.TTL, Expires: s.Expires,
	})
}

var errSub = badHeader(headerForkSub, "goes beyond the append that follows the offset")

// within returns the position that many bytes, or JSON messages, after another one. It has to be in
// the append that begins there.
func (s *state) within(ctx *actors.Context, at int64, sub int) (int64, error) {
	next, err := appendAt(ctx, at)
	if err != nil {
		return 0, err
	}
	if !s.json() {
		if sub > len(next) {
			return 0, errSub
		}
		return at + int64(sub), nil
	}
	d := json.NewDecoder(bytes.NewReader(body(s.Type, next)))
	_, _ = d.Token() // the bracket
	for range sub {
		var skipped json.RawMessage
		if !d.More() || d.Decode(&skipped) != nil {
			return 0, errSub
		}
	}
	return at + d.InputOffset(), nil // without the bracket, but with the comma
}

// appendAt returns the append that begins at a position.
func appendAt(ctx *actors.Context, at int64) (out []byte, err error) {
	err = eachPiece(ctx, at, func(_ int64, mark byte, piece []byte) bool {
		out = append(out, piece...)
		return mark != ends
	})
	return out, err
}
