package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

const streamAppendAbout = `Appends DATA to a stream and prints the offset of the new end. Without DATA, or
if it is -, it appends standard input as it comes, and prints the offset when
the input ends. For a stream of type application/json, the input consists of
JSON values. Each is a message, and so is each element of an array.

If the connection breaks, the program tries again until --timeout. Each request
has a number (Producer-Seq), so the server appends its data only once.`

func runStreamAppend(ctx context.Context, args []string, p process) error {
	fs := newClientFlags("parlor stream append", "[FLAGS] PATH [DATA|-]", streamAppendAbout)
	fs.Examples = `parlor stream append chat-42 '{"from":"ann","text":"Hello"}'
make 2>&1 | parlor stream append jobs/7`
	contentType := fs.String("type", "", "`TYPE`: content type of the stream (default: ask the server, for which a token needs the right to read)")
	timeout := fs.Duration("timeout", 10*time.Second, "`DURATION`: how long to try to append each part")
	s, rest, err := fs.openStream(args, maxArguments, p)
	if err != nil {
		return err
	}
	if len(rest) > 2 {
		return cli.Usagef("DATA is one argument: put data of several words in quotes")
	}
	if len(rest) == 2 && rest[1] == "" {
		return cli.Usagef("DATA must not be empty")
	}
	if *timeout <= 0 {
		return cli.Usagef("--timeout must be more than 0")
	}
	a := &appender{stream: s, timeout: *timeout, producer: rand.Text(), header: http.Header{"Content-Type": {*contentType}}}
	if *contentType == "" {
		if err := a.findType(ctx); err != nil {
			return err
		}
	}
	if len(rest) == 2 && rest[1] != "-" {
		err = a.append(ctx, []byte(rest[1]))
	} else {
		p.announceInput("data for stream " + printable(rest[0]))
		err = a.appendAll(ctx, p.stdin)
	}
	if err != nil {
		return err
	}
	return a.last.printEnd(p.stdout)
}

// appender appends to a stream as an idempotent producer.
type appender struct {
	stream   *durableStream
	timeout  time.Duration // for each request
	producer string        // Producer-Id
	seq      int           // Producer-Seq of the next request
	header   http.Header   // with the stream's Content-Type
	last     streamAnswer
}

// findType asks the server for the type of the stream. Errors of GET have a body that explains them,
// and those of HEAD do not.
func (a *appender) findType(ctx context.Context) error {
	within, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	found, _, err := a.stream.sendWithRetries(within, http.MethodGet, url.Values{"offset": {durable.Now}}, nil, nil)
	if err != nil {
		return err
	}
	a.header.Set("Content-Type", found.header.Get("Content-Type"))
	return nil
}

// append appends data with one request, which is repeated until the server answers.
func (a *appender) append(ctx context.Context, data []byte) error {
	within, cancel := context.WithTimeout(ctx, a.timeout)
	defer cancel()
	h := a.header.Clone()
	h.Set("Producer-Id", a.producer)
	h.Set("Producer-Epoch", "0")
	h.Set("Producer-Seq", strconv.Itoa(a.seq))
	answer, unknown, err := a.stream.sendWithRetries(within, http.MethodPost, nil, h, data)
	switch {
	case err == nil:
		a.seq++
		a.last = answer
		return nil
	case errors.Is(err, context.Canceled):
		err = errors.New("interrupted")
	}
	if unknown {
		return fmt.Errorf("%w; it is not known whether the data was appended", err)
	}
	return fmt.Errorf("%w; the data was not appended", err)
}

const (
	// maxAppend is how many bytes a request has, unless it has a single larger JSON value. Servers
	// accept 8 MiB.
	maxAppend = 256 << 10
	// readSize is how many bytes of input are read at once.
	readSize = 64 << 10
	// maxWaiting is how many parts of the input may wait while a request is under way.
	maxWaiting = 64
)

// part is a part of the input that must not be divided.
type part struct {
	data  []byte
	count int   // how many bytes or JSON values of the input this is
	err   error // the last part only has an error, io.EOF at the end of the input
}

// appendAll appends the input. Each request has what has come during the one before.
func (a *appender) appendAll(ctx context.Context, in io.Reader) error {
	within, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan struct{}) // and not within, because the last part may say that ctx has ended
	defer close(done)
	parts, asJSON := make(chan part, maxWaiting), isJSON(a.header)
	go func() {
		next := dataParts(interruptible{within, in}, strings.HasPrefix(a.header.Get("Content-Type"), "text/"))
		if asJSON {
			next = jsonParts(interruptible{within, in})
		}
		for {
			p := next()
			select {
			case parts <- p:
			case <-done:
				return
			}
			if p.err != nil {
				return
			}
		}
	}()
	sent, unit := 0, "bytes" // what was appended
	if asJSON {
		unit = "values"
	}
	for p, pending := <-parts, true; ; {
		var batch []byte
		count := 0
		for pending && p.err == nil && (len(batch) == 0 || len(batch)+len(p.data) <= maxAppend) {
			if asJSON && len(batch) > 0 {
				batch = append(batch, ',')
			}
			batch = append(batch, p.data...)
			count += p.count
			select {
			case p = <-parts:
			default:
				pending = false
			}
		}
		if asJSON {
			batch = append(append([]byte{'['}, batch...), ']')
		}
		if count > 0 {
			if err := a.append(ctx, batch); err != nil {
				return fmt.Errorf("%w; %s appended before: %d", err, unit, sent)
			}
			sent += count
		}
		if !pending {
			p, pending = <-parts, true
		}
		switch {
		case errors.Is(p.err, io.EOF) && sent == 0:
			a.stream.note("standard input is empty, so nothing was appended")
			return nil
		case errors.Is(p.err, io.EOF):
			return nil
		case p.err != nil:
			return fmt.Errorf("standard input: %w; %s appended before: %d", p.err, unit, sent)
		}
	}
}

// dataParts returns a function that reads what there is. Text does not end within a character,
// because readers of events may get each request's text by itself.
func dataParts(in io.Reader, text bool) func() part {
	buf := make([]byte, readSize)
	var begun []byte // a character that is not complete
	var failed error
	return func() part {
		for failed == nil {
			n, err := in.Read(buf)
			failed = err
			data := append(begun, buf[:n]...)
			whole := len(data)
			if text && err == nil {
				whole = wholeCharacters(data)
			}
			begun = bytes.Clone(data[whole:])
			if whole > 0 {
				return part{data: bytes.Clone(data[:whole]), count: whole}
			}
		}
		return part{err: failed}
	}
}

// wholeCharacters returns how many bytes there are before a UTF-8 character that is incomplete.
func wholeCharacters(data []byte) int {
	for i := len(data) - 1; i >= max(0, len(data)-utf8.UTFMax+1); i-- {
		if utf8.RuneStart(data[i]) {
			if !utf8.FullRune(data[i:]) {
				return i
			}
			break
		}
	}
	return len(data)
}

// jsonParts returns a function that reads JSON values. Of an array it returns the elements, with
// commas between them.
func jsonParts(in io.Reader) func() part {
	buffered := bufio.NewReader(in)
	values, begun := json.NewDecoder(buffered), false
	return func() part {
		if !begun { // Windows programs begin a file with a byte order mark
			begun = true
			if r, _, err := buffered.ReadRune(); err != nil {
				return part{err: err}
			} else if r != '\ufeff' {
				_ = buffered.UnreadRune() // works after ReadRune
			}
		}
		for {
			var value json.RawMessage
			if err := values.Decode(&value); err != nil {
				return part{err: err}
			}
			if value[0] == '[' {
				value = bytes.TrimSpace(value[1 : len(value)-1])
			}
			if len(value) > 0 {
				return part{data: value, count: 1}
			}
		}
	}
}
