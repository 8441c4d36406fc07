package agree

import "slices"

// zoneSizes counts nodes by zone. A node without a zone is a zone of its own.
type zoneSizes map[Seat]int

func zoneOf(node, zone string) Seat {
	if zone == "" {
		return Seat{Name: node}
	}
	return Seat{Zone: zone}
}

// upTo returns the number of nodes if each zone gives at most limit.
func (z zoneSizes) upTo(limit int) int {
	n := 0
	for _, size := range z {
		n += min(size, limit)
	}
	return n
}

// mostInSet returns an upper bound for the number of matching holders in one replica set.
func (r Ring) mostInSet(replicas int, match func(Member) bool) int {
	seats, vacant, matching := zoneSizes{}, zoneSizes{}, zoneSizes{}
	for _, s := range r.Vacant {
		seats[zoneOf(s.Name, s.Zone)]++
		vacant[zoneOf(s.Name, s.Zone)]++
	}
	for _, m := range r.Holders() {
		if seats[zoneOf(m.Name, m.Zone)]++; match(m) {
			matching[zoneOf(m.Name, m.Zone)]++
		}
	}
	perZone := 1
	for seats.upTo(perZone) < min(replicas, seats.upTo(replicas)) {
		perZone++
	}
	if vacant.upTo(perZone) > replicas-SmallestSet(replicas) {
		perZone = replicas // other nodes stand in for vacant seats, if necessary from the same zone
	}
	return matching.upTo(perZone)
}

// rezone gives members the zones that their nodes have now.
func rezone(d Document, o Observation, r Rules) (Document, Change) {
	if d.Format == 0 || r.busy(d, o) {
		return d, Change{}
	}
	members := slices.Clone(d.Last().Members)
	var names []string
	for i, m := range members {
		if n, alive := o.Alive[m.Name]; alive && n.Zone != m.Zone {
			members[i].Zone = n.Zone
			names = append(names, m.Name)
		}
	}
	if len(names) == 0 {
		return d, Change{}
	}
	return change(d, o, members, ReasonZone, names)
}

// Votes says how the votes in Raft are spread over the zones, and how they should be.
type Votes struct {
	nodes, voters zoneSizes
}

// Add counts a node that can have a vote.
func (v *Votes) Add(node, zone string, voter bool) {
	if v.nodes == nil {
		v.nodes, v.voters = zoneSizes{}, zoneSizes{}
	}
	if v.nodes[zoneOf(node, zone)]++; voter {
		v.voters[zoneOf(node, zone)]++
	}
}

// wanted returns the largest number of voters of which a majority remains without any one zone, and
// how many of them a zone may have. If there is no such number, zones don't matter.
func (v *Votes) wanted() (voters, perZone int) {
	most := min(MaxVoters, v.nodes.upTo(MaxVoters))
	for voters = most; voters >= 3; voters-- {
		if perZone = (voters - 1) / 2; v.nodes.upTo(perZone) >= voters {
			return voters, perZone
		}
	}
	return most, MaxVoters
}

// Lacks reports whether a node without a vote should get one.
func (v *Votes) Lacks(node, zone string) bool {
	voters, perZone := v.wanted()
	return v.voters.upTo(perZone) < voters && v.voters[zoneOf(node, zone)] < perZone
}

// spares reports whether there are enough well spread votes without that of this voter.
func (v *Votes) spares(node, zone string) bool {
	voters, perZone := v.wanted()
	spread := v.voters.upTo(perZone)
	return spread > voters || spread == voters && v.voters[zoneOf(node, zone)] > perZone
}

// FirstVoters returns the members that vote in a new cluster. The first member is among them.
func FirstVoters(members []Member) []Member {
	var v Votes
	for _, m := range members {
		v.Add(m.Name, m.Zone, false)
	}
	return slices.DeleteFunc(slices.Clone(members), func(m Member) bool {
		if !v.Lacks(m.Name, m.Zone) {
			return true
		}
		v.voters[zoneOf(m.Name, m.Zone)]++
		return false
	})
}
