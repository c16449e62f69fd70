package drain

import (
	"maps"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
)

// leastBootTime is how long a guest has to stay up after its start. A start that fails can leave a process for some seconds.
const leastBootTime = 5 * time.Second

// agentsToAsk returns the VMs whose agents a survey has to ask: those that will join the turn, and those that are not ready.
func (r Run) agentsToAsk(v *Survey) (sids []ha.SID) {
	for _, sid := range slices.Sorted(maps.Keys(v.Traits)) {
		g := r.Turn.Guest(sid)
		now, isKnown := v.guest(sid)
		isNew := g == nil && r.Turn.Phase == record.Draining && v.Traits[sid].Agent
		mayBeUnready := g != nil && g.Agent && g.State != record.Up
		if isKnown && now.Running && (isNew || mayBeUnready) {
			sids = append(sids, sid)
		}
	}
	return sids
}

// awaitReadiness follows a guest that has been moved or started. One that does not become ready in time has been harmed.
func (s *step) awaitReadiness(g member, now Guest) {
	delay, patience, event, damage := time.Duration(0), min(recoveryTime, s.run.timeout()), "migration", harmedByMove
	if g.State == record.Booting {
		delay = max(time.Duration(s.Traits[g.SID].Startup.Up)*time.Second, leastBootTime)
		patience, event, damage = s.run.timeout(), "start", harmed
	}
	name, lack := nameOf(guestUnready, g.SID), s.whyUnready(g)
	unready := objectf(busy, "%s is not ready after its %s: %s", g.SID, event, lack).named(name)
	switch {
	case g.damage != unharmed:
	case now.isLocked() && s.object(s.host(now.Node).activityOf(now.Node, g.SID)...):
	case !now.Running:
		s.noteEarlyEnd(g, now)
	case s.accepts(name):
		s.become(g, record.Up)
	case delay > 0 && s.Before.Now.Sub(g.since) < delay:
		s.object(objectf(busy, "%s is booting", g.SID))
	case lack == "":
		s.become(g, record.Up)
		s.run.progressed = s.Time
	case s.elapsed(g.since) >= delay+patience:
		unready.weight = failed
		g.fail(damage, unready)
	default:
		s.object(unready)
	}
}

// noteEarlyEnd notes the harm to a guest that has gone down just after its move or its start, unless HA or somebody else takes care of it.
func (s *step) noteEarlyEnd(g member, now Guest) {
	isRebooting := s.lastTask(g.SID, now.Node, StartTask, RebootTask).Kind == RebootTask
	if g.Managed || isRebooting || s.wasStoppedOnPurpose(g.SID) || s.host(now.Node).isWorkingOn(g.SID) {
		return // the comparison deals with it
	}
	damage, event := harmedByMove, "move"
	if s.isStopped(g.SID) || !s.movesLive(g.SID) && s.accepts(nameOf(guestDown, g.SID)) {
		damage, event = harmed, "start"
	}
	s.noteDown(g)
	g.failDown(damage, "%s has gone down on %s just after its %s", g.SID, now.Node, event)
}

// whyUnready returns what a guest had before the drain and lacks now, or "".
func (s *step) whyUnready(g member) string {
	lrm := s.LRM(s.Home(g.SID))
	isChecked := g.Healthy && g.State == record.Booting && lrm.ListsGuests() // a Perl LRM checks nothing
	switch {
	case g.Agent && !s.Agents[g.SID]:
		return "its agent does not answer"
	case isChecked && lrm.Health[g.SID].Verdict != ha.VerdictWell:
		return "it has not passed its health check"
	}
	return ""
}
