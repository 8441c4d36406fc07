package durable

import (
	"crypto/rand"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// create answers PUT, which creates a stream unless the path has one already.
func (b *stream) create(ctx *actors.Context, s *state, w http.ResponseWriter, r *http.Request) error {
	wanted, err := wantedState(r.Header)
	if err != nil {
		return err
	}
	if wanted.Ending, err = b.endingOf(r.Header); err != nil {
		return err
	}
	if wanted.CloseAfter, err = b.closeAfter(r.Header); err != nil {
		return err
	}
	body, err := b.bodyOf(r)
	if err != nil {
		return err
	}
	if wanted.Source == nil && wanted.Type == "" {
		wanted.Type = "application/octet-stream"
	}
	if s != nil {
		return confirm(s, wanted, w)
	}
	if b.DiskFull() {
		return errDiskFull
	}
	wanted.Path = pathOf(ctx, r)
	if wanted.Source != nil {
		return b.fork(ctx, wanted, body, w)
	}
	return b.begin(ctx, wanted, body, w)
}

// pathOf returns the path of the room's stream, or "" if it is unknown or too long for the directory.
func pathOf(ctx *actors.Context, r *http.Request) string {
	path := r.Header.Get(HeaderPath)
	if path == "" && !strings.Contains(ctx.Name(), "~.") { // then the name has all of it: see actors.RoomFor
		path, _ = url.PathUnescape(strings.ReplaceAll(ctx.Name(), "~", "%"))
	}
	if len(path) > MaxPath {
		return ""
	}
	return path
}

// begin stores a new stream and answers.
func (b *stream) begin(ctx *actors.Context, s *state, body []byte, w http.ResponseWriter) error {
	s.Used = time.Now().UnixMilli()
	if s.Born == 0 {
		s.Born = newEra(0)
		b.era = ownEra{s.ID, s.Born}
	}
	if err := s.addFollowers(ctx, nil); err != nil {
		return err
	}
	if len(body) > 0 {
		data, _, err := contents(s, body)
		if err != nil {
			return err
		}
		if err := b.add(ctx, s, data); err != nil {
			return err
		}
	}
	if err := errors.Join(s.expectAppend(ctx), s.save(ctx)); err != nil {
		return err
	}
	if err := s.register(ctx); err != nil {
		return err
	}
	s.describe(w.Header())
	w.WriteHeader(http.StatusCreated)
	return nil
}

// wantedState reads from the headers of PUT which stream the client wants.
func wantedState(h http.Header) (*state, error) {
	s := &state{ID: rand.Text(), Type: h.Get("Content-Type"), Closed: closes(h)}
	ttl, expires := h.Values(headerTTL), h.Values(headerExpires)
	if len(ttl) > 0 && len(expires) > 0 {
		return nil, badHeader(headerTTL, "can't be used together with "+headerExpires)
	}
	if len(ttl) > 0 {
		seconds, ok := wholeNumber(ttl[0], maxTTL)
		if !ok {
			return nil, badHeader(headerTTL, "has to be a number of seconds, without a sign and without leading zeros")
		}
		s.TTL = &seconds
	}
	if len(expires) > 0 {
		if _, err := time.Parse(time.RFC3339, expires[0]); err != nil {
			return nil, badHeader(headerExpires, "has to be a time such as 2030-01-02T15:04:05Z")
		}
		s.Expires = expires[0]
	}
	if from := h.Get(headerForkedFrom); from != "" {
		s.Source = &source{Room: h.Get(HeaderForkedRoom), Offset: h.Get(headerForkOffset)}
		if sub := h.Get(headerForkSub); sub != "" {
			n, ok := wholeNumber(sub, MaxAppend)
			if !ok {
				return nil, badHeader(headerForkSub, "has to be a number, without a sign and without leading zeros")
			}
			s.Source.Sub = int(n)
		}
	} else if h.Get(headerForkOffset) != "" || h.Get(headerForkSub) != "" {
		return nil, badHeader(headerForkedFrom, "is missing")
	}
	return s, nil
}

// maxTTL is the longest Stream-TTL, in seconds: a hundred years.
const maxTTL = 100 * 366 * 24 * 3600

// confirm answers PUT for a stream that exists: with 200 if it is what the client wants.
func confirm(s, wanted *state, w http.ResponseWriter) error {
	if s.Deleted {
		return conflict(w, "deleted_stream", "The stream at this path is deleted, but forks still need its data.")
	}
	same := s.Closed == wanted.Closed && s.CloseAfter == wanted.CloseAfter && (wanted.Source == nil) == (s.Source == nil)
	if wanted.Source == nil {
		same = same && mediaType(s.Type) == mediaType(wanted.Type) &&
			sameTTL(s.TTL, wanted.TTL) && sameTime(s.Expires, wanted.Expires)
	} else if same { // what the client leaves out comes from the source
		same = s.Source.Room == wanted.Source.Room && s.Source.Offset == wanted.Source.Offset && s.Source.Sub == wanted.Source.Sub &&
			(wanted.Type == "" || mediaType(s.Type) == mediaType(wanted.Type)) &&
			(wanted.TTL == nil || sameTTL(s.TTL, wanted.TTL)) && (wanted.Expires == "" || sameTime(s.Expires, wanted.Expires))
	}
	s.describe(w.Header())
	if !same {
		return conflict(w, "other_stream", "There is another stream at this path, with another type, end or source, or one of both is closed.")
	}
	w.WriteHeader(http.StatusOK)
	return nil
}

func sameTTL(a, b *int64) bool { return a == nil && b == nil || a != nil && b != nil && *a == *b }

func sameTime(a, b string) bool {
	at, _ := time.Parse(time.RFC3339, a)
	bt, _ := time.Parse(time.RFC3339, b)
	return at.Equal(bt)
}
