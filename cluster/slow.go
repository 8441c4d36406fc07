package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/parlor-sse/parlor/persistence/tick"
)

// A node is slow if it has stood still for slowFor within slowWindow, in at least slowStalls stalls.
// One long stall does not count, because the other nodes notice it themselves.
const (
	slowEvery     = 200 * time.Millisecond
	shortestStall = 400 * time.Millisecond
	longestStall  = 3 * time.Second // more of one stall is not counted
	slowWindow    = 15 * time.Second
	slowFor       = 6 * time.Second
	slowStalls    = 3

	// A node is strained if it has stood still for so long within slowWindow, in more than one stall.
	// If half of the nodes are, the load is the cause, and no node steps aside.
	strainedFor = time.Second

	// A slow node is back when it has been fast for firstCalm. This time doubles whenever the node
	// becomes slow again within calmForgotten, because it may be fast only while it has no rooms.
	firstCalm     = 15 * time.Second
	longestCalm   = 16 * time.Minute
	calmForgotten = time.Hour
)

// stall is a time in which the process did not run, or in which a write to the disk hung.
type stall struct{ from, to time.Time }

// pace decides whether this node is slow.
type pace struct {
	stalls   []stall // of the last slowWindow, the oldest first
	slow     bool
	strained bool
	lastSlow time.Time
	calm     time.Duration
}

// observe records that the node has stood still for so long until now, and reports whether it is
// slow. A stall that goes on may be reported again and again.
func (p *pace) observe(now time.Time, stalled time.Duration) bool {
	if from, last := now.Add(-stalled), len(p.stalls)-1; stalled >= shortestStall {
		if last >= 0 && from.Before(p.stalls[last].to.Add(-slowEvery)) {
			p.stalls[last].to = now
		} else {
			p.stalls = append(p.stalls, stall{from, now})
		}
	}
	p.stalls = slices.DeleteFunc(p.stalls, func(s stall) bool { return now.Sub(s.to) > slowWindow })
	var still time.Duration
	for _, s := range p.stalls {
		still += min(s.to.Sub(s.from), longestStall)
	}
	p.strained = len(p.stalls) > 1 && still >= strainedFor
	switch {
	case len(p.stalls) < slowStalls || still < slowFor:
		p.slow = p.slow && now.Sub(p.lastSlow) < p.calm
		return p.slow
	case p.slow:
	case p.calm > 0 && now.Sub(p.lastSlow) < calmForgotten:
		p.calm = min(2*p.calm, longestCalm)
	default:
		p.calm = firstCalm
	}
	p.slow, p.lastSlow = true, now
	return true
}

// watchPace tells the other nodes while this one is slow.
func (c *Cluster) watchPace(ctx context.Context) {
	var p pace
	for before := time.Now(); pause(ctx, tick.Next(slowEvery)); {
		now := time.Now()
		stalled := max(now.Sub(before)-slowEvery, c.node.Hangs())
		if c.cfg.Hangs != nil && !c.isLearner() { // a learner writes as fast as its disk can
			stalled = max(stalled, c.cfg.Hangs())
		}
		before = now
		p.observe(now, stalled)
		if slow, strained := c.slow.Swap(p.slow), c.strained.Swap(p.strained); slow != p.slow || strained != p.strained {
			c.updateMeta()
		}
	}
}

func (c *Cluster) isLearner() bool {
	v := c.View()
	if v == nil {
		return false
	}
	self := v.Ring().Member(c.cfg.Node)
	return self != nil && self.State == StateLearner
}

const slowSentence = "it is slow, because its process or its disk stands still again and again"

// Slow returns a few words while this node has stepped aside because it is slow, and else "". It
// steps aside only while most nodes are neither slow nor strained.
func (c *Cluster) Slow() string {
	if v := c.View(); v == nil || v.Ring().Member(c.cfg.Node) != nil || !c.tracker.slowerThanMost(c.cfg.Node) {
		return ""
	}
	return slowSentence
}

// A process that drops out a second time has to be steady for firstSteady before it may join again.
// The time doubles with each further drop, until the process has been steady for steadyForgotten.
const (
	firstSteady     = 5 * time.Second
	steadyDoublings = 2
	steadyForgotten = time.Minute
)

// steadiness counts how often a process of a node has dropped out: it was unreachable, or in trouble.
type steadiness struct {
	started uint64    // incarnation of the process
	drops   int       // without a long steady time between them
	since   time.Time // since when it works; zero while it does not
}

// update records whether a process of the node works now.
func (s steadiness) update(now time.Time, started uint64, works bool) steadiness {
	switch {
	case works && started != s.started:
		return steadiness{started: started, since: now}
	case works && s.since.IsZero():
		s.since = now
	case works && now.Sub(s.since) >= steadyForgotten:
		s.drops = 0
	case !works && !s.since.IsZero():
		s.drops, s.since = s.drops+1, time.Time{}
	}
	return s
}

// restless reports whether the node has to stay out of the ring for now.
func (s steadiness) restless(now time.Time) bool {
	return s.drops > 1 && now.Sub(s.since) < firstSteady<<min(s.drops-2, steadyDoublings)
}
