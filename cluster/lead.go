package cluster

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/parlor-sse/parlor/cluster/agree"
	"github.com/parlor-sse/parlor/cluster/internal/form"
	"github.com/parlor-sse/parlor/persistence/tick"
)

// Intervals of a leader's work.
const (
	leadEvery    = 100 * time.Millisecond // some conditions only depend on time
	votersEvery  = 500 * time.Millisecond
	serversEvery = 400 * time.Millisecond
)

// maxSteps is the maximum number of changes before a leader reads the state of the nodes again.
const maxSteps = 32

// leader changes the ring and the voters while this node leads.
type leader struct {
	// Static after Open.
	self     string
	rules    agree.Rules
	log      *slog.Logger
	metrics  *metrics
	record   *form.Record
	node     *agree.Node
	net      *network
	tracker  *tracker
	detector *crashDetector
	space    *spaceCheck
	trouble  func() string // see Cluster.Trouble
	wake     chan struct{} // has a token while there may be something to do

	synced atomic.Pointer[map[string]bool] // servers without a vote that have the whole Raft log; set by begin and checkServers

	mu      sync.Mutex
	reports map[string]report // guarded by mu; the newest one of each node
}

// term is the state of a leader while it leads. Only lead uses it.
type term struct {
	since       time.Time
	version     uint64    // of the current ring
	ringSince   time.Time // when this leader first saw it
	adjusted    time.Time
	refused     uint64    // the last ring change that had to wait, so that it is counted once
	majority    time.Time // when gossip last reported most voters as alive
	transferred time.Time // when another node was last asked to lead
}

// lead does the leader's work while this node leads.
func (l *leader) lead(ctx context.Context) {
	var t *term
	for {
		var again <-chan time.Time // never yields at other nodes
		if l.node.Leading() {
			again = tick.Next(leadEvery)
		}
		select {
		case leading := <-l.node.Leadership():
			if t = nil; leading {
				t = l.begin()
			}
		case <-l.wake:
		case <-again:
		case <-ctx.Done():
			return
		}
		switch {
		case !l.node.Leading():
			t = nil
		case t == nil:
			t = l.begin()
		}
		if t != nil {
			l.makeChanges(t)
		}
	}
}

// begin returns a new term when this node knows all earlier changes.
func (l *leader) begin() *term {
	if err := l.node.Barrier(); err != nil {
		l.log.Debug("cluster leader can't begin yet", "error", err)
		return nil
	}
	l.synced.Store(&map[string]bool{}) // drop those of an earlier term
	return &term{since: time.Now(), majority: time.Now()}
}

// makeChanges proposes all changes that are necessary now.
func (l *leader) makeChanges(t *term) {
	tooFew := l.tooFewAlive()
	if l.transferIfUnfit(t, tooFew); tooFew {
		return
	}
	for range maxSteps {
		doc, _ := l.node.Document()
		if !doc.Formed() {
			if !l.proposeFirst() {
				return
			}
			continue
		}
		next, reason, due := l.next(t, doc)
		if !due {
			break
		}
		if err := l.node.Propose(next); err != nil {
			l.log.Debug("cluster change was not agreed", "reason", reason, "error", err)
			if !errors.Is(err, agree.ErrStale) {
				return
			}
			continue
		}
		l.metrics.changes.WithLabelValues(string(reason)).Inc()
	}
	if now := time.Now(); now.Sub(t.adjusted) >= votersEvery {
		t.adjusted = now
		l.adjustVoters(t)
	}
}

// proposeFirst proposes the first document of the cluster. Every first voter knows its members.
func (l *leader) proposeFirst() bool {
	proposal := l.record.Accepted()
	if proposal == nil {
		return false
	}
	doc, err := agree.First(proposal.Cluster, proposal.Replicas, proposal.History, proposal.Members)
	if err == nil {
		err = l.node.Propose(doc)
	}
	if err != nil {
		l.log.Warn("the cluster can't be formed yet", "err", err)
		return false
	}
	l.log.Info("the cluster is formed", "cluster", proposal.Cluster, "members", names(doc.Last()))
	return true
}

// next returns the next change: first from the reports of nodes, then from the leader's own
// observation.
func (l *leader) next(t *term, doc agree.Document) (agree.Document, agree.Reason, bool) {
	for _, in := range l.sortedReports() {
		if next, news := agree.ReportDone(doc, in.Node, agree.Report{Version: in.Done, Life: in.Life}); news {
			return next, "done", true
		}
		if next, news := agree.ReportCaughtUp(doc, in.Node, agree.Report{Version: in.CaughtUp, Life: in.Life}); news {
			return next, "caught_up", true
		}
	}
	next, change := agree.Plan(doc, l.observe(t, doc), l.rules)
	switch {
	case change.Refused:
		if t.refused != change.Ring {
			t.refused = change.Ring
			l.metrics.tooMany.Inc()
			l.log.Warn("the members can't change yet, because rooms still have to move after earlier changes", "change", change.String())
		}
		return doc, "", false
	case change.Reason == agree.ReasonNone:
		return doc, "", false
	}
	if what := changes[change.Reason]; what != "" {
		l.log.Info(what, "peers", change.Nodes)
	}
	return next, change.Reason, true
}

// changes has the leader's log messages. Some changes have none, because all nodes log them.
var changes = map[agree.Reason]string{
	agree.ReasonDead:      "the cluster continues without nodes that have stopped",
	agree.ReasonTrouble:   "nodes can't work, so others take their rooms",
	agree.ReasonRestarted: "nodes are back after a crash",
	agree.ReasonLeave:     "nodes are stopping, so others take their rooms",
	agree.ReasonJoin:      "nodes join and copy rooms",
	agree.ReasonPromote:   "nodes have copied their rooms and are full members now",
	agree.ReasonCopy:      "other nodes copy the rooms of absent ones",
	agree.ReasonForget:    "nodes without rooms have been away for long, and are no longer expected",
	agree.ReasonZone:      "nodes have new zones, so rooms move",
	agree.ReasonReplicas:  "all nodes are set to another number of replicas, so the cluster adopts it",
	agree.ReasonHistory:   "all nodes are set to another history now",
	agree.ReasonReturn:    "nodes that were stopping are back",
	agree.ReasonFound:     "nodes that were given up are back",
	agree.ReasonMoved:     "nodes have new addresses or run another release",
	agree.ReasonUpgraded:  "all nodes run this release, so its new features are on, and earlier releases are refused",
}

func (l *leader) observe(t *term, doc agree.Document) agree.Observation {
	now := time.Now()
	if v := doc.Last().Version; v != t.version {
		t.version, t.ringSince = v, now
	}
	o := l.tracker.observe(now, l.detector.crashes.proven)
	o.Now, o.Fits = now, func(next agree.Document) bool { return l.space.fits(doc, next) }
	o.Led = now.Sub(t.since)
	o.RingAge = now.Sub(t.ringSince)
	return o
}

// adjustVoters changes the voters of the Raft group if necessary, one at a time.
func (l *leader) adjustVoters(t *term) {
	doc, _ := l.node.Document()
	if !doc.Formed() {
		return
	}
	step := agree.Autopilot(doc, l.node.Servers(), l.observe(t, doc), l.rules, *l.synced.Load())
	if step.Action == agree.NoAction {
		return
	}
	var err error
	if step.Server.Node == l.self && step.Action != agree.AddVoter && step.Action != agree.AddServer {
		err = l.node.TransferLeadership() // the next leader changes this node
	} else {
		err = l.node.ChangeGroup(step)
	}
	if err != nil {
		l.log.Warn("can't change the voters of the cluster yet, trying again", "action", step.Action, "peer", step.Server.Node, "err", err)
		return
	}
	t.adjusted = time.Time{} // the next change may follow at once
	l.log.Info("the voters of the cluster change", "action", step.Action, "peer", step.Server.Node)
}

// checkServers asks servers without a vote how much of the Raft log they have, while this node leads.
func (l *leader) checkServers(ctx context.Context) {
	for pause(ctx, tick.Next(serversEvery)) {
		if !l.node.Leading() {
			continue
		}
		ready := map[string]bool{}
		for _, s := range l.node.Servers() {
			committed := l.node.Committed()
			if s.Voter || s.Node == l.self {
				continue
			}
			if st, err := l.net.statusOf(s.Node); err == nil && st.Raft == s.Store && st.Applied >= committed {
				ready[s.Node] = true
			}
		}
		l.synced.Store(&ready)
	}
}

const (
	// diskEvery is how often the disk of Raft is checked.
	diskEvery = 200 * time.Millisecond
	// silentAfter is how long a write of Raft may hang before this node sends no more Raft
	// messages.
	silentAfter = 2 * time.Second
	// transferEvery is how often a leader with a problem asks another node to lead.
	transferEvery = time.Second
	// tooFewFor is how long gossip may report too few nodes before the leader asks another node
	// to lead.
	tooFewFor = 5 * time.Second
)

// watchDisk stops Raft messages while the disk hangs, so that another node becomes the leader.
func (l *leader) watchDisk(ctx context.Context) {
	for pause(ctx, tick.Next(diskEvery)) {
		l.node.Silence(l.node.Hangs() >= silentAfter)
	}
}

// tooFewAlive reports whether gossip of this leader reports less than a majority of the voters as
// alive, although most voters follow it. Then its own gossip does not work, or has not heard yet that
// nodes are back after a crash, and it must not remove the others.
func (l *leader) tooFewAlive() bool {
	alive, voters := l.detector.liveVoters()
	return 2*len(alive) <= voters
}

// transferIfUnfit asks another node to lead if this one has a problem, or if gossip has reported too
// few nodes for a long time.
func (l *leader) transferIfUnfit(t *term, tooFew bool) {
	if !tooFew {
		t.majority = time.Now()
	}
	troubled := l.trouble() != "" && time.Since(t.since) >= l.rules.TroubleAfter
	if !troubled && time.Since(t.majority) < tooFewFor || time.Since(t.transferred) < transferEvery {
		return
	}
	t.transferred = time.Now()
	if err := l.node.TransferLeadership(); err != nil {
		l.log.Debug("no other node leads yet", "error", err)
	}
}

// answerReport receives another node's report.
func (l *leader) answerReport(from string, r report) (any, error) {
	if r.Node != from && r.By != from || len(r.Crashed) > agree.MaxMembers {
		return nil, l.net.refuse("report", false, "node %q reports in the name of %q", from, r.Node)
	}
	if !l.node.Leading() {
		return nil, l.net.refuse("not_leader", false, "node %q does not lead", l.self)
	}
	l.takeReport(r)
	return nil, nil
}

// takeReport processes a report at the leader.
func (l *leader) takeReport(r report) {
	l.mu.Lock()
	if _, ok := l.reports[r.Node]; ok || len(l.reports) < agree.MaxMembers { // else the node repeats it
		l.reports[r.Node] = r
	}
	l.mu.Unlock()
	for node, incarnation := range r.Crashed {
		if p, ok := l.tracker.peer(node); ok && p.Meta.Started == incarnation {
			l.detector.suspect(node) // the leader checks it itself
		}
	}
	wake(l.wake)
}

// sortedReports returns the reports, sorted by node.
func (l *leader) sortedReports() []report {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.SortedFunc(maps.Values(l.reports), func(a, b report) int { return cmp.Compare(a.Node, b.Node) })
}
