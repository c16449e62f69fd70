package doctor

import (
	"os"
	"time"

	"pveha/node/crashlog"
	"pveha/watchdogmux/succession"
	"pveha/watchdogmux/wdclient"
)

// How long a crash, a series of crashes, and a series of failed rounds is reported.
const (
	crashAge        = 24 * time.Hour
	crashLoopAge    = 10 * time.Minute
	failedRoundsAge = 10 * time.Minute
)

// readDefects needs the units.
func (m *Machine) readDefects(l *localFacts) {
	l.defects = map[string]crashlog.State{}
	for _, role := range []succession.Role{succession.CRM, succession.LRM} {
		name := role.Program()
		if _, err := os.Stat(role.Marker(m.Root + wdclient.DefaultPath)); err == nil && l.units[name].isDown() {
			l.unattended = append(l.unattended, name)
		}
		state, _, err := crashlog.StateFileOf(m.Root+crashlog.RunDir, name).Read()
		l.ask("whether "+name+" has crashed", err)
		isRestarting := l.units[name].Active == "activating"
		if state.PID == l.units[name].PID || isRestarting { // otherwise it is down, or a daemon that keeps no such file has replaced it
			l.defects[name] = state
		}
	}
}

const unattendedCheck = "watchdog-unattended"

func (u Unit) isDown() bool { return u.Active == "failed" || u.Active == "inactive" }

func unattendedWatchdogs(x *checkRun) {
	for _, name := range x.local.unattended {
		x.addFinding("%s has died with an open watchdog and does not run, so this node is about to be reset", name).onNodes(x.Node).
			withAdvice("Run 'systemctl start " + name + "' at once. It can be stopped safely when it runs again")
	}
}

func crashedDaemons(x *checkRun) {
	for _, name := range sorted(x.local.defects) {
		state := x.local.defects[name]
		if state.CountSince(x.Now.Add(-crashAge)) == 0 {
			continue
		}
		last := state.Crashes[len(state.Crashes)-1]
		x.addFinding("%s crashed on this node %s ago: %s", name, span(max(0, x.Now.Unix()-last.Time.Unix())), last).onNodes(x.Node).
			withAdvice("See 'journalctl -u " + name + "', and report a stack trace as a bug. A restart of the daemon clears this warning")
	}
}

func crashLoops(x *checkRun) {
	for _, name := range sorted(x.local.defects) {
		state := x.local.defects[name]
		if crashes := state.CountSince(x.Now.Add(-crashLoopAge)); crashes >= crashlog.RepeatedCrashes {
			x.addFinding("%s keeps crashing on this node: %d times within ten minutes", name, crashes).onNodes(x.Node).
				withAdvice("Undo the last change of the configuration, and report the stack trace in 'journalctl -u " + name + "' as a bug")
		}
	}
}

func failedParts(x *checkRun) {
	for _, name := range sorted(x.local.defects) {
		state := x.local.defects[name]
		advice := "See 'journalctl -u " + name + "', then run 'systemctl restart " + name + "'"
		if state.Reduced {
			x.addFinding("%s has failed repeatedly on this node, and runs without its optional parts, such as policies and health checks", name).
				onNodes(x.Node).withAdvice(advice)
		}
		for _, failure := range state.Failures {
			x.addFinding("%s", failure).onNodes(x.Node).withAdvice(advice)
		}
	}
}

func failingRounds(x *checkRun) {
	for _, name := range sorted(x.local.defects) {
		if x.Now.Sub(x.local.defects[name].RoundsFailed) < failedRoundsAge {
			x.addFinding("a defect has repeatedly ended the rounds of %s on this node", name).onNodes(x.Node).
				withAdvice("Undo the last change of the configuration, and report the stack trace in 'journalctl -u " + name + "' as a bug")
		}
	}
}
