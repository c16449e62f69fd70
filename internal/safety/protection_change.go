package safety

import "pveha/internal/ha"

// This file has the changes of the flag that go with a decision of the master about one service. protection.go has the
// invariant, and the changes that follow from the reports of the LRMs.

// CarryProtection sets the flag of next, which is about to replace the entry s.
func CarryProtection(sid ha.SID, s, next *ha.ServiceStatus, nodes Nodes) {
	next.Guarded = staysProtected(sid, s, next, nodes)
}

// staysProtected reports whether a service remains protected when its entry is replaced by next. An
// LRM may close its watchdog while the guest of a frozen or failed service runs.
func staysProtected(sid ha.SID, s, next *ha.ServiceStatus, nodes Nodes) bool {
	switch {
	case next.Node != s.Node: // the LRM of the new node has not acknowledged it yet
		return false
	case next.State == ha.Freeze:
		return false
	case next.State == ha.Error && !FoundStopped(nodes.LRM(s.Node), sid):
		return false
	}
	return s.Guarded
}

// CarryIntoDisarm sets the flag of next, which replaces the entry s when a disarm suspends the service.
func CarryIntoDisarm(s, next *ha.ServiceStatus, mode ha.DisarmMode, nodes Nodes) {
	next.Guarded = s.Guarded && mode == ha.DisarmFreeze && MissesDisarm(s, nodes)
}

// ProtectStopped protects a service whose guest is known to run nowhere: its node is confirmed to be off, or the guest has been
// stopped or fenced and has just got a new node. It stays protected when it starts, because [PermitStart] requires an open
// watchdog.
func ProtectStopped(s *ha.ServiceStatus) { s.Guarded = true }

// Unprotect clears the flag. That can only delay a recovery, so it needs no reason.
func Unprotect(s *ha.ServiceStatus) { s.Guarded = false }

// FoundOn assigns a service to the node on which its configuration was found. The guest may run there, and nothing that is
// known of the old node counts.
func FoundOn(s *ha.ServiceStatus, node string) {
	s.Node = node
	s.Guarded = false
}

// Arrival says whether a service will be protected at the target of its migration, where its guest may already run.
type Arrival struct{ isProtected bool }

// JudgeArrival must be called before the entry s changes. target reads the status of the target's LRM, and must not return one
// from before the source had ended, because the target can withdraw its acknowledgement until then.
//
// The service is protected if the target has acknowledged the command and HA is not being disarmed. A source without a guest
// list may have sent the guest to a node that has rebooted since that acknowledgement.
func JudgeArrival(status *ha.ManagerStatus, s *ha.ServiceStatus, nodes Nodes, target func() *ha.LRMStatus) Arrival {
	canBeProtected := status.Disarm == nil && nodes.LRM(s.Node).ListsGuests()
	return Arrival{isProtected: canBeProtected && TargetAcknowledged(target(), s.UID)}
}

// Apply sets the flag of the entry, which now names the target as its node.
func (a Arrival) Apply(s *ha.ServiceStatus) { s.Guarded = a.isProtected }

// DistrustProtection is for a master that finds the status of another master in the file. LRMs may have acted on either, so
// a service stays protected only if both say so. It returns the entries of found that have lost their flag, which need a new
// command.
func DistrustProtection(own, found *ha.ManagerStatus) (lost []*ha.ServiceStatus) {
	for sid, s := range found.ServiceStatus {
		mine := own.ServiceStatus[sid]
		protectedInOwn := mine != nil && mine.Guarded && mine.Node == s.Node
		if s.Guarded && !protectedInOwn {
			s.Guarded = false
			lost = append(lost, s)
		}
	}
	return lost
}
