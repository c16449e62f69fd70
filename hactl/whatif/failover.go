package whatif

import (
	"cmp"

	"pveha/crm/fence"
	"pveha/internal/ha"
)

// Obstacle returns what would keep every service of a node from being recovered if the node failed now, or nil. It
// counts the votes as [Model.Fail] does, but runs no simulation.
func (s *Model) Obstacle(node string) *Problem {
	r, err := s.report(Failure, node)
	if err != nil { // the node has been deleted, so it has no vote to lose
		return nil
	}
	s.noteLackOfMaster(r)
	master, isMember := s.members[s.status.MasterNode]
	isMasterLost := isMember && !master.Online // another one takes over
	switch {
	case !r.canRecover():
		return &r.Problems[0]
	case s.status.Disarm != nil:
		return &Problem{Kind: Disarmed, Text: "HA is disarmed"}
	case len(s.services) > 0 && !s.hasMaster() && !isMasterLost:
		return &Problem{Kind: NoMaster, Text: "there is no active master"}
	}
	return nil
}

// Estimate returns how a node is fenced, regardless of any [Model.Obstacle].
func (s *Model) Estimate(node string) fence.Estimate {
	return s.fenceConfig.Estimate(node, s.status, cmp.Or(s.lrms[node], &ha.LRMStatus{}))
}

// HasDevice reports whether a fence device alone can confirm that a node is off, if only as a last resort.
func (s *Model) HasDevice(node string) bool {
	return s.fenceConfig.AsLastResort().Plan(node, ha.Timeouts{}).OffSuffices
}
