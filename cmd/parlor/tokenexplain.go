package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/httpfront/auth"
)

const tokenExplainAbout = `Prints the content of a token and what it grants. TOKEN is the token itself, a
file with the token, or - for standard input. A file or standard input is safer,
because other users can see the arguments of a command. With --key-file the
token is verified as a server would do it, with the clock of this machine. If it
is not valid, the exit code is 1. The signature is never printed, so nobody can
use the printed text as a token.`

// maxTokenInput is the maximum length of standard input, in bytes: a token with white space around
// it.
const maxTokenInput = auth.MaxToken + 1<<10

// explainOptions are the flags of token explain.
type explainOptions struct {
	keyFiles list
	verify   auth.Config
}

func runTokenExplain(_ context.Context, args []string, p process) error {
	fs := cli.NewFlagSet("parlor token explain", "[FLAGS] TOKEN|FILE|-", tokenExplainAbout)
	var o explainOptions
	fs.Var(&o.keyFiles, "key-file", "`FILE,...` with the keys that verify the token (default: none, the token is not verified)")
	fs.StringVar(&o.verify.Issuer, "iss", "", "required `ISSUER` of the token (default: any)")
	fs.StringVar(&o.verify.Audience, "aud", "", "required `AUDIENCE` of the token (default: any)")
	fs.DurationVar(&o.verify.Leeway, "leeway", auth.DefaultLeeway, "`DURATION` by which clocks may differ")
	rest, err := fs.Parse(args, 1, 1, p.stdout)
	if err != nil {
		return err
	}
	verifier, skipped, err := o.verifier()
	if err != nil {
		return err
	}
	token, err := readToken(rest[0], p.stdin)
	if err != nil {
		return err
	}
	for _, why := range skipped {
		fmt.Fprintf(p.stdout, "%-15s%s\n", "key left out", printable(why.Error()))
	}
	return explain(p.stdout, token, verifier, time.Now())
}

// verifier returns a Verifier with the keys of --key-file, or nil without keys. It also returns the
// reasons for keys that can't be used.
func (o *explainOptions) verifier() (v *auth.Verifier, skipped []error, err error) {
	if len(o.keyFiles) == 0 {
		if o.verify.Issuer != "" || o.verify.Audience != "" {
			return nil, nil, cli.Usagef("key-file: is required to check issuer and audience")
		}
		return nil, nil, nil
	}
	if o.verify.Leeway < 0 || o.verify.Leeway > auth.MaxLeeway {
		return nil, nil, cli.Usagef("leeway: must be from 0s to %s", auth.MaxLeeway)
	}
	if o.verify.Leeway == 0 {
		o.verify.Leeway = -1 // zero would mean the default
	}
	for _, file := range o.keyFiles {
		keys, left, err := auth.LoadKeyFile(file)
		if errors.Is(err, auth.ErrKey) {
			return nil, nil, cli.Usagef("key-file: %v", err)
		} else if err != nil {
			return nil, nil, err
		}
		o.verify.Keys, skipped = append(o.verify.Keys, keys...), append(skipped, left...)
	}
	if v, err = auth.New(o.verify); err != nil {
		return nil, nil, cli.Usagef("key-file: %v", err)
	}
	return v, skipped, nil
}

// readToken returns the token in an argument, in the file with that name, or in standard input.
func readToken(arg string, stdin io.Reader) (string, error) {
	if arg != "-" {
		if info, err := os.Stat(arg); err == nil && !info.IsDir() {
			return auth.ReadTokenFile(arg)
		}
		token := auth.TrimToken([]byte(arg))
		if _, _, err := auth.Decode(token); err != nil {
			return "", fmt.Errorf("%w; and there is no file with that name", err)
		}
		return token, nil
	}
	text, err := io.ReadAll(io.LimitReader(stdin, maxTokenInput+1))
	if err != nil {
		return "", fmt.Errorf("standard input: %w", err)
	}
	if len(text) > maxTokenInput {
		return "", fmt.Errorf("standard input is longer than any token")
	}
	return auth.TrimToken(text), nil
}

// explain prints the content of a token, and whether the verifier accepts it; v may be nil. It
// returns the reason if the token is not valid.
func explain(w io.Writer, token string, v *auth.Verifier, now time.Time) error {
	header, payload, err := auth.Decode(token)
	if err != nil {
		return err
	}
	line := func(name, text string) { fmt.Fprintf(w, "%-15s%s\n", name, printable(text)) }
	line("header", jsonLine(header))
	line("payload", jsonLine(payload))
	var c claims
	if err := json.Unmarshal(payload, &c); err != nil {
		line("claims", "some claims have the wrong type")
	} else {
		c.print(line, now)
	}
	if v == nil {
		line("verified", "no, there is no --key-file")
		return nil
	}
	if _, err := v.Verify(token, now); err != nil {
		line("verified", "no")
		return fmt.Errorf("the token is refused: %w", err)
	}
	line("verified", "yes")
	return nil
}

// claims are the claims of a token, which may not be verified.
type claims struct {
	Subject   string      `json:"sub"`
	Issuer    string      `json:"iss"`
	Audience  any         `json:"aud"`
	Expires   *float64    `json:"exp"` // seconds since 1970, like NotBefore
	NotBefore *float64    `json:"nbf"`
	Grants    auth.Grants `json:"parlor"`
}

// print prints the claims with the function line.
func (s *claims) print(line func(name, text string), now time.Time) {
	line("user", orDash(s.Subject))
	if s.Issuer != "" {
		line("issuer", s.Issuer)
	}
	if s.Audience != nil {
		line("audience", jsonLine(s.Audience))
	}
	if s.Expires == nil {
		line("expires", "never, so no server accepts it")
	} else {
		line("expires", describeTime(*s.Expires, now))
	}
	if s.NotBefore != nil {
		line("not before", describeTime(*s.NotBefore, now))
	}
	kinds := "the default kind"
	if s.Grants.Kinds != nil {
		kinds = strings.Join(s.Grants.Kinds, ", ")
	}
	presence := "no"
	if s.Grants.Presence {
		presence = "yes"
	}
	line("may listen to", orDash(strings.Join(s.Grants.Subscribe, ", ")))
	line("may publish to", orDash(strings.Join(s.Grants.Publish, ", ")))
	if len(s.Grants.Delete) > 0 {
		line("may delete", strings.Join(s.Grants.Delete, ", "))
	}
	if len(s.Grants.Inspect) > 0 {
		line("may inspect", strings.Join(s.Grants.Inspect, ", "))
	}
	line("of kinds", kinds)
	line("sees listeners", presence)
}

// describeTime formats a number of seconds since 1970, and the difference from now.
func describeTime(seconds float64, now time.Time) string {
	const year9999 = 253402300799
	if seconds < 0 || seconds > year9999 {
		return "at an impossible time"
	}
	t := time.Unix(int64(seconds), 0).UTC()
	text := t.Format(time.RFC3339)
	// The difference is at most 292 years, which is enough.
	if left := t.Sub(now).Round(time.Second); left >= 0 {
		return text + ", in " + left.String()
	}
	return text + ", " + now.Sub(t).Round(time.Second).String() + " ago"
}
