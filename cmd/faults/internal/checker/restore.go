package checker

import (
	"strings"

	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
)

// restored says how much of the original a restore has to contain.
type restored struct {
	least  int  // number of messages or appends
	closed bool // the durable stream was closed before the backup
	closes bool // it was closed at some time
}

// restore fills the ledgers of the run's rooms and durable streams with what these had in the end.
// The first reading of each shows how much of it the backup had.
func (c *checker) restore(of func(name string, durable bool) *ledger) {
	began := c.h.Backups[len(c.h.Backups)-1].Call
	for _, name := range c.h.Run.Rooms {
		l, log := of(name, false), c.room(name)
		for _, e := range log.sorted() {
			l.kept = append(l.kept, make([]history.Stored, int(e.id.Seq)-len(l.kept))...) // nobody may have seen some
			l.kept[e.id.Seq-1] = history.Stored{ID: e.id.String(), SHA: e.sha}
		}
		l.rule, l.restored = I19, &restored{least: int(log.acked.at(began))}
	}
	for _, name := range c.h.Run.Streams {
		l, s := of(name, true), c.durable[name]
		l.rule, l.restored = I19, &restored{closed: s.closed < began, closes: s.closed != never}
		appends := make(map[string]*appended)
		for _, a := range s.appends {
			appends[a.sha] = a
		}
		for line := range strings.Lines(s.content) {
			item := history.Stored{SHA: history.Digest("", []byte(line))}
			if a := appends[item.SHA]; a != nil {
				if item.ID = a.offset; a.ret < began {
					l.restored.least = len(l.kept) + 1
				}
			}
			l.kept = append(l.kept, item)
		}
	}
}

// checkRestored checks that the first reading after a restore is long enough, and cuts the original
// to its length. The caller compares the bytes.
func (c *checker) checkRestored(l *ledger, r history.Reading) {
	has := len(r.Items)
	if !l.durable && has > 0 {
		newest, _ := history.Position(r.Items[has-1].ID)
		has = int(newest.Seq)
	}
	switch want := l.restored; {
	case has < want.least:
		c.result.Counts.Lost += want.least - has
		c.report(I19, l.name, r.Time, "the restore has %d items, and %d were acknowledged before the backup began", has, want.least)
	case want.closed && !r.Closed:
		c.report(I19, l.name, r.Time, "the restored stream is open, although it was closed before the backup began")
	case r.Closed && (!want.closes || has < len(l.kept)):
		c.report(I19, l.name, r.Time, "the restored stream is closed after %d appends, and the original was not", has)
	}
	l.cut(min(has, len(l.kept)))
	l.restored = nil
}
