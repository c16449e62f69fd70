package whatif

import (
	"maps"
	"slices"

	"pveha/crm/nodestate"
	"pveha/internal/inert"
)

// noteLackOfMaster adds a problem if every node that remains after a failure reports that it cannot be master.
func (s *Model) noteLackOfMaster(r *Report) {
	if !r.CanWrite() || s.status.Disarm != nil || !s.wantsAnyGuest() {
		return
	}
	var reasons []string
	for _, node := range slices.Sorted(maps.Keys(s.members)) {
		if !s.members[node].Online || slices.Contains(r.Failed, node) {
			continue
		}
		why := s.whyCannotLead(node)
		if why == "" {
			return
		}
		reasons = append(reasons, node+": "+inert.Line(why))
	}
	r.note(NoMaster, "", "", "no remaining node could become master, so nothing would be recovered"+byReason(reasons))
}

// LacksSuccessor reports whether every node that remains after a failure reports that it cannot be master.
func (s *Model) LacksSuccessor(failed []string) bool {
	r := &Report{Failed: failed, Quorate: true}
	s.noteLackOfMaster(r)
	return !r.canRecover()
}

// whyCannotLead returns "" if a node could become master, or if its LRM does not say.
func (s *Model) whyCannotLead(node string) string {
	if s.isSilent(node) {
		return ""
	}
	return s.lrms[node].Fitness.CannotLead().Fault
}

// isSilent reports whether the status of a node's LRM is unreadable or out of date.
func (s *Model) isSilent(node string) bool {
	lrm := s.lrms[node]
	return lrm == nil || s.now.Sub(lrm.Timestamp) > nodestate.SilentAfter
}

// canRecover reports whether a master could act after the event. It is valid until the report is judged.
func (r *Report) canRecover() bool {
	return r.CanWrite() && !slices.ContainsFunc(r.Problems, func(p Problem) bool { return p.Kind == NoMaster })
}
