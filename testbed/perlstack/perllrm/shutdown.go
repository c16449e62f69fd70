package perllrm

import (
	"fmt"

	"pveha/internal/ha"
)

// RequestShutdown makes the daemon end. Without services it ends at once. Otherwise that depends on whether
// the node goes down, and on the shutdown policy. Only the first call has an effect.
func (l *LRM) RequestShutdown() {
	if l.stopping {
		return
	}
	clear(l.round.logged) // this is not a part of a round
	l.queue.failedStops = 0
	if l.master.services == nil {
		l.readManager() // there was no round yet
	}
	if l.mode == ha.ModeDisarm {
		l.round.log(ha.LevelInfo, "got shutdown request while HA stack is disarmed - safely exiting")
		l.stopping = true
		return
	}
	l.beginStop()
}

// beginStop decides how the LRM ends, and tells the master.
func (l *LRM) beginStop() {
	shutdown, reboot, err := l.env.NodeShutdown()
	if err != nil {
		l.round.log(ha.LevelErr, "unable to find out whether the node shuts down, assuming a restart of the daemon: %v", err)
		shutdown, reboot = false, false
	}
	policy, err := l.env.ShutdownPolicy()
	if err != nil {
		l.round.log(ha.LevelErr, "unable to get HA settings from datacenter.cfg - %v", err)
		policy = ha.PolicyConditional
	}
	if shutdown {
		l.round.log(ha.LevelInfo, "got shutdown request with shutdown policy '%s'", policy)
	}
	switch plan := l.shutdownMode(policy, reboot); {
	case shutdown:
		if plan != ha.ModeMaintenance {
			l.queue.stopAll() // whatever the master does with the services
		}
		l.announceShutdown(policy, plan, reboot)
	case l.mode == ha.ModeMaintenance:
		l.round.log(ha.LevelInfo, "Restarting LRM in maintenance mode may be delayed until all services are moved")
	default:
		l.round.log(ha.LevelInfo, "restart LRM, freeze all services")
		l.mode = ha.ModeRestart
	}
	l.stopping = true
	if !l.publish() {
		l.round.log(ha.LevelErr, "unable to update lrm status file - not quorate?")
	}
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
		l.round.log(ha.LevelErr, "unknown shutdown policy '%s', fall back to conditional", policy)
	}
	if reboot {
		return ha.ModeRestart
	}
	return ha.ModeShutdown
}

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
	l.round.log(ha.LevelInfo, "%s", text)
	if !manual {
		l.mode = plan
	}
}

// finishActive ends an active LRM: for a restart once the master has frozen all services, for a shutdown once
// all guests are stopped. If a stop has failed, the guest may still run, so lock and watchdog are kept.
func (l *LRM) finishActive() (done bool, err error) {
	if l.mode == ha.ModeMaintenance || l.mode == ha.ModeDisarm {
		return false, nil // the next round moves the services first, or releases the lock
	}
	switch working, err := l.queue.run(); {
	case err != nil || working > 0 || l.mode == ha.ModeRestart && l.master.active() > 0:
		return false, err
	case l.mode != ha.ModeRestart && l.queue.failedStops > 0:
		return true, nil
	}
	return true, l.closeAndRelease()
}

// finishStops ends an LRM without a lock once all guests are stopped.
func (l *LRM) finishStops() (done bool) {
	if l.queue.hasStops() {
		if _, err := l.queue.run(); err != nil {
			l.round.complain("got unexpected error - %v", err)
		}
	}
	return !l.queue.hasStops()
}
