package durable

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/parlor-sse/parlor/actors"
)

// Headers of the protocol.
const (
	HeaderNext     = "Stream-Next-Offset"
	HeaderClosed   = "Stream-Closed"
	HeaderUpToDate = "Stream-Up-To-Date"
	HeaderCursor   = "Stream-Cursor"

	headerSeq        = "Stream-Seq"
	headerTTL        = "Stream-TTL"
	headerExpires    = "Stream-Expires-At"
	headerForkedFrom = "Stream-Forked-From"
	headerForkOffset = "Stream-Fork-Offset"
	headerForkSub    = "Stream-Fork-Sub-Offset"

	headerProducer         = "Producer-Id"
	headerProducerEpoch    = "Producer-Epoch"
	headerProducerSeq      = "Producer-Seq"
	headerProducerExpected = "Producer-Expected-Seq"
	headerProducerReceived = "Producer-Received-Seq"
)

// Refusals. Clients see the code and the sentence in the body.
var (
	errNoStream    = actors.Refuse(http.StatusNotFound, "unknown_stream", "There is no stream at this path.")
	errGone        = actors.Refuse(http.StatusGone, "deleted_stream", "The stream is deleted. Only forks of it still have its data.")
	errOffset      = actors.Refuse(http.StatusBadRequest, "invalid_offset", "An offset is -1, now, or the Stream-Next-Offset of an earlier answer.")
	errOldOffset   = actors.Refuse(http.StatusGone, "deleted_stream", "The offset belongs to an earlier stream at this path, which was deleted.")
	errHole        = actors.Refuse(http.StatusGone, "data_lost", "The data at this offset is lost.")
	errLostOffset  = actors.Refuse(http.StatusGone, "offset_lost", "The stream has lost its end, and this offset with it.")
	errEmpty       = actors.Refuse(http.StatusBadRequest, "empty_body", "The body is empty. Only a request with Stream-Closed: true may have no body.")
	errNoType      = actors.Refuse(http.StatusBadRequest, "no_content_type", "The header Content-Type is missing. It has to be that of the stream.")
	errJSON        = actors.Refuse(http.StatusBadRequest, "invalid_json", "The body is not JSON in UTF-8.")
	errNoMessage   = actors.Refuse(http.StatusBadRequest, "no_messages", "The array in the body has no messages.")
	errTooLarge    = actors.Refuse(http.StatusRequestEntityTooLarge, "append_too_large", "An append may have at most 8 MiB. Send the data in several requests.")
	errNotUpgraded = actors.Refuse(http.StatusRequestEntityTooLarge, "append_too_large", "An append may have at most 960 KiB until all nodes of the cluster run this release.")
	errChanged     = actors.Refuse(http.StatusPreconditionFailed, "precondition_failed", "The stream does not end where the answer with the ETag in If-Match did.")
	errFull        = actors.Refuse(http.StatusInsufficientStorage, "stream_full", "The stream has reached the largest size that a stream may have.")
	errDiskFull    = actors.Refuse(http.StatusInsufficientStorage, "disk_full", "The server has too little disk space for more data.")
	errTooFast     = actors.Refuse(http.StatusTooManyRequests, "too_fast", "The stream gets data faster than the server can store it. Send it again later.")
	errProducers   = actors.Refuse(http.StatusTooManyRequests, "too_many_producers", "The stream had too many producers in the last days. Use one Producer-Id again, with a higher Producer-Epoch.")
)

func badHeader(name, want string) error {
	return actors.Refuse(http.StatusBadRequest, "invalid_header", "The header "+name+" "+want+".")
}

// closes reports whether a request closes the stream. Values other than true are ignored.
func closes(h http.Header) bool { return strings.EqualFold(h.Get(HeaderClosed), "true") }

// wholeNumber reads digits without a sign and without leading zeros.
func wholeNumber(text string, limit int64) (int64, bool) {
	n, err := strconv.ParseInt(text, 10, 64)
	return n, err == nil && n >= 0 && n <= limit && strconv.FormatInt(n, 10) == text
}

// refuse answers with a refusal and keeps the headers that are set, which an error would not.
func refuse(w http.ResponseWriter, no *actors.Refusal) error {
	return answerJSON(w, no.Status, map[string]any{"success": false, "error": no.Code, "message": no.Message})
}

// conflict answers 409.
func conflict(w http.ResponseWriter, code, message string) error {
	return refuse(w, actors.Refuse(http.StatusConflict, code, message))
}

// Problem is a refused request about a subscription, in the form that the protocol has for that.
type Problem struct {
	Status  int
	Code    string
	Message string
}

// Error implements error.
func (p *Problem) Error() string { return p.Code + ": " + p.Message }

// Body returns the answer for the client.
func (p *Problem) Body() []byte {
	body, _ := json.Marshal(map[string]any{"error": map[string]string{"code": p.Code, "message": p.Message}}) // text can always be converted
	return body
}

// problemOf returns the Problem in an answer.
func problemOf(r actors.Reply) *Problem {
	var body struct {
		Error struct{ Code, Message string }
	}
	_ = json.Unmarshal(r.Body, &body) // without it, the status says enough
	return &Problem{r.Status, body.Error.Code, body.Error.Message}
}

func invalid(format string, args ...any) error {
	return &Problem{http.StatusBadRequest, "INVALID_REQUEST", fmt.Sprintf(format, args...)}
}

// fail answers with a Problem.
func fail(w http.ResponseWriter, status int, code, format string, args ...any) error {
	return (&Problem{status, code, fmt.Sprintf(format, args...)}).answer(w)
}

func (p *Problem) answer(w http.ResponseWriter) error {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(p.Status)
	_, err := w.Write(p.Body())
	return err
}

// ErrNoSubscription is the answer if there is no such subscription, and also to clients that must not
// know of it.
var ErrNoSubscription = &Problem{http.StatusNotFound, "SUBSCRIPTION_NOT_FOUND", "There is no such subscription that you may use."}

// withJSON decodes the body of a request from another room or from Manager, and calls handle with it.
func withJSON[T any](r *http.Request, handle func(T) error) error {
	var q T
	if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
		return err
	}
	return handle(q)
}

func answerJSON(w http.ResponseWriter, status int, v any) error {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	return e.Encode(v)
}

// isGone reports whether another room has answered 404.
func isGone(err error) bool {
	no, ok := errors.AsType[*actors.Refusal](err)
	return ok && no.Status == http.StatusNotFound
}
