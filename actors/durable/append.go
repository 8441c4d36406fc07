package durable

import (
	"errors"
	"net/http"
	"time"
	"unicode/utf8"

	"github.com/parlor-sse/parlor/actors"
)

// append answers POST, which appends to the stream, closes it, or both.
func (b *stream) append(ctx *actors.Context, s *state, w http.ResponseWriter, r *http.Request) error {
	body, err := b.bodyOf(r)
	if err != nil {
		return err
	}
	from, err := producerOf(r.Header)
	if err != nil {
		return err
	}
	ending, err := b.endingOf(r.Header)
	if err != nil {
		return err
	}
	closing := closes(r.Header)
	switch {
	case len(body) == 0 && !closing:
		return errEmpty
	case s.Closed:
		return s.refuseClosed(from, len(body) == 0 && closing, w)
	}
	var data []byte
	if len(body) > 0 {
		switch contentType := r.Header.Get("Content-Type"); {
		case contentType == "":
			return errNoType
		case mediaType(contentType) != mediaType(s.Type):
			s.describe(w.Header())
			return conflict(w, "other_content_type", "The stream has the content type "+s.Type+".")
		}
		var messages int
		if data, messages, err = contents(s, body); err != nil {
			return err
		}
		if messages == 0 {
			return errNoMessage
		}
	}
	status := http.StatusNoContent
	if from != nil {
		accepted, err := b.checkProducer(ctx, s, from, w)
		if !accepted || err != nil {
			return err
		}
		if len(body) > 0 {
			status = http.StatusOK
		}
	}
	if len(data) > 0 {
		switch {
		case s.Tail+int64(len(data)) > b.MaxBytes:
			return errFull
		case b.DiskFull():
			return errDiskFull
		case s.Tail-s.Begin > maxBehind*b.PartBytes:
			w.Header().Set("Retry-After", "1")
			return refuse(w, errTooFast) // no error is returned, so that Fetch goes on to move data away
		}
	}
	if seq := r.Header.Get(headerSeq); seq != "" {
		if !utf8.ValidString(seq) { // the state could not keep it byte for byte
			return badHeader(headerSeq, "has to be ASCII or UTF-8")
		}
		if seq <= s.Seq {
			return conflict(w, "stream_seq", "Stream-Seq has to be greater than that of the last append.")
		}
		s.Seq = seq
	}
	if from != nil { // only now is it certain that the request is accepted
		if err := s.remember(ctx, from); err != nil {
			return err
		}
		from.describe(w.Header(), from.Seq)
	}
	if closing {
		s.Closed, s.Closer, s.Ending = true, from, ending
	}
	if err := b.add(ctx, s, data); err != nil {
		return err
	}
	if err := errors.Join(s.expectAppend(ctx), s.saveAsUsed(ctx)); err != nil {
		return err
	}
	s.answer(w, status)
	return nil
}

// saveAsUsed saves the state, and restarts the TTL if the stream has one.
func (s *state) saveAsUsed(ctx *actors.Context) error {
	if s.TTL != nil {
		s.Used = max(s.Used, time.Now().UnixMilli())
	}
	return s.save(ctx)
}

// answer says where the stream ends now.
func (s *state) answer(w http.ResponseWriter, status int) {
	s.describeEnd(w.Header())
	w.WriteHeader(status)
}

// refuseClosed answers an append to a closed stream. The request that has closed it, and others
// without a producer that only want to close it, succeed again.
func (s *state) refuseClosed(from *producerMark, closeOnly bool, w http.ResponseWriter) error {
	same := from != nil && s.Closer != nil && *from == *s.Closer
	if same {
		from.describe(w.Header(), from.Seq)
	}
	if same || closeOnly && from == nil {
		s.answer(w, http.StatusNoContent)
		return nil
	}
	s.describeEnd(w.Header())
	return conflict(w, "stream_closed", "The stream is closed.")
}
