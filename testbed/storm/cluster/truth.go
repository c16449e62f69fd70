package cluster

import (
	"maps"
	"slices"

	"pveha/internal/ha"
	"pveha/testbed/cfsemu"
)

// This file says what is really wrong in a cluster, whatever its nodes report.

// Serves reports whether a guest runs on the node, has not failed, and has its storage and its network.
func (n *Node) Serves(sid ha.SID) bool {
	instance, needed, now := n.Guests[sid], n.Cluster.needs[sid], n.Cluster.Loop.Now()
	if instance == nil || instance.Fault != "" {
		return false
	}
	lacksStorage := needed.storage && n.Partial.storage.Lasts(now)
	lacksNetwork := needed.bridge && n.Partial.Link.Lasts(now)
	return !lacksStorage && !lacksNetwork
}

// Defects returns the defects that a node has now. Maintenance, and a report that is wrong, are none.
func (n *Node) Defects() []string {
	if !n.Emu.Member() {
		return []string{"it is not a member"}
	}
	now := n.Cluster.Loop.Now()
	defects := map[string]bool{
		"it shuts down":                  n.Units.Shutdown != "",
		"it has no multiplexer":          n.LacksMux(),
		"its watchdog has expired":       n.Mux.Resetting,
		"its watchdog cannot reset it":   !n.Driver().Resets(),
		"its CRM does not work":          n.lacksDaemon(n.CRM, NameCRM),
		"its LRM does not work":          n.lacksDaemon(n.LRM, NameLRM),
		"its pmxcfs does not work":       now < n.StalledUntil || now < n.WritesFailUntil || n.diskFull || n.Emu.State() != cfsemu.StateRunning,
		"its clock is wrong":             n.Clocks.Skew != 0,
		"a link to a node is down":       n.HasLinkDown(),
		"the network of guests is down":  n.Partial.Link.Lasts(now) || n.obstacles.bridge.Lasts(now),
		"the storage of guests is down":  n.Partial.storage.Lasts(now) || n.obstacles.storage.Lasts(now),
		"a fence device of it is broken": slices.ContainsFunc(slices.Collect(maps.Values(n.Devices.Faults)), isDeviceFault),
	}
	maps.DeleteFunc(defects, func(_ string, isReal bool) bool { return !isReal })
	return slices.Sorted(maps.Keys(defects))
}

func (n *Node) lacksDaemon(d *Daemon, name string) bool {
	return d == nil || d.Frozen() || d.Stopping || n.InCrashLoop(name)
}

func isDeviceFault(fault string) bool { return fault != DeviceWorks }
