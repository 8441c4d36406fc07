package cluster

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/parlor-sse/parlor/cluster/agree"
)

// Space describes the disk of a node's store, in bytes.
type Space struct {
	Used  uint64 `json:"used"` // by the store
	Free  uint64 `json:"free"`
	Total uint64 `json:"total"`
}

// planReserve returns what has to stay free after a change that can wait. It is what durable streams
// leave free, so that such a change does not stop them.
func (s Space) planReserve() uint64 { return min(s.Total/4, 1<<30) }

// CopyReserve returns the free space below which a node takes no copies of further rooms.
func (s Space) CopyReserve() uint64 { return min(s.Total/10, 512<<20) }

// Space returns the space on this node's disk, or the zero value if Config.Space is nil. It may wait
// for the disk.
func (c *Cluster) Space() (Space, error) {
	if c.cfg.Space == nil {
		return Space{}, nil
	}
	return c.cfg.Space()
}

func (c *Cluster) answerSpace(string, noBody) (any, error) { return c.Space() }

const (
	spaceEvery = time.Second // how often the leader asks while a change waits for space
	spaceFresh = 5 * time.Second
	spaceAgain = 10 * time.Minute // between two warnings

	// copyOverhead allows for the log and for the tables that a store writes twice while it copies.
	copyOverhead = 1.5
)

// spaceCheck tells the leader whether the nodes have the space for a change. It asks them in the
// background. It may be used from any goroutine.
type spaceCheck struct {
	// Static after construction.
	net    *network
	log    *slog.Logger
	wanted chan plannedChange // has the change that waits for a verdict

	mu      sync.Mutex
	verdict plannedChange // guarded by mu; the last change that fits
	at      time.Time     // guarded by mu; when that was found
}

// plannedChange is the current ring and the one that should follow it.
type plannedChange struct{ from, to *Ring }

func newSpaceCheck(net *network, log *slog.Logger) *spaceCheck {
	return &spaceCheck{net: net, log: log, wanted: make(chan plannedChange, 1)}
}

// fits reports whether the nodes have just been found to have the space for the planned document. If
// not, they are asked, and a later call may report true.
func (s *spaceCheck) fits(now, planned agree.Document) bool {
	from, err := ringOf(now.Last(), now.Replicas)
	to, err2 := ringOf(planned.Last(), planned.Replicas)
	if err != nil || err2 != nil {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if was := s.verdict.to; was != nil && time.Since(s.at) < spaceFresh &&
		was.version == to.version && was.replicas == to.replicas && slices.Equal(was.vacant, to.vacant) {
		return true
	}
	select {
	case s.wanted <- plannedChange{from, to}:
	default:
	}
	return false
}

// ask asks the nodes for their space whenever a change waits for it.
func (s *spaceCheck) ask(ctx context.Context) {
	var warned time.Time
	for {
		var c plannedChange
		select {
		case c = <-s.wanted:
		case <-ctx.Done():
			return
		}
		spaces, err := s.spaces(c.from)
		switch short := c.shortOfSpace(spaces); {
		case err != nil:
			s.log.Debug("a node has not said how much space it has", "error", err)
		case len(short) == 0:
			s.mu.Lock()
			s.verdict, s.at = c, time.Now()
			s.mu.Unlock()
			continue
		case time.Since(warned) >= spaceAgain:
			warned = time.Now()
			s.log.Warn("rooms have fewer replicas than they should, because nodes lack the disk space for more copies", "peers", short,
				"remedy", "start the absent nodes, add a node, or free some space")
		}
		if !pause(ctx, time.After(spaceEvery)) {
			return
		}
	}
}

// spaces asks all holders of the ring.
func (s *spaceCheck) spaces(r *Ring) (map[string]Space, error) {
	spaces := map[string]Space{}
	for _, holder := range r.seats[:r.holders] {
		var space Space
		if err := s.net.call(holder.member.Name, askSpace, nil, &space); err != nil {
			return nil, err
		}
		spaces[holder.member.Name] = space
	}
	return spaces, nil
}

// shortOfSpace returns the nodes whose reserve the change would take, sorted. It assumes that the
// rooms which a node gets are as large as the others on average.
func (c plannedChange) shortOfSpace(spaces map[string]Space) []string {
	replicas, gained := 0, map[string]int{}
	var before, after []*Member
	sampleRooms(func(kind, name string) {
		before = c.from.ReplicaSet(before[:0], kind, name, c.from.replicas)
		after = c.to.ReplicaSet(after[:0], kind, name, c.to.replicas)
		replicas += len(before)
		for _, m := range after {
			if !slices.ContainsFunc(before, func(had *Member) bool { return had.Name == m.Name }) {
				gained[m.Name]++
			}
		}
	})
	var used float64
	for _, space := range spaces {
		used += float64(space.Used)
	}
	var short []string
	for name, n := range gained {
		space := spaces[name]
		if space.Total > 0 && float64(space.Free)-copyOverhead*used*float64(n)/float64(replicas) < float64(space.planReserve()) {
			short = append(short, name)
		}
	}
	slices.Sort(short)
	return short
}
