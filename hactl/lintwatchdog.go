package hactl

import (
	"context"

	"pveha/watchdogmux/drill"
	"pveha/watchdogmux/wdconfig"
)

// checkWatchdogFiles reports the lines of this node's watchdog settings that do not do what
// they seem to, and a watchdog that cannot be relied on.
func (l *linter) checkWatchdogFiles(context.Context) error {
	w := l.q.Watchdog
	if w == nil {
		return nil
	}
	for _, problem := range w.Problems() {
		l.add(wdconfig.File, problem.Line, "%s", problem.Text)
	}
	if _, err := w.Results(); err != nil {
		l.add(drill.DefaultFiles.Record, 0, "%v", err)
	} else if armed, err := w.Device(); err == nil && armed.NoPromise != "" {
		l.add(wdconfig.File, 0, "with the watchdog %q this node promises nothing: %s", armed.Driver, armed.NoPromise)
	}
	return nil
}
