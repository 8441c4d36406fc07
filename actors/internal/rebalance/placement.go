package rebalance

import (
	"slices"
	"sync/atomic"

	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/persistence"
	"github.com/parlor-sse/parlor/persistence/replication"
)

// Placement says which node owns which room, as far as this node knows.
type Placement struct {
	self      string
	clustered bool                         // there may be other nodes
	view      atomic.Pointer[cluster.View] // nil while no ring is known
}

// NewPlacement returns the placement of a node. Alone is the ring of a node without a cluster, and
// nil in a cluster.
func NewPlacement(self string, alone *cluster.Ring) *Placement {
	p := &Placement{self: self, clustered: alone == nil}
	if alone != nil {
		p.view.Store(&cluster.View{Rings: []*cluster.Ring{alone}, Leader: self, Replicas: 1, Format: cluster.Format})
	}
	return p
}

// Current returns the agreed view, or nil while no ring is known.
func (p *Placement) Current() *cluster.View { return p.view.Load() }

// Set replaces the view.
func (p *Placement) Set(v *cluster.View) { p.view.Store(v) }

// version returns the version of the present ring, or 0 if there is none.
func (p *Placement) version() uint64 {
	if v := p.view.Load(); v != nil {
		return v.Ring().Version()
	}
	return 0
}

// Owner returns the name of the room's owner, or "" if there is none.
func (p *Placement) Owner(key persistence.RoomKey) string {
	v := p.view.Load()
	if v == nil {
		return ""
	}
	if m := v.Ring().Owner(key.Kind, key.Name); m != nil {
		return m.Name
	}
	return ""
}

// Owns reports whether this node owns the room.
func (p *Placement) Owns(key persistence.RoomKey) bool { return p.Owner(key) == p.self }

// Left reports whether the node has left the present ring, or was never in it.
func (p *Placement) Left(node string) bool {
	v := p.view.Load()
	return p.clustered && v != nil && !slices.ContainsFunc(v.Ring().Members(), func(m cluster.Member) bool { return m.Name == node })
}

// ReplicaSets returns the room's replica sets in all rings that count for it.
func (p *Placement) ReplicaSets(key persistence.RoomKey) []replication.ReplicaSet {
	v := p.view.Load()
	if v == nil {
		return nil
	}
	rings := v.RingsOf(key.Kind, key.Name)
	sets := make([]replication.ReplicaSet, 0, len(rings))
	for _, r := range rings {
		sets = append(sets, replicaSetOf(r, key, v.ReplicasOf(r)))
	}
	return sets
}

// replicaSetOf returns the room's replica set in one ring.
func replicaSetOf(r *cluster.Ring, key persistence.RoomKey, replicas int) replication.ReplicaSet {
	var buf [cluster.MaxReplicas]*cluster.Member
	set := r.ReplicaSet(buf[:0], key.Kind, key.Name, replicas)
	c := replication.ReplicaSet{Ring: r.Version(), Members: make([]replication.Member, len(set))}
	for i, m := range set {
		c.Members[i] = replication.Member{Node: m.Name, Life: m.Life, Lost: m.Lost}
	}
	return c
}

// inReplicaSet reports whether the node is in the room's replica set in that ring.
func inReplicaSet(r *cluster.Ring, key persistence.RoomKey, replicas int, node string) bool {
	var buf [cluster.MaxReplicas]*cluster.Member
	set := r.ReplicaSet(buf[:0], key.Kind, key.Name, replicas)
	return slices.ContainsFunc(set, func(m *cluster.Member) bool { return m.Name == node })
}

// moved reports whether the room's replica set in the present ring differs from that in an older
// ring that still counts.
func moved(v *cluster.View, key persistence.RoomKey) bool {
	now := replicaSetOf(v.Ring(), key, v.Replicas)
	rings := v.RingsOf(key.Kind, key.Name)
	for _, r := range rings[:len(rings)-1] {
		if !replicaSetOf(r, key, v.ReplicasOf(r)).Equal(now) {
			return true
		}
	}
	return false
}
