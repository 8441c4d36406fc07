package agree

// adoptSettings gives the cluster the number of replicas and the history that all its nodes with
// rooms are set to. It waits until all of them are full members, so that no node is overlooked while
// it restarts.
func adoptSettings(d Document, o Observation, _ Rules) (Document, Change) {
	last := d.Last()
	if d.Format == 0 || len(d.Rings) > 1 || len(last.Vacant) > 0 {
		return d, Change{}
	}
	replicas, history := map[int]bool{}, map[int]bool{}
	var n NodeInfo
	for _, m := range last.Members {
		if !m.Room {
			continue
		}
		var alive bool
		if n, alive = o.Alive[m.Name]; !alive || !m.Holds() || n.Replicas == 0 {
			return d, Change{}
		}
		replicas[n.Replicas], history[n.History] = true, true
	}
	if len(history) == 1 && n.History != d.History {
		next := d.clone()
		next.History = n.History
		return next, Change{Reason: ReasonHistory}
	}
	if len(replicas) != 1 || n.Replicas == d.Replicas {
		return d, Change{}
	}
	next := d.clone()
	for _, rings := range [][]Ring{next.Waiting, next.Rings} {
		for i := range rings {
			rings[i].Replicas = d.ReplicasOf(rings[i])
		}
	}
	next.Replicas = n.Replicas
	next, c := next.add(last, ReasonReplicas, nil)
	if !o.fits(next) {
		return d, Change{}
	}
	return next, c
}
