package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"regexp"
	"time"

	"github.com/parlor-sse/parlor/actors/durable"
	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// Auditor writes, deletes and reads one room or one durable stream that no other client uses
// meanwhile. It repeats each request until it knows the result, or for retryTimeout. It also works
// after its cluster was closed. Only one goroutine may use it at a time.
type Auditor struct {
	*Cluster
	name    string
	durable bool
	rng     *rand.Rand

	writes int  // so far; it makes the marks unique
	seq    int  // of the next append; a deletion starts it anew
	closed bool // what the last reading said
}

// AuditRoom returns an auditor for a room.
func (c *Cluster) AuditRoom(name string) *Auditor {
	return &Auditor{Cluster: c, name: name, rng: c.random(-int(c.auditors.Add(1)))}
}

// AuditStream returns an auditor for a durable stream.
func (c *Cluster) AuditStream(name string) *Auditor {
	a := c.AuditRoom(name)
	a.durable = true
	return a
}

// Durable reports whether the auditor is that of a durable stream.
func (a *Auditor) Durable() bool { return a.durable }

// insist makes attempts until one returns nil. If none does, the error has the last cause.
func (a *Auditor) insist(ctx context.Context, what string, attempt func(context.Context, Node) error) error {
	ctx, cancel := context.WithTimeout(ctx, retryTimeout)
	defer cancel()
	last := errors.New("there was no time for an attempt")
	a.retry(ctx, a.rng, func(one context.Context, node Node) bool {
		err := attempt(one, node)
		if err == nil || ctx.Err() == nil { // the end of the time says less than the attempt before
			last = err
		}
		return err == nil
	})
	if last != nil {
		return fmt.Errorf("%s %s: %w", what, a.name, last)
	}
	return nil
}

// accepted returns nil if a request was answered with 2xx.
func accepted(a nodes.Answer, err error) error {
	if err == nil && a.Status/100 != 2 {
		err = fmt.Errorf("answered %.300v", a)
	}
	return err
}

// marks matches the mark of every write.
var marks = regexp.MustCompile(`mark:[a-z0-9]+:[0-9]+;`)

// Marks returns the marks of the auditors' writes that occur in data.
func Marks(data []byte) (all []string) {
	for _, mark := range marks.FindAll(data, -1) {
		all = append(all, string(mark))
	}
	return all
}

// text returns about size random characters, without line breaks. They can't be compressed much.
func text(rng *rand.Rand, size int) []byte {
	random := make([]byte, size*3/4)
	_, _ = rand.NewChaCha8([32]byte(fmt.Appendf(nil, "%032x", rng.Uint64()))).Read(random) // never fails
	return base64.RawURLEncoding.AppendEncode(nil, random)
}

// Write publishes or appends count times about size bytes. It creates a durable stream if necessary,
// and leaves one alone that its last reading found closed.
func (a *Auditor) Write(ctx context.Context, count, size int) error {
	if a.closed {
		return nil
	}
	if a.durable && a.seq == 0 {
		err := a.insist(ctx, "create", func(ctx context.Context, node Node) error {
			return accepted(node.CreateDurable(ctx, a.name, contentType))
		})
		if err != nil {
			return err
		}
	}
	for range count {
		a.writes++
		w := history.Write{Name: a.name, Durable: a.durable, Mark: fmt.Sprintf("mark:%s:%d;", a.name, a.writes)}
		write := a.publish
		if a.durable {
			write = a.append
		}
		if err := write(ctx, &w, text(a.rng, size)); err != nil {
			return err
		}
		w.Time = a.recorder.Now()
		a.recorder.Record(w)
		a.remember(a.name, w.ID)
	}
	return nil
}

func (a *Auditor) publish(ctx context.Context, w *history.Write, pad []byte) error {
	// With a timestamp, the message is delivered as it is.
	body := fmt.Sprintf(`{"mark":%q,"pad":%q,"timestamp":"2026-01-02T15:04:05.000Z"}`, w.Mark, pad)
	w.SHA = history.Digest(defaultEvent, []byte(body))
	key := fmt.Sprint("audit-", a.writes)
	return a.insist(ctx, "publish to", func(ctx context.Context, node Node) error {
		receipt, err := node.Publish(ctx, "room="+a.name, key, body)
		w.ID = receipt.ID
		return err
	})
}

func (a *Auditor) append(ctx context.Context, w *history.Write, pad []byte) error {
	line := nodes.Append{Path: a.name, Type: contentType, Producer: "auditor", Seq: a.seq, Data: fmt.Appendf(nil, "%s %s\n", w.Mark, pad)}
	w.SHA = history.Digest("", line.Data)
	a.seq++
	return a.insist(ctx, "append to", func(ctx context.Context, node Node) error {
		answer, err := node.Append(ctx, line)
		w.ID = offsetOf(answer)
		return accepted(answer, err)
	})
}

// offsetOf returns the offset after an append, or "" if the answer does not say it. The answer to a
// repetition has the end of the stream, which may be further.
func offsetOf(a nodes.Answer) string {
	if a.Status != http.StatusOK {
		return ""
	}
	return a.Header.Get(durable.HeaderNext)
}

// Delete deletes the room or the durable stream. A room has a listener at one of the nodes meanwhile.
func (a *Auditor) Delete(ctx context.Context) error {
	var listener *listener
	if !a.durable {
		err := a.insist(ctx, "listen to", func(ctx context.Context, node Node) (err error) {
			listener, err = a.listen(ctx, node)
			return err
		})
		if err != nil {
			return err
		}
		defer listener.Close()
	}
	unknown := false // an earlier attempt may have deleted it
	err := a.insist(ctx, "delete", func(ctx context.Context, node Node) error {
		remove := node.DeleteRoom
		if a.durable {
			remove = node.DeleteDurable
		}
		answer, err := remove(ctx, a.name)
		if unknown && answer.Status == http.StatusNotFound {
			return nil
		}
		unknown = unknown || outcomeOf(answer, err) == history.Unknown
		return accepted(answer, err)
	})
	if err != nil {
		return err
	}
	entry := history.Deletion{Name: a.name, Time: a.recorder.Now()}
	if listener != nil && !listener.told() {
		entry.Untold = []string{listener.node}
	}
	a.seq, a.closed = 0, false
	a.recorder.Record(entry)
	return nil
}

// erasedEvent is the message with which a room says that it was deleted.
const erasedEvent = "erased"

// listener is an event stream of a room.
type listener struct {
	*nodes.Stream
	node string
}

// open opens an event stream of the room.
func (a *Auditor) open(ctx context.Context, node Node, query url.Values) (*nodes.Stream, error) {
	conn, err := dialer.DialContext(ctx, "tcp", node.Address)
	if err != nil {
		return nil, err
	}
	query.Set("room", a.name)
	stream, err := nodes.Open(conn, time.Now().Add(headTimeout), node.Address, "/connect?"+query.Encode())
	if err != nil {
		return nil, err
	}
	if err := stream.Check(); err != nil {
		stream.Close()
		return nil, err
	}
	return stream, nil
}

// listen returns an event stream that has received a message.
func (a *Auditor) listen(ctx context.Context, node Node) (*listener, error) {
	stream, err := a.open(ctx, node, url.Values{})
	if err != nil {
		return nil, err
	}
	for deadline := time.Now().Add(headTimeout); ; {
		e, err := stream.Next(deadline)
		if err != nil {
			stream.Close()
			return nil, err
		}
		if e.Name == defaultEvent {
			return &listener{stream, node.Name}, nil
		}
	}
}

// told reports whether the listener learns that its room was deleted. If its stream is interrupted, it
// would reconnect, and the readings from old ids show what it is told then.
func (l *listener) told() bool {
	for deadline := time.Now().Add(retryTimeout); ; {
		e, err := l.Next(deadline)
		if err != nil || e.Name == erasedEvent || e.Name == string(history.Reset) {
			return err == nil || errors.Is(err, io.ErrUnexpectedEOF)
		}
	}
}

// Read reads everything from the beginning, at each of the nodes. Without nodes, each request goes to
// any node.
func (a *Auditor) Read(ctx context.Context, at ...Node) error {
	if len(at) == 0 {
		return a.read(ctx, nil, "")
	}
	for _, node := range at {
		if err := a.read(ctx, &node, ""); err != nil {
			return err
		}
	}
	return nil
}

// Resume reads from each of the ids or offsets on, as clients do that have been away.
func (a *Auditor) Resume(ctx context.Context, from []string) error {
	for _, id := range from {
		if err := a.read(ctx, nil, id); err != nil {
			return err
		}
	}
	return nil
}

// Held returns at most n of the ids or offsets that any client has got so far in an acknowledgement.
// They are evenly spread, and include the newest.
func (a *Auditor) Held(n int) (some []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	all := a.acknowledged[a.name]
	n = min(n, len(all))
	for i := range n {
		some = append(some, all[(i+1)*len(all)/n-1])
	}
	return some
}

// read makes one reading and records it. If at is nil, each attempt is made at another node.
func (a *Auditor) read(ctx context.Context, at *Node, from string) error {
	r := history.Reading{Name: a.name, Durable: a.durable, From: from}
	step := func(read func(context.Context, Node) error) error {
		return a.insist(ctx, "read", func(ctx context.Context, node Node) error {
			node = *cmp.Or(at, &node)
			r.Node = node.Name
			if err := read(ctx, node); err != nil {
				return fmt.Errorf("at %s: %w", node.Name, err)
			}
			return nil
		})
	}
	var err error
	if a.durable {
		err = a.readStream(&r, step)
	} else {
		err = step(func(ctx context.Context, node Node) error { return a.readRoom(ctx, node, &r) })
	}
	if err == nil {
		r.Time, a.closed = a.recorder.Now(), a.closed || r.Closed
		a.recorder.Record(r)
	}
	return err
}

// readRoom reads an event stream that ends after a second.
func (a *Auditor) readRoom(ctx context.Context, node Node, r *history.Reading) error {
	r.Items, r.Told = nil, "" // of an attempt that has failed
	query := url.Values{"ttl": {"1"}}
	if r.From != "" {
		query.Set("lastEventId", r.From)
	}
	stream, err := a.open(ctx, node, query)
	if err != nil {
		return err
	}
	defer stream.Close()
	for deadline := time.Now().Add(headTimeout); ; {
		e, err := stream.Next(deadline)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		switch f, ok := frameOf(e, []string{a.name}); {
		case !ok || e.Data == nil:
		case f.Kind == history.Unavailable:
			return errors.New("the room is unavailable")
		case f.Kind == history.Message && e.Name != erasedEvent:
			r.Items = append(r.Items, history.Stored{ID: f.ID, SHA: f.SHA})
		default:
			r.Told = fmt.Sprintf("%s %s", e.Name, e.Data)
		}
	}
}

// readStream reads a durable stream to its end, or to the first refusal that is not temporary. Each
// request is one step, which is repeated if it fails.
func (a *Auditor) readStream(r *history.Reading, step func(func(context.Context, Node) error) error) error {
	var rest []byte // after the last whole line
	add := func(line []byte) { r.Items = append(r.Items, history.Stored{SHA: history.Digest("", line)}) }
	offset, more := cmp.Or(r.From, durable.Start), true
	got := func(p nodes.Piece) error {
		rest = append(rest, p.Data...)
		for end := bytes.IndexByte(rest, '\n'); end >= 0; end = bytes.IndexByte(rest, '\n') {
			add(rest[:end+1])
			rest = rest[end+1:]
		}
		offset, more, r.Closed = p.Next, !p.UpToDate && !p.Closed, p.Closed
		return nil
	}
	for more {
		err := step(func(ctx context.Context, node Node) error {
			err := node.ReadDurable(ctx, a.name, offset, nodes.CatchUp, got)
			if refused, ok := errors.AsType[*nodes.Refusal](err); ok && !history.Temporary(refused.Status) {
				r.Told, more, err = refused.Error(), false, nil
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	if len(rest) > 0 {
		add(rest)
	}
	return nil
}
