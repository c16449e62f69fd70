package decide

import (
	"cmp"
	"fmt"

	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/history"
	"pveha/internal/inert"
	"pveha/internal/lazymap"
	"pveha/internal/safety"
)

// A guest is blocked if it should run and its node cannot start it: the node is unfit, or its LRM reports the start as hindered. That
// is no failure of the guest. The LRM keeps trying, and the master looks for another node. A prediction decides only which node comes
// first and how soon, because it may be wrong.
//
// All of this needs an LRM that reports its fitness. Any other one fails a start as in the Perl stack.

// The times for which a blocked guest stays on its node, in seconds.
const (
	// promisingDelay applies while another node has no known obstacle. Nodes do not report the beginning or the end of a common fault
	// at the same moment, and the first one to recover must not get all guests.
	promisingDelay = 30
	// unpromisingDelay applies if the start is expected to fail on the other nodes too.
	unpromisingDelay = 300
)

// adoptUnstarted begins to maintain the records once any LRM can use them. Those that another master has left may be out of date.
func (r *round) adoptUnstarted() {
	if r.status.Proofs.MovesUnstarted {
		return
	}
	for _, lrm := range r.in.Nodes.LRMs {
		if lrm.ReportsFitness() {
			r.status.Proofs.MovesUnstarted = true
		}
	}
	if !r.status.Proofs.MovesUnstarted {
		return
	}
	for _, s := range r.services {
		s.Unstarted = ha.Unstarted{}
	}
}

func (s *service) lrm() *ha.LRMStatus { return s.in.Nodes.LRMs[s.Node] }

// tracksUnstarted reports whether the rules of this file apply to the service on its present node.
func (s *service) tracksUnstarted() bool {
	return s.status.MovesUnstarted() && s.lrm().ReportsFitness() && !s.sid.Guestless()
}

// hasProcess reports whether the LRM lists a process of the guest.
func (s *service) hasProcess() bool {
	if s.lrm() == nil {
		return false
	}
	presence, listed := s.lrm().Guests[s.sid]
	return listed && presence.Role != ha.RoleStarting
}

// isBlocked reports whether the guest does not run, and its node cannot start it.
func (s *service) isBlocked() bool {
	lrm := s.lrm()
	cannotStart := lrm.WhyUnfit() != "" || lrm.IsHindered(s.sid)
	if !cannotStart || !s.tracksUnstarted() {
		return false
	}
	return s.config.Node == s.Node && s.isMember(s.Node) && !s.in.Nodes.Closed(s.Node) && lrm.ListsGuests() && !s.hasProcess()
}

// hasLeftUnfitNode reports whether a task has moved the guest away from a node whose LRM may never report that.
func (s *service) hasLeftUnfitNode() bool {
	isElsewhere := s.config.Node != "" && s.config.Node != s.Node
	if !isElsewhere || s.result != nil || s.lrm().WhyUnfit() == "" {
		return false
	}
	return s.tracksUnstarted() && s.isMember(s.Node) && safety.FoundStopped(s.lrm(), s.sid)
}

// updateObstacle tells the LRM of a started service why its start is expected to fail. The record ends when the guest runs.
func (s *service) updateObstacle() {
	hasFailed := s.result != nil && s.result.ExitCode == ha.ExitError
	hasSucceeded := s.result != nil && s.result.ExitCode == ha.ExitSuccess
	seemsToRun := s.Running && !hasFailed && !s.isBlocked()
	isListedAsRunning := s.hasProcess() && s.lrm().Guests[s.sid].Role != ha.RoleIncoming // an LRM lists a guest that it only awaits
	switch {
	case hasSucceeded, seemsToRun, isListedAsRunning:
		s.Unstarted = ha.Unstarted{}
	case !s.tracksUnstarted():
		s.Unstarted = ha.Unstarted{Origin: s.Unstarted.Origin}
	case s.config.Node == s.Node:
		s.Unstarted.Obstacle = s.obstacleAtHome()
	}
}

// obstacleAtHome returns what keeps the guest from starting on its node, unless that is unknown or a defect of its own.
func (s *service) obstacleAtHome() ha.Obstacle {
	fit := s.placer.FitAtHome(s.sid)
	// Without a prediction, disks that have stayed behind are still the likeliest reason why all attempts have failed.
	attemptsAreUsedUp := len(s.FailedNodes) > s.config.MaxRelocate
	switch {
	case fit.Flaw == placement.Unasked:
		return s.Unstarted.Obstacle
	case fit.IsOwnDefect:
		return ha.Obstacle{}
	case fit.LacksDisks, attemptsAreUsedUp && s.placer.HasDataOnOrigin(s.sid):
		return ha.Obstacle{For: ha.WaitDisks, What: s.Unstarted.Origin}
	case fit.Flaw == placement.CannotStart:
		return ha.Obstacle{For: ha.WaitObstacle, What: ha.Abridged(fit.Why)}
	}
	return ha.Obstacle{}
}

// excuseFailedStart reports whether a start has failed for a known cause, so that it does not count. The LRM gives up like that if the
// cause has become known only after its attempts.
func (s *service) excuseFailedStart() bool {
	if !s.tracksUnstarted() || s.hasProcess() || s.lrm().Health[s.sid].FailedOver(s.in.Now) {
		return false
	}
	s.Unstarted.Obstacle = s.obstacleAtHome()
	if s.Unstarted.Obstacle.For == "" {
		return false
	}
	s.log(ha.LevelWarning, "starting service %s on node '%s' failed, waiting %s", s.sid, s.Node, s.Unstarted.Obstacle.Wait())
	return true
}

// stepBlocked moves a blocked guest when its time on this node is over.
func (s *service) stepBlocked() error {
	now, record := s.in.Now, &s.Unstarted
	s.Running = false
	record.Since = sinceWhen(record.Since, now)
	record.Down = sinceWhen(record.Down, now)
	escape := s.chooseEscape()
	isDue := now.Sub(record.Since) >= unpromisingDelay
	if escape.IsPromising {
		record.Better = sinceWhen(record.Better, now)
		hasItsDisks := record.Obstacle.For == ha.WaitDisks && escape.Node == record.Origin
		isDue = hasItsDisks || now.Sub(record.Better) >= promisingDelay
	} else {
		record.Better = 0
	}
	if escape.Node != "" && isDue && s.reserveSpace(ha.ServiceStatus{State: ha.Relocate, Target: escape.Node}) {
		return s.leaveBlockedNode(escape)
	}
	if s.result != nil {
		s.renewCommand(s.ServiceStatus)
	}
	return s.delayIfUnfit()
}

// delayIfUnfit publishes the wait for an unfit node, whose LRM may be unable to.
func (s *service) delayIfUnfit() error {
	if why := s.whyUnfit(s.Node); why != "" {
		return s.delay(ha.WaitUnfit.UntilEvent(why))
	}
	return nil
}

// sinceWhen returns the beginning of a condition that holds now. A recorded one lies ahead if a clock was set back.
func sinceWhen(recorded, now ha.Epoch) ha.Epoch {
	if recorded == 0 || recorded > now {
		return now
	}
	return recorded
}

func (r *round) whyUnfit(node string) string {
	return inert.Line(fmt.Sprintf("%.200s", r.in.Nodes.LRMs[node].WhyUnfit()))
}

// chooseEscape returns the node to which a blocked guest may go.
func (s *service) chooseEscape() placement.Escape {
	if s.status.Cluster().GoingDown() || s.status.Disarm != nil {
		return placement.Escape{}
	}
	escape := s.placer.ChooseEscape(s.sid)
	if escape.Node == "" {
		return escape
	}
	isUnfit := s.whyUnfit(s.Node) != ""
	goesBack := escape.Node == s.Unstarted.Origin
	switch {
	case s.cannotLeave(escape.Node):
		return placement.Escape{}
	case s.config.MaxRelocate == 0 && !isUnfit && !goesBack:
		return placement.Escape{}
	}
	return escape
}

// leaveBlockedNode begins the move. The guest then avoids this node like one that it was evacuated from.
func (s *service) leaveBlockedNode(escape placement.Escape) error {
	why := s.placer.Reason(s.sid, escape.Choice, s.in.NewRules)
	clause := "it has waited " + cmp.Or(s.Unstarted.Obstacle.Wait(), s.lrm().Waits[s.sid], ha.WaitNextTry.UntilEvent()).String()
	if escape.Node == s.Unstarted.Origin && s.Unstarted.Obstacle.For == ha.WaitDisks {
		why.Choice, why.Rules = history.ChoiceDisks, nil
	}
	if unfit := s.whyUnfit(s.Node); unfit != "" {
		why = history.Reason{Cause: history.CauseFault, Fault: unfit}
		clause = "that node is unfit, because " + unfit
	}
	s.log(ha.LevelWarning, "service '%s' cannot start on node '%s': %s", s.sid, s.Node, clause)
	s.log(ha.LevelInfo, "relocate service '%s' to node '%s'", s.sid, escape.Node)
	s.recordDecision(s.sid, escape.Node, why)
	lazymap.Set(&s.Evacuated, s.Node, ha.Evacuation{Count: s.Evacuated[s.Node].Count + 1, Time: s.in.Now})
	s.dropMaintenanceNode(escape.Node)
	if len(s.in.Rules.Together(s.sid)) > 1 && escape.IsPromising { // a single one follows by itself
		s.takeAlong(escape.Node)
	}
	return s.move(ha.Relocate, onNode(s.Node), toTarget(escape.Node))
}
