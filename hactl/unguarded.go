package hactl

import (
	"fmt"
	"maps"
	"slices"

	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// waitingForProof is shown in place of the state of a service that is not guarded, and whose
// node is lost.
const waitingForProof = "waiting for proof"

// unguarded returns the services of a node for which its lock is no proof, sorted. It returns
// none if the master does not keep that.
func (s *clusterState) unguarded(node string) (sids []ha.SID) {
	if s.manager.Proofs == nil {
		return nil
	}
	for _, sid := range slices.Sorted(maps.Keys(s.manager.ServiceStatus)) {
		if entry := s.manager.ServiceStatus[sid]; entry.Node == node && !entry.Guarded {
			sids = append(sids, sid)
		}
	}
	return sids
}

// waitingByNode returns the services that wait for proof.
func (s *clusterState) waitingByNode() map[string][]ha.SID {
	waiting := map[string][]ha.SID{}
	if s.manager.Proofs == nil {
		return waiting
	}
	for _, sid := range s.manager.Proofs.Waiting {
		if entry := s.manager.ServiceStatus[sid]; entry != nil {
			waiting[entry.Node] = append(waiting[entry.Node], sid)
		}
	}
	return waiting
}

// withWaiting adds the nodes on which services wait. They may have been deleted from the cluster.
func (s *clusterState) withWaiting(nodes []string) []string {
	all := slices.AppendSeq(slices.Clone(nodes), maps.Keys(s.waitingByNode()))
	slices.Sort(all)
	return slices.Compact(all)
}

// confirmation returns the statement of a person that a node is off, or nil.
func (s *clusterState) confirmation(node string) *ha.Confirmation {
	if s.manager.Proofs == nil {
		return nil
	}
	if c, given := s.manager.Proofs.Confirmed[node]; given {
		return &c
	}
	return nil
}

// waitStep says that services of a node wait for proof, or that a person has given it; else "".
func (s *clusterState) waitStep(node string) string {
	if c := s.confirmation(node); c != nil {
		return fmt.Sprintf("confirmed off by %q, %s", c.By, s.time(c.Time))
	}
	if sids := s.waitingByNode()[node]; sids != nil {
		return fmt.Sprintf("%s: %s may still run there; switch the node off, then run '%s'", waitingForProof, whatif.SomeOf(sids), ha.ConfirmCommand(node))
	}
	return ""
}
