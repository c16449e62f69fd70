package metrics

import (
	"maps"
	"slices"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

// checkFaults adds the faults of links, storages, VMs and replication jobs, with the severities that "doctor" gives them.
func (c *Monitor) checkFaults(list *findings) {
	for _, f := range c.Faults {
		switch text, accepted := "on "+f.Node+" "+f.Text, c.acceptsFault(f); {
		case f.Kind.Critical() && !accepted:
			list.add(Critical, text, string(f.SID))
		case f.Kind == feasible.Replication: // its text names the guest
			list.warn(accepted, f.Text)
		case f.Kind.OfStandby():
			list.warn(accepted, "would not work after a failover to "+f.Node+", where "+f.Text, string(f.SID))
		default:
			list.warn(accepted, text, string(f.SID))
		}
	}
}

// checkGaps adds what was not checked. That raises the level only if services may be down because of a known fault.
// An alarm mentions no gap but those in its own list of services.
func (c *Monitor) checkGaps(list *findings) {
	alarm := slices.ContainsFunc(*list, func(f finding) bool { return f.level != OK })
	nodes := map[feasible.GapKind][]string{}
	for _, gap := range c.Gaps {
		unread := gap.Kind == feasible.UnreadGuests || gap.Kind == feasible.UnreadStandby
		if (unread || !alarm) && !slices.Contains(nodes[gap.Kind], gap.Node) {
			nodes[gap.Kind] = append(nodes[gap.Kind], gap.Node)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(nodes)) {
		slices.Sort(nodes[kind])
		level := OK
		if kind == feasible.UnreadGuests {
			level = Unknown
		}
		list.add(level, "not checked "+kind.Question(ha.Some(nodes[kind], maxSubjects)))
	}
}

func (c *Monitor) acceptsFault(f feasible.Fault) bool {
	_, accepted := f.AcceptedBy(c.Risks)
	return accepted
}

func acceptedServiceFaults(r *Reading, out *samples) {
	for _, f := range r.Cluster.Faults {
		if r.Cluster.acceptsFault(f) {
			out.add(1, guestID(f.SID), f.Node, string(f.Kind), f.Name)
		}
	}
}

func notChecked(r *Reading, out *samples) {
	for _, gap := range r.Cluster.Gaps {
		out.add(1, nodeID(gap.Node), string(gap.Kind))
	}
}

func serviceFaults(r *Reading, out *samples) {
	for _, f := range r.Cluster.Faults {
		out.add(1, guestID(f.SID), f.Node, string(f.Kind), f.Name)
	}
}

// acceptedFaults collects the kinds of faults that are accepted for a service on every node that has them.
func acceptedFaults(c *Monitor, out *samples) {
	standing := map[feasible.Fault]bool{}
	for _, f := range c.Faults {
		if !c.acceptsFault(f) {
			standing[feasible.Fault{SID: f.SID, Kind: f.Kind}] = true
		}
	}
	for _, f := range c.Faults {
		if !standing[feasible.Fault{SID: f.SID, Kind: f.Kind}] {
			out.add(1, string(f.Kind), guestID(f.SID))
		}
	}
}

func replicaAges(r *Reading, out *samples) {
	c := r.Cluster
	for _, sid := range slices.Sorted(maps.Keys(c.Replicas)) {
		for _, replica := range c.Replicas[sid] {
			if replica.LastSync != 0 {
				out.add(float64(ha.Epoch(c.Now.Unix())-replica.LastSync), guestID(sid), replica.Target)
			}
		}
	}
}
