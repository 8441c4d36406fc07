package cluster

// BelieveCrashed lets this node take the process of another one for crashed.
func (c *Cluster) BelieveCrashed(node string, incarnation uint64) {
	c.detector.crashes.prove(node, incarnation)
	c.changed()
}
