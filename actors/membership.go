package actors

import (
	"cmp"
	"slices"

	"github.com/parlor-sse/parlor/cluster"
)

// Membership is what rooms need to know about the cluster, and what they report to it. A
// *cluster.Cluster implements it. The methods don't block.
type Membership interface {
	// Watch returns the current view of the cluster, nil before there is one, and a channel that
	// is closed when there is a newer one.
	Watch() (*cluster.View, <-chan struct{})
	// Quorate reports whether this node is in contact with a leader.
	Quorate() bool
	// Address returns the address at which other nodes reach the rooms of a node, and NodeAt the
	// node with an address.
	Address(node string) (string, bool)
	NodeAt(address string) (string, bool)
	// Done reports that this node has no rooms left to give to other nodes under this version of
	// the ring, and CaughtUp that a node which is new to the ring has its replicas.
	Done(version uint64)
	CaughtUp(version uint64)
	// Suspect asks the cluster to check whether a node has crashed.
	Suspect(node string)
	// Members describes all nodes.
	Members() []cluster.MemberStatus
}

// fullMembership has further methods of a *cluster.Cluster, which a Membership need not have.
type fullMembership interface {
	Absent() []cluster.AbsentNode
	WaitingRooms() (counted, unseen int)
	SetTally(cluster.Tally)
	Space() (cluster.Space, error)
}

var _ fullMembership = (*cluster.Cluster)(nil)

// Upgraded reports whether all nodes run this release or a later one, so that its new formats may be
// stored and sent. It is always true for a node without a cluster. It never blocks.
func (s *System) Upgraded() bool { return s.place.Current().Upgraded() }

// Members describes the newest ring and all nodes.
func (s *System) Members() RingInfo {
	v := s.place.Current()
	if s.cluster == nil {
		info := RingInfo{Version: v.Ring().Version(), Leader: s.cfg.Node, Rings: 1, Quorate: true, Handover: HandoverInfo{Done: true}}
		for _, m := range v.Ring().Members() {
			info.Members = append(info.Members, MemberInfo{
				Name: m.Name, Address: m.Address, Roles: roleNames(m.Roles), State: "alive", Self: m.Name == s.cfg.Node, Handover: true,
			})
		}
		return info
	}
	info := RingInfo{Quorate: s.cfg.Cluster.Quorate(), Handover: HandoverInfo(s.cluster.handover.Progress())}
	if v != nil {
		info.Version, info.Leader, info.Cluster, info.Rings = v.Ring().Version(), v.Leader, v.Cluster, len(v.Rings)
		info.Replicas = v.Replicas
	}
	if c, ok := s.cfg.Cluster.(interface{ Waiting() string }); ok {
		info.Waiting = c.Waiting()
	}
	if c, ok := s.cfg.Cluster.(fullMembership); ok {
		info.Absent = c.Absent()
		info.WaitingRooms, info.UnseenRooms = c.WaitingRooms()
	}
	routes, missing := s.cluster.peers.Routes(), s.cluster.peers.MissingKinds()
	for _, m := range s.cfg.Cluster.Members() {
		info.Members = append(info.Members, MemberInfo{
			Name: m.Name, Address: m.Address, Roles: roleNames(m.Roles), State: m.State, Self: m.Self,
			HTTP: m.HTTP, Zone: m.Zone, Leader: m.Leader, Voter: m.Voter, Life: m.Life,
			Handover: m.Handover || info.Rings == 1, // nothing older is left to hand over
			Problem:  cmp.Or(problemOf(m, routes), kindProblem(m.Name, missing), m.Pending),
		})
	}
	return info
}

func roleNames(roles []cluster.Role) []string {
	var names []string
	for _, r := range roles {
		names = append(names, string(r))
	}
	return names
}

// problemOf says what is wrong with a node that is there, as other nodes see it.
func problemOf(m cluster.MemberStatus, routes map[string]string) string {
	route, known := routes[m.Name]
	switch {
	case m.Trouble != "":
		return m.Trouble
	case m.Unheard:
		return "not connected with this node at the port of the agreement, one below that of " + m.Address
	case m.Self || !known || route == m.Name || !m.Here:
		return ""
	case route == "":
		return "not connected with this node at the port for rooms, " + m.Address
	}
	return "not connected with this node at the port for rooms, " + m.Address + "; messages go by way of " + route
}

// ClusterAddress returns the address at which other nodes reach the rooms of this one, as
// host:port. It is empty if the node is alone.
func (s *System) ClusterAddress() string {
	if s.cluster == nil {
		return ""
	}
	return s.cluster.peers.Address()
}

// Connected reports whether this node can reach the rooms of any other node, if there are others.
// Otherwise it can't commit anything.
func (s *System) Connected() bool {
	if s.cluster == nil || s.place.Current() == nil {
		return true
	}
	others := 0
	for _, m := range s.cfg.Cluster.Members() {
		if m.Self || !m.Here || !slices.Contains(m.Roles, cluster.RoleRoom) {
			continue
		}
		if s.cluster.peers.Reachable(m.Name) {
			return true
		}
		others++
	}
	return others == 0
}
