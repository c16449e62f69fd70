package perllrm

import (
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/order"
)

// Times of a node that goes down, in seconds.
const (
	// blockerLogInterval is the time between log messages that name the guests for which
	// the shutdown waits.
	blockerLogInterval = 30
	// moveTimeout is how long a node in maintenance waits while no guest leaves it. Another
	// node that was just rebooted can return in this time.
	moveTimeout = 300
	// lockedStopDelay is how long a locked guest is left alone before it is stopped by
	// force. The task that has locked it ends with the node anyway.
	lockedStopDelay = 120
	// stopPause is the time between two tries to stop a guest. stopTries is the number of
	// tries by force.
	stopPause = 5
	stopTries = 3
	// freezeTimeout is how long the LRM waits for the master to freeze stopped services.
	// Without that the master starts them on another node, or here again.
	freezeTimeout = 120
	// urgentStopTimeout is the timeout of a stop after the lock was lost. The watchdog
	// resets the node 60 seconds after its last update.
	urgentStopTimeout = "30"
)

// nodeShutdown is the state of a shutdown or reboot of the node.
type nodeShutdown struct {
	reboot     bool
	loggedAt   ha.Epoch // last log message of logBlockers
	lastMove   ha.Epoch // when a guest last left, or a job last ran
	guests     int      // that were still here then
	lockLost   bool     // so all guests are stopped here
	stopsEnded ha.Epoch // when all stops had ended; 0: not yet
	stops      map[ha.SID]*stop
	queue      order.Queue
	held       map[ha.SID]order.Verdict // stops that wait for another
}

// stop is a stop of a guest that the LRM has ordered itself.
type stop struct {
	lock   string   // of the guest; "" for none
	since  ha.Epoch // end of the first try
	forced int      // tries by force
	done   bool
}

// hasStopped reports whether a worker has found a guest stopped for this shutdown. A QEMU that was made for
// a backup may be left.
func (d *nodeShutdown) hasStopped(sid ha.SID) bool {
	return d != nil && d.stops[sid] != nil && d.stops[sid].done
}

// farewell returns how the node goes down.
func (d *nodeShutdown) farewell() ha.Farewell {
	switch {
	case d == nil:
		return ""
	case d.reboot:
		return ha.FarewellReboot
	}
	return ha.FarewellOff
}

// beginNodeShutdown records that the node goes down. The Perl stack does not wait for
// guests then.
func (l *LRM) beginNodeShutdown(reboot bool) {
	if !l.cfg.native() {
		return
	}
	l.readPlan()
	now := l.env.Monotonic()
	l.shutdown = &nodeShutdown{reboot: reboot, loggedAt: now, lastMove: now, guests: len(l.ownServices()), stops: map[ha.SID]*stop{}}
}

// ownServices returns the services of this node that are not frozen or otherwise inactive.
func (l *LRM) ownServices() []ha.SID {
	var own []ha.SID
	for sid, s := range l.services {
		if s.Node == l.env.NodeName() && isActive(s) {
			own = append(own, sid)
		}
	}
	slices.Sort(own)
	return own
}

// isActive reports whether a service counts as active, see [ha.CountActiveServices].
func isActive(s *ha.ServiceStatus) bool {
	return ha.CountActiveServices(map[ha.SID]*ha.ServiceStatus{"": s}, s.Node) > 0
}

// stopEnded handles the outcome of a stop that the LRM has ordered itself. If the node goes
// down, it tries a failed stop again, at last by force.
func (l *LRM) stopEnded(o Order, out Outcome) {
	if l.shutdown == nil {
		if out.Code != ha.ExitSuccess {
			l.failedStops++
		}
		return
	}
	now := l.env.Monotonic()
	s := l.shutdown.stops[o.SID]
	if s == nil {
		s = &stop{since: now}
		l.shutdown.stops[o.SID] = s
	}
	s.done, s.lock = out.Code == ha.ExitSuccess, out.Lock
	if s.done {
		return
	}
	later := out.Unknown() || out.Code == ha.ExitTryAgain
	if !later || now-s.since >= lockedStopDelay {
		if s.forced == stopTries {
			l.log(ha.LevelErr, o.SID, "service '%s' cannot be stopped: the watchdog of this node stays open", o.SID)
			l.failedStops++
			return
		}
		s.forced++
		o.Force = true
	}
	o.Lock = out.Lock
	l.enqueue(o)
	l.orders.queue[o.SID].notBefore = now + stopPause
}

// moveTimedOut reports whether guests are still here and none has left for moveTimeout.
func (l *LRM) moveTimedOut() bool {
	d, now := l.shutdown, l.env.Monotonic()
	guests := len(l.ownServices())
	if guests < d.guests || l.runningJobs() > 0 {
		d.lastMove = now
	}
	d.guests = guests
	return guests > 0 && now-d.lastMove >= moveTimeout
}

// stopRemaining stops the guests that could not be moved. The master then handles them as
// without maintenance: those of a node that reboots stay on it.
func (l *LRM) stopRemaining() {
	for _, sid := range l.ownServices() {
		l.log(ha.LevelWarning, sid, "service '%s' found no other node for %s, stopping it here", sid, formatSeconds(moveTimeout))
	}
	l.stopAll()
	l.enter(ha.LRMActive)
}

// stopAll stops all guests of this node, regardless of the shutdown policy.
func (l *LRM) stopAll() {
	l.queueStops()
	if l.mode != ha.ModeMaintenance {
		return
	}
	l.mode = ha.ModeShutdown
	if l.shutdown.reboot {
		l.mode = ha.ModeRestart
	}
}

// shutDownAfterLoss stops the guests of a node that goes down and has lost its lock. That
// needs no quorum, and is better for the guests than a reset by the watchdog. It returns
// false when no guest runs any more.
func (l *LRM) shutDownAfterLoss() (alive bool, err error) {
	if d := l.shutdown; !d.lockLost {
		d.lockLost = true
		l.log(ha.LevelWarning, "", "the node goes down and has lost its lock, stopping all services here")
		l.stopAll()
		for sid, j := range l.orders.queue {
			if s := d.stops[sid]; j.order.UID == "" && !j.running && s != nil && s.done {
				delete(l.orders.queue, sid)
			} else if j.order.UID == "" && !j.running {
				j.order.Timeout = urgentStopTimeout
			}
		}
	}
	working, err := l.runOrders()
	if err != nil {
		l.complain(ha.LevelErr, "", "got unexpected error - %v", err)
	}
	if err == nil && working == 0 && l.failedStops == 0 && !l.stopArrived() {
		if closed, err := l.closeWatchdog(); closed {
			return false, err
		}
	}
	l.endRound()
	return true, nil
}

// freezeTimedOut reports whether the master has not frozen the stopped services for
// freezeTimeout.
func (l *LRM) freezeTimedOut() bool {
	d, now := l.shutdown, l.env.Monotonic()
	if d == nil {
		return false
	}
	if d.stopsEnded == 0 {
		d.stopsEnded = now
	}
	return now-d.stopsEnded >= freezeTimeout
}

// logBlockers logs for which guests the shutdown waits, and why.
func (l *LRM) logBlockers() {
	d := l.shutdown
	if d == nil || l.env.Monotonic()-d.loggedAt < blockerLogInterval {
		return
	}
	d.loggedAt = l.env.Monotonic()
	what := "shutdown"
	if d.reboot {
		what = "reboot"
	}
	reasons := map[ha.SID]string{}
	for _, sid := range l.ownServices() {
		reasons[sid] = l.blockedBy(sid)
	}
	for sid := range l.orders.queue {
		reasons[sid] = l.blockedBy(sid)
	}
	for _, sid := range slices.Sorted(maps.Keys(reasons)) {
		l.log(ha.LevelWarning, sid, "%s waits for service '%s': %s", what, sid, reasons[sid])
	}
}

// blockedBy returns why the shutdown waits for a guest.
func (l *LRM) blockedBy(sid ha.SID) string {
	d, now, j := l.shutdown, l.env.Monotonic(), l.orders.queue[sid]
	s := d.stops[sid]
	switch {
	case j != nil && j.running && j.order.Target != "":
		return "it is moving to node " + j.order.Target
	case j != nil && j.order.UID != "":
		return fmt.Sprintf("an order has not ended (%s)", j.order.State)
	case d.held[sid].For != "":
		return fmt.Sprintf("it stops after %s", d.held[sid].For)
	case j != nil && s != nil && s.lock != "":
		return fmt.Sprintf("it is locked (%s), and is stopped all the same in %s", s.lock, formatSeconds(max(s.since+lockedStopDelay-now, 0)))
	case j != nil:
		return "it has not stopped yet"
	case l.mode == ha.ModeMaintenance:
		return fmt.Sprintf("no other node can take it so far, it is stopped here in %s (see ha-manager explain %s)",
			formatSeconds(max(d.lastMove+moveTimeout-now, 0)), sid)
	default:
		return "it is stopped, and the master has not taken note of that yet"
	}
}
