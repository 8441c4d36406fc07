// Package backups says whether the backups of nodes add up to one of their cluster.
package backups

import (
	"slices"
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
	c := &backup.Cluster{ID: v.Cluster, Replicas: v.Replicas, Holders: v.Holders()}
	for i := range len(v.Rings) - 1 {
		older := (&cluster.View{Rings: v.Rings[:i+1]}).Holders()
		c.Earlier = append(c.Earlier, older)
	}
	return c
}

// Coverage says how much of a cluster is in some backups.
type Coverage struct {
	Missing []string  // nodes that have rooms and no backup, sorted
	Needed  int       // of how many of them a backup is needed so that every room is in one; 0 if it is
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
			missing, replicas := len(lacking(holders)), min(h.Cluster.Replicas, len(holders))
			if missing > 0 {
				c.Needed = max(c.Needed, missing-replicas+1)
			}
			c.Newest = c.Newest && missing <= replicas/2 // most replicas have every message, so one of them is in a backup
			steady = steady && slices.Equal(holders, first.Holders) && h.Cluster.Replicas == first.Replicas
		}
		if awaited := len(lacking(h.Cluster.Awaited)); awaited > 0 {
			c.Needed, c.Newest = max(c.Needed, awaited), false
		}
	}
	slices.Sort(c.Missing)
	if c.Missing = slices.Compact(c.Missing); steady && len(c.Missing) == 0 {
		c.Copies = min(first.Replicas, len(first.Holders))
	}
	return c
}
