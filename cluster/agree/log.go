package agree

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
)

// raftLog writes Raft's log lines to slog, at lower levels: most of them are about peers that do
// not answer, which gossip reports better. It writes the same line at most once in repeatAfter.
type raftLog struct {
	hclog.Logger // does nothing; for the methods that Raft does not need

	out   *slog.Logger
	args  []any
	quiet *repeats
	muted *atomic.Bool // true during Close, which causes many errors
}

func newRaftLog(out *slog.Logger) *raftLog {
	return &raftLog{Logger: hclog.NewNullLogger(), out: out, quiet: &repeats{last: map[string]time.Time{}}, muted: new(atomic.Bool)}
}

// repeats records when lines were last written.
type repeats struct {
	mu   sync.Mutex
	last map[string]time.Time // guarded by mu
}

const (
	repeatAfter = 30 * time.Second
	maxRepeats  = 256 // maximum number of lines in the map
)

// due reports whether to write the line now.
func (r *repeats) due(line string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if at, ok := r.last[line]; ok && now.Sub(at) < repeatAfter {
		return false
	}
	if len(r.last) >= maxRepeats {
		clear(r.last)
	}
	r.last[line] = now
	return true
}

// unansweredCalls are the beginnings of lines about peers that do not answer.
var unansweredCalls = []string{"failed to heartbeat to", "failed to appendEntries to", "failed to pipeline appendEntries", "failed to start pipeline replication to", "failed to make requestVote RPC"}

// slogLevel returns the level for a line. Lines about peers that do not answer are not important,
// because gossip also reports these peers.
func slogLevel(l hclog.Level, msg string) slog.Level {
	unanswered := func(start string) bool { return strings.HasPrefix(msg, start) }
	if l >= hclog.Error && !slices.ContainsFunc(unansweredCalls, unanswered) {
		return slog.LevelInfo
	}
	return slog.LevelDebug
}

func (l *raftLog) Log(level hclog.Level, msg string, args ...any) {
	to := slogLevel(level, msg)
	if level <= hclog.Debug || l.muted.Load() || !l.out.Enabled(context.Background(), to) {
		return
	}
	if level >= hclog.Warn && !l.quiet.due(msg) {
		return
	}
	l.out.Log(context.Background(), to, "raft: "+msg, attrs(slices.Concat(l.args, args))...)
}

// attrs converts hclog's lazily formatted values to strings.
func attrs(args []any) []any {
	for i, a := range args {
		switch v := a.(type) {
		case hclog.Format:
			if len(v) > 0 {
				args[i] = fmt.Sprintf(fmt.Sprint(v[0]), v[1:]...)
			}
		case fmt.Stringer:
			args[i] = v.String()
		}
	}
	return args
}

func (l *raftLog) Info(msg string, args ...any)  { l.Log(hclog.Info, msg, args...) }
func (l *raftLog) Warn(msg string, args ...any)  { l.Log(hclog.Warn, msg, args...) }
func (l *raftLog) Error(msg string, args ...any) { l.Log(hclog.Error, msg, args...) }

func (l *raftLog) With(args ...any) hclog.Logger {
	next := *l
	next.args = slices.Concat(l.args, args)
	return &next
}
