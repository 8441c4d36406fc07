package sseclients

import (
	"iter"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/actors/fanout"
	"github.com/parlor-sse/parlor/actors/sse"
)

// closeWait is how long Close waits for clients to receive the events that were sent before.
const closeWait = time.Second

// Manager has the streams of all clients. Its methods may be called from any goroutine. Only Close
// waits for clients.
//
// If several streams have the same key, the newest one that is open gets the events. The others
// stay open without events. Otherwise two pages with the same key would end each other's streams
// forever.
type Manager struct {
	// Static after construction.
	cfg     Config
	engine  *fanout.Engine
	limits  fanout.Limits // for each client's queue
	stop    chan struct{} // closed by Close
	empty   chan struct{} // closed when the manager is closed and has no streams
	ticking sync.WaitGroup
	closing sync.Once

	mu sync.Mutex
	// Guarded by mu.
	clients map[string]*client // the newest stream of each key
	streams int                // open streams, and those about to open
	lagging int                // clients whose queue was full at the last broadcast
	closed  bool
	counts  counts
}

// Open starts a manager. Call Close at the end.
func Open(cfg Config) (*Manager, error) { return open(cfg, fanout.DefaultConfig()) }

func open(cfg Config, engineCfg fanout.Config) (*Manager, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	engine, err := fanout.Open(engineCfg)
	if err != nil {
		return nil, err
	}
	m := &Manager{
		cfg: cfg, engine: engine,
		limits:  fanout.Limits{Messages: framesPerEvent * cfg.QueueEvents, Bytes: cfg.QueueBytes},
		stop:    make(chan struct{}),
		empty:   make(chan struct{}),
		clients: make(map[string]*client),
		counts:  counts{ended: make(map[fanout.Reason]uint64)},
	}
	m.ticking.Go(m.tick)
	return m, nil
}

// RemoveClient ends all streams with the key, and reports whether there were any. Events that were
// sent before are still delivered if the client accepts them without waiting.
func (m *Manager) RemoveClient(key string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	c, ok := m.clients[key]
	delete(m.clients, key)
	for c != nil {
		older := c.older
		c.older, c.newer = nil, nil
		c.end(fanout.ReasonKicked)
		c = older
	}
	return ok
}

// Len returns the number of keys with an open stream.
func (m *Manager) Len() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.clients)
}

// Close ends all streams and waits until they have ended. Clients get one second to receive the
// events that were sent before. Close may be called more than once.
func (m *Manager) Close() {
	m.closing.Do(func() {
		close(m.stop)
		m.ticking.Wait()
		m.endAll()
		timeout := time.NewTimer(closeWait)
		defer timeout.Stop()
		select {
		case <-m.empty:
		case <-timeout.C:
		}
		m.engine.Close()
	})
}

// endAll ends all streams and refuses new ones.
func (m *Manager) endAll() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.closed = true
	for c := range m.allLocked() {
		c.end(fanout.ReasonShutdown)
	}
	clear(m.clients)
	if m.streams == 0 {
		close(m.empty)
	}
}

// check returns the reason to refuse a stream with this key, or nil.
func (m *Manager) check(key string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.checkLocked(key)
}

func (m *Manager) checkLocked(key string) error {
	err := checkKey(key)
	switch {
	case err != nil:
	case m.closed:
		err = ErrClosed
	case m.streams >= m.cfg.MaxClients:
		err = ErrFull
	}
	if err != nil {
		m.counts.refused++
	}
	return err
}

// reserve counts a new stream. Call release when it has ended.
func (m *Manager) reserve(key string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.checkLocked(key); err != nil {
		return err
	}
	m.streams++
	return nil
}

// release is called for a stream that has ended or never began.
func (m *Manager) release() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.releaseLocked()
}

func (m *Manager) releaseLocked() {
	m.streams--
	if m.closed && m.streams == 0 {
		close(m.empty)
	}
}

// addLocked makes a stream the newest one of its key, which gets the events.
func (m *Manager) addLocked(c *client) {
	if c.older = m.clients[c.key]; c.older != nil {
		c.older.newer = c
	}
	m.clients[c.key] = c
}

// removeLocked removes a stream. If it was the newest one of its key, the previous one gets the
// events. Removing a stream twice does nothing.
func (m *Manager) removeLocked(c *client) {
	if c.older != nil {
		c.older.newer = c.newer
	}
	switch {
	case c.newer != nil:
		c.newer.older = c.older
	case m.clients[c.key] != c: // it has been removed before
	case c.older != nil:
		m.clients[c.key] = c.older
	default:
		delete(m.clients, c.key)
	}
	c.older, c.newer = nil, nil
}

// allLocked yields every stream. The loop's body may remove the stream.
func (m *Manager) allLocked() iter.Seq[*client] {
	return func(yield func(*client) bool) {
		for _, c := range m.clients {
			for c != nil {
				older := c.older
				if !yield(c) {
					return
				}
				c = older
			}
		}
	}
}

// tick ends expired streams and sends heartbeats until Close.
func (m *Manager) tick() {
	check := time.NewTicker(m.cfg.CheckInterval)
	defer check.Stop()
	var beat <-chan time.Time // nil without heartbeats
	if m.cfg.Heartbeat > 0 {
		beats := time.NewTicker(m.cfg.Heartbeat)
		defer beats.Stop()
		beat = beats.C
	}
	for {
		select {
		case <-m.stop:
			return
		case <-check.C:
			m.expire(time.Now())
		case <-beat:
			m.beat()
		}
	}
}

// expire ends the streams whose time to live is over.
func (m *Manager) expire(now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for c := range m.allLocked() {
		if !c.expires.IsZero() && !now.Before(c.expires) {
			m.removeLocked(c)
			c.end(fanout.ReasonExpired)
		}
	}
}

// beat sends a comment on every stream that was silent since the last beat.
func (m *Manager) beat() {
	m.mu.Lock()
	defer m.mu.Unlock()
	heartbeat := fanout.Frame{Chunk: fanout.NewChunk(sse.AppendCommentLine(nil, "heartbeat"))}
	for c := range m.allLocked() {
		if !c.active {
			c.log.Append(heartbeat)
		}
		c.active = false
	}
}

// Stats has the current numbers of a Manager. Those of type uint64 never fall.
type Stats struct {
	Clients    int               // keys with an open stream
	Streams    int               // open streams, also older ones of the same key
	Opened     uint64            // opened streams
	Ended      map[string]uint64 // ended streams, by reason
	Refused    uint64            // refused streams: bad key, too many, or closed
	Events     uint64            // sent events, counted once for each client
	Overloaded uint64            // calls of SendEvent and Broadcast that returned ErrOverloaded
}

// counts are the numbers that only rise.
type counts struct {
	opened, refused, events, overloaded uint64

	ended map[fanout.Reason]uint64
}

// Stats returns the current numbers. The reasons in Ended are "client" (the client closed the
// connection), "slow" and "overrun" (its queue was full), "stalled" (it received nothing for too
// long), "spoke" (it sent more than its request), "expired" (its time to live was over), "kicked"
// (RemoveClient), "shutdown" (Close) and "error".
func (m *Manager) Stats() Stats {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := Stats{
		Clients: len(m.clients), Streams: m.streams,
		Opened: m.counts.opened, Refused: m.counts.refused,
		Events: m.counts.events, Overloaded: m.counts.overloaded,
		Ended: make(map[string]uint64, len(m.counts.ended)),
	}
	for reason, n := range m.counts.ended {
		s.Ended[reason.String()] = n
	}
	return s
}
