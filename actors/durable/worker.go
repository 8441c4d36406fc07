package durable

import (
	"cmp"
	"io"
	"net/http"
	"strings"

	"github.com/parlor-sse/parlor/actors"
)

// Codes of answers to workers.
const (
	noPending     = "NO_PENDING_WORK"
	invalidOffset = "INVALID_OFFSET"
)

// errAhead is the answer to a worker that has read further than the subscription knows. Either the stream
// is about to tell the subscription, or the offset is wrong.
var errAhead = actors.Refuse(http.StatusConflict, "ahead", "The offset is beyond the end of the stream.")

// claim gives the current wake to a worker.
func (b subscription) claim(ctx *actors.Context, s *record, w http.ResponseWriter, r *http.Request) error {
	var q struct{ Worker string }
	err := decodeBody(r, &q)
	switch {
	case s.hasWebhook():
		return fail(w, http.StatusBadRequest, "INVALID_REQUEST", "Only a subscription of type pull-wake can be claimed.")
	case err != nil || q.Worker == "" || len(q.Worker) > maxID:
		return fail(w, http.StatusBadRequest, "INVALID_REQUEST", `The body has to be {"worker":"NAME"}, with a name of at most %d bytes.`, maxID)
	case s.Holder != "":
		return answerJSON(w, http.StatusConflict, map[string]any{"error": map[string]any{
			"code": "ALREADY_CLAIMED", "message": "Another worker has claimed this wake.", "current_holder": s.Holder, "generation": s.Generation,
		}})
	case s.Wake == "":
		return fail(w, http.StatusConflict, noPending, "Nothing is due.")
	}
	s.Holder = q.Worker
	if err := s.lease(ctx); err != nil {
		return err
	}
	pending, err := s.pendingLinks(ctx)
	if err != nil {
		return err
	}
	if err := s.save(ctx); err != nil {
		return err
	}
	return answerJSON(w, http.StatusOK, map[string]any{
		"wake_id": s.Wake, "generation": s.Generation, "token": s.token(), "streams": pending, "lease_ttl_ms": s.Config.Lease,
	})
}

// progress is what a worker reports.
type progress struct {
	Wake       string `json:"wake_id"`
	Generation int64  `json:"generation"`
	Acks       []struct {
		Stream string `json:"stream"`
		Offset string `json:"offset"`
	} `json:"acks"`
	Done bool `json:"done"`
}

// report answers a worker that says how far it is, or gives its wake back.
func (b subscription) report(ctx *actors.Context, s *record, w http.ResponseWriter, r *http.Request) error {
	var q progress
	err := decodeBody(r, &q)
	generation, valid := s.generationOf(r.Header.Get("Authorization"))
	switch {
	case s.hasWebhook() != (r.URL.Path == CallbackPath):
		return fail(w, http.StatusBadRequest, "INVALID_REQUEST", "The type of this subscription is %s.", s.Config.Type)
	case !valid:
		return fail(w, http.StatusUnauthorized, "TOKEN_INVALID", "The header Authorization has to be Bearer and the token of a wake of this subscription.")
	case err != nil:
		return fail(w, http.StatusBadRequest, "INVALID_REQUEST", "The body is not JSON with wake_id and generation: %v.", err)
	case generation != s.Generation || q.Generation != generation || s.Wake == "" || q.Wake != s.Wake:
		return fail(w, http.StatusConflict, "FENCED", "This wake has ended. A later one has what is still due.")
	}
	if r.URL.Path == ReleasePath {
		w.WriteHeader(http.StatusNoContent)
		_, err := b.end(ctx, s)
		return err
	}
	ahead := false
	for i := range q.Acks {
		a := &q.Acks[i]
		a.Stream = strings.TrimPrefix(a.Stream, "/")
		l, known, err := getLink(ctx, a.Stream)
		if err != nil {
			return err
		}
		if _, ok := parseOffset(a.Offset); !known || !ok || a.Offset < l.Acked {
			return fail(w, http.StatusConflict, invalidOffset, "%q is not an offset of the stream %q after the last one that was acknowledged.", a.Offset, a.Stream)
		}
		ahead = ahead || a.Offset > l.Tail
	}
	if ahead {
		return errAhead
	}
	for _, a := range q.Acks {
		if err := ack(ctx, a.Stream, a.Offset); err != nil {
			return err
		}
	}
	next := false
	if q.Done {
		next, err = b.end(ctx, s)
	} else if err = s.accept(ctx); err == nil {
		if err = s.lease(ctx); err == nil {
			err = s.save(ctx)
		}
	}
	if err != nil {
		return err
	}
	return answerJSON(w, http.StatusOK, map[string]any{"ok": true, "next_wake": next})
}

// ack records that a worker has dealt with everything before an offset.
func ack(ctx *actors.Context, path, offset string) error {
	l, known, err := getLink(ctx, path)
	if err != nil || !known || offset <= l.Acked {
		return err
	}
	l.Acked = offset
	return putLink(ctx, path, l)
}

// decodeBody decodes the JSON that a worker has sent.
func decodeBody(r *http.Request, v any) error {
	body, err := io.ReadAll(r.Body)
	return cmp.Or(err, decodeJSON(body, v))
}
