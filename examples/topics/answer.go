package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"mime"
	"net/http"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/httpfront/auth"
)

const typeJSON = "application/json; charset=utf-8"

// write sends a JSON answer.
func write(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", typeJSON)
	w.WriteHeader(status)
	_, _ = w.Write(toJSON(v)) // fails only if the client has disconnected
}

// toJSON marshals a value for which json.Marshal can't fail.
func toJSON(v any) []byte {
	b, _ := marshal(v)
	return b
}

// marshal returns v as JSON without unnecessary escapes.
func marshal(v any) ([]byte, error) {
	var b bytes.Buffer
	enc := json.NewEncoder(&b)
	enc.SetEscapeHTML(false)
	err := enc.Encode(v)
	return bytes.TrimSuffix(b.Bytes(), []byte{'\n'}), err
}

// failureJSON returns the body of an error.
func failureJSON(msg string) []byte {
	return toJSON(struct {
		Success bool   `json:"success"`
		Msg     string `json:"msg"`
	}{false, msg})
}

// fail sends an error.
func fail(w http.ResponseWriter, status int, msg string) {
	write(w, status, json.RawMessage(failureJSON(msg)))
}

// unauthorized returns the status and the message for an invalid user.
func unauthorized(err error) (status int, msg string) {
	if refused, ok := errors.AsType[*auth.Error](err); ok {
		return http.StatusUnauthorized, "Token is not valid: " + refused.Message
	}
	if errors.Is(err, errTwoTokens) {
		return http.StatusBadRequest, err.Error()
	}
	return http.StatusUnauthorized, err.Error()
}

// answer sends a value, or the service's error if there is one.
func answer(w http.ResponseWriter, err error, v any) {
	refusal, refused := errors.AsType[*actors.Refusal](err)
	switch {
	case err == nil:
		write(w, http.StatusOK, v)
	case refused:
		fail(w, refusal.Status, refusal.Message)
	case actors.Retryable(err):
		w.Header().Set("Retry-After", "1")
		fail(w, http.StatusServiceUnavailable, "The service is not available at the moment, try again")
	case errors.Is(err, actors.ErrUnknownOutcome):
		fail(w, http.StatusGatewayTimeout, "It is not known whether the request was carried out")
	default:
		fail(w, http.StatusInternalServerError, "Server error")
	}
}

// read decodes the body of a request, which must be exactly one JSON object. If it returns false,
// it has already answered with an error.
func read(w http.ResponseWriter, r *http.Request, v any, problem string) bool {
	contentType, _, err := mime.ParseMediaType(r.Header.Get("Content-Type"))
	if err != nil || contentType != "application/json" {
		fail(w, http.StatusUnsupportedMediaType, "The Content-Type must be application/json")
		return false
	}
	dec := json.NewDecoder(r.Body)
	if dec.Decode(v) != nil || dec.Decode(new(json.RawMessage)) != io.EOF {
		fail(w, http.StatusBadRequest, problem)
		return false
	}
	return true
}
