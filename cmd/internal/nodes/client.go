package nodes

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/client"
)

// Client sends HTTP requests to a node. It is safe for concurrent use.
type Client struct {
	URL   string // of the node, without a slash at the end
	Token string // sent with each request; may be empty
	HTTP  *http.Client
}

// Answer is the answer to a request.
type Answer struct {
	Status int
	Header http.Header
	Body   []byte
}

func (a Answer) String() string { return fmt.Sprintf("%d %s", a.Status, a.Body) }

// Code returns the error code of the answer, or "" if it has none.
func (a Answer) Code() string {
	var r Refusal
	_ = json.Unmarshal(a.Body, &r) // only JSON has a code
	return r.Code
}

// JSON decodes the answer into v. If it can't, it ends the test.
func (a Answer) JSON(t interface{ Fatalf(string, ...any) }, v any) {
	if err := json.Unmarshal(a.Body, v); err != nil {
		t.Fatalf("%v: %v", a, err)
	}
}

// Refusal is an answer other than 200.
type Refusal struct {
	Status  int    `json:"-"`
	Code    string `json:"error"`
	Outcome string `json:"outcome"` // of a publish: "not_accepted", or unknown
	Text    string `json:"-"`
}

func (r *Refusal) Error() string { return fmt.Sprintf("answered %d: %.200s", r.Status, r.Text) }

func refusalOf(a Answer) *Refusal {
	refusal := &Refusal{Status: a.Status, Text: string(a.Body)}
	_ = json.Unmarshal(a.Body, refusal) // the answer of a proxy may not be JSON
	return refusal
}

// Receipt is the answer to an accepted publish.
type Receipt = client.Receipt

// Ask sends one request. The key is sent as Idempotency-Key, and the body as JSON; both may be
// empty. A request with a body is never repeated.
func (c *Client) Ask(ctx context.Context, method, path, key, body string) (Answer, error) {
	header := make(http.Header)
	if body != "" {
		header.Set("Content-Type", "application/json")
	}
	if key != "" {
		header.Set("Idempotency-Key", key)
	}
	return c.Send(ctx, method, path, header, []byte(body))
}

// Send sends one request with a header, which it may change, and reads the answer.
func (c *Client) Send(ctx context.Context, method, path string, header http.Header, body []byte) (Answer, error) {
	resp, err := c.open(ctx, method, path, header, body)
	if err != nil {
		return Answer{}, err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return Answer{Status: resp.StatusCode, Header: resp.Header, Body: text}, err
}

// open sends one request and returns when the body of the answer can be read.
func (c *Client) open(ctx context.Context, method, path string, header http.Header, body []byte) (*http.Response, error) {
	var content io.Reader
	if len(body) > 0 {
		// If net/http could rewind the body, it might repeat the request.
		content = io.MultiReader(bytes.NewReader(body))
	}
	req, err := http.NewRequestWithContext(ctx, method, c.URL+path, content)
	if err != nil {
		return nil, err
	}
	req.ContentLength, req.Header = int64(len(body)), header
	if c.Token != "" {
		req.Header.Set("Authorization", "Bearer "+c.Token)
	}
	return c.HTTP.Do(req)
}

// Fetch sends a request and decodes the JSON of the answer into v, which may be nil. If the status
// is not 200, the error is a *Refusal.
func (c *Client) Fetch(ctx context.Context, method, path, key, body string, v any) error {
	a, err := c.Ask(ctx, method, path, key, body)
	if err != nil {
		return err
	}
	if a.Status != http.StatusOK {
		return refusalOf(a)
	}
	if v == nil {
		return nil
	}
	if err := json.Unmarshal(a.Body, v); err != nil {
		return fmt.Errorf("%s %s: answer %.200q: %w", method, path, a.Body, err)
	}
	return nil
}

// Publish publishes a message. The query contains the room, as in "room=a".
func (c *Client) Publish(ctx context.Context, query, key, body string) (Receipt, error) {
	var r Receipt
	err := c.Fetch(ctx, http.MethodPost, "/broadcast?"+query, key, body, &r)
	return r, err
}

// Ring returns what the node knows of its cluster.
func (c *Client) Ring(ctx context.Context) (actors.RingInfo, error) {
	var ring actors.RingInfo
	return ring, c.Fetch(ctx, http.MethodGet, "/members", "", "", &ring)
}

// Room returns what the node knows of a room.
func (c *Client) Room(ctx context.Context, room string) (actors.RoomInfo, error) {
	var info actors.RoomInfo
	return info, c.Fetch(ctx, http.MethodGet, "/rooms/"+room, "", "", &info)
}

// DeleteRoom deletes a room.
func (c *Client) DeleteRoom(ctx context.Context, room string) (Answer, error) {
	return c.Ask(ctx, http.MethodDelete, "/rooms/"+room, "", "")
}

// Unsent reports whether an error means that there was no connection, so that nothing was sent.
func Unsent(err error) bool {
	var network *net.OpError
	return errors.As(err, &network) && network.Op == "dial"
}
