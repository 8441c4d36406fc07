// Package backups says whether the backups of nodes add up to one of their cluster.
package backups

import (
	"slices"
	"strconv"
	"time"

	"github.com/parlor-sse/parlor/cluster"
	"github.com/parlor-sse/parlor/persistence/backup"
)

// WhyStale returns a sentence that says why a running node may lack rooms or their newest changes, or "".
// The view may be nil, and life is that of the node's store.
func WhyStale(v *cluster.View, node string, life uint64, quorate bool) string {
	if v == nil {
		return "This node has not joined its cluster yet, so it has none of its rooms."
	}
	if !quorate {
		return "This node has no contact with most nodes of its cluster, which may have gone on without it. " +
			"If they are lost, stop it and use parlor backup --data."
	}
	switch me := v.Ring().Member(node); {
	case me == nil || me.State == cluster.StateLeaving:
		return "This node is out of service, and the others go on without it. Back up those."
	case !me.Has(cluster.RoleRoom):
		return "This node stores no rooms. Back up the nodes that do."
	}
	for _, r := range v.Rings {
		if me := r.Member(node); me == nil || !me.Holds() || me.Life != life {
			return "This node is new or was away, and is still copying rooms from the others. Try again when it is ready."
		}
	}
	return ""
}

// Describe returns what the backup of a node says about its cluster. It returns nil for a nil view.
func Describe(v *cluster.View) *backup.Cluster {
	if v == nil {
		return nil
	}
	c := &backup.Cluster{ID: v.Cluster, Replicas: v.Replicas, Holders: v.Holders(), Awaited: v.Awaited()}
	for i := range len(v.Rings) - 1 {
		c.Earlier = append(c.Earlier, (&cluster.View{Rings: v.Rings[:i+1]}).Holders())
	}
	// While a node is away, its rooms have one replica less, and a zone may have two replicas of a room.
	apart, zones := len(v.Rings) == 1, make(map[string]string)
	var buf [cluster.MaxReplicas]*cluster.Member
	for i := range sampled {
		set := v.Ring().ReplicaSet(buf[:0], "sample", strconv.Itoa(i), v.Replicas)
		if len(set) < min(c.Replicas, len(c.Holders)) {
			c.Replicas = max(len(set), 1)
		}
		for j, m := range set {
			zones[m.Name] = m.Zone
			apart = apart && m.Zone != "" && !slices.ContainsFunc(set[:j], func(o *cluster.Member) bool { return o.Zone == m.Zone })
		}
	}
	if apart {
		c.Zones = zones
	}
	return c
}

// sampled is the number of room names from which Describe learns how replicas are placed.
const sampled = 20_000

// replicasOn returns how many replicas of one room can be on these nodes.
func replicasOn(nodes []string, zones map[string]string) int {
	places := make(map[[2]string]bool)
	for _, name := range nodes {
		if zone := zones[name]; zone != "" {
			places[[2]string{zone}] = true
		} else {
			places[[2]string{"", name}] = true
		}
	}
	return len(places)
}

// Coverage says how much of a cluster is in some backups.
type Coverage struct {
	Missing []string  // nodes that have rooms and no backup, sorted
	Lacking bool      // some rooms may be only on these
	Newest  bool      // all that was accepted before Began is in the backups
	Began   time.Time // when the first backup began
	Copies  int       // in how many of the backups each room is, or 0 if that is unknown
}

// Cover returns the coverage of the backups with these headers, which are of one cluster or one server.
// Each list of nodes that any of them names has to be covered, because rooms move between the backups.
func Cover(headers []backup.Header) Coverage {
	c := Coverage{Newest: true, Began: headers[0].Created}
	var have []string
	for _, h := range headers {
		if h.Cluster == nil || !h.Cluster.Copying {
			have = append(have, h.Node)
		}
		if h.Created.Before(c.Began) {
			c.Began = h.Created
		}
	}
	first := headers[0].Cluster
	if first == nil {
		return c
	}
	lacking := func(nodes []string) []string {
		nodes = slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return slices.Contains(have, name) })
		c.Missing = append(c.Missing, nodes...)
		return nodes
	}
	steady := true
	for _, h := range headers {
		for _, holders := range append(slices.Clone(h.Cluster.Earlier), h.Cluster.Holders) {
			missing, replicas := replicasOn(lacking(holders), h.Cluster.Zones), min(h.Cluster.Replicas, len(holders))
			c.Lacking = c.Lacking || missing > 0 && missing >= replicas
			c.Newest = c.Newest && missing <= replicas/2 // most replicas have every message, so one of them is in a backup
			steady = steady && slices.Equal(holders, first.Holders) && h.Cluster.Replicas == first.Replicas
		}
		if len(lacking(h.Cluster.Awaited)) > 0 {
			c.Lacking, c.Newest = true, false
		}
	}
	slices.Sort(c.Missing)
	if c.Missing = slices.Compact(c.Missing); steady && len(c.Missing) == 0 {
		c.Copies = min(first.Replicas, len(first.Holders))
	}
	return c
}
