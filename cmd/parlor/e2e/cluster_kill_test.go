package e2e_test

import (
	"math"

	"github.com/parlor-sse/parlor/cmd/proctest/nodetest"
)

// killInTurn kills each node in turn and starts it again, while messages are published at all
// nodes. No acknowledged message may be lost or get two ids, and streams at the other nodes must
// continue.
func killInTurn(c *nodetest.Cluster) {
	c.T.Helper()
	var loads []*load
	var readers []*follower
	for _, n := range c.Nodes {
		readers = append(readers, follow(c, n, "", "a"), follow(c, n, "plain", "b"), follow(c, n, "", "b", "a"),
			follow(c, n, "roam", "a"), follow(c, n, "roam", "b", "a"))
	}
	for _, room := range []string{"a", "b"} {
		loads = append(loads, startLoad(c, room, "load-"+room))
	}
	waitForMore := func(more int64) {
		c.T.Helper()
		for _, l := range loads {
			l.waitForMore(c.T, more)
		}
	}
	waitForMore(20)
	for _, victim := range c.Nodes {
		owned := c.Owner("room", "a") == victim
		victim.Kill()
		waitForMore(20)
		victim.Run()
		c.WaitStable()
		c.T.Logf("%s killed and back, which owned a: %v", victim.Name, owned)
		waitForMore(20)
	}
	last := make(map[string]string)
	sent := make(map[string][]publication)
	for _, l := range loads {
		sent[l.room] = l.end()
		last[l.room] = c.Any().Publish(l.room, `{"key":"last"}`).ID
		c.T.Logf("%s: %s", l.room, summarize(sent[l.room]))
	}
	for _, r := range readers {
		r.waitFor(last)
	}
	for _, l := range loads {
		checkDelivery(c, l.room, sent[l.room], readers)
	}
}

// checkDelivery compares the messages that were published to a room with those that its readers received,
// which must be all of them, and with the history at every node.
func checkDelivery(c *nodetest.Cluster, room string, sent []publication, readers []*follower) {
	c.T.Helper()
	book := newLedger(c.T)
	for _, p := range sent {
		if p.answer.ID != "" {
			book.answered(p)
		}
	}
	for _, r := range readers {
		all := r.messages(room)
		if len(all) == 0 {
			continue // it follows other rooms
		}
		book.check(all, math.MaxInt)
		shown := make(map[string]bool)
		for _, m := range all {
			shown[keyOf(c.T, m)] = true
		}
		for _, p := range sent {
			if p.refused != nil && shown[p.key] {
				c.T.Errorf("%s was refused with %v, and a reader got it; want it nowhere", p.key, p.refused)
			}
		}
	}
	for _, n := range c.Serving() {
		book.check(n.History(room), 1000)
	}
}
