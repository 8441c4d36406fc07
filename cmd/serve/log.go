package serve

import (
	"context"
	"io"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	// repeatInterval is the minimum time between two log lines with the same warning.
	repeatInterval = 55 * time.Second // less than a minute, since some warnings come every minute
	// maxCauses is how many causes of one warning are distinguished within that time.
	maxCauses = 10
	// maxKnown is the maximum number of warnings that are remembered.
	maxKnown = 1024
)

// repeatFilter is a slog.Handler that writes each warning or error at most once a minute for each
// cause. The next line says how many were left out.
type repeatFilter struct {
	slog.Handler
	with string // the cause in the attributes that all lines have
	seen *warnings
}

// warnings are the warnings and errors of the last minute. It may be used from any goroutine.
type warnings struct {
	leftOut prometheus.Counter // static
	muted   atomic.Bool        // write nothing

	mu    sync.Mutex
	since time.Time           // guarded by mu; when count was last cleared
	known map[string]*warning // guarded by mu; at most maxKnown, by text and cause
	count map[string]int      // guarded by mu; number of causes, by text
}

type warning struct {
	at      time.Time
	leftOut int
}

func newRepeatFilter(next slog.Handler, leftOut prometheus.Counter) slog.Handler {
	return repeatFilter{Handler: next, seen: &warnings{leftOut: leftOut, known: map[string]*warning{}, count: map[string]int{}}}
}

// mute stops the log.
func (n *Node) mute() {
	if t, ok := n.log.Handler().(repeatFilter); ok {
		t.seen.muted.Store(true)
	}
}

// WithAttrs implements slog.Handler.
func (t repeatFilter) WithAttrs(attrs []slog.Attr) slog.Handler {
	t.Handler = t.Handler.WithAttrs(attrs)
	for _, a := range attrs {
		t.with += cause(a)
	}
	return t
}

// WithGroup implements slog.Handler.
func (t repeatFilter) WithGroup(name string) slog.Handler {
	t.Handler = t.Handler.WithGroup(name)
	return t
}

// Handle implements slog.Handler.
func (t repeatFilter) Handle(ctx context.Context, r slog.Record) error {
	switch {
	case t.seen.muted.Load():
		return nil
	case r.Level < slog.LevelWarn:
		return t.Handler.Handle(ctx, r)
	}
	var about strings.Builder
	about.WriteString(t.with)
	r.Attrs(func(a slog.Attr) bool {
		about.WriteString(cause(a))
		return true
	})
	write, leftOut := t.seen.allow(r.Message, about.String(), time.Now())
	if !write {
		return nil
	}
	if leftOut > 0 {
		r = r.Clone()
		r.AddAttrs(slog.Int("left_out", leftOut))
	}
	return t.Handler.Handle(ctx, r)
}

// cause returns the value of an attribute if it says what a line is about. Others, such as
// durations and errors, may differ each time.
func cause(a slog.Attr) string {
	switch a.Key {
	case "component", "peer", "node", "address", "room", "kind", "reason", "why":
		return "\x00" + a.Value.String()
	}
	return ""
}

// allow reports whether to write a line, and how many equal ones were left out.
func (c *warnings) allow(text, cause string, now time.Time) (write bool, leftOut int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.Sub(c.since) >= repeatInterval {
		c.since = now
		clear(c.count)
	}
	key := text + cause
	k := c.known[key]
	if k == nil && (c.count[text] >= maxCauses || len(c.known) >= maxKnown) {
		key = text // too many causes: count them together
		k = c.known[key]
	}
	if k == nil {
		if len(c.known) >= maxKnown {
			clear(c.known)
		}
		k = &warning{}
		c.known[key] = k
	}
	if now.Sub(k.at) < repeatInterval {
		k.leftOut++
		c.leftOut.Inc()
		return false, 0
	}
	leftOut = k.leftOut
	*k = warning{at: now}
	c.count[text]++
	return true, leftOut
}

// newLogger returns a logger that does not repeat the same warning more than once a minute.
func newLogger(cfg config, w io.Writer, r prometheus.Registerer) *slog.Logger {
	opts := &slog.HandlerOptions{Level: cfg.logLevel}
	var handler slog.Handler = slog.NewTextHandler(w, opts)
	if cfg.logFormat == "json" {
		handler = slog.NewJSONHandler(w, opts)
	}
	leftOut := prometheus.NewCounter(prometheus.CounterOpts{
		Name: "parlor_log_left_out_total", Help: "Warnings and errors that were not logged, because the log had the same line less than a minute before.",
	})
	r.MustRegister(leftOut)
	log := slog.New(newRepeatFilter(handler, leftOut))
	if cfg.cluster != "" { // logs of several nodes are read together
		log = log.With("node", cfg.node)
	}
	return log
}
