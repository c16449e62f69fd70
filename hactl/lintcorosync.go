package hactl

import (
	"cmp"
	"slices"

	"pveha/crm/fence"
	"pveha/internal/ha"
	"pveha/pmxcfsio"
	"pveha/watchdogmux/wdconfig"
)

// checkCorosync compares the fencing with the votes and the times in corosync.conf.
func (l *linter) checkCorosync(c fence.Config) {
	if setting, line := c.Corosync.Split(); setting != "" && len(l.sections[pmxcfsio.ResourcesFile]) > 0 {
		l.add(pmxcfsio.CorosyncFile, line, "with '%s', two parts of the cluster can have quorum, and no watchdog resets either. Guests are recovered"+
			" only after a fence device or 'ha-manager fence confirm'; a master of the Perl stack runs them twice. Use a QDevice instead", setting)
	}
	if safe := c.SafeDelay(len(l.nodes)); c.Mode.UsesDevices() && c.DelayGiven && c.Delay < min(safe, fence.LongDelay) {
		l.add(pmxcfsio.FenceOptionsFile, 0, "with a delay of %d s a healthy node can be switched off, as when corosync restarts: %d s are needed",
			c.Delay, min(safe, fence.LongDelay))
	}
	l.checkWatchdog(c)
}

// commonVeto returns why the votes let no node be switched off, or "".
func (l *linter) commonVeto(c fence.Config) (veto string) {
	for _, node := range l.nodes {
		if veto = c.Veto(fence.Without(slices.Values(l.nodes), node)); veto == "" {
			break
		}
	}
	return veto
}

// checkWatchdog checks the timeouts of this node. While corosync drops a failed node, no
// other can refresh its lock. The daemons lengthen the client timeout for that, up to a limit.
func (l *linter) checkWatchdog(c fence.Config) {
	settings, readErr := l.q.Host.WatchdogSettings()
	t, err := settings.Timeouts()
	if err = cmp.Or(readErr, err); err != nil {
		l.add(wdconfig.File, 0, "%v", err)
	}
	hang := c.Corosync.Hang(len(l.nodes))
	switch fitted := t.Fit(hang); {
	case !fitted.Outlasts(hang):
		advice := "Shorten the token timeout of corosync"
		if ha.DefaultTimeouts.Outlasts(hang) {
			advice += ", or use the default timeouts"
		}
		l.add(wdconfig.File, 0, "even a client timeout of %d s is too short: writes can hang for %.0f s when other nodes fail,"+
			" which can reset this one. %s", fitted.Client, hang.Seconds(), advice)
	case fitted != t && settings[wdconfig.ClientTimeout] != "":
		l.add(wdconfig.File, 0, "the client timeout of %d s is too short, and %d s apply: writes can hang for %.0f s when other nodes fail."+
			" Raise it, or shorten the token timeout of corosync", t.Client, fitted.Client, hang.Seconds())
	}
}
