package story

import "pveha/internal/history"

// bootedUnawares is for the first start of a daemon after a boot, if it had not recorded its end.
func (r *reader) bootedUnawares(e *history.Event) {
	a := r.own(e, Down, "%s has booted; it had gone down without a shutdown, cause unknown", r.by.Node())
	a.Cause, a.certainty = history.CauseUnknown, seen
}

// wentDown tells what a node knows of the end of its last boot.
func (r *reader) wentDown(e *history.Event) {
	switch node := r.by.Node(); {
	case e.Reset.Drill != 0:
		r.own(e, Down, "%s has booted; it had been reset in a drill of its watchdog", node).Cause = CauseDrill
	case e.Reset.Expired != 0:
		r.own(e, Down, "%s has booted; it had been reset by its watchdog", node).Cause = CauseWatchdog
	default:
		r.bootedUnawares(e)
	}
}
