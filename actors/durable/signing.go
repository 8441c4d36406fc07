package durable

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/parlor-sse/parlor/actors"
)

// signingRoom is the room that has the keys of the cluster, which sign webhooks. No subscription can have
// this name.
const signingRoom = "~~signing"

// A key is published for keyOverlap before it signs, and for as long after it has signed for the last time.
// Meanwhile receivers of webhooks, and caches before them, forget the keys that they had.
const keyOverlap = time.Hour

// signer is a key that signs webhooks.
type signer struct {
	Seed []byte `json:"seed"`
	From int64  `json:"from"` // when it begins to sign, in Unix milliseconds; the one before ends then
}

// signers are the keys that are published, the newest last.
type signers struct {
	Keys []signer `json:"keys"`
	read time.Time
}

// current returns the key that signs now.
func (s *signers) current() signer {
	now, current := time.Now().UnixMilli(), s.Keys[0]
	for _, k := range s.Keys {
		if k.From <= now {
			current = k
		}
	}
	return current
}

// answerSigners answers with the keys of the cluster. If there is none, it makes the first one. To rotate
// means to make the next one, unless the newest one does not sign yet.
func answerSigners(ctx *actors.Context, w http.ResponseWriter, rotate bool) error {
	var s signers
	if _, err := ctx.Storage().GetJSON(signingKey, &s); err != nil {
		return err
	}
	now, n := time.Now(), len(s.Keys)
	for len(s.Keys) > 1 && s.Keys[1].From <= now.Add(-keyOverlap).UnixMilli() {
		s.Keys = s.Keys[1:]
	}
	changed := len(s.Keys) < n
	if n == 0 || rotate && s.Keys[len(s.Keys)-1].From <= now.UnixMilli() {
		_, key, err := ed25519.GenerateKey(nil)
		if err != nil {
			return err
		}
		from := now
		if n > 0 {
			from = now.Add(keyOverlap)
		}
		s.Keys, changed = append(s.Keys, signer{key.Seed(), from.UnixMilli()}), true
	}
	if changed {
		if err := ctx.Storage().PutJSON(signingKey, s); err != nil {
			return err
		}
	}
	return answerJSON(w, http.StatusOK, s)
}

// refreshSigners is how often a node asks for the keys. It is much less than keyOverlap.
const refreshSigners = time.Minute

// signer returns the key that signs a webhook now. While the room with the keys can't be reached, the keys
// that the node knows are good enough.
func (h *hooks) signer(w *actors.Work) (signer, error) {
	known := h.signers.Load()
	if known != nil && time.Since(known.read) < refreshSigners {
		return known.current(), nil
	}
	answer := make(chan error, 1)
	err := w.Do(func(ctx *actors.Context) error {
		return actors.Ask(ctx.Room(SubscriptionKind, signingRoom), signingPath, struct{}{}, func(_ *actors.Context, s signers, err error) {
			if err == nil {
				s.read = time.Now()
				h.signers.Store(&s)
			}
			answer <- err
		})
	})
	if err == nil {
		select {
		case err = <-answer:
		case <-w.Done():
			err = w.Err()
		}
	}
	if known = h.signers.Load(); known == nil {
		return signer{}, errors.Join(errors.New("the key that signs webhooks is not known"), err)
	}
	return known.current(), nil
}

// sign returns the value of the header Webhook-Signature.
func (s signer) sign(now time.Time, body []byte) string {
	at := fmt.Sprint(now.Unix())
	signed := ed25519.Sign(ed25519.NewKeyFromSeed(s.Seed), append([]byte(at+"."), body...))
	return "t=" + at + ",kid=" + s.public().ID + ",ed25519=" + base64.RawURLEncoding.EncodeToString(signed)
}

// jwk is a public key, as RFC 8037 writes it.
type jwk struct {
	Type  string `json:"kty"`
	Curve string `json:"crv"`
	ID    string `json:"kid"`
	Use   string `json:"use"`
	Alg   string `json:"alg"`
	X     string `json:"x"`
}

// public returns the public key. Its id is the thumbprint of RFC 7638.
func (s signer) public() jwk {
	x := base64.RawURLEncoding.EncodeToString(ed25519.NewKeyFromSeed(s.Seed).Public().(ed25519.PublicKey))
	sum := sha256.Sum256([]byte(`{"crv":"Ed25519","kty":"OKP","x":"` + x + `"}`))
	return jwk{Type: "OKP", Curve: "Ed25519", ID: "ds_" + base64.RawURLEncoding.EncodeToString(sum[:]), Use: "sig", Alg: "EdDSA", X: x}
}
