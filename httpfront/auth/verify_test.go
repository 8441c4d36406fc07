package auth_test

import (
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/httpfront/auth"
)

func TestVerify(t *testing.T) {
	payload := `{"sub":"ann","exp":1900003600.75,"iss":"shop","aud":["a","b"],"color":"red",` +
		`"parlor":{"subscribe":["news-*"],"publish":["lobby"],"kinds":["room","counter"],"presence":true,"later":1}}`
	v := verifier(t, auth.Config{Keys: []auth.Key{secretKey(t, "main")}, Issuer: "shop", Audience: "b"})
	token := ours(`{"alg":"HS256","kid":"main","typ":"JWT","x5t":"x"}`, payload)
	got, err := v.Verify(token, at)
	if err != nil {
		t.Fatal(err)
	}
	want := &auth.Claims{
		Subject:   "ann",
		Expires:   time.Unix(1_900_003_600, 0).UTC(),
		Subscribe: []string{"news-*"},
		Publish:   []string{"lobby"},
		Kinds:     []string{"room", "counter"},
		Presence:  true,
		Payload:   json.RawMessage(payload),
	}
	sum := sha256.Sum256([]byte(token))
	copy(want.Token[:], sum[:])
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

// TestAlgorithms signs and verifies a token with each algorithm.
func TestAlgorithms(t *testing.T) {
	private := map[string][]any{
		"HS": {[]byte(secretText)},
		"RS": {rsaKey(t, 2048)},
		"ES": {ecKey(t, elliptic.P256()), ecKey(t, elliptic.P384()), ecKey(t, elliptic.P521())},
		"Ed": {edKey(t)},
	}
	private["PS"] = private["RS"]
	tried := 0
	for _, alg := range []string{"HS256", "HS384", "HS512", "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512", "EdDSA"} {
		for _, key := range private[alg[:2]] {
			web := webKey(t, alg, key).with(members{"alg": alg})
			signing, err := auth.ReadSigningKey(keyFile(t, "key.json", web.String()))
			if err != nil {
				if alg[:2] != "ES" { // a curve has one algorithm
					t.Errorf("%s: %v", alg, err)
				}
				continue
			}
			tried++
			token := sign(t, signing, alg, json.RawMessage(lasting))
			if header, _, _ := strings.Cut(token, "."); header != encode([]byte(`{"alg":"`+alg+`","kid":"`+alg+`","typ":"JWT"}`)) {
				t.Errorf("%s: header %s", alg, header)
			}
			v := verifier(t, auth.Config{Keys: readKeys(t, "key.json", web.public().String())})
			if c, err := v.Verify(token, at); err != nil || c.Subject != "ann" {
				t.Errorf("%s: %+v, %v", alg, c, err)
			}
			refused(t, v, alg, token[:len(token)-8]+"AAAAAAAA", auth.TokenSignature)
		}
	}
	if tried != 13 {
		t.Errorf("%d algorithms were tried", tried)
	}
}

// TestPublished verifies the tokens of RFC 7515, appendices A.1 and A.3.
func TestPublished(t *testing.T) {
	const payload = ".eyJpc3MiOiJqb2UiLA0KICJleHAiOjEzMDA4MTkzODAsDQogImh0dHA6Ly9leGFtcGxlLmNvbS9pc19yb290Ijp0cnVlfQ."
	keys := readKeys(t, "keys.json", set(
		members{"kty": "oct", "k": "AyM1SysPpbyDfgZld3umj1qzKObwVMkoqQ-EstJQLr_T-1qS0gZH75aKtMN3Yj0iPS4hcgUuTwjAzZr1Z9CAow"},
		members{"kty": "EC", "crv": "P-256", "x": "f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU", "y": "x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0"},
	))
	v := verifier(t, auth.Config{Keys: keys, Issuer: "joe"})
	for _, token := range []string{
		"eyJ0eXAiOiJKV1QiLA0KICJhbGciOiJIUzI1NiJ9" + payload + "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk",
		"eyJhbGciOiJFUzI1NiJ9" + payload + "DtEhU3ljbEg8L38VWAfUAqOyKAM6-Xx-F4GawxaepmXFCgfTjDxw5djxLa8ISlSApmWQxfKTUJqPP3-Kg6NU1Q",
	} {
		c, err := v.Verify(token, time.Unix(1_300_819_379, 0))
		if err != nil || !c.Expires.Equal(time.Unix(1_300_819_380, 0)) {
			t.Errorf("%+v, %v", c, err)
		}
	}
}

// TestHeaderMembers uses headers whose fields have wrong types.
func TestHeaderMembers(t *testing.T) {
	v := verifier(t, auth.Config{Keys: []auth.Key{secretKey(t, "")}})
	for header, want := range map[string]string{
		`{"alg":"HS256","kid":7}`: "the kid in the token's header has to be a string",
		`{"alg":["HS256"]}`:       "the alg in the token's header has to be a string",
	} {
		if _, err := v.Verify(ours(header, lasting), at); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", header, err, want)
		}
	}
}

func TestTimes(t *testing.T) {
	key := secretKey(t, "")
	token := sign(t, key, "", json.RawMessage(`{"nbf":1900000000,"exp":1900000100}`))
	for _, tc := range []struct {
		leeway time.Duration
		now    int64 // seconds after nbf
		reason string
	}{
		{0, -31, auth.TokenNotYetValid},
		{0, -30, ""},
		{0, 129, ""},
		{0, 130, auth.TokenExpired},
		{-1, -1, auth.TokenNotYetValid},
		{-1, 0, ""},
		{-1, 99, ""},
		{-1, 100, auth.TokenExpired},
		{time.Minute, -60, ""},
		{time.Minute, 159, ""},
		{time.Minute, 160, auth.TokenExpired},
	} {
		v := verifier(t, auth.Config{Keys: []auth.Key{key}, Leeway: tc.leeway})
		_, err := v.Verify(token, at.Add(time.Duration(tc.now)*time.Second))
		if got := reason(err); got != tc.reason {
			t.Errorf("leeway %s, %d s after nbf: %q, want %q", tc.leeway, tc.now, got, tc.reason)
		}
	}
}

// reason returns the reason of a refusal, or "".
func reason(err error) string {
	if e, ok := errors.AsType[*auth.Error](err); ok {
		return e.Reason
	}
	return ""
}

func TestIssuerAndAudience(t *testing.T) {
	key := secretKey(t, "")
	for _, tc := range []struct{ issuer, audience, payload, reason string }{
		{"", "", `{"exp":1900003600,"iss":"anybody","aud":"anywhere"}`, ""},
		{"shop", "", `{"exp":1900003600,"iss":"shop"}`, ""},
		{"shop", "", `{"exp":1900003600,"iss":"Shop"}`, auth.TokenIssuer},
		{"shop", "", `{"exp":1900003600,"iss":"shop "}`, auth.TokenIssuer},
		{"shop", "", `{"exp":1900003600}`, auth.TokenIssuer},
		{"", "chat", `{"exp":1900003600,"aud":"chat"}`, ""},
		{"", "chat", `{"exp":1900003600,"aud":["x","chat"]}`, ""},
		{"", "chat", `{"exp":1900003600,"aud":["x"]}`, auth.TokenAudience},
		{"", "chat", `{"exp":1900003600,"aud":[]}`, auth.TokenAudience},
		{"", "chat", `{"exp":1900003600,"aud":""}`, auth.TokenAudience},
		{"", "chat", `{"exp":1900003600,"aud":null}`, auth.TokenAudience},
		{"", "chat", `{"exp":1900003600}`, auth.TokenAudience},
	} {
		v := verifier(t, auth.Config{Keys: []auth.Key{key}, Issuer: tc.issuer, Audience: tc.audience})
		_, err := v.Verify(ours(`{"alg":"HS256"}`, tc.payload), at)
		if got := reason(err); got != tc.reason {
			t.Errorf("%q, %q, %s: %q, want %q", tc.issuer, tc.audience, tc.payload, got, tc.reason)
		}
	}
}

// TestRotation has an old key, a new one of the same type, and one without an id.
func TestRotation(t *testing.T) {
	secret := func(id, letter string) auth.Key {
		k, err := auth.Secret(id, []byte(strings.Repeat(letter, 32)))
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	old, fresh, nameless, gone := secret("old", "o"), secret("new", "n"), secret("", "x"), secret("gone", "g")
	v := verifier(t, auth.Config{Keys: []auth.Key{old, fresh, nameless}})
	for _, tc := range []struct {
		key    auth.Key
		kid    string
		reason string
	}{
		{old, "old", ""},
		{fresh, "new", ""},
		{old, "", ""},
		{fresh, "", ""},
		{nameless, "", ""},
		{fresh, "old", auth.TokenSignature},
		{old, "new", auth.TokenSignature},
		{gone, "", auth.TokenSignature},
		{gone, "gone", auth.TokenKeyUnknown},
		{nameless, "x", auth.TokenKeyUnknown},
	} {
		_, err := v.Verify(sign(t, tc.key, tc.kid, json.RawMessage(lasting)), at)
		if got := reason(err); got != tc.reason {
			t.Errorf("%v by kid %q: %q, want %q", tc.key, tc.kid, got, tc.reason)
		}
	}
}

// TestKidIsAHint verifies tokens with the kid of an identity provider. The verifier tries keys
// without a kid, but not those with another kid.
func TestKidIsAHint(t *testing.T) {
	private, other := ecKey(t, elliptic.P256()), ecKey(t, elliptic.P256())
	signing := readKeys(t, "private.pem", privatePEM(t, private))[0]
	token := sign(t, signing, "NjVBRjY5", json.RawMessage(lasting))
	for name, tc := range map[string]struct {
		file, content, reason string
	}{
		"PEM":                     {"provider.pem", publicPEM(t, private), ""},
		"a JWK without a kid":     {"provider.json", webKey(t, "", private).public().String(), ""},
		"a JWK of another kid":    {"provider.json", webKey(t, "other", private).public().String(), auth.TokenKeyUnknown},
		"another key":             {"provider.pem", publicPEM(t, other), auth.TokenSignature},
		"a key of another sort":   {"provider.pem", publicPEM(t, edKey(t)), auth.TokenKeyUnknown},
		"one of another alg":      {"provider.json", webKey(t, "NjVBRjY5", edKey(t)).public().String(), auth.TokenAlgorithm},
		"another key of that kid": {"NjVBRjY5.pem", publicPEM(t, other), auth.TokenSignature},
	} {
		_, err := verifier(t, auth.Config{Keys: readKeys(t, tc.file, tc.content)}).Verify(token, at)
		if got := reason(err); got != tc.reason {
			t.Errorf("%s: %q, want %q", name, got, tc.reason)
		}
	}
}

// TestEd25519 accepts both names of the algorithm.
func TestEd25519(t *testing.T) {
	key := edKey(t)
	v := verifier(t, auth.Config{Keys: readKeys(t, "x.pem", publicPEM(t, key))})
	for _, alg := range []string{"EdDSA", "Ed25519"} {
		text := encode([]byte(`{"alg":"`+alg+`"}`)) + "." + encode([]byte(lasting))
		if _, err := v.Verify(text+"."+encode(ed25519.Sign(key, []byte(text))), at); err != nil {
			t.Errorf("%s: %v", alg, err)
		}
	}
}

// TestWrongClaims checks that the error has the name of the claim with the wrong type.
func TestWrongClaims(t *testing.T) {
	v := verifier(t, auth.Config{Keys: []auth.Key{secretKey(t, "")}})
	for payload, want := range map[string]string{
		`{"exp":1900003600,"sub":42}`:                           "sub has to be a string",
		`{"exp":1900003600000}`:                                 "exp is not a time: it has to be in seconds since 1970, and not in milliseconds",
		`{"exp":"1900003600"}`:                                  "exp is not a time: it has to be a number, of seconds since 1970",
		`{"exp":1900003600,"nbf":"now"}`:                        "nbf is not a time: it has to be a number",
		`{"exp":1900003600,"iss":{}}`:                           "iss has to be a string",
		`{"exp":1900003600,"parlor":{"subscribe":"*"}}`:         "parlor.subscribe has to be a list of strings",
		`{"exp":1900003600,"parlor":{"publish":["a",{"b":1}]}}`: "parlor.publish has to be a list of strings",
		`{"exp":1900003600,"parlor":{"presence":"yes"}}`:        "parlor.presence has to be true or false",
		`{"exp":1900003600,"parlor":["a"]}`:                     "parlor has to be an object",
		`{"exp":1900003600,"a":1,"a":2}`:                        "a claim twice",
		`["exp"]`:                                               "not a JSON object",
	} {
		if _, err := v.Verify(ours(`{"alg":"HS256"}`, payload), at); reason(err) != auth.TokenClaims || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", payload, err, want)
		}
	}
}

// TestEmptyKid checks that an empty kid matches no key, not even one without an id.
func TestEmptyKid(t *testing.T) {
	v := verifier(t, auth.Config{Keys: []auth.Key{secretKey(t, "")}})
	if _, err := v.Verify(ours(`{"alg":"HS256"}`, lasting), at); err != nil {
		t.Error(err)
	}
	refused(t, v, "an empty kid", ours(`{"alg":"HS256","kid":""}`, lasting), auth.TokenKeyUnknown)
}

func TestNewRefuses(t *testing.T) {
	key := secretKey(t, "")
	for name, cfg := range map[string]auth.Config{
		"no keys":       {},
		"an empty key":  {Keys: []auth.Key{key, {}}},
		"too many keys": {Keys: make([]auth.Key, auth.MaxKeys+1)},
		"much leeway":   {Keys: []auth.Key{key}, Leeway: auth.MaxLeeway + 1},
	} {
		if v, err := auth.New(cfg); err == nil || v != nil {
			t.Errorf("%s: %v, %v", name, v, err)
		}
	}
}

// TestConcurrency is for the race detector.
func TestConcurrency(t *testing.T) {
	key := secretKey(t, "")
	v := verifier(t, auth.Config{Keys: append(readKeys(t, "rsa.pem", publicPEM(t, rsaKey(t, 2048))), key)})
	token := sign(t, key, "", json.RawMessage(lasting))
	var group sync.WaitGroup
	for range 4 {
		group.Go(func() {
			for range 50 {
				if _, err := v.Verify(token, at); err != nil {
					t.Error(err)
				}
			}
		})
	}
	group.Wait()
}

// TestLongTokensCostNothing checks that a token that is too long is refused before it is parsed.
func TestLongTokensCostNothing(t *testing.T) {
	v := verifier(t, auth.Config{Keys: []auth.Key{secretKey(t, "")}})
	for _, token := range []string{strings.Repeat("a", 1<<20), strings.Repeat(".", auth.MaxToken)} {
		// Only the error is allocated.
		if n := testing.AllocsPerRun(100, func() { _, _ = v.Verify(token, at) }); n > 1 {
			t.Errorf("%d bytes made %v allocations", len(token), n)
		}
	}
}
