package perllrm

import (
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/internal/history"
)

// RequestShutdown makes the daemon end. Without services it ends at once. Otherwise that
// depends on whether the node goes down, and on the shutdown policy. Only the first call
// has an effect.
func (l *LRM) RequestShutdown() {
	if l.stopping {
		return
	}
	clear(l.logged) // this is not a part of a round
	l.failedStops = 0
	if l.services == nil {
		l.readManager() // there was no round yet
	}
	if l.mode == ha.ModeDisarm {
		l.beginStopDisarmed()
	} else {
		l.beginStop()
	}
}

// beginStopDisarmed makes the LRM end while the stack is disarmed. It has no lock and no
// watchdog, or is about to release them. It does not announce a restart. That would only
// make the next LRM wait for the master to freeze services that are frozen already.
func (l *LRM) beginStopDisarmed() {
	l.log(ha.LevelInfo, "", "got shutdown request while HA stack is disarmed - safely exiting")
	l.stopping = true
	if !l.cfg.native() || l.frozenServices() == 0 {
		return
	}
	if shutdown, reboot := l.nodeShutdown(); shutdown {
		l.beginNodeShutdown(reboot)
		l.log(ha.LevelInfo, "", "the node goes down, stopping frozen services first")
		l.queueStops()
	}
}

// beginStop decides how the LRM ends, and tells the master.
func (l *LRM) beginStop() {
	shutdown, reboot := l.nodeShutdown()
	policy := l.shutdownPolicy()
	if shutdown {
		l.log(ha.LevelInfo, "", "got shutdown request with shutdown policy '%s'", policy)
		l.cfg.Record.Record(history.Event{Kind: history.KindShutdown, Shutdown: &history.Shutdown{Reboot: reboot, Policy: policy}})
	}
	plan := l.shutdownMode(policy, reboot)
	if shutdown {
		l.beginNodeShutdown(reboot)
	}
	if shutdown && plan != ha.ModeMaintenance {
		// The services must stop before the node does, whatever the master does with them.
		l.queueStops()
	}
	switch {
	case shutdown:
		l.announceShutdown(policy, plan, reboot)
	case l.mode == ha.ModeMaintenance:
		l.log(ha.LevelInfo, "", "Restarting LRM in maintenance mode may be delayed until all services are moved")
	default:
		l.log(ha.LevelInfo, "", "restart LRM, freeze all services")
		l.mode = ha.ModeRestart
	}
	l.stopping = true
	if !l.publish() {
		l.log(ha.LevelErr, "", "unable to update lrm status file - not quorate?")
	}
}

func (l *LRM) nodeShutdown() (shutdown, reboot bool) {
	shutdown, reboot, err := l.env.NodeShutdown()
	if err != nil {
		// A restart freezes the services, which is safe in both cases.
		l.log(ha.LevelErr, "", "unable to find out whether the node shuts down, assuming a restart of the daemon: %v", err)
		return false, false
	}
	return shutdown, reboot
}

func (l *LRM) shutdownPolicy() ha.ShutdownPolicy {
	policy, err := l.env.ShutdownPolicy()
	if err != nil {
		l.log(ha.LevelErr, "", "unable to get HA settings from datacenter.cfg - %v", err)
		return ha.PolicyConditional
	}
	return policy
}

// shutdownMode returns the mode of the LRM while the node goes down.
func (l *LRM) shutdownMode(policy ha.ShutdownPolicy, reboot bool) ha.LRMMode {
	switch policy {
	case ha.PolicyFreeze:
		return ha.ModeRestart
	case ha.PolicyFailover:
		return ha.ModeShutdown
	case ha.PolicyMigrate:
		return ha.ModeMaintenance
	case ha.PolicyConditional:
	default:
		l.log(ha.LevelErr, "", "unknown shutdown policy '%s', fall back to conditional", policy)
	}
	if reboot {
		return ha.ModeRestart
	}
	return ha.ModeShutdown
}

// queueStops queues a stop of every service of this node. If an order of a service is
// running, the stop follows it.
func (l *LRM) queueStops() {
	for sid, s := range l.services {
		if s.Node != l.env.NodeName() {
			continue
		}
		if j := l.orders.queue[sid]; j != nil && j.running {
			j.thenStop = true
			continue
		}
		l.enqueue(ownStop(sid))
	}
}

// stopArrived queues a stop of every guest that has been moved here since the node began to
// go down. It reports whether there are any.
func (l *LRM) stopArrived() bool {
	suspects := l.guests(true)
	guests := processes(l.env, func(sid ha.SID) bool {
		if !slices.Contains(suspects, sid) {
			return false
		}
		alive, known := l.env.GuestAlive(sid)
		return alive && known || !l.shutdown.hasStopped(sid)
	}, func() []ha.SID { return slices.Clone(suspects) })
	for _, sid := range guests {
		l.enqueue(ownStop(sid))
	}
	return len(guests) > 0
}

// hasStops reports whether a service is still to be stopped.
func (l *LRM) hasStops() bool {
	for _, j := range l.orders.queue {
		if j.thenStop || j.order.UID == "" {
			return true
		}
	}
	return false
}

// ownStop returns a stop that the LRM orders itself.
func ownStop(sid ha.SID) Order { return Order{SID: sid, State: ha.RequestStop} }

func (l *LRM) announceShutdown(policy ha.ShutdownPolicy, plan ha.LRMMode, reboot bool) {
	what := "shutdown"
	if reboot {
		what = "reboot"
	}
	manual := l.mode == ha.ModeMaintenance
	var text string
	switch {
	case manual && plan == ha.ModeMaintenance:
		text = what + " LRM, ignore maintenance policy, already in maintenance mode"
	case manual:
		text = fmt.Sprintf("%s LRM, ignore %s policy as manual maintenance mode is enabled", what, policy)
	case plan == ha.ModeMaintenance:
		text = what + " LRM, doing maintenance, removing this node from active list"
	case plan == ha.ModeRestart:
		text = what + " LRM, stop and freeze all services"
	default:
		text = "shutdown LRM, stop all services"
	}
	l.log(ha.LevelInfo, "", "%s", text)
	if !manual {
		l.mode = plan
	}
}

// endWithoutLock ends an LRM that waits for its lock. If the watchdog protects guests and
// the node goes down, it stops them first. If only the LRM ends, it first waits for the
// lock, so that the master can freeze these guests.
func (l *LRM) endWithoutLock() (alive bool, err error) {
	if alive, err = l.finishStops(); alive || err != nil || !l.lock.Armed() {
		return alive, err
	}
	if l.failedStops > 0 {
		return false, nil // with the watchdog open, as guests may still run
	}
	if l.shutdown == nil && len(l.guests(true)) == 0 || l.shutdown != nil && !l.stopArrived() {
		if closed, err := l.closeWatchdog(); closed {
			return false, err
		}
	}
	l.endRound()
	return true, nil
}

// guests returns the managed guests that run here. With unknown it includes those of which
// that is not known.
func (l *LRM) guests(unknown bool) []ha.SID {
	var here []ha.SID
	for _, sid := range slices.Sorted(maps.Keys(l.services)) {
		s := l.services[sid]
		if s.Node != l.env.NodeName() && s.Target != l.env.NodeName() {
			continue
		}
		if alive, known := l.env.GuestAlive(sid); known && alive || !known && unknown {
			here = append(here, sid)
		}
	}
	return here
}
