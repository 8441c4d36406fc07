package gossip

import (
	"bytes"
	"context"
	"errors"
	"log"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// maxLine is the maximum length of a line in the log, in bytes. Other machines can influence its
// content.
const maxLine = 512

// lineLogger receives memberlist's log. It counts events that are only in the log, and logs what
// operators should know, without repeating it too often. It is safe for concurrent use.
type lineLogger struct {
	// Static after construction.
	log     *slog.Logger
	limit   *limiter
	metrics *metrics

	joined atomic.Bool // true after the first contact with the seeds; before that, others may report the previous process
	muted  atomic.Bool // true during Close, which causes errors
}

// logger returns a log.Logger that writes to l.
func (l *lineLogger) logger() *log.Logger { return log.New(l, "", 0) }

// Write receives one line in the form "[WARN] memberlist: text".
func (l *lineLogger) Write(b []byte) (int, error) {
	if l.muted.Load() {
		return len(b), nil
	}
	line := shorten(string(bytes.TrimSpace(b)), maxLine)
	if _, rest, ok := strings.Cut(line, "] "); ok && line[0] == '[' {
		line = strings.TrimPrefix(rest, "memberlist: ")
	}
	c := classify(line)
	if c.event == eventRefutation && !l.joined.Load() {
		c.level = slog.LevelDebug
	}
	if c.level >= slog.LevelInfo {
		l.write(c.level, c.text, sender(line), "detail", line)
	} else if l.log.Enabled(context.Background(), slog.LevelDebug) {
		l.log.Debug("memberlist", "line", line)
	}
	l.count(c) // after the log line, so that a count always has its line
	return len(b), nil
}

func (l *lineLogger) count(c lineClass) {
	if c.reason != "" {
		l.metrics.refused.WithLabelValues(c.reason).Inc()
	}
	switch c.event {
	case eventSuspicion:
		l.metrics.suspicions.Inc()
	case eventRefutation:
		l.metrics.refutations.Inc()
	case eventDrop:
		l.metrics.dropped.Inc()
	}
}

// write logs a message about a peer, unless it did so a short time ago.
func (l *lineLogger) write(level slog.Level, text, peer string, args ...any) {
	ok, skipped := l.limit.allow(text, peer)
	if !ok {
		return
	}
	if peer != "" {
		args = append(args, "peer", peer)
	}
	if skipped > 0 {
		args = append(args, "left_out", skipped)
	}
	l.log.Log(context.Background(), level, text, args...)
}

// refuse logs and counts a refusal.
func (l *lineLogger) refuse(reason, text, peer string, err error) {
	l.write(slog.LevelWarn, text, peer, "reason", reason, "err", err)
	l.metrics.refused.WithLabelValues(reason).Inc()
}

// sender returns the host that sent the data, if the line contains it. It omits the port, because
// each connection has another one.
func sender(line string) string {
	_, from, ok := strings.Cut(line, "from=")
	if !ok {
		return ""
	}
	from, _, _ = strings.Cut(from, " ")
	i := strings.LastIndexByte(from, ':')
	if i < 0 {
		return ""
	}
	return from[:i]
}

// shorten returns the first n bytes of text.
func shorten(text string, n int) string {
	if len(text) <= n {
		return text
	}
	return strings.ToValidUTF8(text[:n], "") + "..."
}

const (
	quietFor   = time.Minute // between two log lines of the same kind
	maxQuieted = 256         // maximum number of kinds
)

// limiter limits the log lines that other machines can cause. It is safe for concurrent use.
type limiter struct {
	now func() time.Time // static after construction

	mu    sync.Mutex
	kinds map[string]quiet // guarded by mu; at most maxQuieted
}

type quiet struct {
	since   time.Time
	skipped int
}

func newLimiter(now func() time.Time) *limiter {
	return &limiter{now: now, kinds: make(map[string]quiet)}
}

// allow reports whether to log a line of this kind about this peer, and how many lines were skipped
// since the last one. If there are too many peers, it ignores the peer.
func (l *limiter) allow(kind, peer string) (ok bool, skipped int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.now()
	key := kind + " " + peer
	if _, known := l.kinds[key]; !known && len(l.kinds) >= maxQuieted {
		maps.DeleteFunc(l.kinds, func(_ string, q quiet) bool { return now.Sub(q.since) >= quietFor })
		if len(l.kinds) >= maxQuieted {
			key = kind // there are only a few kinds
		}
	}
	q, known := l.kinds[key]
	if known && now.Sub(q.since) < quietFor {
		q.skipped++
		l.kinds[key] = q
		return false, 0
	}
	l.kinds[key] = quiet{since: now}
	return true, q.skipped
}

// lineClass says what to do with a line of memberlist's log.
type lineClass struct {
	reason string     // reason of a refusal for the metric, or empty
	event  lineEvent  // another event to count
	level  slog.Level // below Info, log the line itself
	text   string     // the message to log at Info and above
}

// lineEvent is an event that memberlist only reports in its log.
type lineEvent int

const (
	eventNone lineEvent = iota
	eventSuspicion
	eventRefutation
	eventDrop
)

// classify classifies a line of memberlist's log, without level and prefix. Some events are only in
// this log, for example a message that no key decrypts. The tests check these texts against the
// current version of memberlist. Other lines are only for debugging: this package reports the event
// itself, or the line is usual when a peer dies.
func classify(line string) lineClass {
	has := func(part string) bool { return strings.Contains(line, part) }
	starts := func(part string) bool { return strings.HasPrefix(line, part) }
	refused := func(reason, text string) lineClass {
		return lineClass{reason: reason, level: slog.LevelWarn, text: text}
	}
	switch {
	case starts("Suspect "):
		return lineClass{event: eventSuspicion, level: slog.LevelDebug}
	case starts("Refuting a suspect message"), starts("Refuting a dead message"):
		return lineClass{event: eventRefutation, level: slog.LevelWarn,
			text: "other nodes believed that this one was dead: it answered slowly, or packets were lost"}
	case starts("handler queue full"):
		return lineClass{event: eventDrop, level: slog.LevelWarn, text: "gossip messages were dropped because too many were waiting"}
	case starts("Was able to connect to "):
		return lineClass{level: slog.LevelWarn, text: "a peer answers over TCP, but not over UDP: if this continues, a firewall may block UDP"}
	case starts("Error accepting"), starts("Error reading UDP"), starts("Encryption of message failed"), starts("Failed to encrypt"):
		return lineClass{level: slog.LevelError, text: "this node can't send or receive gossip"}
	case starts("Binding to public address without encryption"):
		return lineClass{level: slog.LevelWarn, text: "gossip is not encrypted on a public address"}

	case starts("Decrypt packet failed"),
		starts("failed to receive: no installed keys"),
		starts("failed to receive: encryption is configured but"),
		starts("failed to receive: remote state is encrypted"):
		return refused(reasonKey, "refused gossip that is not encrypted with a key of this node")
	case has(`stream with unacceptable label ""`):
		return refused(reasonLabel, "refused a connection without a label: it may be a check of the port, or come from a very busy node")
	case has("with unacceptable label"):
		return refused(reasonLabel, "refused gossip with another label")
	case starts("Too many pending push/pull requests"):
		return refused(reasonBusy, "refused an exchange because there are too many at the same time")
	case starts("failed to receive"), starts("Failed to decode"), starts("Failed to decompress"),
		starts("Failed to read remote state"), starts("Failed to receive user message"),
		starts("Got invalid checksum"), starts("msg type ("), starts("missing message type"),
		starts("Received invalid msgType"), starts("unexpected double"), starts("cannot decode label"),
		starts("label header"), starts("Compound request had"):
		return refused(reasonUnreadable, "refused data that is not gossip, or is incomplete")
	}
	return lineClass{level: slog.LevelDebug}
}

// errAllRefused ends an exchange. explainJoin recognizes its text.
var errAllRefused = errors.New("all nodes there are refused")

// joinText returns why memberlist could not join the address, without the list around the error.
func joinText(err error, address string) string {
	text := err.Error()
	if _, cause, ok := strings.Cut(text, "failed to join "+address+": "); ok {
		text = cause
	}
	return shorten(strings.TrimSpace(text), maxLine)
}

// closedAtOnce explains a failed exchange whose error says nothing.
const closedAtOnce = "it closed the connection at once: it may have another label, or may not be a node"

// explainJoin explains why an exchange with a seed failed. It has only the text of memberlist's
// error, which wraps nothing. The explanation is empty if this node has refused the exchange,
// because that is already in the log.
func explainJoin(text string) (result, explanation string) {
	has := func(part string) bool { return strings.Contains(text, part) }
	switch {
	case has(errAllRefused.Error()):
		return joinRefused, ""
	case has("no installed keys could decrypt"), has("encryption is configured but"), has("remote state is encrypted"):
		return joinRefused, "it has another gossip key, or only one of the two nodes has a key"
	case has("dial tcp"):
		return joinUnreachable, "it is unreachable"
	case has("EOF"), has("connection reset"), has("broken pipe"):
		return joinRefused, closedAtOnce
	case has("i/o timeout"):
		return joinUnreachable, "it did not answer in time"
	default:
		return joinFailed, "the exchange failed"
	}
}
