package perlcrm

import (
	"slices"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// The rule: a lock or a promise proves something about a service only if its entry is
// guarded. That means that its guest does not run on that node, or runs under the watchdog
// of that node. This file has everything that sets or clears the flag, except for the proofs
// in unguarded.go. crm/model has the same steps as a model.
//
// An LRM closes its watchdog only after it has read a status that allows it, and the write
// that allows it clears the flag. So an old view of an LRM, an old lrm_status and a change of
// master do no harm.

// updateGuards runs in every round, after the commands and before any service is stepped.
func (r *round) updateGuards() {
	if !r.native() {
		return
	}
	if r.status.Disarm != nil {
		r.dropGuards()
		return
	}
	for sid, s := range r.services {
		lrm := r.statuses[s.Node]
		s.Guarded = (s.Guarded || vouches(lrm, s)) && (s.State != ha.Error || foundStopped(lrm, sid))
	}
}

// vouches reports whether an LRM has answered the current order of a service, so that it has
// read the order with its watchdog open, or has found the guest stopped. Our LRM says so before
// it acts. For any other, the result of the order has to do.
func vouches(lrm *ha.LRMStatus, s *ha.ServiceStatus) bool {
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

// foundStopped reports whether an LRM lists its guests, and not this one.
func foundStopped(lrm *ha.LRMStatus, sid ha.SID) bool { return !target{lrm}.mayHave(sid) }

// staysGuarded reports whether a service is still guarded as next. An LRM may close its
// watchdog while the guest of a frozen or failed service runs.
func (s *service) staysGuarded(next *ha.ServiceStatus) bool {
	return s.native() && s.Guarded && next.Node == s.Node && next.State != ha.Freeze &&
		(next.State != ha.Error || foundStopped(s.statuses[s.Node], s.sid))
}

// arrive gives the service to the target of its migration, where its guest may run. The answer of the
// target guards it, unless the stack is being disarmed. An older source may have sent the guest to a node
// that has booted since that answer.
func (s *service) arrive(state ha.ServiceState, params ...param) error {
	guarded := s.native() && s.status.Disarm == nil && target{s.statuses[s.Node]}.lists() && askTarget(s.env, s.Target).answered(s.UID)
	err := s.move(state, append([]param{onNode(s.Target)}, params...)...)
	s.Guarded = guarded && err == nil
	return err
}

// place gives the service a new node while its guest runs nowhere. It is guarded there at
// once, because an LRM starts a guest only with an open watchdog.
func (s *service) place(node string) error {
	err := s.move(s.wanted(), onNode(node))
	s.Guarded = s.native() && err == nil
	return err
}

// fixLocation makes the node that has the guest's configuration the node of the service. The
// guest may run there, and nothing that is known of the old node counts.
func (s *service) fixLocation() {
	s.log(ha.LevelInfo, "fixup service '%s' location (%s => %s)", s.sid, s.Node, s.config.Node)
	s.decided(s.sid, s.config.Node, history.Reason{Cause: history.CauseFound})
	s.Node = s.config.Node
	if s.native() {
		s.Guarded, s.Running, s.UID = false, false, s.NewUID(s.State)
	}
}

// dropGuards is for a disarmed stack, in which LRMs close their watchdogs. Only a service that
// is being fenced or recovered stays guarded, unless a person could start its guest; and one that is parked.
func (r *round) dropGuards() {
	for _, s := range r.services {
		byHand := r.status.Disarm.Mode != ha.DisarmFreeze && r.members[s.Node].Online
		s.Guarded = s.Guarded && (r.parked(s) || (s.State == ha.Fence || s.State == ha.Recovery) && !byHand)
	}
}

// parked reports whether a service stays stopped through a disarm: after a shutdown of the cluster, or while
// its node is away. It is not frozen, and keeps its flag: its guest does not run, and only an order to an
// LRM starts it. So it can be recovered if its node does not come back.
func (r *round) parked(s *ha.ServiceStatus) bool {
	return s.State == ha.Stopped && r.status.Disarm.Mode == ha.DisarmFreeze && (r.cluster() != nil || s.Guarded && !r.members[s.Node].Online)
}

// renewOrders ends a disarm. What LRMs have answered before it must not guard a service again.
func (r *round) renewOrders() {
	if !r.native() {
		return
	}
	r.dropGuards()
	for _, sid := range r.sids() {
		if s := r.services[sid]; s.Raw == nil {
			s.UID = r.NewUID(s.State)
		}
	}
}

// adoptGuards works out the flags once if the last master did not keep them: one of the Perl
// stack, or of a release before 0.11.
func (r *round) adoptGuards() {
	if !r.native() || r.status.Proofs != nil {
		return
	}
	r.status.Proofs = &ha.Proofs{}
	for _, s := range r.services {
		lrm := r.statuses[s.Node]
		// An LRM without its lock does not stop a guest that a person started while HA was disarmed. If its
		// node is there, it can still be asked.
		s.Guarded = wasGuarded(lrm, s) && (hadLock(lrm) || !r.members[s.Node].Online)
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
