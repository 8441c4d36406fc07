package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"

	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

const streamReadAbout = `Writes the data of a stream to standard output, byte for byte. Messages of a
stream of type application/json are written one a line. At its end, the program
says on standard error at which offset it stopped. --offset continues there.

parlor tail --stream PATH also waits for more data.`

func runStreamRead(ctx context.Context, args []string, p process) error {
	fs := newClientFlags("parlor stream read", "[FLAGS] PATH", streamReadAbout, synonym{"--follow --f", "write parlor tail --stream PATH"})
	fs.Examples = "parlor stream read jobs/7"
	offset := fs.String("offset", durable.Start, "`OFFSET`: where to begin: an offset that a command has printed, -1 for the beginning, or now for the end")
	s, _, err := fs.openStream(args, 1, p)
	if err != nil {
		return err
	}
	if *offset == "" {
		return cli.Usagef("--offset must not be empty")
	}
	return s.read(ctx, *offset, false, p.stdout)
}

// read writes the data from an offset on. With follow, it waits for more until the stream is closed. It
// uses long polls and not events, because events do not keep the line ends of text. An answer is written
// only when it is complete, so that nothing is written twice after a break.
func (s *durableStream) read(ctx context.Context, begin string, follow bool, w io.Writer) error {
	offset, query := begin, url.Values{"offset": {begin}}
	if follow {
		query.Set("live", "long-poll")
	}
	for {
		a, _, err := s.sendWithRetries(ctx, http.MethodGet, query, nil, nil)
		if follow && errors.Is(err, context.Canceled) {
			s.note("stopped at offset %s", printable(offset))
			return nil
		}
		switch {
		case err != nil && offset == begin:
			return err
		case err != nil:
			return fmt.Errorf("%w; stopped at offset %s", err, printable(offset))
		}
		next, upToDate := a.next(), a.header.Get(durable.HeaderUpToDate) != ""
		// Without this check, a wrong answer of the server could cause an endless loop.
		if next == "" || next == offset && !upToDate {
			return fmt.Errorf("the answer of %s does not say where the stream continues", address(s.client))
		}
		if err := writeStream(w, a); err != nil {
			return err
		}
		offset = next
		switch {
		case a.header.Get(durable.HeaderClosed) != "":
			s.note("the stream is closed and ends at offset %s", printable(offset))
			return nil
		case upToDate && !follow:
			s.note("stopped at offset %s; the stream is open", printable(offset))
			return nil
		}
		query.Set("offset", offset)
		if cursor := a.header.Get(durable.HeaderCursor); cursor != "" {
			query.Set("cursor", cursor)
		}
	}
}

// writeStream writes the data of an answer.
func writeStream(w io.Writer, a streamAnswer) error {
	if len(a.body) == 0 || !isJSON(a.header) {
		_, err := w.Write(a.body)
		return err
	}
	var messages []json.RawMessage
	if err := json.Unmarshal(a.body, &messages); err != nil {
		return fmt.Errorf("answer of GET /v1/stream/: %w", err)
	}
	for _, m := range messages {
		if _, err := fmt.Fprintln(w, printable(string(m))); err != nil {
			return err
		}
	}
	return nil
}

// isJSON reports whether a stream with this Content-Type consists of JSON messages.
func isJSON(h http.Header) bool {
	t, _, _ := mime.ParseMediaType(h.Get("Content-Type"))
	return t == "application/json"
}
