package auth

import (
	"encoding/base64"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// MaxToken is the maximum length of a token, in bytes. Longer ones are refused without reading
// them.
const MaxToken = 8 << 10

// parts are the three parts of a token, still in base64.
type parts struct {
	header, payload, signature string
	signed                     string // header and payload, which the signature is for
}

// split splits a token. It allows only the characters of base64url and two dots. Go's base64
// ignores line ends, so without this check the same token could be written in many ways.
func split(token string) (parts, error) {
	if len(token) > MaxToken {
		return parts{}, refuse(TokenTooLong, "the token is longer than 8 KiB")
	}
	if strings.ContainsFunc(token, func(r rune) bool { return r != '.' && notBase64URL(r) }) {
		return parts{}, refuse(TokenMalformed, "the token has a character that no token has")
	}
	header, rest, ok1 := strings.Cut(token, ".")
	payload, signature, ok2 := strings.Cut(rest, ".")
	if !ok1 || !ok2 || strings.Contains(signature, ".") {
		return parts{}, refuse(TokenMalformed, "the token does not have three parts")
	}
	return parts{header, payload, signature, token[:len(header)+1+len(payload)]}, nil
}

func notBase64URL(r rune) bool {
	return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '-' && r != '_'
}

// base64URL allows only one spelling of each value: no padding, and unused bits are zero.
var base64URL = base64.RawURLEncoding.Strict()

// decode decodes a part of a token. The name is for the error.
func decode(part, name string) ([]byte, error) {
	b, err := base64URL.DecodeString(part)
	if err != nil {
		return nil, refuse(TokenMalformed, "the token's "+name+" is not base64url")
	}
	return b, nil
}

// header is the header of a token.
type header struct {
	Alg string  `json:"alg"`
	Kid *string `json:"kid"`

	// A token with one of these is refused, whatever the value is. With the first four the
	// token would choose its own key. The others change how the token has to be read.
	JKU  jsontext.Value `json:"jku"`
	JWK  jsontext.Value `json:"jwk"`
	X5U  jsontext.Value `json:"x5u"`
	X5C  jsontext.Value `json:"x5c"`
	Crit jsontext.Value `json:"crit"`
	B64  jsontext.Value `json:"b64"`
	Zip  jsontext.Value `json:"zip"`
	Enc  jsontext.Value `json:"enc"`
}

// parseHeader parses the header, and refuses extensions.
func parseHeader(part string) (h header, err error) {
	b, err := decode(part, "header")
	if err != nil {
		return h, err
	}
	// Unlike encoding/json, this package refuses a member that occurs twice or in another case.
	// Otherwise two programs could read the same token differently.
	err = json.Unmarshal(b, &h)
	if e, ok := errors.AsType[*json.SemanticError](err); ok && (e.JSONPointer == "/alg" || e.JSONPointer == "/kid") {
		return h, refuse(TokenMalformed, "the "+string(e.JSONPointer[1:])+" in the token's header has to be a string")
	}
	if err != nil || jsontext.Value(b).Kind() != '{' {
		return h, refuse(TokenMalformed, "the token's header is not a valid JSON object")
	}
	switch {
	case h.JKU != nil || h.JWK != nil || h.X5U != nil || h.X5C != nil:
		return h, refuse(TokenKeyUnknown, "the token contains its own key, or a link to it")
	case h.Crit != nil || h.B64 != nil || h.Zip != nil || h.Enc != nil:
		return h, refuse(TokenMalformed, "the token's header asks for an extension that is not supported")
	}
	return h, nil
}

const (
	// maxSubject is the maximum length of a subject, in bytes.
	maxSubject = 255
	// maxSeconds is the end of the year 9999, the last one that time.Time can encode.
	maxSeconds = 253402300799
)

// payload has the claims of a token, and those that only the Verifier needs.
type payload struct {
	Claims
	issuer    string
	audience  []string
	notBefore time.Time // may be zero
}

// parsePayload parses a payload, and refuses one that is invalid or ambiguous. The result keeps
// raw.
func parsePayload(raw []byte) (*payload, error) {
	var fields struct {
		Subject   string         `json:"sub"`
		Issuer    string         `json:"iss"`
		Audience  jsontext.Value `json:"aud"`
		Expires   jsontext.Value `json:"exp"`
		NotBefore jsontext.Value `json:"nbf"`
		Grants    Grants         `json:"parlor"`
	}
	if err := json.Unmarshal(raw, &fields); err != nil || jsontext.Value(raw).Kind() != '{' {
		return nil, refuse(TokenClaims, wrongClaims(err))
	}
	grants := fields.Grants
	p := &payload{issuer: fields.Issuer, Claims: Claims{
		Subject: fields.Subject, Payload: raw,
		Subscribe: grants.Subscribe, Publish: grants.Publish, Kinds: grants.Kinds, Presence: grants.Presence, Delete: grants.Delete,
		Inspect: grants.Inspect,
	}}
	var ok bool
	if p.Expires, ok = date(fields.Expires); !ok {
		return nil, refuse(TokenClaims, "the token's exp "+notDate(fields.Expires))
	}
	if p.notBefore, ok = date(fields.NotBefore); !ok {
		return nil, refuse(TokenClaims, "the token's nbf "+notDate(fields.NotBefore))
	}
	if p.audience, ok = audience(fields.Audience); !ok {
		return nil, refuse(TokenClaims, "the token's aud is neither a string nor a list of strings")
	}
	if len(p.Subject) > maxSubject || strings.ContainsFunc(p.Subject, unicode.IsControl) {
		return nil, refuse(TokenClaims, "the token's sub is longer than 255 bytes or has control characters")
	}
	if mistake := grants.check(); mistake != "" {
		return nil, refuse(TokenClaims, mistake)
	}
	return p, nil
}

// wrongClaims says why a payload can't be parsed: which claim has the wrong type, or what is wrong
// with the JSON. It never contains names of other claims.
func wrongClaims(err error) string {
	if e, ok := errors.AsType[*json.SemanticError](err); ok {
		at := strings.Split(strings.TrimPrefix(string(e.JSONPointer), "/"), "/")
		for name, should := range claimTypes {
			if path := strings.Split(name, "."); len(at) >= len(path) && slices.Equal(at[:len(path)], path) {
				return "the token's " + name + " has to be " + should
			}
		}
		if at[0] == "parlor" {
			return `the token's parlor has to be an object such as {"subscribe":["lobby"]}`
		}
	}
	if errors.Is(err, jsontext.ErrDuplicateName) {
		return "the token has a claim twice"
	}
	return "the token's claims are not a JSON object"
}

// claimTypes says which type a claim must have.
var claimTypes = map[string]string{
	"sub":              "a string",
	"iss":              "a string",
	"parlor.subscribe": `a list of strings such as ["lobby"]`,
	"parlor.publish":   `a list of strings such as ["lobby"]`,
	"parlor.inspect":   `a list of strings such as ["lobby"]`,
	"parlor.delete":    `a list of strings such as ["lobby"]`,
	"parlor.kinds":     `a list of strings such as ["room"]`,
	"parlor.presence":  "true or false",
}

// date parses a number of seconds since 1970 and drops the fraction. A missing date is the zero
// time.
func date(v jsontext.Value) (t time.Time, ok bool) {
	switch v.Kind() {
	case 0, 'n':
		return time.Time{}, true
	case '0':
		seconds, err := strconv.ParseFloat(string(v), 64)
		if err != nil || math.Signbit(seconds) || seconds > maxSeconds {
			return time.Time{}, false
		}
		return time.Unix(int64(seconds), 0).UTC(), true
	}
	return time.Time{}, false
}

// notDate says why date refuses a value. Programs in JavaScript often write milliseconds.
func notDate(v jsontext.Value) string {
	if n, err := strconv.ParseFloat(string(v), 64); err == nil && n > maxSeconds {
		return "is not a time: it has to be in seconds since 1970, and not in milliseconds"
	}
	return "is not a time: it has to be a number, of seconds since 1970"
}

// audience parses a string or a list of strings.
func audience(v jsontext.Value) (list []string, ok bool) {
	switch v.Kind() {
	case 0, 'n':
		return nil, true
	case '"':
		list = make([]string, 1)
		return list, json.Unmarshal(v, &list[0]) == nil
	case '[':
		return list, json.Unmarshal(v, &list) == nil
	}
	return nil, false
}
