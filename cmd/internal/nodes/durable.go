package nodes

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/actors/sse"
)

// durableRoute is where the URLs of durable streams begin.
const durableRoute = "/v1/stream/"

// CreateDurable creates a durable stream of a content type, unless there is one already.
func (c *Client) CreateDurable(ctx context.Context, path, contentType string) (Answer, error) {
	return c.Send(ctx, http.MethodPut, durableRoute+path, http.Header{"Content-Type": {contentType}}, nil)
}

// DeleteDurable deletes a durable stream.
func (c *Client) DeleteDurable(ctx context.Context, path string) (Answer, error) {
	return c.Ask(ctx, http.MethodDelete, durableRoute+path, "", "")
}

// Append is what an idempotent producer appends to a durable stream with one request.
type Append struct {
	Path     string
	Type     string // content type of the stream
	Producer string
	Epoch    int
	Seq      int // from 0 in each epoch
	Data     []byte
	Close    bool // nothing can be appended after it
}

// Append sends a request of a producer once. Without an answer it is not known whether the data was
// appended, and the same request can be sent again.
func (c *Client) Append(ctx context.Context, a Append) (Answer, error) {
	header := http.Header{
		"Content-Type": {a.Type}, "Producer-Id": {a.Producer},
		"Producer-Epoch": {strconv.Itoa(a.Epoch)}, "Producer-Seq": {strconv.Itoa(a.Seq)},
	}
	if a.Close {
		header.Set(durable.HeaderClosed, "true")
	}
	return c.Send(ctx, http.MethodPost, durableRoute+a.Path, header, a.Data)
}

// ReadMode is a way to read a durable stream: the value of the parameter live.
type ReadMode string

const (
	CatchUp  ReadMode = ""          // get what is there
	LongPoll ReadMode = "long-poll" // wait for data if there is none
	SSE      ReadMode = "sse"       // follow the stream as an EventSource does
)

// ReadModes are all ways to read a durable stream.
var ReadModes = []ReadMode{CatchUp, LongPoll, SSE}

// Piece is data of a durable stream.
type Piece struct {
	Data     []byte
	Next     string // the offset of its end
	UpToDate bool   // there was no more data
	Closed   bool   // there will never be more data
}

// readTimeout is how long an answer may pause before it counts as broken. Servers send a heartbeat every
// 15 s.
const readTimeout = 20 * time.Second

// ReadDurable sends one request for the data from an offset on, and calls got with each piece of the
// answer. An event stream has many pieces. It ends with an error, unless the durable stream is closed.
// If the server refuses the request, the error is a *Refusal.
func (c *Client) ReadDurable(ctx context.Context, path, offset string, mode ReadMode, got func(Piece) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	timer := time.AfterFunc(readTimeout, func() { cancel(fmt.Errorf("silent for %v", readTimeout)) })
	defer timer.Stop()
	query, header := url.Values{"offset": {offset}}, make(http.Header)
	if mode != CatchUp {
		query.Set("live", string(mode))
	}
	if mode == SSE && offset != durable.Start {
		// An EventSource always uses the same URL.
		query.Set("offset", durable.Start)
		header.Set("Last-Event-ID", offset)
	}
	resp, err := c.open(ctx, http.MethodGet, durableRoute+path+"?"+query.Encode(), header, nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body := &timedReader{resp.Body, timer}
	switch {
	case mode == SSE && resp.StatusCode == http.StatusNoContent: // the client has everything, and must not come back
		return got(Piece{Next: offset, UpToDate: true, Closed: true})
	case mode == SSE && resp.StatusCode == http.StatusOK:
		return readEvents(body, got)
	}
	data, err := io.ReadAll(body)
	switch {
	case err != nil:
		return err
	case resp.StatusCode/100 != 2:
		return refusalOf(Answer{Status: resp.StatusCode, Body: data})
	}
	is := func(name string) bool { return resp.Header.Get(name) == "true" }
	return got(Piece{Data: data, Next: resp.Header.Get(durable.HeaderNext), UpToDate: is(durable.HeaderUpToDate), Closed: is(durable.HeaderClosed)})
}

// maxDurableEvent is the maximum size of an event of a durable stream.
const maxDurableEvent = 16 << 20

// readEvents reads an event stream to its end. A "data" event is incomplete until a "control"
// event follows it.
func readEvents(body io.Reader, got func(Piece) error) error {
	events := sse.NewDecoder(body, sse.Options{MaxEvent: maxDurableEvent})
	var data []byte
	for {
		e, err := events.Next()
		if err != nil {
			return err
		}
		switch e.Name {
		case "data":
			data = append(data, e.Data...)
		case "control":
			var control struct {
				UpToDate     bool
				StreamClosed bool
			}
			if err := json.Unmarshal(e.Data, &control); err != nil {
				return fmt.Errorf("event control %.200q: %w", e.Data, err)
			}
			if err := got(Piece{Data: data, Next: e.ID, UpToDate: control.UpToDate, Closed: control.StreamClosed}); err != nil || control.StreamClosed {
				return err
			}
			data = nil
		default:
			return fmt.Errorf("unknown event %q", e.Name)
		}
	}
}

// timedReader restarts its timer after each read.
type timedReader struct {
	io.Reader
	timer *time.Timer
}

func (r *timedReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.timer.Reset(readTimeout)
	return n, err
}
