package agree

// Format numbers what this program can store and understand. It rises with each release that adds
// something which earlier releases would misread. Releases that don't announce a format have 0.
const Format = 1

// raiseFormat raises the format of the cluster when all nodes understand a later one. A node that
// is away has the format that it had when it was last seen. One that was stopped long ago does not
// count.
func raiseFormat(d Document, o Observation, r Rules) (Document, Change) {
	known := map[string]int{}
	for name := range o.Absent {
		known[name] = 0
	}
	for _, a := range d.Absent {
		if known[a.Name] = a.Format; a.Stopped && o.Absent[a.Name].For >= r.GoneAfter {
			delete(known, a.Name)
		}
	}
	for _, ring := range d.Rings {
		for _, m := range ring.Members {
			if known[m.Name] = m.Format; m.Lost {
				delete(known, m.Name)
			}
		}
	}
	for name, n := range o.Alive {
		known[name] = n.Format
	}
	common := Format
	for _, format := range known {
		common = min(common, format)
	}
	if common <= d.Format {
		return d, Change{}
	}
	next := d.clone()
	next.Format = common
	return next, Change{Reason: ReasonUpgraded}
}
