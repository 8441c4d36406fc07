package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/actors/client"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
)

const publishAbout = `Publishes MESSAGE in ROOM and prints the id of the message. Without MESSAGE, or
if it is -, it publishes messages from standard input.

A JSON object is published as it is, and other text as {"message": TEXT}. In
standard input each line of text is a message; blank lines are ignored. JSON
objects may have one or several lines, or be in an array; each object is a
message. Invalid JSON is refused, unless you use --text. A file is checked
completely before the first message is published.

If the server can't accept a message at the moment, the program tries again
until --timeout. It always uses the same Idempotency-Key, so the message is
published only once. If a message is refused, the program ends with exit code 1.`

const publishExamples = `parlor publish lobby "Hello World"
parlor publish lobby '{"text":"Hello","from":"ann"}' --event chat
parlor publish lobby - < messages.jsonl
tail -f app.log | parlor publish --text logs -`

// publishOptions are the flags of publish.
type publishOptions struct {
	client.Publication // without the data
	timeout            time.Duration
	form               inputForm
	json               bool
}

func runPublish(ctx context.Context, args []string, p process) error {
	fs := newClientFlags("parlor publish", "[FLAGS] ROOM [MESSAGE|-]", publishAbout, publishSynonyms...)
	fs.Examples = publishExamples
	var o publishOptions
	var text, objects bool
	fs.StringVar(&o.Kind, "kind", "", "`KIND`: kind of the room (default: the server's default kind)")
	fs.StringVar(&o.Event, "event", "", "`NAME`: name of the event (default: broadcast)")
	fs.StringVar(&o.Client, "client", "", "`ID`: send the message only to this client; the room does not keep it (default: all clients)")
	fs.StringVar(&o.User, "user", "", "`USER`: send the message only to this user, the sub of a token; the room does not keep it (default: all users)")
	fs.StringVar(&o.Key, "key", "", "`KEY`: Idempotency-Key of the message; for messages from standard input, it is KEY-N with the number of the line (default: a random key for each message)")
	fs.DurationVar(&o.timeout, "timeout", 10*time.Second, "`DURATION`: how long to try to publish each message")
	fs.BoolVar(&text, "text", false, "send each line as text, even if it looks like JSON")
	fs.BoolVar(&objects, "json-lines", false, "accept only JSON objects, and refuse text")
	fs.BoolVar(&o.json, "json", false, "print the server's answers instead of ids, one a line")
	c, rest, err := fs.open(args, 1, maxArguments, p)
	if err != nil {
		return err
	}
	if o.Room = rest[0]; o.Room == "" {
		return cli.Usagef("ROOM must not be empty")
	}
	if len(rest) > 2 {
		return cli.Usagef("MESSAGE is one argument: put a message of several words in quotes")
	}
	if !validKey(o.Key) {
		return cli.Usagef("--key must be at most %d visible ASCII characters", actors.MaxKeyLen)
	}
	if o.timeout <= 0 {
		return cli.Usagef("--timeout must be more than 0")
	}
	switch {
	case text && objects:
		return cli.Usagef("--text and --json-lines can't be used together")
	case text:
		o.form = onlyText
	case objects:
		o.form = onlyObjects
	}
	var body []byte
	if len(rest) == 2 && rest[1] != "-" {
		if body, err = messageBody(rest[1], o.form); err != nil {
			return cli.Usagef("MESSAGE: %v", err)
		}
	}
	pub := &publisher{client: c, options: o, out: p.stdout, notes: p.stderr}
	if body != nil {
		return pub.publish(ctx, body, o.Key)
	}
	p.announceInput("messages for room " + printable(o.Room) + ", one a line")
	return pub.publishAll(ctx, p)
}

// maxArguments is more than any command needs.
const maxArguments = 1 << 20

// publishAll publishes the messages from standard input in their order.
func (p *publisher) publishAll(ctx context.Context, from process) error {
	if err := p.checkFile(from); err != nil {
		return fmt.Errorf("%w; nothing was sent", err)
	}
	var (
		in    = newMessageReader(from.stdin, p.options.form)
		batch []message // messages that are not sent yet
		size  int       // size of their bodies, in bytes
		sent  int       // number of messages
		texts int       // number of messages that were text
	)
	for {
		found, err := in.next()
		if err != nil && err != io.EOF {
			return fmt.Errorf("%w; messages sent before: %d", err, sent)
		}
		for _, m := range found {
			size += len(m.body)
		}
		batch = append(batch, found...)
		// Check everything that is available before sending it, so that a short input with a
		// mistake is not sent in part.
		if err == nil && size < maxMessage && !in.mayBlock() {
			continue
		}
		for _, m := range batch {
			if err := p.publish(ctx, m.body, m.key(p.options.Key)); err != nil {
				return fmt.Errorf("line %d: %w", m.line, err)
			}
			sent++
			if m.text {
				texts++
			}
		}
		if err == io.EOF {
			if sent == 0 {
				fmt.Fprintln(p.notes, "parlor publish: standard input has no message, so nothing was sent")
			}
			if texts > 0 && texts < sent {
				fmt.Fprintf(p.notes, "parlor publish: of %d messages, %d were not JSON objects and were sent as text; --json-lines refuses text\n", sent, texts)
			}
			return nil
		}
		batch, size = batch[:0], 0
	}
}

// checkFile checks standard input completely if it is a file, and then goes back to the start.
func (p *publisher) checkFile(from process) error {
	f := from.stdinFile()
	if f == nil {
		return nil
	}
	if info, err := f.Stat(); err != nil || !info.Mode().IsRegular() {
		return nil
	}
	start, err := f.Seek(0, io.SeekCurrent)
	if err != nil {
		return err
	}
	in := newMessageReader(from.stdin, p.options.form)
	for err == nil {
		_, err = in.next()
	}
	if err != io.EOF {
		return err
	}
	_, err = f.Seek(start, io.SeekStart)
	return err
}

// validKey reports whether a key is valid; "" means no key.
func validKey(key string) bool {
	return len(key) <= actors.MaxKeyLen && !strings.ContainsFunc(key, func(r rune) bool { return r <= ' ' || r > '~' })
}

// publisher sends messages to one room.
type publisher struct {
	client  *client.Client
	options publishOptions
	out     io.Writer // ids or answers
	notes   io.Writer // messages for people
}

// publish sends a message until the server has accepted or refused it, and prints its id. An empty
// key means a random one.
func (p *publisher) publish(ctx context.Context, body []byte, key string) error {
	within, cancel := context.WithTimeout(ctx, p.options.timeout)
	defer cancel()
	waits := false
	p.client.Retry = func(reason error, _ time.Duration) error {
		if reason = plainError(p.client, reason); errors.Is(reason, errScheme) {
			return reason
		}
		if !waits {
			fmt.Fprintf(p.notes, "parlor publish: %v; trying again for up to %s\n", reason, p.options.timeout)
		}
		waits = true
		return nil
	}
	m := p.options.Publication
	m.Key, m.Data = key, body
	receipt, err := p.client.Send(within, m)
	if err != nil {
		return p.failed(ctx, err)
	}
	return p.print(receipt)
}

// failed explains an error, and says whether the message was published.
func (p *publisher) failed(ctx context.Context, err error) error {
	unknown := errors.Is(err, client.ErrUnknownOutcome)
	if unknown {
		err = errors.Unwrap(err)
	}
	switch {
	case ctx.Err() != nil:
		err = errors.New("interrupted")
	case errors.Is(err, context.DeadlineExceeded):
		err = errors.New("no answer in time")
	default:
		err = plainError(p.client, err)
	}
	if unknown && !errors.Is(err, errScheme) {
		return fmt.Errorf("%w; %w", err, client.ErrUnknownOutcome)
	}
	return fmt.Errorf("%w; the message was not published", err)
}

// print prints the answer to a published message.
func (p *publisher) print(receipt client.Receipt) error {
	if p.options.json {
		_, err := fmt.Fprintln(p.out, jsonLine(receipt.Answer))
		return err
	}
	text := printable(orDash(receipt.ID)) // a message to one client or user has no id
	if receipt.Duplicate {
		fmt.Fprintf(p.notes, "parlor publish: %s was already published before\n", text)
	}
	_, err := fmt.Fprintln(p.out, text)
	return err
}
