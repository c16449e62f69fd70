package invariants

import (
	"maps"
	"slices"
	"strings"
	"time"

	"pveha/internal/ha"
	"pveha/internal/lazymap"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// harm is the first thing that an update has done to a node.
type harm struct {
	what string
	at   time.Duration
}

// updateAudit checks [HarmStops] for one run.
type updateAudit struct {
	updated map[string]bool // the nodes that have got an order to upgrade or to reboot
	harms   map[string]harm // of which the administrator has not been told, by node
}

// UpdateHarms implements [cluster.Observer].
func (a *Audit) UpdateHarms(n *cluster.Node, what string) {
	if what == cluster.HarmCrash && a.leavesNoTrace(n) {
		return
	}
	u := &a.reboots.updates
	if _, isKnown := u.harms[n.Name]; u.updated[n.Name] && !isKnown {
		lazymap.Set(&u.harms, n.Name, harm{what, a.c.Loop.Now()})
	}
}

// leavesNoTrace reports whether nothing on a disk shows the current boot of a node, so that nobody can know of it after a crash.
func (a *Audit) leavesNoTrace(n *cluster.Node) bool {
	return !n.IsJournalSynced() && !slices.Contains(a.reboots.run.Updated, storedBoot{n.Name, n.BootID()})
}

// noteHalt forgets the harm to the nodes that a halt names. Whether the run goes on is then for the administrator to decide.
func (u *updateAudit) noteHalt(reason string) {
	maps.DeleteFunc(u.harms, func(node string, _ harm) bool { return strings.Contains(reason, node) })
}

// CheckUpgradeOrder is called when a node receives the order to upgrade from a driver.
func (a *Audit) CheckUpgradeOrder(driver, target *cluster.Node) {
	a.reboots.counts.Upgraded++
	a.checkNotHalted(driver, target)
	a.checkNoHarm(target, "upgraded")
}

func (a *Audit) checkNoHarm(target *cluster.Node, done string) {
	u := &a.reboots.updates
	for _, node := range slices.Sorted(maps.Keys(u.harms)) {
		isAccepted := slices.ContainsFunc(a.reboots.run.Options.Accept, func(name string) bool { return strings.HasSuffix(name, ":"+node) })
		if h := u.harms[node]; node != target.Name && !isAccepted && a.c.Loop.Now()-h.at > finalCheckTime {
			a.violated(HarmStops, "%s is %s, although the run has updated %s, and %s at %.0f", target.Name, done, node, h.what, h.at.Seconds())
		}
	}
	lazymap.Set(&u.updated, target.Name, true)
}

// perlMemory is for how long the status files may still be those of a Perl daemon that has been replaced.
const perlMemory = 10 * time.Minute

// notePerlDaemons is called every second.
func (r *runAudit) notePerlDaemons(n *cluster.Node) {
	if n.Stacks[cluster.NameCRM] == scenario.Perl || n.Stacks[cluster.NameLRM] == scenario.Perl {
		r.mixedUntil = n.Cluster.Loop.Now() + perlMemory
	}
}

// checkStaysInHA checks [StaysInHA] when a driver has changed the configuration. managed has the services from before.
func (a *Audit) checkStaysInHA(managed []ha.SID) {
	r := &a.reboots.runAudit
	for _, sid := range managed {
		if nodes := a.c.RunsOn(sid); nodes != nil && !r.isManaged(sid) && a.c.Loop.Now() > r.mixedUntil {
			a.violated(StaysInHA, "the driver takes %s out of HA while it runs on %s", sid, nodes[0])
		}
	}
}

func (r *runAudit) isManaged(sid ha.SID) bool {
	return r.requests != nil && r.requests.ByID[sid] != nil && r.requests.ByID[sid].State != ha.RequestIgnored
}
