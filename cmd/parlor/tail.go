package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors/client"
	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/actors/sse"
	"github.com/parlor-sse/parlor/cmd/serve/cli"
	"github.com/parlor-sse/parlor/persistence"
)

const tailAbout = `Prints the events of one or several rooms until it is interrupted. Like
EventSource in a browser, it reconnects when the stream ends, with the id of the
last message and after the time that the server has sent.

Each line has the id, the name of the event and its data. With several rooms it
begins with the room. Lines with !!! are gaps and resets that the server has
announced. The program also checks that the ids of each room rise by one. If
they do not, and the server has not announced it, it prints an error and the
exit code is 1.

With --stream it follows a durable stream until that is closed, and writes its
data as parlor stream read does. At the end it says at which offset it stopped.
--from continues there.`

// maxReplay is the maximum of the parameter replay, and more than any room keeps.
const maxReplay = 1 << 30

// tailOptions are the flags of tail.
type tailOptions struct {
	rooms   []string
	kind    string
	from    string
	replay  int // a negative number means the server's default
	format  string
	updates bool
	json    bool
	count   int // number of messages to print; 0 for no limit
}

// tagged reports whether each line begins with the room.
func (o tailOptions) tagged() bool { return len(o.rooms) > 1 || o.format == "tagged" }

func (o tailOptions) subscription() client.Subscription {
	more := make(url.Values)
	if o.format != "" {
		more.Set("format", o.format)
	}
	if o.replay >= 0 {
		more.Set("replay", strconv.Itoa(o.replay))
	}
	return client.Subscription{Rooms: o.rooms, Kind: o.kind, LastEventID: o.from, Parameters: more, Notices: true}
}

// setReplay parses --replay. -1 means the server's default.
func (o *tailOptions) setReplay(text string) error {
	if text == "all" {
		o.replay = maxReplay
		return nil
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < -1 || n > maxReplay {
		return errors.New("it is neither a whole number nor all")
	}
	o.replay = n
	return nil
}

func runTail(ctx context.Context, args []string, p process) error {
	fs := newClientFlags("parlor tail", "[FLAGS] ROOM... | --stream PATH", tailAbout, tailSynonyms...)
	fs.Examples = "parlor tail lobby\nparlor tail lobby news --json\nparlor tail lobby --replay all --count 3\nparlor tail --stream jobs/7"
	var o tailOptions
	fs.StringVar(&o.kind, "kind", "", "`KIND`: kind of the rooms (default: the server's default kind)")
	stream := fs.String("stream", "", "`PATH`: follow this durable stream, and no rooms (default: none)")
	fs.StringVar(&o.from, "from", "", "`ID`: begin after the message with this id, or at this offset of a durable stream; now is its end (default: none)")
	o.replay = -1
	fs.Func("replay", "`N|all`: number of old messages to print first, without --from (default: all that the room keeps)", o.setReplay)
	fs.StringVar(&o.format, "format", "", "`named|plain|tagged`: format of the stream (default: named, or tagged for several rooms)")
	fs.BoolVar(&o.updates, "updates", false, "print update events too")
	fs.BoolVar(&o.json, "json", false, "print each event as a line of JSON")
	fs.IntVar(&o.count, "count", 0, "`N`: end after N messages; 0 for no limit")
	c, rest, err := fs.open(args, 0, maxArguments, p)
	switch {
	case err != nil:
		return err
	case *stream != "" && len(rest) > 0:
		return cli.Usagef("--stream can't be used together with a ROOM")
	case *stream != "":
		return tailStream(ctx, fs, newDurableStream(c, *stream, "parlor tail", p), cmp.Or(o.from, durable.Start), p.stdout)
	case len(rest) == 0:
		return cli.Usagef("write ROOM... or --stream PATH")
	}
	o.rooms = rest
	if slices.Contains(o.rooms, "") {
		return cli.Usagef("ROOM must not be empty")
	}
	if !slices.Contains([]string{"", "named", "plain", "tagged"}, o.format) {
		return cli.Usagef("--format: %q is not one of named, plain, tagged", o.format)
	}
	if o.count < 0 {
		return cli.Usagef("--count must not be negative")
	}
	return newTailer(c, o, p.stdout, p.stderr).run(ctx)
}

// tailStream follows a durable stream.
func tailStream(ctx context.Context, fs *clientFlags, s *durableStream, offset string, w io.Writer) (err error) {
	fs.Visit(func(f *flag.Flag) {
		if !slices.Contains([]string{"server", "token-file", "stream", "from"}, f.Name) {
			err = cli.Usagef("--%s is for rooms, and can't be used together with --stream", f.Name)
		}
	})
	if err != nil {
		return err
	}
	return s.read(ctx, offset, true, w)
}

// tailer prints the events of rooms and checks their order.
type tailer struct {
	client  *client.Client
	options tailOptions
	out     io.Writer // events
	notes   io.Writer // messages about the connection, and problems
	order   tailOrder

	printed  int // number of messages
	problems int // number of problems with the order
}

func newTailer(c *client.Client, o tailOptions, out, notes io.Writer) *tailer {
	t := &tailer{client: c, options: o, out: out, notes: notes, order: make(tailOrder)}
	if at, err := persistence.ParsePosition(o.from); err == nil && len(o.rooms) == 1 {
		t.order[o.rooms[0]] = roomPosition{last: at}
	}
	c.Retry = func(reason error, pause time.Duration) error {
		if reason = plainError(c, reason); errors.Is(reason, errScheme) {
			return reason
		}
		t.note("%v; trying again in %s", reason, pause.Round(time.Millisecond))
		return nil
	}
	return t
}

// run follows the rooms until ctx ends, --count messages were printed, or the server refuses
// permanently.
func (t *tailer) run(ctx context.Context) error {
	o := t.options
	for m, err := range t.client.Subscribe(ctx, o.subscription()) {
		var gap *client.GapError
		switch {
		case errors.As(err, &gap):
			err = t.interruption(m, gap)
		case err != nil:
			return plainError(t.client, err)
		case m.Event == "connected":
			t.note("connected to %s, rooms %s", address(t.client), printable(strings.Join(o.rooms, " ")))
		default:
			err = t.event(m)
		}
		if err != nil {
			return err
		}
		if o.count > 0 && t.printed >= o.count {
			break
		}
	}
	if t.problems > 0 {
		return fmt.Errorf("the order of messages was wrong %d times", t.problems)
	}
	return nil
}

func (t *tailer) note(format string, args ...any) {
	fmt.Fprintf(t.notes, "parlor tail: "+format+"\n", args...)
}

// printedEvent is a printed event, and the JSON of --json.
type printedEvent struct {
	Room  string          `json:"room,omitempty"`
	ID    string          `json:"id,omitempty"`
	Event string          `json:"event"`
	Data  json.RawMessage `json:"data"`
}

// event checks and prints one event.
func (t *tailer) event(m client.Message) error {
	switch {
	case m.Event == "": // an id without an event; with several rooms, only servers can read it
		if len(t.options.rooms) == 1 {
			t.skipErased(m.Room, seqOf(m.ID)+1)
			t.report(t.order.bookmark(m.Room, m.ID))
		}
		return nil
	case m.Event == "update" && !t.options.updates:
		return nil
	case !sse.Reserved(m.Event), m.ID != "": // erased is an event of the server, and has a place in the order
		t.skipErased(m.Room, seqOf(m.ID))
		t.report(t.order.message(m.Room, m.ID))
		// In the plain format, an event without an id may be an update.
		if m.ID != "" || t.options.format != "plain" {
			t.printed++
		}
	}
	s := printedEventOf(m)
	return t.print(s, t.line(s))
}

func printedEventOf(m client.Message) printedEvent {
	return printedEvent{Room: m.Room, ID: m.ID, Event: m.Event, Data: asJSON(m.Data)}
}

// interruption prints a gap or a reset that the server has announced.
func (t *tailer) interruption(m client.Message, gap *client.GapError) error {
	s := printedEventOf(m)
	if m.Event == "reset" {
		delete(t.order, gap.Room) // its ids begin again
		return t.print(s, fmt.Sprintf("!!! reset: room %s does not know our last id (%s), its newest message is %s", gap.Room, gap.Reason, gap.To))
	}
	t.order.gap(gap.Room, gap.Lost)
	return t.print(s, fmt.Sprintf("!!! gap: %d messages of room %s are lost, from %s to %s (%s)", gap.Lost, gap.Room, gap.From, gap.To, gap.Reason))
}

// line returns an event as text.
func (t *tailer) line(s printedEvent) string {
	fields := make([]string, 0, 4)
	if t.options.tagged() {
		fields = append(fields, orDash(s.Room))
	}
	data := string(s.Data)
	var text string
	if json.Unmarshal(s.Data, &text) == nil {
		data = text
	}
	return strings.Join(append(fields, orDash(s.ID), s.Event, data), " ")
}

// print prints an event as JSON, or the given line.
func (t *tailer) print(s printedEvent, line string) error {
	if line = printable(line); t.options.json {
		line = jsonLine(s)
	}
	if _, err := fmt.Fprintln(t.out, line); err != nil {
		return fmt.Errorf("standard output: %w", err)
	}
	return nil
}

func (t *tailer) report(problem string) {
	if problem != "" {
		t.problems++
		t.note("!!! %s", printable(problem))
	}
}

// tailOrder has the position in each room, and checks that the ids of each room rise by one. It ignores
// ids that do not have the form epoch-seq, such as those of other servers.
type tailOrder map[string]roomPosition

// roomPosition is the position of a stream in a room.
type roomPosition struct {
	last persistence.Position // the newest message
	lost uint64               // number of messages after it that the server has announced as lost
}

// message records a message, and returns what is wrong with its id, or "".
func (o tailOrder) message(room, id string) string {
	at, err := persistence.ParsePosition(id)
	if err != nil {
		return ""
	}
	before, known := o[room]
	if known && at.Seq <= before.last.Seq {
		return fmt.Sprintf("room %s: message %s came after %s, so it is repeated or out of order", room, at, before.last)
	}
	o[room] = roomPosition{last: at}
	want := before.last.Seq + before.lost + 1
	switch {
	case !known:
		return ""
	case at.Epoch < before.last.Epoch:
		return fmt.Sprintf("room %s: message %s came after %s, but epochs must not fall", room, at, before.last)
	case at.Seq != want && before.lost > 0:
		return fmt.Sprintf("room %s: message %s came after %s and a gap of %d, but the next number should be %d", room, at, before.last, before.lost, want)
	case at.Seq != want:
		return fmt.Sprintf("room %s: message %s came after %s, so %d are missing without an announced gap", room, at, before.last, at.Seq-want)
	}
	return ""
}

// bookmark records an id without a message, and returns what is wrong with it, or "".
func (o tailOrder) bookmark(room, id string) string {
	at, err := persistence.ParsePosition(id)
	if err != nil {
		return ""
	}
	before, known := o[room]
	o[room] = roomPosition{last: at}
	if known && at.Seq != before.last.Seq+before.lost {
		return fmt.Sprintf("room %s: the stream went from %s to %s without the messages between them", room, before.last, at)
	}
	return ""
}

// gap records how many messages are lost.
func (o tailOrder) gap(room string, lost uint64) {
	if p, known := o[room]; known {
		p.lost += lost
		o[room] = p
	}
}
