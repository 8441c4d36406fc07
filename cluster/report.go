package cluster

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/cluster/agree"
	"github.com/parlor-sse/parlor/persistence/tick"
)

// report is what a node reports to the leader about itself and others.
type report struct {
	Node     string `json:"node"`
	Life     uint64 `json:"life"`
	Done     uint64 `json:"done,omitempty"`     // ring version
	CaughtUp uint64 `json:"caughtUp,omitempty"` // ring version

	// By is the node that passes on the report, if the reporting node can't reach the leader.
	By string `json:"by,omitempty"`

	// Crashed are processes that have certainly ended: name and incarnation.
	Crashed map[string]uint64 `json:"crashed,omitempty"`
}

// reporter repeats what this node has to report until the leader has agreed. It may be used from any
// goroutine.
type reporter struct {
	// Static after Open.
	cfg       *Config
	node      *agree.Node
	net       *network
	tracker   *tracker
	published *published
	crashes   *crashes
	leader    *leader
	wake      chan struct{} // has a token while there may be something new

	mu       sync.Mutex
	done     uint64 // guarded by mu
	caughtUp uint64 // guarded by mu
}

// Done reports that this node has nothing more to hand over for the ring of that version: all rooms
// of which it has a replica use this ring. It never blocks. The report is repeated until it is
// agreed.
func (c *Cluster) Done(version uint64) { c.reporter.add(version, 0) }

// CaughtUp reports that this learner has all replicas that it will have as a full member of the
// ring with that version. It never blocks. The report is repeated until it is agreed.
func (c *Cluster) CaughtUp(version uint64) { c.reporter.add(0, version) }

// add raises the ring versions that this node reports.
func (rp *reporter) add(done, caughtUp uint64) {
	rp.mu.Lock()
	defer rp.mu.Unlock()
	rp.done, rp.caughtUp = max(rp.done, done), max(rp.caughtUp, caughtUp)
	wake(rp.wake)
}

// outstanding returns a report with everything that the document does not contain yet. It reports
// false if there is nothing.
func (rp *reporter) outstanding() (report, bool) {
	doc := rp.published.document()
	r := report{Node: rp.cfg.Node, Life: rp.cfg.Life}
	if !doc.Formed() {
		return r, false
	}
	r.Crashed = rp.crashes.proofs()
	maps.DeleteFunc(r.Crashed, func(node string, _ uint64) bool {
		_, member := doc.Last().Member(node)
		return !member
	})
	rp.mu.Lock()
	done, caughtUp := rp.done, rp.caughtUp
	rp.mu.Unlock()
	if _, news := agree.ReportDone(doc, r.Node, agree.Report{Version: done, Life: r.Life}); news {
		r.Done = done
	}
	if _, news := agree.ReportCaughtUp(doc, r.Node, agree.Report{Version: caughtUp, Life: r.Life}); news {
		r.CaughtUp = caughtUp
	}
	return r, r.Done != 0 || r.CaughtUp != 0 || len(r.Crashed) > 0
}

// reportEvery is how often an outstanding report is repeated.
const reportEvery = 200 * time.Millisecond

// report sends outstanding reports to the leader until they are agreed.
func (rp *reporter) report(ctx context.Context) {
	for {
		select {
		case <-rp.wake:
		case <-tick.Next(reportEvery):
		case <-ctx.Done():
			return
		}
		r, ok := rp.outstanding()
		if !ok {
			continue
		}
		if rp.node.Leading() {
			rp.leader.takeReport(r)
			continue
		}
		if err := rp.sendReport(rp.node.Leader(), askReport, r); err == nil {
			continue
		}
		for _, p := range rp.tracker.peers() {
			if p.Name != rp.cfg.Node && rp.sendReport(p.Name, askPassOn, r) == nil {
				break
			}
		}
	}
}

// sendReport sends a report to the leader, or to a node that passes it on.
func (rp *reporter) sendReport(to, kind string, r report) error {
	err := rp.net.call(to, kind, r, nil)
	if err != nil {
		rp.cfg.Logger.Debug("report not delivered", "to", to, "error", err)
	}
	return err
}

// answerPassOn passes on another node's report to the leader.
func (rp *reporter) answerPassOn(from string, r report) (any, error) {
	if r.Node != from {
		return nil, rp.net.refuse("report", false, "node %q reports in the name of %q", from, r.Node)
	}
	r.By = rp.cfg.Node
	return nil, rp.sendReport(rp.node.Leader(), askReport, r)
}
