package safety

import (
	"pveha/internal/ha"
)

// This file maintains [ha.ServiceStatus.Guarded], which says whether a service is
// watchdog-protected.
//
// An expired lock or self-fencing timeout shows that a node has been reset only if its watchdog was
// open. LRMs close their watchdog when they restart or HA is disarmed, and their guests keep
// running. Recovering such a guest would cause a split-brain.
//
// The invariant: while the flag is set, the guest either does not run on the service's node, or
// runs under that node's watchdog. The master sets the flag when the LRM has acknowledged the
// current command. An LRM closes its watchdog only after it has read a status that allows this, and
// the same write clears the flag. The invariant therefore holds even if the LRM acts on an old
// manager status, the master reads an old LRM status, or the master changes. crm/model checks these
// steps.
//
// No other package assigns the flag. protection_change.go has the changes that go with the master's decisions.

// Nodes is what the master knows about the nodes in one round.
type Nodes interface {
	// LRM returns the status of the node's LRM, or nil if it could not be read.
	LRM(node string) *ha.LRMStatus
	Online(node string) bool
}

// UpdateProtection sets and clears the flags according to the LRMs' reports. It runs in every
// round, after the CRM commands and before any service changes state.
func UpdateProtection(status *ha.ManagerStatus, nodes Nodes) {
	if status.Disarm != nil {
		protectStoppedForShutdown(status, nodes)
		DropProtection(status, nodes)
		return
	}
	for sid, s := range status.ServiceStatus {
		lrm := nodes.LRM(s.Node)
		switch {
		case s.State == ha.Error && !FoundStopped(lrm, sid): // the LRM may close its watchdog while the guest runs
			s.Guarded = false
		case isStoppedForShutdown(sid, s, lrm): // it keeps its flag
		case s.State == ha.Freeze && !MissesDisarm(s, nodes): // the same
			s.Guarded = false
		case !s.Guarded:
			s.Guarded = acknowledged(lrm, s)
		}
	}
}

// RevokeProtection clears the flag of services that are known to run without a watchdog. A join can bring back both
// the flag and the answer that has set it.
func RevokeProtection(status *ha.ManagerStatus, unprotected map[ha.SID]bool) {
	for sid := range unprotected {
		if s := status.ServiceStatus[sid]; s != nil {
			s.Guarded = false
		}
	}
}

// acknowledged reports whether an LRM has read the current command of a service with its watchdog
// open, or has found the guest stopped. A pve-ha-go LRM publishes that before it acts. The result of
// the command shows the same, and is all that a Perl LRM publishes. It may be from before a boot, which has ended the guest.
func acknowledged(lrm *ha.LRMStatus, s *ha.ServiceStatus) bool {
	if lrm == nil || s.UID == "" {
		return false
	}
	if lrm.HasAcknowledged(s.UID) {
		return true
	}
	// Other masters keep the UID across a disarm, so the result may be older than the disarm.
	result, answered := lrm.Results[s.UID]
	if !answered || !hadLock(lrm) {
		return false
	}
	stopped := s.State == ha.Stopped && result.ExitCode == ha.ExitSuccess
	return s.State.KeepsWatchdog() || stopped
}

// hadLock reports whether an LRM had taken its lock and not been disarmed when it last wrote
// its status.
func hadLock(lrm *ha.LRMStatus) bool {
	taken := lrm.State == ha.LRMActive || lrm.State == ha.LRMMaintenance || lrm.State == ha.LRMLostAgentLock
	return taken && lrm.Mode != ha.ModeDisarm && lrm.Extra["mode"] == nil
}

// FoundStopped reports whether an LRM lists its guests, and not this one.
func FoundStopped(lrm *ha.LRMStatus, sid ha.SID) bool { return !MayHaveGuest(lrm, sid) }

// DropProtection clears the flags while HA is disarmed, because LRMs then close their watchdogs.
func DropProtection(status *ha.ManagerStatus, nodes Nodes) {
	for sid, s := range status.ServiceStatus {
		s.Guarded = s.Guarded && survivesDisarm(status, sid, nodes)
	}
}

// survivesDisarm reports whether a protected service remains so while HA is disarmed.
func survivesDisarm(status *ha.ManagerStatus, sid ha.SID, nodes Nodes) bool {
	s := status.ServiceStatus[sid]
	frozen := status.Disarm.Mode == ha.DisarmFreeze
	lostBeforeDisarm := frozen && MissesDisarm(s, nodes)
	adminCanStart := !frozen && nodes.Online(s.Node)
	switch {
	case s.State == ha.Stopped && runsWithoutWatchdog(nodes.LRM(s.Node), sid): // a backup job has started it again
		return false
	case StaysStopped(status, s, nodes):
		return true
	case frozen && isStoppedForShutdown(sid, s, nodes.LRM(s.Node)):
		return true
	case lostBeforeDisarm:
		return true
	case s.State.BeingFenced():
		return !adminCanStart
	}
	return false
}

// protectStoppedForShutdown sets the flag of the frozen services whose guests a disarmed LRM has stopped for the
// shutdown of its node. Only a command to an LRM starts them again, as with [StaysStopped].
func protectStoppedForShutdown(status *ha.ManagerStatus, nodes Nodes) {
	for sid, s := range status.ServiceStatus {
		if lrm := nodes.LRM(s.Node); isStoppedForShutdown(sid, s, lrm) && lrm.HasAcknowledged(s.UID) {
			s.Guarded = true
		}
	}
}

// isStoppedForShutdown reports whether a service is frozen, and its disarmed LRM has stopped the guest because the node
// goes down. Only then does such an LRM acknowledge any command. Arming renews the UIDs, so they are not compared.
func isStoppedForShutdown(sid ha.SID, s *ha.ServiceStatus, lrm *ha.LRMStatus) bool {
	if s.State != ha.Freeze || !FoundStopped(lrm, sid) {
		return false
	}
	return lrm.Mode == ha.ModeDisarm && lrm.WatchdogClosed && len(lrm.Guards) > 0
}

// runsWithoutWatchdog reports whether an LRM lists a guest while its watchdog is closed.
func runsWithoutWatchdog(lrm *ha.LRMStatus, sid ha.SID) bool {
	return lrm.ListsGuests() && lrm.WatchdogClosed && MayHaveGuest(lrm, sid)
}

// MissesDisarm reports whether a protected service may stay so through a disarm, because its node was already lost.
// The watchdog of that node resets it as usual, so the service can be recovered once HA is armed again. If the
// node returns, the pve-ha-go LRM keeps its watchdog open until the master has cleared the flag. This holds only
// in the mode freeze: with ignore, the node may boot and an administrator may start the guest there.
func MissesDisarm(s *ha.ServiceStatus, nodes Nodes) bool {
	lrm := nodes.LRM(s.Node)
	switch {
	case nodes.Online(s.Node):
		return false
	case s.State.Moves(): // the guest may be on the target
		return false
	}
	return lrm.ListsGuests() && lrm.Mode == ha.ModeActive
}

// StaysStopped reports whether a service stays stopped through a disarm: after a shutdown of the cluster, or while
// its node is away. It is not frozen, and keeps its flag: its guest does not run, and only a command to an
// LRM starts it. So it can be recovered if its node does not come back.
func StaysStopped(status *ha.ManagerStatus, s *ha.ServiceStatus, nodes Nodes) bool {
	if s.State != ha.Stopped || status.Disarm.Mode != ha.DisarmFreeze {
		return false
	}
	clusterIsShutDown := status.Cluster() != nil
	nodeIsAway := s.Guarded && !nodes.Online(s.Node)
	return clusterIsShutDown || nodeIsAway
}

// LockSuffices reports whether taking the agent lock of its node shows that a guest has stopped. It
// does not while there is a split-brain risk, because the node may have its own quorum and keep
// updating its watchdog. A fencing that has already begun continues: it was confirmed by another
// method, or began before the risk arose.
func LockSuffices(s *ha.ServiceStatus, splitBrainRisk string) bool {
	if !s.Guarded {
		return false
	}
	return splitBrainRisk == "" || s.State.BeingFenced()
}

// AdoptProtection works out the flags once if the last master did not keep them: one of the Perl
// stack, or of a release before 0.17.
func AdoptProtection(status *ha.ManagerStatus, nodes Nodes) {
	if status.TracksProtection() {
		return
	}
	status.Proofs = &ha.Proofs{}
	for _, s := range status.ServiceStatus {
		lrm := nodes.LRM(s.Node)
		if !wasProtected(lrm, s) {
			s.Guarded = false
			continue
		}
		// An LRM without its lock does not stop a guest that the administrator started while HA was disarmed. If its
		// node is there, it can still be asked.
		s.Guarded = hadLock(lrm) || !nodes.Online(s.Node)
	}
}

// wasProtected reports whether an entry of a master that keeps no flags counts as protected, given
// the status of the LRM of its node.
func wasProtected(lrm *ha.LRMStatus, s *ha.ServiceStatus) bool {
	if lrm == nil || lrm.Timestamp == 0 || lrm.Mode == ha.ModeDisarm {
		return false
	}
	switch s.State {
	case ha.Stopped:
		return true
	case ha.Started:
		return s.Running && hadLock(lrm)
	case ha.RequestStop, ha.Migrate, ha.Relocate, ha.Fence, ha.Recovery:
		// These states lose the key "running". An LRM in maintenance may have no lock.
		return hadLock(lrm) && lrm.State != ha.LRMMaintenance
	case ha.RequestStart, ha.RequestStartBalance, ha.Freeze, ha.Error:
	}
	return false
}
