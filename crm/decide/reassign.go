package decide

import (
	"fmt"

	"pveha/internal/ha"
	"pveha/internal/lazymap"
	"pveha/internal/safety"
)

// A relocation becomes a reassignment if the node of the guest could not carry it out, or has nothing to take along. The master then
// moves only the configuration, as in a recovery. internal/safety/reassign.go has the steps.

// isReassignable reports whether the guest should go to a node by a reassignment.
func (s *service) isReassignable(target string) bool {
	if !s.tracksUnstarted() || s.status.Disarm != nil || s.config.Node != s.Node || s.hasProcess() {
		return false
	}
	lrm, origin := s.lrm(), s.Unstarted.Origin
	cannotMove := lrm.WhyUnfit() != "" || lrm.IsHindered(s.sid) && lrm.Waits[s.sid].For == ha.WaitProcesses
	hasNeverRunHere := origin != "" && lrm.IsHindered(s.sid)
	relocationFails := lrm.IsHindered(s.sid) && s.placer.RelocationFails(s.sid, target)
	returnsToItsDisks := origin != "" && target == origin && s.placer.FitAtHome(s.sid).LacksDisks
	if !cannotMove && !relocationFails && !hasNeverRunHere && !returnsToItsDisks {
		return false
	}
	return !s.placer.MayLeaveData(s.sid, target)
}

// moveState returns the state in which a service is moved to a node, given the one that a running guest would get.
func (s *service) moveState(task ha.ServiceState, target string) ha.ServiceState {
	if s.isReassignable(target) {
		return ha.Relocate
	}
	return task
}

// beginReassignment replaces an offline move that has no result by a reassignment, if it should be one.
func (s *service) beginReassignment() {
	isOffline := s.State != ha.Migrate && s.Target != ""
	if s.Unstarted.Reassign || !isOffline || s.result != nil || !s.isMember(s.Node) || !s.isReassignable(s.Target) {
		return
	}
	s.Unstarted.Reassign = true
	s.Unstarted.Since = s.in.Now
	s.renewCommand(s.ServiceStatus)
}

// renewInheritedReassignments keeps a new master from relying on an answer that a join has brought back.
func (r *round) renewInheritedReassignments() {
	if r.in.Memory.Established {
		return
	}
	for _, sid := range r.sids() {
		if s := r.services[sid]; s.Unstarted.Reassign {
			r.renewCommand(s)
		}
	}
}

// cannotLeave reports whether a guest that does not run could only be moved to a node by its LRM, which is unfit.
func (s *service) cannotLeave(target string) bool {
	return s.whyUnfit(s.Node) != "" && s.isBlocked() && !s.isReassignable(target)
}

// isStrandedMove reports whether a move that is no reassignment waits for an unfit node, on which its guest does not run.
func (s *service) isStrandedMove() bool {
	if s.result != nil || s.whyUnfit(s.Node) == "" || !s.isBlocked() {
		return false
	}
	_, hasWorker := s.lrm().Guests[s.sid]
	return !hasWorker
}

// stepReassignment completes a reassignment, or gives it up. Giving up is safe at any time, because the LRM does not execute the command.
func (s *service) stepReassignment() error {
	if s.config.Node != s.Node {
		s.fixLocation()
		s.placer.Update(s.sid)
		return s.move(s.wanted(), onNode(s.Node))
	}
	targetIsOpen := s.states.Online(s.Target) && !s.in.Nodes.TakesNoService(s.Target)
	if s.hasProcess() || !targetIsOpen || s.status.Disarm != nil || s.in.Nodes.Silent(s.Node) {
		s.log(ha.LevelInfo, "service '%s' stays on node '%s' after all", s.sid, s.Node)
		return s.move(s.wanted(), onNode(s.Node))
	}
	inherited := !s.in.Memory.Established
	permit, isGranted := safety.PermitReassignment(safety.Reassignment{
		SID: s.sid, Entry: s.ServiceStatus, Owner: s.config.Node, LRM: s.lrm(),
		Inherited: inherited, ManuallyControlled: s.in.Unprotected[s.sid],
	})
	if isGranted {
		return s.reassign(permit)
	}
	s.Unstarted.Since = sinceWhen(s.Unstarted.Since, s.in.Now)
	if _, hasWorker := s.lrm().Guests[s.sid]; hasWorker || inherited {
		s.Unstarted.Since = s.in.Now
	}
	if s.in.Now.Sub(s.Unstarted.Since) >= ha.YieldTimeout {
		s.log(ha.LevelErr, "service '%s' not moved: node '%s' cannot establish that nothing of it is left there", s.sid, s.Node)
		return s.moveFailed()
	}
	return s.delayIfUnfit()
}

// reassign plans the move of the configuration.
func (s *service) reassign(permit safety.TakePermit) error {
	from, to := s.Node, s.Target
	otherwise := fallback{
		entry:   s.Clone(),
		wait:    ha.WaitRecoveryError.UntilEvent(),
		message: fmt.Sprintf("moving the configuration of service '%s' from node '%s' failed", s.sid, from),
	}
	if !s.planChange(Steal{SID: s.sid, From: from, To: to, Permit: permit}, otherwise) {
		return nil
	}
	s.log(ha.LevelInfo, "service '%s' does not run on node '%s': moved its configuration to node '%s'", s.sid, from, to)
	s.reportReplica(to)
	lazymap.Set(&s.progress.stolen, s.sid, to)
	return s.place(to)
}

// noteOrigin records from where a guest is recovered. One that has not run since an earlier recovery keeps that origin.
func (s *service) noteOrigin(to string) {
	if s.hasProcess() { // by the last status of the lost node, which no master may have seen in time
		s.Unstarted.Origin = ""
	}
	if s.Unstarted.Origin == "" && s.status.MovesUnstarted() && s.in.Nodes.LRMs[to].ReportsFitness() && !s.sid.Guestless() {
		s.Unstarted.Origin = s.Node
	}
}

// carryUnstarted returns the part of a record that survives a change to a state, after which the service is on node.
func carryUnstarted(u ha.Unstarted, to ha.ServiceState, node string) (kept ha.Unstarted) {
	if u.Origin != node {
		kept.Origin = u.Origin
	}
	if to == ha.Started || to.Moves() {
		kept.Down = u.Down
	}
	return kept
}
