package whatif

import (
	"slices"

	"pveha/crm/feasible"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

// nameAbsentNodes sets [Problem.Absent] in the problems that one more node could solve.
func (j *judgement) nameAbsentNodes() {
	absent := slices.DeleteFunc(j.nodes(), func(node string) bool { return j.leaves(node) || !j.isAbsent(node) })
	if len(absent) == 0 {
		return
	}
	for i, p := range j.Problems {
		guests := j.inNeedOfNode(p)
		for _, node := range absent {
			if slices.ContainsFunc(guests, func(sid ha.SID) bool { return j.couldTake(node, sid) }) {
				j.Problems[i].Absent = node
				break
			}
		}
	}
}

// inNeedOfNode returns the guests of a problem that another node could take.
func (j *judgement) inNeedOfNode(p Problem) (guests []ha.SID) {
	if p.Kind == NoNode || p.Kind == CannotStart {
		return []ha.SID{p.SID}
	}
	if p.Kind != Memory {
		return nil
	}
	for _, c := range j.Services {
		if c.To == p.Node {
			guests = append(guests, c.SID)
		}
	}
	return guests
}

// isAbsent reports whether a member takes no guests in the snapshot. A drained node is in maintenance.
func (s *Model) isAbsent(node string) bool {
	member, isMember := s.members[node]
	if !isMember {
		return false
	}
	if !member.Online || s.isSilent(node) {
		return true
	}
	return s.status.NodeStatus[node] == ha.NodeMaintenance || s.lrms[node].WhyUnfit() != ""
}

// couldTake reports whether nothing but its absence is known to keep a guest from being recovered on a node.
func (s *Model) couldTake(node string, sid ha.SID) bool {
	if !snapshot.RulesAllow(s.compiled, sid, node) {
		return false
	}
	if s.needs == nil {
		return true
	}
	q := feasible.Question{SID: sid, From: s.homes[sid].Node, To: node, Way: feasible.Recovery, Origin: s.status.UnstartedOf(sid).Origin}
	return s.needs.Ask(q).Verdict != feasible.No
}
