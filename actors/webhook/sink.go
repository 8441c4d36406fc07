package webhook

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/actors"
	"github.com/parlor-sse/parlor/persistence"
)

// Sink sends events about rooms to an HTTP endpoint. It implements actors.Sink. Its methods may be
// called from any goroutine.
type Sink struct {
	// Static after Open.
	cfg    Config
	log    *slog.Logger
	client *http.Client
	queue  chan delivery
	ctx    context.Context
	cancel context.CancelFunc
	work   sync.WaitGroup

	keys    atomic.Pointer[[][]byte]
	failing atomic.Bool
	pause   pause

	mu     sync.RWMutex
	closed bool // guarded by mu; no more deliveries are accepted
}

type delivery struct {
	room   persistence.RoomKey
	events []persistence.Record
	done   func(error)
}

var errClosed = errors.New("webhook: closed")

// Open returns a Sink, which must be closed. The error is that of Config.Validate.
func Open(cfg Config) (*Sink, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Timeout = cmp.Or(cfg.Timeout, DefaultTimeout)
	s := &Sink{cfg: cfg, log: cmp.Or(cfg.Logger, slog.New(slog.DiscardHandler)), queue: make(chan delivery, maxQueued)}
	keys := cfg.keys()
	s.keys.Store(&keys)
	s.client = NewClient(nil)
	s.client.Timeout = cfg.Timeout
	s.ctx, s.cancel = context.WithCancel(context.Background())
	for range maxRequests {
		s.work.Go(s.run)
	}
	return s, nil
}

// SetKeys replaces the keys for all later requests. HeaderSignature is made with the first key, and
// HeaderStandardSignature has signatures with all keys. So while the old and the new key are both
// set, a receiver that verifies the latter can change its key at any time. After an error, the
// previous keys stay.
func (s *Sink) SetKeys(keys [][]byte) error {
	if err := checkKeys(keys); err != nil {
		return err
	}
	s.keys.Store(&keys)
	return nil
}

// Deliver implements actors.Sink. If too many deliveries wait already, the error is
// actors.ErrSinkBusy.
func (s *Sink) Deliver(room persistence.RoomKey, events []persistence.Record, done func(error)) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if s.closed {
		go done(errClosed)
		return
	}
	select {
	case s.queue <- delivery{room, events, done}:
	default:
		go done(actors.ErrSinkBusy)
	}
}

// Close cancels all deliveries that are in progress or wait. It returns when their callers have got
// the error.
func (s *Sink) Close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.cancel()
	s.work.Wait()
	for {
		select {
		case d := <-s.queue:
			d.done(errClosed)
		default:
			s.client.CloseIdleConnections()
			return
		}
	}
}

func (s *Sink) run() {
	for {
		select {
		case <-s.ctx.Done():
			return
		case d := <-s.queue:
			err := s.pause.check(time.Now())
			if err == nil {
				err = s.post(d)
				s.logResult(err)
			}
			d.done(err)
		}
	}
}

// logResult logs when deliveries begin to fail and when they work again.
func (s *Sink) logResult(err error) {
	switch failing := err != nil; {
	case errors.Is(err, actors.ErrSinkRefused):
		s.log.Error("webhook: the receiver wants no more events: those of the next hour are dropped", "err", err)
	case s.failing.Swap(failing) == failing || s.ctx.Err() != nil:
	case failing:
		s.log.Warn("webhook fails, and is tried again", "err", err)
	default:
		s.log.Info("webhook works again")
	}
}

// post sends one request. It succeeds only if the status is 2xx. Its errors do not contain the URL.
func (s *Sink) post(d delivery) error {
	body := appendBody(nil, d.room, d.events)
	req, err := http.NewRequestWithContext(s.ctx, http.MethodPost, s.cfg.URL, bytes.NewReader(body))
	if err != nil {
		return errors.New("webhook: can't create the request")
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "Parlor")
	sign(req.Header, *s.keys.Load(), time.Now(), body)
	res, err := s.client.Do(req)
	if err != nil {
		return fmt.Errorf("webhook: %w", WithoutURL(err))
	}
	defer res.Body.Close()
	_, _ = io.CopyN(io.Discard, res.Body, maxAnswer) // so that the connection can be reused
	if res.StatusCode < 200 || res.StatusCode > 299 {
		return s.pause.begin(res, time.Now())
	}
	return nil
}

// maxAnswer is how many bytes of an answer are read.
const maxAnswer = 16 << 10

// appendBody appends the JSON of a request: the events of one room, each with its id first. The id
// contains the epoch because the number of a turn may be used again: if a room is kept in memory
// only, a crash can lose its newest turns.
func appendBody(dst []byte, room persistence.RoomKey, events []persistence.Record) []byte {
	object := room.ObjectID()
	dst = append(dst, `{"events":[`...)
	for i := range events {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = append(append(dst, `{"id":"`...), object...)
		dst = append(events[i].Position.Append(append(dst, '-')), '"', ',')
		// The data is a JSON object that is not empty. Its opening brace is left out.
		dst = append(dst, events[i].Data[1:]...)
	}
	return append(dst, `]}`...)
}

const (
	// goneFor is how long nothing is sent after an answer with status 410 (Gone).
	goneFor = time.Hour
	// longestPause is the longest pause that a receiver can ask for.
	longestPause = 24 * time.Hour
)

// pause is a time in which the receiver gets no requests, for any room.
type pause struct {
	mu    sync.Mutex
	until time.Time // guarded by mu
	err   error     // guarded by mu; describes the answer that started the pause
	gone  bool      // guarded by mu; the answer was 410: the receiver wants no more events
}

// check returns nil if there is no pause now, and otherwise the error for a delivery.
func (p *pause) check(now time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	left := p.until.Sub(now)
	switch {
	case left <= 0:
		return nil
	case p.gone:
		return fmt.Errorf("%w: %w", actors.ErrSinkRefused, p.err)
	}
	return &actors.SinkPause{For: left, Err: p.err}
}

// begin returns the error for an answer that is not a success. If the answer asks for a pause,
// begin starts it.
func (p *pause) begin(res *http.Response, now time.Time) error {
	err := fmt.Errorf("webhook: answered %d", res.StatusCode)
	wait, gone := retryAfter(res.Header.Get("Retry-After"), now), res.StatusCode == http.StatusGone
	if gone {
		wait = goneFor
	}
	if wait <= 0 {
		return err
	}
	p.mu.Lock()
	p.until, p.err, p.gone = now.Add(wait), err, gone
	p.mu.Unlock()
	return p.check(now)
}

// retryAfter returns the pause that a header Retry-After asks for, in seconds or as a date. The
// result is not positive if there is none.
func retryAfter(text string, now time.Time) time.Duration {
	wait := time.Duration(0)
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil {
		wait = time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(text); err == nil {
		wait = at.Sub(now)
	}
	return min(wait, longestPause)
}
