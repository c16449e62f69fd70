package invariants

import (
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// This file checks [RunsIfItCan]. It asks the simulated machines what would really happen, and never the predictions
// of the daemons.

// checkRunsIfItCan checks a wanted guest that is down although the faults have passed.
func (a *Audit) checkRunsIfItCan(sid ha.SID) {
	able := a.ableNodes(sid)
	if len(able) == 0 || a.isStillSearching(sid, able) {
		return
	}
	state := ha.ServiceState("unknown")
	if s := a.status.ServiceStatus[sid]; s != nil {
		state = s.State
	}
	a.blame(a.blameForOutage(), RunsIfItCan, "%s is down on [%s] in state %s, and could run on [%s]",
		sid, strings.Join(a.c.FilesOn(sid), " "), state, strings.Join(able, " "))
}

// searchStep is how long a guest may stay on each node while all predictions are against it.
const searchStep = 6 * time.Minute

// isStillSearching reports whether a guest is trying one node after the other, because nothing shows where it would start.
func (a *Audit) isStillSearching(sid ha.SID, able []string) bool {
	seemsAble := func(name string) bool {
		seemsToLackDisk := a.c.HasLocalDisk(sid) && a.homes[sid] != name
		return !seemsToLackDisk && !a.c.ByName[name].HadObstacle(sid, 0)
	}
	left, hasLeft := a.leftBlocked[sid]
	return hasLeft && a.c.Loop.Now()-left <= searchStep && !slices.ContainsFunc(able, seemsAble)
}

// ableNodes returns the nodes that could run a guest now, if a master sent it there.
func (a *Audit) ableNodes(sid ha.SID) (able []string) {
	if !a.hasAbleMaster() {
		return nil
	}
	mustStay := a.mustStay(sid)
	text := a.c.Quorate().Emu.Disk().File(store.RulesFile)
	rules := a.rules.get(text, func() *hacfg.Rules {
		rules, _ := hacfg.ParseRules(store.RulesFile, text) // the scenarios have valid rules
		return rules
	})
	for _, n := range a.c.Nodes {
		isReachable := !mustStay || slices.Contains(a.c.FilesOn(sid), n.Name)
		if isReachable && a.startWorks(sid, n) && a.rulesAllow(rules, sid, n) {
			able = append(able, n.Name)
		}
	}
	return able
}

// mustStay reports whether no other node can safely take a guest from the member that has it. Its stop has yet to be
// verified, or its migration to be cleaned up, by a worker that an unfit node cannot run. Or it has local volumes there,
// which only a migration can take along, and that would fail.
func (a *Audit) mustStay(sid ha.SID) bool {
	return slices.ContainsFunc(a.c.FilesOn(sid), func(name string) bool {
		n := a.c.ByName[name]
		isUnfit := !n.CanRunGuests()
		hasVolumesThere := a.c.UsesLocalVolume(sid) && a.homes[sid] == name
		switch {
		case !n.Emu.Member():
			return false
		case a.mayRunUnseen(sid, n):
			return true
		case isUnfit:
			return hasVolumesThere || n.HasUnverifiedStop(sid) || n.HasLocked(sid)
		}
		return hasVolumesThere && n.WhyNoMigration(sid) != ""
	})
}

// mayRunUnseen reports whether no master can know that a guest is down on a member: no watchdog has protected it, as after a disarm,
// and the LRM has not listed the guests since the boot. pve-guests or the administrator may have started it. [NoWait] checks that the
// guest is rightly unprotected. With two_node, the lock of such a member confirms no fencing for any guest.
func (a *Audit) mayRunUnseen(sid ha.SID, n *cluster.Node) bool {
	lockSuffices := a.acks.unprotected[sid] == "" && !a.c.Scenario.CorosyncSettings().TwoNode
	if !n.InCrashLoop(cluster.NameLRM) || lockSuffices {
		return false
	}
	lrm, err := ha.ParseLRMStatus("lrm_status", n.Emu.Disk().File(store.LRMStatusFile(n.Name)))
	return err == nil && !n.IsOfThisBoot(lrm)
}

// followHomes notes the node of each guest that HA does not manage. The administrator may start or move it then, so a
// master has to assume that its volumes are where it finds it.
func (a *Audit) followHomes(status *ha.ManagerStatus) {
	if !a.c.HasObstacles {
		return
	}
	ignoresAll := status.Disarm != nil && status.Disarm.Mode == ha.DisarmIgnore
	for _, g := range a.c.Scenario.Guests {
		if !ignoresAll && status.ServiceStatus[g.SID] != nil {
			continue
		}
		for _, name := range a.c.FilesOn(g.SID) {
			a.homes[g.SID] = name
		}
	}
}

// hasAbleMaster reports whether a member has a CRM that can be master, and a quorum that no crash loop keeps resetting.
func (a *Audit) hasAbleMaster() bool {
	var stable []*cluster.Node
	for _, n := range a.c.Nodes {
		if n.Emu.Member() && !a.of(n).isResetByCrashLoop() {
			stable = append(stable, n)
		}
	}
	return a.c.HaveQuorum(stable) && slices.ContainsFunc(stable, (*cluster.Node).CanBeMaster)
}

func (a *Audit) startWorks(sid ha.SID, n *cluster.Node) bool {
	return n.Emu.Member() && n.CanRunGuests() && !a.of(n).isResetByCrashLoop() && n.StartError(sid).Text == ""
}

// rulesAllow reports whether a guest may run on a node while the other guests stay where they are.
func (a *Audit) rulesAllow(rules *hacfg.Rules, sid ha.SID, n *cluster.Node) bool {
	for _, rule := range rules.ByID {
		if rule.Resources[sid] && !a.ruleAllows(rule, sid, n) {
			return false
		}
	}
	return true
}

func (a *Audit) ruleAllows(rule *hacfg.Rule, sid ha.SID, n *cluster.Node) bool {
	if rule.Type == hacfg.NodeAffinity {
		_, isListed := rule.Nodes[n.Name]
		return isListed != (rule.Affinity == hacfg.Negative) || !rule.IsStrict()
	}
	isInTheWay := func(other ha.SID) bool {
		if other == sid {
			return false
		}
		if keepsApart(rule) {
			return slices.Contains(a.c.FilesOn(other), n.Name)
		}
		runsElsewhere := a.c.RunsOn(other) != nil && n.Guests[other] == nil
		return runsElsewhere || n.Guests[other] == nil && !a.startWorks(other, n)
	}
	return !slices.ContainsFunc(slices.Collect(maps.Keys(rule.Resources)), isInTheWay)
}

// meetsObstacles reports whether the recovery of a guest may have to avoid a node, or wait for one.
func (a *Audit) meetsObstacles(sid ha.SID) bool {
	return a.c.HasObstacles && slices.ContainsFunc(a.c.Nodes, func(n *cluster.Node) bool { return n.HasObstacle(sid) })
}

// expectDetour is expectRecovery for such a guest. It has no forecast, and must run before its node returns.
func (r *recovery) expectDetour(sid ha.SID) {
	r.a.c.Loop.After(scenario.FailureTime-time.Second, func() {
		if r.a.c.RunsOn(sid) == nil && !r.awaitsConfirmation(sid) {
			r.a.checkRunsIfItCan(sid)
		}
	})
}

// mostVisits is how often a guest may be sent to the same node by nodes that cannot start it, while there are no faults:
// on a prediction, in spite of one, and back to its disks.
const mostVisits = 3

// isBlockedOn reports whether a node cannot start a guest. Such a guest may have to try every node.
func isBlockedOn(n *cluster.Node, sid ha.SID) bool {
	return !n.HasProcess(sid) && (!n.CanRunGuests() || n.StartError(sid).Text != "")
}

// countVisit checks [ComesToRest] for a guest that leaves such a node.
func (a *Audit) countVisit(target location) {
	if !a.c.FaultFree || a.calmVisits == nil {
		return
	}
	a.calmVisits[target]++
	if a.calmVisits[target] > mostVisits {
		a.violated(ComesToRest, "%s has been sent to %s %d times since the last fault", target.sid, target.node, a.calmVisits[target])
	}
}

// mostStarts is how often a guest may begin to run while there are no faults. It leaves room for [mostMoves], and for a
// few moves that stop the guest and then fail.
const mostStarts = mostMoves + 4

// countStart is called when a guest begins to run.
func (a *Audit) countStart(sid ha.SID) {
	if !a.c.HasObstacles || !a.c.FaultFree || a.calmStarts == nil || a.c.HasPerlCRM() {
		return
	}
	if a.hasCrashResets() {
		return
	}
	a.calmStarts[sid]++
	if a.calmStarts[sid] > mostStarts {
		a.violated(RunsIfItCan, "%s has been started %d times since the last fault", sid, a.calmStarts[sid])
	}
}

// crashResetMemory is for how long a node counts as unstable after a crash loop has reset it.
const crashResetMemory = 5 * time.Minute

// isResetByCrashLoop reports whether a crash loop that still lasts has recently reset the node.
func (v *nodeRecord) isResetByCrashLoop() bool {
	return v.hasCrashLoop() && v.crashReset > 0 && v.n.Cluster.Loop.Now()-v.crashReset < crashResetMemory
}

// hasCrashResets reports whether that is true of any node.
func (a *Audit) hasCrashResets() bool {
	return slices.ContainsFunc(a.records, (*nodeRecord).isResetByCrashLoop)
}

func (v *nodeRecord) hasCrashLoop() bool {
	return v.n.InCrashLoop(cluster.NameLRM) || v.n.InCrashLoop(cluster.NameCRM)
}

// isHarmlesslyBroken reports whether a daemon is in a crash loop, and nothing depends on it: it has no watchdog, and its
// node has no service. Its crashes are then no excuse for a reset.
func (v *nodeRecord) isHarmlesslyBroken(daemon string) bool {
	n := v.n
	return n.InCrashLoop(daemon) && n.Mux != nil && !n.Mux.Armed(daemon) && (daemon == cluster.NameCRM || !v.a.hasServices(n))
}

// survivalInvariant returns the invariant that a needless reset of a node violates.
func survivalInvariant(n *cluster.Node) string {
	if n.IsUnfit() {
		return RunsIfItCan
	}
	return Survives
}
