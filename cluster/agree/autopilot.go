package agree

import (
	"cmp"
	"maps"
	"slices"
)

// MaxVoters is the maximum number of servers with a vote. More would make Raft slower, but not
// safer.
const MaxVoters = 5

// Action is what a Step does with a server.
type Action string

// The actions.
const (
	NoAction     Action = ""
	AddServer    Action = "add"     // add a server without a vote, or change its address
	AddVoter     Action = "promote" // give a server a vote, or change the address of a voter
	DemoteServer Action = "demote"  // take away the vote
	RemoveServer Action = "remove"
)

// Step is one change of the Raft group.
type Step struct {
	Action Action
	Server Server
}

// Autopilot returns the next change of the Raft group. The group should have all nodes that are
// alive, with up to MaxVoters votes. The map ready has the nodes with the whole Raft log. Like Plan
// it is pure, and returns one change at a time.
//
// A server loses its vote if it is leaving, or if it is not alive and the remaining voters are a
// majority.
func Autopilot(d Document, servers []Server, o Observation, r Rules, ready map[string]bool) Step {
	servers = slices.Clone(servers)
	slices.SortFunc(servers, func(a, b Server) int { return cmp.Or(cmp.Compare(a.Node, b.Node), cmp.Compare(a.Store, b.Store)) })
	g := group{d, servers, o, r}
	for _, rule := range []func() Step{g.updateAddress, g.add, g.remove, g.demoteLeaving} {
		if s := rule(); s.Action != NoAction {
			return s
		}
	}
	return g.vote(ready)
}

// group has the input of Autopilot.
type group struct {
	doc     Document
	servers []Server
	seen    Observation
	rules   Rules
}

// running reports whether the server is running.
func (g group) running(s Server) bool {
	n, ok := g.seen.Alive[s.Node]
	return ok && n.Raft == s.Store
}

// updateAddress changes the address of servers that have moved.
func (g group) updateAddress() Step {
	for _, s := range g.servers {
		if at := g.seen.Alive[s.Node].Control; g.running(s) && at != s.Address {
			s.Address = at
			if s.Voter {
				return Step{AddVoter, s}
			}
			return Step{AddServer, s}
		}
	}
	return Step{}
}

// add adds nodes that are alive.
func (g group) add() Step {
	for _, name := range slices.Sorted(maps.Keys(g.seen.Alive)) {
		n := g.seen.Alive[name]
		known := slices.ContainsFunc(g.servers, func(s Server) bool { return s.Node == name && s.Store == n.Raft })
		if !known && n.Raft != "" {
			return Step{AddServer, Server{Node: name, Store: n.Raft, Address: n.Control}}
		}
	}
	return Step{}
}

// remove removes servers that will not come back: the node has a new store, has left, or has been
// away for too long.
func (g group) remove() Step {
	for _, s := range g.servers {
		_, alive := g.seen.Alive[s.Node]
		away := g.seen.Absent[s.Node]
		if g.running(s) || !alive && !away.Left && away.For < g.rules.GoneAfter {
			continue
		}
		if !s.Voter || g.majorityWithout() {
			return Step{RemoveServer, s}
		}
	}
	return Step{}
}

// leaving reports whether the server's node is about to stop.
func (g group) leaving(s Server) bool {
	m, ok := g.doc.Last().Member(s.Node)
	return ok && m.State == Leaving || g.seen.Alive[s.Node].Leaving
}

// demoteLeaving takes the vote from a node that has handed over all rooms and is about to stop. If
// the remaining voters are no majority without it, a dead server loses its vote first.
func (g group) demoteLeaving() Step {
	voters, live := g.voters()
	for _, s := range g.servers {
		m, ok := g.doc.Last().Member(s.Node)
		if gone := ok && m.State == Leaving && len(g.doc.Rings) == 1; !gone || !s.Voter || voters == 1 {
			continue
		}
		stay := live
		if g.running(s) {
			stay--
		}
		if stay > (voters-1)/2 {
			return Step{DemoteServer, s}
		}
		return g.demoteDead()
	}
	return Step{}
}

// demoteDead takes the vote from a dead server.
func (g group) demoteDead() Step {
	for _, s := range g.servers {
		if s.Voter && !g.running(s) && g.rules.dead(g.seen, s.Node) && g.majorityWithout() {
			return Step{DemoteServer, s}
		}
	}
	return Step{}
}

// vote gives votes to other servers and takes them away, until they are spread over the zones as
// Votes wants it. To move a vote between living servers, it first adds one. A server that has failed
// loses its vote first: its successor may have failed with it, and the two could be half of the voters.
func (g group) vote(ready map[string]bool) Step {
	var votes Votes
	var voters, others []Server
	for _, s := range g.servers {
		if !g.running(s) || g.leaving(s) {
			continue
		}
		if votes.Add(s.Node, g.seen.Alive[s.Node].Zone, s.Voter); s.Voter {
			voters = append(voters, s)
		} else {
			others = append(others, s)
		}
	}
	all, _ := g.voters()
	for _, s := range others {
		if !ready[s.Node] || !votes.Lacks(s.Node, g.seen.Alive[s.Node].Zone) {
			continue
		}
		if all >= MaxVoters && all > len(voters) || slices.ContainsFunc(g.servers, g.failedVoter) {
			return g.demoteDead()
		}
		return Step{AddVoter, s}
	}
	for _, s := range voters {
		if !votes.spares(s.Node, g.seen.Alive[s.Node].Zone) {
			continue
		}
		if all > len(voters) {
			return g.demoteDead()
		}
		return Step{DemoteServer, s}
	}
	return Step{}
}

// failedVoter reports whether the server has a vote, and is dead or about to count as dead.
func (g group) failedVoter(s Server) bool {
	away, absent := g.seen.Absent[s.Node]
	return s.Voter && absent && !away.Troubled
}

// majorityWithout reports whether the voters that are alive remain a majority after a dead one has
// lost its vote.
func (g group) majorityWithout() bool {
	voters, live := g.voters()
	return live > (voters-1)/2
}

// voters returns the number of voters, and how many of them are alive.
func (g group) voters() (voters, live int) {
	for _, s := range g.servers {
		if !s.Voter {
			continue
		}
		voters++
		if g.running(s) {
			live++
		}
	}
	return voters, live
}
