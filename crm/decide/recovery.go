package decide

import (
	"fmt"

	"pveha/crm/feasible"
	"pveha/crm/internal/capacity"
	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/lazymap"
	"pveha/internal/safety"
)

// removableLocks are the guest locks that the reset of a node makes void: the
// work they protected died with it.
var removableLocks = []string{
	"backup", "mounted", "migrate", "clone", "rollback", "snapshot",
	"snapshot-delete", "suspending", "suspended",
}

// stepRecovery finds a new node for a service whose node was fenced. It tries
// again in every round until there is one.
func (s *service) stepRecovery() error {
	fenced := s.Node
	if s.config.Node != fenced {
		return s.recoverInPlace()
	}
	fenceable := s.ensureFenceable()
	if !fenceable || s.in.Revived[s.sid] {
		if s.isMember(fenced) {
			return s.move(s.wanted()) // the guest may run there, so it stays
		}
		if !fenceable {
			return s.delay(ha.WaitConfirmation.UntilEvent(fenced))
		}
		return s.delay(ha.WaitFencing.UntilEvent(fenced))
	}
	choice := placement.Choice{Node: s.Target}
	migrated := s.ArrivesAt(s.Target) && safety.MayHaveGuest(s.targetLRM(), s.sid)
	switch {
	case migrated:
	case s.status.Cluster().GoingDown():
		return s.move(ha.Stopped)
	default:
		choice = s.placer.Choose(s.sid, placement.Best)
	}
	node := choice.Node
	if node == "" {
		s.logRepeated(ha.LevelErr, "recovering service '%s' from fenced node '%s' failed, no recovery node found", s.sid, fenced)
		if s.config.State == ha.RequestDisabled || s.status.Disarm != nil {
			// It runs nowhere, so it need not be stopped first.
			s.FailedNodes = nil
			return s.move(ha.Stopped)
		}
		s.useSpareNode()
		return s.delay(ha.WaitRecoveryNode.UntilEvent())
	}
	if node == fenced { // rules allow no other, and it is back
		s.logRepeated(ha.LevelInfo, "recover service '%s' to previous failed and fenced node '%s' again", s.sid, node)
	} else {
		s.logRepeated(ha.LevelInfo, "recover service '%s' from fenced node '%s' to node '%s'", s.sid, fenced, node)
	}
	if !s.planSteal(node) {
		return nil
	}
	if migrated {
		s.recordDecision(s.sid, node, history.Reason{Cause: history.CauseRecovery, Choice: history.ChoiceTarget})
	} else {
		s.recordChoice(choice)
		s.reportReplica(node)
	}
	s.noteOrigin(node)
	if s.status.Disarm != nil {
		lazymap.Set(&s.memory.Recovered, s.sid, true)
	}
	lazymap.Set(&s.progress.stolen, s.sid, node)
	switch {
	case !migrated:
		return s.place(node)
	case s.in.Nodes.LRMs[node].ListsGuests():
		return s.arrive(s.wanted())
	}
	return s.arrive(ha.RequestStop, withTimeout("0")) // that LRM would mistake an empty QEMU process for the guest
}

// recoverInPlace handles a guest whose configuration has already left the fenced node. Either its
// migration completed and the result was lost, or an earlier master moved it and then failed.
func (s *service) recoverInPlace() error {
	node := s.config.Node
	if !s.in.Nodes.LRMs[node].ListsGuests() { // else its LRM needs the lock to tell that the guest has arrived
		s.emit(Unlock{SID: s.sid, From: s.Node, Node: node})
	}
	s.log(ha.LevelInfo, "fixup service '%s' location (%s => %s)", s.sid, s.Node, node)
	s.recordDecision(s.sid, node, history.Reason{Cause: history.CauseFound})
	if s.ArrivesAt(node) {
		return s.arrive(s.wanted())
	}
	return s.move(s.wanted(), onNode(node))
}

// planSteal plans to move the guest's configuration from the fenced node to another, and reports whether it
// could. Otherwise the service stays in state recovery, and the next round tries again.
func (s *service) planSteal(to string) bool {
	otherwise := fallback{
		entry:   s.Clone(),
		wait:    ha.WaitRecoveryError.UntilEvent(),
		message: fmt.Sprintf("recovering service '%s' from fenced node '%s' failed", s.sid, s.Node),
	}
	permit, err := safety.PermitRecovery(safety.Recovery{
		SID: s.sid, Entry: s.ServiceStatus, Owner: s.config.Node, To: to,
		Revived: s.in.Revived[s.sid], SplitBrainRisk: s.in.SplitBrainRisk,
	})
	if err != nil {
		s.fallBack(otherwise, err)
		return false
	}
	if !s.budget.Recover(s.Node, to) {
		s.fallBack(otherwise, capacity.ErrFull)
		return false
	}
	return s.planChange(Steal{SID: s.sid, From: s.Node, To: to, Locks: removableLocks, Permit: permit}, otherwise)
}

// reportReplica logs and records the age of the replica from which a guest is recovered, if that is known.
func (s *service) reportReplica(node string) {
	fit := s.reader.GuestFit(feasible.Question{SID: s.sid, From: s.Node, To: node, Way: feasible.Recovery, Origin: s.Unstarted.Origin})
	if fit.ReplicaTime == 0 {
		return
	}
	text := fmt.Sprintf("starts on node '%s' from a replica that is %s old; later writes are lost", node, ha.Span(max(s.in.Now.Sub(fit.ReplicaTime), 0)))
	s.log(ha.LevelWarning, "service '%s' %s", s.sid, text)
	s.remark(s.sid, history.Remark{Subject: history.SubjectPlacement, Text: fmt.Sprintf("%s %s", s.sid, text)})
}
