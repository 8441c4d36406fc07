package bench

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/cmd/internal/nodes"
)

// answerTimeout is the timeout of a publish, including the answer.
const answerTimeout = 15 * time.Second

// maxFailures is how many messages in a row may fail before a publisher stops.
const maxFailures = 20

// publishing describes which messages to publish.
type publishing struct {
	urls       []string // used in turn
	each       bool     // send exactly one message to each URL
	publishers int
	rate       float64 // messages per second, of all publishers together; 0 means no limit
	duration   time.Duration
	size       int
	token      string
}

// published is the result.
type published struct {
	Accepted uint64 `json:"accepted"`
	Refused  uint64 `json:"refused"`
	Unknown  uint64 `json:"unknown"` // messages without an answer
	Late     uint64 `json:"late"`    // messages sent more than one interval too late
	elapsed  time.Duration
	answer   histogram // time from sending to the answer, for accepted messages
	err      error     // of a message that was not accepted
}

func (p *published) add(o *published) {
	p.Accepted, p.Refused, p.Unknown, p.Late = p.Accepted+o.Accepted, p.Refused+o.Refused, p.Unknown+o.Unknown, p.Late+o.Late
	p.answer.add(&o.answer)
	p.err = cmp.Or(p.err, o.err)
}

// publish runs the publishers. Each of them waits for the answer before it sends the next message.
func publish(ctx context.Context, spec publishing) published {
	var total published
	var mu sync.Mutex
	var next atomic.Int64 // index of the next URL, if each gets one message
	var work sync.WaitGroup
	begin := time.Now()
	interval := func(n int) time.Duration { return time.Duration(float64(n) / spec.rate * float64(time.Second)) }
	for i := range spec.publishers {
		work.Go(func() {
			p := newPublisher(spec, uint64(i))
			defer p.sender.close()
			for k := 0; p.failures < maxFailures && ctx.Err() == nil; k++ {
				at := (i + k*spec.publishers) % len(spec.urls)
				if spec.each {
					if at = int(next.Add(1)) - 1; at >= len(spec.urls) {
						break
					}
				} else if spec.rate > 0 {
					due := begin.Add(interval(i + k*spec.publishers))
					// A server that answers far too slowly would take forever.
					if due.Sub(begin) >= spec.duration || time.Since(begin) >= 3*spec.duration || nodes.Pause(ctx, time.Until(due)) != nil {
						break
					}
					if time.Since(due) > interval(spec.publishers) {
						p.Late++
					}
				} else if time.Since(begin) >= spec.duration {
					break
				}
				p.publishOne(ctx, spec.urls[at])
			}
			mu.Lock()
			defer mu.Unlock()
			total.add(&p.published)
		})
	}
	work.Wait()
	total.elapsed = time.Since(begin)
	return total
}

// publisher sends one message after the other.
type publisher struct {
	published
	sender   sender
	size     int
	rng      *rand.Rand
	message  []byte
	failures int // in a row
}

// sender publishes over its own connection, and connects when necessary.
type sender interface {
	// send returns when the message is accepted. If the server refuses it, the error is a
	// *nodes.Refusal.
	send(url string, message []byte) error
	close()
}

func newPublisher(spec publishing, seed uint64) *publisher {
	p := &publisher{sender: &httpSender{token: spec.token}, size: spec.size, rng: rand.New(rand.NewPCG(seed, uint64(time.Now().UnixNano())))}
	if strings.HasPrefix(spec.urls[0], natsScheme) {
		p.sender = &natsSender{}
	}
	return p
}

// publishOne sends one message and counts the result.
func (p *publisher) publishOne(ctx context.Context, url string) {
	sent := time.Now()
	p.message = appendMessage(p.message[:0], p.size, p.rng)
	err := p.sender.send(url, p.message)
	var refusal *nodes.Refusal
	switch {
	case err == nil:
		p.Accepted++
		p.answer.record(time.Since(sent))
		p.failures = 0
		return
	case errors.As(err, &refusal):
		p.Refused++
	default:
		p.Unknown++
		p.sender.close()
	}
	p.failures, p.err = p.failures+1, err
	_ = nodes.Pause(ctx, 20*time.Millisecond)
}

// connection is a connection that is used for several messages.
type connection struct {
	conn net.Conn // nil when not connected
	host string   // the host of conn
	in   *bufio.Reader

	timeout time.Duration // timeout for an answer; 0 means answerTimeout
}

func (c *connection) close() {
	if c.conn != nil {
		_ = c.conn.Close()
		c.conn = nil
	}
}

// connect connects to the host, unless it is already connected, and sets the deadline for the next
// answer.
func (c *connection) connect(host string) (fresh bool, err error) {
	if c.host != host {
		c.close()
	}
	if fresh = c.conn == nil; fresh {
		conn, err := net.DialTimeout("tcp", host, answerTimeout)
		if err != nil {
			return false, err
		}
		c.conn, c.host, c.in = conn, host, bufio.NewReader(conn)
	}
	return fresh, c.conn.SetDeadline(time.Now().Add(cmp.Or(c.timeout, answerTimeout)))
}

// httpSender publishes by POST. It implements only the necessary part of HTTP, because the client of
// net/http needs as much CPU time as a server, and both run on the same machine.
type httpSender struct {
	connection
	token   string // may be empty
	request []byte
	body    []byte // of the last answer
}

func (p *httpSender) send(url string, message []byte) error {
	host, target, _ := strings.Cut(strings.TrimPrefix(url, "http://"), "/")
	p.request = append(append(append(append(p.request[:0], "POST /"...), target...), " HTTP/1.1\r\nHost: "...), host...)
	if p.token != "" {
		p.request = append(append(p.request, "\r\nAuthorization: Bearer "...), p.token...)
	}
	p.request = append(p.request, "\r\nContent-Type: application/json\r\nContent-Length: "...)
	p.request = append(strconv.AppendInt(p.request, int64(len(message)), 10), "\r\n\r\n"...)
	p.request = append(p.request, message...)
	status, err := p.exchange(host)
	if err == nil && status/100 != 2 {
		err = &nodes.Refusal{Status: status, Text: string(p.body)}
	}
	return err
}

// exchange sends the request and reads the answer.
func (p *httpSender) exchange(host string) (status int, err error) {
	if _, err := p.connect(host); err != nil {
		return 0, err
	}
	if _, err := p.conn.Write(p.request); err != nil {
		return 0, err
	}
	line, err := p.in.ReadSlice('\n')
	if err != nil || len(line) < 12 {
		return 0, fmt.Errorf("answer %q: %w", line, err)
	}
	status, _ = strconv.Atoi(string(line[9:12]))
	length, last := 0, false
	for {
		if line, err = p.in.ReadSlice('\n'); err != nil {
			return 0, err
		}
		name, value, found := bytes.Cut(bytes.TrimSpace(line), []byte(": "))
		if !found {
			break
		}
		if bytes.EqualFold(name, []byte("Content-Length")) {
			length, _ = strconv.Atoi(string(value))
		}
		last = last || bytes.EqualFold(name, []byte("Connection")) && bytes.EqualFold(value, []byte("close"))
	}
	p.body = slices.Grow(p.body[:0], length)[:length]
	if _, err = io.ReadFull(p.in, p.body); last {
		p.close()
	}
	return status, err
}

// natsScheme is the start of the URL of a subject: nats://HOST:PORT/SUBJECT.
const natsScheme = "nats://"

// natsSender publishes to JetStream. It implements only a small part of the NATS protocol. Each
// message names the inbox of the client, where the answer arrives.
type natsSender struct {
	connection
	inbox   string
	request []byte
}

func (c *natsSender) send(url string, message []byte) error {
	host, subject, _ := strings.Cut(strings.TrimPrefix(url, natsScheme), "/")
	fresh, err := c.connect(host)
	if err != nil {
		return err
	}
	c.request = c.request[:0]
	if fresh {
		c.inbox = fmt.Sprintf("_INBOX.%016x", rand.Uint64())
		c.request = fmt.Appendf(c.request, "CONNECT {\"verbose\":false}\r\nSUB %s 1\r\n", c.inbox)
	}
	c.request = fmt.Appendf(c.request, "PUB %s %s %d\r\n%s\r\n", subject, c.inbox, len(message), message)
	if _, err := c.conn.Write(c.request); err != nil {
		return err
	}
	body, err := c.answer()
	if err != nil {
		return err
	}
	var answer struct {
		Error *struct{ Code int }
	}
	if err := json.Unmarshal(body, &answer); err != nil {
		return fmt.Errorf("answer %q: %w", body, err)
	}
	if answer.Error != nil {
		return &nodes.Refusal{Status: answer.Error.Code, Text: string(body)}
	}
	return nil
}

// answer reads until a message arrives, and returns it.
func (c *natsSender) answer() ([]byte, error) {
	for {
		line, err := c.in.ReadSlice('\n')
		if err != nil {
			return nil, err
		}
		switch fields := bytes.Fields(line); string(fields[0]) {
		case "MSG": // the last field is the size
			size, _ := strconv.Atoi(string(fields[len(fields)-1]))
			body := make([]byte, size+len("\r\n"))
			_, err := io.ReadFull(c.in, body)
			return body, err
		case "PING":
			if _, err := io.WriteString(c.conn, "PONG\r\n"); err != nil {
				return nil, err
			}
		case "-ERR":
			return nil, fmt.Errorf("NATS says %s", line)
		}
	}
}
