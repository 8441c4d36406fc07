// Package checker checks the history of a fault run. It compares the answers to publishers and the
// events on streams with what Parlor promises, whatever happened to the nodes.
//
// The checker has no I/O and sees the cluster only from outside: answers, frames, what the nodes
// said about themselves, and their disks at the end. From these it builds one log for each room.
// All sources must agree with it. Then it follows each stream along the log. It takes O(n log n)
// time, because it sorts.
package checker

import (
	"maps"
	"slices"

	"github.com/parlor-sse/parlor/cmd/faults/internal/history"
	"github.com/parlor-sse/parlor/persistence"
)

// checker contains the data that all checks of a history share.
type checker struct {
	h      *history.History
	result *Result

	operations map[string]*operation // by UUID
	rooms      map[string]*roomLog
	streams    map[int]*stream
	durable    map[string]*durableStream
	ids        map[string]persistence.Position // ids of delivered messages, by UUID
	lost       map[messageID]bool              // acknowledged messages that are lost
}

// messageID is an id in a room.
type messageID struct {
	room string
	id   persistence.Position
}

// Check checks a history, and does not change it.
func Check(h *history.History) *Result {
	c := &checker{
		h: h, result: &Result{Broken: make(map[string]int)},
		operations: make(map[string]*operation),
		rooms:      make(map[string]*roomLog),
		streams:    make(map[int]*stream),
		durable:    make(map[string]*durableStream),
		ids:        make(map[string]persistence.Position),
		lost:       make(map[messageID]bool),
	}
	// The logs must be complete before the streams are compared with them, because the other
	// sources say when a message of a stream was published and acknowledged.
	c.groupOperations()
	c.groupStreams()
	c.observeAnswers()
	c.observeFrames()
	c.observeBroker()
	c.observeReplicas()
	c.resolve()
	for _, name := range c.roomNames() {
		r := c.rooms[name]
		c.checkEpochs(r)
		c.checkRealTime(r)
	}
	c.checkStreams()
	c.checkOwners()
	c.checkIsolated()
	c.checkRecovery()
	c.checkBroker()
	c.checkDurable()
	c.checkWorking()
	c.checkAudits()
	c.checkRings()
	c.checkExpectations()
	c.countOperations()
	c.result.sortViolations()
	return c.result
}

// roomNames returns the rooms in sorted order, so that checking a history again gives the same
// result.
func (c *checker) roomNames() []string { return slices.Sorted(maps.Keys(c.rooms)) }

// room returns the log of a room, and creates it if necessary.
func (c *checker) room(name string) *roomLog {
	r := c.rooms[name]
	if r == nil {
		r = &roomLog{name: name, entries: make(map[uint64]*entry)}
		c.rooms[name] = r
	}
	return r
}

func (c *checker) checkExpectations() {
	for _, f := range c.h.Failures {
		c.report(Expected, "", f.Time, "%s", f.Text)
	}
	if c.h.Truncated {
		c.report(Expected, "", 0, "the history ends in the middle of a line")
	}
}
