package client

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync/atomic"
	"time"
)

const (
	// publishTimeout is how long a message is tried if the context has no deadline.
	publishTimeout = 30 * time.Second
	// Bounds of the longest pause between two attempts, which doubles.
	minPublishPause = 100 * time.Millisecond
	maxPublishPause = 2 * time.Second
	// maxAnswer is the maximum size of the answer to a message, in bytes.
	maxAnswer = 1 << 20
)

// Publication is a message to publish.
type Publication struct {
	Room  string // a name, or any other text
	Kind  string // kind of the room; empty for the server's default
	Event string // name of the event; empty for broadcast
	// Client or User, unless empty, is the only one to get the message. The room does not keep it.
	Client string
	User   string
	// Key is the Idempotency-Key: a message with the key of an earlier one is not published again.
	// Empty stands for a random key.
	Key string
	// Data must become a JSON object with encoding/json. A []byte or json.RawMessage is sent as
	// it is.
	Data any
}

// Receipt is the answer to a message that the server has accepted.
type Receipt struct {
	ID          string          `json:"id"` // empty for a message to one client or user
	Room        string          `json:"room"`
	Data        json.RawMessage `json:"data"` // the message as the room keeps it, with its timestamp
	Durability  string          `json:"durability"`
	Replicas    string          `json:"replicas"`    // how many replicas have the message, such as 2/3
	Subscribers int             `json:"subscribers"` // how many streams get it
	Duplicate   bool            `json:"duplicate"`   // it was published before with the same key

	Answer json.RawMessage `json:"-"` // the whole answer
}

// Publish publishes data, which becomes a JSON object, in a room. See Send.
func (c *Client) Publish(ctx context.Context, room string, data any) (Receipt, error) {
	return c.Send(ctx, Publication{Room: room, Data: data})
}

// Send publishes a message. If the server can't be reached or can't accept the message at the
// moment, Send tries again with the same key until ctx ends, or for 30 seconds if ctx has no
// deadline. If the server refuses the message, the error is an *Error. After an error that is not
// ErrUnknownOutcome, the message was not published.
func (c *Client) Send(ctx context.Context, p Publication) (Receipt, error) {
	body, err := p.body()
	if err != nil {
		return Receipt{}, err
	}
	if p.Key == "" {
		p.Key = rand.Text()
	}
	if _, limited := ctx.Deadline(); !limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, publishTimeout)
		defer cancel()
	}
	unknown := false // an earlier attempt may have published the message
	for longest := minPublishPause; ; longest = min(2*longest, maxPublishPause) {
		receipt, sent, err := c.attempt(ctx, p, body)
		if err == nil {
			return receipt, nil
		}
		again, lost := classify(err, sent)
		unknown = unknown || lost
		pause := mathrand.N(longest)
		if refused, ok := errors.AsType[*Error](err); ok {
			pause = max(pause, refused.RetryAfter)
		}
		if deadline, _ := ctx.Deadline(); again && ctx.Err() == nil && time.Until(deadline) > pause {
			if err = c.wait(ctx, err, pause); err == nil {
				continue
			}
		}
		if unknown {
			err = unknownOutcome{err}
		}
		return Receipt{}, err
	}
}

func (p Publication) body() ([]byte, error) {
	switch data := p.Data.(type) {
	case []byte:
		return data, nil
	case json.RawMessage:
		return data, nil
	}
	return json.Marshal(p.Data)
}

// classify reports whether to try again after an error, and whether the message may have been
// published. Without an answer that depends on whether the request was sent.
func classify(err error, sent bool) (again, unknown bool) {
	again = Temporary(err)
	var refused *Error
	if !errors.As(err, &refused) {
		return again, sent && !errors.As(err, new(*RedirectError))
	}
	switch refused.Status {
	case http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return true, refused.outcome != "not_accepted"
	}
	return again && refused.Status < 500, refused.Status >= 500
}

// attempt sends a message once. It also reports whether there was a connection, on which the server
// may have received the message.
func (c *Client) attempt(ctx context.Context, p Publication, body []byte) (r Receipt, sent bool, err error) {
	query := url.Values{"room": {p.Room}}
	for name, value := range map[string]string{"kind": p.Kind, "event": p.Event, "client": p.Client, "user": p.User} {
		if value != "" {
			query.Set(name, value)
		}
	}
	var connected atomic.Bool // GotConn may be called after Do has returned
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	})
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "/broadcast?"+query.Encode(), bytes.NewReader(body))
	if err != nil {
		return Receipt{}, false, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Idempotency-Key", p.Key)
	resp, err := c.Do(req)
	if err != nil {
		return Receipt{}, connected.Load(), err
	}
	defer resp.Body.Close()
	if r.Answer, err = io.ReadAll(io.LimitReader(resp.Body, maxAnswer)); err != nil {
		return Receipt{}, true, err
	}
	if err := json.Unmarshal(r.Answer, &r); err != nil {
		return Receipt{}, true, fmt.Errorf("answer of POST /broadcast: %w: %w", errNotParlor, err)
	}
	return r, true, nil
}
