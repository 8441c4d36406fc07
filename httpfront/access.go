package httpfront

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"github.com/parlor-sse/parlor/httpfront/auth"
	"github.com/parlor-sse/parlor/persistence"
)

// Anonymous says what a client may do without a token.
type Anonymous uint8

const (
	AnonymousNone      Anonymous = iota // use only the public routes
	AnonymousSubscribe                  // subscribe to every room and read it
	AnonymousAll                        // everything
)

// Right says which clients may use a Route. Without Config.Auth, and with AnonymousAll, every
// client may use every route.
type Right uint8

const (
	// Open routes are for all clients. If the client sends a token, it still has to be valid.
	Open Right = iota
	// Authenticated routes need a valid token, whatever it grants.
	Authenticated
	// Everything routes need a token for which Claims.All reports true.
	Everything
)

// authorizer finds out who a client is, and decides what it may do. It never changes.
type authorizer struct {
	verifier  *auth.Verifier // nil: tokens are not used, and anonymous is AnonymousAll
	anonymous Anonymous
	tickets   Tickets // may be nil
	rooms     *roomClient
}

// authenticate verifies the request's token and checks whether the client may use the route. An
// invalid token is refused even where none is needed. A ticket is valid only once, so it is
// redeemed later, when the stream is opened.
func (az *authorizer) authenticate(rq *request, a action) error {
	if az.verifier == nil || a.public {
		return nil
	}
	rq.checksTokens, rq.needs = true, a.needs
	c, err := rq.credentials(a)
	switch {
	case err != nil:
		return err
	case c.ticket != "":
		rq.ticket = c.ticket
		return nil
	case c.token != "":
		if rq.claims, err = az.verifier.Verify(c.token, time.Now()); err != nil {
			return err
		}
	}
	return az.authorizeRoute(rq)
}

// redeem replaces the ticket of a stream's request, if it has one, by the claims of the ticket.
func (az *authorizer) redeem(rq *request) error {
	if rq.ticket == "" {
		return nil
	}
	if az.tickets == nil {
		return errTicket
	}
	ctx, cancel := az.rooms.withTimeout(0)
	defer cancel()
	claims, err := az.tickets.Redeem(ctx, rq.ticket)
	if err != nil {
		return fmt.Errorf("redeem ticket: %w", err)
	}
	if claims == nil {
		return errors.New("redeem ticket: got no claims")
	}
	if err := checkExpiry(claims); err != nil {
		return err
	}
	rq.claims = claims
	return az.authorizeRoute(rq)
}

// authorizeRoute refuses a client that may not use the route.
func (az *authorizer) authorizeRoute(rq *request) error {
	switch {
	case rq.needs == Open, rq.claims == nil && az.anonymous == AnonymousAll:
		return nil
	case rq.claims == nil:
		return errTokenMissing
	case rq.needs == Everything && !rq.claims.All():
		return errForbidden
	}
	return nil
}

// access is what a client wants to do in a room.
type access uint8

const (
	accessSubscribe access = iota // subscribe, and read the room's state
	accessPublish                 // publish
	accessPresence                // see who is subscribed
	accessDelete                  // delete the room
	accessInspect                 // see everything that the room has
)

// allRooms is a pattern and not a valid room name. A client may create rooms if it may publish to
// all rooms.
const allRooms = "*"

// authorize checks that the client has this access to the rooms, and then that their kinds exist
// for clients. It does not look at the rooms themselves, so clients without access cannot find out
// which rooms exist. If the client uses a room's object id, the token must grant that id; the name
// does not matter.
func (az *authorizer) authorize(rq *request, want access, rooms ...persistence.RoomKey) error {
	for _, room := range rooms {
		if !az.grants(rq.claims, want, room) {
			return accessRefused(rq.claims)
		}
	}
	for _, room := range rooms {
		if !az.rooms.Reachable(room.Kind) {
			return az.rooms.unknownKind(room.Kind)
		}
	}
	return nil
}

// grants reports whether the claims allow the access, or without claims, whether anonymous clients
// have it.
func (az *authorizer) grants(c *auth.Claims, want access, room persistence.RoomKey) bool {
	switch {
	case c == nil:
		return az.anonymous == AnonymousAll || az.anonymous == AnonymousSubscribe && want == accessSubscribe
	case want == accessPublish:
		return c.MayPublish(room.Kind, room.Name)
	case want == accessDelete:
		return c.MayDelete(room.Kind, room.Name)
	case want == accessInspect:
		return c.MayInspect(room.Kind, room.Name)
	case want == accessPresence:
		return c.MaySeeSubscribers(room.Kind, room.Name)
	}
	return c.MaySubscribe(room.Kind, room.Name)
}

// accessRefused is the answer to a client without the right. One without a token is asked for it.
func accessRefused(c *auth.Claims) error {
	if c == nil {
		return errTokenMissing
	}
	return errForbidden
}

// authorizeOperator checks a request at the admin address that can read or destroy rooms of all kinds,
// private ones included, such as a backup. So the token has to allow everything. Refusals begin with what.
func (az *authorizer) authorizeOperator(r *http.Request, what string) error {
	if new(http.CrossOriginProtection).Check(r) != nil {
		return errForbidden.withMessage("Web pages must not use the admin address.")
	}
	if az.verifier == nil {
		return nil
	}
	var claims *auth.Claims
	for _, value := range r.Header.Values("Authorization") {
		if isOtherScheme([]byte(value)) {
			continue
		}
		token, err := bearer([]byte(value))
		if err != nil {
			return err
		}
		if claims, err = az.verifier.Verify(token, time.Now()); err != nil {
			return err
		}
	}
	switch {
	case claims == nil && az.anonymous != AnonymousAll:
		return errTokenMissing
	case claims != nil && !claims.Unlimited():
		return errForbidden.withMessage(what + " needs a token that allows everything: parlor token --kind '*' --subscribe '*' --publish '*'.")
	}
	return nil
}

// header returns the headers for the room or program that answers the request. If the server
// verifies tokens, their headers are removed. Parlor-User and Parlor-Client-Address come from the
// server alone.
func (rq *request) header() http.Header {
	header := endToEndHeaders(rq.ctx.Request.Header.RawHeaders())
	delete(header, headerUser)
	delete(header, headerAddress)
	if rq.checksTokens {
		delete(header, fasthttp.HeaderAuthorization)
		delete(header, headerToken)
	}
	if user := rq.user(); user != "" {
		header.Set(headerUser, user)
	}
	if address := rq.address(); address != "" {
		header.Set(headerAddress, address)
	}
	return header
}

// address returns the IP address of the client, or "" if it is unknown.
func (rq *request) address() string {
	if !rq.client.IsValid() {
		return ""
	}
	return rq.client.String()
}

// user returns the subject of the request's token, or "".
func (rq *request) user() string {
	if rq.claims == nil {
		return ""
	}
	return rq.claims.Subject
}

// checkExpiry refuses a stream whose token has expired. Verify still accepts such a token for a
// short time, because clocks differ; the stream would end as soon as it is opened.
func checkExpiry(c *auth.Claims) error {
	if c != nil && !c.Expires.IsZero() && !time.Now().Before(c.Expires) {
		return errTokenExpired
	}
	return nil
}

// credentials has the request's token or its ticket. The strings are valid as long as the request.
type credentials struct{ token, ticket string }

// credentials returns the token or the ticket of a request. Only streams may have them in the
// query, because EventSource can't send headers: URLs end up in logs and histories. A request may
// repeat the same token in several places. An Authorization header with another scheme, such as a
// proxy's, is ignored.
func (rq *request) credentials(a action) (c credentials, err error) {
	h := &rq.ctx.Request.Header
	for _, value := range h.PeekAll(fasthttp.HeaderAuthorization) {
		if isOtherScheme(value) {
			continue
		}
		token, err := bearer(value)
		if err != nil {
			return c, err
		}
		if c.token, err = same(c.token, token); err != nil {
			return c, err
		}
	}
	for _, value := range h.PeekAll(headerToken) {
		if !validToken(string(value)) {
			return c, errTokenMalformed
		}
		if c.token, err = same(c.token, string(value)); err != nil {
			return c, err
		}
	}
	for _, p := range rq.query {
		if !isCredentialParam(p.key) || p.value == "" || a.customCode && !a.stream && !looksLikeToken(p.value) {
			continue
		}
		if !a.stream {
			return c, errTokenInQuery
		}
		if !validToken(p.value) {
			return c, errTokenMalformed
		}
		kept := &c.token
		if p.key == paramTicket {
			kept = &c.ticket
		}
		if *kept, err = same(*kept, p.value); err != nil {
			return c, err
		}
	}
	if c.token != "" && c.ticket != "" {
		return c, errTokenConflict
	}
	return c, nil
}

// isCredentialParam reports whether a query parameter may contain a token or a ticket.
func isCredentialParam(param string) bool { return param == "token" || param == paramTicket }

// paramTicket is the query parameter of a ticket.
const paramTicket = "ticket"

// looksLikeToken reports whether a value has the form of a JSON Web Token. A room's code may use a
// parameter "token" for other values.
func looksLikeToken(value string) bool {
	return strings.HasPrefix(value, "eyJ") && strings.Count(value, ".") == 2
}

// bearer returns the token of an Authorization header.
func bearer(value []byte) (string, error) {
	scheme, token, _ := bytes.Cut(value, []byte{' '})
	text := strings.TrimLeft(string(token), " ")
	if !bytes.EqualFold(scheme, []byte("bearer")) || !validToken(text) {
		return "", errAuthorization
	}
	return text, nil
}

// isOtherScheme reports whether an Authorization header is well-formed and has another scheme than
// Bearer.
func isOtherScheme(value []byte) bool {
	scheme, rest, _ := bytes.Cut(value, []byte{' '})
	return consistsOf(string(scheme), "-") && len(rest) > 0 && !bytes.EqualFold(scheme, []byte("bearer"))
}

// same returns b, unless a is a different value.
func same(a, b string) (string, error) {
	if a != "" && a != b {
		return "", errTokenConflict
	}
	return b, nil
}

// validToken reports whether s has only the characters of a bearer token, so that it is safe in
// logs and headers.
func validToken(s string) bool { return consistsOf(s, "-._~+/=") }

// challenge tells clients that the server wants a bearer token.
const challenge = `Bearer realm="parlor"`

// Refusals of requests without a token, with an invalid one, or without the right.
var (
	errTokenMissing   = refusal{status: 401, code: "token_missing", message: "This request needs a token in the header Authorization: Bearer.", challenge: challenge}
	errAuthorization  = tokenRefused(auth.TokenMalformed, "The Authorization header has to be the word Bearer and a token.")
	errTokenMalformed = tokenRefused(auth.TokenMalformed, "The token has a character that no token has.")
	errTokenInQuery   = tokenRefused("token_in_query", "Only streams may have a token or a ticket in the query. Send the header Authorization: Bearer and the token.")
	errTokenExpired   = tokenRefused(auth.TokenExpired, "The token has expired.")
	errTicket         = tokenRefused("ticket_invalid", "The ticket is unknown, expired or already used. Every stream needs a new ticket.")
	errTokenConflict  = refusal{status: 400, code: "token_conflict", message: "The request has two different tokens."}
	errForbidden      = refusal{status: 403, code: "forbidden", message: "The token does not grant this.", challenge: challenge + `, error="insufficient_scope"`}
)

// tokenRefused is the answer to an invalid token or ticket. Reason and message contain nothing of
// it.
func tokenRefused(reason, message string) refusal {
	return refusal{
		status: 401, code: reason, message: sentence(message),
		challenge: challenge + `, error="invalid_token", error_description="` + quotable(sentence(message)) + `"`,
	}
}

// sentence makes a text begin with a capital letter and end with a full stop.
func sentence(text string) string {
	first, n := utf8.DecodeRuneInString(text)
	text = string(unicode.ToUpper(first)) + text[n:]
	if !strings.HasSuffix(text, ".") {
		text += "."
	}
	return text
}

// quotable removes the characters that an error_description can't have.
func quotable(text string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' || r == '"' || r == '\\' {
			return -1
		}
		return r
	}, text)
}
