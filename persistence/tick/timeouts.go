package tick

import (
	"context"
	"sync/atomic"
	"time"
)

// Timeouts gives the same context to requests that begin at about the same time, because a timer for
// each request is expensive. It is safe for concurrent use.
type Timeouts struct {
	parent  context.Context
	timeout time.Duration
	newest  atomic.Pointer[sharedContext]
}

type sharedContext struct {
	context.Context
	deadline time.Time
	cancel   context.CancelFunc // not called: nobody knows when the last request ends
}

// NewTimeouts returns a source of contexts that end after the timeout, or when the parent ends.
func NewTimeouts(parent context.Context, timeout time.Duration) *Timeouts {
	return &Timeouts{parent: parent, timeout: timeout}
}

// Context returns a context for a request that begins now. It never ends before the timeout. It may
// end later, by a fifth of the timeout or by 100 ms, whichever is less.
func (t *Timeouts) Context() context.Context {
	c := t.newest.Load()
	if c == nil || time.Until(c.deadline) < t.timeout {
		earliest := time.Now().Add(t.timeout)
		c = &sharedContext{deadline: earliest.Add(untilNext(earliest, min(t.timeout/5, 100*time.Millisecond)))}
		c.Context, c.cancel = context.WithDeadline(t.parent, c.deadline)
		t.newest.Store(c)
	}
	return c.Context
}
