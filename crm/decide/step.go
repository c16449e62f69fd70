package decide

import (
	"fmt"
	"slices"

	"pveha/crm/placement"
	"pveha/internal/ha"
	"pveha/internal/lazymap"
	"pveha/internal/safety"
)

// advance takes a service through one pass of a round.
func (s *service) advance() error {
	delete(s.waits, s.sid) // of an earlier pass
	// The LRM of the Perl stack carries out no new command while it waits for its services to be frozen. If
	// anything else were decided first, LRM and master would wait for each other for ever.
	if s.State == ha.Started && s.Cmd == nil && s.states.Online(s.Node) {
		if err := s.freezeForRestart(); err != nil {
			return err
		}
	}
	if err := s.step(); err != nil {
		return err
	}
	return s.freezeForRestart()
}

// step takes a service through at most one step of its lifecycle.
func (s *service) step() error {
	if s.reportIfUnreadable() {
		return nil
	}
	if s.Node == "" { // it is configured again, see stepStopped
		s.Node = s.config.Node
	}
	if raw := s.Extra["cmd"]; raw != nil { // it stays until the state changes, in case a master that knows it takes over
		s.emit(Dropped{Command: fmt.Sprintf("%s %s", s.sid, raw), Waiting: true})
	}
	if s.FailedMoves != nil {
		s.FailedMoves = placement.ForgetFailedMoves(s.FailedMoves, s.in.Now)
	}
	if s.Evacuated != nil {
		s.placer.UpdateEvacuations(s.sid)
	}
	s.forgetSpreadHolds()
	if s.Retry != (ha.Retry{}) {
		s.Retry = ageRetry(s.Retry, s.State == ha.Started && s.Running, s.in.Now)
	}
	if s.Extra["uid"] != nil && s.State.KeepsWatchdog() { // no pve-ha-go LRM could answer this command
		delete(s.Extra, "uid")
		s.renewCommand(s.ServiceStatus)
	}
	if result, ok := s.in.Nodes.Results[s.UID]; ok {
		s.result = new(result)
	}

	switch s.State {
	case ha.Stopped:
		return s.stepStopped()
	case ha.Started:
		return s.stepStarted()
	case ha.RequestStart:
		return s.stepRequestStart()
	case ha.Migrate, ha.Relocate, ha.RequestStartBalance:
		return s.stepMoving()
	case ha.Fence:
		return nil // fenceNodes continues from here
	case ha.Recovery:
		return s.stepRecovery()
	case ha.RequestStop:
		return s.stepRequestStop()
	case ha.Freeze:
		return s.stepFreeze()
	case ha.Error:
		return s.stepError()
	default: // written by a newer stack
		s.emit(Problem{Level: ha.LevelErr, SID: s.sid, Text: fmt.Sprintf("unknown service state '%s%.200s'", s.State, s.Extra["state"])})
		return nil
	}
}

// reportIfUnreadable reports whether the status entry of the service has a form that this
// master does not know, and logs that.
func (s *service) reportIfUnreadable() bool {
	if s.Raw == nil {
		return false
	}
	s.emit(Problem{Level: ha.LevelErr, SID: s.sid, Text: fmt.Sprintf("service '%s' is left alone: its entry in the manager status "+
		"cannot be read: %.200s - to have it managed again, remove it from HA and add it again", s.sid, s.Raw)})
	return true
}

// wanted is the state of the service after it was moved, recovered or unfrozen.
func (s *service) wanted() ha.ServiceState {
	if s.config.State == ha.RequestStarted {
		return ha.Started
	}
	return ha.RequestStop
}

func (s *service) stepStopped() error {
	if s.Node != s.config.Node {
		// When a node is fenced during a migration, the guest may be on either.
		s.fixLocation()
	}
	if s.Cmd != nil {
		moved, err := s.runCommand()
		if moved || err != nil {
			return err
		}
	}
	if s.config.State == ha.RequestDisabled {
		// The result does not matter here: the LRM stops a disabled service again
		// and again, in case no CRM is active.
		return nil
	}
	if s.status.Disarm != nil || s.status.Cluster().GoingDown() {
		return nil // it is parked
	}
	if s.states[s.Node] != ha.NodeMaintenance {
		if marked, err := s.markIfLost(); marked || err != nil {
			return err
		}
	}
	if s.progress.held[s.sid] && s.wantedStarted(s.sid) {
		return s.delay(ha.WaitClusterStart.UntilEvent())
	}
	switch s.config.State {
	case ha.RequestStopped:
		return nil
	case ha.RequestStarted:
		return s.move(ha.RequestStart, onNode(s.Node))
	case ha.RequestDisabled, ha.RequestIgnored, ha.RequestEnabled:
	}
	s.logUnknownRequest()
	return nil
}

func (s *service) logUnknownRequest() {
	s.logRepeated(ha.LevelErr, "service '%s' - unknown state '%s' in service configuration", s.sid, s.config.State)
}

func (s *service) stepRequestStart() error {
	if s.states[s.Node] == ha.NodeFence && s.isMember(s.Node) {
		// The node has returned, and gets no lock before its fencing is over. A guest that was just added
		// may already run there. If its service became active now, the node would have to reset itself.
		s.emit(RepeatedLog{Level: ha.LevelNotice, SID: s.sid, Text: fmt.Sprintf("service '%s' waits until the fencing of node '%s' has ended", s.sid, s.Node)})
		return s.delay(ha.WaitFencing.UntilEvent(s.Node))
	}
	frozenNext := s.in.Nodes.Modes[s.Node] == ha.ModeRestart // see advance
	if !s.in.Scheduling.RebalanceOnStart || frozenNext || s.status.Cluster().GoingDown() {
		return s.move(ha.Started, onNode(s.Node))
	}
	choice := s.placer.Choose(s.sid, placement.Best)
	node := choice.Node
	elsewhere := node != "" && node != s.Node
	if !elsewhere || s.isHeld(s.sid, node) || !s.reserveSpace(ha.ServiceStatus{State: ha.RequestStartBalance, Target: node}) {
		node = s.Node // the start waits neither for an allowed node nor for space in the status
	}
	which := "new"
	if node == s.Node {
		which = "current"
	}
	s.log(ha.LevelInfo, "service %s: re-balance selected %s node %s for startup", s.sid, which, node)
	if node == s.Node {
		return s.move(ha.Started, onNode(s.Node))
	}
	s.recordChoice(choice)
	return s.move(ha.RequestStartBalance, onNode(s.Node), toTarget(node))
}

func (s *service) stepMoving() error {
	s.beginReassignment()
	if s.Unstarted.Reassign && s.result == nil && s.tracksUnstarted() && s.isMember(s.Node) {
		return s.stepReassignment()
	}
	if s.isStrandedMove() {
		s.log(ha.LevelInfo, "service '%s' does not run, withdrawing the move that node '%s' cannot carry out", s.sid, s.Node)
		return s.move(s.wanted(), onNode(s.Node))
	}
	if s.hasLeftUnfitNode() && s.ArrivesAt(s.config.Node) && s.in.Nodes.LRMs[s.Target].ListsGuests() {
		return s.arrive(s.wanted()) // this keeps the protection that the target has acknowledged
	}
	// The Perl stack orders a move to no node if none is allowed, and a disarm drops the target.
	aimless := s.State == ha.RequestStartBalance && s.Target == ""
	if s.followGuest() || aimless {
		return s.move(s.wanted(), onNode(s.Node))
	}
	if s.result != nil {
		switch s.result.ExitCode {
		case ha.ExitSuccess:
			return s.moveSucceeded()
		case ha.ExitIgnored:
			if s.Evacuating != "" {
				s.log(ha.LevelErr, "service '%s' - evacuation failed, it keeps running on node '%s'", s.sid, s.Node)
				return s.moveFailed()
			}
			s.log(ha.LevelInfo, "service '%s' - rebalance-on-start request ignored - service already running", s.sid)
			if err := s.move(s.wanted(), onNode(s.Node)); err != nil {
				return err
			}
		case ha.ExitError, ha.ExitWrongNode, ha.ExitTryAgain, ha.ExitUnknownServiceType, ha.ExitUnknownCommand,
			ha.ExitInvalidParameter, ha.ExitUnknownService, ha.ExitNotRun:
			fallthrough
		default:
			s.log(ha.LevelErr, "service '%s' - migration failed (exit code %d)", s.sid, s.result.ExitCode)
			return s.moveFailed()
		}
	}
	// A source that has handed the guest over need not be fenced. The target completes the
	// migration.
	if s.ArrivesAt(s.config.Node) && !s.isMember(s.Node) && s.in.Nodes.LRMs[s.Target].ListsGuests() {
		return s.arrive(s.wanted())
	}
	if s.result == nil && s.isBlocked() && s.whyUnfit(s.Node) != "" {
		return s.delayIfUnfit()
	}
	return s.fenceIfLost()
}

// moveSucceeded ends a move that its LRM reports as done. A stale replica that wins a join may have put the configuration
// back on the source since. A stopped guest is then there again, whereas a migrated one may run on the target.
func (s *service) moveSucceeded() error {
	undone := s.config.Node == s.Node && s.Target != s.Node
	if !undone {
		s.Unstarted = ha.Unstarted{Down: s.Unstarted.Down} // the move has taken its local disks along
	}
	onThirdNode := s.config.Node != "" && s.config.Node != s.Node && s.config.Node != s.Target
	switch {
	case onThirdNode && !s.mayRunOnTarget(): // that node has taken the configuration during the move, or a join has put it there
		s.fixLocation()
		s.placer.Update(s.sid)
		return s.move(s.wanted(), onNode(s.Node))
	case undone && !s.mayRunOnTarget():
		s.log(ha.LevelWarning, "service '%s' was moved to node '%s', but its configuration is back on node '%s'", s.sid, s.Target, s.Node)
		return s.move(s.wanted(), onNode(s.Node))
	case s.State == ha.Migrate:
		return s.arrive(s.wanted())
	}
	return s.place(s.Target)
}

// mayRunOnTarget reports whether a move may have left the guest running on its target. The list of the target can be a
// few seconds old. That is safe with a source that lists guests too, because it awaits a new list before a start.
func (s *service) mayRunOnTarget() bool {
	if s.State != ha.Migrate {
		return false
	}
	source, target := s.in.Nodes.LRMs[s.Node], s.targetLRM()
	if !source.ListsGuests() || !target.ListsGuests() {
		return true
	}
	if !s.isMember(s.Target) {
		// A migration pauses the source before it moves the configuration. So a guest that still runs there without its
		// configuration was not handed over.
		return source.Guests[s.sid].State != ha.RunStateRunning
	}
	return target.Guests[s.sid].State == ha.RunStateRunning
}

// moveFailed ends a move that has failed. The service stays on its node, and is kept running there
// during the pause, see [placement.Placer.PauseLeft].
func (s *service) moveFailed() error {
	target, evacuating := s.Target, s.Evacuating != ""
	if err := s.move(s.wanted(), onNode(s.Node)); err != nil || target == "" {
		return err
	}
	if evacuating {
		s.evacuationFailed(target)
	} else {
		s.reportStuckGroup(target)
	}
	lazymap.Set(&s.FailedMoves, target, ha.FailedMove{Count: s.FailedMoves[target].Count + 1, Time: s.in.Now})
	return nil
}

// followGuest corrects the node of a service when its LRM reports that the guest is on
// another node: that of its configuration, which was looked up after the result was
// written. This happens when a node is reset after a migration has ended and before it
// could report that, or when an administrator has moved the guest.
func (s *service) followGuest() bool {
	isReported := s.result != nil && s.result.ExitCode == ha.ExitWrongNode
	if !isReported && !s.hasLeftUnfitNode() {
		return false
	}
	if s.config.Node != s.Node {
		s.fixLocation()
		s.placer.Update(s.sid)
	}
	return true
}

func (s *service) stepRequestStop() error {
	if s.Unforced {
		if over, err := s.stepShutdown(); over || err != nil {
			return err
		}
	}
	if s.outage.escalateStop(s) {
		return nil
	}
	if s.result != nil {
		if s.result.ExitCode == ha.ExitSuccess {
			return s.move(ha.Stopped)
		}
		s.log(ha.LevelErr, "service '%s' stop failed (exit code %d)", s.sid, s.result.ExitCode)
		return s.move(ha.Error)
	}
	// After 'crm-command stop', the configuration shows the request only in the next round.
	before := s.in.Status.ServiceStatus[s.sid]
	isPublished := before != nil && before.State == ha.RequestStop
	isWantedAgain := s.config.State == ha.RequestStarted && !s.status.Cluster().GoingDown()
	if isPublished && isWantedAgain && s.isBlocked() {
		s.log(ha.LevelInfo, "service '%s' is requested to run again, withdrawing the stop that its node has not answered", s.sid)
		return s.move(ha.Started)
	}
	if s.stopIsObsolete() {
		s.log(ha.LevelInfo, "service '%s' is requested to run again, withdrawing the stop that waits for its lock", s.sid)
		return s.move(ha.Started)
	}
	return s.fenceIfLost()
}

// stopIsObsolete reports whether a service is to run again while its stop still waits for a locked guest, which can take
// as long as a backup. If the stop has begun in the meantime, the command to start follows it.
func (s *service) stopIsObsolete() bool {
	if s.config.State != ha.RequestStarted || s.status.Cluster().GoingDown() || !s.isMember(s.Node) {
		return false
	}
	lrm := s.in.Nodes.LRMs[s.Node]
	return lrm != nil && slices.Contains(lrm.LockedStops, s.sid)
}

func (s *service) fenceIfLost() error {
	_, err := s.markIfLost()
	return err
}

// stepFreeze thaws a service when its LRM is active. An LRM in maintenance takes no lock for a frozen service, so
// there only a stopped guest is thawed, which needs no watchdog yet. A node that announced a restart or
// maintenance is waited for, unless the administrator says that it is off.
func (s *service) stepFreeze() error {
	mode := s.in.Nodes.Modes[s.Node]
	expectedBack := mode == ha.ModeRestart || mode == ha.ModeMaintenance
	stoppedInMaintenance := mode == ha.ModeMaintenance && s.isMember(s.Node) && safety.FoundStopped(s.in.Nodes.LRMs[s.Node], s.sid)
	switch {
	case mode == ha.ModeActive, stoppedInMaintenance:
		return s.move(s.wanted())
	case s.isMember(s.Node):
		return nil
	case expectedBack && !s.status.Confirmed(s.Node):
		return nil
	}
	return s.fenceIfLost()
}

// freezeForRestart freezes the services of an LRM that restarts.
func (s *service) freezeForRestart() error {
	if s.in.Nodes.Modes[s.Node] != ha.ModeRestart {
		return nil
	}
	switch s.State {
	case ha.Started, ha.Stopped, ha.RequestStop:
		return s.move(ha.Freeze)
	case ha.RequestStart, ha.RequestStartBalance, ha.Fence, ha.Recovery,
		ha.Migrate, ha.Relocate, ha.Freeze, ha.Error:
	}
	return nil
}

func (s *service) stepError() error {
	if s.config.State != ha.RequestDisabled {
		return s.tryAgain()
	}
	s.FailedNodes = nil
	return s.move(ha.Stopped)
}
