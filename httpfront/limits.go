package httpfront

import (
	"math"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/memory"
)

// limits counts connections and streams, and limits the rate of requests. All methods may be called
// from any goroutine.
type limits struct {
	// Static after construction.
	maxConns    int // connections and streams together
	maxStreams  int // less than maxConns
	guard       *memory.Guard
	perIP       *keyCounter[netip.Addr]
	perToken    *keyCounter[[16]byte]
	perRoom     *keyCounter[persistence.RoomKey]
	senderRates *keyedLimiter[sender]
	roomRates   *keyedLimiter[persistence.RoomKey]
	uncounted   func() // releases a stream that is not counted for an address

	conns   atomic.Int64 // open connections that the HTTP server holds
	streams atomic.Int64 // reserved or open streams
}

func newLimits(cfg Config, m *metrics) *limits {
	// Streams leave a sixteenth of the connections to publishes and health checks.
	spare := max(1, cfg.MaxConnections/16)
	l := &limits{
		maxConns:    cfg.MaxConnections,
		maxStreams:  max(1, cfg.MaxConnections-spare),
		perIP:       newKeyCounter[netip.Addr](cfg.MaxStreamsPerIP),
		perToken:    newKeyCounter[[16]byte](cfg.MaxStreamsPerToken),
		perRoom:     newKeyCounter[persistence.RoomKey](cfg.MaxStreamsPerRoom),
		senderRates: newKeyedLimiter[sender](cfg.PublishRate, cfg.PublishBurst, m.forgotten),
		roomRates:   newKeyedLimiter[persistence.RoomKey](cfg.RoomPublishRate, 0, m.forgotten),
		guard:       cfg.Guard,
	}
	l.uncounted = func() { l.streams.Add(-1) }
	m.set.Gauge("connections", "Open connections that are not streams.", func() float64 { return float64(l.conns.Load()) })
	m.set.Gauge("streams", "Streams that are open or being opened.", func() float64 { return float64(l.streams.Load()) })
	m.set.Gauge("connections_limit", "Maximum number of connections and streams together.", func() float64 { return float64(l.maxConns) })
	return l
}

// full reports whether the maximum number of connections is open.
func (l *limits) full() bool {
	return l.conns.Load()+l.streams.Load() >= int64(l.maxConns)
}

// reserveAddr counts a stream of that client. Call release once, when the stream has ended. Every open
// stream keeps release, so the closure refers to as little as possible.
func (l *limits) reserveAddr(client netip.Addr) (release func(), err error) {
	if l.streams.Add(1) > int64(l.maxStreams) {
		l.streams.Add(-1)
		return nil, errStreamsTotal
	}
	addr, counted := countedAddr(client)
	if !counted {
		return l.uncounted, nil
	}
	if !l.perIP.acquire(addr) {
		l.streams.Add(-1)
		return nil, errStreamsIP
	}
	return func() {
		l.perIP.release(addr)
		l.streams.Add(-1)
	}, nil
}

// reserve counts a stream on this node, for the client's address, and for its token. Call release
// once, when the stream has ended.
func (l *limits) reserve(rq *request) (release func(), err error) {
	release, err = l.reserveAddr(rq.client)
	if err != nil || rq.claims == nil {
		return release, err
	}
	token := rq.claims.Token
	if !l.perToken.acquire(token) {
		release()
		return nil, errStreamsToken
	}
	return chain(func() { l.perToken.release(token) }, release), nil
}

// reserveIn also counts the stream for its rooms. It returns a new release, and after an error the
// old one, which has not been called.
func (l *limits) reserveIn(rooms []persistence.RoomKey, release func()) (func(), error) {
	if l.perRoom.limit == 0 {
		return release, nil
	}
	rooms = slices.Clone(rooms) // the stream may change its own slice
	if !l.perRoom.acquire(rooms...) {
		return release, errStreamsRoom
	}
	return chain(func() { l.perRoom.release(rooms...) }, release), nil
}

// chain returns a function that calls first and then last, which may be nil.
func chain(first, last func()) func() {
	if last == nil {
		return first
	}
	return func() {
		first()
		last()
	}
}

// keyCounter counts for each key how many streams it has, up to a limit. Keys without a stream need
// no memory. All methods may be called from any goroutine.
type keyCounter[K comparable] struct {
	limit int // for each key; 0 for no limit, and then nothing is counted

	mu     sync.Mutex
	counts map[K]int // guarded by mu; no value is 0
}

func newKeyCounter[K comparable](limit int) *keyCounter[K] {
	return &keyCounter[K]{limit: limit, counts: make(map[K]int)}
}

// acquire adds one for each of the keys. If one of them has reached the limit, it adds nothing and
// reports false.
func (c *keyCounter[K]) acquire(keys ...K) bool {
	if c.limit == 0 {
		return true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, key := range keys {
		if c.counts[key] >= c.limit {
			c.releaseLocked(keys[:i])
			return false
		}
		c.counts[key]++
	}
	return true
}

// release subtracts what acquire has added.
func (c *keyCounter[K]) release(keys ...K) {
	if c.limit == 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.releaseLocked(keys)
}

func (c *keyCounter[K]) releaseLocked(keys []K) {
	for _, key := range keys {
		if c.counts[key]--; c.counts[key] == 0 {
			delete(c.counts, key)
		}
	}
}

// maxLimiters is how many keys a keyedLimiter keeps in each of its two maps.
const maxLimiters = 1 << 16

// keyedLimiter limits the rate for each of many keys. It remembers at least the last `keep` keys
// and at most twice as many. A nil keyedLimiter allows everything. All methods may be called from
// any goroutine.
type keyedLimiter[K comparable] struct {
	rate      rate.Limit
	burst     int
	keep      int                // maximum number of keys in each map
	forgotten prometheus.Counter // keys that were dropped

	mu     sync.Mutex
	recent map[K]*rate.Limiter // guarded by mu; at most keep
	old    map[K]*rate.Limiter // guarded by mu; the previous value of recent
}

// newKeyedLimiter returns a limiter for a rate per second and a burst, where zero means as many as
// in a second. It returns nil if the rate is zero.
func newKeyedLimiter[K comparable](perSecond float64, burst int, forgotten prometheus.Counter) *keyedLimiter[K] {
	if perSecond == 0 {
		return nil
	}
	if burst == 0 {
		burst = int(min(math.MaxInt32, math.Ceil(perSecond)))
	}
	return &keyedLimiter[K]{
		rate: rate.Limit(perSecond), burst: burst, keep: maxLimiters, forgotten: forgotten,
		recent: make(map[K]*rate.Limiter),
	}
}

// allow counts one event now, or refuses it and says how long to wait.
func (p *keyedLimiter[K]) allow(key K, now time.Time) error {
	if p == nil {
		return nil
	}
	r := p.limiter(key).ReserveN(now, 1)
	wait := r.DelayFrom(now)
	if wait == 0 {
		return nil
	}
	r.CancelAt(now)
	return rateLimited(wait)
}

// limiter returns the limiter of a key. When recent is full it becomes old, and the keys that were
// in old are dropped.
func (p *keyedLimiter[K]) limiter(key K) *rate.Limiter {
	p.mu.Lock()
	defer p.mu.Unlock()
	if l, ok := p.recent[key]; ok {
		return l
	}
	l, ok := p.old[key]
	if ok {
		delete(p.old, key)
	} else {
		l = rate.NewLimiter(p.rate, p.burst)
	}
	if len(p.recent) >= p.keep {
		p.forgotten.Add(float64(len(p.old)))
		p.old, p.recent = p.recent, make(map[K]*rate.Limiter)
	}
	p.recent[key] = l
	return l
}

// sender is who publishes: a token, or the network of an address without a token.
type sender struct {
	token [16]byte
	addr  netip.Addr
}

// limitSender refuses a request if the client sends too many.
func (l *limits) limitSender(rq *request) error {
	if l.senderRates == nil {
		return nil
	}
	var from sender
	if rq.claims != nil {
		from.token = rq.claims.Token
	} else {
		from.addr = network(rq.client)
	}
	return l.senderRates.allow(from, time.Now())
}

// limitRoom refuses a request if the room gets too many.
func (l *limits) limitRoom(room persistence.RoomKey) error {
	if l.roomRates == nil {
		return nil
	}
	return l.roomRates.allow(room, time.Now())
}

// rateLimited tells the client to wait, in whole seconds and at least one.
func rateLimited(wait time.Duration) refusal {
	r := errRate
	r.retryAfter = max(1, int(math.Ceil(wait.Seconds())))
	return r
}

// network returns the smallest network that one customer of a provider usually has: an IPv4
// address, or the first 64 bits of an IPv6 address.
func network(addr netip.Addr) netip.Addr {
	if addr.Is6() {
		if prefix, err := addr.Prefix(64); err == nil {
			return prefix.Addr()
		}
	}
	return addr
}

// countedAddr returns the address for which a client's streams are counted. Clients on loopback, or
// without an IP address, are not counted.
func countedAddr(addr netip.Addr) (netip.Addr, bool) {
	if !addr.IsValid() || addr.IsLoopback() {
		return netip.Addr{}, false
	}
	return network(addr), true
}
