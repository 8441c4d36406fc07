package checker

import (
	"cmp"
	"maps"
	"slices"

	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
)

// ledger is what a room or a durable stream has to contain at one moment.
type ledger struct {
	name    string
	durable bool
	kept    []history.Stored // all messages or appends, oldest first; unknown fields are empty
	gone    map[string]bool  // ids and offsets of those that were deleted, or lost by a restore
	rule    Invariant        // the one that is broken if a reading differs from kept

	// Between a restore and the first reading, kept is still the original.
	restored *restored
}

// checkAudits follows each room and durable stream through what the auditor did with it.
func (c *checker) checkAudits() {
	type step struct {
		time int64
		do   func()
	}
	var steps []step
	ledgers := make(map[string]*ledger)
	of := func(name string, durable bool) *ledger {
		if ledgers[name] == nil {
			ledgers[name] = &ledger{name: name, durable: durable, gone: make(map[string]bool), rule: I1}
			if durable {
				ledgers[name].rule = I15
			}
		}
		return ledgers[name]
	}
	if at, ok := c.h.At(history.Restored); ok && len(c.h.Backups) > 0 {
		steps = append(steps, step{at, func() { c.restore(of) }})
	}
	for _, w := range c.h.Writes {
		steps = append(steps, step{w.Time, func() { c.checkWrite(of(w.Name, w.Durable), w) }})
	}
	for _, d := range c.h.Deletions {
		steps = append(steps, step{d.Time, func() { c.checkDeletion(of(d.Name, false), d) }})
	}
	for _, r := range c.h.Readings {
		steps = append(steps, step{r.Time, func() { c.checkReading(of(r.Name, r.Durable), r) }})
	}
	slices.SortStableFunc(steps, func(a, b step) int { return cmp.Compare(a.time, b.time) })
	for _, s := range steps {
		s.do()
	}
	for _, name := range slices.Sorted(maps.Keys(ledgers)) {
		if ledgers[name].restored != nil {
			c.report(I19, name, 0, "it could not be read after the restore")
		}
	}
	c.checkSearches()
}

// cut keeps only the first n messages or appends.
func (l *ledger) cut(n int) {
	for _, item := range l.kept[n:] {
		l.gone[item.ID] = true
	}
	l.kept = l.kept[:n]
}

// index returns the place of an id or offset in kept, or -1.
func (l *ledger) index(id string) int {
	return slices.IndexFunc(l.kept, func(item history.Stored) bool { return item.ID == id })
}

func (c *checker) checkWrite(l *ledger, w history.Write) {
	if w.ID != "" && (l.gone[w.ID] || l.index(w.ID) >= 0) {
		c.report(I21, l.name, w.Time, "%s was acknowledged as %s, which stood for other data before", w.Mark, w.ID)
	}
	l.kept = append(l.kept, history.Stored{ID: w.ID, SHA: w.SHA})
}

func (c *checker) checkDeletion(l *ledger, d history.Deletion) {
	l.cut(0)
	l.rule = I20
	for _, node := range d.Untold {
		c.report(I20, l.name, d.Time, "a listener at %s was not told that the room was deleted", node)
	}
}

// checkReading checks that a reading has exactly what follows its id or offset. If that is gone, the
// reader must be told.
func (c *checker) checkReading(l *ledger, r history.Reading) {
	if l.restored != nil && r.From == "" {
		c.checkRestored(l, r)
	}
	// A room that was deleted says so to new listeners, too, until it is forgotten.
	want, mayTell := l.kept, len(l.kept) == 0 || !l.durable && l.rule == I20
	switch {
	case r.From == "":
	case l.gone[r.From]:
		if r.Told == "" {
			c.report(I21, l.name, r.Time, "%s did not tell a client that %s is gone, and gave it %d items", r.Node, r.From, len(r.Items))
			return
		}
		if mayTell = true; l.durable { // a room starts from its beginning, a durable stream refuses
			want = nil
		}
	case l.index(r.From) < 0:
		c.report(Expected, l.name, r.Time, "the auditor sent %s, which the history does not have", r.From)
		return
	default:
		want = want[l.index(r.From)+1:]
	}
	// A node that lacks the newest messages begins a little earlier, and sends them when it gets them.
	if trimmed := len(want) - max(c.h.Run.History, len(r.Items)); !l.durable && trimmed > 0 {
		want, mayTell = want[trimmed:], mayTell || r.From != ""
	}
	from := cmp.Or(r.From, "the beginning")
	switch same := samePrefix(r.Items, want); {
	case same < len(r.Items) && same < len(want):
		c.report(l.rule, l.name, r.Time, "item %d of %d that %s gave from %s is not what was written", same+1, len(r.Items), r.Node, from)
	case r.Told != "" && !mayTell:
		c.report(l.rule, l.name, r.Time, "%s gave %d of %d items from %s, and said: %s", r.Node, len(r.Items), len(want), from, r.Told)
	case len(r.Items) != len(want):
		c.report(l.rule, l.name, r.Time, "%s gave %d items from %s, and there are %d", r.Node, len(r.Items), from, len(want))
	}
}

// samePrefix returns how many items at the beginning of both lists are equal in all that is known of them.
func samePrefix(a, b []history.Stored) (n int) {
	same := func(x, y string) bool { return x == y || x == "" || y == "" }
	for n < min(len(a), len(b)) && same(a[n].ID, b[n].ID) && same(a[n].SHA, b[n].SHA) {
		n++
	}
	return n
}

// checkSearches checks that no search has found what was deleted before it.
func (c *checker) checkSearches() {
	deleted := make(map[string]history.Deletion) // the first deletion after the write with that mark
	for _, w := range c.h.Writes {
		if i := slices.IndexFunc(c.h.Deletions, func(d history.Deletion) bool { return d.Name == w.Name && d.Time > w.Time }); i >= 0 {
			deleted[w.Mark] = c.h.Deletions[i]
		}
	}
	for _, s := range c.h.Searches {
		reported := make(map[string]bool)
		for _, mark := range s.Marks {
			if d, ok := deleted[mark]; ok && d.Time < s.Time && !reported[d.Name] {
				reported[d.Name] = true
				c.report(I20, d.Name, s.Time, "%s has %s, which was deleted %.1fs before", s.Place, mark, float64(s.Time-d.Time)/1e9)
			}
		}
	}
}
