package client

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors/sse"
)

var (
	// ErrUnknownOutcome reports that a message may have been published or not. To send it again
	// safely, use the same Publication.Key.
	ErrUnknownOutcome = errors.New("it is not known whether the message was published")

	errURL       = errors.New("the URL of the server does not have the form http://HOST:PORT")
	errNoRoom    = errors.New("there is no room to follow")
	errNotStream = errors.New("the answer is not an event stream")
	errNotParlor = errors.New("this is no Parlor server")
)

// unknownOutcome is an error that is also ErrUnknownOutcome.
type unknownOutcome struct{ error }

func (e unknownOutcome) Error() string        { return e.error.Error() + "; " + ErrUnknownOutcome.Error() }
func (e unknownOutcome) Is(target error) bool { return target == ErrUnknownOutcome }
func (e unknownOutcome) Unwrap() error        { return e.error }

// Error is an answer of the server, or of a proxy before it, with an error status.
type Error struct {
	Status     int           `json:"-"`       // 0 if the code of a room has refused a stream
	Code       string        `json:"error"`   // such as invalid_room; empty if the answer is not from Parlor
	Message    string        `json:"message"` // a sentence; at most 200 bytes if the answer is not from Parlor
	RetryAfter time.Duration `json:"-"`       // how long the server wants the client to wait; may be 0

	outcome string // not_accepted if the message was not published
}

// Error implements error.
func (e *Error) Error() string {
	if e.Status == 0 {
		return fmt.Sprintf("%s (%s)", strings.TrimSuffix(e.Message, "."), e.Code)
	}
	if e.Code != "" {
		return fmt.Sprintf("%s (%d %s)", strings.TrimSuffix(e.Message, "."), e.Status, e.Code)
	}
	text := fmt.Sprintf("the server answered %d %s", e.Status, http.StatusText(e.Status))
	if e.Message != "" {
		text += ": " + e.Message
	}
	return text
}

// readError reads an answer with an error status.
func readError(resp *http.Response) *Error {
	e := &Error{Status: resp.StatusCode}
	if s, err := time.ParseDuration(resp.Header.Get("Retry-After") + "s"); err == nil && s > 0 {
		e.RetryAfter = s
	}
	body, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10))
	var answer struct{ Outcome string }
	if json.Unmarshal(body, e) == nil && json.Unmarshal(body, &answer) == nil && e.Code != "" {
		e.outcome = answer.Outcome
	} else if text := strings.TrimSpace(string(body)); !strings.HasPrefix(text, "<") { // no HTML
		e.Message = strings.ToValidUTF8(text[:min(len(text), 200)], "")
	}
	return e
}

// Temporary reports whether the same request may soon succeed. A status of 500 or more may come from a
// proxy while the server restarts. But some say that the server can't do this, or has no space left.
func Temporary(err error) bool {
	if refused, ok := errors.AsType[*Error](err); ok {
		switch refused.Status {
		case http.StatusRequestTimeout, http.StatusTooManyRequests:
			return true
		case http.StatusNotImplemented, http.StatusHTTPVersionNotSupported, http.StatusInsufficientStorage:
			return false
		}
		return refused.Status >= http.StatusInternalServerError
	}
	for _, permanent := range []error{errURL, errNoRoom, errNotStream, errNotParlor, http.ErrSchemeMismatch, sse.ErrTooLong} {
		if errors.Is(err, permanent) {
			return false
		}
	}
	return !errors.As(err, new(*RedirectError)) && !errors.As(err, new(*tls.CertificateVerificationError)) &&
		!errors.As(err, new(*http.MaxBytesError))
}
