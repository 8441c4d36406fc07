package httpfront

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/httpfront/auth"
)

// refusal is an answer other than success. The code is for programs and metrics, the message for
// people. Neither repeats anything from the request, except for names that are no secrets.
type refusal struct {
	status     int
	code       string
	message    string
	outcome    string // notAccepted or unknown, for a publish or call; empty for other requests
	retryAfter int    // seconds; 0 for no Retry-After
	allow      string // methods, for 405
	challenge  string // WWW-Authenticate, for 401 and 403
	close      bool   // close the connection, because its next request might be misread

	// state is true if the refusal depends on the room's state. Then the answer also says
	// whether to try again, and whether the room is overloaded.
	state      bool
	retryable  bool
	overloaded bool

	// ofBehaviour is true if the room's code chose the error code. Metrics count all of these
	// together, since there may be any number of them.
	ofBehaviour bool
}

func (r refusal) Error() string { return r.code }

// withMessage returns the refusal with another message.
func (r refusal) withMessage(message string) refusal {
	r.message = message
	return r
}

// reason returns the label of the refusal in metrics.
func (r refusal) reason() string {
	if r.ofBehaviour {
		return "behaviour"
	}
	return r.code
}

// json returns the body of the answer.
func (r refusal) json() []byte {
	body := append(make([]byte, 0, 160), `{"success":false,"error":`...)
	body = append(appendString(body, r.code), `,"message":`...)
	body = appendString(body, r.message)
	if r.outcome != "" {
		body = appendString(append(body, `,"outcome":`...), r.outcome)
	}
	if r.state {
		body = strconv.AppendBool(append(body, `,"retryable":`...), r.retryable)
		body = strconv.AppendBool(append(body, `,"overloaded":`...), r.overloaded)
	}
	return append(body, '}')
}

// What happened to a publish or a call that failed.
const (
	notAccepted = "not_accepted" // it had no effect and will have none
	unknown     = "unknown"      // it takes effect once or never
)

// Refusals that depend on the request alone.
var (
	errMalformed     = refusal{status: 400, code: "bad_request", message: "The request is not well-formed HTTP.", close: true}
	errFraming       = refusal{status: 400, code: "ambiguous_length", message: "The request has both Content-Length and Transfer-Encoding. Send only one of them.", close: true}
	errTarget        = refusal{status: 400, code: "invalid_target", message: "The request target is neither a path nor an http URL.", close: true}
	errQuery         = refusal{status: 400, code: "invalid_query", message: "The query is not well-formed: escapes are %XX, text is UTF-8."}
	errManyParams    = refusal{status: 400, code: "too_many_parameters", message: fmt.Sprintf("A query has at most %d parameters.", maxParams)}
	errRoom          = refusal{status: 400, code: "invalid_room", message: "A room name is 1 to 128 of the characters A-Z a-z 0-9 . _ : ~ @ -."}
	errRoomText      = refusal{status: 400, code: "invalid_room", message: "The name of a room has no control characters, such as line ends, and no white space at its beginning or end."}
	errManyRooms     = refusal{status: 400, code: "too_many_rooms", message: fmt.Sprintf("A stream carries at most %d rooms.", maxRooms)}
	errSameRoom      = refusal{status: 400, code: "duplicate_room", message: "The query names the same room twice."}
	errOneRoom       = refusal{status: 400, code: "one_room_only", message: "Several rooms on one stream need format=tagged."}
	errClient        = paramRefused("client", "is 1 to 128 of the characters A-Z a-z 0-9 . _ : ~ @ -")
	errEvent         = refusal{status: 400, code: "invalid_event", message: "An event name is 1 to 64 of the characters A-Z a-z 0-9 . _ : ~ @ -."}
	errReservedEvent = refusal{status: 400, code: "reserved_event", message: "The event name is one that only the server itself sends."}
	errKey           = refusal{status: 400, code: "invalid_idempotency_key", message: "Idempotency-Key is given once, with 1 to 255 visible ASCII characters."}
	errPath          = refusal{status: 400, code: "invalid_path", message: "The path is not well-formed: escapes are %XX, text is UTF-8."}
	errBadKind       = refusal{status: 400, code: "invalid_kind", message: "A kind is 1 to 64 of the characters A-Z a-z 0-9 . _ : ~ @ -."}
	errIDForm        = refusal{status: 400, code: "invalid_object_id", message: "An object id is 64 lower-case hexadecimal digits."}
	errIDForged      = refusal{status: 400, code: "invalid_object_id", message: "The object id is not valid for this kind."}
	errRoomBody      = refusal{status: 400, code: "unexpected_body", message: "To create a room, send no body or an empty JSON object."}
	errCall          = refusal{status: 400, code: "invalid_call", message: "The room does not accept this request."}
	errNotFound      = refusal{status: 404, code: "not_found", message: "There is nothing at this path."}
	errKind          = refusal{status: 404, code: "unknown_kind", message: "There is no such kind of room."}
	errNoObject      = refusal{status: 404, code: "unknown_object_id", message: "No room has this object id."}
	errNoFetch       = refusal{status: 404, code: "no_fetch", message: "Rooms of this kind answer no requests. The parameter kind names a kind that has code for them."}
	errAccept        = refusal{status: 406, code: "not_acceptable", message: "The answer is text/event-stream, which the Accept header excludes."}
	errTimeout       = refusal{status: 408, code: "timeout", message: "The request did not arrive in time.", close: true}
	errTargetSize    = refusal{status: 414, code: "target_too_long", message: fmt.Sprintf("The path and query are longer than %d bytes, the limit for requests to a room.", actors.MaxTarget)}
	errContentType   = refusal{status: 415, code: "unsupported_media_type", message: "The body has to be JSON, and the header Content-Type: application/json has to say so."}
	errEncoding      = refusal{status: 415, code: "unsupported_encoding", message: "The body has to be sent without Content-Encoding."}
	errExpect        = refusal{status: 417, code: "expectation_failed", message: "The header Expect may only be 100-continue.", close: true}
	errHost          = refusal{status: 421, code: "misdirected_request", message: "This server does not answer for that host.", close: true}
	errHeaderSize    = refusal{status: 431, code: "head_too_large", message: fmt.Sprintf("A request to a room may have at most %d header lines, with %s together.", maxCallHeaders, byteSize(actors.MaxHeader)), close: true}
	errMethod        = refusal{status: 501, code: "unknown_method", message: "The server does not know this method. Methods are written in capital letters."}
	errVersion       = refusal{status: 505, code: "http_version", message: "This server speaks HTTP/1.1 and HTTP/1.0.", close: true}
)

// Refusals that depend on the server's state.
var (
	errStreamsIP    = refusal{status: 429, code: "too_many_streams", message: "Too many streams are open from this address.", retryAfter: 30}
	errStreamsToken = refusal{status: 429, code: "too_many_streams_of_token", message: "Too many streams are open with this token.", retryAfter: 30}
	errStreamsRoom  = refusal{status: 429, code: "too_many_streams_in_room", message: "Too many streams of this room are open on this node.", retryAfter: 30}
	errRate         = refusal{status: 429, code: "rate_limited", message: "Requests arrive faster than the rate limit allows."}
	errStreamsTotal = refusal{status: 503, code: "full", message: "This node has reached its limit of streams.", retryAfter: 1}
	errNotReady     = refusal{status: 503, code: "not_ready", message: "This node accepts no new work at the moment.", retryAfter: 1}
	errInternal     = refusal{status: 500, code: "internal", message: "The server failed to answer.", close: true}
)

// methodRefused is the answer to a wrong method for a known path.
func methodRefused(allow string) refusal {
	return refusal{status: 405, code: "method_not_allowed", message: "This path allows the methods " + allow + ".", allow: allow}
}

// paramRefused says what value one of Parlor's query parameters has to have.
func paramRefused(name, want string) refusal {
	return refusal{status: 400, code: "invalid_parameter", message: "The parameter " + name + " " + want + "."}
}

// jsonRefused says what is wrong with a body.
func jsonRefused(why string) refusal {
	return refusal{status: 400, code: "invalid_json", message: `The body has to be one JSON object, such as {"message":"Hello"}: ` + why + "."}
}

// bodyTooLarge is the answer to a body of more than limit bytes.
func bodyTooLarge(limit int) refusal {
	return refusal{status: 413, code: "body_too_large", message: "The body is larger than the " + byteSize(limit) + " that this path allows.", close: true}
}

// messageTooLarge is the answer to a message of more than limit bytes.
func messageTooLarge(limit int) refusal {
	return refusal{
		status: 413, code: "message_too_large",
		message: fmt.Sprintf("A message may have at most %d bytes, without the white space between its values. The server's --max-message sets this limit.", limit),
	}
}

// byteSize formats a number of bytes.
func byteSize(n int) string {
	switch {
	case n%(1<<20) == 0:
		return strconv.Itoa(n>>20) + " MiB"
	case n%(1<<10) == 0:
		return strconv.Itoa(n>>10) + " KiB"
	}
	return strconv.Itoa(n) + " bytes"
}

// Refusals that depend on the room's state.
var (
	errUnavailable = refusal{status: 503, code: "unavailable", message: "The room cannot be reached at the moment.", retryAfter: 1}
	errNotStarted  = refusal{status: 503, code: "start_failed", message: "The room did not start.", retryAfter: 1}
	errOverloaded  = refusal{status: 503, code: "overloaded", message: "The room is overloaded: too many messages wait for it.", retryAfter: 1}
	errDraining    = refusal{status: 503, code: "draining", message: "This node is about to stop.", retryAfter: 1}
	errConflict    = refusal{status: 409, code: "idempotency_conflict", message: "The Idempotency-Key was used before with another body."}
	errKeysUsedUp  = refusal{status: 429, code: "idempotency_keys_exhausted", message: "The room has stored as many Idempotency-Keys as it can.", retryAfter: 60}
	errFailed      = refusal{status: 500, code: "behaviour_failed", message: "The room's code failed. It changed and sent nothing."}
	errAnswerSize  = refusal{status: 500, code: "answer_too_large", message: "The room's answer is too large. The request changed and sent nothing."}
	errDamaged     = refusal{status: 500, code: "storage_damaged", message: "The room's stored data is damaged on the only disk that has it."}
	errOutcome     = refusal{
		status: 504, code: "outcome_unknown", outcome: unknown,
		message: "The room did not answer in time, so it is not known whether the message was published. It is never published twice.",
	}
	errCallOutcome = refusal{
		status: 504, code: "outcome_unknown", outcome: unknown,
		message: "The room did not answer in time, so it is not known whether the request had an effect. It never takes effect twice.",
	}
	errHandlerAnswer = refusal{status: 500, code: "answer_too_large", message: "The program's answer is larger than the server may send."}
	errBadAnswer     = refusal{status: 500, code: "invalid_answer", message: "The program's answer is not valid HTTP."}
)

// attemptError is a failure of Rooms.Publish or Rooms.Call. Its answer also says whether the
// request may still take effect.
type attemptError struct {
	err   error
	call  bool
	keyed bool // the request had an Idempotency-Key, so that it can be repeated safely
}

func (e attemptError) Error() string {
	if e.call {
		return "call: " + e.err.Error()
	}
	return "publish: " + e.err.Error()
}

func (e attemptError) Unwrap() error { return e.err }

// refusalOf returns the answer for an error. An unexpected error becomes errInternal and is worth
// logging.
func refusalOf(err error) refusal {
	if attempt, ok := errors.AsType[attemptError](err); ok {
		return attempt.refusal()
	}
	var token *auth.Error
	r, ok := refusalOfRooms(err)
	switch {
	case ok:
		r.state = false
	case errors.As(err, &token):
		r = tokenRefused(token.Reason, token.Message)
	case errors.As(err, &r):
	case isTimeout(err):
		r = errUnavailable
	default:
		r = errInternal
	}
	return r
}

// refusal also says whether the request took effect, and whether to repeat it.
func (e attemptError) refusal() refusal {
	outcome := errOutcome
	if e.call {
		outcome = errCallOutcome
	}
	r, ok := refusalOfRooms(e.err)
	switch {
	case errors.Is(e.err, actors.ErrUnknownOutcome), !ok && isTimeout(e.err):
		r = outcome
		r.state, r.retryable = true, e.keyed && !errors.Is(e.err, actors.ErrAnswerLost)
	case !ok && !errors.As(e.err, &r):
		r = errInternal
		r.outcome = unknown
	case r.state && r.status >= 500:
		r.outcome = notAccepted
	}
	return r
}

// isTimeout reports whether err means that the server stopped waiting for a result.
func isTimeout(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) || errors.Is(err, ErrServerClosed)
}

// refusalOfRooms returns the answer for an error of package actors.
func refusalOfRooms(err error) (refusal, bool) {
	if own, ok := errors.AsType[*actors.Refusal](err); ok {
		return refusalOfBehaviour(own), true
	}
	if missing, ok := errors.AsType[*actors.MissingKindError](err); ok {
		return kindMissing(missing.Kind), true
	}
	if large, ok := errors.AsType[*actors.TooLargeError](err); ok {
		return messageTooLarge(large.Limit), true
	}
	if errors.Is(err, actors.ErrTooLarge) { // from a program's own Rooms
		return messageTooLarge(actors.MaxBroadcast), true
	}
	for _, known := range []struct {
		err   error
		r     *refusal
		state bool
	}{
		{actors.ErrUnknownOutcome, &errOutcome, true},
		{actors.ErrKeyConflict, &errConflict, true},
		{actors.ErrKeysExhausted, &errKeysUsedUp, true},
		{actors.ErrOverloaded, &errOverloaded, true},
		{actors.ErrUnavailable, &errUnavailable, true},
		{actors.ErrNotStarted, &errNotStarted, true},
		{actors.ErrDraining, &errDraining, true},
		{actors.ErrFailed, &errFailed, true},
		{actors.ErrAnswerSize, &errAnswerSize, true},
		{actors.ErrTorn, &errDamaged, true},
		{actors.ErrBadRoom, &errRoom, false},
		{actors.ErrBadKind, &errBadKind, false},
		{actors.ErrNoKind, &errKind, false},
		{actors.ErrNoObject, &errNoObject, false},
		{actors.ErrNoFetch, &errNoFetch, false},
		{actors.ErrBadCall, &errCall, false},
	} {
		if errors.Is(err, known.err) {
			r := *known.r
			r.state, r.retryable, r.overloaded = known.state, actors.Retryable(err), actors.Overloaded(err)
			return r, true
		}
	}
	return refusal{}, false
}

// kindMissing is the answer for a kind that only some of the nodes know.
func kindMissing(kind string) refusal {
	return refusal{
		status: 503, code: "kind_missing", retryAfter: 5, state: true, retryable: true,
		message: "Some nodes of the cluster do not know the kind " + kind + " yet, as happens during an update. Try again later.",
	}
}

// refusalOfBehaviour returns the answer that a room's or a program's code has chosen. If it is not
// a valid refusal, the code has failed.
func refusalOfBehaviour(own *actors.Refusal) refusal {
	if own.Status < 400 || own.Status > 599 || own.Code == "" {
		r := errFailed
		r.state = true
		return r
	}
	return refusal{status: own.Status, code: own.Code, message: own.Message, ofBehaviour: true}
}
