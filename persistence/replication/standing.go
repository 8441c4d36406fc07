package replication

import "github.com/parlor-sse/parlor/persistence"

// Standing returns the replica's fence and the number of its newest turn, as they will be when all
// writes are durable.
func (c *Core) Standing() (persistence.Fence, uint64) { return c.fence, c.log.head.Turn }
