package metrics

import (
	"maps"
	"slices"

	"pveha/crm/feasible"
	"pveha/internal/ha"
)

// checkFaults adds the faults of links, storages and replication jobs, with the severities that "doctor" gives them.
func (c *Cluster) checkFaults(list *findings) {
	for _, f := range c.Faults {
		switch text := "on " + f.Node + " " + f.Text; {
		case f.Kind.Critical():
			list.add(Critical, text, string(f.SID))
		case f.Kind == feasible.Replication: // its text names the guest
			list.warn(c.acceptsFault(f), f.Text)
		default:
			list.warn(c.acceptsFault(f), text, string(f.SID))
		}
	}
}

func (c *Cluster) acceptsFault(f feasible.Fault) bool {
	return !f.Kind.Critical() && c.accepts(string(f.Kind), string(f.SID), f.Node)
}

func serviceFaults(r *Reading, out *samples) {
	for _, f := range r.Cluster.Faults {
		out.add(1, guestID(f.SID), f.Node, string(f.Kind), f.Name)
	}
}

// acceptedFaults collects the kinds of faults that are accepted for a service on every node that has them.
func acceptedFaults(c *Cluster, out *samples) {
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
