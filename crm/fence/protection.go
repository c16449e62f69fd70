package fence

import (
	"slices"

	"pveha/crm/nodestate"
	"pveha/internal/ha"
)

// This file has the rule that makes a lock a proof: a lock or a promise proves something about a
// service only if its entry is guarded. That means that its guest does not run on that node, or runs
// under the watchdog of that node. crm/model has the same steps as a model.
//
// An LRM closes its watchdog only after it has read a status that allows it, and the write
// that allows it clears the flag. So an old view of an LRM, an old lrm_status and a change of
// master do no harm.
//
// Beside the functions here, package decide sets the flag for a guest that runs nowhere, and clears it
// for one that is found on another node.

// UpdateProtection runs in every round, after the commands and before any service is stepped.
func UpdateProtection(status *ha.ManagerStatus, v *nodestate.View) {
	if status.Disarm != nil {
		DropProtection(status, v)
		return
	}
	for sid, s := range status.ServiceStatus {
		lrm := v.LRMs[s.Node]
		s.Guarded = (s.Guarded || acknowledged(lrm, s)) && (s.State != ha.Error || FoundStopped(lrm, sid))
		if s.State == ha.Freeze && !MissesDisarm(s, v) {
			s.Guarded = false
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

// acknowledged reports whether an LRM has answered the current order of a service, so that it has
// read the order with its watchdog open, or has found the guest stopped. Our LRM says so before
// it acts. For any other, the result of the order has to do.
func acknowledged(lrm *ha.LRMStatus, s *ha.ServiceStatus) bool {
	if lrm == nil || s.UID == "" {
		return false
	}
	if slices.Contains(lrm.Guards, s.UID) {
		return true
	}
	// Other masters keep the UID over a disarm, and so a result from before it.
	result, answered := lrm.Results[s.UID]
	stopped := s.State == ha.Stopped && result.ExitCode == ha.ExitSuccess
	return answered && hadLock(lrm) && (s.State.KeepsWatchdog() || stopped)
}

// hadLock reports whether an LRM had taken its lock and not been disarmed when it last wrote
// its status.
func hadLock(lrm *ha.LRMStatus) bool {
	taken := lrm.State == ha.LRMActive || lrm.State == ha.LRMMaintenance || lrm.State == ha.LRMLostAgentLock
	return taken && lrm.Mode != ha.ModeDisarm && lrm.Extra["mode"] == nil
}

// FoundStopped reports whether an LRM lists its guests, and not this one.
func FoundStopped(lrm *ha.LRMStatus, sid ha.SID) bool { return !MayHaveGuest(lrm, sid) }

// StaysProtected reports whether a service is still guarded as next. An LRM may close its
// watchdog while the guest of a frozen or failed service runs.
func StaysProtected(sid ha.SID, s, next *ha.ServiceStatus, v *nodestate.View) bool {
	return s.Guarded && next.Node == s.Node && next.State != ha.Freeze &&
		(next.State != ha.Error || FoundStopped(v.LRMs[s.Node], sid))
}

// DropProtection is for a disarmed stack, in which LRMs close their watchdogs. Only a service that
// is being fenced or recovered stays guarded, unless a person could start its guest; one that is parked; and one
// whose node misses the disarm.
func DropProtection(status *ha.ManagerStatus, v *nodestate.View) {
	for sid, s := range status.ServiceStatus {
		// A backup job can start a parked guest again.
		if lrm := v.LRMs[s.Node]; s.State == ha.Stopped && ListsProtected(lrm) && lrm.WatchdogClosed && MayHaveGuest(lrm, sid) {
			s.Guarded = false
		}
		byHand := status.Disarm.Mode != ha.DisarmFreeze && v.Members[s.Node].Online
		missed := status.Disarm.Mode == ha.DisarmFreeze && MissesDisarm(s, v)
		s.Guarded = s.Guarded && (StoppedForShutdown(status, s, v) || missed || (s.State == ha.Fence || s.State == ha.Recovery) && !byHand)
	}
}

// MissesDisarm reports whether a guarded service may stay so through a disarm, because its node was already lost.
// The watchdog of that node resets it as usual, so the service can be recovered once HA is armed again. If the
// node returns, our LRM keeps its watchdog open until the master has cleared the flag. This holds only
// in the mode freeze: with ignore, the node may boot and an administrator may start the guest there.
func MissesDisarm(s *ha.ServiceStatus, v *nodestate.View) bool {
	lrm := v.LRMs[s.Node]
	return !v.Members[s.Node].Online && !s.State.Moves() && ListsProtected(lrm) && lrm.Mode == ha.ModeActive
}

// StoppedForShutdown reports whether a service stays stopped through a disarm: after a shutdown of the cluster, or while
// its node is away. It is not frozen, and keeps its flag: its guest does not run, and only an order to an
// LRM starts it. So it can be recovered if its node does not come back.
func StoppedForShutdown(status *ha.ManagerStatus, s *ha.ServiceStatus, v *nodestate.View) bool {
	return s.State == ha.Stopped && status.Disarm.Mode == ha.DisarmFreeze && (status.Cluster() != nil || s.Guarded && !v.Members[s.Node].Online)
}

// LockSuffices reports whether the lock of its node is proof for a service. It is not if there is a doubt,
// because that node may have quorum. But a fencing that has begun had another proof, or a sound quorum.
func LockSuffices(s *ha.ServiceStatus, doubt string) bool {
	return s.Guarded && (doubt == "" || s.State == ha.Fence || s.State == ha.Recovery)
}

// AdoptProtection works out the flags once if the last master did not keep them: one of the Perl
// stack, or of a release before 0.17.
func AdoptProtection(status *ha.ManagerStatus, v *nodestate.View) {
	if status.Proofs != nil {
		return
	}
	status.Proofs = &ha.Proofs{}
	for _, s := range status.ServiceStatus {
		lrm := v.LRMs[s.Node]
		// An LRM without its lock does not stop a guest that a person started while HA was disarmed. If its
		// node is there, it can still be asked.
		s.Guarded = wasGuarded(lrm, s) && (hadLock(lrm) || !v.Members[s.Node].Online)
	}
}

// wasGuarded reports whether an entry of a master that keeps no flags counts as guarded, given
// the status of the LRM of its node.
func wasGuarded(lrm *ha.LRMStatus, s *ha.ServiceStatus) bool {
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
