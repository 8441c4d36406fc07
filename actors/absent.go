package actors

import "github.com/parlor-sse/parlor/cluster"

type (
	// AbsentNode describes a node that the cluster misses, as GET /members does.
	AbsentNode = cluster.AbsentNode
	// Loss says what it costs to give up absent nodes.
	Loss = cluster.Loss
	// CantGiveUpError is a sentence that says why nodes can't be given up.
	CantGiveUpError = cluster.CantGiveUpError
)
