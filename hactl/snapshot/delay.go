package snapshot

import (
	"cmp"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/inert"
)

// This file says why a service that is to run is delayed. The reason is what a daemon has published, as long as that
// daemon is alive. A daemon that is stopped, dead or without quorum cannot publish, and neither does a Perl daemon.
// Then the reason is derived from the files.

// Times, in seconds.
const (
	// lateAfter is the age from which a status is late: an LRM writes at least every 22 seconds.
	lateAfter = 25
	// moment is how long a hold may last in normal operation without being shown.
	moment = 5
	// masterRound is the longest time between two regular rounds of the master.
	masterRound = 10
	// takeoverTime is how long after the last write of a master another CRM should have its lock.
	takeoverTime = ha.LockLifetime + 10
)

// MasterIsBlocked reports whether the master is silent because the lock of the configuration is stuck. The Perl
// stack takes that lock in every round, and so do the releases before 0.20, whose LRMs publish no version.
func (s *Snapshot) MasterIsBlocked() bool {
	m := s.Manager
	lrm := s.LRMs[m.MasterNode]
	olderRelease := lrm != nil && lrm.Version == ""
	needsLock := !m.TracksProtection() || olderRelease
	silent := s.IsOnline(m.MasterNode) && !s.isRecent(m.MasterNode, m.Timestamp)
	return s.StuckLock != nil && needsLock && silent
}

// IsOnline reports whether a node is a member. It relies on the master for a node that is not listed, as when the
// members could not be read.
func (s *Snapshot) IsOnline(node string) bool {
	if online, listed := s.Online[node]; listed {
		return online
	}
	state := s.Manager.NodeStatus[node]
	return state == ha.NodeOnline || state == ha.NodeMaintenance
}

// isRecent reports whether the time of a status shows that its daemon is active. One in the future does not.
func (s *Snapshot) isRecent(node string, written ha.Epoch) bool {
	return s.StatusAge(node, written) <= lateAfter && written.Sub(s.Epoch()) <= moment
}

// Delay is the wait of a service.
type Delay struct {
	ha.Wait
	Node    string // of the service
	Seconds int64  // that it is known to have lasted
	// Down means that the guest runs nowhere, and that its LRM reports an obstacle.
	Down bool
	// IfDown means that the guest may well run: nothing shows that it has stopped. If it has, this is why
	// it is not started again.
	IfDown bool
}

// Long reports whether the wait has lasted for [ha.LongWait].
func (d Delay) Long() bool { return d.Seconds >= ha.LongWait }

// service is one service of the cluster.
type service struct {
	*Snapshot
	*ha.ServiceStatus
	sid  ha.SID
	node string // that the service is on
	lrm  *ha.LRMStatus
}

// DelayOf returns the delay of a service whose requested state is started, if it has one. home is the node that
// has the configuration of its guest. A service that only Perl daemons deal with has none.
func (s *Snapshot) DelayOf(sid ha.SID, home string) (Delay, bool) {
	entry := s.service(sid, home)
	delay, isDelayed := entry.delay()
	if isDelayed && !entry.mayRun() {
		delay.extendTo(s.Manager.UnstartedOf(sid).Down, s.Epoch())
	}
	return delay, isDelayed
}

// extendTo counts the time since a guest was first blocked, if it was. Its present wait began only with its last move.
func (d *Delay) extendTo(blocked, now ha.Epoch) {
	if blocked == 0 {
		return
	}
	d.Down = true
	if seconds := int64(now.Sub(blocked)); seconds > d.Seconds {
		d.Since, d.Seconds = blocked, seconds
	}
}

// WaitOf returns what the files show a service on an offline node to wait for, with any stack.
func (s *Snapshot) WaitOf(sid ha.SID, home string) ha.Wait { return s.service(sid, home).derive() }

func (s *Snapshot) service(sid ha.SID, home string) service {
	entry := cmp.Or(s.Manager.ServiceStatus[sid], &ha.ServiceStatus{Node: home})
	return service{Snapshot: s, ServiceStatus: entry, sid: sid, node: entry.Node, lrm: cmp.Or(s.LRMs[entry.Node], &ha.LRMStatus{})}
}

func (s service) delay() (Delay, bool) {
	sid := s.sid
	if wait := s.publishedByLRM(); wait.Holds() {
		seconds := max(0, s.lrm.Timestamp.Sub(cmp.Or(wait.Since, s.lrm.Timestamp)))
		isStopped := s.State == ha.Started || s.LivenessOf(sid) == NotRunning
		down := isStopped && wait.For.Alerts() || wait.For == ha.WaitStop
		return Delay{Wait: wait, Node: s.node, Seconds: int64(seconds), Down: down}, true
	}
	if s.node == "" || !s.handledByGoStack() {
		return Delay{}, false
	}
	if wait := s.Manager.WaitOf(sid); wait.For == ha.WaitStalled && s.isStillStalled() {
		return Delay{Wait: wait, Node: s.node, Seconds: int64(max(0, s.Epoch().Sub(cmp.Or(wait.Since, s.Epoch())))), Down: true}, true
	}
	wait := s.derive()
	seconds := max(0, s.Epoch().Sub(cmp.Or(wait.Since, s.Epoch())))
	return Delay{Wait: wait, Node: s.node, Seconds: int64(seconds), IfDown: s.mayRun()}, wait.Holds()
}

// isStillStalled reports whether nothing has changed since the master found the node of the service stalled.
func (s service) isStillStalled() bool {
	return s.Quorate && s.IsOnline(s.node) && !s.isRecent(s.node, s.lrm.Timestamp) && !s.MasterWait().Holds()
}

// handledByGoStack reports whether the files show that a pve-ha-go daemon handles the service, or will do so.
func (s service) handledByGoStack() bool {
	if s.Manager.TracksProtection() || s.lrm.ListsGuests() {
		return true
	}
	return s.Manager.MasterNode == "" && slices.ContainsFunc(slices.Collect(maps.Values(s.LRMs)), (*ha.LRMStatus).ListsGuests)
}

// publishedByLRM returns the wait that the LRM of the service has published, unless it is out of date.
func (s service) publishedByLRM() ha.Wait {
	wait := s.lrm.Waits[s.sid]
	switch {
	case !s.Quorate || !s.IsOnline(s.node) || s.StatusAge(s.node, s.lrm.Timestamp) > MaxStatusAge:
		return ha.Wait{}
	case !s.hasCommand() || s.suspension().Holds():
		return ha.Wait{}
	case wait.For.PerGuest() && s.State == ha.RequestStop && !s.hasProcess():
		return ha.Wait{} // it is about the start before
	case !wait.For.Alerts() && !s.isRecent(s.node, s.lrm.Timestamp):
		return ha.Wait{} // a short wait that is probably over
	case !wait.For.PerGuest() && max(s.Epoch(), s.lrm.Timestamp).Sub(wait.Since) < moment:
		return ha.Wait{}
	}
	return wait
}

// hasCommand reports whether the state of the service is one in which its LRM has to act.
func (s service) hasCommand() bool { return s.State.KeepsWatchdog() }

// mayRun reports whether the files give no reason to think that the guest is down.
func (s service) mayRun() bool {
	switch {
	case !s.Quorate:
		return true
	case !s.IsOnline(s.node) || s.State.BeingFenced() || s.State == ha.Stopped:
		return false
	case s.State == "": // LRMs list only managed guests
		return true
	case !s.lrm.ListsGuests():
		return s.Running || s.State == ha.Freeze || s.State == ha.Migrate
	}
	return s.hasProcess()
}

// hasProcess reports whether the LRM of the service lists a process of its guest.
func (s service) hasProcess() bool {
	p, listed := s.lrm.Guests[s.sid]
	return listed && p.Role != ha.RoleStarting
}

// isListedAsStopped reports whether the last guest list of its node shows that the guest does not run there.
func (s service) isListedAsStopped() bool { return s.lrm.ListsGuests() && !s.hasProcess() }

// derive returns the reason that has to go away first, of those that the LRM of the service cannot publish.
func (s service) derive() ha.Wait {
	if !s.Quorate {
		return ha.WaitQuorum.UntilEvent()
	}
	if wait := s.staleFiles(s.node); wait.Holds() {
		return wait
	}
	if wait := s.suspension(); wait.Holds() {
		return wait
	}
	if s.hasCommand() && s.IsOnline(s.node) {
		if wait := s.absentLRM(); wait.Holds() {
			return wait
		}
	}
	if wait := s.MasterWait(); wait.Holds() {
		return wait
	}
	return cmp.Or(s.heldByMaster(), s.unfitNode(), s.offlineMove(), s.failedStart(), s.failedMove(), s.unverifiedFiles())
}

// unfitNode returns the wait of a guest that is down on, or is leaving, a node whose LRM says that it cannot run guests.
func (s service) unfitNode() ha.Wait {
	unfit := s.lrm.Fitness.Unfit()
	needsLRM := s.isListedAsStopped() || s.State.Moves() // an interrupted migration may have left the guest paused
	if unfit.Fault == "" || !s.hasCommand() || !needsLRM {
		return ha.Wait{}
	}
	wait := ha.WaitUnfit.UntilEvent(inert.Line(unfit.Fault))
	wait.Since = unfit.Since
	return wait
}

// failedStart returns the wait of a guest that its LRM has given up starting. The master chooses the next step in its
// next round.
func (s service) failedStart() ha.Wait {
	hasFailed := s.State == ha.Started && s.lrm.Results[s.UID].ExitCode == ha.ExitError
	if !hasFailed || !s.isListedAsStopped() {
		return ha.Wait{}
	}
	return ha.WaitNextTry.UntilEpoch(s.Manager.Timestamp + masterRound)
}

// failedMove returns the wait of a guest that is down, and whose move has just failed. Its LRM may have no round before the next move.
func (s service) failedMove() ha.Wait {
	var last ha.Epoch
	for _, move := range s.FailedMoves {
		last = max(last, move.Time)
	}
	isRecent := last != 0 && s.Epoch().Sub(last) <= masterRound+moment
	if !isRecent || s.State != ha.Started || !s.isListedAsStopped() {
		return ha.Wait{}
	}
	return ha.WaitNextTry.UntilEpoch(last + masterRound)
}

// unverifiedFiles returns the wait of a guest that is down on a node whose LRM has its lock, but has not passed the sync barrier. A
// stalled member can keep that LRM from publishing the wait.
func (s service) unverifiedFiles() ha.Wait {
	answer := s.lrm.Answer
	isPending := s.lrm.State == ha.LRMActive && answer.Echo != "" && !answer.Current
	hasLasted := s.StatusAge(s.node, s.lrm.Timestamp) >= moment
	if !isPending || !hasLasted || s.State != ha.Started || !s.IsOnline(s.node) || !s.isListedAsStopped() {
		return ha.Wait{}
	}
	var silent []string
	for _, node := range slices.Sorted(maps.Keys(s.LRMs)) {
		if other := s.LRMs[node]; s.Online[node] && other.ListsGuests() && other.Answer.Echo != answer.Echo {
			silent = append(silent, node)
		}
	}
	if silent == nil {
		return ha.Wait{}
	}
	return ha.WaitCurrent.UntilEvent(silent...)
}

// offlineMove returns the wait for the move of a stopped guest. The start of that task changes nothing in the
// status of the LRM, so it may be over before it is published.
func (s service) offlineMove() ha.Wait {
	if !s.State.Moves() || s.mayRun() || s.lrm.State == ha.LRMWaitForAgentLock {
		return ha.Wait{}
	}
	if record := s.Manager.UnstartedOf(s.sid); record.Reassign { // no task runs, and the master gives up if the LRM does not yield
		return ha.WaitNextTry.UntilEpoch(record.Since + ha.YieldTimeout)
	}
	return ha.WaitTask.UntilEvent("move")
}

// staleFiles returns the wait of an online node for offline ones. Its LRM does not write while it waits, so
// the age of the status does not matter.
func (s *Snapshot) staleFiles(node string) ha.Wait {
	lrm := s.LRMs[node]
	if lrm == nil || !s.Online[node] {
		return ha.Wait{}
	}
	awaits := slices.DeleteFunc(slices.Clone(lrm.Answer.Awaits), func(other string) bool {
		online, member := s.Online[other]
		return online || !member
	})
	if len(awaits) == 0 {
		return ha.Wait{}
	}
	wait := ha.WaitCurrent.UntilAdminActs(awaits...)
	if lrm.Answer.Timed {
		wait = ha.WaitCurrent.UntilEvent(awaits...)
	}
	if lrm.NodeWait.For == ha.WaitCurrent {
		wait.Since, wait.Deadline = lrm.NodeWait.Since, lrm.NodeWait.Deadline
	}
	if wait.Deadline != 0 && s.Epoch().Sub(wait.Deadline) > lateAfter {
		return ha.Wait{} // an LRM that is active would have written by now
	}
	return wait
}

// suspension returns the wait for the end of a shutdown of the cluster, or of a disarm.
func (s service) suspension() ha.Wait {
	outage := s.Manager.Cluster()
	switch {
	case outage.GoingDown() && outage.AtBoot:
		return ha.WaitClusterOff.UntilEvent()
	case outage.GoingDown():
		return ha.WaitClusterOff.UntilAdminActs()
	case outage == nil && s.Manager.Disarm != nil && !s.State.DefersDisarm():
		return ha.WaitDisarmed.UntilAdminActs()
	}
	return ha.Wait{}
}

// absentLRM returns the wait for an LRM that carries out no commands although its node is online.
func (s service) absentLRM() ha.Wait {
	switch {
	case !s.isRecent(s.node, s.lrm.Timestamp), s.lrm.Mode == ha.ModeRestart:
		wait := ha.WaitLRM.UntilEvent(s.node)
		wait.Since = s.lrm.Timestamp
		return wait
	case s.lrm.Mode == ha.ModeShutdown:
		return ha.WaitShutdown.UntilEvent(s.node)
	}
	return ha.Wait{}
}

// MasterWait returns the wait for a master if there is none, or the reason why there can be none.
func (s *Snapshot) MasterWait() ha.Wait {
	m := s.Manager
	if wait := s.staleFiles(m.MasterNode); wait.Holds() { // that master has stepped down, however recent its status is
		return wait
	}
	if s.IsOnline(m.MasterNode) && s.isRecent(m.MasterNode, m.Timestamp) {
		return ha.Wait{}
	}
	for _, node := range slices.Sorted(maps.Keys(s.LRMs)) {
		if wait := s.staleFiles(node); wait.Holds() {
			return wait
		}
	}
	if s.MasterIsBlocked() {
		wait := ha.WaitConfigLock.UntilEvent()
		wait.Since = ha.Epoch(s.StuckLock.Since)
		return wait
	}
	wait := ha.WaitMaster.UntilEvent()
	locked := m.Timestamp
	if s.HasMaster() && !s.IsOnline(m.MasterNode) {
		locked = max(locked, s.StoreStarted)
	}
	if age := s.Epoch().Sub(locked); age >= -moment && age <= takeoverTime { // otherwise the files do not show when the lock expires
		wait = ha.WaitMaster.UntilEpoch(locked + takeoverTime)
	}
	if wait.Deadline != 0 && s.HasMaster() && !s.IsOnline(m.MasterNode) {
		wait.What = m.MasterNode
	}
	wait.Since = m.Timestamp
	return wait
}

// IsReplacingMaster reports whether the master is lost, and another CRM is expected to take over by itself.
func (s *Snapshot) IsReplacingMaster() bool {
	wait := s.MasterWait()
	return wait.For == ha.WaitMaster && wait.What != ""
}

// heldByMaster returns why a master that is alive does not let the service run.
func (s service) heldByMaster() ha.Wait {
	published, outage := s.Manager.WaitOf(s.sid), s.Manager.Cluster()
	switch {
	case s.Manager.AwaitsConfirmation(s.sid):
		wait := ha.WaitConfirmation.UntilAdminActs(s.node)
		wait.Since = published.Since
		return wait
	case outage != nil && outage.Phase == ha.ClusterWaiting:
		wait := ha.WaitClusterStart.UntilEpoch(outage.Since.Add(outage.Wait))
		wait.Since = outage.Since
		return wait
	case published.Holds() && published.For != ha.WaitStalled: // that one is over, see isStillStalled
		return published
	case s.State == ha.Error:
		return ha.WaitError.UntilAdminActs()
	case s.State == ha.Freeze:
		return ha.WaitFrozen.UntilEvent(s.node)
	// The rest is for a master that publishes no waits, or has not written since the node has left.
	case s.State == ha.Recovery:
		return ha.WaitRecoveryNode.UntilEvent()
	case s.State == ha.Fence, !s.IsOnline(s.node), s.Manager.NodeStatus[s.node] == ha.NodeFence:
		return cmp.Or(s.barrierBeforeFencing(), ha.WaitFencing.UntilEvent(s.node))
	}
	return ha.Wait{}
}

// barrierBeforeFencing returns the wait of a member at the sync barrier, if the master has not noticed that the node
// of the service is offline. That barrier stops the master too, however recent its status seems by the clock.
func (s service) barrierBeforeFencing() ha.Wait {
	if !s.Manager.TracksProtection() || s.Manager.NodeStatus[s.node] != ha.NodeOnline {
		return ha.Wait{}
	}
	for _, node := range slices.Sorted(maps.Keys(s.LRMs)) {
		if wait := s.LRM(node).NodeWait; s.Online[node] && wait.Holds() {
			return wait
		}
	}
	return ha.Wait{}
}
