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

	headerSource = "Parlor-Stream-Source" // the room that has the data
	headerFrom   = "Parlor-Stream-From"
	headerTo     = "Parlor-Stream-To"
)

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
	from, err := s.position(r.URL.Query().Get("offset"))
	if err != nil {
		return err
	}
	h := w.Header()
	h.Set("Content-Type", s.Type)
	if from < s.Begin {
		p, err := partAt(ctx, from)
		if err != nil {
			return err
		}
		h.Set(HeaderNext, Offset{s.Born, p.To}.String())
		setRemoteRange(h, p.Room, from, p.To)
		return nil
	}
	out, next, err := data(ctx, from, s.Tail)
	if err != nil {
		return err
	}
	h.Set(HeaderNext, Offset{s.Born, next}.String())
	if next == s.Tail {
		h.Set(HeaderUpToDate, "true")
		if s.Closed {
			h.Set(HeaderClosed, "true")
		}
	}
	_, err = w.Write(out)
	return err
}

// position returns the position of an offset that a client has sent.
func (s *state) position(offset string) (int64, error) {
	switch offset {
	case "", Start:
		return 0, nil
	case Now:
		return s.Tail, nil
	}
	o, ok := parseOffset(offset)
	switch {
	case !ok:
		return 0, errOffset
	case o == Offset{}: // before everything, in any stream
		return 0, nil
	case o.Born != s.Born:
		return 0, errOldOffset
	case o.At > s.Tail:
		return 0, errOffset
	}
	return o.At, nil
}

// setRemoteRange tells a reader which room has the data between two positions.
func setRemoteRange(h http.Header, room string, from, to int64) {
	h.Set(headerSource, room)
	h.Set(headerFrom, strconv.FormatInt(from, 10))
	h.Set(headerTo, strconv.FormatInt(to, 10))
}

// readInherited answers a reader of another stream, which has a part of its data here.
func readInherited(ctx *actors.Context, s *state, w http.ResponseWriter, r *http.Request) error {
	if s == nil {
		return errNoStream
	}
	q := r.URL.Query()
	from, ok1 := wholeNumber(q.Get("from"), s.Tail)
	to, ok2 := wholeNumber(q.Get("to"), s.Tail)
	if !ok1 || !ok2 {
		return errOffset
	}
	if from < s.Begin {
		p, err := partAt(ctx, from)
		if err != nil {
			return err
		}
		setRemoteRange(w.Header(), p.Room, from, min(to, p.To))
		return nil
	}
	out, next, err := data(ctx, from, to)
	if err != nil {
		return err
	}
	w.Header().Set(headerTo, strconv.FormatInt(next, 10))
	_, err = w.Write(out)
	return err
}
