// Package client publishes to the rooms of a Parlor server and follows them. It needs nothing but
// the standard library.
//
// To follow a room:
//
//	c := &client.Client{URL: "http://127.0.0.1:8080"}
//	for m, err := range c.Follow(ctx, "lobby") {
//		if err != nil {
//			log.Print(err) // messages are missing, or this is the end
//			continue
//		}
//		fmt.Println(m.ID, string(m.Data))
//	}
//
// The loop ends with ctx. When the stream breaks, the client connects again and gets what it missed. If
// the room no longer has all of that, the error is a *GapError, and the loop goes on.
//
// To publish:
//
//	_, err := c.Publish(ctx, "lobby", map[string]string{"message": "Hello World"})
//
// The client tries until the server has accepted or refused the message, which is published once,
// however often it was sent.
package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// Client talks to one server. Set its fields before the first request; then it may be used from any
// goroutine.
type Client struct {
	// URL is the address of the server, such as https://parlor.example.com. It may have a path.
	URL string
	// Token, unless nil, returns the token for a request. It is called for each one, since tokens
	// expire. White space around the token does no harm, so it may come from a file.
	Token func() (string, error)
	// Retry, unless nil, is called before the client waits and tries again, with the reason. If it
	// returns an error, the client gives up with that error. Without Retry, the reasons are logged
	// by slog.Default.
	Retry func(reason error, pause time.Duration) error
	// HTTP sends the requests. A Timeout would end streams, so it should have none. Nil stands for
	// a client as NewHTTP returns it.
	HTTP *http.Client
}

var defaultHTTP = NewHTTP()

// NewHTTP returns an HTTP client that waits for connections and answers for a limited time, and for
// events without a limit.
func NewHTTP() *http.Client {
	return &http.Client{
		Transport: &http.Transport{
			Proxy:                 http.ProxyFromEnvironment,
			DialContext:           (&net.Dialer{Timeout: 10 * time.Second}).DialContext,
			TLSHandshakeTimeout:   10 * time.Second,
			ResponseHeaderTimeout: 30 * time.Second,
			IdleConnTimeout:       90 * time.Second,
			ForceAttemptHTTP2:     true,
			DisableCompression:    true, // compression would delay the events of a stream
		},
		CheckRedirect: checkRedirect,
	}
}

// RedirectError reports that the server has another address. Requests that publish are not sent
// there by themselves, since a redirect would lose their body.
type RedirectError struct {
	URL string // the new address, without a path
}

func (e *RedirectError) Error() string { return "the server has moved to " + e.URL }

func checkRedirect(req *http.Request, via []*http.Request) error {
	if via[0].Method != req.Method {
		return &RedirectError{URL: req.URL.Scheme + "://" + req.URL.Host}
	}
	if len(via) >= 10 {
		return errors.New("the server redirects too often")
	}
	return nil
}

// Do sends any other request to the server, once. The URL of the request has only a path and a
// query, such as /rooms/lobby/history. The caller closes the body of the answer. If the status is
// not 2xx, the error is an *Error.
func (c *Client) Do(req *http.Request) (*http.Response, error) {
	base, err := url.Parse(c.URL)
	if err != nil || base.Scheme != "http" && base.Scheme != "https" || base.Host == "" {
		return nil, errURL
	}
	req = req.Clone(req.Context())
	to := *base
	to.Path = strings.TrimSuffix(base.Path, "/") + req.URL.Path
	to.RawPath = strings.TrimSuffix(base.EscapedPath(), "/") + req.URL.EscapedPath()
	to.RawQuery = req.URL.RawQuery
	req.URL = &to
	if c.Token != nil {
		token, err := c.Token()
		if err != nil {
			return nil, fmt.Errorf("token: %w", err)
		}
		req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(token))
	}
	resp, err := cmp.Or(c.HTTP, defaultHTTP).Do(req)
	if err != nil {
		if wrapped, ok := errors.AsType[*url.Error](err); ok { // with the method and the URL
			err = wrapped.Err
		}
		return nil, err
	}
	if resp.StatusCode/100 != 2 {
		defer resp.Body.Close()
		return nil, readError(resp)
	}
	return resp, nil
}

// wait waits before the next attempt. It returns an error if the client has to give up.
func (c *Client) wait(ctx context.Context, reason error, pause time.Duration) error {
	if c.Retry == nil {
		slog.WarnContext(ctx, "parlor client: trying again", "server", c.URL, "reason", reason, "in", pause)
	} else if err := c.Retry(reason, pause); err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		return fmt.Errorf("%w: %w", ctx.Err(), reason)
	case <-time.After(pause):
		return nil
	}
}
