package doctor

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"time"

	"pveha/crm/fence"
	"pveha/hactl/snapshot"
	"pveha/internal/ha"
	"pveha/internal/platform"
	"pveha/internal/store"
)

// The checks of `on-isolation`.

// Isolation returns the record of this node if it has stopped its guests instead of a reset, and is not back.
func (m *Machine) Isolation() *ha.Isolation {
	text, err := os.ReadFile(m.Root + ha.IsolationFile)
	if err != nil {
		return nil
	}
	record, _ := ha.ParseIsolation(ha.IsolationFile, text) // the LRM warns of that
	return record
}

// IsolationText says what such a node has done, and what comes next.
func IsolationText(i *ha.Isolation, now time.Time) string {
	text := fmt.Sprintf("lost the cluster, and stopped %s %s ago in place of a reset; nothing is started before it is back", i.Guests(), span(now.Unix()-int64(i.Since)))
	if i.ResetAt != 0 {
		text += fmt.Sprintf("; without quorum in %s, it lets its watchdog reset it", span(max(int64(i.ResetAt)-now.Unix(), 0)))
	}
	return text
}

// StopsOnIsolation reports whether the LRM that has written a status knows the setting.
func StopsOnIsolation(lrm *ha.LRMStatus) bool { return lrm.ListsGuests() }

// LacksTimeToStop reports whether the watchdog of an LRM that knows the setting expires too soon after the longest stall.
func LacksTimeToStop(lrm *ha.LRMStatus, c fence.Config) bool {
	timeouts := cmp.Or(lrm.PublishedTimeouts(), ha.DefaultTimeouts)
	return c.Isolation.Stop && StopsOnIsolation(lrm) && c.Isolation.Lead(timeouts, c.Corosync.Hang(0)) == 0
}

func isolated(x *checkRun) {
	if i := x.local.isolation; i != nil {
		x.addFinding("this node has %s", IsolationText(i, x.Now)).onNodes(x.Node).aboutResources(i.Stopped)
	}
}

func resetsOnIsolation(x *checkRun) {
	c := x.fencing
	if !c.Isolation.Stop && x.hasResources() && len(x.Nodes) > 1 && !c.Corosync.Redundant() && !c.Mode.UsesDevices() && StopsOnIsolation(x.LRMs[x.Node]) {
		x.addFinding("a node that loses its only link is reset with all that runs on it, also the {guests} outside of HA and Ceph")
	}
}

func isolationIgnored(x *checkRun) {
	const file = store.FenceOptionsFile
	if nodes := x.nodesWith(func(lrm *ha.LRMStatus) bool { return !StopsOnIsolation(lrm) }); x.fencing.Isolation.Stop && nodes != nil {
		x.addFindingAt(file, 0, "'on-isolation: stop' has no effect on %s, whose LRM does not know it", snapshot.SomeOf(nodes)).onNodes(nodes...)
	}
}

func isolationWithoutTime(x *checkRun) {
	c := x.fencing
	nodes := x.nodesWith(func(lrm *ha.LRMStatus) bool { return LacksTimeToStop(lrm, c) })
	if nodes == nil {
		return
	}
	hang := c.Corosync.Hang(0)
	finding := x.addFindingAt(store.FenceOptionsFile, 0, "'on-isolation: stop' has no effect on %s: writes can hang for %.0f s, and the watchdog leaves no time for a stop after that",
		snapshot.SomeOf(nodes), hang.Seconds()).onNodes(nodes...)
	needed := hang + time.Duration(c.Isolation.StopTime)*time.Second
	if client := ha.LeastClientTimeout(needed); (ha.Timeouts{Client: client}).Outlasts(needed) {
		finding.withAdvice(fmt.Sprintf("Set WATCHDOG_CLIENT_TIMEOUT=%d in /etc/default/pve-ha-manager there, and reboot", client))
	}
}

func isolationLimits(x *checkRun) {
	if !x.fencing.Isolation.Stop {
		return
	}
	if x.fencing.Mode.UsesDevices() {
		x.addFinding("a master that still has quorum switches a lost node off by its fence device, in spite of 'on-isolation: stop'").
			withAdvice("The setting then helps only when no part of the cluster has quorum")
	}
	perl := x.nodesWith(func(lrm *ha.LRMStatus) bool { return lrm.Release == "" })
	if m := x.Manager; m.MasterNode != "" && !m.TracksProtection() && !slices.Contains(perl, m.MasterNode) {
		perl = append(perl, m.MasterNode)
	}
	if perl != nil {
		x.addFinding("with 'on-isolation: stop', a node is reset all the same if it runs a {guest} outside of HA, because a master on %s could start that {guest} a second time", snapshot.SomeOf(perl)).
			onNodes(perl...).withAdvice(platform.Text(upgradeThere))
	}
	for _, storage := range sorted(x.needs.Shared) {
		sids := slices.Compact(x.needs.Shared[storage])
		x.addFinding("with 'on-isolation: stop', a node is reset all the same if storage '%s' fails with the network, so that the writes of %s hang",
			storage, snapshot.SomeOf(sids)).aboutResources(sids)
	}
}
