package room

import (
	"encoding/binary"
	"strings"
	"time"

	"github.com/parlor-sse/parlor/actors/internal/rpc"
	"github.com/parlor-sse/parlor/persistence"
)

// A room with a lifetime is deleted when nobody has used it for that long. It stores the time of its
// last use, but only once in each step of its lifetime. The sweeper looks at it as often.
const (
	usedKey       = ownPrefix + "used" // Unix milliseconds
	lifetimeSteps = 16
)

// Lifetimes has the lifetimes of rooms by name, or by a prefix that is followed by "*".
type Lifetimes map[string]time.Duration

// of returns the lifetime of a room, which is 0 for ever, and the longest pattern that matches it.
func (l Lifetimes) of(name string) (lifetime time.Duration, pattern string) {
	if lifetime, ok := l[name]; ok {
		return lifetime, name
	}
	for p, d := range l {
		if prefix, wild := strings.CutSuffix(p, "*"); wild && strings.HasPrefix(name, prefix) && len(p) > len(pattern) {
			lifetime, pattern = d, p
		}
	}
	return lifetime, pattern
}

// lastUse returns when a stored room was last used, or 0 if that is unknown. The newest message says
// it only if the room has nothing but messages, or has stored its other uses.
func lastUse(s *persistence.Snapshot) int64 {
	at := int64(numberIn(s.Storage, usedKey))
	if n := len(s.History); n > 0 && (at != 0 || !s.Uneven) {
		at = max(at, s.History[n-1].Time)
	}
	return at
}

// outlived reports whether the lifetime is certainly over. A later use may not have been stored: one
// step for the room, and one for the sweeper.
func outlived(lastUse int64, lifetime time.Duration) bool {
	return lastUse != 0 && time.Since(time.UnixMilli(lastUse)) > lifetime+2*lifetime/lifetimeSteps
}

// isUse reports whether a message keeps a room alive. To look at the room as an operator does not.
func (m message) isUse() bool {
	switch what := m.what.(type) {
	case wake, sweep, confirm:
		return false
	case *rpc.Request:
		return what.GetDescribe() == nil && what.GetInspect() == nil && what.GetDelete() == nil
	}
	return true
}

// noteUse stores that the room is used now, unless it has done so within the last step.
func (r *room) noteUse() {
	if r.lifetime == 0 || r.state != open || r.head.Turn == 0 || r.isDeleted() {
		return
	}
	now := r.now()
	if now-r.lastUse <= (r.lifetime / lifetimeSteps).Milliseconds() {
		return
	}
	r.lastUse = now
	r.begin(&task{
		name: "use",
		call: func(t *Turn) error {
			t.put(usedKey, binary.BigEndian.AppendUint64(nil, uint64(now)))
			return nil
		},
		after: (*room).callDone,
	})
}

// checkLifetime deletes the room if its lifetime is over. A room is in use while somebody listens, and
// while it has an alarm or work.
func (r *room) checkLifetime() {
	switch {
	case r.lifetime == 0 || r.head.Turn == 0 || r.isDeleted():
	case r.lastUse == 0 || r.count() > 0 || r.stored.alarm.At != 0 || r.busy():
		r.noteUse()
	case outlived(r.lastUse, r.lifetime):
		r.deleteNow(nil)
	}
}
