package whatif

import (
	"slices"

	"pveha/internal/ha"
)

// noteHungMembers adds a problem for each member whose pmxcfs hangs, unless it is among those that fail.
func (s *Model) noteHungMembers(r *Report) {
	for _, f := range s.hung {
		if !slices.Contains(r.Failed, f.Node) {
			r.note(HungMember, "", f.Node, f.Text+". "+f.Remedy)
		}
	}
}

// CanWrite reports whether the remaining nodes could change the cluster files, without which nothing is recovered.
func (r *Report) CanWrite() bool {
	return r.Quorate && !slices.ContainsFunc(r.Problems, func(p Problem) bool { return p.Kind == HungMember })
}

// resetActiveNodes lets every open watchdog expire.
func (w *world) resetActiveNodes() {
	for node := range w.members {
		isMaster := w.hasMaster() && node == w.status.MasterNode
		if isMaster || ha.CountActiveServices(w.status.ServiceStatus, node) > 0 {
			w.down[node] = true
		}
	}
}
