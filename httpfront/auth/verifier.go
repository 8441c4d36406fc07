package auth

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/go-json-experiment/json/jsontext"
)

const (
	// MaxKeys is the maximum number of keys of a Verifier, and of a file.
	MaxKeys = 32
	// DefaultLeeway is the default of Config.Leeway.
	DefaultLeeway = 30 * time.Second
	// MaxLeeway is the maximum of Config.Leeway.
	MaxLeeway = time.Hour
)

// Config says which tokens are valid.
type Config struct {
	Keys     []Key         // 1 to MaxKeys; tried in this order
	Issuer   string        // the required iss; "" allows all
	Audience string        // must be in aud; "" allows all
	Leeway   time.Duration // allowed difference of clocks for exp and nbf, at most MaxLeeway; 0 means DefaultLeeway, a negative value none
	Lasting  bool          // also accept tokens without exp, which are valid until the keys change
}

// Verifier verifies tokens. It may be used from any goroutine.
type Verifier struct {
	cfg  Config                // without its Keys
	keys atomic.Pointer[[]Key] // the current keys; the slice never changes
}

// New returns a Verifier, or everything that is wrong with the configuration.
func New(cfg Config) (*Verifier, error) {
	v := new(Verifier)
	err := v.SetKeys(cfg.Keys)
	if cfg.Leeway > MaxLeeway {
		err = errors.Join(err, fmt.Errorf("leeway %s, more than %s", cfg.Leeway, MaxLeeway))
	}
	if err != nil {
		return nil, err
	}
	switch {
	case cfg.Leeway == 0:
		cfg.Leeway = DefaultLeeway
	case cfg.Leeway < 0:
		cfg.Leeway = 0
	}
	v.cfg, v.cfg.Keys = cfg, nil
	return v, nil
}

// SetKeys replaces the keys, 1 to MaxKeys of them. After an error the old keys stay.
func (v *Verifier) SetKeys(keys []Key) error {
	var errs []error
	if len(keys) == 0 || len(keys) > MaxKeys {
		errs = append(errs, fmt.Errorf("%d keys to verify tokens with, not 1 to %d", len(keys), MaxKeys))
	}
	for i, k := range keys {
		if len(k.methods) == 0 {
			errs = append(errs, fmt.Errorf("key %d: %w: it is empty", i, ErrKey))
		}
	}
	if len(errs) > 0 {
		return errors.Join(errs...)
	}
	keys = slices.Clone(keys)
	v.keys.Store(&keys)
	return nil
}

// Verify returns the claims of a token if one of the keys has signed it and it is valid now, else
// an *Error. The signature is checked before the claims, so that forged tokens learn nothing about
// the rules for claims.
//
// If the token has a kid, the keys with this id are tried. If there are none, the keys whose ids
// are only guesses from file names are tried. A token without a kid is tried with all keys. A token
// that contains its own key, or a link to one, is refused.
func (v *Verifier) Verify(token string, now time.Time) (*Claims, error) {
	signed, err := v.open(token)
	if err != nil {
		return nil, err
	}
	body, err := parsePayload(signed)
	if err != nil {
		return nil, err
	}
	if err := v.checkClaims(body, now); err != nil {
		return nil, err
	}
	claims := body.Claims
	sum := sha256.Sum256([]byte(token))
	copy(claims.Token[:], sum[:])
	return &claims, nil
}

// open checks the signature of a token and returns its payload.
func (v *Verifier) open(token string) ([]byte, error) {
	p, err := split(token)
	if err != nil {
		return nil, err
	}
	head, err := parseHeader(p.header)
	if err != nil {
		return nil, err
	}
	keys, err := v.candidates(head)
	if err != nil {
		return nil, err
	}
	body, err := decode(p.payload, "payload")
	if err != nil {
		return nil, err
	}
	signature, err := decode(p.signature, "signature")
	if err != nil {
		return nil, err
	}
	for _, k := range keys {
		if k.method(head.Alg).Verify(p.signed, signature, k.check) == nil {
			return body, nil
		}
	}
	for _, k := range keys {
		secret, ok := k.check.([]byte)
		for _, end := range []string{"\n", "\r\n"} {
			if ok && k.method(head.Alg).Verify(p.signed, signature, slices.Concat(secret, []byte(end))) == nil {
				return nil, refuse(TokenSignature, "the token is signed with the secret and the line end after it in its file: remove the line end when you read the file")
			}
		}
	}
	return nil, refuse(TokenSignature, "the token is not signed by a key that is trusted here")
}

// candidates returns the keys that may have signed a token with this header.
func (v *Verifier) candidates(head header) ([]Key, error) {
	if !slices.Contains(algorithms(), head.Alg) {
		return nil, refuse(TokenAlgorithm, "the token's algorithm is not supported")
	}
	known := false
	var named, guessed []Key
	for _, k := range *v.keys.Load() {
		fits := k.method(head.Alg) != nil
		switch {
		case head.Kid == nil || k.id == *head.Kid && k.id != "":
			known = true
			if fits {
				named = append(named, k)
			}
		case k.guessed && fits:
			guessed = append(guessed, k)
		}
	}
	switch {
	case known && len(named) == 0:
		return nil, refuse(TokenAlgorithm, "the token's algorithm cannot be used with its key")
	case known:
		return named, nil
	case len(guessed) == 0:
		return nil, refuse(TokenKeyUnknown, "the token's kid is not the id of a key that is trusted here")
	}
	return guessed, nil
}

// checkClaims checks the time, the issuer and the audience of a signed token.
func (v *Verifier) checkClaims(p *payload, now time.Time) error {
	switch {
	case p.Expires.IsZero() && !v.cfg.Lasting:
		return refuse(TokenNoExpiry, "the token has no exp")
	case !p.Expires.IsZero() && !now.Before(p.Expires.Add(v.cfg.Leeway)):
		return refuse(TokenExpired, "the token has expired")
	case now.Add(v.cfg.Leeway).Before(p.notBefore):
		return refuse(TokenNotYetValid, "the token is not valid yet")
	case v.cfg.Issuer != "" && p.issuer != v.cfg.Issuer:
		return refuse(TokenIssuer, "the token's iss is not the issuer that is trusted here")
	case v.cfg.Audience != "" && !slices.Contains(p.audience, v.cfg.Audience):
		return refuse(TokenAudience, "the token's aud does not contain the audience of this server")
	}
	return nil
}

// algorithms returns the names of all supported algorithms.
func algorithms() []string {
	return []string{
		"HS256", "HS384", "HS512", "RS256", "RS384", "RS512", "PS256", "PS384", "PS512",
		"ES256", "ES384", "ES512", "EdDSA", "Ed25519",
	}
}

// Error says why a token is refused. It never contains bytes of the token, so it may be logged and
// sent.
type Error struct {
	Reason  string // one of the constants; they never change
	Message string // a sentence for people
}

// Error implements error.
func (e *Error) Error() string { return e.Reason + ": " + e.Message }

// The reasons for which a token is refused.
const (
	TokenTooLong     = "token_too_long"      // more than MaxToken bytes
	TokenMalformed   = "token_malformed"     // the three parts cannot be parsed
	TokenAlgorithm   = "token_algorithm"     // its key cannot be used with this algorithm
	TokenKeyUnknown  = "token_key_unknown"   // the kid is not that of a trusted key
	TokenSignature   = "token_signature"     // not signed by a trusted key
	TokenNoExpiry    = "token_no_expiry"     // without exp
	TokenExpired     = "token_expired"       // after its exp
	TokenNotYetValid = "token_not_yet_valid" // before its nbf
	TokenIssuer      = "token_issuer"        // the iss is wrong
	TokenAudience    = "token_audience"      // the aud is wrong
	TokenClaims      = "token_claims"        // signed, but a claim is invalid
)

// ErrKey reports a key, or a file of keys, that can't be used. Errors that wrap it never contain
// a key.
var ErrKey = errors.New("unusable key")

func refuse(reason, message string) *Error { return &Error{Reason: reason, Message: message} }

// Decode returns the header and the payload of a token, each a JSON object, to show them to
// people. It verifies nothing, so anybody may have written them. If the token's form is wrong,
// the error is an *Error.
func Decode(token string) (header, payload json.RawMessage, err error) {
	p, err := split(token)
	if err != nil {
		return nil, nil, err
	}
	if header, err = decode(p.header, "header"); err != nil {
		return nil, nil, err
	}
	if payload, err = decode(p.payload, "payload"); err != nil {
		return nil, nil, err
	}
	if _, err := decode(p.signature, "signature"); err != nil {
		return nil, nil, err
	}
	for _, part := range []jsontext.Value{jsontext.Value(header), jsontext.Value(payload)} {
		if part.Kind() != '{' || !part.IsValid() {
			return nil, nil, refuse(TokenMalformed, "the token's header or payload is not a valid JSON object, or has a member twice")
		}
	}
	return header, payload, nil
}
