package drain

import (
	"cmp"
	"slices"
	"time"

	"pveha/hactl/drain/record"
	"pveha/hactl/whatif"
	"pveha/internal/ha"
)

// firstUpdated returns the first node that the run has updated, or "" until the turn of that node is over.
func firstUpdated(r *record.Record) string {
	if len(r.Updated) == 0 || r.Updated[0].Node == r.Turn.Node {
		return ""
	}
	return r.Updated[0].Node
}

// isWatched reports whether harm on a node halts the run, because the run has updated it. A canceled run updates no other, so it
// only brings its guests back.
func (s *step) isWatched(node string) bool {
	isBack := node != s.node || s.turn.Phase == record.Returning
	return s.run.UpdatedNode(node) != nil && isBack && !s.run.Canceling
}

// isSuspect reports whether a guest that goes down on a node is evidence against that node.
func (s *step) isSuspect(node string) bool {
	return s.isWatched(node) || node == s.node && s.turn.Phase == record.Returning
}

// markUpdated puts the node of the turn under watch, from the next boot that is seen after its own.
func (s *step) markUpdated() *record.UpdatedNode {
	if s.run.UpdatedNode(s.node) == nil {
		s.run.Updated = append(s.run.Updated, record.UpdatedNode{Node: s.node})
	}
	return s.run.UpdatedNode(s.node)
}

// watchUpdatedNodes objects to a boot that the run has not ordered, and notes which types of guests those nodes have run.
func (s *step) watchUpdatedNodes() {
	for i := range s.run.Updated {
		updated := &s.run.Updated[i]
		node, host := updated.Node, s.host(updated.Node)
		isMissingSinceResume := !s.Online[node] && !slices.Contains(s.run.Online, node)
		if s.isWatched(node) && isMissingSinceResume {
			s.object(objectf(lacking, "%s has gone offline after its update", node).named(nameOf(nodeSilent, node)))
		}
		if !s.isWatched(node) || host.Err != nil {
			continue
		}
		if updated.Boot != "" && updated.Boot != host.Boot.ID {
			reboot := objectf(failed, "%s has booted again since its update, which this run has not ordered:"+
				" unless you have rebooted it, see 'ha-manager history --node %[1]s'", node)
			reboot.unfit = node
			s.run.harms = append(s.run.harms, reboot)
			delete(s.run.Baseline.Tasks, node) // the restarts of its guests would only repeat that
		}
		updated.Boot = host.Boot.ID
		if node != s.node {
			s.noteTrial(node)
		}
	}
}

// noteTrial begins the settling time, and begins it again when a type of guest first runs on an updated node.
func (s *step) noteTrial(node string) {
	trial, host := &s.run.Trial, s.host(node)
	trial.Since = cmp.Or(trial.Since, s.epoch())
	for _, sid := range runningOn(host) {
		if g := host.Guests[sid]; g.works() && !g.isLocked() && !slices.Contains(trial.Types, sid.Type()) {
			trial.Types, trial.Since = append(trial.Types, sid.Type()), s.epoch()
		}
	}
}

func (s *step) hasTriedVMs() bool { return slices.Contains(s.run.Trial.Types, "vm") }

// awaitSettling reports whether the settling time of the first node still lasts.
func (s *step) awaitSettling() bool {
	first, settle := firstUpdated(s.run.Record), s.run.Options.Settle
	switch since := s.run.Trial.Since; {
	case first == "", settle == 0:
		return false
	case since == 0:
		return s.object(objectf(waiting, "%s has yet to answer, so that it can be watched", first))
	case s.epoch().Sub(since) >= settle:
		return false
	}
	return s.object(objectf(busy, "%s is watched for %d s before %s goes down", first, settle, s.node))
}

// maxTrials limits the search for a VM that the master lets try an updated node.
const maxTrials = 3

// tryUpdatedNode sends a VM to the first node as long as no updated node has run one. It reports whether such a move is under way.
func (s *step) tryUpdatedNode() bool {
	first, memory := firstUpdated(s.run.Record), &s.run.turn
	if first == "" || s.hasTriedVMs() || s.accepts(nameOf(nodeRefuses, first)) {
		return false
	}
	if memory.trials > 0 && slices.ContainsFunc(s.guests(), s.hasOrder) {
		return true
	}
	if memory.trials >= maxTrials {
		return false
	}
	g, way, exists := s.chooseTrial(first)
	switch {
	case !exists && !slices.ContainsFunc(s.guests(), func(g member) bool { return g.State != record.Up }):
		memory.trials = maxTrials
		s.say("no VM of %s can try %s", s.node, first)
	case exists && s.isFree(g):
		memory.trials++
		g.tries = first
		s.say("%s tries %s, which has not run a VM since its update", g.SID, first)
		s.move(g, way)
	}
	return exists
}

// chooseTrial returns a VM that can be moved to a node. It prefers one that keeps running if the node refuses it.
func (s *step) chooseTrial(node string) (_ member, _ whatif.Departure, exists bool) {
	var live, restarted []member
	targets := map[ha.SID]string{}
	for _, g := range s.guests() {
		switch {
		case !s.mayLeave(g), g.SID.Type() != "vm", g.avoid != nil:
			continue
		case s.movesLive(g.SID):
			live = append(live, g)
		default:
			restarted = append(restarted, g)
		}
		targets[g.SID] = node
	}
	if len(targets) == 0 {
		return member{}, whatif.Departure{}, false
	}
	ways, _ := s.departures(targets)
	for _, g := range slices.Concat(live, restarted) {
		if way := ways[g.SID]; way.Blocked != "" || way.Target != node {
			continue
		}
		// All of them together may need more memory than the node has.
		alone, problems := s.departures(map[ha.SID]string{g.SID: node})
		lacksMemory := slices.ContainsFunc(problems, func(p whatif.Problem) bool { return p.Kind == whatif.Memory && p.Node == node })
		if way := alone[g.SID]; way.Blocked == "" && way.Target == node && !lacksMemory {
			return g, way, true
		}
	}
	return member{}, whatif.Departure{}, false
}

// refusalName returns the name with which the run goes on although a node does not take a guest.
func (s *step) refusalName(g member, node string) string {
	if node == s.node {
		return nameOf(guestAway, g.SID)
	}
	return nameOf(nodeRefuses, node)
}

// retreat moves a guest back that an updated node has failed to start, so that it can be started where it ran before. HA does
// that for its own guests.
func (s *step) retreat(g member) {
	last := g.lastMove
	isStranded := g.State == record.Down && g.damage != unharmed && !s.movesLive(g.SID) && s.Home(g.SID) == last.Target
	if !isStranded || s.run.UpdatedNode(last.Target) == nil || !s.isFree(g) || s.host(last.Node).Err != nil {
		return
	}
	g.failure.Name = s.refusalName(g, last.Target)
	s.run.harms = append(s.run.harms, g.failure)
	g.damage, g.lastMove = unharmed, record.Task{}
	if last.Node != s.node {
		g.Target = last.Node
	}
	s.begin(g, record.Task{Action: record.Migrate, SID: g.SID, Node: last.Target, Target: last.Node, LocalDisks: last.LocalDisks})
}

// arrivalTime is for how long after a move or a start the end of a guest is put down to that.
const arrivalTime = time.Minute

func (s *step) hasJustArrived(sid ha.SID) bool {
	a := s.run.turn.attempts[sid]
	return a != nil && s.elapsed(a.arrived) < arrivalTime
}
