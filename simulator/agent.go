package simulator

import (
	"fmt"

	"pveha/internal/ha"
	"pveha/lrm/action"
)

// actionSeconds is how long it takes to start, stop or move a guest.
const actionSeconds = 2

// agent manages the simulated guests of a node: "vm", "ct", and "fa", whose actions can
// be made to fail.
type agent struct{ *env }

var _ action.Agent = agent{}

// attempt counts the tries of an action that succeeds only after several.
type attempt struct {
	sid    ha.SID
	action string
}

// Handles reports whether it is a simulated type of service.
func (a agent) Handles(serviceType string) bool {
	return serviceType == "vm" || serviceType == "ct" || serviceType == "fa"
}

// Running reports whether the guest has a process on the node.
func (a agent) Running(sid ha.SID) (bool, error) { return a.node.hasProcess(sid), nil }

// Start starts the guest, unless it is locked or the start is set to fail.
func (a agent) Start(sid ha.SID, _ bool) error {
	if a.fails(sid, "start") {
		return nil
	}
	lock, err := a.cfs.lockOf(sid)
	if err != nil {
		return err
	}
	if lock != "" {
		a.logf(ha.LevelErr, "service '%s' locked (%s), unable to start!", sid, lock)
		return nil
	}
	if a.hw.imageLocked(sid) {
		a.logf(ha.LevelErr, "a paused QEMU on another node holds the disks of service '%s', unable to start!", sid)
		return nil
	}
	a.Sleep(actionSeconds)
	a.node.running[sid] = true
	a.node.started[sid] = a.now.Add(ha.Seconds(a.spent))
	return nil
}

// Shutdown stops the guest, unless it is locked or the stop is set to fail.
func (a agent) Shutdown(sid ha.SID, _ string) error {
	if sid.Type() == "fa" && behaviourOf(sid).cannotStop || a.failsOnDemand(sid, "stop") {
		return nil
	}
	lock, err := a.cfs.lockOf(sid)
	if err != nil && !a.node.hasProcess(sid) { // a running guest was only removed from the configuration
		return err
	}
	if lock != "" {
		a.logf(ha.LevelErr, "service '%s' locked (%s), unable to shutdown!", sid, lock)
		return nil
	}
	a.Sleep(actionSeconds)
	a.endLife(sid)
	return nil
}

// ShutdownCleanly implements [action.CleanStopper]. A guest whose stop is set to fail ignores the request.
func (a agent) ShutdownCleanly(sid ha.SID, timeout string) error { return a.Shutdown(sid, timeout) }

// Migrate moves the guest to another node. A container has to be stopped for it.
func (a agent) Migrate(sid ha.SID, target string, online bool, options ha.MigrateOptions) (moved bool, err error) {
	if a.fails(sid, "migrate") {
		return false, nil
	}
	if sid.Type() == "ct" && online && a.node.running[sid] {
		a.logf(ha.LevelWarning, "unable to live migrate running container, fallback to relocate")
		online = false
	}
	verb := "relocate"
	if online {
		verb = "migrate"
	}
	a.logf(ha.LevelInfo, "service %s - start %s to node '%s'", sid, verb, target)
	lock, err := a.cfs.lockOf(sid)
	if err != nil {
		return false, err
	}
	if lock != "" {
		a.logf(ha.LevelErr, "service '%s' locked (%s), unable to %s!", sid, lock, verb)
		return false, nil
	}
	for name, value := range options.All() {
		a.logf(ha.LevelInfo, "service %s migration - got option %s=%s", sid, name, value)
	}
	if to := a.hw.nodes[target]; to != nil && a.isWorker && !a.daemons.asPerl() && online && sid.Type() == "vm" && a.node.running[sid] {
		a.task = &transfer{sid: sid, from: a.node, to: to}
		return false, ha.ErrNoResult // the task gives the result
	}
	if !online && a.node.hasProcess(sid) {
		a.logf(ha.LevelInfo, "stopping service %s (relocate)", sid)
		if err := a.Shutdown(sid, ""); err != nil {
			return false, err
		}
		a.logf(ha.LevelInfo, "service status %s stopped", sid)
	} else {
		a.Sleep(actionSeconds)
	}
	if err := a.cfs.place(sid, a.node.name, target); err != nil {
		return false, err
	}
	a.logf(ha.LevelInfo, "service %s - end %s to node '%s'", sid, verb, target)
	delete(a.node.running, sid)
	return true, nil
}

// Halt stops the guest even if it is locked, unless the stop is set to fail.
func (a agent) Halt(sid ha.SID) error {
	if sid.Type() == "fa" && behaviourOf(sid).cannotStop || a.failsOnDemand(sid, "stop") {
		return nil
	}
	a.Sleep(actionSeconds)
	a.endLife(sid)
	return nil
}

// Look returns the actual state of the guest on the node.
func (a agent) Look(sid ha.SID) (ha.Guest, error) {
	g := a.cfs.guests[sid]
	if g == nil { // removed from the configuration, but the guest is still here
		return ha.Guest{Runs: a.node.hasProcess(sid), Here: a.node.hasProcess(sid)}, nil
	}
	return ha.Guest{Runs: a.node.hasProcess(sid), Here: g.Node == a.node.name, Lock: g.lock}, nil
}

func (a agent) logf(level ha.Level, format string, args ...any) {
	a.Log(ha.Entry{Level: level, Text: fmt.Sprintf(format, args...)})
}

// fails reports whether this try of an action is set to fail.
func (a agent) fails(sid ha.SID, action string) bool {
	if a.failsOnDemand(sid, action) {
		return true
	}
	if sid.Type() != "fa" {
		return false
	}
	b := behaviourOf(sid)
	key := attempt{sid, action}
	if b.onlyNode == 0 || a.node.name == fmt.Sprintf("node%d", b.onlyNode) {
		a.hw.attempts[key]++
		if b.failures[action] >= a.hw.attempts[key] {
			return true
		}
	}
	a.hw.attempts[key] = 0
	return false
}

// failsOnDemand reports whether a command has set this try to fail.
func (a agent) failsOnDemand(sid ha.SID, action string) bool {
	g := a.cfs.guests[sid]
	return g != nil && g.failsNow(action)
}

// behaviour is encoded in the digits of the name of an "fa" service. The first digit
// has no meaning. Then come the number of failing tries for start and for migrate,
// whether a stop fails, whether the guest exists, and the number of the only node on
// which actions fail (0: all).
type behaviour struct {
	failures   map[string]int
	cannotStop bool
	onlyNode   int
}

func behaviourOf(sid ha.SID) behaviour {
	digits := sid.Name()
	digit := func(i int) int {
		if i < len(digits) {
			return int(digits[i] - '0')
		}
		return 0
	}
	const leastDigits = 3
	if len(digits) < leastDigits {
		return behaviour{}
	}
	return behaviour{
		failures:   map[string]int{"start": digit(1), "migrate": digit(2)},
		cannotStop: digit(3) != 0,
		onlyNode:   digit(5),
	}
}
