package doctor

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/wdconfig"
)

func refusedTimeouts(x *checkRun) {
	_, err := x.watchdog.settings.Timeouts()
	if err = cmp.Or(x.watchdog.settingsErr, err); err != nil {
		x.addFindingAt(wdconfig.File, 0, "%v", err)
	}
}

// tokenTimeout checks the timeouts of this node. While corosync drops a failed node, no
// other can refresh its lock. The daemons lengthen their timeouts for that, up to a limit.
func tokenTimeout(x *checkRun) {
	settings := x.watchdog.settings
	t, _ := settings.Timeouts() // see refusedTimeouts
	hang := x.fencing.Corosync.Hang(len(x.Nodes))
	var used ha.Timeouts
	if lrm := x.LRMs[x.Node]; lrm != nil {
		used = lrm.PublishedTimeouts()
	}
	t.Device = cmp.Or(used.Device, t.Device) // the driver may take longer than is set
	switch fitted := t.Fit(hang).FitGrace(hang); {
	case !fitted.Outlasts(hang):
		x.addFindingAt(wdconfig.File, 0, "even a client timeout of %d s is too short: writes can hang for %.0f s when other nodes fail,"+
			" which can reset this one. {Shorten the token timeout of corosync|Raise WATCHDOG_CLIENT_TIMEOUT}", fitted.Client, hang.Seconds())
	case used != (ha.Timeouts{}) && !used.Fit(hang).Outlasts(hang):
		x.addFindingAt(wdconfig.File, 0, "the grace period of %d s has become too short: writes can hang for %.0f s when other nodes fail,"+
			" which can reset this one. Run 'systemctl restart pve-ha-lrm' to lengthen it", used.Grace, hang.Seconds())
	case fitted.Grace > t.Grace:
		x.addFindingAt(wdconfig.File, 0, "the grace period of %d s is too short, and %d s apply: writes can hang for %.0f s when other nodes fail."+
			" Use the default timeouts, or shorten the token timeout of {corosync}", t.Grace, fitted.Grace, hang.Seconds())
	case fitted.Client > t.Client && settings[wdconfig.ClientTimeout] != "":
		x.addFindingAt(wdconfig.File, 0, "the client timeout of %d s is too short, and %d s apply: writes can hang for %.0f s when other nodes fail."+
			" Raise it{, or shorten the token timeout of corosync|}", t.Client, fitted.Client, hang.Seconds())
	}
}

// resetByHang returns the online nodes whose published timeouts are too short if writes hang for so long.
func (f *Facts) resetByHang(hang time.Duration) []string {
	longest := f.fencing.Corosync.Hang(len(f.Nodes)) // the daemons adapt their timeouts to it
	return f.nodesWith(func(lrm *ha.LRMStatus) bool {
		if lrm.Daemons() == "" {
			return !ha.PerlTimeouts.Outlasts(hang)
		}
		return lrm.PublishedTimeouts() != (ha.Timeouts{}) && !lrm.PublishedTimeouts().Fit(longest).Outlasts(hang)
	})
}

// survivedOutage returns the outage that some nodes survive, in words. Without published timeouts, that is about a minute.
func (f *Facts) survivedOutage(nodes []string) string {
	const minute = 60
	shortest := ha.Seconds(minute)
	for _, node := range nodes {
		shortest = min(shortest, cmp.Or(f.LRM(node).PublishedTimeouts(), ha.DefaultTimeouts).LongestHang())
	}
	if shortest == minute {
		return "a minute"
	}
	return "more than " + ha.Span(shortest)
}

// tokenTimeoutElsewhere is tokenTimeout for the other nodes, by what they have published.
func tokenTimeoutElsewhere(x *checkRun) {
	hang := x.fencing.Corosync.Hang(len(x.Nodes))
	nodes := slices.DeleteFunc(x.resetByHang(hang), func(node string) bool { return node == x.Node && x.LRM(node).Daemons() != "" })
	if len(nodes) > 0 {
		x.addFinding("writes can hang for %.0f s when a node fails, which can reset %s", hang.Seconds(), snapshot.SomeOf(nodes)).onNodes(nodes...)
	}
}

func watchdogLines(x *checkRun) {
	for _, problem := range x.watchdog.problems {
		x.addFindingAt(wdconfig.File, problem.Line, "%s", problem.Text)
	}
}

func unreliableWatchdog(x *checkRun) {
	if w := x.watchdog; w.drillsErr != nil {
		x.addFindingAt(drill.DefaultFiles.Record, 0, "%v", w.drillsErr)
	} else if w.armed.NoPromise != "" {
		x.addFindingAt(wdconfig.File, 0, "the master cannot count on the watchdog %q to reset this node in time: %s", w.armed.Driver, w.armed.NoPromise)
	}
}

// SoftdogIdentity is what the driver softdog calls itself.
const SoftdogIdentity = "Software Watchdog"

// driver returns the identity of this node's watchdog, or "".
func (f *Facts) driver() string { return cmp.Or(f.watchdog.armed.Driver, f.local.driver) }

// otherModule returns the module that the settings choose in place of softdog, or "".
func (f *Facts) otherModule() string {
	if words := strings.Fields(f.watchdog.settings[wdconfig.Module]); len(words) > 0 && words[0] != "softdog" {
		return words[0]
	}
	return ""
}

func softdog(x *checkRun) {
	if x.driver() == SoftdogIdentity && x.otherModule() == "" {
		x.addFinding("the watchdog of this node is softdog, which cannot reset it if its kernel hangs").onNodes(x.Node)
	}
}

func watchdogModule(x *checkRun) {
	if x.driver() == SoftdogIdentity && x.otherModule() != "" {
		x.addFindingAt(wdconfig.File, 0, "%s is '%s', but softdog is in use", wdconfig.Module, x.otherModule()).onNodes(x.Node)
	}
}

func failedDrill(x *checkRun) {
	if slices.ContainsFunc(x.watchdog.drills, func(r drill.Result) bool { return r.Survived && r.CountsFor(x.driver()) }) {
		x.addFinding("in {'ha-manager watchdog drill'} the watchdog %q has not reset this node, so its {guests} can run twice", x.driver()).onNodes(x.Node)
	}
}

// pendingTimeouts finds settings that take effect only after a reboot. It ignores a shorter grace period
// and a longer client timeout, because the daemons make those adjustments automatically.
func pendingTimeouts(x *checkRun) {
	set, err := x.watchdog.settings.Timeouts()
	lrm := x.LRMs[x.Node]
	if err != nil || x.watchdog.settingsErr != nil || lrm == nil || lrm.PublishedTimeouts() == (ha.Timeouts{}) || x.isLagging() {
		return
	}
	set = set.FitGrace(x.fencing.Corosync.Hang(len(x.Nodes)))
	if used := lrm.PublishedTimeouts(); used.Grace > set.Grace || used.Client < set.Client {
		x.addFindingAt(wdconfig.File, 0, "its timeouts are not in use yet; the LRM has %s", used).onNodes(x.Node)
	}
}

func noSelfFenceTimeout(x *checkRun) {
	nodes := x.nodesWith(func(lrm *ha.LRMStatus) bool {
		return lrm.Daemons() != "" && lrm.State == ha.LRMActive && lrm.Mode == ha.ModeActive && lrm.PublishedTimeouts() == ha.Timeouts{}
	})
	if nodes != nil && x.fencing.Promises {
		x.addFinding("it is not known how soon the watchdog of %s resets its node, so a recovery waits %d s for the node's lock to expire", snapshot.SomeOf(nodes), ha.LockLifetime).onNodes(nodes...)
	}
}
