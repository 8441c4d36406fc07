package replication

import "github.com/parlor-sse/parlor/persistence"

const (
	firstTimeout = 5  // ticks without an answer before a message is sent again
	maxTimeout   = 50 // the longest timeout, in ticks

	// bytesPerTick is the lowest speed that is expected for snapshots and turns. A message that
	// takes longer is sent again.
	bytesPerTick = 256 << 10
)

// retryTimer says when to send a message again. The timeout doubles each time, up to maxTimeout.
type retryTimer struct{ ticks, timeout int }

// reset starts again with the first timeout, after an answer.
func (t *retryTimer) reset() { *t = retryTimer{timeout: firstTimeout} }

// expired counts a tick, and reports whether the answer to a message of this size is late.
func (t *retryTimer) expired(bytes uint64) bool {
	if t.ticks++; t.ticks < t.timeout+ticksFor(bytes) {
		return false
	}
	t.ticks, t.timeout = 0, min(2*t.timeout, maxTimeout)
	return true
}

// ticksFor returns how many ticks it may take to send this many bytes.
func ticksFor(bytes uint64) int {
	return int(min(bytes, persistence.MaxStorageBytes) / bytesPerTick)
}

// extraTicksFor returns how many more ticks an attempt may take if it begins with a snapshot of
// this size. The snapshot is fetched and then sent to the members, and each of these messages may
// have to be repeated.
func extraTicksFor(bytes uint64) int { return 4 * ticksFor(bytes) }

// tick sends again what was not answered in time, and ends an attempt that takes too long.
func (c *Core) tick(now uint64) {
	switch {
	case c.candidate != nil:
		c.candidate.now = now
		if c.countTick(&c.candidate.attempt) {
			c.resendRequests()
		}
	case c.owner != nil && c.owner.forgetting:
		c.resendForgets()
	case c.owner != nil:
		c.owner.now = now
		if c.owner.established || c.countTick(&c.owner.attempt) {
			c.resendToPeers()
		}
	}
}

// countTick counts a tick of an attempt. If the attempt has taken too many ticks, countTick ends it
// and returns false.
func (c *Core) countTick(a *attempt) bool {
	if a.ticks++; a.ticks <= maxTicks+a.extraTicks {
		return true
	}
	if c.candidate != nil && c.candidate.torn {
		c.stepDown(ReasonTorn)
	} else {
		c.stepDown(ReasonNoQuorum)
	}
	return false
}
