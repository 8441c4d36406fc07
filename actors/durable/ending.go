package durable

import (
	"net/http"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// Headers that Parlor adds to the protocol.
const (
	// HeaderEnding says why a stream was closed: stopped, failed or abandoned. One that is done has none.
	HeaderEnding = "Parlor-Stream-Ending"
	// headerCloseAfter is after how many seconds without an append a new stream closes itself.
	headerCloseAfter = "Parlor-Close-After"
)

const (
	endingAbandoned = "abandoned"
	alarmAbandon    = "abandon"
)

// endingOf returns the ending that a request gives to the stream that it closes.
func (b *stream) endingOf(h http.Header) (string, error) {
	switch ending := h.Get(HeaderEnding); {
	case ending == "", ending == "done" && closes(h):
		return "", nil
	case !closes(h) || !slices.Contains([]string{"stopped", "failed"}, ending):
		return "", badHeader(HeaderEnding, "is done, stopped or failed, and needs "+HeaderClosed+": true")
	case !b.Upgraded():
		return "", errHeaderTooNew(HeaderEnding)
	default:
		return ending, nil
	}
}

// closeAfter returns the value of headerCloseAfter, or 0.
func (b *stream) closeAfter(h http.Header) (int64, error) {
	text := h.Get(headerCloseAfter)
	switch seconds, ok := wholeNumber(text, maxTTL); {
	case text == "":
		return 0, nil
	case !ok || seconds == 0:
		return 0, badHeader(headerCloseAfter, "has to be a number of seconds above 0")
	case !b.Upgraded():
		return 0, errHeaderTooNew(headerCloseAfter)
	default:
		return seconds, nil
	}
}

func errHeaderTooNew(name string) error {
	return badHeader(name, "can't be used until all nodes of the cluster run this release")
}

// expectAppend restarts the time after which the stream closes itself.
func (s *state) expectAppend(ctx *actors.Context) error {
	switch {
	case s.CloseAfter == 0:
		return nil
	case s.Closed:
		return ctx.Storage().Unschedule(alarmAbandon)
	}
	return ctx.Storage().Schedule(alarmAbandon, time.Now().Add(time.Duration(s.CloseAfter)*time.Second), 0)
}

// abandon closes a stream whose writer is gone.
func (b *stream) abandon(ctx *actors.Context, s *state) error {
	if s.Closed {
		return nil
	}
	s.Closed, s.Ending = true, endingAbandoned
	if err := b.add(ctx, s, nil); err != nil {
		return err
	}
	return s.save(ctx)
}

// describeClosed sets the headers that say that the stream is closed, if it is.
func (s *state) describeClosed(h http.Header) {
	if s.Closed {
		h.Set(HeaderClosed, "true")
	}
	if s.Ending != "" {
		h.Set(HeaderEnding, s.Ending)
	}
}
