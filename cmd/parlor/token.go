package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/httpfront/auth"
)

const tokenAbout = `Prints a token that is signed with the key in --key-file: a secret, a private
key in PEM, or a JSON Web Key, also in a set. A token grants only what the flags
say. Rooms are names, or the beginning of names followed by *. Put a * in
quotes, because shells replace it.

  parlor token secret --out tokens.key
  parlor token --key-file tokens.key --sub ann --subscribe 'news-*,lobby'
  parlor token explain --key-file tokens.key TOKEN

parlor token secret makes a secret, and parlor token explain shows the content
of a token. Both have a --help.`

// runToken runs one of the three commands for tokens.
func runToken(ctx context.Context, args []string, p process) error {
	if len(args) > 0 {
		switch args[0] {
		case "explain":
			return runTokenExplain(ctx, args[1:], p)
		case "secret":
			return runTokenSecret(ctx, args[1:], p)
		}
	}
	return runTokenMake(ctx, args, p)
}

// list is the value of a flag with several values, separated by commas or in repeated flags.
type list []string

// String implements flag.Value.
func (l *list) String() string { return strings.Join(*l, ",") }

// Set implements flag.Value.
func (l *list) Set(text string) error {
	for item := range strings.SplitSeq(text, ",") {
		if item = strings.TrimSpace(item); item == "" {
			return cli.Usagef("a value in the list is empty")
		}
		*l = append(*l, item)
	}
	return nil
}

// maxTokenTTL is the maximum of --ttl. A token can't be revoked.
const maxTokenTTL = 10 * 365 * day

// tokenPayload is the payload of a new token.
type tokenPayload struct {
	Issuer   string      `json:"iss,omitempty"`
	Subject  string      `json:"sub,omitempty"`
	Audience string      `json:"aud,omitempty"`
	Issued   int64       `json:"iat"` // seconds since 1970, like Expires
	Expires  int64       `json:"exp"`
	Grants   auth.Grants `json:"parlor"`
}

// tokenOptions are the flags of token.
type tokenOptions struct {
	keyFile string
	kid     string
	ttl     time.Duration
	payload tokenPayload
}

func runTokenMake(_ context.Context, args []string, p process) error {
	fs := cli.NewFlagSet("parlor token", "[FLAGS] | explain [FLAGS] TOKEN|FILE|- | secret [FLAGS]", tokenAbout)
	var o tokenOptions
	claims, grants := &o.payload, &o.payload.Grants
	fs.StringVar(&o.keyFile, "key-file", "", "`FILE` with the key that signs the token; only its owner may read it (default: none, it is required)")
	fs.StringVar(&o.kid, "kid", "", "`ID` of the key in the token; without it servers try all their keys (default: that of a JSON Web Key, else none)")
	fs.StringVar(&claims.Subject, "sub", "", "`USER` for whom the token is (default: none)")
	fs.StringVar(&claims.Issuer, "iss", "", "`ISSUER` of the token, which servers can check (default: none)")
	fs.StringVar(&claims.Audience, "aud", "", "`AUDIENCE` of the token, which servers can check (default: none)")
	fs.DurationVar(&o.ttl, "ttl", time.Hour, "`DURATION` for which the token is valid")
	fs.Var((*list)(&grants.Subscribe), "subscribe", "`ROOM,...` to which the client may subscribe (default: none)")
	fs.Var((*list)(&grants.Publish), "publish", "`ROOM,...` to which the client may publish (default: none)")
	fs.Var((*list)(&grants.Delete), "delete", "`ROOM,...` that the client may delete (default: none)")
	fs.Var((*list)(&grants.Inspect), "inspect", "`ROOM,...` whose stored values, alarms and work the client may see (default: none)")
	fs.Var((*list)(&grants.Kinds), "kind", "`KIND,...` of these rooms; * for all kinds (default: the default kind)")
	fs.BoolVar(&grants.Presence, "presence", false, "the client may see who is subscribed to the rooms of --subscribe")
	if _, err := fs.Parse(args, 0, 0, p.stdout); err != nil {
		return err
	}
	token, err := o.sign(time.Now())
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(p.stdout, token)
	return err
}

// sign returns the token. A server with the same key accepts it.
func (o *tokenOptions) sign(now time.Time) (string, error) {
	if o.keyFile == "" {
		return "", cli.Usagef("key-file: is required; parlor token secret --out FILE makes a key")
	}
	if o.ttl < time.Second || o.ttl > maxTokenTTL {
		return "", cli.Usagef("ttl: must be from %s to %s", time.Second, maxTokenTTL)
	}
	key, err := auth.ReadSigningKey(o.keyFile)
	if errors.Is(err, auth.ErrKey) {
		return "", cli.Usagef("key-file: %v", err)
	} else if err != nil {
		return "", err
	}
	o.payload.Issued = now.Unix()
	o.payload.Expires = now.Add(o.ttl).Unix()
	if err := o.try(key, now); err != nil {
		return "", err
	}
	return auth.Sign(key, cmp.Or(o.kid, key.ID()), o.payload)
}

// try checks that a server would accept the claims.
func (o *tokenOptions) try(key auth.Key, now time.Time) error {
	token, err := auth.Sign(key, "", o.payload)
	if err != nil {
		return err
	}
	verifier, err := auth.New(auth.Config{Keys: []auth.Key{key}})
	if err != nil {
		return err
	}
	if _, err = verifier.Verify(token, now); err != nil {
		return cli.Usagef("no server would accept this token: %v", err)
	}
	return nil
}

const tokenSecretAbout = `Prints a new random secret. Save this line in a file to sign and verify tokens
with it. The key is the text itself without the line end; it is not decoded.
Everybody who has the secret can make tokens.`

// secretBytes is the number of random bytes in a secret.
const secretBytes = 32

func runTokenSecret(_ context.Context, args []string, p process) error {
	flags := cli.NewFlagSet("parlor token secret", "[FLAGS]", tokenSecretAbout)
	out := flags.String("out", "", "`FILE` to create, which only its owner can read (default: none, the secret is printed)")
	if _, err := flags.Parse(args, 0, 0, p.stdout); err != nil {
		return err
	}
	secret := make([]byte, secretBytes)
	rand.Read(secret) // never fails
	line := base64.RawURLEncoding.EncodeToString(secret) + "\n"
	if *out == "" {
		_, err := fmt.Fprint(p.stdout, line)
		return err
	}
	err := writeNew(*out, []byte(line), secretMode)
	if errors.Is(err, fs.ErrExist) {
		return cli.Usagef("out: %s exists already", *out)
	} else if err != nil {
		return err
	}
	fmt.Fprintf(p.stdout, "made %s, a secret for tokens\n", printable(*out))
	return nil
}
