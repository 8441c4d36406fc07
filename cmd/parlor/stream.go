package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/parlor-sse/parlor/actors/client"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

const streamAbout = `Uses durable streams: each keeps everything that is appended to it, and can be
read from any position. PATH is the part of its URL after /v1/stream/.

  create   create a stream
  append   append data, also from standard input
  read     write the data to standard output; parlor tail waits for more
  list     list the paths of all streams
  close    end a stream: nothing can be appended any more
  delete   delete a stream and its data, or all streams with a prefix

Each has a --help.`

const streamExamples = `parlor stream create jobs/7 --type text/plain
make 2>&1 | parlor stream append jobs/7
parlor tail --stream jobs/7`

// streamCommands are the commands of parlor stream.
var streamCommands = map[string]func(context.Context, []string, process) error{
	"create": runStreamCreate, "append": runStreamAppend, "read": runStreamRead,
	"list": runStreamList, "close": runStreamClose, "delete": runStreamDelete,
}

func runStream(ctx context.Context, args []string, p process) error {
	if len(args) > 0 {
		if command, ok := streamCommands[args[0]]; ok {
			return command(ctx, args[1:], p)
		}
	}
	fs := cli.NewFlagSet("parlor stream", "create|append|read|list|close|delete [FLAGS] PATH", streamAbout)
	fs.Examples = streamExamples
	rest, err := fs.Parse(args, 1, maxArguments, p.stdout)
	if err != nil {
		return err
	}
	return cli.Usagef("%q is not one of create, append, read, list, close, delete", rest[0])
}

func runStreamCreate(ctx context.Context, args []string, p process) error {
	fs := newClientFlags("parlor stream create", "[FLAGS] PATH",
		"Creates a stream and prints the offset of its end. It does nothing if there is\nsuch a stream already, and fails if that has another type or lifetime.")
	fs.Examples = "parlor stream create chat-42 --type application/json\nparlor stream create jobs/7 --type text/plain --ttl 7d"
	contentType := fs.String("type", "", "`TYPE`: content type of the data (default: application/octet-stream)")
	ttl := fs.Duration("ttl", 0, "`DURATION`: delete the stream when nobody has read or written it for so long; 0s for never")
	expires := fs.String("expires", "", "`TIME`: delete the stream at this time, such as 2030-01-02T15:04:05Z (default: never)")
	s, _, err := fs.openStream(args, 1, p)
	if err != nil {
		return err
	}
	header := make(http.Header)
	if *contentType != "" {
		header.Set("Content-Type", *contentType)
	}
	if *ttl < 0 || *ttl%time.Second != 0 {
		return cli.Usagef("--ttl must be whole seconds")
	}
	if *ttl > 0 {
		header.Set("Stream-TTL", strconv.FormatInt(int64(*ttl/time.Second), 10))
	}
	if *expires != "" {
		if *ttl > 0 {
			return cli.Usagef("--ttl and --expires can't be used together")
		}
		if _, err := time.Parse(time.RFC3339, *expires); err != nil {
			return cli.Usagef("--expires: %q is not a time such as 2030-01-02T15:04:05Z", *expires)
		}
		header.Set("Stream-Expires-At", *expires)
	}
	return s.change(ctx, p.stdout, http.MethodPut, header)
}

func runStreamClose(ctx context.Context, args []string, p process) error {
	fs := newClientFlags("parlor stream close", "[FLAGS] PATH",
		"Closes a stream and prints the offset of its end. Its data can still be read,\nand readers learn that no more will come. A closed stream stays closed.")
	fs.Examples = "parlor stream close jobs/7"
	s, _, err := fs.openStream(args, 1, p)
	if err != nil {
		return err
	}
	return s.change(ctx, p.stdout, http.MethodPost, http.Header{durable.HeaderClosed: {"true"}})
}

// changeTimeout is how long to try to create, close or delete a stream.
const changeTimeout = 10 * time.Second

// change sends a request without a body, and prints the offset in the answer, if there is one.
func (s *durableStream) change(ctx context.Context, w io.Writer, method string, header http.Header) error {
	within, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	a, _, err := s.sendWithRetries(within, method, nil, header, nil)
	if err != nil {
		return err
	}
	return a.printEnd(w)
}

// durableStream is a durable stream at a server.
type durableStream struct {
	client  *client.Client
	route   string    // path of its URL
	notes   io.Writer // messages for people
	command string    // the program's name in them
}

func newDurableStream(c *client.Client, path, command string, p process) *durableStream {
	route := url.URL{Path: "/v1/stream/" + path}
	return &durableStream{client: c, route: route.EscapedPath(), notes: p.stderr, command: command}
}

// openStream is open for a command whose first argument is the path of a durable stream.
func (fs *clientFlags) openStream(args []string, most int, p process) (*durableStream, []string, error) {
	c, rest, err := fs.open(args, 1, most, p)
	if err != nil {
		return nil, nil, err
	}
	if rest[0] == "" {
		return nil, nil, cli.Usagef("PATH must not be empty")
	}
	return newDurableStream(c, rest[0], "parlor stream", p), rest, nil
}

func (s *durableStream) note(format string, args ...any) {
	fmt.Fprintf(s.notes, s.command+": "+format+"\n", args...)
}

// streamAnswer is an answer with a status of success.
type streamAnswer struct {
	header http.Header
	body   []byte
}

// next returns the offset of the end of the stream, or of the data in the body.
func (a streamAnswer) next() string { return a.header.Get(durable.HeaderNext) }

// printEnd prints the offset in an answer, if there is one.
func (a streamAnswer) printEnd(w io.Writer) error {
	if a.next() == "" {
		return nil
	}
	_, err := fmt.Fprintln(w, printable(a.next()))
	return err
}

// send sends a request once. The answer is complete, or there is an error.
func (s *durableStream) send(ctx context.Context, method string, query url.Values, header http.Header, body []byte) (a streamAnswer, err error) {
	target := s.route
	if len(query) > 0 {
		target += "?" + query.Encode()
	}
	req, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	if err != nil {
		return a, err
	}
	if header != nil {
		req.Header = header
	}
	resp, err := s.client.Do(req)
	if err != nil {
		return a, err
	}
	defer resp.Body.Close()
	a.header = resp.Header
	if a.body, err = io.ReadAll(http.MaxBytesReader(nil, resp.Body, maxAnswer)); err != nil {
		return a, fmt.Errorf("the answer is not complete: %w", err)
	}
	return a, nil
}

const (
	// maxAttempt is how long one attempt may take. Long polls take some seconds.
	maxAttempt = time.Minute
	// Bounds of the pause between two attempts.
	minStreamPause = 100 * time.Millisecond
	maxStreamPause = 10 * time.Second
)

// sendWithRetries sends a request until the server has accepted or refused it, or ctx ends. After an error,
// unknown reports whether the server may have accepted it nevertheless.
func (s *durableStream) sendWithRetries(ctx context.Context, method string, query url.Values, header http.Header, body []byte) (a streamAnswer, unknown bool, err error) {
	for most := minStreamPause; ; most = min(2*most, maxStreamPause) {
		within, cancel := context.WithTimeout(ctx, maxAttempt)
		a, err = s.send(within, method, query, header, body)
		cancel()
		if err == nil {
			return a, false, nil
		}
		if errors.Is(ctx.Err(), context.Canceled) {
			return a, true, ctx.Err()
		}
		pause := minStreamPause + rand.N(most)
		var refused *client.Error
		if errors.As(err, &refused) {
			pause = max(pause, refused.RetryAfter)
			if unknown && method == http.MethodDelete && (refused.Status == http.StatusNotFound || refused.Status == http.StatusGone) {
				return a, false, nil // an earlier attempt has deleted the stream
			}
		}
		again := client.Temporary(err)
		unknown = unknown || again && !notSent(err)
		if errors.Is(err, context.DeadlineExceeded) {
			err = errors.New("no answer in time")
		}
		err = plainError(s.client, err)
		if !again || ctx.Err() != nil || errors.Is(err, errScheme) {
			return a, unknown, err
		}
		if most == minStreamPause {
			s.note("%v; trying again", err)
		}
		select {
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.Canceled) {
				err = ctx.Err()
			}
			return a, unknown, err
		case <-time.After(pause):
		}
	}
}

// notSent reports whether a request that failed has surely changed nothing.
func notSent(err error) bool {
	var refused *client.Error
	if errors.As(err, &refused) {
		return refused.Status < 500
	}
	var network *net.OpError
	return errors.As(err, &network) && network.Op == "dial"
}

const streamListAbout = `Prints the paths of all streams of the cluster that begin with PREFIX, sorted, one
a line. A stream that was created a moment ago may still be missing. A token
needs the right to read all streams and all rooms.`

func runStreamList(ctx context.Context, args []string, p process) error {
	fs := newClientFlags("parlor stream list", "[FLAGS] [PREFIX]", streamListAbout)
	fs.Examples = "parlor stream list\nparlor stream list jobs/"
	c, rest, err := fs.open(args, 0, 1, p)
	if err != nil {
		return err
	}
	query := url.Values{}
	if len(rest) > 0 {
		query.Set("prefix", rest[0])
	}
	found := false
	err = eachItem(ctx, c, "/streams", query, func(item json.RawMessage) error {
		var stream struct{ Path string }
		if err := json.Unmarshal(item, &stream); err != nil {
			return fmt.Errorf("answer of GET /streams: %w", err)
		}
		found = true
		_, err := fmt.Fprintln(p.stdout, printable(stream.Path))
		return err
	})
	if err == nil && !found {
		fmt.Fprintln(p.stderr, "parlor stream: there is no such stream")
	}
	return err
}
