package doctor

import (
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
)

// These checks cover the consequences of a stale replica of the cluster files: waits for nodes that may
// have newer files, and guests that run on the wrong node.

func waitingNodes(timed bool) func(*checkRun) {
	return func(x *checkRun) {
		if a := x.Alarms; a.Waiting != nil && a.Answer.Timed == timed {
			x.addFinding("on %s %s", snapshot.SomeOf(a.Waiting), a.Answer.Wait()).onNodes(a.Waiting...)
		}
	}
}

func contestedSurvivors(x *checkRun) {
	for _, node := range x.Alarms.Contested {
		x.addFinding("on %s %s", node, x.LRM(node).Answer.Contest()).onNodes(node)
	}
}

func misplacedGuests(twice bool) func(*checkRun) {
	phrase := "runs without its configuration"
	if twice {
		phrase = "runs twice"
	}
	return func(x *checkRun) {
		for _, m := range x.Alarms.Misplaced {
			if m.Twice == twice {
				x.addFinding("%s", m).onNodes(m.Nodes...).aboutResources([]ha.SID{m.SID}).withPhrase(phrase, m.Where())
			}
		}
	}
}

func unhealthyServices(x *checkRun) {
	for _, sid := range sorted(x.Alarms.Unhealthy) {
		a := x.Alarms.Unhealthy[sid]
		x.addFinding("%s on %s fails its health check. It is %s", sid, a.Node, a.Describe(x.LRMs[a.Node].Timestamp)).onNodes(a.Node).aboutResources([]ha.SID{sid})
	}
}

// The checks of services that are to run and are delayed.

func waitingGuests(long bool) func(*checkRun) {
	return func(x *checkRun) {
		for _, g := range snapshot.GroupDelays(x.Alarms.Delays, func(d snapshot.Delay) bool { return d.Down }) {
			if g.Long() == long {
				addDelayFinding(x, g, "down")
			}
		}
	}
}

func delayedServices(x *checkRun) {
	for _, g := range snapshot.GroupDelays(x.Alarms.Delays, func(d snapshot.Delay) bool { return !d.Down && d.NeedsLine() }) {
		addDelayFinding(x, g, "delayed")
	}
}

func addDelayFinding(x *checkRun, g snapshot.DelayGroup, condition string) {
	is, waits := "is", "waits"
	if len(g.SIDs) > 1 {
		is, waits = "are", "each waits"
	}
	lasted := ""
	if g.Since != 0 {
		lasted = "; the wait has lasted " + span(g.Seconds)
	}
	found := x.addFinding("%s %s %s on %s, and %s %s%s (%s)", snapshot.SomeOf(g.SIDs), is, condition, g.Node, waits, g.Wait, lasted, g.Outlook(x.Now)).
		onNodes(g.Node).aboutResources(g.SIDs).withRemedy(g.Remedy(g.Node))
	endsByItself := g.Deadline != 0 || g.For == ha.WaitFencing || g.For == ha.WaitTask
	if !g.Down && endsByItself {
		found.passing()
	}
}
