package replication

import "github.com/parlor-sse/parlor/persistence"

// blank reports whether the replica has nothing of the room, not even a promise.
func (c *Core) blank() bool {
	return c.fence == (persistence.Fence{}) && c.log.head.Turn == 0 && !c.damaged
}

// mayPeek reports whether a candidate can find out without promises that the room has nothing. If an
// older replica set differs from the present one, only promises keep its owner from committing.
func (c *Core) mayPeek() bool {
	for _, set := range c.sets {
		if !set.Equal(c.present()) {
			return false
		}
	}
	return c.blank()
}

// takesPromise reports whether the promise counts for the candidate. If a member has something of the
// room, the candidate stops peeking, and asks all members for real promises.
func (c *Core) takesPromise(m Promise) bool {
	k := c.candidate
	if m.Peeked {
		return k.peek != 0 && m.Ballot == k.ballot
	}
	if k.peek != 0 {
		k.peek, k.promises = 0, nil
		c.sendPrepares()
	}
	return true
}

// becomeVacant reports that the room has nothing. The node then confirms reads as an owner does. It
// sends its members no log, and can't propose.
func (c *Core) becomeVacant() {
	k := c.candidate
	o := &owner{attempt: k.attempt, ballot: k.ballot, set: c.present(), established: true, vacant: true, next: 1}
	// The ballot is on no disk, so it may be chosen again. Answers to old checks must not count then.
	o.checks.round = uint64(k.peek) << 32
	for _, m := range o.set.Members {
		o.peers = append(o.peers, peer{member: m, phase: appending})
	}
	c.candidate, c.owner = nil, o
	c.out.Events = append(c.out.Events, Vacant{Epoch: k.ballot.Epoch})
}
