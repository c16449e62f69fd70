package shutdown

import (
	"fmt"
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/lrm/internal/view"
)

// LogBlockers logs for which guests the shutdown waits, and why.
func (s *Shutdown) LogBlockers() {
	d := s.node
	if d == nil || s.env.Monotonic().Sub(d.loggedAt) < blockerLogInterval {
		return
	}
	d.loggedAt = s.env.Monotonic()
	reasons := map[ha.SID]string{}
	for _, sid := range s.ownServices() {
		reasons[sid] = s.blockedBy(sid)
	}
	for _, sid := range s.RefusedArrivals() {
		reasons[sid] = "the master has not ended its migration to this node yet"
	}
	for sid := range s.queue.All() {
		reasons[sid] = s.blockedBy(sid)
	}
	for _, sid := range slices.Sorted(maps.Keys(reasons)) {
		s.round.Logf(ha.LevelWarning, sid, "%s waits for service '%s': %s", d.name(), sid, reasons[sid])
	}
}

// blockedBy returns why the shutdown waits for a guest.
func (s *Shutdown) blockedBy(sid ha.SID) string {
	d, now, try := s.node, s.env.Monotonic(), s.node.stops[sid]
	j, queued := s.queue.Job(sid)
	switch {
	case j.Running && j.Command.Target != "":
		return "it is moving to node " + j.Command.Target
	case j.Command.UID != "":
		return fmt.Sprintf("a command has not finished (%s)", j.Command.State)
	case d.held[sid].For != "":
		return fmt.Sprintf("it stops after %s", d.held[sid].For)
	case queued && try != nil && try.lock != "":
		return fmt.Sprintf("it is locked (%s), and is stopped by force in %s", try.lock, view.Duration(max(try.since.Add(d.lockedDelay()).Sub(now), 0)))
	case queued:
		return "it has not stopped yet"
	case s.mode == ha.ModeMaintenance:
		return fmt.Sprintf("no other node can take it so far, it is stopped here in %s (see ha-manager explain %s)",
			view.Duration(max(d.progress.at.Add(s.moveTimeout()).Sub(now), 0)), sid)
	default:
		return "it is stopped, and the master has not recorded that yet"
	}
}
