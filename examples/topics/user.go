package main

import (
	"cmp"
	"encoding/json"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/httpfront/auth"
)

// user is the user of a token.
type user struct {
	id      string    // 1 to maxUserID bytes without control characters
	admin   bool      // may send events to others
	expires time.Time // when the token expires, or zero
}

const maxUserID = 255 // bytes

// users finds the users of tokens. It is safe for concurrent use.
type users struct{ verifier *auth.Verifier }

// newUsers returns users whose tokens are signed with a secret of at least 32 bytes.
func newUsers(secret string) (*users, error) {
	key, err := auth.Secret("", []byte(secret))
	if err != nil {
		return nil, cli.Usagef("%s must contain a secret of at least 32 bytes: create one with `openssl rand -hex 32`", secretName)
	}
	verifier, err := auth.New(auth.Config{Keys: []auth.Key{key}, Lasting: true})
	if err != nil {
		return nil, err
	}
	return &users{verifier}, nil
}

// of returns the user of a token. Clients may see its errors.
func (u *users) of(token string, now time.Time) (user, error) {
	claims, err := u.verifier.Verify(token, now)
	if err != nil {
		return user{}, err
	}
	// The verifier allows for clocks that differ. But a stream with an expired token would replace
	// the user's stream and end at once.
	if !claims.Expires.IsZero() && !now.Before(claims.Expires) {
		return user{}, errExpired
	}
	found, err := userIn(claims.Payload)
	found.expires = claims.Expires
	return found, err
}

// role has the fields for id and rights, which are at the top or in "user".
type role struct {
	ID    json.RawMessage `json:"id"`
	Role  any             `json:"role"`
	Admin any             `json:"isAdmin"`
}

func (r role) admin() bool { return r.Role == "admin" || r.Admin == true }

// userIn returns the user of a payload. The id is the first valid one of sub, id and user.id.
func userIn(payload []byte) (user, error) {
	var p struct {
		role
		Sub  json.RawMessage `json:"sub"`
		User json.RawMessage `json:"user"`
	}
	if err := json.Unmarshal(payload, &p); err != nil {
		return user{}, errNoUser
	}
	var nested role
	_ = json.Unmarshal(p.User, &nested) // ignore a value that is not an object
	for _, raw := range []json.RawMessage{p.Sub, p.ID, nested.ID} {
		if id := idOf(raw); id != "" {
			return user{id: id, admin: p.admin() || nested.admin()}, nil
		}
	}
	return user{}, errNoUser
}

var wholeNumber = regexp.MustCompile(`^-?[0-9]{1,20}$`)

// idOf returns an id, which is a string or an integer, or "".
func idOf(raw json.RawMessage) string {
	if wholeNumber.Match(raw) {
		return string(raw)
	}
	var text string
	if json.Unmarshal(raw, &text) != nil || !validUserID(text) {
		return ""
	}
	return text
}

// validUserID reports whether a text can be the id of a user.
func validUserID(text string) bool {
	return text != "" && len(text) <= maxUserID && !strings.ContainsFunc(text, unicode.IsControl)
}

// unknownUser is the reason why a request has no valid user. The client gets this text.
type unknownUser string

// Error implements error.
func (u unknownUser) Error() string { return string(u) }

const (
	errNoToken   unknownUser = "No token, authorization denied"
	errURLToken  unknownUser = "Only GET /api/sse/stream accepts a token in the URL: send it in a header"
	errTwoTokens unknownUser = "The request contains different tokens"
	errExpired   unknownUser = "Token is not valid: the token has expired"
	errNoUser    unknownUser = "Token is not valid: it has no sub, id or user.id"
)

const (
	tokenParam  = "token"
	tokenHeader = "X-Auth-Token"
	bearer      = "bearer "
)

// bearerToken returns the token of an Authorization header. It returns "" for other schemes, which
// may belong to a proxy.
func bearerToken(text string) string {
	if len(text) <= len(bearer) || !strings.EqualFold(text[:len(bearer)], bearer) {
		return ""
	}
	return strings.TrimSpace(text[len(bearer):])
}

// ofStream returns the user of a request for a stream. The URL may contain the token, because an
// EventSource can't set headers.
func (u *users) ofStream(query url.Values, header func(string) string, now time.Time) (user, error) {
	var token string
	for _, found := range slices.Concat(query[tokenParam], []string{bearerToken(header("Authorization")), header(tokenHeader)}) {
		if token != "" && found != "" && found != token {
			return user{}, errTwoTokens
		}
		token = cmp.Or(token, found)
	}
	if token == "" {
		return user{}, errNoToken
	}
	return u.of(token, now)
}

// ofRequest returns the user of any other request. The URL must not contain the token, because URLs
// appear in histories and logs.
func (u *users) ofRequest(query url.Values, header func(string) string, now time.Time) (user, error) {
	if query.Has(tokenParam) {
		return user{}, errURLToken
	}
	return u.ofStream(nil, header, now)
}
