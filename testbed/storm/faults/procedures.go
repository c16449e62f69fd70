package faults

import (
	"maps"
	"slices"
	"time"

	"pveha/internal/ha"
	"pveha/testbed/storm/cluster"
	"pveha/testbed/storm/scenario"
)

// procedures consist of several steps of the administrator, each of which waits for the one before.
var procedures = map[string]verb{
	"disarm-for":           {"SECONDS", func(in *Injector, a args) { in.disarmFor(a.d) }},
	"cluster-shutdown-for": {"SECONDS", func(in *Injector, a args) { in.shutDownClusterFor(a.d) }},
}

// Procedures returns the names of those events.
func Procedures() []string { return slices.Sorted(maps.Keys(procedures)) }

// upsTimeout is the --timeout of "cluster shutdown" in shutDownClusterFor.
const upsTimeout = time.Minute

// disarmFor disarms HA, and arms it again after a while, as soon as a node is up.
func (in *Injector) disarmFor(d time.Duration) {
	in.Administer([]string{string(ha.CommandDisarm), string(ha.DisarmFreeze)}, QueueCommand)
	arm := func() (over bool) {
		if !slices.ContainsFunc(in.Nodes, (*cluster.Node).IsUp) {
			return false
		}
		in.Logf("===", "command %s", ha.CommandArm)
		in.Administer([]string{string(ha.CommandArm)}, QueueCommand)
		return true
	}
	in.later(d, func() { in.retry(arm) })
}

// shutDownClusterFor is the script of docs/tasks/ups.md, and the return of power after a while. Without a pve-ha-go
// master "cluster shutdown" fails, and the script shuts the nodes down at once.
func (in *Injector) shutDownClusterFor(d time.Duration) {
	deadline := in.Loop.Now()
	if master := in.Master(); master != nil && master.Stacks[cluster.NameCRM] == scenario.Native {
		in.shutDown(upsTimeout, AtBoot)
		deadline += upsTimeout
	}
	for _, n := range in.Nodes {
		in.keepOff(n, d)
	}
	in.retry(func() (over bool) {
		if in.Loop.Now() < deadline && !in.isShutDown() {
			return false
		}
		for _, n := range in.Nodes {
			n.Units.GoDown(cluster.Shutdown)
		}
		return true
	})
}

func (in *Injector) isShutDown() bool {
	status := in.audit.Status()
	disarmed := status != nil && status.Disarm != nil && status.Disarm.State == ha.Disarmed
	return disarmed && status.Cluster().GoingDown() && !status.Cluster().Stopping()
}
