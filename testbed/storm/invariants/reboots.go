package invariants

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"pveha/internal/lazymap"
	"pveha/testbed/storm/cluster"
)

// blindTime is how recent an event may be that the driver of a reboot cannot know of. It covers the time between its last
// questions to the nodes and the arrival of its order.
const blindTime = 5 * time.Second

// RebootCounts counts what "cluster reboot" has done.
type RebootCounts struct{ Upgraded, Ordered, Halted, Complete int }

// Add adds other counts.
func (c *RebootCounts) Add(other RebootCounts) {
	c.Upgraded += other.Upgraded
	c.Ordered += other.Ordered
	c.Halted += other.Halted
	c.Complete += other.Complete
}

func (c RebootCounts) String() string {
	return fmt.Sprintf("%d upgrades and %d reboots of nodes were ordered, %d runs were completed, and %d times one halted",
		c.Upgraded, c.Ordered, c.Complete, c.Halted)
}

// rebootAudit checks [SafeReboot].
type rebootAudit struct {
	runAudit
	counts RebootCounts
	voted  map[*cluster.Node]time.Duration // when each node was last a member that was not shutting down
}

func (r *rebootAudit) noteVoter(n *cluster.Node) {
	if n.Cluster.DrainUnit != nil && n.Power && n.Units.Shutdown == "" && n.Emu.Member() {
		lazymap.Set(&r.voted, n, n.Cluster.Loop.Now())
	}
}

// CheckRebootOrder is called when a node receives the order to reboot from a driver.
func (a *Audit) CheckRebootOrder(driver, target *cluster.Node) {
	a.checkNotHalted(driver, target)
	a.checkNoHarm(target, "rebooted")
	a.reboots.counts.Ordered++
	now := a.c.Loop.Now()
	var remaining []*cluster.Node
	var names []string
	for _, n := range a.c.Nodes {
		a.reboots.noteVoter(n)
		if voted, known := a.reboots.voted[n]; n != target && known && now-voted <= blindTime {
			remaining, names = append(remaining, n), append(names, n.Name)
		}
	}
	if !a.c.HaveQuorum(remaining) {
		a.violated(SafeReboot, "%s is rebooted, and %v have no quorum without it", target.Name, names)
	}
	for _, sid := range slices.Sorted(maps.Keys(target.Guests)) {
		if now-target.Guests[sid].Since > blindTime && target.HasConfig(sid) {
			a.violated(SafeReboot, "%s is rebooted while %s runs there", target.Name, sid)
		}
	}
}

// NoteHalt counts the notification about a run that has halted.
func (a *Audit) NoteHalt() { a.reboots.counts.Halted++ }

// NoteCompleteReboot counts a run that has rebooted all its nodes.
func (a *Audit) NoteCompleteReboot() { a.reboots.counts.Complete++ }
