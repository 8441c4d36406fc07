package auth

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"fmt"
	"slices"

	"github.com/golang-jwt/jwt/v5"

	"github.com/parlor-sse/parlor/cluster/secretfile"
)

const (
	minSecret  = 32      // bytes of an HMAC secret
	maxSecret  = 4 << 10 // bytes of an HMAC secret
	minRSABits = 2048
	maxRSABits = 8192 // with a larger key each forged token would cost milliseconds
)

// Key verifies tokens. It can also sign them if it is a secret or a private key. It is used only
// with its own algorithms, whatever a token says. It may be copied and used from any goroutine.
// Package fmt prints a description without the secret.
type Key struct {
	id      string
	named   bool                // the id comes from a JSON Web Key, and not from the file's name
	guessed bool                // the id is a guess, so the key is also tried for tokens with another kid
	family  string              // the type of the key, for people
	methods []jwt.SigningMethod // the algorithms of the key; the first one signs
	check   any                 // the key for Verify of the methods
	sign    any                 // the key for Sign of the methods; nil if it can't sign
}

// Secret returns an HMAC key for HS256, HS384 and HS512; it signs with HS256. The secret has 32
// bytes to 4 KiB and should be random, because everybody who knows it can sign tokens. RFC 7518
// wants 48 and 64 bytes for HS384 and HS512. Fewer are allowed, since they are no weaker than with
// HS256.
//
// A public key, or another text that secretfile.Form recognises, is not a secret: ErrKey. If id is
// empty, the key verifies only tokens without a kid.
func Secret(id string, secret []byte) (Key, error) {
	switch {
	case len(secret) < minSecret:
		return Key{}, fmt.Errorf("%w: a secret of %d bytes, fewer than %d", ErrKey, len(secret), minSecret)
	case len(secret) > maxSecret:
		return Key{}, fmt.Errorf("%w: a secret of %d bytes, more than %d", ErrKey, len(secret), maxSecret)
	}
	if form := secretfile.Form(secret); form != "" {
		return Key{}, fmt.Errorf("%w: %w: it is %s", ErrKey, secretfile.ErrNotSecret, form)
	}
	secret = bytes.Clone(secret)
	return Key{
		id:      id,
		family:  "HMAC",
		methods: []jwt.SigningMethod{jwt.SigningMethodHS256, jwt.SigningMethodHS384, jwt.SigningMethodHS512},
		check:   secret,
		sign:    secret,
	}, nil
}

// fromPublic returns the Key for a public key of a package in crypto.
func fromPublic(id string, key any) (Key, error) {
	switch key := key.(type) {
	case *rsa.PublicKey:
		if bits := key.N.BitLen(); bits < minRSABits || bits > maxRSABits {
			return Key{}, fmt.Errorf("%w: an RSA key of %d bits, not %d to %d", ErrKey, bits, minRSABits, maxRSABits)
		}
		return Key{id: id, family: "RSA", check: key, methods: []jwt.SigningMethod{
			jwt.SigningMethodRS256, jwt.SigningMethodRS384, jwt.SigningMethodRS512,
			jwt.SigningMethodPS256, jwt.SigningMethodPS384, jwt.SigningMethodPS512,
		}}, nil
	case *ecdsa.PublicKey:
		curve := key.Curve.Params().Name
		for _, m := range []*jwt.SigningMethodECDSA{jwt.SigningMethodES256, jwt.SigningMethodES384, jwt.SigningMethodES512} {
			if curve == fmt.Sprintf("P-%d", m.CurveBits) {
				return Key{id: id, family: "EC " + curve, check: key, methods: []jwt.SigningMethod{m}}, nil
			}
		}
		return Key{}, fmt.Errorf("%w: curve %s, not P-256, P-384 or P-521", ErrKey, curve)
	case ed25519.PublicKey:
		return Key{id: id, family: "Ed25519", check: key, methods: []jwt.SigningMethod{jwt.SigningMethodEdDSA}}, nil
	}
	return Key{}, fmt.Errorf("%w: not an RSA, EC or Ed25519 key", ErrKey)
}

// fromPrivate returns the Key for a private key of a package in crypto.
func fromPrivate(id string, key any) (Key, error) {
	signer, ok := key.(crypto.Signer)
	if !ok {
		return Key{}, fmt.Errorf("%w: not an RSA, EC or Ed25519 key", ErrKey)
	}
	k, err := fromPublic(id, signer.Public())
	k.sign = key
	return k, err
}

// ID returns the kid that tokens have if this key signed them, or "".
func (k Key) ID() string { return k.id }

// CanSign reports whether the key is a secret or a private key.
func (k Key) CanSign() bool { return k.sign != nil }

// Algorithms returns the names of the key's algorithms, as in the alg of a token. The key signs
// with the first one.
func (k Key) Algorithms() []string {
	var names []string
	for _, m := range k.methods {
		names = append(names, m.Alg())
	}
	return names
}

// Format implements fmt.Formatter, so that no verb prints a secret.
func (k Key) Format(s fmt.State, _ rune) { fmt.Fprintf(s, "%s key %q", k.family, k.id) }

// method returns the algorithm with that name, or nil if the key cannot be used with it.
func (k Key) method(alg string) jwt.SigningMethod {
	if alg == "Ed25519" { // the name in RFC 9864 for EdDSA with this curve
		alg = jwt.SigningMethodEdDSA.Alg()
	}
	i := slices.IndexFunc(k.methods, func(m jwt.SigningMethod) bool { return m.Alg() == alg })
	if i < 0 {
		return nil
	}
	return k.methods[i]
}
