package metrics

import (
	"maps"
	"slices"

	"pveha/crm/feasible"
	"pveha/hactl/doctor"
	"pveha/internal/ha"
)

// mentionGaps adds what was not checked. An alarm mentions no gap but those in its own list of services.
func (c *Monitor) mentionGaps(list *findings) {
	alarm := slices.ContainsFunc(*list, func(f finding) bool { return f.level != OK })
	nodes := map[feasible.GapKind][]string{}
	for _, gap := range c.Gaps {
		if (gap.Kind == feasible.UnreadStandby || !alarm) && !slices.Contains(nodes[gap.Kind], gap.Node) {
			nodes[gap.Kind] = append(nodes[gap.Kind], gap.Node)
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(nodes)) {
		slices.Sort(nodes[kind])
		list.add(OK, doctor.Phrase{Text: "not checked " + kind.Question(ha.Some(nodes[kind], doctor.MaxSubjects))})
	}
}

func (c *Monitor) acceptsFault(f feasible.Fault) bool {
	_, accepted := f.AcceptedBy(c.AcceptedRisks())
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
				out.add(float64(ha.Epoch(c.Now.Unix()).Sub(replica.LastSync)), guestID(sid), replica.Target)
			}
		}
	}
}
