package cluster

import (
	"testing"
	"time"

	"github.com/parlor-sse/parlor/cluster/gossip"
)

// paceRun feeds a pace with fake time.
type paceRun struct {
	pace
	now     time.Time
	changes int
}

// cycle lets the node run and then stand still, again and again for a time.
func (r *paceRun) cycle(total, run, still time.Duration, disk bool) {
	step := func(passed, stalled time.Duration) {
		r.now = r.now.Add(passed)
		if before := r.slow; r.observe(r.now, stalled) != before {
			r.changes++
		}
	}
	for end := r.now.Add(total); r.now.Before(end); {
		for range run / slowEvery {
			step(slowEvery, 0)
		}
		for i := range still / slowEvery {
			if disk {
				step(slowEvery, (i+1)*slowEvery)
			}
		}
		if !disk {
			step(still+run%slowEvery, still-slowEvery)
		}
	}
}

func TestWhatCountsAsSlow(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		run, still time.Duration
		disk, slow bool
	}{
		"a tenth of each second":    {100 * ms, 900 * ms, false, true},
		"one second of four":        {time.Second, 3 * time.Second, false, true},
		"each write takes a second": {0, time.Second, true, true},
		"a pause now and then":      {10 * time.Second, 2 * time.Second, false, false},
		"short pauses":              {200 * ms, 300 * ms, false, false},
		"one long freeze":           {20 * time.Second, time.Minute, false, false},
		"one write that hangs":      {20 * time.Second, time.Minute, true, false},
		"writes that take a while":  {0, 200 * ms, true, false},
	} {
		r := paceRun{now: time.Unix(1, 0)}
		if r.cycle(5*time.Minute, c.run, c.still, c.disk); r.slow != c.slow || r.changes > 1 {
			t.Errorf("%s: slow is %v after %d changes, want %v", name, r.slow, r.changes, c.slow)
		}
	}
}

// TestSlowNodeDoesNotFlap has a disk that is slow only while the node has rooms.
func TestSlowNodeDoesNotFlap(t *testing.T) {
	r := paceRun{now: time.Unix(1, 0)}
	for end := r.now.Add(time.Hour); r.now.Before(end); {
		if r.slow {
			r.cycle(time.Second, time.Second, 0, true)
		} else {
			r.cycle(time.Second, 0, time.Second, true)
		}
	}
	if r.changes < 4 || r.changes > 20 {
		t.Errorf("the node has gone or returned %d times in an hour", r.changes)
	}
}

func TestRestlessNodeWaits(t *testing.T) {
	now := time.Unix(1, 0)
	tr := newTracker(now)
	see := func(passed time.Duration, started uint64) (restless bool) {
		var peers []gossip.Peer
		if now = now.Add(passed); started != 0 {
			peers = append(peers, gossip.Peer{Name: "a", Meta: gossip.Meta{Cluster: "c", Started: started}})
		}
		tr.update(now, "c", peers, nil, []string{"a"})
		return tr.observe(now, func(string, uint64) bool { return false }).Alive["a"].Restless
	}
	for i, step := range []struct {
		passed   time.Duration
		started  uint64 // 0: it is away
		restless bool
	}{
		{0, 1, false}, {time.Second, 0, false}, {time.Second, 1, false}, // once may happen
		{time.Second, 0, false}, {time.Second, 1, true}, {firstSteady, 1, false},
		{time.Second, 0, false}, {time.Second, 1, true}, {firstSteady, 1, true}, {firstSteady, 1, false},
		{steadyForgotten, 1, false}, {time.Second, 0, false}, {time.Second, 1, false},
		{time.Second, 0, false}, {time.Second, 2, false}, // another process
	} {
		if got := see(step.passed, step.started); got != step.restless {
			t.Fatalf("step %d: restless is %v", i, got)
		}
	}
}

func TestOnlyFewSlowNodesStepAside(t *testing.T) {
	for _, c := range []struct {
		slow, strained int
		aside          bool
	}{{0, 1, false}, {1, 1, true}, {1, 2, false}, {2, 0, false}, {3, 3, false}} {
		var peers []gossip.Peer
		for i, name := range []string{"a", "b", "c"} {
			peers = append(peers, gossip.Peer{Name: name, Meta: gossip.Meta{Cluster: "c", Roles: gossip.RoleRoom, Slow: i < c.slow, Strained: i < c.strained}})
		}
		tr := newTracker(time.Now())
		tr.update(time.Now(), "c", peers, nil, nil)
		if got := tr.observe(time.Now(), func(string, uint64) bool { return false }).Absent["a"].Troubled; got != c.aside {
			t.Errorf("%d of 3 are slow, and %d strained: the first steps aside: %v", c.slow, c.strained, got)
		}
	}
}
