package e2e_test

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// issuer creates valid tokens for servers with its flags, and invalid ones. It does not use the
// code under test.
type issuer struct {
	t      *testing.T
	secret []byte // for HS256
	flags  []string
}

// claims are the claims of a token, except the claim parlor.
type claims map[string]any

// rights are the rights that a token grants, in the claim parlor.
type rights map[string]any

// allRights returns the rights of a client that may do everything.
func allRights() rights {
	return rights{"subscribe": []string{"*"}, "publish": []string{"*"}, "kinds": []string{"*"}, "presence": true}
}

func newIssuer(t *testing.T) *issuer {
	t.Helper()
	is := &issuer{t: t, secret: []byte(rand.Text() + rand.Text())}
	file := filepath.Join(t.TempDir(), "hs.key")
	if err := os.WriteFile(file, is.secret, 0o600); err != nil {
		t.Fatal(err)
	}
	is.flags = []string{"--jwt-key-file", file}
	return is
}

// grant returns a token. It is valid for an hour unless the claims say something else. A claim with
// the value nil is removed.
func (is *issuer) grant(r rights, more claims) string {
	return is.forge(`{"alg":"HS256","typ":"JWT"}`, hs256(is.secret), is.body(r, more))
}

// of returns a token for a user who may do everything.
func (is *issuer) of(user string) string { return is.grant(allRights(), claims{"sub": user}) }

// body returns the payload of a token, as grant uses it.
func (is *issuer) body(r rights, more claims) []byte {
	is.t.Helper()
	all := claims{"exp": time.Now().Add(time.Hour).Unix(), "parlor": r}
	maps.Copy(all, more)
	maps.DeleteFunc(all, func(_ string, v any) bool { return v == nil })
	text, err := json.Marshal(all)
	if err != nil {
		is.t.Fatal(err)
	}
	return text
}

// forge returns a token from its parts.
func (is *issuer) forge(header string, sign func([]byte) []byte, body []byte) string {
	signed := encode([]byte(header)) + "." + encode(body)
	return signed + "." + encode(sign([]byte(signed)))
}

func encode(part []byte) string { return base64.RawURLEncoding.EncodeToString(part) }

func hs256(secret []byte) func([]byte) []byte {
	return func(signed []byte) []byte {
		mac := hmac.New(sha256.New, secret)
		mac.Write(signed)
		return mac.Sum(nil)
	}
}

// unsigned returns the signature for the algorithm none.
func unsigned([]byte) []byte { return nil }

// secretParts returns the parts of a token that must not appear anywhere. The header is not one of
// them, because most tokens have the same.
func secretParts(token string) []string {
	_, rest, _ := strings.Cut(token, ".")
	var parts []string
	for part := range strings.SplitSeq(rest, ".") {
		if len(part) >= 16 { // short parts could appear by chance
			parts = append(parts, part)
		}
	}
	return parts
}

// startCluster starts a cluster. The test's own requests to it use a token that may do everything.
func (is *issuer) startCluster(size int, flags ...string) *nodetest.Cluster {
	is.t.Helper()
	return nodetest.StartClusterWithToken(is.t, binary, is.of("the test"), size, slices.Concat(clusterFlags, is.flags, flags)...)
}

// start starts a single server. The test's own requests to it use a token that may do everything.
func (is *issuer) start(flags ...string) *nodetest.Node {
	is.t.Helper()
	s := start(is.t, append(is.flags, flags...)...)
	s.Token = is.of("the test")
	return s
}
