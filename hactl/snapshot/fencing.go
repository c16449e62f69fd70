package snapshot

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"pveha/crm/fence"
	"pveha/crm/nodestate"
	"pveha/internal/ha"
	"pveha/internal/platform"
)

// AwaitsConfirmation is shown in place of the state of a service that is not watchdog-protected, and whose
// node is lost.
const AwaitsConfirmation = "waiting for proof"

// Unprotected returns the services of a node that are not watchdog-protected, sorted. It returns nil if
// the master does not track protection.
func (s *Snapshot) Unprotected(node string) (sids []ha.SID) {
	if !s.Manager.TracksProtection() {
		return nil
	}
	for _, sid := range slices.Sorted(maps.Keys(s.Manager.ServiceStatus)) {
		if entry := s.Manager.ServiceStatus[sid]; entry.Node == node && !entry.Guarded {
			sids = append(sids, sid)
		}
	}
	return sids
}

// WaitingByNode returns the services that wait for a fencing confirmation.
func (s *Snapshot) WaitingByNode() map[string][]ha.SID {
	waiting := map[string][]ha.SID{}
	if !s.Manager.TracksProtection() {
		return waiting
	}
	for _, sid := range s.Manager.Proofs.Waiting {
		if entry := s.Manager.ServiceStatus[sid]; entry != nil {
			waiting[entry.Node] = append(waiting[entry.Node], sid)
		}
	}
	return waiting
}

// WithWaiting adds the nodes on which services wait. They may have been deleted from the cluster.
func (s *Snapshot) WithWaiting(nodes []string) []string {
	all := slices.AppendSeq(slices.Clone(nodes), maps.Keys(s.WaitingByNode()))
	slices.Sort(all)
	return slices.Compact(all)
}

// Confirmation returns the administrator's confirmation that a node is off, or nil.
func (s *Snapshot) Confirmation(node string) *ha.Confirmation {
	if !s.Manager.TracksProtection() {
		return nil
	}
	if c, given := s.Manager.Proofs.Confirmed[node]; given {
		return &c
	}
	return nil
}

// WaitStep describes a pending or given fencing confirmation for a node. It returns "" if there is
// neither.
func (s *Snapshot) WaitStep(node string) string {
	if c := s.Confirmation(node); c != nil {
		return fmt.Sprintf("confirmed off by %q, %s", c.Who(), s.Time(c.Time))
	}
	if sids := s.WaitingByNode()[node]; sids != nil {
		return fmt.Sprintf("%s: %s may still run there; switch the node off, then run %s",
			AwaitsConfirmation, SomeOf(sids), platform.Command(ha.ConfirmCommand(node)))
	}
	return ""
}

// findSplitBrainRisk finds out whether lost nodes may have quorum, as the master would.
func (s *Snapshot) findSplitBrainRisk() string {
	members := fence.Members{}
	for node, state := range s.Manager.NodeStatus {
		members[node] = nodestate.Member{Online: state == ha.NodeOnline || state == ha.NodeMaintenance}
	}
	if !s.Manager.TracksProtection() || len(s.Manager.Proofs.Waiting) == 0 {
		clear(members) // the states may be old, or list deleted nodes
	}
	return fence.Config{Corosync: s.Corosync}.SplitBrainRisk(members)
}

// SplitBrainNote says what follows if lost nodes may have quorum.
func (s *Snapshot) SplitBrainNote() string {
	if !s.Manager.TracksProtection() {
		return "unsafe (" + s.SplitBrainRisk + platform.Text(", and this master would run {guests} twice)")
	}
	return "only by a device or the administrator (" + s.SplitBrainRisk + ")"
}

// FenceStep returns what the master is doing to fence a node, or "".
func (s *Snapshot) FenceStep(node string) string {
	switch record := s.Manager.Fencing[node]; {
	case record.Step.UnderWay():
		return fmt.Sprintf("device '%s': %s", record.Device, record.Step)
	case s.WaitStep(node) != "":
		return s.WaitStep(node)
	case s.Manager.NodeStatus[node] != ha.NodeFence:
		return ""
	case record.Time > s.LRM(node).Timestamp: // not from an earlier fencing
		return fmt.Sprintf("device '%s': %s, waiting for its lock", record.Device, record.Step)
	}
	return "waiting for its lock"
}

// FencingState returns "armed", "standby", "disarming", "disarmed" or [Unknown].
func (s *Snapshot) FencingState() string {
	switch disarm := s.Manager.Disarm; {
	case s.ManagerDamaged():
		return Unknown
	case disarm != nil:
		return cmp.Or(string(disarm.State), Unknown)
	case s.Manager.Extra["disarm"] != nil: // written in a format that this release does not know
		return Unknown
	case s.IsManaged():
		return "armed"
	}
	return "standby"
}
