package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/parlor-sse/parlor/actors/client"
	"github.com/parlor-sse/parlor/cmd/serve"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/httpfront/auth"
)

const (
	defaultServer = "http://127.0.0.1:8080"

	// maxAnswer is the maximum size of an answer, in bytes.
	maxAnswer = 16 << 20
)

// clientFlags are the flags of a command that talks to a server.
type clientFlags struct {
	*cli.FlagSet
	server, tokenFile string
}

// newClientFlags is cli.NewFlagSet with --server and --token-file. The synonyms are for other flags of
// the command.
func newClientFlags(name, synopsis, about string, words ...synonym) *clientFlags {
	fs := &clientFlags{FlagSet: cli.NewFlagSet(name, synopsis, about)}
	fs.Hint = func(name string, names []string) string {
		return cmp.Or(find(words, name), find(serverSynonyms, name), cli.DidYouMean(name, names))
	}
	fs.StringVar(&fs.server, "server", "", "`URL`: address of the server (default: "+serve.ServerVariable+" if that is set, else "+defaultServer+")")
	fs.StringVar(&fs.tokenFile, "token-file", "", "`FILE`: file with the token for the server, see parlor token (default: "+
		serve.TokenVariable+" if that is set, else none)")
	return fs
}

// open parses a command line like Parse, and also returns a client of the server. It does not connect
// yet.
func (fs *clientFlags) open(args []string, least, most int, p process) (c *client.Client, rest []string, err error) {
	if rest, err = fs.Parse(args, least, most, p.stdout); err != nil {
		return nil, nil, err
	}
	address, where := p.flagOrEnv(fs.server, "--server", serve.ServerVariable)
	if c, err = newClient(cmp.Or(address, defaultServer)); err != nil {
		return nil, nil, cli.Usagef("%s: %v", where, err)
	}
	return c, rest, useTokenFile(c, fs.tokenFile, p)
}

// flagOrEnv returns the value of a flag, or else of an environment variable, and the name of the one
// that it used.
func (p process) flagOrEnv(value, flag, variable string) (string, string) {
	if value != "" {
		return value, flag
	}
	return strings.Trim(p.getenv(variable), " \t\r\n\"'"), variable // docker run --env-file keeps quotes
}

// useTokenFile gives the client the file of --token-file. The error contains no part of a token.
func useTokenFile(c *client.Client, path string, p process) error {
	path, where := p.flagOrEnv(path, "--token-file", serve.TokenVariable)
	if path == "" {
		return nil
	}
	c.Token = func() (string, error) { return auth.ReadTokenFile(path) }
	_, err := c.Token()
	switch {
	case err == nil:
		return nil
	case strings.HasPrefix(path, "eyJ") || len(path) > 100 && !strings.ContainsAny(path, `/\`):
		return cli.Usagef("%s: this is a token, and not the name of a file: save the token in a file, and write the name of that file", where)
	}
	return cli.Usagef("%s: %v", where, err)
}

// newClient returns a client of the server at an http or https URL.
func newClient(server string) (*client.Client, error) {
	server = strings.TrimSpace(server)
	base, err := url.Parse(server)
	if !strings.Contains(server, "://") {
		return nil, fmt.Errorf("%q does not begin with http:// or https://: write http://%[1]s", withoutPassword(server))
	}
	if err != nil || base.Scheme != "http" && base.Scheme != "https" || base.Host == "" || base.RawQuery != "" || base.Fragment != "" {
		return nil, fmt.Errorf("%q is not a URL such as %s", withoutPassword(server), defaultServer)
	}
	c := &client.Client{URL: server, HTTP: client.NewHTTP()}
	c.HTTP.Transport = transport{c.HTTP.Transport.(*http.Transport)}
	return c, nil
}

// withoutPassword hides the user and password in a URL.
func withoutPassword(server string) string {
	if i := strings.LastIndex(server, "@"); i >= 0 {
		return "…" + server[i:]
	}
	return server
}

// transport names this program in each request.
type transport struct{ *http.Transport }

func (t transport) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	req.Header.Set("User-Agent", "parlor/"+version())
	return t.Transport.RoundTrip(req)
}

// getJSON sends a GET request and decodes the answer into v.
func getJSON(ctx context.Context, c *client.Client, route string, query url.Values, v any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, route+"?"+query.Encode(), nil)
	if err != nil {
		return err
	}
	req.Header.Set("Accept", "application/json")
	resp, err := c.Do(req)
	if err != nil {
		return plainError(c, err)
	}
	defer resp.Body.Close()
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxAnswer)).Decode(v); err != nil {
		return fmt.Errorf("answer of GET %s: %w", route, err)
	}
	return nil
}

// eachItem calls yield for each item of a list of the server, GET /rooms or GET /streams, until yield
// returns an error. It requests all pages.
func eachItem(ctx context.Context, c *client.Client, route string, query url.Values, yield func(json.RawMessage) error) error {
	after := ""
	query.Set("limit", "1000")
	for {
		var page struct {
			Rooms   []json.RawMessage `json:"rooms"`
			Streams []json.RawMessage `json:"streams"`
			Next    string            `json:"next"`
		}
		if err := getJSON(ctx, c, route, query, &page); err != nil {
			return err
		}
		for _, item := range slices.Concat(page.Rooms, page.Streams) {
			if err := yield(item); err != nil {
				return err
			}
		}
		if page.Next == "" {
			return nil
		}
		// Without this check, a wrong answer of the server could cause an endless loop.
		if page.Next <= after {
			return fmt.Errorf("answer of GET %s: the page after %q ends at %q", route, after, printable(page.Next))
		}
		after = page.Next
		query.Set("after", after)
	}
}

// errScheme reports that the URL has http:// and the server needs https://, or the other way round.
var errScheme = errors.New("the server does not speak this protocol")

// plainError turns an error of the client into one that says what the user can do.
func plainError(c *client.Client, err error) error {
	var (
		refused *client.Error
		moved   *client.RedirectError
		network *net.OpError
		server  = address(c)
	)
	switch {
	case errors.As(err, &refused):
		text := strings.TrimSuffix(printable(refused.Error()), ".")
		switch {
		case refused.Status == http.StatusUnauthorized && c.Token == nil:
			text += "; the server needs a token: write the name of its file after --token-file"
		case refused.Status == http.StatusNotFound && (refused.Code == "" || refused.Code == "not_found"):
			text += "; is " + server + " the public address of a Parlor server? The admin address has no rooms"
		}
		return errors.New(text)
	case errors.As(err, &moved):
		return fmt.Errorf("the server has moved: use --server %s", moved.URL)
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Errorf("%w: write http:// instead of https:// in %s", errScheme, server)
	case (errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)) && speaksTLS(server):
		return fmt.Errorf("%w: write https:// instead of http:// in %s", errScheme, server)
	case errors.Is(err, io.EOF):
		return errors.New("the server closed the connection without an answer")
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("no server at %s (connection refused); parlor serve starts one", server)
	case errors.As(err, &network) && network.Op == "dial":
		return fmt.Errorf("can't connect to %s: %w", server, network.Err)
	}
	return err
}

// speaksTLS tries a TLS handshake with the server of an http URL. The certificate does not matter
// for this.
func speaksTLS(server string) bool {
	u, err := url.Parse(server)
	if err != nil || u.Scheme != "http" {
		return false
	}
	dialer := &net.Dialer{Timeout: 2 * time.Second}
	conn, err := tls.DialWithDialer(dialer, "tcp", u.Host, &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		return false
	}
	_ = conn.Close()
	return true
}

// address returns the URL of the server without user and password.
func address(c *client.Client) string {
	u, err := url.Parse(c.URL)
	if err != nil {
		return "the server"
	}
	u.User = nil
	return u.String()
}
