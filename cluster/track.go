package cluster

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/cluster/agree"
	"github.com/parlor-sse/parlor/cluster/gossip"
	"github.com/parlor-sse/parlor/persistence/tick"
)

// tracker records which nodes are alive, and since when others are not. It may be used from any
// goroutine.
type tracker struct {
	began time.Time // static after construction

	mu         sync.Mutex
	alive      map[string]gossip.Peer // guarded by mu; nodes of this cluster
	troubled   map[string]time.Time   // guarded by mu; since when nodes in alive have reported a problem
	away       map[string]absence     // guarded by mu; listed nodes that are not alive
	steady     map[string]steadiness  // guarded by mu; of the nodes in alive and away
	noMajority time.Time              // guarded by mu; when most voters were last out of contact
}

// absence describes a node that is not alive.
type absence struct {
	since   time.Time
	started uint64 // incarnation of its last process; zero if it was never seen
	left    bool
}

func newTracker(now time.Time) *tracker {
	return &tracker{began: now, alive: map[string]gossip.Peer{}, away: map[string]absence{}}
}

// update sets the state from gossip. cluster is the id of this node's cluster, and listed are the
// nodes whose absence matters.
func (t *tracker) update(now time.Time, cluster string, peers []gossip.Peer, gone []gossip.Departed, listed []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	alive := map[string]gossip.Peer{}
	for _, p := range peers {
		if cluster != "" && p.Meta.Cluster == cluster {
			alive[p.Name] = p
		}
	}
	away := map[string]absence{}
	for _, name := range listed {
		if _, isAlive := alive[name]; isAlive {
			continue
		}
		a, known := t.away[name]
		if was, isAlive := t.alive[name]; isAlive {
			a = absence{since: now, started: was.Meta.Started}
		} else if !known {
			a = absence{since: t.began}
		}
		away[name] = a.departed(name, gone)
	}
	troubled := map[string]time.Time{}
	for name, p := range alive {
		if p.Meta.Trouble != "" || p.Meta.Slow && fewSlow(alive) {
			troubled[name] = cmp.Or(t.troubled[name], now)
		}
	}
	steady := map[string]steadiness{}
	for name := range away {
		steady[name] = t.steady[name].update(now, 0, false)
	}
	for name, p := range alive {
		steady[name] = t.steady[name].update(now, p.Meta.Started, troubled[name].IsZero())
	}
	t.alive, t.away, t.troubled, t.steady = alive, away, troubled, steady
}

// fewSlow reports whether less than half of the nodes with rooms are slow or strained. Otherwise the
// others could not do their work either.
func fewSlow(alive map[string]gossip.Peer) bool {
	nodes, slow := 0, 0
	for _, p := range alive {
		if p.Meta.Roles.Has(gossip.RoleRoom) {
			nodes++
			if p.Meta.Slow || p.Meta.Strained {
				slow++
			}
		}
	}
	return 2*slow < nodes
}

// slowerThanMost reports whether the node is slow, and most others are not.
func (t *tracker) slowerThanMost(name string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.alive[name].Meta.Slow && fewSlow(t.alive)
}

// lostContact records that most voters are out of contact now. When they are back, the time that the
// others have been away starts again, because they may be back a moment later.
func (t *tracker) lostContact(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.noMajority = now
	clear(t.steady) // the fault may be this node's own
}

// departed adds what gossip knows about the end of the node.
func (a absence) departed(name string, gone []gossip.Departed) absence {
	i := slices.IndexFunc(gone, func(d gossip.Departed) bool { return d.Name == name })
	if i < 0 || gone[i].Meta.Started < a.started {
		return a
	}
	a.started = gone[i].Meta.Started
	a.left = gone[i].Left
	return a
}

// peer returns the node if it is alive.
func (t *tracker) peer(name string) (gossip.Peer, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	p, ok := t.alive[name]
	return p, ok
}

// awayFor returns how long a listed node has been away. It reports false if the node is alive.
func (t *tracker) awayFor(name string) (time.Duration, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	a, away := t.away[name]
	return time.Since(a.since), away
}

// peers returns the nodes that are alive.
func (t *tracker) peers() []gossip.Peer {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Values(t.alive))
}

// othersCanTakeRooms reports whether another node can take rooms: it has the role room, has no problem, and
// does not leave.
func (t *tracker) othersCanTakeRooms(self string) bool {
	return slices.ContainsFunc(t.peers(), func(p gossip.Peer) bool {
		return p.Name != self && p.Meta.Roles.Has(gossip.RoleRoom) && !p.Meta.Leaving && p.Meta.Trouble == ""
	})
}

// observe returns the state of the nodes for the leader. The function crashed says which processes
// have certainly ended, even if gossip has not noticed it yet.
func (t *tracker) observe(now time.Time, crashed func(node string, incarnation uint64) bool) agree.Observation {
	t.mu.Lock()
	defer t.mu.Unlock()
	o := agree.Observation{Alive: map[string]agree.NodeInfo{}, Absent: map[string]agree.Absence{}}
	for name, p := range t.alive {
		if crashed(name, p.Meta.Started) {
			o.Absent[name] = agree.Absence{Seen: true, Crashed: true}
			continue
		}
		if since, troubled := t.troubled[name]; troubled {
			o.Absent[name] = agree.Absence{For: now.Sub(since), Seen: true, Troubled: true}
			continue
		}
		n := nodeInfo(p)
		n.Restless = t.steady[name].restless(now)
		o.Alive[name] = n
	}
	for name, a := range t.away {
		since := a.since
		if t.noMajority.After(since) {
			since = t.noMajority
		}
		o.Absent[name] = agree.Absence{
			For:     now.Sub(since),
			Seen:    a.started != 0,
			Crashed: a.started != 0 && crashed(name, a.started),
			Left:    a.left,
		}
	}
	return o
}

// refreshEvery is how often follow refreshes the state even without a change in gossip.
const refreshEvery = 400 * time.Millisecond

// follow keeps the tracker and the directory up to date.
func (c *Cluster) follow(ctx context.Context) {
	for {
		c.refresh()
		select {
		case <-c.gossip.Changed():
		case <-tick.Next(refreshEvery):
		case <-ctx.Done():
			return
		}
	}
}

func (c *Cluster) refresh() {
	now := time.Now()
	// Gossip may have admitted a node of an earlier release just before the format rose.
	format := c.published.document().Format
	peers := slices.DeleteFunc(c.gossip.Peers(), func(p gossip.Peer) bool { return int(p.Meta.Format) < format })
	c.tracker.update(now, c.record.Cluster(), peers, c.gossip.Gone(), c.listed())
	if c.leader.tooFewAlive() {
		c.tracker.lostContact(now)
	}
	c.detector.crashes.forget(c.tracker.replaced)
	c.updateDirectory()
	wake(c.leader.wake)
	wake(c.detector.crashes.holdWake)
}

// replaced reports whether the node now has a newer process, or is not listed any more.
func (t *tracker) replaced(node string, incarnation uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	p, isAlive := t.alive[node]
	_, away := t.away[node]
	return isAlive && p.Meta.Started != incarnation || !isAlive && !away
}

// updateDirectory makes a new directory from gossip and the rings. Concurrent calls may store an
// older state, but follow calls it again soon.
func (c *Cluster) updateDirectory() {
	d := &directory{actors: map[string]string{}, control: map[string]string{}, nodes: map[string]string{}}
	doc := c.published.document()
	for _, r := range doc.Rings { // the newest ring is the last one and replaces older addresses
		for _, m := range r.Members {
			d.put(m.Name, m.Actors, m.Control)
		}
	}
	for _, p := range c.gossip.Peers() { // gossip is newer than the rings
		if p.Meta.Cluster == c.record.Cluster() {
			d.put(p.Name, actorsAt(p), controlAt(p))
		}
	}
	c.net.directory.Store(d)
}

// Address returns the host:port of a node for connections between rooms, from gossip or else from
// the newest ring with the node. It never blocks.
func (c *Cluster) Address(node string) (address string, ok bool) {
	address, ok = c.net.directory.Load().actors[node]
	return address, ok
}

// NodeAt returns the name of the node with this address for connections between rooms. It never
// blocks.
func (c *Cluster) NodeAt(address string) (node string, ok bool) {
	node, ok = c.net.directory.Load().nodes[address]
	return node, ok
}

// listed returns the names of the absent nodes, and of those in the rings and in the Raft group.
func (c *Cluster) listed() []string {
	var all []string
	doc := c.published.document()
	for _, a := range doc.Absent {
		all = append(all, a.Name)
	}
	for _, r := range slices.Concat(doc.Waiting, doc.Rings) {
		for _, m := range r.Members {
			all = append(all, m.Name)
		}
	}
	for _, s := range c.node.Servers() {
		all = append(all, s.Node)
	}
	slices.Sort(all)
	return slices.Compact(all)
}
