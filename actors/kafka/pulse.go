package kafka

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// pingTimeout is how long a check waits for an answer.
const pingTimeout = 5 * time.Second

// Pinger asks whether a broker answers. A *kgo.Client is a Pinger.
type Pinger interface{ Ping(context.Context) error }

// Pulse checks at intervals whether the brokers answer. It logs only when this changes.
type Pulse struct {
	client Pinger
	every  time.Duration
	log    *slog.Logger
	up     atomic.Bool
	stop   context.CancelFunc
	work   sync.WaitGroup
}

// OpenPulse returns a Pulse that checks the brokers of a client at this interval until it is
// closed. The caller has to close the client, before or after the Pulse.
func OpenPulse(client Pinger, every time.Duration, log *slog.Logger) *Pulse {
	ctx, stop := context.WithCancel(context.Background())
	p := &Pulse{client: client, every: every, log: log, stop: stop}
	p.work.Go(func() { p.run(ctx) })
	return p
}

// Connected reports whether a broker answered the last check. It does not block, and may be called
// from any goroutine.
func (p *Pulse) Connected() bool { return p.up.Load() }

// Close stops the checks and waits until the last one has ended. It must be called only once.
func (p *Pulse) Close() {
	p.stop()
	p.work.Wait()
}

func (p *Pulse) run(ctx context.Context) {
	ticker := time.NewTicker(p.every)
	defer ticker.Stop()
	for known := false; ; known = true {
		err := p.ask(ctx)
		if ctx.Err() != nil {
			return
		}
		was := p.up.Swap(err == nil)
		switch {
		case err == nil && !was:
			p.log.Info("brokers answer")
		case err != nil && (was || !known):
			p.log.Warn("no broker answers", "err", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

func (p *Pulse) ask(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pingTimeout)
	defer cancel()
	return p.client.Ping(ctx)
}

// recoveryTime is how long nothing may fail before an outage counts as over. One success is not enough:
// when only some of the brokers are away, other attempts still succeed.
const recoveryTime = 10 * time.Second

// outage logs when something begins to fail and when it works again, but not each failure.
type outage struct {
	log  *slog.Logger
	what string // what fails, for the log

	mu   sync.Mutex
	on   bool      // guarded by mu
	last time.Time // guarded by mu; the time of the newest failure
}

// record records the result of one attempt.
func (o *outage) record(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case err != nil:
		o.last = time.Now()
		if !o.on {
			o.on = true
			o.log.Warn("outage: "+o.what, "err", err)
		}
	case o.on && time.Since(o.last) >= recoveryTime:
		o.on = false
		o.log.Info("outage over: " + o.what)
	}
}
