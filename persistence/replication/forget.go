package replication

import (
	"slices"

	"github.com/parlor-sse/parlor/persistence"
)

// forgetRoom asks all members to forget the room. The owner's own replica is the last one, so that
// this node finds the room again if a member has not answered.
func (c *Core) forgetRoom() {
	o := c.owner
	if o == nil || !o.established || o.forgetting {
		return
	}
	unsure := func(p peer) bool { return p.life != p.member.Life }
	if o.vacant || len(c.sets) > 1 || !o.allCaughtUp() || slices.ContainsFunc(o.peers, unsure) {
		c.stepDown(ReasonReleased)
		return
	}
	o.forgetting, o.ticks = true, 0
	o.forgetRetry.reset()
	c.sendForgets()
	c.finishForgetting()
}

// remembering returns the other members that have not forgotten the room yet.
func (c *Core) remembering() (nodes []string) {
	for i := range c.owner.peers {
		if p := &c.owner.peers[i]; !p.forgot && p.member.Node != c.opts.Self {
			nodes = append(nodes, p.member.Node)
		}
	}
	return nodes
}

func (c *Core) sendForgets() {
	for _, node := range c.remembering() {
		c.send(node, Forget{Ballot: c.owner.ballot, Turn: c.owner.next - 1})
	}
}

// resendForgets handles a tick of an owner that waits for its members to forget the room.
func (c *Core) resendForgets() {
	if o := c.owner; c.countTick(&o.attempt) && o.forgetRetry.expired(0) {
		c.sendForgets()
	}
}

func (c *Core) onForget(from string, m Forget) {
	if !c.blank() { // otherwise the message is a repetition
		if !c.admitsWrite(from, m.Ballot) || !c.follows(m.Ballot) || c.log.head.Turn != m.Turn {
			return
		}
		c.forgetReplica()
	}
	c.pending.sendWhenDurable(from, Forgot{Ballot: m.Ballot}, c)
}

func (c *Core) onForgot(from string, m Forgot) {
	o := c.owner
	if o == nil || !o.forgetting || !o.ballot.same(m.Ballot) {
		return
	}
	if p := o.peer(from); p != nil {
		p.forgot = true
		c.finishForgetting()
	}
}

func (c *Core) finishForgetting() {
	if len(c.remembering()) == 0 {
		c.stepDown(ReasonReleased)
		c.forgetReplica()
	}
}

// forgetReplica removes this node's replica with its fence. The floor takes the place of the promise.
func (c *Core) forgetReplica() {
	c.floor = max(c.floor, c.fence.Promised)
	c.write(persistence.Write{Forget: true, Floor: c.floor})
	c.fence, c.log = persistence.Fence{}, newLog(persistence.Snapshot{}, &c.opts)
}

// promised returns the highest epoch that the replica has promised, or may have promised before it
// forgot the room.
func (c *Core) promised() uint64 {
	if c.fence.Promised == 0 {
		return c.floor
	}
	return c.fence.Promised
}

// withoutRelics returns the promises among which a new owner chooses. A relic is a replica of a room
// that all members had forgotten. A disk that has lost its newest writes may have one, and so may a
// node that was away at the time. So if the members that have lost nothing are enough to show that the
// room has nothing, only their promises count.
func withoutRelics(sets []ReplicaSet, promises []nodePromise) []nodePromise {
	sure := slices.DeleteFunc(slices.Clone(promises), func(p nodePromise) bool {
		return p.Damaged || slices.ContainsFunc(sets, func(set ReplicaSet) bool {
			i := set.member(p.node)
			return i >= 0 && set.Members[i].Life != p.Life
		})
	})
	holds := func(p nodePromise) bool { return p.rank() != rank{} }
	counts := func(p nodePromise) bool {
		return holds(p) && (sets[0].member(p.node) >= 0 || p.AcceptedRing >= sets[0].Ring)
	}
	ranAlone := func(p nodePromise) bool { return holds(p) && p.AcceptedRing == 0 }
	unknown := func(set ReplicaSet) bool {
		return len(set.Members) == 0 || !readable(set, sure) || slices.ContainsFunc(set.Members, func(m Member) bool { return m.Lost })
	}
	if slices.ContainsFunc(sure, counts) || slices.ContainsFunc(promises, ranAlone) || slices.ContainsFunc(sets, unknown) {
		return promises
	}
	return slices.DeleteFunc(sure, holds)
}
