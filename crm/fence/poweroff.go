package fence

import "pveha/internal/ha"

// deviceRetryPause is the time, in seconds, after which devices that have failed in every try are used again. It
// applies only where no lock can take their place.
const deviceRetryPause = 300

// tryDevices begins the part of an attempt that uses the node's fence devices.
func (a *Attempt) tryDevices() Action {
	readiness := a.detector.checkDevices(a.suspect, a.observed.At)
	if readiness == devicesMayBeQueried {
		return a.enter(queryingPower, QueryPower)
	}
	return a.useDevices(readiness)
}

func (a *Attempt) stepDevices() Action {
	ok := a.observed.OK
	switch {
	case a.state == queryingPower && ok:
		return a.useDevices(devicesDue)
	case a.state == queryingPower:
		return a.useDevices(devicesDelayed)
	case a.state == checkingOffline && ok:
		return a.finish(Confirmed)
	case a.state == checkingOffline:
		return a.finish(Pending)
	case a.state == announcingPowerOff && ok:
		return a.enter(poweringOff, PowerOff)
	case a.state == announcingPowerOff:
		return a.afterDevices(Pending)
	case a.state == poweringOff:
		return a.afterDevices(a.observed.Devices.Outcome)
	}
	return a.afterDevices(Failed) // devices that must not be used count as failed
}

// useDevices is the only way to a power-off. It runs before each step of the fence agents, so they stop as soon
// as a condition no longer holds.
func (a *Attempt) useDevices(readiness deviceReadiness) Action {
	if a.goal == GoalPowerOff {
		if readiness == devicesDelayed {
			return a.finish(Pending)
		}
		if a.term.devicesPaused(a.suspect.Node, a.observed.At) {
			return a.finish(Failed)
		}
	}
	allowed := readiness == devicesDue && !a.detector.checkInhibit(a.suspect, a.observed.At)
	masterFences := a.goal == GoalPowerOff || a.goal == GoalAgentLock
	switch {
	case !allowed && masterFences:
		return a.enter(stoppingDevices, StopDevices)
	case !allowed:
		return a.finish(Pending)
	case a.goal == GoalLost:
		return a.enter(checkingOffline, CheckOffline)
	case a.goal == goalAbsentOff:
		return a.enter(lockingForPowerOff, TakeTakeoverLock)
	case masterFences && !a.observed.Devices.Running:
		// The announcement also shows that this node is still the master, and has quorum.
		return a.enter(announcingPowerOff, Announce)
	}
	return a.enter(poweringOff, PowerOff)
}

// afterDevices continues towards the goal with what the devices have achieved.
func (a *Attempt) afterDevices(outcome Outcome) Action {
	switch a.goal {
	case GoalAgentLock:
		return a.chooseMethods(outcome)
	case GoalPowerOff:
		return a.concludePowerOff(outcome)
	case goalAbsentOff:
		return a.concludeAbsentOff(outcome)
	case goalManagerLock:
		if outcome == Confirmed {
			return a.lockForTakeover()
		}
	case GoalLost:
	}
	return a.finish(Pending)
}

// concludePowerOff decides whether the devices alone confirm that a node is off.
//
// With "fencing: both" the administrator does not trust a device on its own. One that is wired to the wrong
// outlet would report "off" from the start, so it counts only if it was seen to change from "on" to "off".
func (a *Attempt) concludePowerOff(outcome Outcome) Action {
	node := a.suspect.Node
	devices := a.observed.Devices
	distrusted := outcome == Confirmed && a.suspect.Plan.NeedsBoth() && !devices.FoundOn
	if distrusted {
		a.detector.logf(ha.LevelNotice, node, "fencing: with 'fencing: both', it is not enough that a device finds node '%s' already off", node)
	}
	if distrusted || devices.Exhausted {
		a.term.retryAt[node] = a.observed.At + deviceRetryPause
		return a.finish(Failed)
	}
	a.term.poweringOff[node] = devices.Running
	if outcome == Confirmed {
		return a.confirm(ByDevice)
	}
	return a.finish(outcome)
}
