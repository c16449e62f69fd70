package commands

import (
	"slices"

	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// isRestarted reports whether a planned event moves a running container, which cannot be migrated live.
func isRestarted(r *whatif.Report, c whatif.Change) bool {
	isPlanned := r.Event == whatif.Maintenance || r.Event == whatif.Reboot
	runsElsewhere := c.State == ha.Started && !c.Lost && c.To != c.From
	return isPlanned && runsElsewhere && c.SID.Type() == "ct"
}

// isUnrelated reports whether a problem is an existing fault of a guest that the event neither hits nor moves.
func isUnrelated(r *whatif.Report, p whatif.Problem) bool {
	existsAlready := p.Kind == whatif.Down || p.Kind == whatif.Degraded
	if !existsAlready || p.SID == "" || slices.Contains(r.Failed, p.Node) {
		return false
	}
	return !slices.ContainsFunc(r.Services, func(c whatif.Change) bool { return c.SID == p.SID })
}
