package storm

import (
	"cmp"
	"slices"

	"pveha/cfgparse/hacfg"
	"pveha/internal/ha"
	"pveha/internal/store"
	"pveha/lrm/action"
)

// StartsWorker checks [OneWorker] when an LRM asks for a worker.
func (a *audit) StartsWorker(n *node, cmd action.Command) {
	o := n.orders
	if n.stacks[nameLRM] == Perl {
		return
	}
	running := o.running()
	datacenter, _ := hacfg.ParseDatacenter(store.DatacenterFile, n.emu.Disk().File(store.DatacenterFile))
	limit := cmp.Or(datacenter.MaxWorkers, hacfg.DefaultMaxWorkers)
	ownResult := o.reported[cmd.UID] && !n.results.inherited[cmd.UID]
	switch {
	case slices.Contains(running, cmd.SID):
		a.violated(OneWorker, "%s gets a second worker on %s", cmd.SID, n.name)
	case len(running) >= limit:
		a.violated(OneWorker, "%s has more than %d workers", n.name, limit)
	case cmd.UID != "" && cmd.State != ha.Stopped && ownResult: // a stopped guest is kept stopped
		a.violated(OneWorker, "%s repeats the command %s for %s, whose result it has reported", n.name, cmd.State, cmd.SID)
	}
}

// ClosesWatchdog checks [Watched] when a daemon disconnects from the multiplexer. A worker may start a guest at
// any moment.
func (a *audit) ClosesWatchdog(p *process) {
	n := p.node
	if p.name != nameLRM || n.stacks[nameLRM] == Perl {
		return
	}
	if running := n.orders.running(); running != nil {
		a.violated(Watched, "the LRM of %s closes its watchdog while a worker acts on %s", n.name, running[0])
	}
}
