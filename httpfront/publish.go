package httpfront

import (
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
	"github.com/valyala/fasthttp"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/object"
	"github.com/parlor-sse/parlor/actors/sse"
)

// broadcast publishes the body to a room, and answers after the commit.
func (a *roomAPI) broadcast(rq *request) error {
	p, err := publication(rq)
	if err != nil {
		return err
	}
	if err := a.auth.authorize(rq, accessPublish, p.Room); err != nil {
		return err
	}
	if err := a.limits.limitSender(rq); err != nil {
		return err
	}
	if p.Body, p.Stamped, err = parseBody(rq.ctx.Request.Body()); err != nil {
		return err
	}
	var ctx context.Context
	if p.Room.Kind == actors.DefaultKind {
		ctx = a.rooms.shared.Context()
	} else if !a.rooms.takesMessages(p.Room.Kind) {
		return errForbidden.withMessage("Clients can't publish to rooms of this kind.")
	} else { // the room has code that looks at the message
		var cancel context.CancelFunc
		ctx, cancel = a.rooms.withTimeout(a.rooms.callLimit(p.Room.Kind))
		defer cancel()
		p.Publisher, p.Address = rq.user(), rq.address()
	}
	if p.Room, err = a.rooms.resolve(ctx, p.Room); err != nil {
		return attemptError{err: err}
	}
	if err := a.limits.limitRoom(p.Room); err != nil {
		return err
	}
	receipt, err := a.rooms.Publish(ctx, p)
	if err != nil {
		return attemptError{err: err, keyed: p.Key != ""}
	}
	rq.answerJSON(appendReceipt(make([]byte, 0, len(receipt.Data)+len(receipt.Answer)+256), p.Room.Name, receipt))
	return nil
}

// publication reads everything except the body from the request. Parsing the body costs the most,
// so it is done after the other checks.
func publication(rq *request) (actors.Publication, error) {
	var p actors.Publication
	h := &rq.ctx.Request.Header
	if !isJSON(string(h.ContentType())) {
		return p, errContentType
	}
	if enc := h.Peek(fasthttp.HeaderContentEncoding); len(enc) > 0 && !strings.EqualFold(string(enc), "identity") {
		return p, errEncoding
	}
	if rq.query.has("client") && rq.query.has("user") {
		return p, paramRefused("user", "can't be given together with client")
	}
	var err error
	if p.Room, err = rq.query.room(); err != nil {
		return p, err
	}
	q := queryReader{query: rq.query}
	p.Event, p.Client, p.User = q.event(), q.client(), q.user()
	if q.err != nil {
		return p, q.err
	}
	p.Key, p.KeyOwner, err = rq.idempotencyKey()
	return p, err
}

// event returns the event name, or "".
func (q *queryReader) event() string {
	name := q.text("event")
	switch {
	case name == "":
	case !sse.ValidName(name):
		q.fail(errEvent)
	case sse.Reserved(name):
		q.fail(errReservedEvent)
	}
	return strings.Clone(name)
}

// user returns the user to whom a message is sent, or "" for all.
func (q *queryReader) user() string {
	user := q.text("user")
	if len(user) > actors.MaxUserLen {
		q.fail(paramRefused("user", "is at most "+strconv.Itoa(actors.MaxUserLen)+" bytes long"))
	}
	return strings.Clone(user)
}

// idempotencyKey returns the header Idempotency-Key, or "", and whose key it is. If the server checks
// tokens, each user is an owner, and all clients without a user are one more.
func (rq *request) idempotencyKey() (key, owner string, err error) {
	values := rq.ctx.Request.Header.PeekAll(headerIdemKey)
	if len(values) == 0 {
		return "", "", nil
	}
	key = string(values[0])
	invisible := func(c rune) bool { return c <= ' ' || c >= 0x7f }
	if len(values) > 1 || key == "" || len(key) > actors.MaxKeyLen || strings.ContainsFunc(key, invisible) {
		return "", "", errKey
	}
	if rq.checksTokens {
		owner = "user " + rq.user()
	}
	return key, owner, nil
}

// appendReceipt appends the answer to a publish. The id is null for a message to certain clients,
// which is not part of the room's history, and for one that the room's code dropped.
func appendReceipt(dst []byte, room string, r actors.Receipt) []byte {
	dst = append(dst, `{"success":true,"message":"Broadcast received successfully","data":`...)
	dst = appendJSON(dst, r.Data)
	dst = append(dst, `,"id":`...)
	if r.ID.Seq == 0 || r.Dropped {
		dst = append(dst, "null"...)
	} else {
		dst = append(dst, '"')
		dst = r.ID.Append(dst)
		dst = append(dst, '"')
	}
	dst = append(dst, `,"room":`...)
	dst = appendString(dst, room)
	dst = append(dst, `,"durability":`...)
	dst = appendString(dst, r.Durability)
	dst = append(dst, `,"replicas":"`...)
	dst = strconv.AppendInt(dst, int64(r.Copies), 10)
	dst = append(dst, '/')
	dst = strconv.AppendInt(dst, int64(r.Of), 10)
	dst = append(dst, `","subscribers":`...)
	dst = strconv.AppendInt(dst, int64(r.Subscribers), 10)
	dst = append(dst, `,"duplicate":`...)
	dst = strconv.AppendBool(dst, r.Duplicate)
	if r.Dropped {
		dst = append(dst, `,"dropped":true`...)
	}
	if r.Answer != nil {
		dst = appendJSON(append(dst, `,"answer":`...), r.Answer)
	}
	return append(dst, '}')
}

// appendJSON appends a JSON value, or null for an empty one.
func appendJSON(dst, value []byte) []byte {
	if len(value) == 0 {
		return append(dst, "null"...)
	}
	return append(dst, value...)
}

// appendString appends s as a JSON string. Bytes that are not UTF-8 become U+FFFD.
func appendString(dst []byte, s string) []byte {
	dst, _ = jsontext.AppendQuote(dst, s)
	return dst
}

// parseBody checks that a body is a JSON object, and copies it out of fasthttp's buffer.
func parseBody(src []byte) (body []byte, stamped bool, err error) {
	body, stamped, err = object.Parse(src)
	if why, ok := errors.AsType[object.Malformed](err); ok {
		err = jsonRefused(string(why))
	}
	return body, stamped, err
}

// isJSON reports whether a Content-Type is application/json or ends with +json, such as
// application/cloudevents+json.
func isJSON(contentType string) bool {
	mediaType, _, _ := strings.Cut(contentType, ";")
	mediaType = strings.ToLower(strings.TrimSpace(mediaType))
	return mediaType == typeJSON || strings.HasSuffix(mediaType, "+json")
}
