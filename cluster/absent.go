package cluster

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/parlor-sse/parlor/persistence/tick"
)

// AbsentNode describes a node that has dropped out of the ring and is not running, for operators.
type AbsentNode struct {
	Name     string    `json:"name"`
	Zone     string    `json:"zone,omitempty"`
	Since    time.Time `json:"since,omitzero"`
	Stopped  bool      `json:"stopped"`  // it was stopped, and has not failed
	Awaited  bool      `json:"awaited"`  // it may have the only copy of accepted messages
	Replaced bool      `json:"replaced"` // no seat is kept for it, so other nodes have copied what they could
}

// State returns awaited, stopped or failed.
func (a AbsentNode) State() string {
	switch {
	case a.Awaited:
		return "awaited"
	case a.Stopped:
		return "stopped"
	}
	return "failed"
}

// Absent returns the nodes that the cluster misses, sorted by name. It never blocks.
func (c *Cluster) Absent() []AbsentNode {
	p := c.published.now.Load()
	if p.view == nil {
		return nil
	}
	var all []AbsentNode
	for _, a := range p.doc.Absent {
		all = append(all, AbsentNode{Name: a.Name, Zone: a.Zone, Since: a.Since, Stopped: a.Stopped})
	}
	awaited := p.view.Awaited()
	for _, name := range awaited { // a leader of the previous release has not recorded them
		if !slices.ContainsFunc(all, func(a AbsentNode) bool { return a.Name == name }) {
			all = append(all, AbsentNode{Name: name})
		}
	}
	for i, a := range all {
		all[i].Awaited, all[i].Replaced = slices.Contains(awaited, a.Name), !p.doc.Last().HasSeat(a.Name)
	}
	slices.SortFunc(all, func(a, b AbsentNode) int { return cmp.Compare(a.Name, b.Name) })
	return slices.DeleteFunc(all, func(a AbsentNode) bool {
		_, running := c.tracker.peer(a.Name)
		return running
	})
}

// Limits of a Tally, which has to fit into one answer to another node.
const (
	maxTallyGroups = 32
	maxTallyNames  = 40
)

// Tally is a node's count of the rooms that wait. Each room is counted by its witness; see Wait.
type Tally struct {
	Ring   uint64       `json:"ring"`  // version of the ring under which the node has counted
	Owned  int          `json:"owned"` // rooms that it owns and that don't wait
	Groups []TallyGroup `json:"groups,omitempty"`
}

// TallyGroup counts the rooms that wait for the same nodes.
type TallyGroup struct {
	Absent []string `json:"absent"` // empty for the rooms beyond the limit of groups
	Rooms  int      `json:"rooms"`
	Names  []string `json:"names,omitempty"` // of the first ones
}

// Add counts a room that waits for these nodes.
func (t *Tally) Add(room string, absent []string) {
	find := func() int {
		return slices.IndexFunc(t.Groups, func(g TallyGroup) bool { return slices.Equal(g.Absent, absent) })
	}
	if find() < 0 && len(t.Groups) >= maxTallyGroups {
		absent = nil
	}
	if find() < 0 {
		t.Groups = append(t.Groups, TallyGroup{Absent: absent})
	}
	g := &t.Groups[find()]
	if t.waiting() < maxTallyNames {
		g.Names = append(g.Names, room)
	}
	g.Rooms++
}

func (t *Tally) waiting() int {
	n := 0
	for _, g := range t.Groups {
		n += g.Rooms
	}
	return n
}

// SetTally tells the other nodes what this one has counted. It does not block.
func (c *Cluster) SetTally(t Tally) {
	if before := c.counted.Swap(&t); before == nil || before.Owned != t.Owned || before.waiting() != t.waiting() {
		c.updateMeta()
	}
}

func (c *Cluster) tally() *Tally { return cmp.Or(c.counted.Load(), &Tally{}) }

func (c *Cluster) answerTally(string, noBody) (any, error) { return c.tally(), nil }

// WaitingRooms returns how many rooms of the cluster wait for absent nodes. The nodes that are here
// have counted those of which they have a replica. The number of the others is an estimate.
func (c *Cluster) WaitingRooms() (counted, unseen int) {
	p := c.published.now.Load()
	if p.view == nil || len(p.view.Waiting) == 0 && len(p.view.Rings) == 1 {
		return 0, 0
	}
	owned := 0
	for _, peer := range c.tracker.peers() {
		counted, owned = counted+int(peer.Meta.Waiting), owned+int(peer.Meta.Owned)
	}
	return counted, estimate(counted+owned, p.unseen(), p.unseen())
}

// estimate returns how many rooms a share of all rooms is, if the nodes see so many rooms and don't
// see the share unseen.
func estimate(seen int, unseen, share float64) int {
	if unseen >= 1 {
		return 0
	}
	return int(math.Ceil(float64(seen) / (1 - unseen) * share))
}

// Intervals of logAbsent.
const (
	absentEvery  = 2 * time.Second
	awaitedAgain = time.Minute
	failedAgain  = time.Hour
)

// logAbsent logs which nodes are absent, when that has changed and from time to time.
func (c *Cluster) logAbsent(ctx context.Context) {
	var seen, logged string
	var at time.Time
	for pause(ctx, tick.Next(absentEvery)) {
		byState := map[string][]string{}
		for _, a := range c.Absent() {
			byState[a.State()] = append(byState[a.State()], a.Name)
		}
		awaited, failed := strings.Join(byState["awaited"], ", "), strings.Join(byState["failed"], ", ")
		counted, unseen := c.WaitingRooms()
		before := seen
		seen = fmt.Sprint(awaited, ";", failed, ";", counted)
		again := failedAgain
		if awaited != "" {
			again = awaitedAgain
		}
		if seen != before || seen == logged && time.Since(at) < again {
			continue // it is still changing, or has been logged
		}
		logged, at = seen, time.Now()
		if awaited != "" {
			c.log.Error("rooms wait for absent nodes, which may have the only copy of accepted messages", "absent", awaited, "rooms", counted+unseen,
				"remedy", "start these nodes again. If their disks are lost, parlor members give-up says what that costs, and lets the rooms continue")
		}
		if failed != "" {
			c.log.Warn("nodes have failed and are still absent; no room waits for them", "absent", failed,
				"remedy", "start them again, or remove them with parlor members give-up")
		}
	}
}

// absentCollector has a metric for each absent node.
type absentCollector struct{ c *Cluster }

var absentDesc = prometheus.NewDesc("parlor_cluster_node_absent",
	"1 for each node that the cluster misses, whose state is stopped, failed, or awaited if rooms wait for it. 0 for those that are present.", []string{"peer", "state"}, nil)

func (absentCollector) Describe(ch chan<- *prometheus.Desc) { ch <- absentDesc }

func (a absentCollector) Collect(ch chan<- prometheus.Metric) {
	if !isClosed(a.c.opened) {
		return
	}
	states := map[string]string{}
	for _, m := range a.c.Members() {
		if states[m.Name] = "present"; !m.Here { // the ring can't change without a majority, or without any holder
			states[m.Name] = AbsentNode{Awaited: !a.c.Quorate() || !a.c.hasLiveHolder()}.State()
		}
	}
	for _, n := range a.c.Absent() {
		states[n.Name] = n.State()
	}
	for name, state := range states {
		value := 1.0
		if state == "present" {
			value = 0
		}
		ch <- prometheus.MustNewConstMetric(absentDesc, prometheus.GaugeValue, value, name, state)
	}
}

// hasLiveHolder reports whether any holder of the current ring is running.
func (c *Cluster) hasLiveHolder() bool {
	v := c.View()
	return v != nil && slices.ContainsFunc(v.Holders(), func(name string) bool {
		_, running := c.tracker.peer(name)
		return running
	})
}

func isClosed(ch <-chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}
