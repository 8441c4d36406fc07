package main

import (
	"errors"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/durable"
)

// Answer is an answer that is being written. The room stores it until it is complete.
type Answer struct {
	Key      string // in the room's storage; also the name of the work
	Stream   string // path of the durable stream, below /v1/stream/
	Question string
	Asked    bool   // the stream exists, and clients know the question
	Tokens   int    // how many there are
	Last     string // the last token, which the stream may not have yet
}

func (a *Answer) save(ctx *actors.Context) error { return ctx.Storage().PutJSON(a.Key, a) }

// write writes the answer. It continues where an earlier owner of the room stopped.
func (a *Answer) write(w *actors.Work) error {
	if !a.Asked {
		if _, err := a.send(w, http.MethodPut, http.Header{"Content-Type": {"text/plain"}}, ""); err != nil {
			return err
		}
		a.Asked = true
		err := w.Do(func(ctx *actors.Context) error {
			return errors.Join(a.save(ctx), ctx.Broadcast("asked", map[string]string{"question": a.Question, "stream": a.Stream}))
		})
		if err != nil {
			return err
		}
	}
	if err := a.writeTokens(w); err != nil {
		return err
	}
	if _, err := a.send(w, http.MethodPost, http.Header{"Stream-Closed": {"true"}}, ""); err != nil {
		return err
	}
	return w.Do(func(ctx *actors.Context) error {
		_, err := ctx.Storage().Delete(a.Key)
		return err
	})
}

// writeTokens appends tokens until there are no more, or somebody has closed the stream.
func (a *Answer) writeTokens(w *actors.Work) error {
	soFar := ""
	if a.Tokens > 0 { // an earlier owner has begun
		if open, err := a.appendLast(w); !open || err != nil {
			return err
		}
		res, err := a.send(w, http.MethodGet, nil, "")
		if err != nil {
			return err
		}
		text, err := io.ReadAll(res.Body)
		if err != nil {
			return err
		}
		soFar = string(text)
	}
	for token := range generate(w, a.Question, soFar) {
		if token == "" {
			continue // nothing to append
		}
		a.Tokens, a.Last = a.Tokens+1, token
		if err := w.Do(a.save); err != nil {
			return err
		}
		if open, err := a.appendLast(w); !open || err != nil {
			return err
		}
	}
	return w.Err()
}

// appendLast appends the last token to the stream. The stream ignores it if it has the token
// already, which it knows by the number in Producer-Seq. If the stream is closed, open is false.
func (a *Answer) appendLast(w *actors.Work) (open bool, err error) {
	res, err := a.send(w, http.MethodPost, http.Header{
		"Content-Type":   {"text/plain"},
		"Producer-Id":    {"ai-chat"},
		"Producer-Epoch": {"0"},
		"Producer-Seq":   {strconv.Itoa(a.Tokens - 1)},
	}, a.Last)
	return err == nil && res.StatusCode < 300, err
}

// send sends a request to the stream, which is a room too, until there is an answer.
func (a *Answer) send(w *actors.Work, method string, header http.Header, body string) (*http.Response, error) {
	answers := make(chan *http.Response, 1)
	for {
		err := w.Do(func(ctx *actors.Context) error {
			r, err := http.NewRequest(method, "/", strings.NewReader(body))
			if err != nil {
				return err
			}
			r.Header = header
			return ctx.Room(durable.KindName, actors.RoomFor(a.Stream)).Fetch(r,
				func(_ *actors.Context, res *http.Response, _ error) { answers <- res })
		})
		if err != nil {
			return nil, err
		}
		select {
		case <-w.Done():
			return nil, w.Err()
		case res := <-answers:
			if res != nil {
				return res, nil
			}
			time.Sleep(time.Second) // the stream can't be reached at the moment
		}
	}
}
