package durable

import (
	"net/http"
	"strconv"

	"github.com/parlor-sse/parlor/actors"
)

// Headers between a stream and package httpfront.
const (
	// HeaderForkedRoom is the room of the stream that Stream-Forked-From names.
	HeaderForkedRoom = "Parlor-Forked-Room"
	// HeaderPath is the path of a new stream. Names of rooms do not have all of a long one.
	HeaderPath = "Parlor-Stream-Path"

	headerID     = "Parlor-Stream-Id"     // state.ID
	headerMade   = "Parlor-Stream-Made"   // state.Made
	headerCheck  = "Parlor-Stream-Check"  // set if the reader has to ask other rooms whether its offset is valid
	headerMore   = "Parlor-Stream-More"   // set if the data ends within an append
	headerSource = "Parlor-Stream-Source" // the room that has the data
	headerFrom   = "Parlor-Stream-From"
	headerTo     = "Parlor-Stream-To"
	headerEra    = "Parlor-Stream-Era" // of the offset at headerTo
)

// locatePath is where readers check an offset. Clients can't reach it.
const locatePath = "/locate"

// head answers HEAD.
func head(s *state, w http.ResponseWriter) error {
	h := w.Header()
	s.describe(h)
	h.Set("Cache-Control", "no-store")
	if s.TTL != nil {
		h.Set(headerTTL, strconv.FormatInt(*s.TTL, 10))
	}
	if s.Expires != "" {
		h.Set(headerExpires, s.Expires)
	}
	w.WriteHeader(http.StatusOK)
	return nil
}

// read answers a reader with the data from an offset on, as it is stored. If another room has it,
// the answer names that instead.
func read(ctx *actors.Context, s *state, w http.ResponseWriter, r *http.Request) error {
	if err := s.touch(ctx); err != nil {
		return err
	}
	o, err := s.offsetOf(r.URL.Query().Get("offset"))
	if err != nil {
		return err
	}
	found, ask, err := s.locate(ctx, o)
	if err != nil {
		return err
	}
	if found != o {
		return errLostOffset
	}
	h := w.Header()
	h.Set("Content-Type", s.Type)
	h.Set(headerID, s.ID)
	if s.TTL != nil {
		h.Set(headerTTL, strconv.FormatInt(*s.TTL, 10))
	}
	if ask != nil {
		h.Set(headerCheck, "true")
	}
	if o.At < s.Begin {
		p, err := partAt(ctx, o.At)
		if err != nil {
			return err
		}
		h.Set(HeaderNext, s.endOf(p).String())
		s.setRemoteRange(h, p, o.At, p.To)
		return nil
	}
	out, next, err := data(ctx, h, o.At, s.Tail)
	if err != nil {
		return err
	}
	if o, err = s.offsetAt(ctx, next); err != nil {
		return err
	}
	h.Set(HeaderNext, o.String())
	if next == s.Tail {
		h.Set(HeaderUpToDate, "true")
		s.describeClosed(h)
	}
	_, err = w.Write(out)
	return err
}

// offsetOf reads an offset that a client has sent. Whether the stream has it is for locate to say.
func (s *state) offsetOf(text string) (Offset, error) {
	switch text {
	case "", Start:
		return Offset{Born: s.Born}, nil
	case Now:
		return s.tailOffset(), nil
	}
	o, ok := parseOffset(text)
	switch {
	case !ok:
		return o, errOffset
	case o == Offset{}: // before everything, in any stream
		return Offset{Born: s.Born}, nil
	case o.Born < s.Born:
		return o, errOldOffset
	}
	return o, nil
}

// setRemoteRange tells a reader that the room of a part has the data between two positions.
func (s *state) setRemoteRange(h http.Header, p part, from, to int64) {
	h.Set(headerID, s.ID)
	h.Set(headerSource, p.Room)
	h.Set(headerFrom, strconv.FormatInt(from, 10))
	h.Set(headerTo, strconv.FormatInt(to, 10))
	if to == p.To { // otherwise the reader has chosen the end, and knows its era
		h.Set(headerEra, strconv.FormatInt(s.endOf(p).Born, 10))
	}
}

// keepsFor reports whether the room keeps data for the stream with this id, which may be empty if it is
// unknown. A room that has lost that record may have other data at the same positions by now.
func (s *state) keepsFor(ctx *actors.Context, id string) bool {
	if s == nil || id == "" {
		return s != nil
	}
	_, ok := ctx.Storage().Get(forkPrefix + id)
	return ok
}

// readInherited answers a reader of another stream, which has a part of its data here.
func readInherited(ctx *actors.Context, s *state, w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	if !s.keepsFor(ctx, q.Get("for")) {
		return errHole
	}
	from, ok1 := wholeNumber(q.Get("from"), s.Tail)
	to, ok2 := wholeNumber(q.Get("to"), s.Tail)
	if !ok1 || !ok2 || from < s.Begin && s.isPart() {
		return errHole
	}
	if from < s.Begin {
		p, err := partAt(ctx, from)
		if err != nil {
			return err
		}
		s.setRemoteRange(w.Header(), p, from, min(to, p.To))
		return nil
	}
	out, next, err := data(ctx, w.Header(), from, to)
	if err != nil {
		return err
	}
	if next == from && from < to {
		return errHole
	}
	o, err := s.offsetAt(ctx, next)
	if err != nil {
		return err
	}
	w.Header().Set(headerTo, strconv.FormatInt(next, 10))
	w.Header().Set(headerEra, strconv.FormatInt(o.Born, 10))
	_, err = w.Write(out)
	return err
}
