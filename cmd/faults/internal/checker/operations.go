package checker

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/persistence"
)

// never is later than all other times.
const never = int64(math.MaxInt64)

// operation is a published message, with all attempts to publish it.
type operation struct {
	uuid, room, sha string
	attempts        []history.Publish // sorted by Call

	outcome
	fresh bool // acknowledged as a new message, not as a duplicate

	id    persistence.Position // from an answer or, after resolve, from any other source
	hasID bool
}

// outcome is the result of all attempts for one message or append.
type outcome struct {
	call int64 // start of the first attempt that may have been successful; never if there is none
	ret  int64 // when it was first acknowledged; never if it was not
}

func (o *outcome) add(attempt history.Outcome, call, ret int64) {
	if attempt == history.OK || attempt == history.Unknown {
		o.call = min(o.call, call)
	}
	if attempt == history.OK {
		o.ret = min(o.ret, ret)
	}
}

func (o *outcome) possible() bool     { return o.call != never }
func (o *outcome) acknowledged() bool { return o.ret != never }

// groupOperations groups the attempts by message.
func (c *checker) groupOperations() {
	for _, p := range c.h.Publishes {
		o := c.operations[p.UUID]
		if o == nil {
			o = &operation{uuid: p.UUID, room: p.Room, sha: p.SHA, outcome: outcome{never, never}}
			c.operations[p.UUID] = o
		}
		o.attempts = append(o.attempts, p)
		o.add(p.Outcome, p.Call, p.Return)
		o.fresh = o.fresh || p.Outcome == history.OK && !p.Duplicate
	}
	for _, o := range c.operations {
		slices.SortFunc(o.attempts, func(a, b history.Publish) int { return cmp.Compare(a.Call, b.Call) })
	}
}

// sortedOperations returns the messages in the order of their first attempts.
func (c *checker) sortedOperations() []*operation {
	return slices.SortedFunc(maps.Values(c.operations), func(a, b *operation) int {
		return cmp.Or(cmp.Compare(a.attempts[0].Call, b.attempts[0].Call), cmp.Compare(a.uuid, b.uuid))
	})
}

// keyConflict is the status if an Idempotency-Key was already used with another body.
const keyConflict = 409

// observeAnswers adds the answers to publishers to the logs.
func (c *checker) observeAnswers() {
	for _, o := range c.sortedOperations() {
		for i := range o.attempts {
			p := &o.attempts[i]
			if p.Status == keyConflict {
				c.report(I2, o.room, p.Return, "%s was refused as if its key had been used for another message", o.uuid)
			}
			if p.Outcome != history.OK {
				continue
			}
			id, ok := history.Position(p.ID)
			if !ok || id.Seq == 0 {
				c.report(I1, o.room, p.Return, "%s was acknowledged with the id %q", o.uuid, p.ID)
				continue
			}
			if o.hasID && o.id != id {
				c.report(I2, o.room, p.Return, "%s was acknowledged as %v and as %v", o.uuid, o.id, id)
				continue
			}
			o.id, o.hasID = id, true
			c.observe(c.room(o.room), observation{id: id, uuid: o.uuid, sha: o.sha, time: p.Return, by: fromAnswer, node: p.Node})
		}
	}
}

// countOperations counts the messages by their result.
func (c *checker) countOperations() {
	t := &c.result.Counts
	t.Published = len(c.operations)
	t.Lost += len(c.lost) // in addition to lost appends
	for _, p := range c.h.Phases {
		t.Skipped += int(p.Skipped)
	}
	for _, o := range c.operations {
		t.Retries += len(o.attempts) - 1
		switch {
		case o.acknowledged():
			t.Acknowledged++
		case o.possible():
			t.Unknown++
		default:
			t.Refused++
		}
	}
}
