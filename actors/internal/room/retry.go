package room

import (
	"encoding/binary"
	"log/slog"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/persistence"
)

// firstPause is the pause after the first failure of an alarm, of work, or of the method for the answer to a
// lasting call. It doubles with each further failure.
const firstPause = 2 * time.Second

// pauseAfter returns the pause after so many failures in a row.
func (l *Limits) pauseAfter(failures int) time.Duration {
	return firstPause << min(max(failures-1, 0), l.AlarmRetries)
}

// failures says how often something has failed that is tried again. A room stores it, because a panic ends
// the room.
type failures struct {
	count int
	next  int64 // time of the next try, in Unix milliseconds
}

// readFailures decodes what item has encoded. Anything else means that nothing has failed.
func readFailures(value []byte) (f failures) {
	if len(value) == 9 {
		f = failures{int(value[0]), int64(binary.BigEndian.Uint64(value[1:]))}
	}
	return f
}

func (f failures) item(key string) persistence.Item {
	return persistence.Item{Key: key, Value: binary.BigEndian.AppendUint64([]byte{byte(min(f.count, 255))}, uint64(f.next))}
}

// forgiveAfter is how long a try has to go well until the failures before it no longer count. So work that
// runs for months is not given up for rare failures.
const forgiveAfter = 10 * time.Minute

// again returns the failures after one more.
func (f failures) again(l *Limits) failures {
	if time.Since(time.UnixMilli(f.next)) > forgiveAfter {
		f.count = 0
	}
	return failures{f.count + 1, time.Now().Add(l.pauseAfter(f.count + 1)).UnixMilli()}
}

// exhausted reports whether the last try has failed.
func (f failures) exhausted(l *Limits) bool { return f.count > l.AlarmRetries }

// wait returns the time until the next try.
func (f failures) wait() time.Duration { return max(0, time.Until(time.UnixMilli(f.next))) }

// log logs the newest failure, unless it was the last try. That is logged when its subject is given up.
func (f failures) log(log *slog.Logger, l *Limits, what string, err error) {
	if !f.exhausted(l) {
		log.Warn(what+" failed, and is called again", "in", l.pauseAfter(f.count), "retries_left", l.AlarmRetries+1-f.count, "err", err)
	}
}

// startFailures has the rooms whose last start has failed. Their alarms wait, so that they do not wake the
// rooms again and again.
type startFailures struct {
	mu    sync.Mutex
	rooms map[persistence.RoomKey]failures // guarded by mu
}

// maxStartFailures is how many such rooms a node remembers. With more, it begins anew.
const maxStartFailures = 1 << 16

// add notes a failure, and returns the pause that follows.
func (s *startFailures) add(key persistence.RoomKey, l *Limits) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.rooms == nil || len(s.rooms) == maxStartFailures {
		s.rooms = make(map[persistence.RoomKey]failures)
	}
	s.rooms[key] = s.rooms[key].again(l)
	return l.pauseAfter(s.rooms[key].count)
}

func (s *startFailures) clear(key persistence.RoomKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.rooms, key)
}

func (s *startFailures) wait(key persistence.RoomKey) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.rooms[key].wait()
}
