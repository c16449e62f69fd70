package shutdown

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/order"
	"pveha/lrm/action"
	"pveha/lrm/internal/view"
)

// Timeouts and intervals of a node shutdown, in seconds.
const (
	// blockerLogInterval is the time between log messages that name the guests for which
	// the shutdown waits.
	blockerLogInterval = 30
	// moveTimeout is how long a shutdown waits without any guest leaving the node. It gives another node that has
	// just been rebooted time to return.
	moveTimeout = 300
	// quickMoveTimeout replaces moveTimeout on a node without VMs or containers. On etcd the default policy is
	// migrate, which must not hold up a reboot of the last node or of the whole cluster.
	quickMoveTimeout = 30
	// lockedStopDelay is how long a locked guest is left alone before it is stopped by
	// force. The task that has locked it ends with the node anyway.
	lockedStopDelay = 120
	// urgentLockedStopDelay replaces it after the agent lock was lost, so that the stop comes before the reset.
	urgentLockedStopDelay = 20
	// stopPause is the time between two attempts to stop a guest. stopTries is the number of forced attempts.
	stopPause = 5
	stopTries = 3
	// freezeTimeout is how long the LRM waits for the master to freeze stopped services.
	// Without that the master starts them on another node, or here again.
	freezeTimeout = 120
	// repairTime is how long a shutdown leaves the remains of an interrupted migration to the usual repair, which
	// may still resume the guest on its source.
	repairTime = 30
	// urgentStopTimeout is the timeout of a stop after the lock was lost. The watchdog
	// resets the node 60 seconds after its last update.
	urgentStopTimeout = "30"
)

// nodeShutdown is the state of a shutdown or reboot of the node.
type nodeShutdown struct {
	reboot     bool
	began      ha.Instant
	loggedAt   ha.Instant // when LogBlockers last logged
	progress   progress
	lockLost   bool       // StopWithoutLock was called
	stopsEnded ha.Instant // when all stops had ended; 0: not yet
	stops      map[ha.SID]*stop
	queue      order.Queue
	held       map[ha.SID]order.Verdict // stops that wait for another

	releasesFrozen bool       // see [Shutdown.ReleasesFrozen]
	arrivalsSince  ha.Instant // when only incoming migrations were left to wait for; 0: not yet
}

// stop tracks the attempts to stop one guest for the shutdown.
type stop struct {
	lock   string     // of the guest; "" for none
	since  ha.Instant // end of the first try
	forced int        // the number of forced attempts
	done   bool
}

// name returns the word for this shutdown in log messages.
func (d *nodeShutdown) name() string {
	if d.reboot {
		return "reboot"
	}
	return "shutdown"
}

// lockedDelay returns for how long a locked guest is left alone.
func (d *nodeShutdown) lockedDelay() ha.Seconds {
	if d.lockLost {
		return urgentLockedStopDelay
	}
	return lockedStopDelay
}

// HasStopped reports whether a worker has confirmed that a guest is stopped for this shutdown. A QEMU process that
// was started only for a backup may remain.
func (s *Shutdown) HasStopped(sid ha.SID) bool {
	return s.node != nil && s.node.stops[sid] != nil && s.node.stops[sid].done
}

// ReleasesFrozen reports whether the node goes down while HA is disarmed, and the shutdown policy lets other nodes take
// its frozen services once HA is armed.
func (s *Shutdown) ReleasesFrozen() bool { return s.node != nil && s.node.releasesFrozen }

// CleanMarker returns the clean-shutdown marker for the status. It is empty until all guests are stopped, and if
// the services are to stay on this node.
func (s *Shutdown) CleanMarker() ha.Farewell {
	switch {
	case s.node == nil || s.mode != ha.ModeShutdown:
		return ""
	case s.queue.Len() > 0 || s.Failed(): // a guest may still run
		return ""
	case s.node.reboot:
		return ha.FarewellReboot
	}
	return ha.FarewellOff
}

// beginNodeShutdown records that the node goes down.
func (s *Shutdown) beginNodeShutdown(reboot bool) {
	s.plans.ReadPlan()
	now := s.env.Monotonic()
	s.node = &nodeShutdown{reboot: reboot, began: now, loggedAt: now, stops: map[ha.SID]*stop{}}
	s.node.progress = progress{at: now, guests: len(s.ownServices())}
}

// RepairTimeOver reports whether the node has been going down for repairTime.
func (s *Shutdown) RepairTimeOver() bool {
	return s.node != nil && s.env.Monotonic().Sub(s.node.began) >= repairTime
}

// ownServices returns the services of this node that are not frozen or otherwise inactive.
func (s *Shutdown) ownServices() []ha.SID {
	var own []ha.SID
	for sid, entry := range s.round.LocalServices {
		if entry.Node == s.round.Node && entry.State.Active() {
			own = append(own, sid)
		}
	}
	slices.Sort(own)
	return own
}

// HandleStopOutcome handles the outcome of a stop that the LRM has issued itself. During a node shutdown it retries
// a failed stop, eventually by force.
func (s *Shutdown) HandleStopOutcome(cmd action.Command, out action.Outcome) {
	if s.node == nil {
		if out.Code != ha.ExitSuccess {
			s.failedStops++
		}
		return
	}
	now := s.env.Monotonic()
	try := s.node.stops[cmd.SID]
	if try == nil {
		try = &stop{since: now}
		s.node.stops[cmd.SID] = try
	}
	try.done, try.lock = out.Code == ha.ExitSuccess, out.Lock
	if try.done {
		return
	}
	later := out.Unknown() || out.Code == ha.ExitTryAgain
	if !later || now.Sub(try.since) >= s.node.lockedDelay() {
		if try.forced == stopTries {
			s.round.Logf(ha.LevelErr, cmd.SID, "service '%s' cannot be stopped: the watchdog of this node stays open", cmd.SID)
			s.failedStops++
			return
		}
		try.forced++
		cmd.Force = true
	}
	cmd.Lock = out.Lock
	s.queue.AddLater(cmd, now+stopPause)
}

// TickMoveTimeout records the progress of the migrations during a node shutdown. It reports whether guests remain
// and none has left for moveTimeout.
func (s *Shutdown) TickMoveTimeout() bool {
	if s.node == nil {
		return false
	}
	idle := s.noteProgress()
	return len(s.ownServices()) > 0 && idle >= s.moveTimeout()
}

func (s *Shutdown) moveTimeout() ha.Seconds {
	if slices.ContainsFunc(s.ownServices(), func(sid ha.SID) bool { return sid.Type() == "vm" || sid.Type() == "ct" }) {
		return moveTimeout
	}
	return quickMoveTimeout
}

// StopRemaining stops the guests that could not be moved. The master then handles them as
// without maintenance: those of a node that reboots stay on it.
func (s *Shutdown) StopRemaining() {
	for _, sid := range s.ownServices() {
		s.round.Logf(ha.LevelWarning, sid, "service '%s' found no other node for %s, stopping it here", sid, view.Duration(s.moveTimeout()))
	}
	s.stopAll()
}

// stopAll stops all guests of this node, regardless of the shutdown policy.
func (s *Shutdown) stopAll() {
	s.queueStops()
	if s.mode != ha.ModeMaintenance {
		return
	}
	s.mode = ha.ModeShutdown
	if s.node.reboot {
		s.mode = ha.ModeRestart
	}
}

// StopWithoutLock stops the guests of a node that goes down and has lost its lock. That needs no quorum, and
// is better for the guests than a reset by the watchdog. Only the first call has an effect.
func (s *Shutdown) StopWithoutLock() {
	if s.node.lockLost {
		return
	}
	s.node.lockLost = true
	s.round.Logf(ha.LevelWarning, "", "the node goes down and has lost its lock, stopping all services here")
	s.stopAll()
	s.queue.ExpediteStops(urgentStopTimeout, s.HasStopped)
}

// HoldBackStops removes the stops from due that must wait for other guests of this node, according to the stop
// order. After the lock is lost nothing waits, because the watchdog is about to expire.
func (s *Shutdown) HoldBackStops(due []action.Command) []action.Command {
	d, plan := s.node, s.plans.Plan()
	if d == nil || d.lockLost || len(plan.SIDs()) == 0 {
		return due
	}
	var want []ha.SID
	for _, cmd := range due {
		if cmd.UID == "" && d.stops[cmd.SID] == nil {
			want = append(want, cmd.SID)
		}
	}
	verdicts := d.queue.Decide(plan, order.Down, s.env.Monotonic(), want, func(sid ha.SID) ha.Stage {
		switch j, queued := s.queue.Job(sid); {
		case !queued || !j.Stops():
			return ""
		case d.held[sid].For != "":
			return ha.StageWaiting
		}
		return ha.StageStopping
	})
	maps.DeleteFunc(verdicts, func(_ ha.SID, v order.Verdict) bool { return v.For == "" })
	d.held = verdicts
	return slices.DeleteFunc(due, func(cmd action.Command) bool { return verdicts[cmd.SID].For != "" })
}

// TickFreezeTimeout reports whether a node shutdown has waited freezeTimeout for the master to freeze the stopped
// services. The first call starts the timer.
func (s *Shutdown) TickFreezeTimeout() bool {
	d, now := s.node, s.env.Monotonic()
	if d == nil {
		return false
	}
	if d.stopsEnded == 0 {
		d.stopsEnded = now
	}
	return now.Sub(d.stopsEnded) >= freezeTimeout
}
