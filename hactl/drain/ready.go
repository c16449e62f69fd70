package drain

import (
	"context"
	"fmt"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/internal/ha"
)

// maxPings is how many guest agents are asked at a time.
const maxPings = 8

// leastBootTime is how long a guest has to stay up after its start. A start that fails can leave a process for some seconds.
const leastBootTime = 5 * time.Second

// awaitReadiness adds the guests to p that have been moved or started, and are not ready yet. One that does not become
// ready in time has been harmed.
func (d *driver) awaitReadiness(ctx context.Context, p *pending, v view) error {
	var due []*record.Guest
	agents := map[ha.SID]string{}
	for i := range d.run.Turn.Guests {
		g := &d.run.Turn.Guests[i]
		isDue, err := d.awaitDelay(ctx, p, v, g)
		switch {
		case err != nil:
			return err
		case !isDue:
		case !g.Agent:
			due = append(due, g)
		case len(agents) < maxPings:
			due = append(due, g)
			agents[g.SID] = v.Home(g.SID)
		default:
			p.add("the agent of %s has not been asked yet", g.SID)
		}
	}
	answers := d.Nodes.PingAgents(ctx, agents)
	for _, g := range due {
		d.judgeReadiness(p, g, whyUnready(v, g, answers[g.SID]))
	}
	return nil
}

// awaitDelay reports whether the readiness of a guest is to be checked now. After a start, its delay "up" comes first.
func (d *driver) awaitDelay(ctx context.Context, p *pending, v view, g *record.Guest) (isDue bool, _ error) {
	state := d.progressOf(g.SID)
	if d.run.Options.Accepts(nameOf(guestUnready, g.SID)) {
		g.Unready = false
	}
	if !g.Unready || state.isHarmed {
		state.readySoon = time.Time{}
		return false, nil
	}
	now, isKnown := v.guest(g.SID)
	if !isKnown || now.isLocked() {
		return d.isFree(p, v, g.SID), nil
	}
	if !now.Running {
		d.noteEarlyEnd(v, g)
		return false, nil
	}
	if state.readySoon.IsZero() {
		traits, err := d.traits(ctx, g.SID, now.Node)
		if err != nil {
			return false, err
		}
		state.readySoon = d.Clock.Now()
		if g.Booted {
			state.readySoon = state.readySoon.Add(max(time.Duration(traits.Startup.Up)*time.Second, leastBootTime))
		}
	}
	if g.Booted && v.began.Before(state.readySoon) {
		p.add("%s is booting", g.SID)
		p.busy = true
		return false, nil
	}
	return true, nil
}

// noteEarlyEnd notes the harm to a guest that has gone down before it was ready, unless HA or somebody else takes care of it.
func (d *driver) noteEarlyEnd(v view, g *record.Guest) {
	home, state := v.Home(g.SID), d.progressOf(g.SID)
	if isManaged(v.Snapshot, g.SID) || v.wasStoppedOnPurpose(g.SID) || v.host(home).isWorkingOn(g.SID) {
		return
	}
	text := fmt.Sprintf("%s has gone down on %s before it was ready", g.SID, home)
	if state.complaint != "" {
		text += " (" + state.complaint + ")"
	}
	g.InTransit, g.Unready = true, false
	isOwnFault := g.Booted && (slices.Contains(d.run.Options.Stop, g.SID) || d.mayStayDown(g.SID))
	state.harm(about(guestDown, g.SID, text), !isOwnFault)
}

// whyUnready returns what a guest had before the drain and lacks now, or "".
func whyUnready(v view, g *record.Guest, agentAnswers bool) string {
	lrm := v.LRM(v.Home(g.SID))
	isChecked := g.Healthy && g.Booted && !g.Ignored && lrm.ListsGuests() // a Perl LRM checks nothing
	switch {
	case g.Agent && !agentAnswers:
		return "its agent does not answer"
	case isChecked && lrm.Health[g.SID].Verdict != ha.VerdictWell:
		return "it has not passed its health check"
	}
	return ""
}

func (d *driver) judgeReadiness(p *pending, g *record.Guest, lack string) {
	state := d.progressOf(g.SID)
	patience, event := min(settleTime, d.timeout()), "migration"
	if g.Booted {
		patience, event = d.timeout(), "start"
	}
	objection := about(guestUnready, g.SID, fmt.Sprintf("%s is not ready after its %s: %s", g.SID, event, lack))
	switch {
	case lack == "":
		g.Unready, g.Booted = false, false
		state.readySoon, d.progressed = time.Time{}, d.Clock.Now()
	case d.Clock.Now().Sub(state.readySoon) >= patience:
		state.harm(objection, !g.Booted)
	default:
		p.object(objection)
		p.busy = true // this wait has its own limit, after which the other guests go on
	}
}
