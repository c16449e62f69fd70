package metrics

// standingFindings collects the findings of the table of checks that are not accepted.
func standingFindings(r *Reading, out *samples) {
	for _, s := range r.Cluster.signals() {
		id := "cluster/" + r.Name
		switch {
		case s.Accepted:
			continue
		case s.SID != "":
			id = guestID(s.SID)
		case s.Node != "":
			id = nodeID(s.Node)
		}
		out.add(1, s.Check.Name, string(s.Check.Severity), id, s.Node, s.Check.AlertName())
	}
}
