package doctor

import (
	"slices"

	"pveha/hactl/drain/record"
	"pveha/hactl/profile"
	"pveha/hactl/snapshot"
	"pveha/internal/remedy"
	"pveha/internal/store"
	"pveha/node/resetlog/gaps"
	"pveha/watchdogmux/wdconfig"
)

// The checks of the cluster's watchdog profile.

// profileCluster returns the input of a plan. Its stored profile is "" if the file is not understood.
func (f *Facts) profileCluster() profile.Cluster {
	stored, _ := wdconfig.ParseProfile(f.Contents[store.WatchdogProfileFile]) // see damagedProfile
	return profile.Cluster{Snapshot: f.Snapshot, Fencing: f.FenceDevices.Reliable(f.fencing), Stored: stored}
}

func (f *Facts) hasChosenProfile() bool { return f.Contents[store.WatchdogProfileFile] != nil }

func damagedProfile(x *checkRun) {
	if _, err := wdconfig.ParseProfile(x.Contents[store.WatchdogProfileFile]); err != nil {
		x.addFindingAt(store.WatchdogProfileFile, 1, "%v, so each node keeps the profile that it had", err)
	}
}

// chosenPlan returns the state of the profile that the administrator has chosen, or no nodes.
func (f *Facts) chosenPlan() profile.Plan {
	c := f.profileCluster()
	if !f.hasChosenProfile() || c.Stored == "" || !f.isCurrent() {
		return profile.Plan{}
	}
	return c.Plan(c.Stored)
}

// laggingNodes leaves out the nodes that a rolling reboot is about to update.
func laggingNodes(x *checkRun) {
	plan := x.chosenPlan()
	isRebooting := x.Drain != nil && x.Drain.Kind == record.Reboot
	if pending := plan.In(profile.Pending); pending != nil && !isRebooting {
		found := x.addFinding("the cluster's watchdog profile is '%s', but it is not in use on %s yet", plan.Profile, snapshot.SomeOf(pending))
		found.onNodes(pending...).Remedy = remedy.New("%s offers the rolling reboot that applies it", remedy.WatchdogProfile(plan.Profile))
	}
	for _, n := range plan.Nodes {
		if n.State == profile.Unable {
			x.addFinding("%s cannot follow the cluster's watchdog profile '%s', because %s", n.Node, plan.Profile, n.Why).onNodes(n.Node)
		}
	}
}

// isLagging reports whether laggingNodes covers this node.
func (f *Facts) isLagging() bool { return slices.Contains(f.chosenPlan().In(profile.Pending), f.Node) }

func longTimeouts(x *checkRun) {
	for _, restart := range x.profileCluster().Restarts() {
		found := x.addFinding("the daemons of %s have longer watchdog timeouts than {corosync.conf} calls for. After a restart its failover is faster,"+
			" and it survives an outage of %d s", restart.Node, restart.Survived).onNodes(restart.Node)
		if restart.Forecast == gaps.Possibly || restart.Forecast == gaps.Yes {
			found.withAdvice("It has had a stall that may be too long for that. Find the cause first, or raise the token timeout again")
		}
	}
}

// fastProfileAllowed makes no suggestion to an administrator who has chosen a profile.
func fastProfileAllowed(x *checkRun) {
	if x.hasChosenProfile() {
		return
	}
	plan := x.profileCluster().Plan(wdconfig.FastProfile)
	if len(plan.Objections) == 0 && len(plan.In(profile.Pending)) > 0 {
		x.addFinding("the fast watchdog profile would shorten a failover, and would have reset no node in at least seven days of observation")
	}
}
